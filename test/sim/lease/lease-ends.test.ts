// Leases that expire while a message about them is still in flight (section F of docs/design/rules.md).

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { SessionsService } from '../../../proto/gen/hexkeep.js';
import { Frame, type PeerCall } from '../../../proto/gen/peer.js';
import { TxnQuery } from '../../../proto/gen/txn.js';
import { homeOfLease } from '../../../proto/slots.js';
import { op } from '../../../src/client/index.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';

const PARTITIONS = 4;
const CALL_MS = 10_000;

/** Starts a cluster with leaders on different nodes, so that messages between them can be delayed. */
async function started(partitions: number): Promise<SimCluster> {
  const cluster = new SimCluster(5, 3, { partitions, gatherLeaders: false });
  await cluster.startAll();
  return cluster;
}

/** The name of the node that leads group `id`. */
function leaderOf(cluster: SimCluster, id: number): string | undefined {
  return cluster.names.find((name) => {
    const router = cluster.node(name)?.services.router;
    return [router?.system, ...(router?.groups ?? [])].some((group) => group?.id === id && group.leadership.isLeader);
  });
}

/** Whether the call delivers a transaction's outcome to `partition`, or is that partition's query for it. */
function isOutcomeFor(partition: number, { method, group, body }: PeerCall): boolean {
  if (method === PeerMethod.txnQuery) return TxnQuery.decode(body).group === partition;
  return method === PeerMethod.txnOutcome && group === partition;
}

/** Delays the delivery of transaction outcomes to one partition by `lateMs`. */
function delayOutcomes({ network, names }: SimCluster, partition: number, lateMs: number): void {
  network.mangle = (from, to, bytes) => {
    if (!names.includes(from) || !names.includes(to)) return undefined;
    const frame = Frame.decode(bytes);
    const late = frame.calls.filter((call) => isOutcomeFor(partition, call));
    if (late.length === 0) return undefined;
    const calls = frame.calls.filter((call) => !late.includes(call));
    return [
      { frame: Frame.encode({ ...frame, calls }), lateMs: 0 },
      { frame: Frame.encode({ calls: late }), lateMs },
    ];
  };
}

it.each([3_500, 9_000])(
  'F4: a key that a transaction attached expires with its lease, when the outcome arrives %i ms late',
  async (lateMs) => {
    const cluster = await started(PARTITIONS);
    const { world, network } = cluster;
    await world.until('every group has a leader', CALL_MS, () =>
      [0, 1, 2, 3, 4].every((id) => leaderOf(cluster, id) !== undefined),
    );
    const router = cluster.node('n1')?.services.router;
    // Store the lease in a partition that the system group's leader does not lead: a transaction's coordinator notifies
    // its own node directly, so that message could not be delayed.
    const home = [1, 2, 3, 4].find((id) => leaderOf(cluster, id) !== leaderOf(cluster, 0)) as number;
    const id = [1n, 2n, 3n, 4n, 5n, 6n, 7n, 8n, 9n].find((one) => homeOfLease(one, PARTITIONS) === home) as bigint;
    const keys = Array.from({ length: 30 }, (_, i) => `job${i}/x`);
    const here = keys.find((key) => router?.forKey(Buffer.from(key)).id === home) as string;
    const there = keys.find((key) => router?.forKey(Buffer.from(key)).id !== home) as string;
    const { kv, lease } = cluster.client('c');
    await world.wait(lease.grant(2, { id }), CALL_MS);
    delayOutcomes(cluster, home, lateMs);
    const puts = [here, there].map((key) => op.put(key, 'x', { lease: id }));
    await world.wait(
      kv
        .txn()
        .do(...puts)
        .commit(),
      CALL_MS,
    );
    // The lease is not renewed.
    await world.advance(lateMs);
    network.mangle = undefined;
    await world.advance(20_000);
    const { ttlSeconds } = await world.wait(lease.timeToLive(id), CALL_MS);
    const left = (await world.wait(kv.prefix('job'), CALL_MS)).count;
    cluster.closeClients();
    expect({ ttlSeconds, left }).toEqual({ ttlSeconds: -1, left: 0 });
  },
);

it('F6: a late report that a holder disconnected does not expire a later lease with the same ID', async () => {
  const cluster = await started(1);
  const { world } = cluster;
  const lessor = cluster.node('n1')?.services.lessor;
  if (lessor === undefined) throw new Error('n1 does not run');
  const hold = async () => {
    await world.wait(lessor.grantExactly(7n, 5_000), CALL_MS);
    return world.wait(lessor.renew(7n), CALL_MS);
  };
  const { renewal } = await hold();
  await world.wait(lessor.revoke(7n), CALL_MS);
  await hold();
  lessor.abandon([{ id: 7n, renewal, graceMs: 100 }]);
  await world.advance(1_000);
  expect((await world.wait(lessor.timeToLive(7n, false), CALL_MS)).ttlSeconds).toBeGreaterThan(0);
});

it.each([
  [500, 1],
  [2_500, 2],
])('LeaseKeepAlive reports a session of %i ms with TTL %i, and with 0 once it has expired', async (ttlMs, seconds) => {
  const cluster = await started(1);
  const { world } = cluster;
  const client = cluster.client('c');
  const { lease } = await world.wait(client.call(SessionsService.grant, { ttlMs }, 'write'), CALL_MS);
  expect((await world.wait(client.lease.renew(lease), CALL_MS)).TTL).toBe(seconds);
  await world.advance(2 * ttlMs);
  expect((await world.wait(client.lease.renew(lease), CALL_MS)).TTL).toBe(0);
});
