// Kubernetes moves from etcd to a Hexkeep standby while its controller manager keeps running. The controller manager
// resumes its watches at etcd's revisions, so it notices later changes only if the standby has kept those revisions.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { until } from '../support/harness/wait.js';
import { ControlPlane } from './control-plane.js';

const CONTROLLERS_MS = 120_000;

function kvctl(cluster: Cluster, ...args: string[]): Promise<unknown> {
  const command = [join(ROOT, 'dist', 'cli', 'kvctl.js'), `--endpoints=${cluster.endpoints.join()}`, ...args];
  return promisify(execFile)(process.execPath, command, { env: cleanEnvironment() });
}

/** Every key with its value, revisions and lease, and the IDs of all leases. */
async function contentsOf(cluster: Cluster): Promise<unknown> {
  const caller = cluster.caller(await cluster.leader());
  const { kvs } = await caller.unary(KVService.range, { key: Buffer.of(0), rangeEnd: Buffer.of(0) }, 30_000);
  const { leases } = await caller.unary(LeaseService.leaseLeases, {}, 30_000);
  expect(kvs.some(({ lease }) => lease !== 0n)).toBe(true);
  return { kvs, leases: leases.map(({ ID }) => String(ID)).sort() };
}

it('moves Kubernetes from etcd to a standby under a running controller manager', async () => {
  const etcd = await Cluster.start({ kind: 'etcd', size: 1 });
  onTestFinished(() => etcd.close());
  const kubernetes = await ControlPlane.create();
  onTestFinished(() => kubernetes.close());
  const podsOf = async (name: string): Promise<string[]> =>
    (await kubernetes.kubectl('get', 'pods', `--selector=app=${name}`, '--output=name')).split('\n').filter(Boolean);
  const waitForPods = (name: string, count: number): Promise<boolean> =>
    until(`${count} pods of ${name}`, async () => (await podsOf(name)).length === count, CONTROLLERS_MS, 500);
  const deploy = async (name: string, replicas: number): Promise<void> => {
    await kubernetes.kubectl('create', 'deployment', name, '--image=pause', `--replicas=${replicas}`);
    await waitForPods(name, replicas);
  };

  const oldApiServer = await kubernetes.startApiServer(etcd.endpoints);
  const controllerManager = kubernetes.startControllerManager();
  await deploy('before', 2);
  const standby = await Cluster.start({ kind: 'hexkeep', flags: [`--standby-of=http://${etcd.endpoints[0]}`] });
  onTestFinished(() => standby.close());
  await deploy('during', 3);
  const oldPods = await podsOf('before');

  await oldApiServer.kill();
  const contents = await contentsOf(etcd);
  await kvctl(standby, 'standby', 'promote', '--fence-source', '--quiet-period=0s');
  await etcd.close();
  expect(await contentsOf(standby)).toEqual(contents);
  await kubernetes.startApiServer(standby.endpoints);

  await deploy('after', 4);
  await kubernetes.kubectl('scale', 'deployment', 'during', '--replicas=1');
  await waitForPods('during', 1);
  expect(await podsOf('before')).toEqual(oldPods);
  expect(controllerManager.isRunning, controllerManager.log).toBe(true);
});
