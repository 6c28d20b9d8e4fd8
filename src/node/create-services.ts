// Creates the services of a node on top of its open Raft groups.

import { Auth } from '../auth/auth.js';
import { minTtlSeconds, type NodeConfig, upgradeFinishAfterMs } from '../config.js';
import type { DataDirectory } from '../data-directory/data-directory.js';
import { CompactionHolds } from '../kv/compaction-holds.js';
import { Defragmenter } from '../kv/defragmentation/defragmenter.js';
import { HeldHistory } from '../kv/held-history.js';
import { HistoryBound } from '../kv/history-bound.js';
import type { NodeServices } from '../kv/node-services.js';
import { CheckedClock } from '../kv/time/checked-clock.js';
import { startTimeRecorder } from '../kv/time/recorder.js';
import { createKeyMover } from '../lease/key-mover.js';
import { createLessor } from '../lease/lessor.js';
import { limits } from '../limits.js';
import { hasCaughtUp, votesWhereNeeded } from '../membership/joining.js';
import { Membership } from '../membership/membership.js';
import { Upgrade } from '../membership/upgrade.js';
import type { MultiRaft } from '../multiraft/host.js';
import { Jobs } from '../multiraft/jobs.js';
import type { Group } from '../multiraft/replica/group.js';
import { EARLIER_RELEASE, type Lineage } from '../multiraft/transport/lineage.js';
import { followRules } from '../placement/migration/follow-rules.js';
import { RuleChanges } from '../placement/migration/rule-changes.js';
import { Placement } from '../placement/placement.js';
import { PartitionRecovery } from '../placement/recovery/partition-recovery.js';
import { failuresTolerated } from '../placement/replicas/failure-tolerance.js';
import { createRouter, Rerouting } from '../placement/routing/router.js';
import type { Router } from '../placement/routing/router-types.js';
import { ClusterSpace } from '../placement/space/cluster-space.js';
import { checkRemovalFits } from '../placement/space/shortfalls.js';
import { SpaceAlarm } from '../placement/space/space-alarm.js';
import { Growth } from '../placement/splits/growth.js';
import { type Revisions, Sequencer } from '../sequencer/sequencer.js';
import { Transactions } from '../txn/coordinator.js';
import { createWatchHub } from '../watch/hub.js';

export interface ServicesOptions {
  readonly config: NodeConfig;
  readonly data: DataDirectory;
  readonly host: MultiRaft;
  /** The groups of all partitions. */
  readonly groups: readonly Group[];
  readonly system: Group;
  /**
   * Requests revisions from the sequencer, which assigns them for all partitions. Undefined with a single partition.
   */
  readonly revisions: Revisions | undefined;
  /** Whether the member was started as a standby. */
  readonly hasSource: boolean;
  /** Called for each component that must be closed when the node stops, in order of creation. Returns its argument. */
  readonly register: <T extends { close(): void }>(component: T) => T;
}

/**
 * Also returns the full `Membership`, which the node notifies of its own removal.
 * Constructors start timers and register listeners, so changing their order changes what a simulation seed replays.
 */
export function createServices(options: ServicesOptions): {
  services: NodeServices;
  membership: Membership;
} {
  const { config, data, host, groups, system, revisions, register } = options;
  const { runtime } = data;
  const { clusterId, memberId: self } = data.identity;
  const jobs = register(new Jobs(system, runtime, (error) => host.fail(error)));
  const keys = createKeyServices(options, jobs);
  const { router, watch, transactions, lessor } = keys;
  const auth = register(
    new Auth({
      system,
      partitions: { groups, jobs, exists: (partition): boolean => placement.existing.has(partition) },
      self,
      clusterId,
      config,
      runtime,
      unprovenPeersDropped: () => host.transport.unprovenDropped,
    }),
  );
  const { space, placement, growth } = createPlacement(options, jobs, keys);
  const membership = createMembership(options, router, placement, space);
  const recovery = register(new PartitionRecovery({ host, groups, system, placement, revisions, watch, jobs }));
  const upgrade = createUpgrade(options, jobs);
  const isSound = (id: bigint): boolean => (id === self || host.peer(id)?.up === true) && !host.disks.isStalled(id);
  const peer: NodeServices['peer'] = (id) => host.peer(id);
  const checkedClock = new CheckedClock(runtime, {
    self,
    voters: () => system.store.confState.voters,
    reportOf: (id) => host.peer(id)?.wall,
  });
  const forCompaction = { memberId: self, router, revisions, runtime, jobs, peer };
  const isTimed = config.autoCompaction.mode !== 'off';
  const forHolds = { ...forCompaction, checkedClock, clusterId, config, disks: host.disks, space };
  const incarnation = data.identity.lineage?.incarnation ?? 0n;
  const holds = isTimed || options.hasSource ? new CompactionHolds(forHolds, incarnation) : undefined;
  const heldHistory = isTimed && holds !== undefined ? new HeldHistory(forHolds, holds) : undefined;
  const isBySize = config.compactsBeforeQuota === true;
  const historyBound = isTimed || isBySize ? new HistoryBound({ ...forCompaction, holds }, isBySize) : undefined;
  host.historyBound = historyBound;
  const { stores, removeDamagedState } = data;
  const { disks } = host;
  const hasGroup = (partition: number): boolean => placement.existing.has(partition);
  const { defragment } = register(
    new Defragmenter({ router, revisions, runtime, disks, hasGroup, system, groups, stores, removeDamagedState }),
  );
  let crossPartitionWrites = 0;
  const services: NodeServices = {
    clusterId,
    memberId: self,
    config,
    runtime,
    keys: data.keys,
    checkedClock,
    router,
    jobs,
    rerouting: new Rerouting(router, runtime),
    revisions,
    transactions: transactions && {
      execute: (...request) => {
        crossPartitionWrites++;
        return transactions.execute(...request);
      },
    },
    crossPartitionWrites: () => crossPartitionWrites,
    growth,
    driver: placement.driver,
    space,
    historyBound,
    holds,
    heldHistory,
    watch,
    lessor,
    auth,
    upgrade,
    membership,
    placement: placement.operations,
    recovery,
    hasGroup,
    failuresTolerated: () => failuresTolerated(router, isSound),
    runsSinceMs: host.transport.runsSinceMs,
    peer,
    diskBytes: () => data.usedBytes(),
    defragment,
    disks,
    links: host.links,
    pauses: host.pauses,
  };
  if (config.recordsTimes !== false) startTimeRecorder(services);
  return { services, membership };
}

