import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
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

it.each([1, 2, 3])(
  'returns the version that was set last or a miss, and never mutates a returned version: seed %i',
  (seed) => {
    const random = new SimRandom(seed);
    const cache = new CurrentCache(256 * KiB);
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

it('is empty after `clear`, including recently read entries', () => {
  const cache = new CurrentCache(256 * KiB);
  cache.set('a', version('a', 3, 1));
  expect(cache.get('a')).toBe(cache.get('a'));
  cache.clear();
  expect(cache.get('a')).toBeUndefined();
});

it('retains no more memory than its limit, even if values are slices of larger buffers', () => {
  const bytesMax = 1024 * KiB;
  const cache = new CurrentCache(bytesMax);
  const names = Array.from({ length: 10_000 }, (_, i) => `key/${i}`);
  for (const name of names) {
    const { kv, sub } = version(name, 5, 0);
    cache.set(name, { kv: { ...kv, value: Buffer.alloc(8 * KiB).subarray(0, 256) }, sub });
  }
  // Read no more keys than one half holds, because a hit in the old half allocates space in the young one.
  const held = names.slice(-1_000).flatMap((name) => cache.get(name)?.kv.value.buffer ?? []);
  expect(held).toHaveLength(1_000);
  expect([...new Set(held)].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(bytesMax);
  expect(names.slice(0, 7_000).filter((name) => cache.get(name) !== undefined)).toEqual([]);
});
