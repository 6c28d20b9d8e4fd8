// Automatic membership without a size file, while machines are replaced under new names as in an autoscaling group.

import { afterEach, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { StatefulSet } from '../../../jepsen-lite/sim/stateful-set.js';
import type { NodeConfig } from '../../../src/config.js';

const SETTLE_MS = 30_000;
const WAIT_MS = 8_000;
const REPLACE_AFTER_MS = 20_000;

let cluster: SimCluster;
let set: StatefulSet;
/** The latest reason why each node waits. */
const reasons = new Map<string, unknown>();

afterEach(() => {
  cluster.closeClients();
  reasons.clear();
  expect(cluster.failures).toEqual([]);
});

const start = (name: string): void => void cluster.start(name);
const settle = () => cluster.world.until('the members are the wanted nodes', SETTLE_MS, () => set.isSettled);
const idOf = (name: string): bigint | undefined => cluster.node(name)?.services.memberId;
const voters = (): number | undefined => cluster.node('n4')?.services.router.system.store.confState.voters.length;
const readAt = (name: string): Promise<string | undefined> =>
  cluster.world.wait(cluster.client('reader', { endpoints: [`${name}:2379`] }).kv.getText('key'), SETTLE_MS);

async function found(
  size: number,
  replaceAfterMs: number,
  config: Partial<NodeConfig> = {},
  regions: readonly string[] = [],
): Promise<void> {
  const log = (node: string, _: string, message: string, { reason }: { readonly reason?: unknown }): void => {
    if (message === 'waiting to join a cluster') reasons.set(node, reason);
  };
  cluster = new SimCluster(1, size, { replaceAfterMs, ...config }, { log });
  for (const [i, region] of regions.entries()) cluster.regions.set(`n${i + 1}`, region);
  set = new StatefulSet(cluster, false);
  cluster.names.forEach(start);
  await settle();
  await cluster.world.wait(cluster.client('writer').kv.put('key', 'value'), SETTLE_MS);
}

function launch(name: string): void {
  cluster.addNode(name);
  start(name);
}

function destroy(name: string): void {
  cluster.retire(name);
  cluster.forget(name);
}

it('keeps the quorum through a series of replacements, because each newcomer waits until the dead voter is removed', async () => {
  await found(3, REPLACE_AFTER_MS, { partitions: 0, grows: true });
  for (const number of [1, 2, 3]) {
    const newcomer = `n${number + 3}`;
    destroy(`n${number}`);
    launch(newcomer);
    await cluster.world.advance(REPLACE_AFTER_MS - 1_000);
    expect(reasons.get(newcomer)).toMatch(
      new RegExp(`"n-${number - 1}"\\) is down and still votes.*kvctl member remove`),
    );
    await settle();
    expect([voters(), await readAt(newcomer)]).toEqual([3, 'value']);
  }
});

it('removes a dead voter only for a newcomer, and only one for each', async () => {
  await found(5, 1_000);
  const ids = [idOf('n1'), idOf('n2')];
  const listed = () =>
    ids.filter((id) => cluster.node('n4')?.services.router.system.store.memberTable.members.has(id ?? 0n));
  for (const name of ['n1', 'n2']) destroy(name);
  await cluster.world.advance(WAIT_MS);
  expect(listed()).toHaveLength(2);
  launch('n6');
  await cluster.world.until('n6 is ready', SETTLE_MS, () => cluster.isReady('n6'));
  await cluster.world.advance(WAIT_MS);
  expect(listed()).toHaveLength(1);
});

it('does not count the time for which a voter was cut off from the leader before its election', async () => {
  await found(3, REPLACE_AFTER_MS);
  const leader = cluster.leader as string;
  const [next = '', other = ''] = cluster.names.filter((name) => name !== leader);
  cluster.network.cut(next, other);
  await cluster.world.advance(2 * REPLACE_AFTER_MS);
  // A member that still reached both would get the leadership back.
  cluster.network.cut(leader, other);
  await cluster.world.advance(WAIT_MS);
  const moved = cluster.node(leader)?.services.router.system.transferLeadership(idOf(next) ?? 0n);
  await cluster.world.wait(Promise.resolve(moved), WAIT_MS);
  launch('n4');
  await cluster.world.advance(WAIT_MS);
  expect(reasons.get('n4')).toContain('is down and still votes');
  cluster.network.healAll();
  await settle();
});

it('does not remove a dead voter that a partition needs', async () => {
  await found(3, 1_000, { partitions: 3, replicationFactor: 1 });
  const isOnlyVoter = (name: string): boolean =>
    [1, 2, 3].some((id) => `${cluster.confOf(id)?.voters}` === `${idOf(name)}`);
  await cluster.world.until('each member has a partition of its own', SETTLE_MS, () =>
    cluster.names.every(isOnlyVoter),
  );
  destroy(cluster.names.find((name) => name !== cluster.leader) as string);
  launch('n4');
  await cluster.world.advance(WAIT_MS);
  expect(reasons.get('n4')).toContain('it is not removed automatically');
});

it('removes dead voters unless a placement rule would keep a single replica', async () => {
  await found(5, 1_000, { partitions: 0, grows: true }, ['eu', 'eu', 'eu']);
  await cluster.world.wait(cluster.client('operator').placement.set('placed/', { regions: ['eu'] }), SETTLE_MS);
  await cluster.world.advance(WAIT_MS);
  await settle();
  // The newcomers have no region, so the rule is down to two voters when n5, which is outside it, fails.
  for (const [dead, newcomer] of [
    ['n1', 'n6'],
    ['n5', 'n7'],
  ] as const) {
    destroy(dead);
    launch(newcomer);
    await settle();
  }
  destroy('n2');
  launch('n8');
  await cluster.world.advance(2 * WAIT_MS);
  expect([voters(), reasons.get('n8')]).toEqual([5, expect.stringContaining('it is not removed automatically')]);
});

it('keeps a member that is only down, also while another replaces itself', async () => {
  await found(5, 1_000);
  const id = idOf('n2');
  cluster.crash('n2');
  await cluster.world.advance(WAIT_MS);
  set.wipe('n3');
  start('n3');
  await cluster.world.until('n3 is ready', SETTLE_MS, () => cluster.isReady('n3'));
  await cluster.world.advance(WAIT_MS);
  start('n2');
  await settle();
  expect(idOf('n2')).toBe(id);
});

it('counts a voter with a stalled disk as down, but removes it only on request', async () => {
  await found(3, 1_000);
  const leader = cluster.leader as string;
  const [hung = '', other = ''] = cluster.names.filter((name) => name !== leader);
  const services = cluster.node(leader)?.services ?? expect.fail('no leader');
  const remove = (name: string) =>
    cluster.world.wait(services.membership?.remove(idOf(name) ?? 0n) ?? expect.fail('no membership'), WAIT_MS);
  cluster.machine(hung).disk.holdups.hang(['log']);
  await cluster.world.wait(cluster.client('w', { endpoints: [`${leader}:2379`] }).kv.put('key', 'new'), WAIT_MS);
  await cluster.world.until('no failure is tolerated', WAIT_MS, () => services.failuresTolerated() === 0);
  launch('n4');
  await cluster.world.advance(WAIT_MS);
  expect(reasons.get('n4')).toContain('has a stalled disk and still votes');
  await expect(remove(other)).rejects.toThrow('unhealthy cluster');
  await remove(hung);
  destroy(hung);
  await cluster.world.until('n4 is ready', SETTLE_MS, () => cluster.isReady('n4'));
});
