// Gets commands into the group's log and returns their results to the callers.
//
// A command is *placed* in a term when this node appends it as that term's leader, or sends it to that term's leader.
//
// The void rule: once this node has applied an entry of a later term, a command that was placed in an earlier term and
// is not yet applied never will be. The later leader's log held every entry of earlier terms that can ever commit, and
// only the leader of the original term accepts the command (requests carry the term). Such a command is placed again,
// so a leader change delays the caller but causes no error, and no command is applied twice.
//
// The rule requires this node to apply the log itself. If a snapshot replaces entries, the outcome of placed commands
// is unknown.

import type { PeerCall } from '../../../proto/gen/peer.js';
import { Code, errors, RpcError } from '../../errors.js';
import { features, isEnabled } from '../../features.js';
import { limits } from '../../limits.js';
import { decodeCommand, encodeCommand, isBulk, stamp, takesRevision } from '../../mvcc/format/command.js';
import { isBulkKind } from '../../mvcc/format/command-table.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import { PassingMap } from '../../passing-map.js';
import type { NodeId, ProposeResult, RaftCore } from '../../raft/raft-types.js';
import type { Wait } from '../../rpc/call-record.js';
import type { TraceContext } from '../../rpc/tracer.js';
import type { Random } from '../../runtime/ports.js';
import { type EntryOptions, PeerMethod } from '../group-handle.js';
import { outcomesOf, submitted } from '../remote/submit.js';
import { tracesOfCommands } from '../timing/peer-spans.js';
import type { WriteSpans } from '../timing/write-spans.js';
import type { LeaderClient } from '../transport/leader-client.js';
import type { Peer, PeerResponseFn, ReplyFn } from '../transport/peer.js';
import { packMany, unpackMany } from '../transport/wire.js';
import type { WriteRounds } from '../write-rounds.js';
import { Pace } from './pace.js';
import type { Placement, RevisionAssigner } from './revision-assigner.js';
import { PlacementWindow } from './window.js';

export interface Pending {
  readonly request: number;
  readonly data: Uint8Array;
  readonly deadlineMs: number;
  /** The term in which the command was appended or sent to the leader; 0 while it waits for a leader. */
  term: number;
  /** If not 0, the command may be appended only in this term, and only by this node as leader. */
  readonly onlyInTerm: number;
  readonly onAppended: (() => void) | undefined;
  /** Set if a client's request on this node waits for the command. */
  readonly wait: Wait | undefined;
  readonly trace: TraceContext | undefined;
  readonly resolve: (result: ApplyResult) => void;
  readonly reject: (error: Error) => void;
}

/**
 * The placeholder term of commands that the leader proposes for a node without a replica. They are never resent after a
 * term change, because only a local log can show that they were not applied.
 */
const ELSEWHERE = Number.MAX_SAFE_INTEGER;

export class Proposals {
  readonly #self: NodeId;
  readonly #pending = new PassingMap<number, Pending>();
  #unplaced: Pending[] = [];
  /** Client writes, in order, that are held back until earlier ones complete. */
  #held: Pending[] = [];
  #next: number;
  /** Whether any command has had `onlyInTerm`. Until then batches need not be searched for such commands. */
  #hasBound = false;
  failures = 0;

  readonly #pace: Pace;
  readonly #window: PlacementWindow;
  readonly #rounds: Pick<WriteRounds, 'took'> | undefined;

  /** `now` returns monotonic ms. `rounds` receives samples of command latency. */
  constructor(self: NodeId, random: Random, now: () => number, rounds?: Pick<WriteRounds, 'took'>) {
    this.#self = self;
    this.#rounds = rounds;
    this.#pace = new Pace(now);
    this.#window = new PlacementWindow(now);
    // Request IDs from before a restart may still be in the log, so start at a random offset.
    this.#next = Math.floor(random.float() * 2 ** 52);
  }

  get size(): number {
    return this.#pending.size;
  }

