// Tests asynchronous reads that overlap with writes, compactions and snapshots.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { MemoryState, SlowState } from '../../test/support/fakes/memory-state.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { NEVER } from '../../test/support/fakes/scheduler.js';
import { limits } from '../limits.js';
import { EntryType } from '../raft/raft-types.js';
import { encodeCommand } from './format/command.js';
import { KeyLog } from './state/key-log.js';
import { CommandKind, type RevisionEvents } from './state-machine-types.js';

// Force every range read to scan the disk.
Object.assign(limits, { rangeFastPathKeysMax: 0, scanCopiedBytesMax: 0 });
// Keep values only in segments, so that reads need their files.
(limits as { inlineValueBytesMax: number }).inlineValueBytesMax = 0;

const KEY = Buffer.from('a/1');
const FOLDER = { key: Buffer.from('a/'), rangeEnd: Buffer.from('a0') };
const put = (value: string, lease = 0n): Uint8Array =>
  PutRequest.encode({ key: KEY, value: Buffer.from(value), lease });
const at = (revision: number): RangeRequest => ({ ...RangeRequest.empty(), key: KEY, revision });
const valuesOf = (kvs: readonly { readonly value: Uint8Array }[]): string[] =>
  kvs.map(({ value }) => Buffer.from(value).toString());

const open = (state: MemoryState = new SlowState()): Promise<Replica> => Replica.on(state);

/** Returns another replica on which the key was put with each of `values` in turn, attached to `lease`. */
async function leaderWith(lease: bigint, ...values: readonly string[]): Promise<Replica> {
  const leader = await Replica.on();
  await leader.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: lease, TTL: 60 }));
  for (const value of values) await leader.run(CommandKind.put, put(value, lease));
  return leader;
}

/** Installs the leader's snapshot on the replica's disk, without calling `reload`. */
async function receive({ state, store }: Replica, leader: Replica): Promise<void> {
  const { index, term, chunks } = await leader.store.exportSnapshot();
  const replacement = state.replace();
  for await (const chunk of chunks) await store.importChunk(replacement, chunk);
  await store.suspend();
  await replacement.finish({ index, term });
}

describe('a command that had to read the disk', () => {
  it('is in history as soon as its events are emitted', async () => {
    const replica = await open();
    const { store } = replica;
    await replica.run(CommandKind.put, put('x'));
    const seen: Promise<RevisionEvents[]>[] = [];
    store.onEvents(({ revision }) => {
      // Read history both synchronously and from a microtask, as a waiter woken by a promise would.
      seen.push(store.history(revision, revision, 10, false));
      seen.push(Promise.resolve().then(() => store.history(revision, revision, 10, false)));
    });
    await replica.run(CommandKind.deleteRange, DeleteRangeRequest.encode(FOLDER));
    expect((await Promise.all(seen)).map((found) => found.length)).toEqual([1, 1]);
  });

  it('can read the revision that it requests while older history is being removed', async () => {
    const replica = await open();
    const { store } = replica;
    for (let i = 1; i <= 40; i++) {
      await replica.run(CommandKind.put, put(`${i}`));
      const { revision } = store;
      // The history removal is not awaited, so it overlaps with the following commands.
      await replica.run(CommandKind.compact, CompactionRequest.encode({ revision }));
      await replica.run(CommandKind.put, put('newer'));
      const { response } = await replica.run(
        CommandKind.txn,
        TxnRequest.encode({ success: [{ requestRange: at(revision) }] }),
      );
      const read = response.kind === 'txn' ? response.txn.responses[0]?.responseRange : undefined;
      expect(valuesOf(read?.kvs ?? [])).toEqual([`${i}`]);
    }
  });
});

