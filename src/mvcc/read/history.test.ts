import { afterEach, expect, it, vi } from 'vitest';
import { CompactionRequest, PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { CountingState } from '../../../test/support/fakes/counting-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { limits } from '../../limits.js';
import { Block } from '../history/segments/block.js';
import { CommandKind } from '../state-machine-types.js';
import { stateAt } from '../state-transfer.js';
import { weightOfAll } from './history.js';
import { WatchedKeys } from './watched-history.js';

const VALUE_BYTES = 100_000;

afterEach(() => void vi.restoreAllMocks());

it('history returns only as many large events as fit in a watch buffer, and indicates that there are more', async () => {
  const { watchCatchUpEvents: eventsMax, watchCatchUpEventBytes, watchStreamBufferBytesMax } = limits;
  const replica = await Replica.on();
  for (let i = 0; i < 60; i++) {
    const put = { key: Buffer.from(`k${i}`), value: Buffer.alloc(VALUE_BYTES) };
    await replica.run(CommandKind.put, PutRequest.encode(put));
  }
  const { store } = replica;
  const found = [];
  let rounds = 0;
  for (let from = 1; from <= store.revision; rounds++) {
    const part = await store.history(from, store.revision, eventsMax, false);
    found.push(...part);
    expect(part.length * VALUE_BYTES).toBeLessThan(watchStreamBufferBytesMax / 2 + VALUE_BYTES);
    if (weightOfAll(part) < eventsMax) break;
    from = (part.at(-1)?.revision ?? 0) + 1;
  }
  expect(found).toHaveLength(60);
  expect(rounds).toBe(Math.floor((60 * VALUE_BYTES) / (eventsMax * watchCatchUpEventBytes)));
});

it('a key that is deleted and put again in one revision has its earlier version as `prev` only in the deletion, as in etcd', async () => {
  const replica = await Replica.on();
  const key = Buffer.from('k');
  await replica.run(CommandKind.put, PutRequest.encode({ key, value: Buffer.from('old') }));
  const success = [{ requestDeleteRange: { key } }, { requestPut: { key, value: Buffer.from('new') } }];
  await replica.run(CommandKind.txn, TxnRequest.encode({ success }));
  const [changes] = await replica.store.history(3, 3, 99, true);
  const shown = changes?.events.map(({ type, kv, prev }) => `${type} ${kv.version} after ${prev?.value}`);
  expect(shown).toEqual(['delete 0 after old', 'put 1 after undefined']);
});

it('the history of a frequently changed key costs no more than that of other keys', async () => {
  const state = new CountingState();
  const replica = await Replica.on(state);
  const { store } = replica;
  const key = Buffer.from('k');
  const CHANGES = 100;
  for (let i = 0; i < CHANGES; i++) {
    await replica.run(CommandKind.put, PutRequest.encode({ key, value: Buffer.from(`${i}`) }));
  }
  state.resetReads();
  const history = await store.history(11, store.revision, 1_000, true);
  const shown = history.map(({ events: [event] }) => `${event?.prev?.value} ${event?.kv.value}`);
  expect(shown).toEqual(Array.from({ length: CHANGES - 9 }, (_, i) => `${i + 8} ${i + 9}`));
  expect(state.reads.records).toBeLessThan(CHANGES);
  // Each change has a block of its own here, which is read for its event, and for the next one's `prev`.
  expect(state.files.blocksRead).toBeLessThanOrEqual(2 * CHANGES);
  state.resetReads();
  const { kvs } = await store.range({ ...RangeRequest.empty(), key, revision: 50 });
  expect([String(kvs[0]?.value), state.reads.records]).toEqual(['48', 0]);
  expect(state.files.blocksRead).toBeLessThan(10);
});

it('a watch that catches up and a snapshot read only a few large values ahead', async () => {
  const state = new CountingState();
  const replica = await Replica.on(state);
  const { store } = replica;
  // These values compress well, so blocks take memory only once they are decoded.
  const decoded = vi.spyOn(Block.prototype, 'all');
  const valuesRead = (): number => state.reads.records + decoded.mock.calls.length;
  for (let i = 0; i < 100; i++) {
    const put = { key: Buffer.from(`k${i}`), value: Buffer.alloc(VALUE_BYTES) };
    await replica.run(CommandKind.put, PutRequest.encode(put));
  }
  state.resetReads();
  const { length } = await store.history(1, store.revision, limits.watchCatchUpEvents, false);
  expect(valuesRead()).toBeLessThan(length + 6);
  state.resetReads();
  decoded.mockClear();
  let exported = 0;
  for await (const { events } of stateAt(await store.frozen(), store.revision)) {
    expect(valuesRead() - exported).toBeLessThan(6);
    exported += events.length;
  }
  expect(exported).toBe(100);
});

it('a pin keeps history readable below later compactions, and delays only their removal', async () => {
  const replica = await Replica.on();
  const { store } = replica;
  const put = (value: string) =>
    replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k'), value: Buffer.from(value) }));
  for (const value of ['2', '3', '4', '5']) await put(value);
  const older = store.pinHistory();
  const { response } = await replica.run(CommandKind.compact, CompactionRequest.encode({ revision: 5 }));
  const newer = store.pinHistory();
  const history = await store.history(3, 5, 99, true, true, older);
  expect(history.map(({ events: [event] }) => `${event?.prev?.value} ${event?.kv.value}`)).toEqual([
    '2 3',
    '3 4',
    '4 5',
  ]);
  expect(String((await store.revisionPage(3, 0, WatchedKeys.everything(true), older)).events[0]?.prev?.value)).toBe(
    '2',
  );
  await expect(store.history(3, 5, 99, true)).rejects.toThrow('compacted');
  await expect(store.history(3, 5, 99, true, true, newer)).rejects.toThrow('compacted');
  older.release();
  await expect(store.revisionPage(3, 0, WatchedKeys.everything(true), older)).rejects.toThrow('compacted');
  // A replica with watches always has a pin at its compaction revision. The removal must not wait for that one.
  await (response.kind === 'compact' ? response.physical : expect.unreachable());
  expect(newer.isValid).toBe(true);
});
