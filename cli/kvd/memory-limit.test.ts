import { expect, it } from 'vitest';
import { MiB } from '../../src/constants/units.js';
import { declaredLimits, type LimitName } from '../../src/limits.js';
import { ALLOCATOR_ENVIRONMENT } from './allocator.js';
import { FULL_BYTES, memoryLimitOf, SMALLEST_BYTES, SMALLEST_SIZES, sizesFor, warnOfArenas } from './memory-limit.js';

const NAMES = Object.keys(SMALLEST_SIZES) as LimitName[];

function outcome(availableMiB: number, hasData: boolean, flagMiB = 0): [limitMiB: number, ...warnings: string[]] {
  const warnings: string[] = [];
  const settings = new Map([['memory-limit-bytes', String(flagMiB * MiB)]]);
  return [memoryLimitOf(settings, availableMiB * MiB, hasData, (text) => warnings.push(text)) / MiB, ...warnings];
}

it('sizes grow with the limit, and are the declared ones from 1 GiB on', () => {
  for (const bytes of [SMALLEST_BYTES / 2, SMALLEST_BYTES]) expect(sizesFor(bytes)).toEqual(SMALLEST_SIZES);
  expect(sizesFor(640 * MiB).stateCacheBytes).toBe(34 * MiB);
  const declared = Object.fromEntries(NAMES.map((name) => [name, declaredLimits[name].value]));
  for (const bytes of [FULL_BYTES, 64 * FULL_BYTES]) expect(sizesFor(bytes)).toEqual(declared);
});

it.each(NAMES)('%s may differ between members, and simulations run with less', (name) => {
  const limit = declaredLimits[name];
  expect(limit.scope).not.toBe('shared');
  if (limit.scope === 'fixed') return;
  expect(limit.effect).not.toBe('rejects');
  expect(sizesFor(SMALLEST_BYTES)[name]).toBeGreaterThanOrEqual(limit.range[1]);
});

it('the limit is the available memory, unless the flag sets one', () => {
  expect([outcome(256, false), outcome(8_192, false, 0), outcome(8_192, false, 300)]).toEqual([[256], [8_192], [300]]);
  expect(outcome(512, false, 600)).toEqual([600, expect.stringContaining('exceeds the available memory of 512 MiB')]);
  for (const flagMiB of [-1, 191]) expect(() => outcome(8_192, true, flagMiB)).toThrow('is too small');
});

it('too little memory stops a new member, but not one that has data or the flag', () => {
  const warning = expect.stringContaining('may exceed its memory limit');
  expect(() => outcome(191, false)).toThrow('the memory limit of 191 MiB is too small');
  expect(outcome(192, false)).toEqual([192, warning]);
  expect(outcome(128, true)).toEqual([128, warning]);
  expect(outcome(128, false, 192)).toEqual([192, warning]);
});

it.each([
  [511, {}, 'linux', true],
  [256, { ...ALLOCATOR_ENVIRONMENT, MALLOC_ARENA_MAX: '' }, 'linux', true],
  [256, ALLOCATOR_ENVIRONMENT, 'linux', false],
  [512, {}, 'linux', false],
  [256, {}, 'darwin', false],
] as const)('a limit of %i MiB with %j on %s warns of the arenas: %s', (limitMiB, env, platform, warns) => {
  const warnings: string[] = [];
  warnOfArenas(limitMiB * MiB, env, platform, (text) => warnings.push(text));
  expect(warnings).toEqual(warns ? [expect.stringMatching(`limit of ${limitMiB} MiB: .* MALLOC_ARENA_MAX=2`)] : []);
});

it('names only the variables of glibc that are missing', () => {
  const warnings: string[] = [];
  warnOfArenas(256 * MiB, { MALLOC_ARENA_MAX: '2' }, 'linux', (text) => warnings.push(text));
  expect(warnings).toEqual([
    expect.stringContaining('set MALLOC_MMAP_THRESHOLD_=4194304 MALLOC_TRIM_THRESHOLD_=8388608 in'),
  ]);
});