describe('a read at an old revision', () => {
  it('fails as compacted if the compaction was applied first', async () => {
    const replica = await open();
    for (const value of ['1', '2', '3']) await replica.run(CommandKind.put, put(value));
    const { store } = replica;
    // This deletion waits for the disk, and the compaction follows it in the log.
    const deleted = replica.run(CommandKind.deleteRange, DeleteRangeRequest.encode(FOLDER));
    const before = store.range(at(2));
    await deleted;
    const compacted = replica.run(CommandKind.compact, CompactionRequest.encode({ revision: 4 }));
    const after = [store.range(at(2)), store.history(2, 4, 10, true)];
    await Promise.all(after.map((read) => expect(read).rejects.toThrow('compacted')));
    expect(valuesOf((await before).kvs)).toEqual(['1']);
    await compacted;
  });

  it.each([true, false])('fails by a later compaction only if it waits for a flush (%s)', async (waits) => {
    const since = vi.spyOn(KeyLog.prototype, 'since');
    onTestFinished(() => since.mockRestore());
    if (waits) since.mockReturnValue(undefined);
    const { store } = await open();
    let index = 0;
    const entry = (kind: CommandKind, payload: Uint8Array) => ({
      index: ++index,
      term: 1,
      type: EntryType.normal,
      data: encodeCommand(kind, 1n, index, payload),
    });
    await store.apply(['1', '2', '3'].map((value) => entry(CommandKind.put, put(value))));
    const applied = store.apply([
      entry(CommandKind.put, put('4')),
      entry(CommandKind.put, put('5')),
      // This deletion waits for the disk, which does not have '4' yet.
      entry(CommandKind.deleteRange, DeleteRangeRequest.encode(FOLDER)),
      entry(CommandKind.compact, CompactionRequest.encode({ revision: 6 })),
    ]);
    const [flushed, unflushed] = [store.range(at(2)), store.range(at(5))];
    if (waits) await expect(unflushed).rejects.toThrow('compacted');
    else expect(valuesOf((await unflushed).kvs)).toEqual(['4']);
    expect(valuesOf((await flushed).kvs)).toEqual(['1']);
    await applied;
  });
});

describe('while a snapshot replaces the state', () => {
  it('reads see the old state until the store switches atomically to the new one', async () => {
    const replica = await open();
    const { store } = replica;
    await replica.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 7n, TTL: 60 }));
    await replica.run(CommandKind.put, put('old', 7n));
    const seen = (): unknown => [
      store.appliedIndex,
      store.revision,
      valuesOf(store.rangeFast(at(0))?.kvs ?? []),
      [7n, 8n].map((id) => store.leaseKeys(id).length),
    ];
    const old = [2, 2, ['old'], [1, 0]];
    expect(seen()).toEqual(old);
    await receive(replica, await leaderWith(8n, '1', '2', 'new'));
    let told: unknown;
    store.onReset(() => {
      told = seen();
    });
    const reloaded = store.reload();
    for (; told === undefined; await new Promise((done) => setImmediate(done))) expect(seen()).toEqual(old);
    expect(told).toEqual([4, 4, ['new'], [0, 1]]);
    await reloaded;
  });

  it('a read at an old revision uses the new history before the new state is first flushed', async () => {
    const replica = await Replica.on(new SlowState(), false, { timers: NEVER });
    await replica.run(CommandKind.put, put('1'));
    await receive(replica, await leaderWith(8n, '1', '2', '3'));
    await replica.store.reload();
    await replica.run(CommandKind.put, put('4'));
    expect(valuesOf((await replica.store.range(at(2))).kvs)).toEqual(['1']);
  });

  it('reads in flight finish on the old state', async () => {
    const replica = await open();
    const { store } = replica;
    for (const value of ['1', '2']) await replica.run(CommandKind.put, put(value));
    const begin = () => [store.range({ ...at(0), ...FOLDER }), store.range(at(2))] as const;
    const [first, ...others] = begin();
    await receive(replica, await leaderWith(8n, 'other'));
    const reads = [first, ...others, ...begin()];
    const history = store.history(2, 3, 10, false);
    await store.reload();
    const found = await Promise.all(reads);
    expect(found.map(({ header, kvs }) => [header?.revision, ...valuesOf(kvs)])).toEqual([
      [3, '2'],
      [3, '1'],
      [3, '2'],
      [3, '1'],
    ]);
    expect((await history).map(({ revision }) => revision)).toEqual([2, 3]);
    expect(valuesOf((await store.range(at(0))).kvs)).toEqual(['other']);
  });
});

describe('removing history', () => {
  it('reduces the size exactly once, whenever a crash interrupts it', async () => {
    const sizes = new Set<number>();
    for (let crashAfter = 0; crashAfter < 80; crashAfter++) {
      const state = new MemoryState();
      let replica = await open(state);
      for (const value of ['1', '2']) await replica.run(CommandKind.put, put(value));
      // Both the deletion and the following put make the tombstone obsolete.
      await replica.run(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: KEY }));
      for (const value of ['3', '4']) await replica.run(CommandKind.put, put(value));
      await replica.run(CommandKind.compact, CompactionRequest.encode({ revision: replica.store.revision }));
      for (let i = 0; i < crashAfter; i++) await Promise.resolve();
      // Simulate a crash: start a new store from what has been flushed so far.
      replica = await open(state.copy(new MemoryState()));
      await replica.store.backgroundWork();
      sizes.add(replica.store.sizeBytes);
    }
    const fresh = await open();
    await fresh.run(CommandKind.put, put('4'));
    expect([...sizes]).toEqual([fresh.store.sizeBytes]);
  });
});
