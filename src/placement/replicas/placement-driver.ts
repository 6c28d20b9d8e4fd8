// The placement driver runs on the system group's leader, chooses which members replicate each partition, and records
// that in the placement table. Each group's own leader makes the configuration changes (reconfigurer.ts).

import {
  type PartitionRegions,
  Placement as PlacementChange,
  type PlacementInit,
} from '../../../proto/gen/placement.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { isJoint, NO_CONF } from '../../raft/conf-change.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { ClusterSpace } from '../space/cluster-space.js';
import { nextRelief } from '../space/relief.js';
import { type Shortfall, shortfallsOf } from '../space/shortfalls.js';
import { SpaceLedger, type SpaceView } from '../space/space-rule.js';
import type { PartitionGroups } from './partition-groups.js';
import type { PartitionSize, PartitionStatusCache } from './partition-status.js';
import { isSettled, nextPlacement, type PlannerView, targetsOf } from './planner.js';
import { nextFactor } from './replication-factor.js';

export interface DriverOptions {
  /** The partitions' groups. */
  readonly groups: readonly GroupHandle[];
  readonly system: GroupHandle;
  /** The partitions that own keys. Undefined: all of them. */
  readonly owners?: () => readonly number[];
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly existing: Pick<PartitionGroups, 'among'>;
  /** The cluster was started with `--partitions auto`. Default false. */
  readonly grows?: boolean;
  /** This member's `--replication-factor`; undefined: it is not set. */
  readonly replicationFactor: number | undefined;
  /** A member that has been down for this long is replaced. */
  readonly replaceAfterMs: number;
  readonly isConnected: (id: NodeId) => boolean;
  readonly standings: Pick<PartitionStatusCache, 'conf' | 'size'>;
  /** Undefined: space is unlimited. */
  readonly space?: Pick<ClusterSpace, 'view' | 'canHoldAll'> | undefined;
}

/**
 * Placeholder for a partition whose configuration is not known yet. It is joint, so it counts as a change in progress.
 */
const UNKNOWN: ConfState = { ...NO_CONF, votersOutgoing: [0n] };

interface Move {
  /** The voters in the placement table; identifies this move. */
  readonly voters: readonly NodeId[];
  readonly sinceMs: number;
}

/** The driver's in-memory state is safe to lose: the next driver only restarts the timeouts. */
export class PlacementDriver {
  readonly #options: DriverOptions;
  readonly #downSince = new Map<NodeId, number>();
  readonly #moves = new Map<number, Move>();
  /** Time until which a replica move that timed out is not retried, by `partition/destination member`. */
  readonly #quarantine = new Map<string, number>();
  /** The planner's inputs when it last found nothing to do. */
  #idle: readonly unknown[] | undefined;
  #waiting: readonly Shortfall[] = [];
  #term = 0;
  #writing = false;

  constructor(options: DriverOptions) {
    this.#options = options;
  }

