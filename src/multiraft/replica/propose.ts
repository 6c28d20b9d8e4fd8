// Gets pending commands into the log: appends them if this node is the leader, and otherwise sends them to the leader.
// proposals.ts says when a command may be placed again.

import type { PeerCall } from '../../../proto/gen/peer.js';
import { Code, errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { decodeCommand, isCommand, takesRevision } from '../../mvcc/format/command.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { ProposeResult, RaftCore } from '../../raft/raft-types.js';
import type { Wait } from '../../rpc/call-record.js';
import { PeerMethod } from '../group-handle.js';
import { outcomesOf, submitted } from '../remote/submit.js';
import { tracesOfCommands } from '../timing/peer-spans.js';
import type { WriteSpans } from '../timing/write-spans.js';
import type { LeaderClient } from '../transport/leader-client.js';
import type { Peer, PeerResponseFn, ReplyFn } from '../transport/peer.js';
import { packMany, unpackMany } from '../transport/wire.js';
import type { WriteRounds } from '../write-rounds.js';
import { ELSEWHERE, type Pending, type Proposals } from './proposals.js';
import type { Placement, RevisionAssigner } from './revision-assigner.js';

export interface ProposerHost {
  readonly group: number;
  readonly raft: RaftCore;
  readonly proposals: Proposals;
  readonly leader: LeaderClient;
  /** Undefined if the state machine always assigns revisions itself. */
  readonly assigner: RevisionAssigner | undefined;
  /** Its routing state says whether the state machine currently assigns revisions itself. */
  readonly store: Pick<MvccStore, 'routing' | 'standby'>;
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
    const { store, assigner } = this.#host;
    // A standby assigns no revisions. It refuses a write when it applies it.
    return store.routing.numbersItself || store.standby.isReadOnly ? undefined : assigner;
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
    // Send writes and other commands separately: writes may wait for a transaction, and must not delay the others.
    for (const part of this.#splitByKind(all)) {
      for (const batch of splitBySize(part, limits.appendBytesMax)) this.#submit(peer, batch);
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
    if (data.length === 0 || !data.every(isCommand)) throw errors.malformedPeerCommand();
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
function* splitBySize(batch: Pending[], bytesMax = limits.appendBytesMax): Iterable<Pending[]> {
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
