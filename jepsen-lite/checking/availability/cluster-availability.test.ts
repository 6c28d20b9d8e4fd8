import { expect, it } from 'vitest';
import { KVService } from '../../../proto/gen/rpc.js';
import { Code, errors, RpcError } from '../../../src/errors.js';
import { repeatEvery } from '../../nemesis/partial.js';
import { SimCluster } from '../../sim/cluster.js';
import { REACTION_MS } from './availability.js';
import { ClusterAvailability } from './cluster-availability.js';

const LATER_MS = REACTION_MS + 1_000;

/** `n1` is the leader. */
async function start(cluster = new SimCluster(1, 3)): Promise<ClusterAvailability> {
  await cluster.startAll();
  await cluster.world.advance(500);
  expect(cluster.leader).toBe('n1');
  return new ClusterAvailability(cluster);
}

/** The members at which a refusal is an anomaly now. */
function mustServe(check: ClusterAvailability): string {
  const { names, failures, world } = check.cluster;
  const call = { client: 'c', path: KVService.put.path, startMs: world.nowMs, endMs: world.nowMs };
  const isReported = (member: string): boolean => {
    check.checkCall({ ...call, member, error: new RpcError(Code.unavailable, member) });
    return failures.splice(0).length > 0;
  };
  return names.filter(isReported).join();
}

it.each<[string, string, (cluster: SimCluster) => unknown]>([
  ['a crash', 'n1,n2', (cluster) => cluster.crash('n3')],
  ['SIGTERM', 'n1,n2', (cluster) => cluster.node('n3')?.stop()],
  ['a paused leader', 'n2,n3', (cluster) => cluster.machine('n1').freeze()],
  ['an isolation', 'n1,n2', ({ network }) => ['n1', 'n2'].map((name) => network.cut(name, 'n3'))],
  ['a slow follower', 'n1,n2', (cluster) => (cluster.machine('n3').disk.slowness = 10)],
  ['a slow leader', '', (cluster) => (cluster.machine('n1').disk.slowness = 10)],
  ['the loss of the quorum', '', (cluster) => ['n2', 'n3'].map((name) => cluster.crash(name))],
  ['a reset', 'n1,n2,n3', ({ network }) => network.reset('n1', 'n2')],
  [
    'a crash loop',
    'n1,n2',
    (cluster) => {
      cluster.crash('n3');
      repeatEvery(cluster, 1_000, () => (cluster.runs('n3') ? cluster.crash('n3') : cluster.start('n3')));
    },
  ],
])('%s explains everything at first, and then nothing at "%s"', async (_, expected, inject) => {
  const check = await start();
  inject(check.cluster);
  expect(mustServe(check)).toBe('');
  await check.cluster.world.advance(LATER_MS);
  expect(mustServe(check)).toBe(expected);
});

it('reports a member that stops serving without a fault', async () => {
  const { cluster } = await start();
  Object.defineProperty(cluster.node('n2'), 'clientAddresses', { value: [] });
  await cluster.world.advance(200);
  expect(cluster.failures).toEqual([expect.stringContaining('a member does not serve: n2')]);
});

it("sees a refusal that the client library's retry hides", async () => {
  const { cluster } = await start();
  const lessor = cluster.node('n1')?.services.lessor ?? expect.fail();
  const { list } = lessor;
  lessor.list = () => {
    lessor.list = list;
    throw errors.noLeader();
  };
  expect(await cluster.world.wait(cluster.client('c', { endpoints: ['n1:2379'] }).lease.list(), LATER_MS)).toEqual([]);
  expect(cluster.failures).toEqual([
    expect.stringContaining('no leader: /etcdserverpb.Lease/LeaseLeases from c to n1'),
  ]);
});
