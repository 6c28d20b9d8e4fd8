// Tests writes to uncached keys in a large state. Unless many commands are waiting, the previous version is prefetched
// with an iterator, if the command needs its value.

import { expect, it, vi } from 'vitest';
import { DeleteRangeRequest, PutRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { SlowState } from '../../test/support/fakes/memory-state.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { NEVER, turn } from '../../test/support/fakes/scheduler.js';
import { limits } from '../limits.js';
import { EntryType } from '../raft/raft-types.js';
import { encodeCommand } from './format/command.js';
import { Tag } from './format/state-records.js';
import { KeyIndex } from './state/key-index.js';
import { openMvcc } from './state-machine.js';
import { CommandKind, type MvccEvent, previousOf, replacedValueBytes } from './state-machine-types.js';

(limits as { mvccCacheBytesMax: number }).mvccCacheBytesMax = 64 * 1024;

const LARGE = 100;
const OLD = Buffer.alloc(1024, 'o');
const value = Buffer.from('new');
const keyOf = (i: number): Buffer => Buffer.from(`k${i}`);
const key = keyOf(1);

/**
 * Returns a replica that was restarted with `keys` keys. `reads` counts the keys that it has read with point reads since
 * the restart, and checks that it has read no other value on the event loop.
 */
async function restarted(
  keys: number,
  old = OLD,
): Promise<{ readonly replica: Replica; readonly reads: () => number }> {
  const first = await Replica.on(new SlowState());
  for (let i = 0; i < keys; i++) await first.run(CommandKind.put, PutRequest.encode({ key: keyOf(i), value: old }));
  const replica = await Replica.on(first.state);
  const { state } = replica;
  let keysRead = 0;
  const getSync = state.getSync.bind(state);
  state.getSync = (key) => {
    if (key[0] === Tag.current) keysRead++;
    return getSync(key);
  };
  const readSync = vi.spyOn(state.files, 'readSync');
  const reads = (): number => {
    expect(readSync.mock.calls.length).toBeLessThanOrEqual(keysRead);
    return keysRead;
  };
  return { replica, reads };
}

const putOf = (i: number) => ({ requestPut: { key: keyOf(i), value, prevKv: true } });
const was = { key, value: OLD, createRevision: 3, modRevision: 3, version: 1 };

it.each([
  ['a put', CommandKind.put, PutRequest.encode({ key, value, prevKv: true }), { put: { prevKv: was } }],
  [
    'a delete',
    CommandKind.deleteRange,
    DeleteRangeRequest.encode({ key, prevKv: true }),
    { deleteRange: { deleted: 1, prevKvs: [was] } },
  ],
  [
    'a transaction',
    CommandKind.txn,
    TxnRequest.encode({ compare: [{ key: keyOf(7), version: 1 }], success: [putOf(1), putOf(50)] }),
    {
      txn: {
        succeeded: true,
        responses: [{ responsePut: { prevKv: was } }, { responsePut: { prevKv: { version: 1 } } }],
      },
    },
  ],
])('%s takes effect once, without any point read', async (_, kind, payload, response) => {
  const { replica, reads } = await restarted(LARGE);
  expect(await replica.run(kind, payload)).toMatchObject({ error: undefined, revision: LARGE + 2, response });
  expect(reads()).toBe(0);
});

it.each([
  ['a read at an old revision', { requestRange: { key: keyOf(2), revision: 5 } }, { responseRange: { count: 1 } }],
  [
    'a range',
    { requestDeleteRange: { key: keyOf(2), rangeEnd: Buffer.from('l') } },
    { responseDeleteRange: { deleted: 88 } },
  ],
])('a transaction waits for its keys, and then for %s', async (_, op, answer) => {
  const { replica } = await restarted(LARGE);
  const { response } = await replica.run(CommandKind.txn, TxnRequest.encode({ success: [putOf(1), op] }));
  expect(response).toMatchObject({ txn: { responses: [{ responsePut: { prevKv: was } }, answer] } });
  expect(replica.store.current('k1')?.kv).toMatchObject({ value, version: 2 });
});

it('a put creates a missing key, even before the key index is complete', async () => {
  const { replica, reads } = await restarted(LARGE);
  const lacks = vi.spyOn(KeyIndex.prototype, 'lacks').mockReturnValue(false);
  await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k1x'), value, prevKv: true }));
  lacks.mockRestore();
  expect(reads()).toBe(0);
  expect(replica.store.current('k1x')?.kv).toMatchObject({ version: 1, createRevision: LARGE + 2 });
});

it('a plain put reads the record of its key, and the old value only if a listener asks for it', async () => {
  const { replica, reads } = await restarted(LARGE);
  const events: MvccEvent[] = [];
  replica.store.onEvents((all) => events.push(...all.events));
  await replica.run(CommandKind.put, PutRequest.encode({ key, value }));
  const [event] = events as [MvccEvent];
  expect([reads(), replica.state.files.blocksRead, replacedValueBytes(event)]).toEqual([1, 0, OLD.length]);
  expect(previousOf(event)).toMatchObject(was);
  expect(replica.state.files.blocksRead).toBe(1);
});

it('many small keys also count as a large state', async () => {
  const { replica, reads } = await restarted(1_000, value);
  await replica.run(CommandKind.put, PutRequest.encode({ key, value, prevKv: true }));
  expect(reads()).toBe(0);
});

it('a small state uses point reads', async () => {
  const { replica, reads } = await restarted(10);
  await replica.run(CommandKind.put, PutRequest.encode({ key, value, prevKv: true }));
  expect(reads()).toBe(1);
});

it('a large state uses point reads when many commands are waiting', async () => {
  const { replica, reads } = await restarted(LARGE);
  const entries = Array.from({ length: 20 }, (_, i) => ({
    index: LARGE + 1 + i,
    term: 1,
    type: EntryType.normal,
    data: encodeCommand(CommandKind.put, 2n, i, PutRequest.encode({ key: keyOf(i), value, prevKv: true })),
  }));
  await replica.store.apply(entries);
  expect(reads()).toBe(20);
});

it.each([
  { keys: 7, pointReads: 0 },
  { keys: 8, pointReads: 8 },
])('a transaction that compares and puts $keys uncached keys makes $pointReads point reads', async (row) => {
  const { replica, reads } = await restarted(LARGE);
  const success = Array.from({ length: row.keys }, (_, i) => putOf(i));
  const compare = success.map(({ requestPut }) => ({ key: requestPut.key, version: 1 }));
  const { response } = await replica.run(CommandKind.txn, TxnRequest.encode({ compare, success }));
  expect(response).toMatchObject({ txn: { succeeded: true } });
  expect(reads()).toBe(row.pointReads);
});

it('a key that is cached, unflushed or known to be missing is not prefetched', async () => {
  const { replica } = await restarted(LARGE);
  replica.store.current('k2');
  await replica.run(CommandKind.put, PutRequest.encode({ key, value, prevKv: true }));
  const iterate = vi.spyOn(replica.state, 'iterate');
  await replica.run(CommandKind.txn, TxnRequest.encode({ success: [putOf(1), putOf(2), putOf(LARGE + 1)] }));
  expect(iterate).not.toHaveBeenCalled();
});

it('a key is not prefetched while its flush is delayed or in flight', async () => {
  const { state } = (await restarted(LARGE)).replica;
  const store = await openMvcc({ self: 1n, state, quotaBytes: 0, timers: NEVER });
  const put = (i: number): Promise<void> => {
    const index = store.appliedIndex + 1;
    const data = encodeCommand(CommandKind.put, 2n, index, PutRequest.encode({ key: keyOf(i), value, prevKv: true }));
    return store.apply([{ index, term: 1, type: EntryType.normal, data }]);
  };
  // With a complete key index, a put of a new key reads nothing, so the key is not cached until it is flushed.
  while (!store['memory'].versions.storedKeys.hasAllNames) await turn();
  await put(LARGE);
  await put(LARGE + 1);
  const iterate = vi.spyOn(state, 'iterate');
  await put(LARGE);
  expect(iterate).not.toHaveBeenCalled();

  const commit = state.commit.bind(state);
  const held: (() => void)[] = [];
  vi.spyOn(state, 'commit').mockImplementationOnce(async (...write) => {
    await new Promise<void>((go) => held.push(go));
    await commit(...write);
  });
  const frozen = store.frozen();
  await put(LARGE + 1);
  await turn();
  expect(held).toHaveLength(1);
  expect(iterate).not.toHaveBeenCalled();
  expect(store.current(`k${LARGE + 1}`)?.kv.version).toBe(2);
  held[0]?.();
  await (await frozen).close();
});

it('deleting uncached keys evicts no others from the cache', async () => {
  const { replica, reads } = await restarted(2 * LARGE);
  replica.store.current('k0');
  const success = Array.from({ length: LARGE }, (_, i) => ({ requestDeleteRange: { key: keyOf(1 + i) } }));
  await replica.run(CommandKind.txn, TxnRequest.encode({ success }));
  expect(replica.store.current('k1')).toBeNull();
  expect(replica.store.current('k0')?.kv.value).toEqual(OLD);
  expect(reads()).toBe(1 + LARGE);
});

it('a key that transactions only compare is read from the disk once', async () => {
  const { replica, reads } = await restarted(10);
  const guarded = TxnRequest.encode({ compare: [{ key, version: 1 }], success: [putOf(2)] });
  for (let run = 0; run < 3; run++) await replica.run(CommandKind.txn, guarded);
  // The other read is for the first put.
  expect(reads()).toBe(2);
});
