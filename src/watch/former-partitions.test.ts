// H8: how partitions that no longer own keys affect watches over several partitions.

import { beforeEach, expect, it } from 'vitest';
import { RoutingTable } from '../../proto/gen/routing.js';
import { type FakePartition, FakePartitions } from '../../test/support/fakes/partitions.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import { createWatchHub } from './hub.js';

let cluster: FakePartitions;
let a: FakePartition;
let b: FakePartition;
let c: FakePartition;
let client: WatchClient;
/** Listeners for routing changes. */
let follow: (() => void)[];

const past = (until: number, partition: number) => ({ until, partitions: [partition] });

/** Makes `a` own all keys. `former` lists the other partitions and the revisions until which they owned some. */
function own(...former: readonly ReturnType<typeof past>[]): void {
  const table = { version: 2, slots: [{ first: 0, partition: 1 }], holdersKnown: true, past: former };
  const view = new RoutingView(3, RoutingTable.decode(RoutingTable.encode(table)));
  Object.assign(cluster.router.routes, { view });
}

beforeEach(() => {
  cluster = new FakePartitions(3);
  [a, b, c] = cluster.partitions as [FakePartition, FakePartition, FakePartition];
  follow = [];
  const router = { ...cluster.router, onChange: (fn: () => void) => void follow.push(fn) };
  const hub = createWatchHub({ router, runtime: cluster.host.runtime, known: () => cluster.known });
  client = new WatchClient(hub);
});

async function taken(): Promise<string[]> {
  await cluster.scheduler.settle();
  return client.take();
}

const watchAll = (options: object = {}): void => client.create('a', { end: 'z', ...options });

it.each([
  ['with local replicas', false],
  ['without local replicas', true],
])('do not block a new watch after losing their quorum: %s', async (_, isElsewhere) => {
  b.put('b');
  c.put('c');
  a.put('a', '4');
  own(past(2, 2), past(3, 3));
  for (const lost of [b, c]) {
    if (isElsewhere) lost.move();
    lost.failure = new Error('no leader');
  }
  watchAll();
  a.put('a', '5');
  await cluster.scheduler.advance(1_000);
  expect(client.take()).toEqual(['0@4 created', '0@5 +a=5']);
  watchAll({ startRevision: 4 });
  expect(await taken()).toEqual(['1@5 created', '1@5 +a=4 +a=5']);
});

it('are asked at once to confirm that their events are complete, since they may be unavailable later', async () => {
  own(past(90, 3));
  watchAll();
  await taken();
  cluster.known = 5;
  own(past(5, 3));
  for (const fn of follow) fn();
  await taken();
  c.failure = new Error('no leader');
  a.put('a');
  await cluster.scheduler.advance(1_000);
  expect(client.take()).toEqual(['0@6 +a=']);
});

it('are read from their leader if the local replica is behind', async () => {
  own(past(2, 2));
  b.number([{ put: 'b' }]);
  a.put('a', '3');
  watchAll({ startRevision: 2 });
  expect(await taken()).toEqual(['0@3 created']);
  b.apply();
  await cluster.scheduler.advance(1_000);
  a.put('a', '4');
  expect(await taken()).toEqual(['0@3 +b= +a=3', '0@4 +a=4']);
});