  /** The current input for the planner. */
  view(): PlannerView {
    const { system, replicationFactor = limits.replicationFactorDefault, owners, space } = this.#options;
    const { members, leaving, zones, regions } = system.store.memberTable;
    const now = this.#now();
    return {
      table: system.store.placement,
      places: [...members.values()]
        .filter((m) => !m.isLearner && !leaving.has(m.ID))
        .map((m) => ({
          id: m.ID,
          zone: zones.get(m.ID) ?? '',
          region: regions.get(m.ID),
          down: this.#isDown(m.ID, now),
          isUnstarted: m.name === '',
        })),
      // A member that is being removed gets no grace period: it counts as down as soon as it disconnects.
      present: new Set([...members.keys()].filter((id) => !this.#isDown(id, now, leaving.has(id) ? 0 : undefined))),
      partitions: this.#groups.map((group) => ({ number: group.id, conf: this.#conf(group) })),
      // During a key move all partitions are weighted equally; replicas are rebalanced for the moved keys afterwards.
      owners: system.store.routing.table.pending ? undefined : owners?.(),
      replicationFactor,
      space: space?.view(new Map(this.#groups.map((group) => [group.id, this.sizeOf(group)]))),
      ...(this.#quarantine.size + this.#downSince.size === 0 ? {} : { avoid: this.#avoid(now) }),
    };
  }

  /** The last known size of a partition. */
  sizeOf(group: GroupHandle): PartitionSize {
    return this.#options.standings.size(group);
  }

  /** A partition that no running member reports counts with the last known size of its keys, as a backup restores them. */
  ledgerForRecovery(): SpaceLedger {
    const { space, system } = this.#options;
    const lost = new Map(
      this.#groups.map((group) => [group.id, { countedBytes: this.sizeOf(group).liveBytes, copiesBytes: 0 }]),
    );
    return new SpaceLedger(space?.view(lost), system.store.placement.voters);
  }

  get #groups(): readonly GroupHandle[] {
    return this.#options.existing.among(this.#options.groups);
  }

  /** The voters with which the group of `partition` would be created now, within `restriction` if there is one. */
  foundersFor(partition: number, restriction?: PartitionRegions): readonly NodeId[] {
    this.#watchMembers();
    const view = this.view();
    const { table } = view;
    const others = view.partitions.filter(({ number }) => number !== partition);
    const planned: PlannerView = {
      ...view,
      // Pin all partitions so that no other replica moves, and ignore any entry that a release before 0.1.0 wrote for
      // this one. [compat:data]
      table: {
        ...table,
        ...(restriction && { regions: new Map([[partition, restriction]]) }),
        voters: new Map([...table.voters].filter(([number]) => number !== partition)),
        pinned: new Set([...others.map(({ number }) => number), partition]),
      },
      partitions: [...others, { number: partition, conf: NO_CONF }],
      owners: view.owners && [...view.owners, partition],
    };
    return targetsOf(planned, table.replicationFactor || view.replicationFactor).get(partition) ?? [];
  }

  #conf(group: GroupHandle): ConfState {
    const conf = this.#options.standings.conf(group);
    return conf === undefined || conf.voters.length === 0 ? UNKNOWN : conf;
  }

  /** Whether all replicas are at their target, as far as this node knows. */
  get isIdle(): boolean {
    return this.#idle !== undefined && this.#moves.size === 0;
  }

  /**
   * Returns whether to avoid a member for a partition: a move there recently failed, or it is disconnected. A
   * disconnected member may return soon, so it keeps its replicas, but it gets no new ones and is the first to lose a
   * surplus one.
   */
  #avoid(now: number): (partition: number, member: NodeId) => boolean {
    return (partition, member) =>
      this.#downSince.has(member) || (this.#quarantine.get(`${partition}/${member}`) ?? 0) > now;
  }

  /** Forgets the replica moves that recently failed, so that they may be retried at once. */
  forgive(): void {
    this.#quarantine.clear();
    this.#idle = undefined;
  }

  /** Call periodically while this node leads the system group. */
  poll(): void {
    const { system } = this.#options;
    const { term } = system.leadership;
    if (term !== this.#term) this.#begin(term);
    this.#watchMembers();
    if (this.#writing) return;
    const factor = this.#nextFactor();
    if (factor !== undefined) return this.#write(factor, term);
    const stuck = this.#rollbackOfStuckMove();
    const view = this.view();
    // Planning takes milliseconds and this runs ten times a second, so skip it if the inputs are unchanged.
    const inputs = plannerInputs(view, system.store.placement.version, system.store.memberTable.version);
    if (stuck === undefined && this.#idle !== undefined && sameItems(this.#idle, inputs)) return;
    const change = stuck ?? nextPlacement(view) ?? nextRelief(view);
    this.#setWaiting(shortfallsOf(view));
    this.#idle = change === undefined ? inputs : undefined;
    if (change !== undefined) this.#write(change, term);
  }

  /** The replicas for which no member has space. None unless this node leads the system group. */
  get waiting(): readonly Shortfall[] {
    return this.#options.system.leadership.ready ? this.#waiting : [];
  }

  #setWaiting(waiting: readonly Shortfall[]): void {
    if (waiting.length > this.#waiting.length) {
      const partitions = [...new Set(waiting.map(({ partition }) => partition))];
      this.#options.runtime.logger.warn({ partitions }, 'no member has space for a missing replica; see kvctl doctor');
    }
    this.#waiting = waiting;
  }

  #nextFactor(): PlacementInit | undefined {
    const { system, replicationFactor: configured, grows = false } = this.#options;
    return nextFactor(system.store.placement, { configured, grows });
  }

  #begin(term: number): void {
    this.#term = term;
    this.#downSince.clear();
    this.#moves.clear();
    this.#idle = undefined;
  }

  #watchMembers(): void {
    const { system, self, isConnected } = this.#options;
    for (const id of this.#downSince.keys()) if (!system.store.memberTable.members.has(id)) this.#downSince.delete(id);
    for (const id of system.store.memberTable.members.keys()) {
      if (id === self || isConnected(id)) this.#downSince.delete(id);
      else if (!this.#downSince.has(id)) this.#downSince.set(id, this.#now());
    }
  }

  #isDown(id: NodeId, now: number, afterMs = this.#options.replaceAfterMs): boolean {
    const since = this.#downSince.get(id);
    return since !== undefined && now - since >= afterMs;
  }

  /**
   * Returns the change that rolls back a timed-out replica move, if any, and blocks new moves of that partition to the
   * same destination for a while.
   */
  #rollbackOfStuckMove(): PlacementInit | undefined {
    const { system } = this.#options;
    const now = this.#now();
    for (const group of this.#groups) {
      const { id } = group;
      const voters = system.store.placement.voters.get(id);
      const confState = this.#conf(group);
      if (voters === undefined || isSettled(confState, voters)) {
        this.#moves.delete(id);
        continue;
      }
      const move = this.#moves.get(id);
      if (move === undefined || move.voters !== voters) this.#moves.set(id, { voters, sinceMs: now });
      else if (now - move.sinceMs >= limits.replicaMoveTimeoutMs && !isJoint(confState)) {
        const incoming = voters.filter((member) => !confState.voters.includes(member));
        if (incoming.length === 0) continue;
        this.#abortMove(id, incoming, now);
        return { partitions: [{ partition: id, voters: [...confState.voters] }] };
      }
    }
    return undefined;
  }

  #abortMove(partition: number, incoming: readonly NodeId[], now: number): void {
    for (const [key, until] of this.#quarantine) if (until <= now) this.#quarantine.delete(key);
    for (const member of incoming) this.#quarantine.set(`${partition}/${member}`, now + limits.replicaQuarantineMs);
    this.#moves.delete(partition);
    const members = incoming.map((id) => id.toString(16));
    this.#options.runtime.logger.warn(
      { partition, members },
      'replica did not catch up in time; rolling back its move',
    );
  }