  /**
   * Rejects with tooManyRequests if limits.proposalsPendingMax commands are pending, and with overloaded if a write
   * would miss its deadline.
   */
  add(
    kind: CommandKind,
    payload: Uint8Array,
    deadlineMs: number,
    onlyInTerm = 0,
    { revision = 0, fence, onAppended, trace: given }: EntryOptions = {},
    wait?: Wait,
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
      const trace = given ?? wait?.trace;
      const pending: Pending = {
        request,
        data,
        deadlineMs,
        term: 0,
        onlyInTerm,
        onAppended,
        wait,
        trace,
        resolve,
        reject,
      };
      const isHeld = mayWait && (this.#held.length > 0 || this.#freeSlots <= 0);
      this.#pending.set(request, pending);
      (isHeld ? this.#held : this.#unplaced).push(pending);
    });
  }

  /** Whether any command is ready to be appended or sent to the leader. */
  get hasUnplaced(): boolean {
    return this.#unplaced.length > 0 || (this.#held.length > 0 && this.#freeSlots > 0);
  }

  /** Whether all commands that are ready to be sent are client writes, which may be delayed for batching. */
  get mayWait(): boolean {
    return this.#unplaced.every(({ data }) => isBulk(data));
  }

  /** How many more client writes may be in flight. */
  get #freeSlots(): number {
    return Math.floor(this.#window.size(this.#pace.perMs)) - (this.size - this.#held.length);
  }

  /**
   * Takes the commands that are ready to be appended or sent to the leader; the caller must do that or requeue them.
   * `leadsTerm` is the term in which this node leads, or 0. Commands restricted to another term fail.
   */
  takeUnplaced(leadsTerm: number): Pending[] {
    const taken = this.#unplaced;
    this.#unplaced = [];
    if (this.#held.length > 0) taken.push(...this.#held.splice(0, Math.max(0, this.#freeSlots)));
    if (!this.#hasBound) return taken;
    const late = (p: Pending): boolean => p.onlyInTerm !== 0 && p.onlyInTerm !== leadsTerm;
    this.#fail(taken.filter(late), errors.leaderChanged);
    return taken.filter((p) => !late(p));
  }

  /** Marks `batch` as handed to the leader of `term`, which may be this node. */
  placed(batch: readonly Pending[], term: number): void {
    for (const pending of batch) pending.term = term;
    const [first] = batch;
    if (first !== undefined) this.#window.placed(first.request, (request) => !this.#pending.has(request));
  }

  /** Records that this node, as leader of `term`, has appended `batch` to its log. */
  appended(batch: readonly Pending[], term: number): void {
    this.placed(batch, term);
    if (this.#hasBound) for (const pending of batch) pending.onAppended?.();
  }

  /**
   * Requeues `batch` after the leader of `term` (0 if it was never sent) definitely refused it. A refusal can arrive
   * late: commands that have been resent since are left alone, or they would be applied twice.
   */
  refused(batch: readonly Pending[], term: number): void {
    this.#pace.restart();
    for (const pending of batch) {
      if (!this.#pending.has(pending.request) || pending.term !== term) continue;
      pending.term = 0;
      this.#unplaced.push(pending);
    }
  }

  /**
   * Fails `batch` after a refusal in `term` that a retry would not fix. Like `refused`, it skips commands that have
   * been resent in another term since.
   */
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

  /** Completes a command that was applied locally, or at the leader on behalf of this node. */
  completed(request: number, result: ApplyResult): void {
    const pending = this.#pending.get(request);
    if (pending === undefined) return;
    // I11: the command had no revision but followed the entry that enabled the sequencer. It had no effect, so retry
    // it.
    if (errors.unnumbered.is(result.error)) return this.refused([pending], pending.term);
    this.#pending.delete(request);
    if (pending.wait !== undefined && pending.term !== ELSEWHERE) pending.wait.index = result.index;
    this.#pace.completed(this.size);
    const tookMs = this.#window.completed(request);
    if (tookMs !== undefined) this.#rounds?.took(tookMs);
    pending.resolve(result);
  }

  /**
   * Requeues the commands sent in earlier terms, once this node has applied an entry of `term`. If they are not applied
   * by now, they never will be.
   */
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
   * Fails the commands that may be in the log, after a snapshot replaced the state. Their outcome is unknown, because
   * this node has not seen the entries that the snapshot covers.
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
  /** Undefined if the state machine always assigns revisions itself. */
  readonly assigner: RevisionAssigner | undefined;
  /** Its routing state says whether the state machine currently assigns revisions itself. */
  readonly store: Pick<MvccStore, 'routing'>;
  readonly rounds: Pick<WriteRounds, 'admits'>;
  /** Undefined unless tracing is enabled. */
  readonly spans?: Pick<WriteSpans, 'accept'> | undefined;
  /** Whether this node holds an active replica. */
  isHere(): boolean;
  /** Monotonic ms. */
  now(): number;
  append(term: number, data: readonly Uint8Array[]): ProposeResult;
  schedule(): void;
  retryLater(): void;
}

/**
 * Gets pending commands into the log: appends them if this node is the leader, and otherwise sends them to the leader.
 */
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
    if (peer === undefined) return; // The commands are sent once a leader is known.
    // Send writes and other commands separately, because the leader accepts or refuses a request as a whole.
    for (const part of this.#splitByKind(proposals.takeUnplaced(0))) {
      for (const batch of splitBySize(part)) this.#forward(peer, batch);
    }
  }

  /**
   * Whether writes must wait for the node's next batch across partitions (see WriteRounds). A single partition that
   * assigns its own revisions batches well without that.
   */
  #waitsForRound(): boolean {
    const { proposals, rounds, leader, schedule } = this.#host;
    if (this.#assigner === undefined || !proposals.mayWait) return false;
    return !rounds.admits(schedule, leader.peer?.liveness.busy);
  }

  #placeHere(term: number): void {
    const { proposals, append } = this.#host;
    const [writes, others] = this.#splitByKind(proposals.takeUnplaced(term));
    if (writes.length > 0) this.#assign(writes, term);
    if (others.length === 0) return;
    this.#leave(others, 'log');
    const outcome = append(
      term,
      others.map((p) => p.data),
    );
    if (outcome.ok) proposals.appended(others, term);
    else if (outcome.reason === 'uncommittedFull') proposals.failed(others, 0, errors.tooManyRequests);
    else this.#requeue(others, 0);
  }

  get #assigner(): RevisionAssigner | undefined {
    return this.#host.store.routing.numbersItself ? undefined : this.#host.assigner;
  }

