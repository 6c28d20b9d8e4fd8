// Creates and discards this node's partition replicas, and decides whether its services read the local replica (rules
// M6 and M10 of docs/design/rules.md). The tables say which members should hold a replica; the partition's leader adds
// and removes them.

import type { RoutingTable } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { isRecovering } from '../../mvcc/tables/recovery-step.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { firstTable } from '../../mvcc/tables/routing-record.js';
import { membersOf } from '../../raft/conf-change.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';
import type { ClusterSpace } from '../space/cluster-space.js';
import { CREATION_TERM, type PartitionGroups } from './partition-groups.js';
import { confOf, queryStanding } from './partition-status.js';

/** A partition's group, which may or may not have a replica on this node. */
export interface MovableGroup extends GroupHandle {
  setElsewhere(members: readonly NodeId[] | undefined): void;
  /** Bootstraps the group's first replica state. See Group. */
  found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void>;
  connected(): void;
  /** Resolves when the local replica has everything that was acknowledged before the call. */
  catchUp(): Promise<void>;
  setDormant(dormant: boolean): Promise<void>;
  discard(): Promise<void>;
}

export interface ReplicaLifecycleOptions {
  /** The partitions' groups. */
  readonly groups: readonly MovableGroup[];
  readonly system: GroupHandle;
  readonly existing: Pick<PartitionGroups, 'has'>;
  readonly space?: Pick<ClusterSpace, 'canHoldAll'> | undefined;
  readonly self: NodeId;
  /** This member's `--region`. */
  readonly region?: string | undefined;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly fail: (error: unknown) => void;
}

interface ReplicaState {
  /** The replica is being created, catching up or being discarded. */
  busy: boolean;
  /**
   * The replica takes no part in Raft, because the partition has no group or the replica does not belong to it yet
   * (M15).
   */
  isAbsent: boolean;
  /** The replica holds no data from before the group was created. */
  isOfCreation: boolean;
  /** The replica takes no part in Raft, because its partition is being recovered (P2). */
  isFrozen: boolean;
  /** Time since which the local replica has been unwanted. Undefined while it is wanted. */
  unwantedMs: number | undefined;
}

export class ReplicaLifecycle {
  readonly #options: ReplicaLifecycleOptions;
  readonly #states = new Map<number, ReplicaState>();
  #closed = false;

  constructor(options: ReplicaLifecycleOptions) {
    this.#options = options;
    for (const group of options.groups) {
      const state = { busy: false, isAbsent: false, isOfCreation: false, isFrozen: false, unwantedMs: undefined };
      this.#states.set(group.id, state);
      // Suspend or set up the replica now, before its Raft group handles its first message or tick.
      if (!options.existing.has(group.id) || this.#awaitsRegion(group)) void this.#withdraw(group, state);
      else this.#followCreation(group, state);
      this.#followRecovery(group, state);
    }
  }

  close(): void {
    this.#closed = true;
  }

  /** Call periodically. */
  poll(): void {
    for (const group of this.#options.groups) this.#reconcile(group, this.#states.get(group.id) as ReplicaState);
  }

  #reconcile(group: MovableGroup, state: ReplicaState): void {
    this.#followCreation(group, state);
    this.#followRecovery(group, state);
    if (state.isAbsent || state.isFrozen) return;
    const { system, self } = this.#options;
    const { memberTable, placement } = system.store;
    const wanted = this.#isWanted(group);
    if (wanted) state.unwantedMs = undefined;
    if (wanted && membersOf(group.store.confState).has(self)) {
      // Prompt another election attempt: the other founders of a new group may have missed the first pre-vote.
      if (state.isOfCreation && group.leadership.leader === NO_NODE) group.connected();
      if (!group.isHere && !state.busy) this.#runExclusive(state, () => this.#startServing(group));
      return;
    }
    const holders = placement.voters.get(group.id) ?? [...memberTable.members.keys()];
    group.setElsewhere(holders.filter((id) => id !== self));
    if (!wanted) this.#discardIfDue(group, state);
  }

  /** Whether this member should hold a replica. Like etcd's, a learner holds all that its region may, if they fit. */
  #isWanted({ id }: MovableGroup): boolean {
    const { system, self, space } = this.#options;
    const { memberTable, placement } = system.store;
    if (memberTable.members.get(self)?.isLearner !== true) return placement.voters.get(id)?.includes(self) ?? true;
    return mayHold(placement.regions.get(id), memberTable.regions.get(self)) && space?.canHoldAll(self) !== false;
  }

  /** P2: a replica takes no part in Raft while its partition is being recovered. */
  #followRecovery(group: MovableGroup, state: ReplicaState): void {
    const isFrozen = isRecovering(this.#options.system.store.placement.recovery, group.id);
    if (state.busy || state.isAbsent || state.isFrozen === isFrozen) return;
    state.isFrozen = isFrozen;
    this.#runExclusive(state, () => group.setDormant(isFrozen));
  }

