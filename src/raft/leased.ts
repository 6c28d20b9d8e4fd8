// A replica whose leader may have a lease (rule A3 of docs/design/rules.md): for a while after the heartbeat of a read round, a
// voter elects nobody else. So a leader whose round a quorum has answered knows without asking that it is the only one,
// for a shorter while. The one part of consensus that goes by clocks: it relies on how far apart their rates are.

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
} from './types.js';

export interface LeaseConfig {
  /** Monotonic; goes on while the process stands still. */
  readonly nowMs: () => number;
  /** A lease ends so long after its round began, by the leader's clock. */
  readonly heldMs: number;
  /** A promise ends so long after the heartbeat came, by the voter's clock. */
  readonly promisedMs: number;
  /** By how much a clock may be too slow or too fast. */
  readonly rateErrorMax: number;
  /** Whether `node` keeps promises: earlier versions do not. */
  readonly isKeptBy: (node: NodeId) => boolean;
}

/** Lengths of a promise within which each voter is asked, while rounds go on. */
const ASKED_LATELY = 3;

const isVoteAsked = ({ type, force }: Message): boolean =>
  (type === MessageType.vote || type === MessageType.preVote) && !force;

/** Nobody else can lead: it is the only voter, whatever of its log is committed. */
function isAlone({ id, confState, log, applied }: RaftConfig): boolean {
  if ([...confState.voters, ...confState.votersOutgoing].join() !== String(id)) return false;
  return !new RaftLog(log).hasConfChange(applied + 1, log.lastIndex);
}

export class LeasedRaft extends Raft {
  readonly #lease: LeaseConfig;
  /** Voter: until then it elects nobody, and does not stand, unless the leader hands over. */
  #promisedUntilMs = Number.NEGATIVE_INFINITY;
  /** What was asked of it meanwhile, the newest of each candidate. */
  readonly #asked = new Map<NodeId, Message>();
  #isToStand = false;
  /** Leader: when the rounds of this term began. */
  readonly #begun = new Map<number, number>();
  /** When the newest round began that each voter has answered. */
  readonly #answered = new Map<NodeId, number>();
  #leasedTerm = 0;
  #leasedUntilMs = Number.NEGATIVE_INFINITY;
  /** Leadership was handed over in this term, or was to be: the message may still arrive. */
  #givenUpTerm = 0;

  constructor(config: RaftConfig, lease: LeaseConfig) {
    super(config);
    const { heldMs, promisedMs, rateErrorMax } = lease;
    invariant(heldMs / (1 - rateErrorMax) <= promisedMs / (1 + rateErrorMax), 'leases last longer than promises');
    this.#lease = lease;
    // What it promised before it was restarted, it does not know.
    if (!isAlone(config)) this.#promise();
  }

  // ---- a voter ----

  #promise(): void {
    this.#promisedUntilMs = this.#lease.nowMs() + this.#lease.promisedMs;
    this.#asked.clear();
  }

  get #isBound(): boolean {
    return this.#lease.nowMs() < this.#promisedUntilMs;
  }

  override step(m: Message): void {
    if (isVoteAsked(m) && this.#isBound) return void this.#asked.set(m.from, m);
    super.step(m);
    // Somebody else leads, or is about to.
    if (this.leader !== NO_NODE || m.type === MessageType.vote) this.#isToStand = false;
    if (m.term !== this.term) return;
    if (m.type === MessageType.heartbeat && m.context !== 0) this.#promise();
    else if (m.type === MessageType.heartbeatResponse && m.context !== 0) this.#answer(m);
  }

  /** Rounds ask some voters only, so promises end at different times: that would upset the order in which they stand. */
  override peerLost(node: NodeId, delayTicks?: number): void {
    const wasAsked = this.#lease.nowMs() < this.#promisedUntilMs + ASKED_LATELY * this.#lease.promisedMs;
    if (node === this.leader && wasAsked) this.#promisedUntilMs = this.#lease.nowMs() + this.#lease.promisedMs;
    super.peerLost(node, delayTicks);
  }

  /** A voter's election clock stands still while it is bound: who stands first afterwards is decided as ever. */
  override tick(): void {
    if (this.role !== 'leader' && this.#isBound) return;
    const asked = [...this.#asked.values()];
    this.#asked.clear();
    for (const m of asked) this.step(m);
    if (this.#isToStand && this.leader === NO_NODE) this.campaign();
    super.tick();
  }

  override campaign(): void {
    this.#isToStand = this.#isBound;
    if (!this.#isToStand) super.campaign();
  }

  // ---- a leader ----

  override ready(moreToCome?: boolean): Ready {
    const rd = super.ready(moreToCome);
    for (const { type, context, term } of rd.messages) {
      if (type === MessageType.timeoutNow) this.#givenUpTerm = term;
      else if (type === MessageType.heartbeat && context !== 0) this.#begin(context, term);
    }
    return rd;
  }

  /** Before its heartbeats go out. Later ones repeat its number. */
  #begin(round: number, term: number): void {
    if (term !== this.#leasedTerm) {
      this.#leasedTerm = term;
      this.#leasedUntilMs = Number.NEGATIVE_INFINITY;
      this.#begun.clear();
      this.#answered.clear();
    }
    if (this.#begun.has(round)) return;
    const nowMs = this.#lease.nowMs();
    for (const [old, beganMs] of this.#begun) if (beganMs + this.#lease.heldMs < nowMs) this.#begun.delete(old);
    this.#begun.set(round, nowMs);
  }

  #answer({ from, context }: Message): void {
    const beganMs = this.#begun.get(context);
    if (beganMs === undefined || !this.#lease.isKeptBy(from)) return;
    this.#answered.set(from, Math.max(beganMs, this.#answered.get(from) ?? beganMs));
    this.#extend();
  }

  override proposeConfChange(changes: readonly ConfChange[]): ProposeResult {
    const result = super.proposeConfChange(changes);
    this.#extend();
    return result;
  }

  /**
   * The quorum is one of the present configuration: who is elected by another one has applied at most one change more, and quorums
   * of neighbouring configurations share a voter. There is no lease while the configuration changes, or is to be without the leader:
   * the only voter that is left keeps no promise over a restart.
   */
  #extend(): void {
    const { conf, confPending } = this.status();
    this.#leasedUntilMs = Number.NEGATIVE_INFINITY;
    if (confPending || !conf.voters.includes(this.id)) return;
    const since = (id: NodeId): number => this.#answered.get(id) ?? Number.NEGATIVE_INFINITY;
    const quorumMs = jointCommittedIndex(conf, (id) => (id === this.id ? Number.POSITIVE_INFINITY : since(id)));
    this.#leasedUntilMs = quorumMs + this.#lease.heldMs;
  }

  get leaseLeftMs(): number {
    const { term, role } = this;
    if (role !== 'leader' || term !== this.#leasedTerm || term === this.#givenUpTerm) return 0;
    return Math.max(0, this.#leasedUntilMs - this.#lease.nowMs());
  }
}
