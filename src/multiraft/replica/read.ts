// Linearizable reads of one group on this node, using ReadIndex rounds at the local or remote leader (Raft thesis,
// section 6.4).
//
// With a sequencer, a round also closes a revision: it guarantees that the group gets no more writes at or below it (B4
// of docs/design/rules.md). The steps are marked below; omitting any of them lets a read miss an acknowledged write.

import type { PeerCall } from '../../../proto/gen/peer.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { errors, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { RaftCore, Ready } from '../../raft/raft-types.js';
import type { Wait } from '../../rpc/call-record.js';
import type { TraceContext } from '../../rpc/tracer.js';
import { type OpenWork, PeerMethod } from '../group-handle.js';
import type { SeenRevision } from '../seen-revision.js';
import { toPeerTraces } from '../timing/peer-spans.js';
import type { LeaderClient } from '../transport/leader-client.js';
import type { PeerResponseFn, ReplyFn } from '../transport/peer.js';
import { packNumbers, unpackNumbers } from '../transport/wire.js';
import { ClosedRevisionTracker } from './closed-revision.js';
import type { RevisionAssigner } from './revision-assigner.js';

interface Waiter {
  readonly deadlineMs: number;
  /** Set if a client's request waits. */
  readonly wait: Wait | undefined;
  readonly resolve: (revision: number) => void;
  readonly reject: (error: Error) => void;
}

/** The result of a ReadIndex round. */
export interface ReadPoint {
  /** The read may proceed once this index is applied. */
  readonly index: number;
  /**
   * The read may also proceed once an entry of a later term is applied, because entries still missing then will never
   * commit.
   */
  readonly term: number;
  /** Once `index` is applied, the group gets no more writes at or below this revision. 0 without a sequencer. */
  readonly revision: number;
}

interface WaitingRound {
  readonly context: number;
  readonly beganMs: number;
  readonly waiters: Waiter[];
}

interface Confirmed extends ReadPoint, Omit<WaitingRound, 'context'> {}

/**
 * Batches reads into rounds. A read that arrives during a round waits for the next one, because the current round's
 * index may be too old for it. Running one round at a time bounds their number under any load.
 */
export class Reads {
  #arriving: Waiter[] = [];
  /** The round in flight, if any. */
  #round: WaitingRound | undefined;
  #confirmed: Confirmed[] = [];
  #nextContext = 1;
  #size = 0;
  readonly #now: () => number;
  /** Rounds that got no response in time, and responses that came after their round had ended. */
  slowRounds = 0;
  /** Rounds that a leader change or an error has ended. Their reads move to the next round. */
  failedRounds = 0;
  #timedOutMs = Number.NEGATIVE_INFINITY;

  /** `now` returns monotonic ms, for the stage times of requests. */
  constructor(now: () => number = () => 0) {
    this.#now = now;
  }

  get size(): number {
    return this.#size;
  }

