// Leader balancing (rules S1 to S9 of docs/design/rules.md). Each node transfers its own leaderships, one at a time and
// with pauses. Time is measured only in ticks. Nodes do not coordinate: they read each other's leader counts and load
// from node heartbeats.

import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import { isJoint } from '../../raft/conf-change.js';
import { NO_NODE, type NodeId, type RaftStatus } from '../../raft/raft-types.js';
import type { Random } from '../../runtime/ports.js';
import type { GroupHandle } from '../group-handle.js';
import type { Liveness } from '../quiescence/liveness.js';
import type { Connectivity } from './connectivity.js';
import { gathering, votersOf } from './gathering.js';
import { MeanLoad } from './mean-load.js';
import type { SpareVoters } from './spare-voters.js';
import { TransferBackoff } from './transfer-backoff.js';

/** A group that this node may lead. */
export interface BalancedGroup extends Pick<GroupHandle, 'id' | 'leadership' | 'status' | 'transferLeadership'> {
  readonly isQuiet: boolean;
  readonly voters: readonly NodeId[];
}

export interface LeaderBalancerHost {
  readonly self: NodeId;
  readonly groups: Iterable<BalancedGroup>;
  readonly leaving: boolean;
  /** True while the first partition holds all keys and assigns its own revisions. */
  readonly isSinglePartition: boolean;
  /** S9: true during a routing change, and until the next one of the same decision would have begun. */
  readonly isChangingRouting: boolean;
  /** S13: true while data queues for a link of any member. */
  readonly isAnyLinkCongested?: boolean;
  /** This node's recent utilization, from 0 to 1; undefined if balancing must ignore load. */
  readonly busy: number | undefined;
  readonly beatsPerElection: number;
  readonly electionTicks: number;
  /** S4: a node must have been reachable for this many ticks before it is given the system group. */
  readonly healthyTicks: number;
  readonly random: Random;
  /** Liveness of all other nodes, connected or not. */
  readonly livenesses: Iterable<Liveness>;
  readonly links: Pick<Connectivity, 'cuts' | 'isWorseConnected'>;
  readonly spareVoters?: Pick<SpareVoters, 'of'> | undefined;
  /** Undefined if `node` is not connected. */
  liveness(node: NodeId): Liveness | undefined;
  /** L5: whether `node` is outside the region that a placement rule or the sequencer's pin prefers for the leader. */
  isOutsideLeaderRegion?(group: number, node: NodeId): boolean;
  /** Logs the outcome of a leadership transfer. */
  moved(group: number, to: NodeId, error: unknown): void;
}

/**
 * S1: the minimum difference in leader counts for a transfer, so that the target does not end up leading more than this
 * node.
 */
export const LEADS_MORE = 2;
/**
 * Utilization threshold. S6: two nodes concentrate their leaderships on one node if their combined utilization is below
 * it. S7: a node above it may be overloaded.
 */
const BUSY_MIN = 0.4;
/** S7: a node sheds a group only to a node whose utilization is lower by this factor. */
const BUSY_TIMES = 2;
/** S7: election timeouts over which utilization is averaged. */
const BUSY_ELECTIONS = 3;
/**
 * S6: election timeouts before a group may return to its previous leader. This keeps fluctuating load from moving it
 * back and forth.
 */
const RETURN_ELECTIONS = 300;
/**
 * S2 and S3: election timeouts for which the target must have been reachable, and the group led by this node, before a
 * transfer.
 */
const STEADY_ELECTIONS = 3;

/**
 * S4: whether a node has been connected long enough to lead `group`. The system group's leader refuses membership
 * changes until it has been connected to the members for some seconds (etcd's rule), so a node that has just started
 * would refuse them needlessly.
 */
export const isConnectedLongEnough = (group: number, liveTicks: number, healthyTicks: number): boolean =>
  group !== SYSTEM_GROUP || liveTicks >= healthyTicks;

/** The members to which a group can be transferred. Its voters come first, because they need no promotion. */
export const possibleLeaders = (
  { spareVoters }: Pick<LeaderBalancerHost, 'spareVoters'>,
  group: number,
  voters: readonly NodeId[],
): NodeId[] => [...voters, ...(spareVoters?.of(group) ?? [])];

