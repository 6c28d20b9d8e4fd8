// Reconciles the groups that this node leads with the member and placement tables. On the system group's leader it also
// completes member removals. Another node can take over at any point, because all state is in the tables and the
// groups' configurations.

import { limits } from '../limits.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { encodeMemberChange, MemberAction } from '../mvcc/tables/member-table.js';
import { isRecovering } from '../mvcc/tables/recovery-step.js';
import { mayHold } from '../mvcc/tables/region-checks.js';
import { membersOf } from '../raft/conf-change.js';
import type { ConfState, NodeId } from '../raft/raft-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import { PlacementOperations } from './operator-requests.js';
import { GroupCreator } from './replicas/group-creator.js';
import { PartitionGroups } from './replicas/partition-groups.js';
import { Departures, PartitionStatusCache, servePartitionStatus } from './replicas/partition-status.js';
import { type DriverOptions, PlacementDriver } from './replicas/placement-driver.js';
import { desiredConfiguration, type PlacedGroup, Reconfigurer } from './replicas/reconfigurer.js';
import { type MovableGroup, ReplicaLifecycle } from './replicas/replica-lifecycle.js';
import { SystemVoters, type SystemVotersOptions } from './replicas/system-voters.js';

export interface PlacementOptions
  extends Omit<DriverOptions, 'groups' | 'system' | 'runtime' | 'standings' | 'existing'>,
    Pick<SystemVotersOptions, 'diskOf'> {
  readonly groups: readonly (PlacedGroup & MovableGroup)[];
  readonly system: PlacedGroup;
  readonly owners: () => readonly number[];
  readonly runtime: Runtime;
  /** This member's `--region`. */
  readonly region?: string | undefined;
  /** Interval between reconciliations. */
  readonly intervalMs: number;
  /** Called when an assertion fails. The node must stop. */
  readonly fail: (error: unknown) => void;
}

interface Driven {
  readonly group: PlacedGroup;
  readonly reconfigurer: Reconfigurer;
  /** The state in which reconciliation last found nothing to do. Undefined: reconcile again. */
  done: ReconciledState | undefined;
  /** Whether this node's member and placement tables are at least as new as they were when the group's term began. */
  tables: { readonly term: number; known: boolean } | undefined;
}

interface ReconciledState {
  readonly conf: ConfState;
  readonly members: number;
  readonly placement: number;
  readonly term: number;
}

export class Placement {
  readonly #options: PlacementOptions;
  readonly #driven: readonly Driven[];
  /** The partitions' groups, without the system group. */
  readonly #partitions: readonly PlacedGroup[];
  readonly #statuses: PartitionStatusCache;
  readonly lifecycle: ReplicaLifecycle;
  readonly systemVoters: SystemVoters;
  readonly #departures: Departures;
  /** Undefined if the cluster has a single partition, which every member then holds. */
  readonly driver: PlacementDriver | undefined;
  readonly operations: PlacementOperations;
  readonly existing: PartitionGroups;
  /** Undefined if the cluster has a single partition. */
  readonly creator: GroupCreator | undefined;
  readonly #timer: Timer;
  /** When this node first saw that each member is being removed. */
  readonly #leavingSince = new Map<NodeId, number>();
  /** When this node first saw that a replica is no longer wanted, by `group/member`. */
  readonly #surplusSince = new Map<string, number>();
  #isCompletingRemoval = false;
  #kicked = false;

