import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { SpareMemory } from '../../storage/spare-memory.js';
import type { Current } from '../format/state-records.js';
import { CurrentCache } from './cache.js';

const KiB = 1024;

function version(name: string, revision: number, valueBytes: number, came?: number): Current {
  const value = Buffer.alloc(valueBytes, revision);
  const kv = { key: Buffer.from(name), createRevision: 2, modRevision: revision, version: 3, value, lease: -7n };
  return came === undefined ? { kv, sub: 4 } : { kv, sub: 4, came };
}

const shown = (current: Current | null | undefined) =>
  current && {
    ...current,
    kv: { ...current.kv, key: String(current.kv.key), value: Buffer.from(current.kv.value).toString('latin1') },
  };

it.each([
  [1, 256 * KiB],
  [2, 4096 * KiB],
  [3, 200 * KiB],
])(
  'returns the version that was set last or a miss, and never mutates a returned version: seed %i',
  (seed, bytesMax) => {
    const random = new SimRandom(seed);
    const cache = new CurrentCache(bytesMax);
    const newest = new Map<string, Current | null>();
    const told: (readonly [Current | null, Current | null | undefined])[] = [];
    for (let revision = 3; revision < 2_000; revision++) {
      const name = `key/${random.below(40)}`;
      const step = random.below(10);
      if (step === 0) {
        cache.delete(name);
        newest.delete(name);
      } else if (step < 5) {
        const bytes = [0, 1, 30, 65 + random.below(20), 500, 40 * KiB][random.below(6)] as number;
        const current = step === 1 ? null : version(name, revision, bytes, step === 2 ? revision + 1 : undefined);
        cache.set(name, current);
        newest.set(name, current);
        expect(shown(cache.get(name))).toEqual(shown(current));
      } else {
        const found = cache.get(name);
        if (found !== undefined) told.push([found, newest.get(name)]);
      }
    }
    expect(told.length).toBeGreaterThan(300);
    for (const [found, wanted] of told) expect(shown(found)).toEqual(shown(wanted));
  },
);

it('is empty after `clear`', () => {
  const cache = new CurrentCache(256 * KiB);
  cache.set('a', version('a', 3, 1));
  expect(cache.get('a')).toBeDefined();
  cache.clear();
  expect(cache.get('a')).toBeUndefined();
});

const namesOf = (count: number, prefix = 'key'): string[] => Array.from({ length: count }, (_, i) => `${prefix}/${i}`);
const hits = (cache: CurrentCache, names: readonly string[]): number =>
  names.filter((name) => cache.get(name, true) !== undefined).length;

function fill(cache: CurrentCache, names: readonly string[], revision = 5, valueBytes = 256): void {
  for (const name of names) cache.set(name, version(name, revision, valueBytes));
}

it.each([0, 256, 3_000])('stays within its limit and evicts the oldest entries: values of %i bytes', (valueBytes) => {
  const cache = new CurrentCache(1024 * KiB);
  const names = namesOf(30_000);
  fill(cache, names, 5, valueBytes);
  expect(cache.bytes).toBeLessThanOrEqual(1024 * KiB);
  expect([hits(cache, names.slice(0, 10_000)), hits(cache, names.slice(-200))]).toEqual([0, 200]);
});

it('does not grow when keys are overwritten with values of about the same size', () => {
  const cache = new CurrentCache(4096 * KiB);
  const names = namesOf(8_000);
  fill(cache, names);
  fill(cache, names);
  const { bytes } = cache;
  for (let revision = 6; revision < 16; revision++) fill(cache, names, revision, 250 + revision);
  expect(cache.bytes).toBeLessThan(1.1 * bytes);
  expect(hits(cache, names)).toBeGreaterThan(0.99 * names.length);
});

it('stays within twice a small state, or 4 MiB, however many keys come and go', () => {
  let neededBytes = 0;
  const cache = new CurrentCache(32 * KiB * KiB, undefined, () => neededBytes);
  const miBAfterChurn = (needed: number): number => {
    neededBytes = needed;
    for (let i = 0; i < 4_000; i++) {
      cache.set(`job/${i}`, version(`job/${i}`, 3, 10 * KiB));
      expect(cache.has(`job/${i}`)).toBe(true);
      cache.delete(`job/${i}`);
    }
    return Math.round(cache.bytes / KiB / KiB);
  };
  expect([10 * KiB, 3 * KiB * KiB, 20 * KiB * KiB, 10 * KiB].map(miBAfterChurn)).toEqual([4, 6, 32, 4]);
});

it('keeps keys that are read while many others pass through', () => {
  const cache = new CurrentCache(1024 * KiB);
  const read = namesOf(50);
  // Entries count as old only once the cache has been full.
  fill(cache, namesOf(5_000, 'first'));
  fill(cache, read);
  for (let round = 0; round < 100; round++) {
    fill(cache, namesOf(200, `round-${round}`));
    for (const name of read) cache.get(name);
  }
  expect(hits(cache, read)).toBe(read.length);
});

it('borrows memory only for a state that needs it, and gives it back', () => {
  const spare = new SpareMemory(2048 * KiB);
  const kibAfterFilling = (cache: CurrentCache): number => {
    fill(cache, namesOf(20_000));
    return Math.ceil(cache.bytes / (1024 * KiB)) * 1024;
  };
  const cacheFor = (neededBytes: number): CurrentCache => new CurrentCache(1024 * KiB, spare, () => neededBytes);
  const [small, first, second] = [cacheFor(100 * KiB), cacheFor(9_000 * KiB), cacheFor(9_000 * KiB)] as const;
  expect([small, first, second].map(kibAfterFilling)).toEqual([1024, 3072, 1024]);
  first.clear();
  expect(kibAfterFilling(second)).toBe(3072);
});

it('does not confuse keys that have the same length and hash', () => {
  const random = new SimRandom(1);
  const randomName = (first: string): string => first + random.uint64().toString(16).padStart(16, '0');
  const cache = new CurrentCache(64 * 1024 * KiB);
  // Among this many pairs of names, about nine have the same 32-bit hash.
  const count = 200_000;
  for (let i = 0; i < count; i++) cache.set(randomName('a'), null);
  const others = Array.from({ length: count }, () => randomName('b'));
  expect(hits(cache, others)).toBe(0);
});
