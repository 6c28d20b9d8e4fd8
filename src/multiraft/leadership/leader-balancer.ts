// Leader balancing (rules S1 to S9 of docs/design/rules.md): which group this node should give away, when, and to which
// members that would be useful. ranking.ts chooses among them. Each node transfers its own leaderships, one at a time
// and with pauses. Time is measured only in ticks. Nodes do not coordinate: they read each other's leader counts and
// load from node heartbeats.

import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import { isJoint } from '../../raft/conf-change.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import type { Random } from '../../runtime/ports.js';
import type { Liveness } from '../quiescence/liveness.js';
import { gathering } from './gathering.js';
import { MeanLoad } from './mean-load.js';
import type { LedGroup, Move, Preference, Tenure, TransferDriver, TransferHost } from './transfer-driver.js';

export interface LeaderBalancerHost extends TransferHost {
  readonly leaving: boolean;
  /** S9: true during a routing change, and until the next one of the same decision would have begun. */
  readonly isChangingRouting: boolean;
  /** S13: true while data queues for a link of any member. */
  readonly isAnyLinkCongested: boolean;
  readonly random: Random;
  /** Liveness of all other nodes, connected or not. */
  readonly livenesses: Iterable<Liveness>;
}

/**
 * S1: the minimum difference in leader counts for a transfer, so that the target does not end up leading more than this
 * node.
 */
const LEADS_MORE = 2;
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

interface BalancingMove extends Move {
  /** S7: the transfer is meant to move load from this node to the target. */
  readonly isRelief?: boolean;
}

interface Movable {
  readonly group: LedGroup;
  readonly tenure: Readonly<Tenure>;
}

export class LeaderBalancer {
  readonly #host: LeaderBalancerHost;
  readonly #driver: TransferDriver;
  readonly #led: TransferDriver['tenures'];
  #beats = 0;
  /** The earliest heartbeat at which a transfer may start; undefined if the last check found nothing to transfer. */
  #notBefore: number | undefined;
  #moving = false;
  /** Mean utilization of the nodes since this node last transferred a group to shed load. */
  readonly #meanLoad: MeanLoad;

  constructor(host: LeaderBalancerHost, driver: TransferDriver) {
    this.#host = host;
    this.#driver = driver;
    this.#led = driver.tenures;
    this.#meanLoad = new MeanLoad(BUSY_ELECTIONS * host.beatsPerElection);
  }

