import { expect, it } from 'vitest';
import { CompactionRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { KeptHistory } from './kept-history.js';

it('releases the history of each compaction when it has been read, or at the time limit', async () => {
  const scheduler = new Scheduler();
  const replica = await Replica.on();
  const { store } = replica;
  let needed = 1;
  const kept = new KeptHistory(store, scheduler.host().runtime.timers, () => needed);
  kept.open();
  for (let i = 0; i < 8; i++) await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k') }));
  for (const revision of [4, 8]) await replica.run(CommandKind.compact, CompactionRequest.encode({ revision }));
  const isReadable = (from: number): Promise<boolean> =>
    store.history(from, 9, 99, false, true, kept.pinFor(from)).then(
      ([first]) => first?.revision === from,
      () => false,
    );
  const readable = () => Promise.all([2, 5, 9].map(isReadable));
  await scheduler.advance(1_000);
  expect(await readable()).toEqual([true, true, true]);
  needed = 4;
  await scheduler.advance(1_000);
  expect(await readable()).toEqual([false, true, true]);
  await scheduler.advance(limits.watchKeptHistoryMsMax - 1_000);
  expect([await readable(), kept.isKeeping]).toEqual([[false, false, true], false]);
});

it('releases the history that a watch needs when writes wait for its space', async () => {
  const scheduler = new Scheduler();
  const replica = await Replica.on();
  const kept = new KeptHistory(replica.store, scheduler.host().runtime.timers, () => 1);
  kept.open();
  for (let i = 0; i < 4; i++) await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k') }));
  await replica.run(CommandKind.compact, CompactionRequest.encode({ revision: 4 }));
  await scheduler.advance(1_000);
  expect(kept.isKeeping).toBe(true);
  replica.store.isShortOfSpace = true;
  await scheduler.advance(limits.watchKeptHistoryCheckMs);
  expect(kept.isKeeping).toBe(false);
});

it('keeps the previous value of an event at the compaction revision', async () => {
  const replica = await Replica.on();
  const { store } = replica;
  const kept = new KeptHistory(store, new Scheduler().host().runtime.timers, () => 2);
  kept.open();
  for (const value of ['old', 'new'])
    await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('k'), value: Buffer.from(value) }));
  await replica.run(CommandKind.compact, CompactionRequest.encode({ revision: 3 }));
  const [found] = await store.history(3, 3, 99, true, true, kept.pinFor(3));
  expect(found?.events.map(({ kv, prev }) => `${prev?.value} ${kv.value}`)).toEqual(['old new']);
});