  constructor(options: PlacementOptions) {
    const { groups, system, self, runtime } = options;
    this.#options = options;
    const partitions = groups.filter((group) => group !== system);
    this.#partitions = partitions;
    for (const group of partitions) servePartitionStatus(group, self, system, options.runtime.workload);
    const existing = new PartitionGroups(system, groups.length, options.grows === true);
    this.existing = existing;
    this.#departures = new Departures(system, () => existing.among(partitions));
    this.#statuses = new PartitionStatusCache(runtime.clock);
    this.lifecycle = new ReplicaLifecycle({ ...options, existing, groups: partitions });
    this.systemVoters = new SystemVoters({ ...options, kick: () => this.kick() });
    this.#driven = [system, ...this.#partitions].map((group) => ({
      group,
      reconfigurer: new Reconfigurer(group, self, runtime.logger),
      done: undefined,
      tables: undefined,
    }));
    const shared = { ...options, existing, standings: this.#statuses };
    this.driver = partitions.length > 0 ? new PlacementDriver({ ...shared, groups: partitions }) : undefined;
    this.creator = this.driver && new GroupCreator({ ...shared, driver: this.driver, kick: () => this.kick() });
    this.operations = new PlacementOperations({ ...shared, driver: this.driver });
    this.#timer = runtime.timers.every(options.intervalMs, () => this.#reconcile());
  }

  close(): void {
    this.#timer.cancel();
    this.lifecycle.close();
  }

  /** Reconciles at the end of this event-loop tick instead of at the next interval. */
  kick(): void {
    if (this.#kicked) return;
    this.#kicked = true;
    this.#options.runtime.timers.defer(() => {
      this.#kicked = false;
      this.#reconcile();
    });
  }

  #reconcile(): void {
    try {
      this.#driveAll();
    } catch (error) {
      this.close();
      this.#options.fail(error);
    }
  }

  #driveAll(): void {
    this.lifecycle.poll();
    const { leadership, store } = this.#options.system;
    if (leadership.ready) this.#departures.poll();
    for (const driven of this.#driven) this.#drive(driven);
    if (!leadership.ready) return;
    const moving = store.memberTable.leaving.size > 0 || this.driver?.isIdle === false;
    for (const group of this.existing.among(this.#partitions)) this.#statuses.poll(group, moving);
    // During a recovery, the configurations that the planner knows are about to be replaced.
    if (!isRecovering(store.placement.recovery)) this.driver?.poll();
    this.#completeRemovals();
  }

  #drive(driven: Driven): void {
    const { group } = driven;
    if (!group.leadership.ready) return;
    const { memberTable, placement } = this.#options.system.store;
    for (const id of this.#leavingSince.keys()) if (!memberTable.leaving.has(id)) this.#leavingSince.delete(id);
    const conf = group.store.confState;
    const now = { conf, members: memberTable.version, placement: placement.version, term: group.leadership.term };
    const isSystem = group === this.#options.system;
    // The choice among spare voters also depends on the members' health, which is in no table.
    const isLimited = isSystem && this.systemVoters.isLimiting;
    if (driven.done !== undefined && same(driven.done, now) && memberTable.leaving.size === 0 && !isLimited) return;
    if (!isSystem && !this.#hasCurrentTables(driven)) return;
    const placed = isSystem ? undefined : placement.voters.get(group.id);
    // A leaving member keeps its vote in a partition until the placement table names a replacement. It stays in the
    // system group while it may still need the member and placement tables to hand over its partitions.
    const keep = (id: NodeId): boolean =>
      isSystem ? this.#isDraining(id) || !this.#departures.hasLeft(id) : placed?.includes(id) === true;
    let lingering = false;
    const lingers = (id: NodeId): boolean => {
      const stays = !isSystem && this.#lingers(group.id, id);
      lingering ||= stays;
      return stays;
    };
    const { self, isConnected } = this.#options;
    // Only the system group handles disconnected members here. For a partition, the placement planner takes them into
    // account.
    const isAbsent = (id: NodeId): boolean => isSystem && id !== self && !isConnected(id);
    const isAllowed = (id: NodeId): boolean =>
      mayHold(placement.regions.get(group.id), memberTable.regions.get(id)) &&
      (isSystem || this.#hasSpaceAsLearner(id, conf));
    const wanted = desiredConfiguration({ conf, table: memberTable, placed, keep, lingers, isAbsent, isAllowed });
    const isDone = driven.reconfigurer.step(isLimited ? this.systemVoters.limit(wanted) : wanted);
    // A learner's space is in no table either.
    const hasLearner = !isSystem && [...memberTable.members.values()].some(({ isLearner }) => isLearner);
    driven.done = isDone && !lingering && !hasLearner ? now : undefined;
    if (isDone && !lingering) this.#forgetSurplus(group.id);
  }

  /**
   * A leader with older member and placement tables than its predecessor might give a vote to a removed member. So in
   * each term it first catches up with the system group through ReadIndex (M6).
   */
  #hasCurrentTables(driven: Driven): boolean {
    const { term } = driven.group.leadership;
    if (driven.tables?.term === term) return driven.tables.known;
    const tables = { term, known: false };
    driven.tables = tables;
    this.#options.system.readIndex().then(
      () => {
        tables.known = true;
      },
      () => {
        if (driven.tables === tables) driven.tables = undefined;
      },
    );
    return false;
  }

  /** True for other members, whose space the planner considers. A learner that has not reported keeps what it has. */
  #hasSpaceAsLearner(id: NodeId, conf: ConfState): boolean {
    const { system, space } = this.#options;
    if (space === undefined || system.store.memberTable.members.get(id)?.isLearner !== true) return true;
    return space.canHoldAll(id) ?? conf.learners.includes(id);
  }

  #lingers(group: number, id: NodeId): boolean {
    const now = this.#options.runtime.clock.monotonicMs();
    const key = `${group}/${id}`;
    const since = this.#surplusSince.get(key) ?? now;
    this.#surplusSince.set(key, since);
    return now - since < limits.replicaDrainMs;
  }

  #forgetSurplus(group: number): void {
    for (const key of this.#surplusSince.keys()) if (key.startsWith(`${group}/`)) this.#surplusSince.delete(key);
  }

  /** Whether a leaving member is still in the grace period in which its clients switch to other members. */
  #isDraining(id: NodeId): boolean {
    const { runtime, self, isConnected } = this.#options;
    const now = runtime.clock.monotonicMs();
    const since = this.#leavingSince.get(id) ?? now;
    this.#leavingSince.set(id, since);
    return (id === self || isConnected(id)) && now - since < limits.removedMemberDrainMs;
  }

  #completeRemovals(): void {
    const { system } = this.#options;
    const isGone = (id: NodeId): boolean => !membersOf(system.store.confState).has(id) && this.#departures.hasLeft(id);
    const gone = [...system.store.memberTable.leaving].find(isGone);
    if (gone === undefined || this.#isCompletingRemoval) return;
    this.#isCompletingRemoval = true;
    const { term } = system.leadership;
    system
      .propose(CommandKind.changeMember, encodeMemberChange(MemberAction.remove, { ID: gone }), undefined, term)
      // On failure, the current or next leader retries the removal.
      .catch(() => {})
      .finally(() => {
        this.#isCompletingRemoval = false;
      });
  }
}

const same = (a: ReconciledState, b: ReconciledState): boolean =>
  a.conf === b.conf && a.members === b.members && a.placement === b.placement && a.term === b.term;