  #write(change: PlacementInit, term: number): void {
    this.#writing = true;
    const shown = (change.partitions ?? []).map(
      ({ partition, voters }) => `${partition}: ${(voters ?? []).map((id) => id.toString(16)).join(' ')}`,
    );
    if (shown.length > 0) this.#options.runtime.logger.info({ partitions: shown }, 'placing replicas');
    this.#options.system
      .propose(CommandKind.place, PlacementChange.encode(change), undefined, term)
      // On failure, the current or next leader plans again.
      .catch(() => {})
      .finally(() => {
        this.#writing = false;
      });
  }

  #now(): number {
    return this.#options.runtime.clock.monotonicMs();
  }
}

/**
 * All inputs of a planning decision, flattened for comparison. Includes `avoid`, so an expired quarantine counts as a
 * change.
 */
function plannerInputs(view: PlannerView, placement: number, members: number): unknown[] {
  const down = view.places.map((p) => p.down);
  const { avoid } = view;
  const avoided =
    avoid === undefined ? [] : view.partitions.flatMap(({ number }) => view.places.map((p) => avoid(number, p.id)));
  const confs = view.partitions.map((p) => p.conf);
  const space = view.space && roughly(view.space);
  return [placement, members, view.owners?.join(), space, ...down, ...view.present, ...avoided, ...confs];
}

/** Rounds sizes to a two-hundredth of the smallest quota or volume, so that a write rarely changes the planner's inputs. */
function roughly({ members, sizes }: SpaceView): string {
  const volumes = [...members.values()].map(
    ({ volumeBytes = Infinity }) => 1.02 ** Math.round(Math.log(volumeBytes) / Math.log(1.02)),
  );
  const unit = Math.min(...volumes, ...[...members.values()].map(({ quotaBytes }) => quotaBytes || Infinity)) / 200;
  const stored = [...sizes.values()].map((size) =>
    [size.countedBytes, size.copiesBytes].map((bytes) => Math.round(bytes / unit)),
  );
  const reported = [...members.values()].map(({ quotaBytes, isUnknown, replicas }) => [
    quotaBytes,
    isUnknown,
    replicas,
  ]);
  return [volumes, stored, reported].join();
}

const sameItems = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i]);