  /**
   * Runs `work` on a replica that is frozen for a recovery, and keeps it frozen meanwhile. Rejects with
   * recoveryNotReady if the replica is not frozen yet or is busy. A failure of `work` stops the node.
   */
  whileFrozen(partition: number, work: () => Promise<void>): Promise<void> {
    const state = this.#states.get(partition);
    if (state?.isFrozen !== true || state.busy) return Promise.reject(errors.recoveryNotReady());
    state.busy = true;
    return work()
      .catch((error: unknown) => {
        if (!this.#closed) this.#options.fail(error);
        throw error;
      })
      .finally(() => {
        state.busy = false;
      });
  }

  /**
   * L2: a replica that a placement rule may restrict receives nothing until the cluster has accepted this member's
   * region. The member may have missed a rule while it was down, so this holds for every partition that can get one.
   */
  #awaitsRegion({ id }: MovableGroup): boolean {
    const { system, self, region = '' } = this.#options;
    const { placement, memberTable } = system.store;
    if ((memberTable.regions.get(self) ?? '') === region) return false;
    return placement.regions.has(id) || id !== FIRST_PARTITION;
  }

  /** M15: a replica participates only after this member has applied the creation of its group. */
  #followCreation(group: MovableGroup, state: ReplicaState): void {
    const { system, existing } = this.#options;
    if (state.busy || !existing.has(group.id) || this.#awaitsRegion(group)) return;
    const founders = system.store.placement.founders.get(group.id);
    if (founders !== undefined && !state.isOfCreation) {
      state.isOfCreation = true;
      // Bootstrapping the group persists CREATION_TERM, so a member never bootstraps the same group twice (M14).
      if (group.status().term < CREATION_TERM)
        return this.#runExclusive(state, () => this.#create(group, state, founders));
    }
    if (state.isAbsent) this.#admit(group, state);
  }

  async #create(group: MovableGroup, state: ReplicaState, founders: readonly NodeId[]): Promise<void> {
    await this.#withdraw(group, state);
    // Discard the idle group that a release before 0.1.0 kept for this partition. It never held a key. [compat:data]
    if (group.store.confState.voters.length > 0 || group.status().lastIndex > 0) await group.discard();
    if (founders.includes(this.#options.self)) await group.found(CREATION_TERM, founders, firstTable([], true));
    this.#admit(group, state);
  }

  #withdraw(group: MovableGroup, state: ReplicaState): Promise<void> {
    state.isAbsent = true;
    group.setElsewhere([]);
    return group.setDormant(true);
  }

  #admit(group: MovableGroup, state: ReplicaState): void {
    state.isAbsent = false;
    if (!isRecovering(this.#options.system.store.placement.recovery, group.id)) void group.setDormant(false);
    else state.isFrozen = true;
  }

  #runExclusive(state: ReplicaState, work: () => Promise<void>): void {
    state.busy = true;
    work()
      .catch((error) => {
        if (!this.#closed) this.#options.fail(error);
      })
      .finally(() => {
        state.busy = false;
      });
  }

  /**
   * Switches services to the local replica once it has caught up with everything they have already returned to clients.
   */
  async #startServing(group: MovableGroup): Promise<void> {
    const caughtUp = await group.catchUp().then(
      () => true,
      () => false,
    );
    const stays = this.#isWanted(group);
    if (caughtUp && stays && !this.#closed) group.setElsewhere(undefined);
  }

  #discardIfDue(group: MovableGroup, state: ReplicaState): void {
    const now = this.#options.runtime.clock.monotonicMs();
    state.unwantedMs ??= now;
    if (state.busy || group.leadership.isLeader || group.store.confState.voters.length === 0) return;
    if (now - state.unwantedMs < limits.replicaKeepMs) return;
    // Restart the timer, so that the discard is not retried immediately if the group still includes this replica.
    state.unwantedMs = now;
    this.#runExclusive(state, () => this.#discard(group));
  }

  /**
   * Stops the replica's Raft traffic, confirms with the leader that the group excludes it, then discards it (M10). The
   * group can add the replica again only after that response. By then its old acknowledgements have arrived, so they
   * cannot be mistaken for its new progress.
   */
  async #discard(group: MovableGroup): Promise<void> {
    const { timers, logger } = this.#options.runtime;
    if (await this.#isInConfiguration(group)) return;
    // Members with a stale configuration may have elected this replica meanwhile. Do not suspend it then, because it
    // could no longer transfer leadership.
    if (group.status().role === 'leader') return;
    await group.setDormant(true);
    await sleep(timers, limits.replicaDrainMs);
    if (!(await this.#isInConfiguration(group)) && !group.isHere && !this.#closed) {
      await group.discard();
      logger.info({ group: group.id }, 'removed the local replica, which has moved to another member');
    }
    await group.setDormant(false);
  }

  /** Whether the group's configuration includes this replica. Assumes so if the leader does not respond. */
  async #isInConfiguration(group: MovableGroup): Promise<boolean> {
    const status = await queryStanding(group, limits.partitionStatusTimeoutMs).catch(() => undefined);
    return status === undefined || membersOf(confOf(status)).has(this.#options.self);
  }
}
