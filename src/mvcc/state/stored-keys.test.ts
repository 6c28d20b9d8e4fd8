import { afterEach, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { limits } from '../../limits.js';
import { type Interval, NO_END } from '../format/key-range.js';
import { KeyBuckets, readBuckets } from './key-buckets.js';
import { StoredKeys, type Tally } from './stored-keys.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${1_000 + i}`);

async function* once(names: readonly string[]): AsyncGenerator<readonly string[]> {
  yield names;
}

class Model {
  readonly names: Set<string>;
  keys: StoredKeys;
  readonly #state = new MemoryState();

  constructor(names: readonly string[] = [], keyCount = names.length) {
    this.names = new Set(names);
    this.keys = new StoredKeys(new KeyBuckets(keyCount));
  }

  within({ start, end }: Interval): string[] {
    return [...this.names].filter((name) => start <= name && name < end).sort();
  }

  set(name: string, exists: boolean): void {
    if (this.names.has(name) === exists) return;
    this.names[exists ? 'add' : 'delete'](name);
    this.keys.changed(name, exists);
  }

  async scan(): Promise<number> {
    return this.keys.isScanDue ? this.keys.scanNext((bucket) => once(this.within(bucket))) : 0;
  }

  async settle(): Promise<number> {
    let lacking = 0;
    while (this.keys.isScanDue) lacking += await this.scan();
    return lacking;
  }

  async restart(): Promise<void> {
    const batch = this.#state.batch();
    this.keys.buckets.write(batch);
    await this.#state.write(batch);
    const stored = await readBuckets(this.#state);
    expect(stored).toEqual(this.keys.buckets.all);
    this.keys = new StoredKeys(new KeyBuckets(this.names.size, stored, true));
  }

  check(range: Interval): void {
    const tally: Tally = { known: 0, unknown: [], unknownMax: 0 };
    this.keys.tally(range, tally);
    const unknown = tally.unknown.flatMap((part) => this.within(part)).length;
    expect(tally.known + unknown).toBe(this.within(range).length);
    expect(tally.unknown.length <= 2 && unknown <= tally.unknownMax).toBe(true);
    const listed: string[] = [];
    const end = this.keys.list(range, 20, listed) ?? range.end;
    expect(listed).toEqual(this.within({ ...range, end }).slice(0, 20));
    expect(this.keys.lacks(range.start) && this.names.has(range.start)).toBe(false);
  }
}

it.each([0, 3_000, 20_000, 1e9])(
  'matches a set through scans and restarts, with a cache of %i bytes',
  async (bytes) => {
    Object.assign(limits, { keyIndexBytesMax: bytes, bucketKeysMax: 6, keySetBlockKeysMax: 4 });
    Object.assign(limits, { bucketSplitsPerScan: 2, bucketMissesPerScan: 2 });
    const random = new SimRandom(bytes + 1);
    const name = (): string => Array.from({ length: 3 + random.below(3) }, () => '\0ab\xff'[random.below(4)]).join('');
    const model = new Model([...new Set(Array.from({ length: 100 }, name))]);
    for (let step = 0; step < 600; step++) {
      const scan = model.scan();
      for (let left = random.below(12); left > 0; left--) {
        if (random.float() < (step % 400 < 200 ? 0.9 : 0.2)) model.set(name(), true);
        else model.set([...model.names][random.below(model.names.size + 1)] ?? '', false);
      }
      const [start, end] = [name(), step % 5 === 0 ? NO_END : name()].sort() as [string, string];
      if (start < end) model.check({ start, end });
      if (step % 37 === 0) model.keys.evictWithin({ start, end });
      expect(await scan).toBe(0);
      if (step % 50 === 0) await model.restart();
    }
    await model.settle();
    const { buckets, names } = model.keys.inspect();
    expect(Math.max(...buckets.map(({ count }) => count))).toBeLessThanOrEqual(6);
    expect(names).toEqual(buckets.flatMap((bucket) => (bucket.isCached ? model.within(bucket) : [])));
    expect(names.length).toBeLessThanOrEqual(bytes / 100);
    for (const one of model.names) model.set(one, false);
    expect(model.keys.buckets.all).toHaveLength(1);
  },
);

it('merges buckets that have become small, and makes them larger when there are many', () => {
  Object.assign(limits, { bucketKeysMax: 16, bucketsPerDoubling: 20 });
  const model = new Model();
  for (const name of numbered(2_000)) model.set(name, true);
  expect(model.keys.buckets.all.length).toBeLessThan(80);
  for (const [i, name] of numbered(2_000).entries()) model.set(name, i % 50 === 0);
  expect(model.keys.buckets.all.length).toBeLessThanOrEqual(10);
});

it('caches a bucket for a range at once, and for missing keys only after several and while there is space', async () => {
  Object.assign(limits, { bucketKeysMax: 8, bucketMissesPerScan: 3 });
  const model = new Model(numbered(100));
  await model.settle();
  await model.restart();
  const missesOf = async (isKnown: () => boolean): Promise<number> => {
    let misses = 0;
    for (; misses < 10 && !isKnown(); misses++) await model.settle();
    return misses;
  };
  const isListed = (start: string) => () => model.keys.list({ start, end: NO_END }, 1, []) === undefined;
  expect([await missesOf(isListed('k1010')), await missesOf(() => model.keys.lacks('k1030x'))]).toEqual([1, 3]);
  Object.assign(limits, { keyIndexBytesMax: 800 });
  expect([await missesOf(isListed('k1050')), await missesOf(() => model.keys.lacks('k1070x'))]).toEqual([3, 10]);
});

it.each(['during', 'after'])('caches a bucket whose too large name is deleted %s its scan', async (when) => {
  Object.assign(limits, { keyIndexBytesMax: 4_000 });
  const long = 'x'.repeat(3_000);
  const model = new Model(['a', long]);
  const scan = model.scan();
  if (when === 'during') model.set(long, false);
  await scan;
  model.check({ start: 'a', end: 'b' });
  expect(model.keys.isScanDue).toBe(when === 'during');
  model.set(long, false);
  model.check({ start: 'a', end: 'b' });
  await model.settle();
  expect(model.keys.inspect().names).toEqual(['a']);
});

it.each([3, 90, 130])('corrects a count of %i for 100 keys', async (keyCount) => {
  Object.assign(limits, { bucketKeysMax: 8, bucketSplitsPerScan: 2 });
  const model = new Model(numbered(100), keyCount);
  expect(await model.settle()).toBe(100 - keyCount);
  model.check({ start: '', end: NO_END });
});
