// Raft with leader leases (rule A3 of docs/design/rules.md). After the heartbeat of a ReadIndex round, a voter promises
// not to elect another leader for a fixed time. Once a quorum has acknowledged the round, the leader knows for a
// slightly shorter time that it is the only leader. This is the only part of consensus that uses clocks; it assumes
// bounded clock drift.

import { invariant } from '../errors.js';
import { RaftLog } from './log.js';
import { jointCommittedIndex } from './quorum.js';
import { Raft } from './raft.js';
import {
  type ConfChange,
  type Message,
  MessageType,
  NO_NODE,
  type NodeId,
  type ProposeResult,
  type RaftConfig,
  type Ready,
} from './raft-types.js';

export interface LeaseConfig {
  /** A monotonic clock that keeps running while the process is paused. */
  readonly nowMs: () => number;
  /** Lease duration from the start of its round, on the leader's clock. */
  readonly heldMs: number;
  /** How long a voter refuses to elect another leader after a ReadIndex heartbeat arrives, on the voter's clock. */
  readonly promisedMs: number;
  /** Maximum clock drift, as a fraction of the true rate. */
  readonly rateErrorMax: number;
  /**
   * Whether `node` refuses to elect another leader for `promisedMs` after a ReadIndex heartbeat. A member whose
   * own settings exclude leader leases does not.
   */
  readonly isKeptBy: (node: NodeId) => boolean;
}

/** While ReadIndex rounds continue, each voter gets a round's heartbeat within this multiple of `promisedMs`. */
const RECENT_PROMISES = 3;

const isVoteRequest = ({ type, force }: Message): boolean =>
  (type === MessageType.vote || type === MessageType.preVote) && !force;

/** Whether this node is the only voter, however much of its log turns out to be committed. */
function isSoleVoter({ id, confState, log, applied }: RaftConfig): boolean {
  if ([...confState.voters, ...confState.votersOutgoing].join() !== String(id)) return false;
  return !new RaftLog(log).hasConfChange(applied + 1, log.lastIndex);
}

export class LeasedRaft extends Raft {
  readonly #lease: LeaseConfig;
  /** As a voter: until this time the node neither votes nor campaigns, except in a leadership transfer. */
  #promisedUntilMs = Number.NEGATIVE_INFINITY;
  /** Vote requests deferred until `#promisedUntilMs`: the newest from each candidate. */
  readonly #deferredVotes = new Map<NodeId, Message>();
  #isCampaignDeferred = false;
  /** As leader: start times of this term's rounds, by round number. */
  readonly #roundStarts = new Map<number, number>();
  /** By voter, the start time of the newest round that it has acknowledged. */
  readonly #acknowledged = new Map<NodeId, number>();
  #leasedTerm = 0;
  #leasedUntilMs = Number.NEGATIVE_INFINITY;
  /**
   * The last term in which this leader sent timeoutNow. That message may still arrive, so the term gets no more leases.
   */
  #givenUpTerm = 0;

  constructor(config: RaftConfig, lease: LeaseConfig) {
    super(config);
    const { heldMs, promisedMs, rateErrorMax } = lease;
    invariant(
      heldMs / (1 - rateErrorMax) <= promisedMs / (1 + rateErrorMax),
      'a leader lease must not outlast the promises of its voters',
    );
    this.#lease = lease;
    // A promise not to elect another leader is not persisted, so after a restart assume that one was just made.
    if (!isSoleVoter(config)) this.#promise();
  }

  // ---- voter ----

