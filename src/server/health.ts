// Measures whether requests would reach a quorum from this member: whether it has joined its cluster, and whether the
// system group and every partition in use respond. serving.ts derives the probes from this. Only the metrics include the
// partitions that placement rules keep in other regions.

import { STARTING } from '../errors/waiting-reasons.js';
import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { dependsOnOtherRegion } from '../placement/regions/region-dependence.js';
import { NO_NODE } from '../raft/raft-types.js';
import { within } from '../runtime/within.js';

/** Why requests would fail, now or after the next write. */
export interface Outage {
  /** This member knows no leader of a failing group. */
  readonly isLeaderless: boolean;
  /** The failing partitions. Empty if the system group fails or the member has not joined. */
  readonly partitions: readonly number[];
  readonly message: string;
  /** This member serves some partitions, and nothing suggests that another member would serve the failing ones. */
  readonly isPartial?: boolean;
}

interface Probe {
  /** Resolves to the error, or to undefined on success. */
  readonly result: Promise<Error | undefined>;
  /** Monotonic time until which `result` is reused; infinite while the probe runs. */
  reuseUntilMs: number;
}

export const namePartitions = (ids: readonly number[]): string =>
  `${ids.length === 1 ? 'partition' : 'partitions'} ${ids.join(', ')}`;

const knowsLeader = ({ isHere, leadership }: GroupHandle): boolean => isHere && leadership.leader !== NO_NODE;

type Services = Pick<NodeServices, 'router' | 'runtime' | 'memberId' | 'disks' | 'links' | 'peer' | 'runsSinceMs'>;

export class Health {
  readonly #services: Services;
  /** Invariant: at most one probe per group runs, however many health requests arrive. */
  readonly #probes = new Map<number, Probe>();
  readonly #joinListeners = new Set<() => void>();
  readonly #quarantineListeners: (() => void)[] = [];
  /** Invariant: while false, no client request is handled. The member's keys and users may be arbitrarily stale. */
  #hasJoined: boolean;

