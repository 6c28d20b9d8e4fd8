// A buffered event reads the value that it replaced only when it is sent. Its replica's segments may be gone by then.

import { expect, it } from 'vitest';
import { PutRequest } from '../../proto/gen/rpc.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { type FakePartition, FakePartitions } from '../../test/support/fakes/partitions.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { CommandKind, type MvccEvent, previousOf } from '../mvcc/state-machine-types.js';
import { createWatchHub } from './hub.js';

/** The lazy fields of an event of a real replica that has been discarded since. */
async function ofDiscardedReplica(): Promise<object> {
  const put = PutRequest.encode({ key: Buffer.from('a'), value: Buffer.alloc(10_000) });
  const state = new MemoryState();
  await (await Replica.on(state)).run(CommandKind.put, put);
  const replica = await Replica.on(state);
  const events: MvccEvent[] = [];
  replica.store.onEvents((batch) => events.push(...batch.events));
  await replica.run(CommandKind.put, put);
  await replica.store.suspend();
  await state.replace().finish({ index: 0, term: 1 });
  await replica.store.reload();
  expect(events.map(previousOf)).toEqual([undefined]);
  return { readPrev: events[0]?.readPrev, isPrevLost: events[0]?.isPrevLost };
}

it.each(['the merge', 'a catch-up', 'the leader'])('an event that %s has buffered keeps its prev_kv', async (where) => {
  const lost = await ofDiscardedReplica();
  const cluster = new FakePartitions(2);
  const a = cluster.partitions[0] as FakePartition;
  const { router, host, scheduler } = cluster;
  const client = new WatchClient(createWatchHub({ router, runtime: host.runtime, known: () => cluster.known }));
  const { store } = a;
  const history = store.history.bind(store);
  store.history = async (...read) =>
    (await history(...read)).map(({ revision, events }) => ({
      revision,
      events: events.map(({ type, sub, kv, prev }) => ({ type, sub, kv, prev })),
    }));
  const replace = async (): Promise<void> => {
    store.historyDelay = async () => {};
    a.put('a', 'new');
    Object.assign(store.log.at(-1)?.events[0] ?? {}, lost);
  };
  a.put('a', 'old');
  if (where === 'the leader') a.move();
  if (where === 'a catch-up') store.historyDelay = replace;
  client.create('a', { startRevision: 2, prevKv: true, ...(where === 'the merge' && { end: 'z' }) });
  await scheduler.settle();
  if (where !== 'a catch-up') await replace();
  await scheduler.settle();
  const events = client.received.flatMap((response) => response.events);
  expect(events.map(({ prevKv }) => prevKv?.value.toString())).toEqual([undefined, 'old']);
});
