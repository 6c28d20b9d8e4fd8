// A command's way into the group's log, and the outcome's way back to who waits for it.
//
// A command is *placed* when it was appended by this node as leader of a term, or handed to the
// leader of that term. The void rule: once this node has applied an entry of a later term, a command
// placed in an earlier term that was not applied by then never will be: the later leader's log
// held everything of earlier terms that can ever commit, and nobody but the leader of the placing
// term accepts it (calls carry the term). Such a command is placed again, so that a change of
// leader costs the caller time but no error, and no command is applied twice.
// It holds for a node that applies the log itself: when a snapshot takes the place of entries, the
// outcome of what was placed stays open.

import type { PeerCall } from '../../../proto/gen/peer.js';
import { Code, errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { decodeCommand, encodeCommand, isBulk, isBulkKind, stamp, takesRevision } from '../../mvcc/command.js';
import type { MvccStore } from '../../mvcc/store.js';
import type { ApplyResult, CommandKind } from '../../mvcc/types.js';
import { PassingMap } from '../../passing-map.js';
import type { NodeId, ProposeResult, RaftCore } from '../../raft/types.js';
import type { Random } from '../../runtime/ports.js';
import { outcomesOf, submitted } from '../remote/submit.js';
import type { LeaderClient } from '../transport/leader-client.js';
import type { Peer, ReplyFn } from '../transport/peer.js';
import { PeerFeature, packMany, unpackMany } from '../transport/wire.js';
import { type EntryOptions, PeerMethod } from '../types.js';
import type { WriteRounds } from '../write-rounds.js';
import { Pace } from './pace.js';
import type { Placement, RevisionAssigner } from './revision-assigner.js';
import { PlacementWindow } from './window.js';

export interface Pending {
  readonly request: number;
  readonly data: Uint8Array;
  readonly deadlineMs: number;
  /** Term it was placed in; 0 while it waits for a leader. */
  term: number;
  /** The one term in which it may be placed, by this node as leader; 0: any. */
  readonly onlyInTerm: number;
  readonly onAppended: (() => void) | undefined;
  readonly resolve: (result: ApplyResult) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Stands for the term of what the leader proposes for a node that holds no replica: the void rule, which goes by the log here,
 * says nothing of it.
 */
const ELSEWHERE = Number.MAX_SAFE_INTEGER;

/** Forwarded commands of one call. */
const FORWARD_BYTES_MAX = 1024 * 1024;

export class Proposals {
  readonly #self: NodeId;
  readonly #pending = new PassingMap<number, Pending>();
  #unplaced: Pending[] = [];
  /** Writes of clients that wait until others are answered, in order. */
  #held: Pending[] = [];
  #next: number;
  /** Some command was bound to a term: only then need batches be looked through for one. */
  #hasBound = false;
  failures = 0;

  readonly #pace: Pace;
  readonly #window: PlacementWindow;
  readonly #rounds: Pick<WriteRounds, 'took'> | undefined;

  /** `now`: monotonic ms. `rounds`: told now and then what a command has taken. */
  constructor(self: NodeId, random: Random, now: () => number, rounds?: Pick<WriteRounds, 'took'>) {
    this.#self = self;
    this.#rounds = rounds;
    this.#pace = new Pace(now);
    this.#window = new PlacementWindow(now);
    // Numbers of an earlier life of this process may still be in the log: start far away from them.
    this.#next = Math.floor(random.float() * 2 ** 52);
  }

  get size(): number {
    return this.#pending.size;
  }

  /** Rejects with tooManyRequests when limits.proposalsPendingMax wait already, and with overloaded when it would be too late for a write. */
  add(
    kind: CommandKind,
    payload: Uint8Array,
    deadlineMs: number,
    onlyInTerm = 0,
    { revision = 0, fence, onAppended }: EntryOptions = {},
  ): Promise<ApplyResult> {
    const { size } = this;
    if (size >= limits.proposalsPendingMax) return Promise.reject(errors.tooManyRequests());
    const mayWait = isBulkKind(kind);
    if (mayWait && size >= limits.proposalsQueueMin) {
      const afterMs = this.#pace.refuses(size, deadlineMs);
      if (afterMs !== undefined) return Promise.reject(errors.overloaded(afterMs));
    }
    const request = this.#next++;
    if (onlyInTerm !== 0) this.#hasBound = true;
    return new Promise((resolve, reject) => {
      const plain = encodeCommand(kind, this.#self, request, payload, fence);
      const data = revision > 0 ? stamp(plain, revision) : plain;
      const pending: Pending = { request, data, deadlineMs, term: 0, onlyInTerm, onAppended, resolve, reject };
      const isHeld = mayWait && (this.#held.length > 0 || this.#room <= 0);
      this.#pending.set(request, pending);
      (isHeld ? this.#held : this.#unplaced).push(pending);
    });
  }

  /** That may be placed now. */
  get hasUnplaced(): boolean {
    return this.#unplaced.length > 0 || (this.#held.length > 0 && this.#room > 0);
  }

  /** All that is to be placed are writes of clients. */
  get mayWait(): boolean {
    return this.#unplaced.every(({ data }) => isBulk(data));
  }

  /** How many more of clients' writes may be placed. */
  get #room(): number {
    return Math.floor(this.#window.size(this.#pace.perMs)) - (this.size - this.#held.length);
  }

  /**
   * Takes what waits to be placed; the caller places it or gives it back. `leadsTerm`: the term in
   * which this node leads, 0 when it does not; what may only be placed in another fails.
   */
  takeUnplaced(leadsTerm: number): Pending[] {
    const taken = this.#unplaced;
    this.#unplaced = [];
    if (this.#held.length > 0) taken.push(...this.#held.splice(0, Math.max(0, this.#room)));
    if (!this.#hasBound) return taken;
    const late = (p: Pending): boolean => p.onlyInTerm !== 0 && p.onlyInTerm !== leadsTerm;
    this.#fail(taken.filter(late), errors.leaderChanged);
    return taken.filter((p) => !late(p));
  }

  /** Marks `batch` as placed in `term`. */
  placed(batch: readonly Pending[], term: number): void {
    for (const pending of batch) pending.term = term;
    const [first] = batch;
    if (first !== undefined) this.#window.placed(first.request, (request) => !this.#pending.has(request));
  }

  /** `batch` is in the log of this node, which leads in `term`. */
  appended(batch: readonly Pending[], term: number): void {
    this.placed(batch, term);
    if (this.#hasBound) for (const pending of batch) pending.onAppended?.();
  }

  /**
   * The attempt to place `batch` in `term` (0: it was not even placed) was refused and is certain not to be applied: it
   * waits for a leader again. A refusal may come late: what is void and was placed again since is left alone, else it
   * would be applied twice.
   */
  refused(batch: readonly Pending[], term: number): void {
    this.#pace.restart();
    for (const pending of batch) {
      if (!this.#pending.has(pending.request) || pending.term !== term) continue;
      pending.term = 0;
      this.#unplaced.push(pending);
    }
  }

  /** The attempt to place `batch` in `term` was refused, and another one would be no better. As for `refused`. */
  failed(batch: readonly Pending[], term: number, error: () => RpcError): void {
    this.#fail(
      batch.filter((pending) => pending.term === term),
      error,
    );
  }

  #fail(batch: readonly Pending[], error: () => RpcError): void {
    for (const pending of batch) {
      if (!this.#pending.delete(pending.request)) continue;
      this.failures++;
      pending.reject(error());
    }
  }

  /** The command is applied, here or where the leader has proposed it for this node. */
  answered(request: number, result: ApplyResult): void {
    const pending = this.#pending.get(request);
    if (pending === undefined) return;
    // I11: it came behind the entry from which on the sequencer numbers, and has changed nothing.
    if (errors.unnumbered.is(result.error)) return this.refused([pending], pending.term);
    this.#pending.delete(request);
    this.#pace.answered(this.size);
    const tookMs = this.#window.answered(request);
    if (tookMs !== undefined) this.#rounds?.took(tookMs);
    pending.resolve(result);
  }

  /** This node has applied the first entries of `term`: the void rule. */
  termApplied(term: number): void {
    this.#pace.restart();
    this.#window.restart();
    for (const pending of this.#pending.values()) {
      if (pending.term === 0 || pending.term >= term) continue;
      pending.term = 0;
      this.#unplaced.push(pending);
    }
  }

  /**
   * A snapshot has replaced the state: what was placed may have been applied in it, or may never be.
   * The void rule can not tell, since this node has not seen the entries. The callers are told so.
   */
  superseded(error: () => RpcError): void {
    this.#fail(
      this.#pending.values().filter((p) => p.term !== 0 && p.term !== ELSEWHERE),
      error,
    );
  }

  expire(nowMs: number, error: () => RpcError): void {
    let expired = false;
    for (const pending of this.#pending.values()) {
      if (pending.deadlineMs > nowMs) continue;
      this.#pending.delete(pending.request);
      this.failures++;
      expired = true;
      pending.reject(error());
    }
    if (!expired) return;
    const waits = (p: Pending): boolean => this.#pending.has(p.request);
    this.#unplaced = this.#unplaced.filter(waits);
    this.#held = this.#held.filter(waits);
  }

  close(): void {
    this.#fail(this.#pending.values(), errors.stopped);
    this.#unplaced = [];
    this.#held = [];
  }
}

export interface ProposerHost {
  readonly group: number;
  readonly raft: RaftCore;
  readonly proposals: Proposals;
  readonly leader: LeaderClient;
  /** Undefined: the state machine gives writes their revisions, for good. */
  readonly assigner: RevisionAssigner | undefined;
  /** It may do so for the time being. */
  readonly store: Pick<MvccStore, 'routing'>;
  readonly rounds: Pick<WriteRounds, 'admits'>;
  /** This node holds a replica that takes part. */
  isHere(): boolean;
  /** Monotonic ms. */
  now(): number;
  append(term: number, data: readonly Uint8Array[]): ProposeResult;
  schedule(): void;
  retryLater(): void;
}

/** Places what waits: in the log here, where this node leads, or with the leader. */
export class Proposer {
  readonly #host: ProposerHost;

  constructor(host: ProposerHost) {
    this.#host = host;
  }

  place(): void {
    const { raft, proposals, leader } = this.#host;
    if (raft.role === 'leader') return this.#placeHere(raft.term);
    if (this.#waitsForRound()) return;
    if (!this.#host.isHere()) {
      const batch = proposals.takeUnplaced(0);
      proposals.placed(batch, ELSEWHERE);
      return this.#submitAll(batch);
    }
    const { followed: peer } = leader;
    if (peer === undefined) return; // placed when a leader is known
    // Apart from each other: the leader takes a call whole, or refuses it.
    for (const part of this.#sorted(proposals.takeUnplaced(0))) {
      for (const batch of splitBySize(part)) this.#forward(peer, batch);
    }
  }

  /** Where one partition numbers its writes itself they pass few messages, and come together without that. */
  #waitsForRound(): boolean {
    const { proposals, rounds, leader, schedule } = this.#host;
    if (this.#assigner === undefined || !proposals.mayWait) return false;
    return !rounds.admits(schedule, leader.peer?.liveness.busy);
  }

  #placeHere(term: number): void {
    const { proposals, append } = this.#host;
    const [writes, others] = this.#sorted(proposals.takeUnplaced(term));
    if (writes.length > 0) this.#assign(writes, term);
    if (others.length === 0) return;
    const outcome = append(
      term,
      others.map((p) => p.data),
    );
    if (outcome.ok) proposals.appended(others, term);
    else if (outcome.reason === 'uncommittedFull') proposals.failed(others, 0, errors.tooManyRequests);
    else this.#putBack(others, 0);
  }

  get #assigner(): RevisionAssigner | undefined {
    return this.#host.store.routing.numbersItself ? undefined : this.#host.assigner;
  }

  /** What takes a revision from the sequencer, and what does not. */
  #sorted(batch: Pending[]): readonly [writes: Pending[], others: Pending[]] {
    if (this.#assigner === undefined) return [[], batch];
    return [batch.filter((p) => takesRevision(p.data)), batch.filter((p) => !takesRevision(p.data))];
  }

  /** It can only get into the log of this term, and so counts as placed there from now on. */
  #assign(batch: Pending[], term: number): void {
    const { proposals } = this.#host;
    const assigner = this.#assigner;
    proposals.placed(batch, term);
    const data = batch.map((p) => p.data);
    assigner?.lead(term);
    assigner?.add(data, (placement) => {
      if (placement === 'full') proposals.failed(batch, term, errors.tooManyRequests);
      else if (placement === 'refused') this.#putBack(batch, term);
    });
  }

  #forward(peer: Peer, batch: Pending[]): void {
    const { group, raft, proposals } = this.#host;
    const { term } = raft;
    proposals.placed(batch, term);
    peer.call(group, PeerMethod.propose, term, packMany(batch.map((p) => p.data)), (error) => {
      // A lost connection leaves the outcome open: the void rule settles it.
      if (error === undefined || errors.connectionLost.is(error)) return;
      if (error.code === Code.resourceExhausted) proposals.failed(batch, term, errors.tooManyRequests);
      else this.#putBack(batch, term);
      this.#goOn();
    });
  }

  /** Writes are over that others have waited for, and nothing was applied here that would tell. */
  #goOn(): void {
    if (this.#host.proposals.hasUnplaced) this.#host.schedule();
  }

  /** There is no replica here: the leader proposes the commands for this node, and tells what came of them. */
  #submitAll(all: Pending[]): void {
    const { peer } = this.#host.leader;
    if (all.length === 0) return;
    if (peer === undefined) return this.#putBack(all, ELSEWHERE);
    const isTogether = peer.has(PeerFeature.submitMany);
    // Apart from each other: writes may have to wait for a transaction, and others do not wait with them.
    for (const part of this.#sorted(all)) {
      for (const batch of splitBySize(part, isTogether ? FORWARD_BYTES_MAX : 0)) this.#submit(peer, batch);
    }
  }

  #submit(peer: Peer, batch: readonly Pending[]): void {
    const { group, leader, proposals, now } = this.#host;
    const nowMs = now();
    const commands = batch.map(({ data, deadlineMs }) => {
      const { kind, payload, fence = 0 } = decodeCommand(data);
      return { kind, payload, fence, waitMs: Math.max(1, Math.floor(deadlineMs - nowMs)) };
    });
    const [method, body] = submitted(commands);
    // Whether it happened can not be found out from here.
    const open = (pending: Pending, error: RpcError): void => {
      const why = (): RpcError => (errors.connectionLost.is(error) ? errors.timeoutConnectionLost() : error);
      proposals.failed([pending], ELSEWHERE, why);
    };
    peer.call(group, method, 0, body, (error, answer) => {
      if (errors.notLeaderOfTerm.is(error)) {
        leader.refused(answer);
        return this.#putBack(batch, ELSEWHERE);
      }
      if (error !== undefined) for (const pending of batch) open(pending, error);
      else {
        outcomesOf(answer, batch.length).forEach((outcome, i) => {
          const pending = batch[i] as Pending;
          if (outcome instanceof RpcError) open(pending, outcome);
          else proposals.answered(pending.request, outcome);
        });
      }
      this.#goOn();
    });
  }

  #putBack(batch: readonly Pending[], term: number): void {
    this.#host.proposals.refused(batch, term);
    this.#host.retryLater();
  }

  /** Commands that another node has forwarded to this one, as the leader of a term. */
  serve(call: PeerCall, reply: ReplyFn): void {
    const { raft, append } = this.#host;
    const assigner = this.#assigner;
    const { term } = raft;
    if (raft.role !== 'leader' || term !== call.term) return reply(errors.notLeaderOfTerm());
    const answer = (placement: Placement, why: string = placement): void => {
      if (placement === 'placed') reply(undefined);
      else reply(new RpcError(placement === 'full' ? Code.resourceExhausted : Code.aborted, why));
    };
    const data = unpackMany(call.body);
    if (assigner !== undefined && data.some(takesRevision)) {
      // Who has sent them has not heard yet that revisions come from the sequencer.
      if (!data.every(takesRevision)) return reply(errors.notLeaderOfTerm());
      assigner.lead(term);
      assigner.add(data, answer);
      return;
    }
    const outcome = append(term, data);
    if (outcome.ok) answer('placed');
    else answer(outcome.reason === 'uncommittedFull' ? 'full' : 'refused', outcome.reason);
  }
}

/** Parts of a batch that fit into one call each; 0: every command has its own. */
function* splitBySize(batch: Pending[], bytesMax = FORWARD_BYTES_MAX): Iterable<Pending[]> {
  let part: Pending[] = [];
  let bytes = 0;
  for (const pending of batch) {
    if (bytes > 0 && bytes + pending.data.length > bytesMax) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(pending);
    bytes += pending.data.length;
  }
  if (part.length > 0) yield part;
}
