// The status ("standing") of each partition, as the system group's leader needs it. It comes from the local replica or,
// if there is none, from the partition's leader.

import { Standing, StandingQuery, type StandingQueryInit } from '../../../proto/gen/remote.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { NO_CONF } from '../../raft/conf-change.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import type { Clock, Workload } from '../../runtime/ports.js';

/**
 * Serves status requests on the partition's leader. Unless the request is `unconfirmed`, the returned configuration is
 * at least as new as the request. With a `tablesIndex` (an index in the system group's log), the response also
 * guarantees that no configuration change based on older member or placement tables is in progress.
 */
export function servePartitionStatus(group: GroupHandle, self: NodeId, system: GroupHandle, workload: Workload): void {
  group.setLeaderHandler(PeerMethod.standing, async (body) => {
    const { tablesIndex, unconfirmed } = StandingQuery.decode(body);
    if (system.store.appliedIndex < tablesIndex) throw errors.noLeader();
    if (!unconfirmed) await group.confirmLeadership();
    const { leadership, store } = group;
    if (!leadership.ready || (tablesIndex > 0 && group.status().confPending)) throw errors.noLeader();
    const { voters, learners, votersOutgoing, learnersNext, autoLeave } = store.confState;
    return Standing.encode({
      configuration: { voters, learners, votersOutgoing, learnersNext, autoLeave },
      leaderMemberId: self,
      term: leadership.term,
      appliedIndex: store.appliedIndex,
      revision: store.revision,
      ...storedIn(store),
      busy: Math.round(1_000 * workload.busy),
    });
  });
}

/**
 * Requests the status from the partition's leader. With a `tablesIndex`, that leader, and so every later one, must have
 * applied the system group's log up to that index. Rejects with RpcError.
 */
export async function queryStanding(
  group: GroupHandle,
  timeoutMs: number,
  query: StandingQueryInit = {},
): Promise<Standing> {
  return Standing.decode(await group.callLeader(PeerMethod.standing, StandingQuery.encode(query), timeoutMs));
}

export interface PartitionSize {
  /** Current keys and history, without the copies that moved keys have left behind. */
  readonly countedBytes: number;
  /** The part of `countedBytes` that would move with the keys. */
  readonly liveBytes: number;
  readonly copiesBytes: number;
}

export const NO_SIZE: PartitionSize = { countedBytes: 0, liveBytes: 0, copiesBytes: 0 };

/** What the history stores for a moved version besides its key and its value. */
export const VERSION_OVERHEAD_BYTES = 38;

type Stored = Pick<Standing, 'keys' | 'sizeBytes' | 'liveBytes' | 'copiesBytes'>;

export const storedIn = (store: GroupHandle['store']): Stored => ({
  keys: store.keyCount,
  sizeBytes: store.sizeBytes,
  liveBytes: store.sizeInUseBytes,
  copiesBytes: store.movedBytes,
});

export function sizeOf({ keys, sizeBytes, liveBytes, copiesBytes }: Stored): PartitionSize {
  const countedBytes = sizeBytes - copiesBytes;
  const live = liveBytes + keys * VERSION_OVERHEAD_BYTES;
  return { countedBytes, liveBytes: Math.min(countedBytes, live), copiesBytes };
}

export const confOf = ({ configuration }: Standing): ConfState => configuration ?? NO_CONF;

interface CachedStatus {
  conf: ConfState;
  leader: NodeId;
  size: PartitionSize;
  atMs: number;
  isQuerying: boolean;
}

export class PartitionStatusCache {
  readonly #clock: Clock;
  readonly #cache = new Map<number, CachedStatus>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The partition's configuration, or undefined if it is not known yet. */
  conf(group: GroupHandle): ConfState | undefined {
    return group.isHere ? group.store.confState : this.#cache.get(group.id)?.conf;
  }

