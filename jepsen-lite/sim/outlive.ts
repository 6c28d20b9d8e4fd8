// The last phase of a run: an idle cluster must become quiescent, and when a node then crashes or goes silent, the
// others must take over its groups and serve. (docs/design/raft.md)

import type { GroupHandle } from '../../src/multiraft/group-handle.js';
import type { Group } from '../../src/multiraft/replica/group.js';
import { sleep } from '../../src/runtime/sleep.js';
import { mangler } from '../nemesis/mangle.js';
import { shuffled } from '../nemesis/partitions.js';
import { settled } from '../workloads/operate.js';
import type { SimCluster } from './cluster.js';

/** In simulated ms, like the bounds below. Leftover leases may have to expire first. */
const QUIET_MS = 60_000;
/** Allows for two elections of one or two seconds each, because the first may be a split vote. */
const TAKE_OVER_MS = 5_000;
const SERVE_MS = 20_000;
/** Enough keys to reach most partitions. */
const KEYS = 8;

/** Checks that the cluster survives the loss of one node. Throws if it does not recover in time. */
export async function surviveOneFailure(cluster: SimCluster): Promise<void> {
  const { world, names } = cluster;
  // Members renew their authorization leases all the time, which keeps the system group awake.
  const staysAwake = (name: string, group: GroupHandle): boolean =>
    cluster.credentials !== undefined && group === cluster.node(name)?.services.router.system;
  const isQuiet = (name: string): boolean =>
    groupsOf(cluster, name).every((group) => (group as Group).isQuiet || staysAwake(name, group));
  // A cluster with a single group never becomes quiescent.
  if (cluster.partitions > 1) await world.until('all groups are quiescent', QUIET_MS, () => names.every(isQuiet));
  const random = world.randomOf('outlive');
  // After replica moves, some groups may have two voters and need both.
  const dispensable = names.filter((name) => isDispensable(cluster, name));
  if (dispensable.length === 0) return;
  const victim = leadingMost(cluster, dispensable);
  const others = names.filter((name) => name !== victim);
  const how = random.float() < 0.5 ? 'gone' : 'silent';
  if (how === 'gone') cluster.crash(victim);
  else silence(cluster, victim, others);
  await world.until(`the others lead when ${victim} is ${how}`, TAKE_OVER_MS, () => isLedBy(cluster, others));
  await serves(cluster, others, `a node serves when ${victim} is ${how}`);
}

/**
 * Checks that, with default settings, the cluster survives the loss of any minority, as etcd does. Throws otherwise.
 */
export async function surviveMinorityFailure(cluster: SimCluster): Promise<void> {
  const names = shuffled(cluster.names, cluster.world.randomOf('outlive'));
  const victims = names.splice(0, Math.floor((names.length - 1) / 2));
  for (const victim of victims) cluster.crash(victim);
  await serves(cluster, names, `the others serve without ${victims.join(', ')}`);
}

/** Partitions that never had keys have no Raft group, and need no quorum. */
function groupsOf(cluster: SimCluster, name: string): readonly GroupHandle[] {
  const services = cluster.node(name)?.services;
  if (services === undefined) return [];
  const { groups, system } = services.router;
  return [...new Set([...groups.filter(({ id }) => services.hasGroup(id)), system])];
}

const leads = (cluster: SimCluster, name: string): number =>
  groupsOf(cluster, name).filter((group) => group.leadership.isLeader).length;

const leadingMost = (cluster: SimCluster, names: readonly string[]): string =>
  names.reduce((most, name) => (leads(cluster, name) > leads(cluster, most) ? name : most));

/** Whether every group has a quorum without the named member. */
export function isDispensable(cluster: SimCluster, name: string): boolean {
  const id = cluster.node(name)?.services.memberId;
  return groupsOf(cluster, name).every((group) => {
    const { voters = [] } = cluster.confOf(group.id) ?? {};
    const hasQuorumWithout = (ids: readonly bigint[]): boolean =>
      2 * ids.filter((voter) => voter !== id).length > ids.length;
    // A configuration takes effect when it is applied, and the leader applies it first: the others may still need this member.
    const othersApplied = cluster.names.flatMap((other) => {
      const { memberId = id } = cluster.node(other)?.services ?? {};
      const replica = groupsOf(cluster, other).find((one) => one.id === group.id);
      const isOtherVoter = memberId !== id && voters.some((voter) => voter === memberId);
      return isOtherVoter && replica !== undefined ? [replica.store.confState.voters] : [];
    });
    return [voters, ...othersApplied].every(hasQuorumWithout);
  });
}

/** Drops the consensus messages from `victim` to the others, but keeps its streams open. */
function silence(cluster: SimCluster, victim: string, others: readonly string[]): void {
  const lost = new Set(others.map((other) => `${victim}>${other}`));
  const mangling = { duplicate: 0, reorder: 0, lateOutcomes: 0, lost };
  cluster.network.mangle = mangler(mangling, cluster.world.randomOf('outlive'), () => true);
}

/** Whether every group has one of `names` as its leader, in the newest term of their replicas. */
function isLedBy(cluster: SimCluster, names: readonly string[]): boolean {
  const count = groupsOf(cluster, names[0] as string).length;
  return Array.from({ length: count }, (_, i) => i).every((i) => {
    // A member keeps the term of a removed replica, which may have campaigned without the group ever learning of it.
    const all = names
      .map((name) => groupsOf(cluster, name)[i])
      .flatMap((group) => (group?.isHere ? group.leadership : []));
    const term = Math.max(...all.map((leadership) => leadership.term));
    return all.some((leadership) => leadership.term === term && leadership.ready);
  });
}

async function serves(cluster: SimCluster, names: readonly string[], what: string): Promise<void> {
  const { world } = cluster;
  const pause = { sleep: (ms: number) => sleep(world, ms) };
  const client = cluster.client('outlive', { endpoints: names.map((name) => `${name}:2379`) });
  const puts = Array.from({ length: KEYS }, (_, i) => settled(pause, () => client.kv.put(`outlive-${i}`, '1')));
  let failed: Error | undefined;
  let done = false;
  Promise.all(puts).then(
    () => {
      done = true;
    },
    (error: Error) => {
      failed = error;
    },
  );
  await world.until(what, SERVE_MS, () => done || failed !== undefined);
  if (failed !== undefined) throw failed;
}
