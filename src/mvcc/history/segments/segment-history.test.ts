// Tests what the operations on segments read, write and keep on disk.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { SimRandom } from '../../../../jepsen-lite/runtime/random.js';
import { PutRequest, RangeRequest } from '../../../../proto/gen/rpc.js';
import { CountingState } from '../../../../test/support/fakes/counting-state.js';
import { Replica } from '../../../../test/support/fakes/replica.js';
import { NEVER, turn } from '../../../../test/support/fakes/scheduler.js';
import { LONG_WAIT } from '../../../../test/support/harness/wait.js';
import { CorruptionError } from '../../../errors.js';
import { limits } from '../../../limits.js';
import { only, Tag } from '../../format/state-records.js';
import type { MvccOptions } from '../../options.js';
import { CommandKind } from '../../state-machine-types.js';
import { VERSIONS_PER_ANCHOR } from './anchors.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const ALL = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) };
const NOISE = ((random) => Buffer.from(Array.from({ length: 200_000 }, () => random.below(256))))(new SimRandom(1));
const keyOf = (i: number): Buffer => Buffer.from(`k${String(i).padStart(4, '0')}`);
/** A value that is only in a segment, and does not compress, also next to those with nearby numbers. */
const valueFor = (i: number, bytes = 1_000): Buffer => NOISE.subarray((i * 1_009) % 100_000).subarray(0, bytes);

/** Without timers, each command is flushed, so each change has a block of its own. */
async function open(state = new CountingState(), options?: Partial<MvccOptions>) {
  const replica = await Replica.on(state, false, options);
  const put = (key: number, value: Buffer) =>
    replica.run(CommandKind.put, PutRequest.encode({ key: keyOf(key), value }));
  return { replica, store: replica.store, state, files: state.files, put };
}

/** Returns a store that has just started, with nothing in its cache. */
async function restarted(keys: number, bytes?: number) {
  const { store, state, put } = await open();
  for (let i = 0; i < keys; i++) await put(i, valueFor(i, bytes));
  await store.close();
  state.resetReads();
  return open(state);
}

const count = async (state: CountingState, tag: number): Promise<number> =>
  (await state.iterate(only(tag)).nextMany(1e9)).length;

describe('reading', () => {
  it('a start reads no block', async () => {
    const { store, files } = await restarted(50);
    await store.backgroundWork();
    expect([store.keyCount, files.blocksRead]).toEqual([50, 0]);
  });

  it('a start is refused if a file is missing', async () => {
    const { store, state, files } = await restarted(3);
    await store.close();
    files.blocks.delete('1');
    const error = await open(state).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(CorruptionError);
    expect(String(error)).toContain('segments/1: the file is missing');
  });

  it('an old version of a key that changes often takes at most four blocks', async () => {
    const { store, state, files, put } = await open();
    for (let version = 1; version <= 200; version++) await put(0, valueFor(version));
    const blocks: number[] = [];
    for (let version = 1; version < 200; version++) {
      state.resetReads();
      const { kvs } = await store.range({ ...RangeRequest.empty(), key: keyOf(0), revision: version + 1 });
      expect(valueFor(version).equals(kvs[0]?.value as Buffer)).toBe(true);
      expect(state.reads.records).toBeLessThanOrEqual(1);
      blocks.push(files.blocksRead);
    }
    // Two links, the change after the revision, and the version itself.
    expect(Math.max(...blocks)).toBe(4);
  });

  it.each([
    ['keys', { keysOnly: true }, 0],
    ['a page of keys', { keysOnly: true, limit: 5 }, 0],
    ['keys at an old revision', { keysOnly: true, revision: 90 }, 0],
    ['the count', { countOnly: true }, 0],
    ['a page of values', { limit: 5 }, 6],
  ])('a cold list of %s reads only the blocks that it needs', async (_, options, blocks) => {
    const { store, files } = await restarted(100);
    await vi.waitFor(() => expect(store.rangeFast({ ...ALL, countOnly: true })).toBeDefined(), {
      ...LONG_WAIT,
      interval: 1,
    });
    const { count, kvs } = await store.range({ ...ALL, ...options });
    expect([count, files.blocksRead]).toEqual(['revision' in options ? 89 : 100, blocks]);
    expect(kvs.map(({ modRevision }) => modRevision)).toEqual(kvs.map((_, i) => i + 2));
    expect(valueFor(0).equals(store.current(String(keyOf(0)))?.kv.value as Buffer)).toBe(true);
  });

  it('a cold list of large values is read in bounded batches, off the event loop', async () => {
    const BYTES = 50_000;
    const { store, files } = await restarted(60, BYTES);
    const readSync = vi.spyOn(files, 'readSync');
    const batchMax = Math.ceil(limits.scanBatchBytes / BYTES);
    let taken = 0;
    await store.range(ALL, async (kvs) => {
      expect(kvs.length).toBeLessThanOrEqual(batchMax);
      for (const { value } of kvs) expect(valueFor(taken++, BYTES).equals(value)).toBe(true);
      expect(files.blocksRead - taken).toBeLessThanOrEqual(batchMax);
    });
    expect([taken, files.blocksRead, readSync.mock.calls.length]).toEqual([60, 60, 0]);
  });

  it('the history of a watch needs no flush', async () => {
    const { store, state, files, put } = await open(undefined, { timers: NEVER });
    for (let i = 0; i < 20; i++) await put(0, valueFor(i));
    const history = await store.history(3, 21, 99, true);
    const values = history.map(({ events: [event] }) => [event?.prev?.value, event?.kv.value].map(String));
    expect(values).toEqual(Array.from({ length: 19 }, (_, i) => [valueFor(i), valueFor(i + 1)].map(String)));
    expect([state.appliedIndex, files.blocks.size]).toEqual([0, 0]);
  });
});