  #promise(): void {
    this.#promisedUntilMs = this.#lease.nowMs() + this.#lease.promisedMs;
    this.#deferredVotes.clear();
  }

  get #isBound(): boolean {
    return this.#lease.nowMs() < this.#promisedUntilMs;
  }

  override step(m: Message): void {
    if (isVoteRequest(m) && this.#isBound) return void this.#deferredVotes.set(m.from, m);
    super.step(m);
    // Cancel a deferred campaign if another node leads or is about to.
    if (this.leader !== NO_NODE || m.type === MessageType.vote) this.#isCampaignDeferred = false;
    if (m.term !== this.term) return;
    if (m.type === MessageType.heartbeat && m.context !== 0) this.#promise();
    else if (m.type === MessageType.heartbeatResponse && m.context !== 0) this.#onHeartbeatResponse(m);
  }

  /**
   * When the leader is lost, renews a recent promise not to vote. ReadIndex rounds reach only some voters, so promises
   * would otherwise expire unevenly and change the campaign order.
   */
  override peerLost(node: NodeId, delayTicks?: number): void {
    const promisedRecently = this.#lease.nowMs() < this.#promisedUntilMs + RECENT_PROMISES * this.#lease.promisedMs;
    if (node === this.leader && promisedRecently) this.#promisedUntilMs = this.#lease.nowMs() + this.#lease.promisedMs;
    super.peerLost(node, delayTicks);
  }

  /**
   * A voter's election timer is paused while it has promised not to elect another leader, so the usual timeouts decide
   * who campaigns first afterwards.
   */
  override tick(): void {
    if (this.role !== 'leader' && this.#isBound) return;
    const deferred = [...this.#deferredVotes.values()];
    this.#deferredVotes.clear();
    for (const m of deferred) this.step(m);
    if (this.#isCampaignDeferred && this.leader === NO_NODE) this.campaign();
    super.tick();
  }

  override campaign(): void {
    this.#isCampaignDeferred = this.#isBound;
    if (!this.#isCampaignDeferred) super.campaign();
  }

  // ---- leader ----

  override ready(moreToCome?: boolean): Ready {
    const rd = super.ready(moreToCome);
    for (const { type, context, term } of rd.messages) {
      if (type === MessageType.timeoutNow) this.#givenUpTerm = term;
      else if (type === MessageType.heartbeat && context !== 0) this.#begin(context, term);
    }
    return rd;
  }

  /**
   * Records a round's start before its first heartbeats are sent. Later heartbeats repeat the round number and are
   * ignored.
   */
  #begin(round: number, term: number): void {
    if (term !== this.#leasedTerm) {
      this.#leasedTerm = term;
      this.#leasedUntilMs = Number.NEGATIVE_INFINITY;
      this.#roundStarts.clear();
      this.#acknowledged.clear();
    }
    if (this.#roundStarts.has(round)) return;
    const nowMs = this.#lease.nowMs();
    for (const [old, beganMs] of this.#roundStarts)
      if (beganMs + this.#lease.heldMs < nowMs) this.#roundStarts.delete(old);
    this.#roundStarts.set(round, nowMs);
  }

  #onHeartbeatResponse({ from, context }: Message): void {
    const beganMs = this.#roundStarts.get(context);
    if (beganMs === undefined || !this.#lease.isKeptBy(from)) return;
    this.#acknowledged.set(from, Math.max(beganMs, this.#acknowledged.get(from) ?? beganMs));
    this.#extend();
  }

  override proposeConfChange(changes: readonly ConfChange[]): ProposeResult {
    const result = super.proposeConfChange(changes);
    this.#extend();
    return result;
  }

  /**
   * Recomputes the lease from a quorum of the current configuration. That is safe because a new leader has applied at
   * most one more change, and quorums of consecutive configurations intersect. There is no lease during a configuration
   * change or when the leader is not a voter: a sole remaining voter does not keep its promise across a restart.
   */
  #extend(): void {
    const { conf, confPending } = this.status();
    this.#leasedUntilMs = Number.NEGATIVE_INFINITY;
    if (confPending || !conf.voters.includes(this.id)) return;
    const since = (id: NodeId): number => this.#acknowledged.get(id) ?? Number.NEGATIVE_INFINITY;
    const quorumMs = jointCommittedIndex(conf, (id) => (id === this.id ? Number.POSITIVE_INFINITY : since(id)));
    this.#leasedUntilMs = quorumMs + this.#lease.heldMs;
  }

  get leaseLeftMs(): number {
    const { term, role } = this;
    if (role !== 'leader' || term !== this.#leasedTerm || term === this.#givenUpTerm) return 0;
    return Math.max(0, this.#leasedUntilMs - this.#lease.nowMs());
  }
}
