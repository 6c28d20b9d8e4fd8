import { afterEach, expect, it, vi } from 'vitest';
import { checkStore } from '../../../jepsen-lite/checking/store.js';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '../../../proto/gen/rpc.js';
import { MemoryState, SlowState } from '../../../test/support/fakes/memory-state.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { EntryType } from '../../raft/raft-types.js';
import { encodeCommand } from '../format/command.js';
import { getCounters, putCounters } from '../format/state-records.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { KeyBuckets, readBuckets } from './key-buckets.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const PREFIXES = ['a/', 'a/b/', 'b/', 'c/d/'];
const below = (prefix: string, more: Partial<RangeRequest> = {}): RangeRequest => ({
  ...RangeRequest.empty(),
  key: fromName(prefix),
  rangeEnd: fromName(`${prefix.slice(0, -1)}0`),
  ...more,
});

class Bench {
  readonly store: MvccStore;
  /** The model: names of the keys that should exist. */
  readonly names: Set<string>;

  private constructor(store: MvccStore, names: Set<string>) {
    this.store = store;
    this.names = names;
  }

  static async open(state: MemoryState, names: Set<string> = new Set()): Promise<Bench> {
    return new Bench(await openMvcc({ self: 1n, state, quotaBytes: 1e9 }), names);
  }

  async #apply(kind: CommandKind, payload: Uint8Array): Promise<void> {
    const index = this.store.appliedIndex + 1;
    const data = encodeCommand(kind, 1n, index, payload);
    await this.store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  }

  async put(name: string): Promise<void> {
    this.names.add(name);
    await this.#apply(CommandKind.put, PutRequest.encode({ key: fromName(name), value: fromName(name) }));
  }

  async deleteAll(): Promise<void> {
    this.names.clear();
    await this.#apply(
      CommandKind.deleteRange,
      DeleteRangeRequest.encode({ key: Buffer.of(0), rangeEnd: Buffer.of(0) }),
    );
  }

  async delete(name: string): Promise<void> {
    this.names.delete(name);
    await this.#apply(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: fromName(name) }));
  }

  /** The names under `prefix`; undefined if reading them would need a scan. */
  known(prefix: string): string[] | undefined {
    return this.store.rangeFast(below(prefix))?.kvs.map(({ key }) => toName(key));
  }

  count(prefix: string): number | undefined {
    return this.store.rangeFast(below(prefix, { countOnly: true }))?.count;
  }

  expected(prefix: string): string[] {
    return [...this.names].filter((name) => name.startsWith(prefix)).sort();
  }

  async scanned(): Promise<void> {
    await vi.waitFor(() => expect(this.store['memory'].versions.storedKeys.isScanDue).toBe(false), LONG_WAIT);
  }

  async learned(): Promise<void> {
    await vi.waitFor(() => expect(this.count('a/')).toBeDefined(), LONG_WAIT);
  }
}

it('the index is complete soon after a start, and stays correct under concurrent changes', async () => {
  let known = 0;
  for (const seed of seeds(8)) {
    const random = new SimRandom(seed);
    const state = new SlowState();
    let bench = await Bench.open(state);
    for (let step = 0; step < 200; step++) {
      const prefix = PREFIXES[random.below(PREFIXES.length)] as string;
      const dice = random.float();
      if (dice < 0.6) await bench.put(`${prefix}${random.below(9)}`);
      else if (dice < 0.9) await bench.delete(`${prefix}${random.below(9)}`);
      else if (dice < 0.92) {
        await bench.store.close();
        bench = await Bench.open(state, bench.names);
      } else await new Promise((done) => setImmediate(done));
      const expected = bench.expected(prefix);
      const names = bench.known(prefix);
      if (names !== undefined) expect(names, `seed ${seed}, step ${step}`).toEqual(expected);
      if (names !== undefined) known++;
      expect(bench.count(prefix) ?? expected.length).toBe(expected.length);
    }
    await bench.learned();
    expect(await bench.store.misplacedKey()).toBeUndefined();
  }
  if (ALL_SEEDS) expect(known).toBeGreaterThan(500);
});