describe('a compaction', () => {
  it('reads only the changes since the last one, and touches no record of a key', async () => {
    const { replica, store, state, files, put } = await restarted(300);
    await replica.compact();
    const { sizeBytes } = store;
    for (let i = 0; i < 10; i++) await put(7 * i, valueFor(i));
    state.resetReads();
    const [getSync, commit] = [vi.spyOn(state, 'getSync'), vi.spyOn(state, 'commit')];
    await replica.compact();
    // It also reads the blocks of the last two changes of the previous compaction.
    expect([store.sizeBytes, files.blocksRead, state.reads.seeks]).toEqual([sizeBytes, 12, 0]);
    expect(getSync).not.toHaveBeenCalled();
    const written = commit.mock.calls.flatMap(([batch]) => (batch as unknown as { changes: [string][] }).changes);
    expect(written.filter(([key]) => key.charCodeAt(0) === Tag.current)).toEqual([]);
  });

  it('removes files without live changes, and copies nothing', async () => {
    Object.assign(limits, { segmentBytes: 10_000 });
    const { replica, state, files, put } = await open();
    for (let i = 0; i < 41; i++) await put(i % 11, valueFor(i));
    expect([...files.blocks.keys()]).toEqual(['1', '2', '3', '4', '5']);
    const append = vi.spyOn(files, 'append');
    await replica.compact();
    await vi.waitFor(async () => expect(await count(state, Tag.segment)).toBe(2), { ...LONG_WAIT, interval: 1 });
    expect([[...files.blocks.keys()], append.mock.calls.length]).toEqual([['4', '5'], 0]);
    expect([await count(state, Tag.blockIndex), await count(state, Tag.removed)]).toEqual([2, 0]);
  });

  it('removes the anchors below its revision, and keeps the later ones', async () => {
    const { replica, state, put } = await open();
    for (let version = 1; version <= 3 * VERSIONS_PER_ANCHOR; version++) await put(0, valueFor(version));
    expect(await count(state, Tag.anchor)).toBe(3);
    await replica.compact(replica.store.revision - 1);
    expect(await count(state, Tag.anchor)).toBe(1);
  });

  it('stops the node if it finds the sizes of a segment inconsistent', async () => {
    const { replica, state, put } = await open();
    await put(0, valueFor(0));
    await put(0, valueFor(1));
    // This is the highest byte of the size in the link to the first change.
    state.files.blocks.get('1')?.[1]?.fill(1, 32, 33);
    await replica.compact();
    expect(state.failures.map(String)).toEqual([
      'InvariantViolation: more changes were removed from segment 1 than it has',
    ]);
  });

  it('keeps the files under twice the live data during random updates, and copies each byte about once', async () => {
    const [KEYS, UPDATES] = [400, 4_000];
    Object.assign(limits, { segmentBytes: 20_000 });
    const { replica, store, files, put } = await open();
    const append = vi.spyOn(files, 'append');
    const random = new SimRandom(1);
    for (let i = 0; i < KEYS; i++) await put(i, valueFor(i));
    const bytesOfPut = files.bytes / KEYS;
    let worst = 0;
    for (let i = 1; i <= UPDATES; i++) {
      await put(random.below(KEYS), valueFor(KEYS + i));
      if (i % 50 > 0) continue;
      worst = Math.max(worst, files.bytes / store.sizeInUseBytes);
      await replica.compact();
    }
    const written = append.mock.calls.flatMap(([, , blocks]) => blocks).reduce((sum, { length }) => sum + length, 0);
    const copies = written / ((KEYS + UPDATES) * bytesOfPut) - 1;
    expect(worst).toBeLessThan(2);
    expect(copies).toBeGreaterThan(0.3);
    expect(copies).toBeLessThan(1.1);
  });
});