/** What orders, watches and expires keys. */
interface KeyServices extends Pick<NodeServices, 'router' | 'watch' | 'lessor'> {
  readonly transactions: Transactions | undefined;
}

function createKeyServices(options: ServicesOptions, jobs: Jobs): KeyServices {
  const { config, data, host, groups, system, revisions, register } = options;
  const { runtime } = data;
  if (revisions !== undefined)
    new Sequencer({ system, first: groups[0] as Group, seen: host.seen, logger: runtime.logger });
  const router = createRouter(groups, system, host.seen);
  revisions?.follow(router);
  for (const group of groups) followRules(group, groups.length);
  const watch = register(
    createWatchHub({
      router,
      runtime,
      // An empty store is at revision 1, also for a member that has not learned of any revision yet.
      known: revisions && (() => Math.max(1, revisions.known)),
      progressIntervalMs: config.watchProgressIntervalMs,
    }),
  );
  const transactions = revisions && register(new Transactions({ groups, system, router, revisions, runtime }));
  const lessor = register(
    createLessor({
      router,
      runtime,
      jobs,
      minTtlSeconds: minTtlSeconds(config),
      leaseCheckpoints: config.leaseCheckpoints,
      transactions,
      revisions,
    }),
  );
  return { router, watch, transactions, lessor };
}

/** Creates what decides where replicas and keys are stored. */
function createPlacement(
  { config, data, host, groups, system, register }: ServicesOptions,
  jobs: Jobs,
  { router, transactions, lessor }: KeyServices,
): { space: ClusterSpace; placement: Placement; growth: Growth | undefined } {
  const { runtime } = data;
  const { memberId: self, grows } = data.identity;
  const mover = transactions && createKeyMover({ transactions, lessor });
  const isConnected = (id: bigint): boolean => host.peer(id)?.up === true;
  const space = new ClusterSpace({
    router,
    self,
    runtime,
    peer: (id) => host.peer(id),
    disks: host.disks,
    spareBytes: async () => (await data.spareBytes()) + (config.walDir ? 0 : data.stores.log.reclaimableBytes),
    isStagingSnapshot: () => groups.some((group) => group.isStagingSnapshot),
  });
  host.space = space.reports;
  const placement = register(
    new Placement({
      groups,
      system,
      owners: () => router.routes.view.owners,
      self,
      runtime,
      region: config.region,
      intervalMs: config.heartbeatMs,
      fail: (error) => host.fail(error),
      grows,
      replicationFactor: config.replicationFactor,
      replaceAfterMs: config.replaceAfterMs ?? limits.replaceAfterMsDefault,
      isConnected,
      diskOf: host.disks.stateOf,
      space,
    }),
  );
  host.spareVoters = placement.systemVoters;
  const { creator, driver } = placement;
  register(new RuleChanges({ groups, system, runtime, jobs, mover, creator, space }));
  const splits = grows && config.autoSplit !== false && creator !== undefined && driver !== undefined;
  const growth = splits ? new Growth({ router, creator, driver, self, runtime, jobs, isConnected }) : undefined;
  new SpaceAlarm({ router, space, jobs, logger: runtime.logger });
  return { space, placement, growth };
}

function createMembership(
  { config, data, host, system }: ServicesOptions,
  router: Router,
  placement: Placement,
  space: ClusterSpace,
): Membership {
  const { driver } = placement;
  return new Membership({
    system,
    self: data.identity.memberId,
    runtime: data.runtime,
    strict: config.strictReconfigCheck ?? true,
    learnersMax: config.learnersMax ?? limits.learnersMax,
    connectedSinceMs: (id) => {
      const peer = host.peer(id);
      return peer?.up === true ? peer.upSinceMs : undefined;
    },
    isStalled: host.disks.isStalled,
    hasCaughtUp: (id) => hasCaughtUp(router, placement.operations, space, id),
    votes: (id) => votesWhereNeeded(router, space, id),
    checkSpaceWithout: (id) => driver && checkRemovalFits(driver.view(), id),
    kick: () => placement.kick(),
  });
}

function createUpgrade({ config, data, host, system }: ServicesOptions, jobs: Jobs): Upgrade {
  const upgrade = new Upgrade({
    system,
    self: data.identity.memberId,
    runtime: data.runtime,
    lineage: (): Lineage => host.transport.admission?.lineage ?? EARLIER_RELEASE,
    peer: (id) => host.peer(id),
    diskOf: host.disks.stateOf,
    finishAfterMs: upgradeFinishAfterMs(config),
  });
  jobs.periodic({
    name: 'finish-upgrade',
    intervalMs: limits.upgradeCheckMs,
    runsOnStandby: true,
    due: () => upgrade.checkDue(),
    run: () => upgrade.finish('period'),
  });
  return upgrade;
}
