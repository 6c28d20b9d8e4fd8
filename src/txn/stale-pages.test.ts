// H9 of docs/design/rules.md: the state machine rejects a routing step that was planned on another table or in another term.

import { afterEach, expect, it, vi } from 'vitest';
import { type RoutingStamp, RoutingTable } from '../../proto/gen/routing.js';
import { TxnDecision } from '../../proto/gen/txn.js';
import { MovingCluster } from '../../test/support/fakes/moving-cluster.js';
import { track } from '../../test/support/fakes/txn-cluster.js';
import { errors } from '../errors.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { CommandKind } from '../mvcc/state-machine-types.js';

const STALE = errors.stalePlan().message;
const LONG_MS = 60_000;
const MOVE = { slots: { from: 1, to: 3, all: true } };

let cluster: MovingCluster;
afterEach(() => cluster.close());

async function start(): Promise<string[]> {
  cluster = await MovingCluster.start();
  return cluster.fill(100);
}

const dropOf = (plannedOn: RoutingStamp): Uint8Array => {
  const { table } = cluster.system.store.routing;
  return RoutingTable.encode({ ...table, pending: false, moving: false, nextSlots: [], plannedOn });
};

it.each<[string, Partial<RoutingStamp>]>([
  ['step', { step: 0 }],
  ['version', { version: 0 }],
  ['term', { term: 0 }],
])('a cancellation that was planned on an earlier %s is rejected, and the move completes', async (_, earlier) => {
  const keys = await start();
  cluster.edit(MOVE);
  await cluster.scheduler.settle();
  const { error } = await cluster.system.propose(CommandKind.route, dropOf({ ...cluster.plan.stamp, ...earlier }));
  expect(error?.message).toBe(STALE);
  await cluster.scheduler.advance(LONG_MS);
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
});

it('a key move step that reaches the log after the cancellation of its move is aborted', async () => {
  const keys = await start();
  const { system } = cluster;
  const propose = system.propose.bind(system);
  system.propose = async (kind, ...rest) => {
    if (kind === CommandKind.txnDecide) await propose(CommandKind.route, dropOf(cluster.plan.stamp));
    return propose(kind, ...rest);
  };
  cluster.edit(MOVE);
  await cluster.scheduler.advance(LONG_MS);
  expect(system.store.routing.table).toMatchObject({ pending: false, slots: [], plannedOn: undefined });
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [1]));
  expect(await cluster.put(1, keys[0] as string)).toBeUndefined();
});

it('a key move step that was planned in an earlier term is not started', async () => {
  await start();
  cluster.partition(3).lost.add(PeerMethod.txnMove);
  cluster.edit(MOVE);
  await cluster.scheduler.settle();
  const { plan } = cluster;
  cluster.system.depose(false);
  await cluster.system.lead();
  const page = track(cluster.transactions.movePage(plan));
  await cluster.scheduler.settle();
  expect(page.error).toBe(STALE);
});

it('entries name the table and term that they were planned on', async () => {
  await start();
  const propose = vi.spyOn(cluster.system, 'propose');
  cluster.edit(MOVE);
  await cluster.scheduler.advance(LONG_MS);
  const stamped = (wanted: CommandKind, codec: typeof RoutingTable | typeof TxnDecision): Set<boolean> =>
    new Set(
      propose.mock.calls.flatMap(([kind, data]) => (kind === wanted ? codec.decode(data).plannedOn !== undefined : [])),
    );
  expect(stamped(CommandKind.route, RoutingTable)).toEqual(new Set([true]));
  expect(stamped(CommandKind.txnDecide, TxnDecision)).toEqual(new Set([true]));
});
