// Tracks the commands that this node has proposed, and returns their results to the callers.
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

import { errors, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { encodeCommand, isBulk, stamp } from '../../mvcc/format/command.js';
import { isBulkKind } from '../../mvcc/format/command-table.js';
import type { ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import { PassingMap } from '../../passing-map.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Wait } from '../../rpc/call-record.js';
import type { TraceContext } from '../../rpc/tracer.js';
import type { Random } from '../../runtime/ports.js';
import type { EntryOptions } from '../group-handle.js';
import type { WriteRounds } from '../write-rounds.js';
import { Pace } from './pace.js';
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
export const ELSEWHERE = Number.MAX_SAFE_INTEGER;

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