interface Led {
  readonly term: number;
  readonly sinceBeat: number;
  /** The group's previous leader, if known. */
  readonly from: NodeId;
}

export interface Move {
  readonly group: BalancedGroup;
  readonly to: NodeId;
  /** S7: the transfer is meant to move load from this node to the target. */
  readonly isRelief?: boolean;
}

interface Movable {
  readonly group: BalancedGroup;
  readonly status: RaftStatus;
  readonly led: Led;
}

export class LeaderBalancer {
  readonly #host: LeaderBalancerHost;
  readonly #led = new Map<number, Led>();
  /** For each group, the last leader other than this node. */
  readonly #previousLeaders = new Map<number, NodeId>();
  #beats = 0;
  /** The earliest heartbeat at which a transfer may start; undefined if the last check found nothing to transfer. */
  #notBefore: number | undefined;
  #moving = false;
  /** Mean utilization of the nodes since this node last transferred a group to shed load. */
  readonly #meanLoad: MeanLoad;
  readonly #backoff: TransferBackoff;

  constructor(host: LeaderBalancerHost) {
    this.#host = host;
    this.#backoff = new TransferBackoff(host);
    this.#meanLoad = new MeanLoad(BUSY_ELECTIONS * host.beatsPerElection);
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    this.#beats++;
    this.#backoff.beat();
    this.#noteLeaderships();
    if (this.#moving || this.#host.leaving) return;
    const move = this.#choose();
    if (move === undefined) this.#notBefore = undefined;
    // Pause before the first transfer too, so that nodes that see the same imbalance do not act at the same moment.
    else if (this.#notBefore === undefined) this.#pause();
    else if (this.#beats >= this.#notBefore) this.#carryOut(move);
  }

  /**
   * S3: pauses long enough for heartbeats to reflect the last transfer, with jitter so that nodes do not act together.
   */
  #pause(): void {
    const half = Math.ceil(this.#host.beatsPerElection / 2);
    this.#notBefore = this.#beats + half + this.#host.random.below(half);
  }

  #noteLeaderships(): void {
    for (const { id, leadership } of this.#host.groups) {
      const { term, leader, isLeader } = leadership;
      if (!isLeader) {
        this.#led.delete(id);
        if (leader !== NO_NODE) this.#previousLeaders.set(id, leader);
      } else if (this.#led.get(id)?.term !== term) {
        this.#led.set(id, { term, sinceBeat: this.#beats, from: this.#previousLeaders.get(id) ?? NO_NODE });
      }
    }
  }

  #choose(): Move | undefined {
    const preferred = this.#toLeaderRegion();
    if (preferred !== undefined) return preferred;
    if (this.#host.isSinglePartition) return this.#reunite();
    if (this.#host.isAnyLinkCongested === true) return undefined;
    const { busy } = this.#host;
    if (busy === undefined || !this.#doPeersReportLoad) return this.#even();
    if (!this.#leadsAwake) {
      this.#meanLoad.reset();
      return this.#gather();
    }
    this.#noteLoad(busy);
    const mean = this.#meanLoad.of(this.#host.self);
    // After a transfer to shed load, wait until its effect has been measured.
    if (mean === undefined) return undefined;
    return (mean < BUSY_MIN ? this.#gather() : this.#relieve(mean)) ?? this.#setApart();
  }

  /** L5: picks a transfer of a group whose leader belongs in another region. */
  #toLeaderRegion(): Move | undefined {
    const host = this.#host;
    const isAway = (id: number): boolean => host.isOutsideLeaderRegion?.(id, host.self) === true;
    if (![...this.#led.keys()].some(isAway)) return undefined;
    for (const { group, status } of this.#movable()) {
      const to = isAway(group.id) ? this.#least(group.id, status, () => 0) : undefined;
      if (to !== undefined) return { group, to: to.node };
    }
    return undefined;
  }

  #noteLoad(busy: number): void {
    const { self, groups } = this.#host;
    const nodes = new Set([self]);
    for (const { id, isQuiet, voters } of groups) {
      if (!isQuiet && this.#led.has(id)) for (const node of possibleLeaders(this.#host, id, voters)) nodes.add(node);
    }
    this.#meanLoad.note(nodes, (node) => (node === self ? busy : this.#busy(node)));
  }

  /**
   * Whether all reachable peers report their load. Releases before 0.1.0 do not, nor do members that disable load-based
   * balancing. [compat:peer]
   */
  get #doPeersReportLoad(): boolean {
    for (const { busy, liveTicks } of this.#host.livenesses) if (liveTicks > 0 && busy === undefined) return false;
    return true;
  }

  /** The groups that this node may transfer now. Empty during any transfer, whatever started it (S3: one at a time). */
  #movable(): Movable[] {
    const movable: Movable[] = [];
    for (const group of this.#host.groups) {
      const led = this.#led.get(group.id);
      if (led === undefined) continue;
      const status = group.status();
      if (status.transferee !== NO_NODE) return [];
      if (group.id === SYSTEM_GROUP && this.#host.isChangingRouting) continue;
      const steady = this.#beats - led.sinceBeat >= STEADY_ELECTIONS * this.#host.beatsPerElection;
      if (steady && group.leadership.ready && !isJoint(status.conf)) movable.push({ group, status, led });
    }
    return movable;
  }

  #awake(): Movable[] {
    return this.#movable().filter(({ group }) => !group.isQuiet);
  }

  /** S1: picks a transfer that evens out leader counts, among those that `mayMove` allows. */
  #even(mayMove: (movable: Movable, to: NodeId) => boolean = () => true): Move | undefined {
    const mine = this.#led.size;
    if (!this.#isUneven(mine)) return undefined;
    let best: (Move & { readonly leads: number }) | undefined;
    for (const movable of this.#movable()) {
      const { group, status } = movable;
      const to = this.#least(group.id, status, (node) => this.#host.liveness(node)?.leading ?? 0);
      if (to === undefined || to.has + LEADS_MORE > mine || !mayMove(movable, to.node)) continue;
      if (best === undefined || to.has < best.leads || (to.has === best.leads && isBetter(group, best.group))) {
        best = { group, to: to.node, leads: to.has };
      }
    }
    return best;
  }

  /**
   * S6: picks a transfer that concentrates the leaders of groups with the same voters on one node. Quiescent (idle)
   * groups are not concentrated, since they cost nothing where they are.
   */
  #gather(): Move | undefined {
    if (!this.#leadsAwake && !this.#isUneven(this.#led.size)) return undefined;
    const { places, alone } = gathering(this.#host.self, this.#host.groups);
    if (places.size === 0) {
      if (alone.size === 0) return undefined;
      return this.#even(({ group, led }, to) => alone.has(group.id) && !this.#recentlyMovedFrom(to, led));
    }
    let best: Move | undefined;
    for (const { group, status, led } of this.#awake()) {
      const to = places.get(group.id);
      if (to === undefined || this.#recentlyMovedFrom(to, led) || !this.#canDoBoth(to)) continue;
      if (!this.#canLead(group.id, to, status)) continue;
      if (best === undefined || isBetter(group, best.group)) best = { group, to };
    }
    return best;
  }

  #canDoBoth(node: NodeId): boolean {
    const [mine, its] = [this.#meanLoad.of(this.#host.self), this.#meanLoad.of(node)];
    return mine !== undefined && its !== undefined && mine + its < BUSY_MIN;
  }

  /**
   * Whether this node leads a group that is awake. The check saves an idle cluster from comparing all groups at every
   * heartbeat.
   */
  get #leadsAwake(): boolean {
    for (const { id, isQuiet } of this.#host.groups) if (!isQuiet && this.#led.has(id)) return true;
    return false;
  }

  #recentlyMovedFrom(node: NodeId, { from, sinceBeat }: Led): boolean {
    return from === node && this.#beats - sinceBeat < RETURN_ELECTIONS * this.#host.beatsPerElection;
  }

  /**
   * S7: picks a transfer that sheds load. A node's only awake group stays, since all load would move with it. The group
   * led longest goes first, so that a hot group settles on a node that the other groups have left instead of moving
   * from node to node.
   */
  #relieve(busy: number): Move | undefined {
    const awake = this.#awake();
    if (awake.length < 2) return undefined;
    const isSystem = ({ group }: Movable): number => (group.id === SYSTEM_GROUP ? 1 : 0);
    awake.sort((a, b) => isSystem(a) - isSystem(b) || a.led.sinceBeat - b.led.sinceBeat || b.group.id - a.group.id);
    for (const { group, status } of awake) {
      const to = this.#least(group.id, status, (node) => this.#meanLoad.of(node) ?? Number.POSITIVE_INFINITY);
      if (to !== undefined && to.has * BUSY_TIMES <= busy) return { group, to: to.node, isRelief: true };
    }
    return undefined;
  }

  /**
   * S8: moves the system group, which all partition leaders wait for, to a node that leads nothing and follows none of
   * this node's partitions. If there is no such node the group stays, so that this node's requests to it remain local.
   */
  #setApart(): Move | undefined {
    if (!this.#led.has(SYSTEM_GROUP) || this.#led.size === 1) return undefined;
    const system = this.#awake().find(({ group }) => group.id === SYSTEM_GROUP);
    if (system === undefined) return undefined;
    const taken = new Set<NodeId>();
    for (const { id, voters } of this.#host.groups) {
      if (id !== SYSTEM_GROUP && this.#led.has(id)) for (const node of voters) taken.add(node);
    }
    const { group, status } = system;
    const isFree = (node: NodeId): boolean => !taken.has(node) && this.#host.liveness(node)?.leading === 0;
    const to = this.#least(group.id, status, (node) => (isFree(node) ? this.#busy(node) : Number.POSITIVE_INFINITY));
    return to !== undefined && isFree(to.node) ? { group, to: to.node } : undefined;
  }

  #busy(node: NodeId): number {
    return this.#host.liveness(node)?.busy ?? Number.POSITIVE_INFINITY;
  }

  /**
   * S5: with one partition in use there is nothing to spread. The system group moves to that partition's leader, so
   * that clients find both leaders on one node, as with a single group.
   */
  #reunite(): Move | undefined {
    let [system, to]: [BalancedGroup | undefined, NodeId] = [undefined, NO_NODE];
    for (const group of this.#host.groups) {
      if (group.id === SYSTEM_GROUP) system = group;
      if (group.id === FIRST_PARTITION) to = group.leadership.leader;
    }
    if (system === undefined || to === NO_NODE || to === this.#host.self || !system.leadership.ready) return undefined;
    const status = system.status();
    if (status.transferee !== NO_NODE || isJoint(status.conf) || !this.#canLead(SYSTEM_GROUP, to, status))
      return undefined;
    return { group: system, to };
  }

  /** Whether some peer leads sufficiently fewer groups. Usually none does, which saves examining the groups. */
  #isUneven(mine: number): boolean {
    for (const { leading, liveTicks } of this.#host.livenesses) {
      if (liveTicks > 0 && leading + LEADS_MORE <= mine) return true;
    }
    return false;
  }

  /**
   * S2: among the voters that could take over at once, returns the one with the lowest `having`. Ties go to the one
   * that leads fewer groups.
   */
  #least(
    group: number,
    status: RaftStatus,
    having: (node: NodeId) => number,
  ): { readonly node: NodeId; readonly has: number } | undefined {
    let least: { node: NodeId; has: number; leads: number } | undefined;
    for (const node of possibleLeaders(this.#host, group, status.conf.voters)) {
      if (!this.#isReadyToLead(group, node, status)) continue;
      const [has, leads] = [having(node), this.#host.liveness(node)?.leading ?? 0];
      if (least === undefined || has < least.has || (has === least.has && leads < least.leads))
        least = { node, has, leads };
    }
    return least;
  }

  #canLead(group: number, node: NodeId, status: RaftStatus): boolean {
    return (
      possibleLeaders(this.#host, group, status.conf.voters).includes(node) && this.#isReadyToLead(group, node, status)
    );
  }

  #isReadyToLead(group: number, node: NodeId, { progress, commit }: RaftStatus): boolean {
    if (this.#host.isOutsideLeaderRegion?.(group, node) === true) return false;
    if (this.#backoff.isPaused(node)) return false;
    const follower = progress.get(node);
    // A spare voter gets entries in batches, and catches up during its promotion.
    if (follower?.state !== 'replicate' || (follower.match < commit && !follower.learner)) return false;
    const liveness = this.#host.liveness(node);
    if (liveness === undefined || liveness.leaving || this.#host.links.isWorseConnected(node)) return false;
    if (liveness.liveTicks < STEADY_ELECTIONS * this.#host.electionTicks) return false;
    return isConnectedLongEnough(group, liveness.liveTicks, this.#host.healthyTicks);
  }

  #carryOut({ group, to, isRelief = false }: Move): void {
    this.#moving = true;
    if (isRelief) this.#meanLoad.reset();
    const ended = (error: unknown): void => {
      this.#moving = false;
      this.#pause();
      if (error === undefined) this.#backoff.transferred(to);
      else this.#backoff.failed(to);
      this.#host.moved(group.id, to, error);
    };
    group.transferLeadership(to).then(() => ended(undefined), ended);
  }
}

/**
 * Whether `a` should be transferred before `b`. Quiescent groups go first, since no request waits for them. The system
 * group (ID 0) goes last: every member uses its leader, and it is the leader that operators see and move.
 */
function isBetter(a: BalancedGroup, b: BalancedGroup): boolean {
  if (a.id === 0 || b.id === 0) return a.id !== 0;
  return a.isQuiet === b.isQuiet ? a.id > b.id : a.isQuiet;
}

/**
 * Plans the transfers before a planned stop, so that the stop causes no election. All groups move at once, each to the
 * voter that then leads the fewest. S6: with leader gathering, groups with the same voters stay together. Groups that
 * no other node could lead now are omitted.
 */
export function planHandOver(
  host: Pick<
    LeaderBalancerHost,
    'self' | 'groups' | 'busy' | 'healthyTicks' | 'links' | 'liveness' | 'isSinglePartition' | 'isOutsideLeaderRegion'
  >,
): Move[] {
  const leading = new Map<NodeId, number>();
  const together = new Map<string, NodeId>();
  const leads = (node: NodeId): number => leading.get(node) ?? host.liveness(node)?.leading ?? 0;
  const transfers: Move[] = [];
  for (const group of host.groups) {
    if (!group.leadership.isLeader) continue;
    const { conf, progress } = group.status();
    const reached = (node: NodeId): number => progress.get(node)?.match ?? 0;
    const accepting = conf.voters.filter((node) => node !== host.self && acceptsLeadership(host.liveness(node)));
    const fewestCuts = Math.min(...accepting.map((node) => host.links.cuts(node)));
    const willing = accepting.filter((node) => host.links.cuts(node) === fewestCuts);
    // Apply S4 only if some node satisfies it. Otherwise the group would be left without a leader.
    const liveTicks = (node: NodeId): number => host.liveness(node)?.liveTicks ?? 0;
    const seasoned = willing.filter((node) => isConnectedLongEnough(group.id, liveTicks(node), host.healthyTicks));
    const ready = seasoned.length > 0 ? seasoned : willing;
    const near = ready.filter((node) => host.isOutsideLeaderRegion?.(group.id, node) !== true);
    const able = near.length > 0 ? near : ready;
    // Prefer the most up-to-date voters: the group waits while a lagging target catches up.
    const furthest = Math.max(...able.map(reached));
    let to: NodeId = NO_NODE;
    for (const node of able) {
      if (reached(node) === furthest && (to === NO_NODE || leads(node) < leads(to))) to = node;
    }
    // S5: with one partition in use, all groups go to the same node.
    const [first] = transfers;
    if (host.isSinglePartition && first !== undefined && able.includes(first.to)) to = first.to;
    if (to === NO_NODE) continue;
    if (host.busy !== undefined && group.id !== SYSTEM_GROUP) {
      const voters = votersOf(conf.voters);
      const place = together.get(voters);
      if (place === undefined) together.set(voters, to);
      else if (able.includes(place) && reached(place) === furthest) to = place;
    }
    leading.set(to, leads(to) + 1);
    transfers.push({ group, to });
  }
  return transfers;
}

export const acceptsLeadership = (liveness: Liveness | undefined): boolean =>
  liveness !== undefined && liveness.liveTicks > 0 && !liveness.leaving;