it('a missing key and a count need no disk read', async () => {
  const state = new MemoryState();
  const first = await Bench.open(state);
  for (let i = 0; i < 30; i++) await first.put(`many/${i}`);
  await first.store.close();
  const bench = await Bench.open(state, first.names);
  await bench.learned();
  const [read, iterate] = [vi.spyOn(state, 'getSync'), vi.spyOn(state, 'iterate')];
  await bench.put('many/new');
  expect(bench.count('many/')).toBe(31);
  expect(bench.store.current('many/none')).toBeNull();
  expect(read).not.toHaveBeenCalled();
  // With a limit, only the returned keys are read. The others are counted from the index.
  const some = bench.store.rangeFast(below('many/', { limit: 2 }));
  expect(some).toMatchObject({ count: 31, more: true, kvs: [{}, {}] });
  expect(read.mock.calls.length).toBeLessThanOrEqual(3);
  expect(iterate).not.toHaveBeenCalled();
});

/** A closed state with 200 keys in small buckets. No names are cached. */
async function manyBuckets(): Promise<MemoryState> {
  Object.assign(limits, { bucketKeysMax: 8, keyIndexBytesMax: 0 });
  const state = new MemoryState();
  const bench = await Bench.open(state);
  for (let i = 0; i < 200; i++) await bench.put(`${i % 2 === 0 ? 'a' : 'b'}/${i}`);
  await bench.scanned();
  await bench.store.close();
  return state;
}

it('the first page after a start reads its own keys and at most two buckets', async () => {
  const state = await manyBuckets();
  const { store } = await Bench.open(state);
  const iterate = state.iterate.bind(state);
  let records = 0;
  vi.spyOn(state, 'iterate').mockImplementation((range) => {
    const inner = iterate(range);
    const nextMany = async (count: number) => {
      const entries = await inner.nextMany(count);
      records += entries.length;
      return entries;
    };
    return { nextMany, close: () => inner.close() };
  });
  expect(await store.range(below('a/', { limit: 2 }))).toMatchObject({ count: 100, more: true, kvs: [{}, {}] });
  expect(records).toBeGreaterThanOrEqual(3);
  expect(records).toBeLessThanOrEqual(3 + 2 * 8);
  expect(store.current('a/none')).toBeNull();
  expect(store.indexMisses).toEqual({ key: 1, bucket: 2, range: 0 });
});

it('a count from the empty key omits the keys that a deletion of all keys has not swept yet', async () => {
  const bench = await Bench.open(await manyBuckets());
  Object.assign(limits, { massDeletionKeys: 10 });
  const all = { ...RangeRequest.empty(), rangeEnd: Buffer.of(0), countOnly: true };
  const response = new Promise((resolve) => bench.store.onApplied(() => resolve(bench.store.range(all))));
  await bench.deleteAll();
  expect(await response).toMatchObject({ count: 0 });
  await bench.store.close();
});

it.each([
  ['a release without buckets has written the state', false, 3],
  ['they do not add up to the key counter', true, 0],
])('stored counts are replaced if %s', async (_, withBuckets, moved) => {
  const state = await manyBuckets();
  const batch = state.batch();
  const outdated = new KeyBuckets(200, await readBuckets(state), true);
  outdated.add(outdated.of('a/5'), -3);
  outdated.add(outdated.of('b/5'), moved);
  outdated.write(batch);
  putCounters(batch, getCounters(state), withBuckets);
  await state.write(batch);
  Object.assign(limits, { bucketKeysMax: 20 });
  const bench = await Bench.open(state);
  expect(await bench.store.range(below('a/', { countOnly: true }))).toMatchObject({ count: 100 });
  await bench.scanned();
  await bench.store.close();
  expect((await readBuckets(state)).map(({ count }) => count)).toEqual(Array(20).fill(10));
  expect((await checkStore((await Bench.open(state)).store)).problems).toEqual([]);
});
