// Node heartbeats ("beats") between this node and one peer. One beat per heartbeat interval, which names no group,
// replaces the heartbeats of all quiescent groups (rules Q3 to Q5 of docs/design/rules.md).

import type { Beat, BeatInit, LinkReport, SpaceReport } from '../../../proto/gen/peer.js';
import { DiskState } from '../../raft/raft-types.js';

/** A local replica that relies on the peer's node heartbeats, because it or one of its followers is quiescent. */
export interface Relying {
  readonly id: number;
  /** Called when the peer has not confirmed the quiescence for `silentTicks`, or its stream is lost. */
  unconfirmed(silentTicks: number): void;
}

/** A set of groups with their terms, and an order-independent digest of it. */
export class Ledger {
  readonly #terms = new Map<Relying, number>();
  #digest = 0;

  get count(): number {
    return this.#terms.size;
  }

  get digest(): number {
    return this.#digest;
  }

  /** Invariant: the ledger holds at most one term per group. */
  add(group: Relying, term: number): void {
    this.remove(group);
    this.#terms.set(group, term);
    this.#digest = (this.#digest ^ mix(group.id, term)) >>> 0;
  }

  remove(group: Relying): void {
    const term = this.#terms.get(group);
    if (term === undefined) return;
    this.#terms.delete(group);
    this.#digest = (this.#digest ^ mix(group.id, term)) >>> 0;
  }

  has(group: Relying): boolean {
    return this.#terms.has(group);
  }

  equals(count: number, digest: number): boolean {
    return this.#terms.size === count && this.#digest === digest;
  }

  /** Removes every group and notifies it that its quiescence is unconfirmed. */
  end(silentTicks: number): void {
    for (const group of [...this.#terms.keys()]) {
      this.remove(group);
      group.unconfirmed(silentTicks);
    }
  }
}

export class Liveness {
  /** Groups that this node leads and in which the peer has agreed to be quiescent. */
  readonly leads = new Ledger();
  /** Groups that the peer leads and that are quiescent on this node. */
  readonly follows = new Ledger();
  readonly #ticksMax: number;
  #leadsSilent = 0;
  #followsSilent = 0;
  #silentTicks = 0;
  #liveTicks = 0;
  /** The peer's DiskState flags, as last reported. Silence does not clear them: a hung disk can freeze the peer. */
  disk: number = DiskState.sound;
  /** The number of groups that the peer leads, quiescent or not, as last reported. */
  leading = 0;
  /** Whether the peer is about to stop. */
  leaving = false;
  /** Whether the peer has reported a congested link. */
  congested = false;
  /** The peer's recent utilization, from 0 to 1, as last reported; undefined if it reports none. */
  busy: number | undefined;
  /** The peer's links to other members, as last reported; undefined if it reports none. */
  links: LinkReport | undefined;
  /** The peer's space, as last reported; undefined if it has reported none since it last connected. */
  space: SpaceReport | undefined;
  /** This node's report that the peer was last sent. */
  sentSpace: SpaceReport | undefined;

  /** `ticksMax` is the election timeout. */
  constructor(ticksMax: number) {
    this.#ticksMax = ticksMax;
  }

  /** Ticks since a heartbeat of the peer last confirmed `follows`, the set of quiescent groups that the peer leads. */
  get silentTicks(): number {
    return this.#followsSilent;
  }

  /**
   * Whether the peer has confirmed both sets of quiescent groups (`leads` and `follows`) within an election timeout.
   * Only then may more groups become quiescent.
   */
  get isConfirmed(): boolean {
    return Math.max(this.#followsSilent, this.#leadsSilent) < this.#ticksMax;
  }

  /** Ticks for which the peer's heartbeats have arrived without a gap of an election timeout; 0 during such a gap. */
  get liveTicks(): number {
    return this.#liveTicks;
  }

  tick(): void {
    this.#leadsSilent++;
    this.#followsSilent++;
    this.#silentTicks++;
    this.#liveTicks = this.#silentTicks < this.#ticksMax ? this.#liveTicks + 1 : 0;
    // Q4: missing heartbeats, or heartbeats that report a different set of quiescent groups, are treated like a silent
    // leader: the groups wake.
    if (this.#followsSilent >= this.#ticksMax) this.follows.end(this.#followsSilent);
    if (this.#leadsSilent >= this.#ticksMax) this.leads.end(this.#leadsSilent);
  }

  /** Builds this node's heartbeat. `busy` is its recent utilization. */
  beat(leading: number, leaving: boolean, busy?: number, disk: number = DiskState.sound): BeatInit {
    return {
      disk,
      busy: busy === undefined ? 0 : 1 + Math.round(100 * busy),
      leading,
      leaving,
      leadsCount: this.leads.count,
      leadsDigest: this.leads.digest,
      followsCount: this.follows.count,
      followsDigest: this.follows.digest,
    };
  }

  /**
   * Handles the peer's heartbeat. Call it after the rest of its frame, because only then can both sides have the same
   * sets of quiescent groups.
   */
  heard(beat: Beat): void {
    this.#silentTicks = 0;
    this.leading = beat.leading;
    this.leaving = beat.leaving;
    this.congested = beat.congested;
    this.disk = beat.disk;
    this.links = beat.links;
    this.space = beat.space ?? this.space;
    this.busy = beat.busy === 0 ? undefined : (beat.busy - 1) / 100;
    // Q3: a heartbeat confirms a set of quiescent groups only if both sides have the same set. This detects lost
    // messages.
    if (this.follows.equals(beat.leadsCount, beat.leadsDigest)) this.#followsSilent = 0;
    if (this.leads.equals(beat.followsCount, beat.followsDigest)) this.#leadsSilent = 0;
  }

  /** Q5: resets the state for a new stream, which may lead to a restarted process. */
  connected(): void {
    this.#leadsSilent = 0;
    this.#followsSilent = 0;
    this.#silentTicks = 0;
    this.#liveTicks = 0;
    this.leading = 0;
    this.leaving = false;
    this.disk = DiskState.sound;
    this.links = undefined;
    this.space = undefined;
    this.sentSpace = undefined;
  }

  /**
   * Q5: wakes all groups that were quiescent with this peer when its stream is lost, because the peer's process may be
   * gone.
   */
  lost(): void {
    this.congested = false;
    this.follows.end(this.#followsSilent);
    this.leads.end(this.#leadsSilent);
    this.#liveTicks = 0;
    this.#silentTicks = this.#ticksMax;
  }
}

/** A 32-bit hash of a group and a term (the finalizer of MurmurHash3, by Austin Appleby). */
function mix(group: number, term: number): number {
  let h = Math.imul(group + 1, 0x9e3779b1) ^ Math.imul((term % 2 ** 32) + 1, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}