  constructor(services: Services, hasJoined = true) {
    this.#services = services;
    this.#hasJoined = hasJoined;
  }

  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /** The member has caught up with its cluster and serves clients from now on. */
  joined(): void {
    this.#hasJoined = true;
    for (const listener of this.#joinListeners) listener();
    this.#joinListeners.clear();
  }

  /** Calls `listener` once the member has joined. Returns a function that cancels the wait. */
  onJoined(listener: () => void): () => void {
    if (this.#hasJoined) listener();
    else this.#joinListeners.add(listener);
    return () => void this.#joinListeners.delete(listener);
  }

  /** Notifies the listeners that this member has got a CORRUPT alarm. */
  quarantined(): void {
    for (const listener of this.#quarantineListeners) listener();
  }

  onQuarantined(listener: () => void): void {
    this.#quarantineListeners.push(listener);
  }

  /** Resolves to the current outage, or to undefined if every group that counts here would serve requests. */
  async outage(): Promise<Outage | undefined> {
    await this.waitBrieflyForJoin();
    const { system, inUse } = this.#services.router;
    const { disks } = this.#services;
    // Like NOSPACE, a full disk leaves a member ready that its groups need: clients must reach it to renew their leases.
    const stall = disks.isFull && !disks.isLeftBehind ? undefined : disks.stall;
    if (stall !== undefined) return { isLeaderless: false, partitions: [], message: `the disk is stalled: ${stall}` };
    if (!knowsLeader(system)) return { isLeaderless: true, partitions: [], message: errors.noLeader().message };
    if (!this.#hasJoined) return { isLeaderless: false, partitions: [], message: STARTING };
    // Otherwise one region's outage would take the members of all regions out of service.
    const counted = inUse.filter(({ id }) => !dependsOnOtherRegion(id, this.#services.memberId, system.store));
    const groups = [...new Set([system, ...counted])];
    const results = await Promise.all(groups.map((group) => this.#probe(group)));
    const error = results.find((result) => result !== undefined);
    if (error === undefined) return this.#sequencerOutage(counted);
    if (results[0] !== undefined) return { isLeaderless: false, partitions: [], message: error.message };
    const failing = groups.filter((_, i) => results[i] !== undefined);
    const partitions = failing.map(({ id }) => id);
    const isLeaderless = failing.some((group) => group.isHere && !knowsLeader(group));
    // A replica that follows a leader and still cannot read is behind, as after a restart. A rolling update must wait for it.
    const isBehind = failing.some((group) => knowsLeader(group) && !group.leadership.isLeader);
    const isPartial = !isBehind && this.#servesOthers(partitions, counted);
    return { isLeaderless, partitions, message: `${namePartitions(partitions)}: ${error.message}`, isPartial };
  }

  /**
   * Resolves to the reason why clients should prefer another member, or to undefined. If a partition that fails
   * everywhere counted, a load balancer would remove all members, and with them the other partitions.
   */
  async unreadiness(): Promise<string | undefined> {
    const outage = await this.outage();
    return outage?.isPartial === true ? undefined : outage?.message;
  }

  /**
   * Resolves to a reason while this member is cold and has started beside a warm one, as in a rollout. Members that have
   * started together gain nothing by waiting, and a Kubernetes Service would have no endpoint meanwhile.
   */
  async coldness(): Promise<string | undefined> {
    await this.waitBrieflyForJoin();
    const { router, runtime, runsSinceMs } = this.#services;
    const leftMs = runsSinceMs + limits.coldAfterStartMs - runtime.clock.monotonicMs();
    const wasWarm = (id: bigint): boolean => {
      const peer = this.#services.peer(id);
      return peer?.up === true && (peer.runsSinceMs ?? runsSinceMs) + limits.coldAfterStartMs <= runsSinceMs;
    };
    if (leftMs <= 0 || ![...router.system.store.memberTable.members.keys()].some(wasWarm)) return undefined;
    return `the member has just started, and is cold for another ${Math.ceil(leftMs / 1_000)} s`;
  }

  /** Whether some partition works here, and this member reaches every member that the others reach. */
  #servesOthers(failing: readonly number[], counted: readonly GroupHandle[]): boolean {
    const { links, memberId } = this.#services;
    return failing.length < counted.length && links.cuts(memberId) === 0;
  }

  /** A partition whose leader does not reach the sequencer passes the probe, but accepts no writes. */
  #sequencerOutage(counted: readonly GroupHandle[]): Outage | undefined {
    const cutOff = this.#services.links.partitionsWithoutSequencer();
    const partitions = counted.map(({ id }) => id).filter((id) => cutOff.includes(id));
    if (partitions.length === 0) return undefined;
    const message = `${namePartitions(partitions)}: the leader has no connection to the sequencer`;
    return { isLeaderless: false, partitions, message, isPartial: this.#servesOthers(partitions, counted) };
  }

  /**
   * Whether the system group and each partition in use has a leader, by group ID. A local replica knows this without
   * waking its group, because a quiescent group wakes when it loses a peer. Other partitions are probed.
   */
  async leaders(): Promise<ReadonlyMap<number, boolean>> {
    const { system, inUse } = this.#services.router;
    // Without the system group's leader a probe would most likely only delay the metrics.
    const mayProbe = this.#hasJoined && knowsLeader(system);
    const hasLeader = async (group: GroupHandle): Promise<[number, boolean]> => [
      group.id,
      knowsLeader(group) || (mayProbe && (await this.#probe(group)) === undefined),
    ];
    return new Map(await Promise.all([...new Set([system, ...inUse])].map(hasLeader)));
  }

  /**
   * Waits briefly for the member to join its cluster. A script may check health only once, as soon as the port is open,
   * and etcd would delay that request until it is ready.
   */
  waitBrieflyForJoin(): Promise<void> {
    if (this.#hasJoined) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#services.runtime.timers.after(limits.healthReadTimeoutMs / 2, () => {
        cancel();
        resolve();
      });
      const cancel = this.onJoined(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  #probe(group: GroupHandle): Promise<Error | undefined> {
    const { router, runtime } = this.#services;
    const last = this.#probes.get(group.id);
    if (last !== undefined && runtime.clock.monotonicMs() < last.reuseUntilMs) return last.result;
    const result = within(readFrom(group), limits.healthReadTimeoutMs, runtime.timers).then(
      () => {
        const isOneOfMany = group !== router.system && router.inUse.length > 1;
        probe.reuseUntilMs = isOneOfMany ? runtime.clock.monotonicMs() + limits.healthProbeReuseMs : -Infinity;
        return undefined;
      },
      (error: Error) => {
        probe.reuseUntilMs = -Infinity;
        return error;
      },
    );
    const probe: Probe = { result, reuseUntilMs: Infinity };
    this.#probes.set(group.id, probe);
    return result;
  }
}

/**
 * Runs the quorum round of a linearizable read, through the local replica or at the leader. This wakes a quiescent
 * group.
 */
async function readFrom(group: GroupHandle): Promise<number> {
  try {
    if (group.isHere) return await group.readIndex(limits.healthReadTimeoutMs);
  } catch (error) {
    if (!errors.replicaGone.is(error)) throw error;
  }
  return group.reader.closedRevision();
}