  leader(group: GroupHandle): NodeId {
    return group.isHere ? group.leadership.leader : (this.#cache.get(group.id)?.leader ?? 0n);
  }

  size(group: GroupHandle): PartitionSize {
    return group.isHere ? sizeOf(storedIn(group.store)) : (this.#cache.get(group.id)?.size ?? NO_SIZE);
  }

  /** Call periodically to refresh the cache. `moving`: the configuration may be changing, so refresh more often. */
  poll(group: GroupHandle, moving: boolean): void {
    if (group.isHere) return void this.#cache.delete(group.id);
    const cached = this.#cache.getOrInsertComputed(group.id, () => ({
      conf: NO_CONF,
      leader: 0n,
      size: NO_SIZE,
      atMs: Number.NEGATIVE_INFINITY,
      isQuerying: false,
    }));
    const age = this.#clock.monotonicMs() - cached.atMs;
    if (cached.isQuerying || age < (moving ? limits.partitionStatusChangingTtlMs : limits.partitionStatusTtlMs)) return;
    this.#query(group, cached);
  }

  #query(group: GroupHandle, cached: CachedStatus): void {
    cached.isQuerying = true;
    queryStanding(group, limits.partitionStatusTimeoutMs)
      .then((status) => {
        const conf = confOf(status);
        // Keep the same object while nothing has changed, because callers detect changes by identity.
        if (!sameConf(conf, cached.conf)) cached.conf = conf;
        cached.leader = status.leaderMemberId;
        cached.size = sizeOf(status);
        cached.atMs = this.#clock.monotonicMs();
      })
      // Keep the cached status: the configuration cannot change while there is no leader.
      .catch(() => {})
      .finally(() => {
        cached.isQuerying = false;
      });
  }
}

const sameConf = (a: ConfState, b: ConfState): boolean =>
  a.autoLeave === b.autoLeave &&
  (['voters', 'learners', 'votersOutgoing', 'learnersNext'] as const).every((ids) => a[ids].join() === b[ids].join());

interface Departure {
  /** The system group's term in which the partitions were queried. */
  readonly term: number;
  /** Index in the system group's log from which the placement table lists the member as a voter of no partition. */
  readonly index: number;
  /** Partitions that have not yet confirmed that the member is no longer a voter. */
  readonly open: Set<GroupHandle>;
  readonly inFlight: Set<GroupHandle>;
}

/**
 * Determines when a leaving member is no longer a voter in any partition and cannot become one again (M6 of
 * docs/design/rules.md). Cached status and local replicas may be stale. Only a partition's leader can confirm this, and
 * only after it has applied the tables in which the member is leaving.
 */
export class Departures {
  readonly #system: GroupHandle;
  readonly #partitions: () => readonly GroupHandle[];
  readonly #departures = new Map<NodeId, Departure>();

  /**
   * `partitions` returns those that currently have a group. A group created later never includes a leaving member
   * (M13).
   */
  constructor(system: GroupHandle, partitions: () => readonly GroupHandle[]) {
    this.#system = system;
    this.#partitions = partitions;
  }

  /** Call periodically while this node leads the system group. */
  poll(): void {
    const { store, leadership } = this.#system;
    const { leaving } = store.memberTable;
    for (const [id, { term }] of this.#departures) {
      if (!leaving.has(id) || term !== leadership.term) this.#departures.delete(id);
    }
    for (const id of leaving) {
      const placed = this.#partitions().some((group) => store.placement.voters.get(group.id)?.includes(id));
      if (placed) this.#departures.delete(id);
      else this.#queryPartitions(id);
    }
  }

  #queryPartitions(id: NodeId): void {
    const { store, leadership } = this.#system;
    let departure = this.#departures.get(id);
    if (departure === undefined) {
      const { term } = leadership;
      departure = { term, index: store.appliedIndex, open: new Set(this.#partitions()), inFlight: new Set() };
      this.#departures.set(id, departure);
    }
    for (const group of departure.open) if (!departure.inFlight.has(group)) void this.#query(group, id, departure);
  }

  async #query(group: GroupHandle, id: NodeId, { index, open, inFlight }: Departure): Promise<void> {
    inFlight.add(group);
    // This fails if the partition has no leader or its leader's tables are too old. The next `poll` retries.
    const status = await queryStanding(group, limits.partitionStatusTimeoutMs, { tablesIndex: index }).catch(
      () => undefined,
    );
    if (status !== undefined && !votesIn(confOf(status), id)) open.delete(group);
    inFlight.delete(group);
  }

  hasLeft(id: NodeId): boolean {
    return this.#departures.get(id)?.open.size === 0;
  }
}

const votesIn = (conf: ConfState, id: NodeId): boolean => conf.voters.includes(id) || conf.votersOutgoing.includes(id);