it.each([
  ['bytes', 30, 50_000],
  ['blocks', 600, 600],
])('a follower gets all of a segment that has too many %s for one piece', async (_, keys, bytes) => {
  const leader = await restarted(keys, bytes);
  expect(leader.files.blocks.get('1')).toHaveLength(keys);
  const { index, term, chunks } = await leader.store.exportSnapshot();
  const state = new CountingState();
  const replacement = state.replace();
  for await (const chunk of chunks) await leader.store.importChunk(replacement, chunk);
  await replacement.finish({ index, term });
  const { kvs } = await (await open(state)).store.range(ALL);
  expect(kvs.map(({ value }, i) => valueFor(i, bytes).equals(value))).toEqual(Array(keys).fill(true));
});

describe('a file that garbage collection has replaced', () => {
  /** Starts `read` on 20 keys, overwrites 19 of them, and removes the old versions. */
  async function replaced<T>(read: (store: Replica['store']) => Promise<T>) {
    const { replica, store, files, put } = await restarted(20, 50_000);
    const reader = await read(store);
    for (let i = 1; i < 20; i++) await put(i, Buffer.from('new'));
    await replica.compact();
    await store.defragment();
    for (let i = 0; i < 10; i++) await turn();
    const isThere = (): boolean => files.blocks.has('1');
    expect(isThere()).toBe(true);
    return { reader, gone: () => vi.waitFor(() => expect(isThere()).toBe(false), { ...LONG_WAIT, interval: 1 }) };
  }
  const expectOld = (values: readonly Uint8Array[]): void =>
    expect(values.map((value, i) => valueFor(i, 50_000).equals(value))).toEqual(Array(20).fill(true));

  it('stays until a view has closed', async () => {
    const { reader: view, gone } = await replaced((store) => store.frozen());
    const values: Uint8Array[] = [];
    for await (const changes of view.history.scan({ revision: 0, sub: 0 }, 99))
      values.push(...changes.map(({ kv }) => kv.value));
    expectOld(values);
    await view.close();
    await gone();
  });

  it('stays until a list has ended', async () => {
    const { reader, gone } = await replaced(async (store) => {
      const list = store.keys(ALL.key, ALL.rangeEnd)[Symbol.asyncIterator]();
      return { list, first: await list.next() };
    });
    const values: Uint8Array[] = [];
    for (let step = reader.first; step.done !== true; step = await reader.list.next())
      values.push(...step.value.map(({ value }) => value));
    expectOld(values);
    await gone();
  });
});