  /** Called once per heartbeat interval, after the driver's `beat`. */
  beat(): void {
    this.#beats++;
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

  #choose(): BalancingMove | undefined {
    const preferred = this.#toLeaderRegion();
    if (preferred !== undefined) return preferred;
    if (this.#host.isSinglePartition) return this.#reunite();
    if (this.#host.isAnyLinkCongested) return undefined;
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
    const isAway = (id: number): boolean => host.isOutsideLeaderRegion(id, host.self);
    if (![...this.#led.keys()].some(isAway)) return undefined;
    for (const { group } of this.#movable()) {
      const move = isAway(group.id) ? this.#moveOf(group) : undefined;
      if (move !== undefined) return move;
    }
    return undefined;
  }

  #noteLoad(busy: number): void {
    const { self, groups } = this.#host;
    const nodes = new Set([self]);
    for (const group of groups) {
      if (group.isQuiet || !this.#led.has(group.id)) continue;
      for (const node of this.#driver.possibleLeaders(group)) nodes.add(node);
    }
    this.#meanLoad.note(nodes, (node) => (node === self ? busy : this.#busy(node)));
  }

  /** Whether all reachable peers report their load. A member that disables load-based balancing does not. */
  get #doPeersReportLoad(): boolean {
    for (const { busy, liveTicks } of this.#host.livenesses) if (liveTicks > 0 && busy === undefined) return false;
    return true;
  }

  /** The groups that this node may transfer now. Empty during any transfer, whatever started it (S3: one at a time). */
  #movable(): Movable[] {
    const movable: Movable[] = [];
    for (const group of this.#host.groups) {
      const tenure = this.#led.get(group.id);
      if (tenure === undefined) continue;
      const status = group.status();
      if (status.transferee !== NO_NODE) return [];
      if (group.id === SYSTEM_GROUP && this.#host.isChangingRouting) continue;
      if (group.leadership.ready && this.#driver.isSteady(group, status)) movable.push({ group, tenure });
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
      const among = (node: NodeId): boolean => this.#leads(node) + LEADS_MORE <= mine && mayMove(movable, node);
      const move = this.#moveOf(movable.group, { among });
      if (move === undefined) continue;
      const leads = this.#leads(move.to);
      if (best === undefined || leads < best.leads || (leads === best.leads && isBetter(move.group, best.group))) {
        best = { ...move, leads };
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
      return this.#even(({ group, tenure }, to) => alone.has(group.id) && !this.#recentlyMovedFrom(to, tenure));
    }
    let best: Move | undefined;
    for (const { group, tenure } of this.#awake()) {
      const to = places.get(group.id);
      if (to === undefined || this.#recentlyMovedFrom(to, tenure) || !this.#canDoBoth(to)) continue;
      if (best !== undefined && !isBetter(group, best.group)) continue;
      best = this.#moveOf(group, { among: (node) => node === to }) ?? best;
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

  #recentlyMovedFrom(node: NodeId, { from, beats }: Readonly<Tenure>): boolean {
    return from === node && beats < RETURN_ELECTIONS * this.#host.beatsPerElection;
  }

  /**
   * S7: picks a transfer that sheds load. A node's only awake group stays, since all load would move with it. The group
   * led longest goes first, so that a hot group settles on a node that the other groups have left instead of moving
   * from node to node.
   */
  #relieve(busy: number): BalancingMove | undefined {
    const awake = this.#awake();
    if (awake.length < 2) return undefined;
    const isSystem = ({ group }: Movable): number => (group.id === SYSTEM_GROUP ? 1 : 0);
    awake.sort((a, b) => isSystem(a) - isSystem(b) || b.tenure.beats - a.tenure.beats || b.group.id - a.group.id);
    const load = (node: NodeId): number => this.#meanLoad.of(node) ?? Number.POSITIVE_INFINITY;
    for (const { group } of awake) {
      const move = this.#moveOf(group, { among: (node) => load(node) * BUSY_TIMES <= busy, load });
      if (move !== undefined) return { ...move, isRelief: true };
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
    const isFree = (node: NodeId): boolean => !taken.has(node) && this.#host.liveness(node)?.leading === 0;
    return this.#moveOf(system.group, { among: isFree, load: (node) => this.#busy(node) });
  }

  #leads(node: NodeId): number {
    return this.#host.liveness(node)?.leading ?? 0;
  }

  #busy(node: NodeId): number {
    return this.#host.liveness(node)?.busy ?? Number.POSITIVE_INFINITY;
  }

  /**
   * S5: with one partition in use there is nothing to spread. The system group moves to that partition's leader, so
   * that clients find both leaders on one node, as with a single group.
   */
  #reunite(): Move | undefined {
    let [system, to]: [LedGroup | undefined, NodeId] = [undefined, NO_NODE];
    for (const group of this.#host.groups) {
      if (group.id === SYSTEM_GROUP) system = group;
      if (group.id === FIRST_PARTITION) to = group.leadership.leader;
    }
    if (system === undefined || to === NO_NODE || to === this.#host.self || !system.leadership.ready) return undefined;
    const status = system.status();
    if (status.transferee !== NO_NODE || isJoint(status.conf)) return undefined;
    return this.#moveOf(system, { among: (node) => node === to });
  }

  /** Whether some peer leads sufficiently fewer groups. Usually none does, which saves examining the groups. */
  #isUneven(mine: number): boolean {
    for (const { leading, liveTicks } of this.#host.livenesses) {
      if (liveTicks > 0 && leading + LEADS_MORE <= mine) return true;
    }
    return false;
  }

  #moveOf(group: LedGroup, preference?: Preference): Move | undefined {
    const to = this.#driver.choose(group, 'balancing', preference);
    return to === undefined ? undefined : { group, to };
  }

  #carryOut(move: BalancingMove): void {
    this.#moving = true;
    if (move.isRelief === true) this.#meanLoad.reset();
    const ended = (): void => {
      this.#moving = false;
      this.#pause();
    };
    this.#driver.carryOut(move, 'balancing').then(ended, ended);
  }
}

/**
 * Whether `a` should be transferred before `b`. Quiescent groups go first, since no request waits for them. The system
 * group (ID 0) goes last: every member uses its leader, and it is the leader that operators see and move.
 */
function isBetter(a: LedGroup, b: LedGroup): boolean {
  if (a.id === 0 || b.id === 0) return a.id !== 0;
  return a.isQuiet === b.isQuiet ? a.id > b.id : a.isQuiet;
}