  /** Splits a batch into commands that need a revision from the sequencer and those that do not. */
  #splitByKind(batch: Pending[]): readonly [writes: Pending[], others: Pending[]] {
    if (this.#assigner === undefined) return [[], batch];
    return [batch.filter((p) => takesRevision(p.data)), batch.filter((p) => !takesRevision(p.data))];
  }

  /**
   * Queues writes to get revisions. They can only be appended in this term, so they count as in flight in it from now
   * on.
   */
  #assign(batch: Pending[], term: number): void {
    const { proposals } = this.#host;
    const assigner = this.#assigner;
    proposals.placed(batch, term);
    this.#leave(batch, 'sequencer');
    const data = batch.map((p) => p.data);
    assigner?.lead(term);
    assigner?.add(data, (placement) => {
      if (placement === 'full') proposals.failed(batch, term, errors.tooManyRequests);
      else if (placement === 'refused') this.#requeue(batch, term);
    });
  }

  /** Records that `batch` leaves this node's queue. */
  #leave(batch: readonly Pending[], route: Wait['route']): void {
    let nowMs: number | undefined;
    for (const { wait, trace, data } of batch) {
      if (trace !== undefined && route !== 'forward') this.#host.spans?.accept(data, trace);
      if (wait === undefined) continue;
      nowMs ??= this.#host.now();
      wait.stepMs = nowMs;
      wait.route = route;
    }
  }

  #forward(peer: Peer, batch: Pending[]): void {
    const { group, raft, proposals } = this.#host;
    const { term } = raft;
    proposals.placed(batch, term);
    this.#leave(batch, 'forward');
    const onResponse: PeerResponseFn = (error) => {
      // After a lost connection the commands stay pending. They are either applied, or resent once an entry of a later
      // term is applied.
      if (error === undefined || errors.connectionLost.is(error)) return;
      if (error.code === Code.resourceExhausted) proposals.failed(batch, term, errors.tooManyRequests);
      else this.#requeue(batch, term);
      this.#scheduleHeld();
    };
    const traces = this.#host.spans && tracesOfCommands(batch);
    peer.call(group, PeerMethod.propose, term, packMany(batch.map((p) => p.data)), onResponse, traces);
  }

  /**
   * Schedules the group if writes wait to enter the log. Needed when earlier writes ended without being applied here.
   */
  #scheduleHeld(): void {
    if (this.#host.proposals.hasUnplaced) this.#host.schedule();
  }

  /** Without a local replica, asks the leader to propose the commands and return their results. */
  #submitAll(all: Pending[]): void {
    const { peer } = this.#host.leader;
    if (all.length === 0) return;
    if (peer === undefined) return this.#requeue(all, ELSEWHERE);
    const isTogether = isEnabled(peer, features.submitMany);
    // Send writes and other commands separately: writes may wait for a transaction, and must not delay the others.
    for (const part of this.#splitByKind(all)) {
      for (const batch of splitBySize(part, isTogether ? limits.forwardBytesMax : 0)) this.#submit(peer, batch);
    }
  }

  #submit(peer: Peer, batch: readonly Pending[]): void {
    const { group, leader, proposals, now } = this.#host;
    const nowMs = now();
    this.#leave(batch, 'forward');
    const commands = batch.map(({ data, deadlineMs, trace }) => {
      const { kind, payload, fence = 0 } = decodeCommand(data);
      return { kind, payload, fence, trace, waitMs: Math.max(1, Math.floor(deadlineMs - nowMs)) };
    });
    const [method, body] = submitted(commands);
    // Without a local log this node cannot find out whether the command was applied.
    const open = (pending: Pending, error: RpcError): void => {
      const why = (): RpcError => (errors.connectionLost.is(error) ? errors.timeoutConnectionLost() : error);
      proposals.failed([pending], ELSEWHERE, why);
    };
    peer.call(group, method, 0, body, (error, response) => {
      if (errors.notLeaderOfTerm.is(error)) {
        leader.refused(response);
        return this.#requeue(batch, ELSEWHERE);
      }
      if (error !== undefined) for (const pending of batch) open(pending, error);
      else {
        outcomesOf(response, batch.length).forEach((outcome, i) => {
          const pending = batch[i] as Pending;
          if (outcome instanceof RpcError) open(pending, outcome);
          else proposals.completed(pending.request, outcome);
        });
      }
      this.#scheduleHeld();
    });
  }

  #requeue(batch: readonly Pending[], term: number): void {
    this.#host.proposals.refused(batch, term);
    this.#host.retryLater();
  }

  /** Handles commands that another node forwarded to this one as the leader of a term. */
  serve(call: PeerCall, reply: ReplyFn): void {
    const { raft, append } = this.#host;
    const assigner = this.#assigner;
    const { term } = raft;
    if (raft.role !== 'leader' || term !== call.term) return reply(errors.notLeaderOfTerm());
    const settle = (placement: Placement, why: string = placement): void => {
      if (placement === 'placed') reply(undefined);
      else reply(errors.proposalRejected(placement === 'full', why));
    };
    const data = unpackMany(call.body);
    for (const trace of call.traces) {
      const command = data[trace.position];
      if (command !== undefined) this.#host.spans?.accept(command, trace);
    }
    if (assigner !== undefined && data.some(takesRevision)) {
      // A mixed batch means that the sender does not know yet that revisions come from the sequencer.
      if (!data.every(takesRevision)) return reply(errors.notLeaderOfTerm());
      assigner.lead(term);
      assigner.add(data, settle);
      return;
    }
    const outcome = append(term, data);
    if (outcome.ok) settle('placed');
    else settle(outcome.reason === 'uncommittedFull' ? 'full' : 'refused', outcome.reason);
  }
}

/** Splits a batch into parts that each fit in one request. With `bytesMax` 0, every command gets its own. */
function* splitBySize(batch: Pending[], bytesMax = limits.forwardBytesMax): Iterable<Pending[]> {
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