  /** Resolves to ReadPoint.revision. */
  add(deadlineMs: number, wait?: Wait): Promise<number> {
    if (this.#size >= limits.readsPendingMax) return Promise.reject(errors.tooManyRequests());
    this.#size++;
    return new Promise((resolve, reject) => {
      this.#arriving.push({ deadlineMs, wait, resolve, reject });
    });
  }

  /** Whether reads are waiting and no round is in flight. */
  get wantsRound(): boolean {
    return this.#round === undefined && this.#arriving.length > 0;
  }

  /** Begins a round for all waiting reads. Returns its number, to be passed to `confirm` or `retry`. */
  begin(beganMs: number): number {
    const context = this.#nextContext++;
    this.#round = { context, beganMs, waiters: this.#arriving };
    this.#arriving = [];
    return context;
  }

  /** The contexts of the traced requests in the round in flight. */
  protected get traces(): TraceContext[] | undefined {
    let traces: TraceContext[] | undefined;
    for (const { wait } of this.#round?.waiters ?? []) {
      if (wait?.trace === undefined) continue;
      traces ??= [];
      traces.push(wait.trace);
    }
    return traces;
  }

  /** Records the round's result. Its reads complete once `point` is applied. */
  confirm(context: number, point: ReadPoint, applied: number, appliedTerm: number): void {
    if (this.#round?.context !== context) return void this.slowRounds++;
    const confirmed = { ...point, beganMs: this.#round.beganMs, waiters: this.#round.waiters };
    this.#round = undefined;
    const nowMs = this.#now();
    for (const { wait } of confirmed.waiters) if (wait !== undefined) wait.stepMs = nowMs;
    if (this.#isReached(confirmed, applied, appliedTerm)) this.#finish(confirmed, nowMs);
    else this.#confirmed.push(confirmed);
  }

  /** Moves the reads of a failed round to the next one. */
  retry(context: number): void {
    if (this.#round?.context !== context) return;
    this.failedRounds++;
    this.postpone();
  }

  /** Moves the reads of a round that could not start to the next one. */
  protected postpone(): void {
    this.#arriving = this.#round?.waiters.concat(this.#arriving) ?? this.#arriving;
    this.#round = undefined;
  }

  /** Retries the round in flight, which may never get a response after a leader change. */
  retryAny(): void {
    if (this.#round !== undefined) this.retry(this.#round.context);
  }

  applied(index: number, term: number): void {
    if (this.#confirmed.length === 0) return;
    const waiting: Confirmed[] = [];
    for (const c of this.#confirmed) {
      if (this.#isReached(c, index, term)) this.#finish(c, this.#now());
      else waiting.push(c);
    }
    this.#confirmed = waiting;
  }

  #isReached({ index, term, revision }: ReadPoint, applied: number, appliedTerm: number): boolean {
    return (index <= applied || term < appliedTerm) && this.mayClose(revision);
  }

  /** Hook that can delay a read point until a later entry has been applied. */
  protected mayClose(_revision: number): boolean {
    return true;
  }

  /** Hook that is called when a round's read point has been applied locally. Returns the revision of its reads. */
  protected reached(revision: number, _beganMs: number): number {
    return revision;
  }

  #finish({ waiters, revision, beganMs }: Confirmed, nowMs: number): void {
    const closed = this.reached(revision, beganMs);
    this.#size -= waiters.length;
    for (const { wait, resolve } of waiters) {
      if (wait !== undefined) wait.endedMs = nowMs;
      resolve(closed);
    }
  }

  /** Fails the reads whose deadline has passed. */
  expire(nowMs: number, error: () => RpcError = errors.timeout): void {
    if (this.#size === 0) return;
    const alive = (waiter: Waiter): boolean => {
      if (waiter.deadlineMs > nowMs) return true;
      this.#size--;
      waiter.reject(error());
      return false;
    };
    const sizeBefore = this.#size;
    this.#arriving = this.#arriving.filter(alive);
    if (this.#round !== undefined) {
      const waiters = this.#round.waiters.filter(alive);
      this.#round = waiters.length > 0 ? { ...this.#round, waiters } : undefined;
    }
    // Reads that wait together count once, as in etcd, where one request for an index lasts for the request timeout.
    if (this.#size < sizeBefore && Number.isFinite(nowMs) && nowMs >= this.#timedOutMs + limits.requestTimeoutMs) {
      this.slowRounds++;
      this.#timedOutMs = nowMs;
    }
    this.#confirmed = this.#confirmed.map((c) => ({ ...c, waiters: c.waiters.filter(alive) }));
  }

  close(): void {
    this.expire(Number.POSITIVE_INFINITY, errors.stopped);
  }
}

export interface GroupReadsHost {
  readonly group: number;
  readonly raft: RaftCore;
  /** Gets the revisions of writes from the sequencer; undefined if the group assigns its own. */
  readonly assigner: RevisionAssigner | undefined;
  readonly seen: SeenRevision;
  openWork(): OpenWork | undefined;
  readonly leader: Pick<LeaderClient, 'followed'>;
  readonly store: Pick<MvccStore, 'revision' | 'appliedIndex' | 'appliedTerm' | 'routing' | 'standby'>;
  /** Monotonic ms. */
  now(): number;
  schedule(): void;
  /** Like `schedule`, if the only new work is output of the Raft core. */
  scheduleOutput(): void;
  retryLater(): void;
}

/** Callbacks for a leadership confirmation by a quorum. At most one of them is called, once. */
export interface Round {
  readonly confirmed: (index: number) => void;
  readonly dropped: () => void;
}

interface Applying {
  readonly index: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export interface CloseRevisionCallbacks {
  readonly made: (point: ReadPoint) => void;
  readonly failed: () => void;
}

export class GroupReads extends Reads {
  readonly #host: GroupReadsHost;
  readonly closed: ClosedRevisionTracker;
  /** Rounds pending in the Raft core, by their ReadIndex context. */
  readonly #rounds = new Map<number, Round>();
  #nextRound = 1;
  /** Waiters for an index that is not yet applied locally. */
  #applying: Applying[] = [];
  /** Whether a round is in flight only to renew the leader lease. */
  #isRenewing = false;

  constructor(host: GroupReadsHost) {
    super(() => host.now());
    this.#host = host;
    this.closed = new ClosedRevisionTracker(
      host.store,
      (revision) => this.#accept(revision),
      (revision) => this.mayClose(revision),
    );
  }

  /** Y3: on a standby, the first partition has a batch's revision before the others have applied their parts. */
  protected override mayClose(revision: number): boolean {
    return revision <= this.#host.store.standby.part.closableRevision;
  }

  protected override reached(revision: number, beganMs: number): number {
    const closed = this.#accept(revision);
    this.closed.reached(closed, beganMs);
    return closed;
  }

  /** Whether each replica of this group numbers the writes itself, as it applies them (I11). */
  get countsRevisions(): boolean {
    return this.#host.group === FIRST_PARTITION && this.#host.store.routing.numbersItself;
  }

  /** A5: a replica that counts revisions gives its next write the next one, whatever its leader has closed. */
  #accept(closed: number): number {
    const { store, seen } = this.#host;
    if (closed <= store.revision || !this.countsRevisions) return closed;
    seen.contradictions++;
    return store.revision;
  }

  /**
   * Whether the group must announce the revision up to which its writes are complete: true for a partition that uses
   * the sequencer, unless it is queried only for past revisions.
   */
  get closesRevisions(): boolean {
    return this.#host.assigner !== undefined && !this.#host.store.routing.isInReserve && !this.countsRevisions;
  }

  /** Whether this replica is in `term`, and so has not voted in a later one. */
  isIn(term: number): boolean {
    return this.#host.raft.term === term;
  }

  confirmLeadership(onCommitIndex?: (index: number) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const confirmed = (index: number): void => resolve(void onCommitIndex?.(index));
      const started = this.#startRound({ confirmed, dropped: () => reject(errors.leaderChanged()) });
      if (!started) reject(errors.notLeader());
    });
  }

  /** See GroupHandle.confirmState. */
  confirmState(): Promise<void> {
    return new Promise((resolve, reject) => {
      const confirmed = (index: number): void => this.#afterApplied({ index, resolve, reject });
      const started = this.#startRound({ confirmed, dropped: () => reject(errors.leaderChanged()) });
      if (!started) reject(errors.notLeader());
    });
  }

  /** See TxnGroup (txn/participant.ts). */
  whenApplied(index: number): Promise<void> {
    return new Promise((resolve, reject) => this.#afterApplied({ index, resolve, reject }));
  }

  #afterApplied(waiter: Applying): void {
    if (this.#host.store.appliedIndex >= waiter.index) waiter.resolve();
    else this.#applying.push(waiter);
  }

  #failApplying(error: () => RpcError): void {
    const applying = this.#applying;
    this.#applying = [];
    for (const { reject } of applying) reject(error());
  }

  /** See GroupHandle.isLeased. */
  isLeased(): boolean {
    const leftMs = this.#host.raft.leaseLeftMs ?? 0;
    if (leftMs === 0) return false;
    if (leftMs < limits.leaseHeldMs / 2 && !this.#isRenewing) this.#renewLease();
    return true;
  }

  #renewLease(): void {
    const over = (): void => {
      this.#isRenewing = false;
    };
    this.#isRenewing = this.#startRound({ confirmed: over, dropped: over });
  }

  /** Begins a round if reads are waiting. */
  turn(): void {
    if (!this.wantsRound) return;
    if (this.#host.raft.role === 'leader') this.#beginHere();
    else this.#requestFromLeader();
  }

  #beginHere(): void {
    const context = this.begin(this.#host.now());
    const started = this.closeRevision({
      made: (point) => this.#confirm(context, point),
      failed: () => this.#retry(context),
    });
    if (started) return;
    this.postpone();
    this.#host.retryLater();
  }

  #requestFromLeader(): void {
    const { raft, seen, group } = this.#host;
    const { followed: peer } = this.#host.leader;
    if (peer === undefined) return;
    const context = this.begin(this.#host.now());
    const { term } = raft;
    const onResponse: PeerResponseFn = (error, body) => {
      if (error !== undefined) return this.#retry(context);
      const [index = 0, revision = 0] = unpackNumbers(body, 2);
      if (!seen.isPlausible(revision)) return this.#retry(context);
      seen.hear(revision);
      this.#confirm(context, { index, term, revision });
    };
    peer.call(group, PeerMethod.readIndex, term, packNumbers(seen.revision), onResponse, toPeerTraces(this.traces));
  }

  /** Runs a round for another node that addresses this one as the leader of a term. */
  serve(call: PeerCall, reply: ReplyFn): void {
    const refuse = (): void => reply(errors.notLeaderOfTerm());
    const { raft, seen, store, assigner } = this.#host;
    const [known = 0] = unpackNumbers(call.body, 1);
    if (assigner !== undefined) seen.hear(known);
    if (raft.role !== 'leader' || raft.term !== call.term) return refuse();
    if (known > store.revision && this.countsRevisions && store.appliedIndex === raft.lastIndex) seen.contradictions++;
    const made = ({ index, revision }: ReadPoint): void => reply(undefined, packNumbers(index, revision));
    if (!this.closeRevision({ made, failed: refuse })) refuse();
  }

  /**
   * Closes a revision: finds a log index after which no write has a revision at or below it (B4). `confirm` starts the
   * leadership confirmation. Returns false if this node cannot do that now.
   */
  closeRevision(
    { made, failed }: CloseRevisionCallbacks,
    confirm = (round: Round): boolean => this.#startRound(round),
  ): boolean {
    const { raft, assigner, seen, store } = this.#host;
    const { term } = raft;
    if (assigner === undefined) {
      return confirm({ confirmed: (index) => made({ index, term, revision: 0 }), dropped: failed });
    }
    // B4.1: the state shows which transactions are open only after this term's no-op entry is applied.
    if (!raft.leaderReady) return false;
    // B4.2: atomically capture an assigned revision, the end of the log, the pending revision request and the open
    // transactions.
    const revision = this.countsRevisions ? store.revision : seen.revision;
    // In a sole partition that has applied this revision, all later entries get higher ones (B3, I11). Its reads need
    // not wait for uncommitted writes, which take seconds on a narrow link.
    let reached = store.routing.numbersItself && store.revision >= revision ? raft.commit : raft.lastIndex;
    let waiting = 1;
    let ended = false;
    const finish = (index: number | undefined): void => {
      if (ended) return;
      if (index !== undefined) reached = Math.max(reached, index);
      ended = index === undefined || --waiting === 0;
      if (index === undefined) failed();
      else if (ended) made({ index: reached, term, revision });
    };
    if (assigner.whenSettled(finish)) waiting++;
    if (this.#host.openWork()?.whenFinished(finish) === true) waiting++;
    // B4.3: confirm leadership with a round that starts after that. B4.4: the receiver of the read point waits until it
    // is applied.
    const started = confirm({ confirmed: () => finish(0), dropped: () => finish(undefined) });
    if (!started) ended = true;
    return started;
  }

  #confirm(context: number, point: ReadPoint): void {
    const { appliedIndex, appliedTerm } = this.#host.store;
    this.confirm(context, point, appliedIndex, appliedTerm);
    if (this.wantsRound) this.#host.schedule();
  }

  #retry(context: number): void {
    this.retry(context);
    this.#host.retryLater();
  }

  #startRound(round: Round): boolean {
    const context = this.#nextRound++;
    if (!this.#host.raft.readIndex(context).ok) return false;
    this.#rounds.set(context, round);
    this.#host.scheduleOutput();
    return true;
  }

  /** Completes the rounds that the Raft core has confirmed or dropped. */
  ended(rd: Ready): void {
    if (this.#rounds.size > 0) this.#endRounds(rd);
    if (this.wantsRound) this.#host.schedule();
  }

  #endRounds(rd: Ready): void {
    for (const { context, index } of rd.readStates) {
      const round = this.#rounds.get(context);
      this.#rounds.delete(context);
      round?.confirmed(index);
    }
    for (const context of rd.readsDropped) {
      const round = this.#rounds.get(context);
      this.#rounds.delete(context);
      round?.dropped();
    }
  }

  override applied(index: number, term: number): void {
    super.applied(index, term);
    if (this.#applying.length > 0) {
      for (const waiting of this.#applying) if (waiting.index <= index) waiting.resolve();
      this.#applying = this.#applying.filter((waiting) => waiting.index > index);
    }
    this.closed.applied();
  }

  /** Retries the round in flight, which may never get a response, and fails the waiters for an applied index. */
  leaderChanged(): void {
    this.retryAny();
    this.#failApplying(errors.leaderChanged);
    this.#host.schedule();
  }

  /** Fails all pending reads and waiters. */
  fail(error: () => RpcError): void {
    this.expire(Number.POSITIVE_INFINITY, error);
    this.#failApplying(error);
  }

  override close(): void {
    this.fail(errors.stopped);
  }
}
