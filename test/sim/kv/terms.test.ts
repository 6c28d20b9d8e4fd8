// Patroni remembers the highest term that any member of a cluster has reported, and rejects responses with a lower one.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Exchange } from '../../../jepsen-lite/workloads/exchange.js';
import { RPCS } from '../../../proto/gen/rpcs.js';
import type { Node } from '../../../src/node/reopening-node.js';

const WAIT_MS = 60_000;
const key = Buffer.from('k');

/** The terms in one member's responses to several kinds of requests. */
async function termsAt(cluster: SimCluster, name: string): Promise<(number | undefined)[]> {
  const connection = cluster.connection('caller', { endpoints: [`${name}:2379`] });
  const watch = new Exchange(connection, RPCS['Watch.watch']);
  const status = await connection.unary(RPCS['Maintenance.status'], {}, 'read', {});
  const responses = [
    status,
    await connection.unary(RPCS['Cluster.memberList'], {}, 'read', {}),
    await connection.unary(RPCS['KV.range'], { key }, 'read', {}),
    await connection.unary(RPCS['Lease.leaseGrant'], { TTL: 30 }, 'write', {}),
    await connection.unary(RPCS['KV.put'], { key }, 'write', {}),
    await watch.next({ createRequest: { key } }),
  ];
  watch.close();
  connection.close();
  return [status.raftTerm, ...responses.map(({ header }) => header?.raftTerm)];
}

it('all members report one term, which is above those of the partitions and never falls', async () => {
  const cluster = new SimCluster(1, 4, { partitions: 0, grows: true, replicationFactor: 3 });
  await cluster.startAll();
  const { world, names } = cluster;
  const routerOf = (name: string) => (cluster.node(name) as Node).services.router;
  const agreedTerm = async (): Promise<number> => {
    await world.advance(5_000);
    await world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
    const terms = (await world.wait(Promise.all(names.map((name) => termsAt(cluster, name))), WAIT_MS)).flat();
    const [term = 0, ...others] = new Set(terms);
    expect(others).toEqual([]);
    // Release 0.4.0 reported these.
    for (const group of names.flatMap((name) => routerOf(name).groups))
      expect(term).toBeGreaterThan(group.leadership.term);
    return term;
  };
  const first = await agreedTerm();

  const admin = cluster.connection('admin');
  const options = { timeoutMs: WAIT_MS };
  await world.wait(admin.unary(RPCS['Partitions.split'], { from: 1, to: 2 }, 'write', options), WAIT_MS);
  const afterSplit = await agreedTerm();
  expect(afterSplit).toBeGreaterThanOrEqual(first);

  for (const name of names) cluster.crash(name);
  await cluster.startAll();
  const afterRestart = await agreedTerm();
  expect(afterRestart).toBeGreaterThan(afterSplit);

  await world.wait(admin.unary(RPCS['Partitions.merge'], { from: 2, into: 1 }, 'write', options), WAIT_MS);
  expect(await agreedTerm()).toBeGreaterThanOrEqual(afterRestart);
  expect(cluster.failures).toEqual([]);
});

it('a member does not report a term that a crash could undo', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 1 });
  await cluster.startAll();
  const { world, names } = cluster;
  const systemOf = (name: string) => (cluster.node(name) as Node).services.router.system;
  const [slow, next] = names.filter((name) => name !== cluster.leader) as [string, string];
  const client = cluster.client('c', { endpoints: [`${slow}:2379`] });
  const reported = async (): Promise<number> => (await world.wait(client.maintenance.status(), WAIT_MS)).raftTerm;
  const before = await reported();
  cluster.machine(slow).disk.syncDelayMs = 500;
  void systemOf(cluster.leader as string).transferLeadership((cluster.node(next) as Node).services.memberId);
  await world.until('the new term', WAIT_MS, () => systemOf(slow).leadership.term > before);
  expect(await reported()).toBe(before);
  await world.advance(2_000);
  expect(await reported()).toBe(before + 1);
});
