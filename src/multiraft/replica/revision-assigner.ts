// Assigns revisions to a group's writes at its leader. Each write gets a revision from the sequencer, and writes are
// appended in revision order (rules B1 to B3 of docs/design/rules.md).

import { limits } from '../../limits.js';
import { isBulk, stamp } from '../../mvcc/format/command.js';
import type { ProposeResult } from '../../raft/raft-types.js';
import type { TraceContext } from '../../rpc/tracer.js';
import type { Timer } from '../../runtime/ports.js';
import type { WriteSpans } from '../timing/write-spans.js';
import type { WriteRounds } from '../write-rounds.js';

/** Reserves `count` consecutive revisions and resolves to the first. May reject, or never settle. */
export type RequestRevisions = (count: number, traces?: readonly TraceContext[]) => Promise<number>;

/**
 * `placed`: the commands are in the leader's log. `refused`: they are definitely in no log. `full`: the same, and an
 * immediate retry would not help.
 */
export type Placement = 'placed' | 'refused' | 'full';

export interface RevisionAssignerHost {
  readonly ask: RequestRevisions;
  /** Appends as the leader of `term`, and refuses in any other term. */
  append(term: number, data: readonly Uint8Array[]): ProposeResult;
  after(ms: number, fn: () => void): Timer;
  /** The newest revision applied locally. It matters if the group assigned its own revisions until recently. */
  applied?(): number;
  /** Returns the command to append in place of `command`; see placed-writes.ts. */
  screen?(command: Uint8Array): Uint8Array;
  /** Delays client writes to batch them across partitions. If undefined, revisions are requested without delay. */
  readonly rounds?: Pick<WriteRounds, 'admits'>;
  readonly spans?: Pick<WriteSpans, 'sequencing'> | undefined;
}

interface Item {
  readonly commands: readonly Uint8Array[];
  readonly done: (placement: Placement) => void;
}

/**
 * A request for revisions, identified by the object itself. A response to any request but the current one is dropped
 * (B2).
 */
interface RevisionRequest {
  readonly items: readonly Item[];
  timer: Timer;
  /** The time until the response or the timeout, in whole intervals of `revisionRetryMs`. */
  waitedMs: number;
  hasFailed: boolean;
  /** Listeners that get the index of the request's last entry once it is appended, or 0 if the request is abandoned. */
  readonly settled: ((index: number) => void)[];
}

export class RevisionAssigner {
  readonly #host: RevisionAssignerHost;
  #term = 0;
  /** True once the term's no-op entry is applied. From then on `#highest` covers the whole log, including its tail. */
  #open = false;
  /** Invariant while open: no entry in this log has a higher revision (B3). */
  #highest = 0;
  #queue: Item[] = [];
  #queuedBytes = 0;
  /**
   * Whether the queue skips the batching delay, because it holds commands other than client writes or writes that have
   * already waited.
   */
  #isUrgent = false;
  #inFlight: RevisionRequest | undefined;
  /**
   * Extends the timeout of a request while responses are slow. With a fixed timeout, every response of a distant
   * sequencer would be dropped. Only a response raises it, so a lost sequencer does not make reads wait longer.
   */
  #extraWaitMs = 0;
  /**
   * True while a cross-partition transaction locks the partition: no revisions are requested and new writes are queued
   * (E2, E4).
   */
  #held = false;
  /** The callback of `hold`, while it waits for a request that is still in flight. */
  #onHeld: (() => void) | undefined;

  constructor(host: RevisionAssignerHost) {
    this.#host = host;
  }

  get size(): number {
    return this.#queue.length;
  }

  /** Whether a request for revisions is in flight, so writes are about to be appended. */
  get hasRequestInFlight(): boolean {
    return this.#inFlight !== undefined;
  }

  /** Sets the term in which this node leads, or 0 if it does not. Writes left from another term are refused. */
  lead(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#open = false;
    this.#held = false;
    this.#onHeld = undefined;
    this.refuseAll();
  }

  /** Refuses the writes that have no revision yet. After a demotion, they would wait for the next promotion. */
  refuseAll(): void {
    const abandoned = this.#abandonRequest();
    const left = [...abandoned, ...this.#queue];
    this.#queue = [];
    this.#queuedBytes = 0;
    for (const item of left) item.done('refused');
    this.#pumpOrPause();
  }

  /**
   * Starts assigning once the term's no-op entry is applied. `highest` is the highest revision in the log. With `held`,
   * writes start paused, because the log contains a prepared, unfinished transaction.
   */
  open(term: number, highest: number, held = false): void {
    if (this.#open || term !== this.#term) return;
    this.#open = true;
    this.#highest = highest;
    this.#held = held;
    this.#pump();
  }

  /**
   * Pauses this term's writes. Calls `fn` once no request is in flight, when earlier writes are either appended or
   * queued. Never calls it if the leadership ends first.
   */
  hold(term: number, fn: () => void): void {
    if (term !== this.#term) return;
    this.#held = true;
    if (this.#inFlight === undefined) fn();
    else this.#onHeld = fn;
  }

  /**
   * Resumes the writes that `hold` paused. `revision` is that of the entry appended during the pause, or 0 if there was
   * none.
   */
  release(term: number, revision: number): void {
    if (term !== this.#term) return;
    this.#held = false;
    this.#highest = Math.max(this.#highest, revision);
    this.#pump();
  }

  #pumpOrPause(): void {
    const quiet = this.#onHeld;
    this.#onHeld = undefined;
    if (quiet !== undefined) quiet();
    else this.#pumpInRound();
  }

  /** Queues `commands`. Either all of them are appended together in this term, or none is. */
  add(commands: readonly Uint8Array[], done: (placement: Placement) => void): void {
    if (this.#term === 0) return done('refused');
    if (this.#queuedBytes > limits.uncommittedBytesMax) return done('full');
    this.#queue.push({ commands, done });
    for (const command of commands) this.#queuedBytes += command.length;
    this.#isUrgent ||= !commands.every(isBulk);
    this.#pumpInRound();
  }

  /**
   * B4.2b: calls `fn` when the request in flight is appended (with the index of its last entry) or abandoned (with 0).
   * Returns false if no request is in flight.
   */
  whenSettled(fn: (index: number) => void): boolean {
    if (this.#inFlight === undefined) return false;
    this.#inFlight.settled.push(fn);
    return true;
  }

  /** B1: revisions are requested only for writes that are already queued. B2: one request at a time. */
  get #canRequest(): boolean {
    return this.#open && !this.#held && this.#inFlight === undefined && this.#queue.length > 0;
  }

  /**
   * Requests revisions with the node's next batch of writes, or at once if urgent. After a transaction `#pump` is used
   * instead, or later transactions could keep locking the partition first.
   */
  readonly #pumpInRound = (): void => {
    if (this.#canRequest && (this.#isUrgent || this.#host.rounds?.admits(this.#pumpInRound) !== false)) this.#pump();
  };

  #pump(): void {
    if (!this.#canRequest) return;
    const items = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#isUrgent = false;
    const timer = this.#host.after(limits.revisionRetryMs, () => this.#onTimer(request));
    const request: RevisionRequest = { items, timer, waitedMs: 0, hasFailed: false, settled: [] };
    this.#inFlight = request;
    const count = items.reduce((sum, item) => sum + item.commands.length, 0);
    const traces = this.#host.spans?.sequencing(items.flatMap((item) => item.commands));
    this.#host.ask(count, traces).then(
      (first) => {
        this.#adaptTimeout(request);
        this.#onResponse(request, first);
      },
      () => {
        request.hasFailed = true; // The timer retries; without a sequencer there is no hurry.
      },
    );
  }

  #onTimer(request: RevisionRequest): void {
    request.waitedMs += limits.revisionRetryMs;
    if (request.hasFailed || request.waitedMs > this.#extraWaitMs) return this.#retry(request);
    request.timer = this.#host.after(limits.revisionRetryMs, () => this.#onTimer(request));
  }

  /** Allows for twice the time of this response, because a request may first wait for that of another group. */
  #adaptTimeout(request: RevisionRequest): void {
    const decayMs = this.#inFlight === request ? limits.revisionRetryMs : 0;
    const waitedMs = Math.min(request.waitedMs, limits.leaderCallTimeoutMs);
    this.#extraWaitMs = Math.max(2 * waitedMs, this.#extraWaitMs - decayMs);
  }

  /** B5: abandons the request and requeues its writes, so that reads waiting for it can proceed without a sequencer. */
  #retry(request: RevisionRequest): void {
    if (this.#inFlight !== request) return;
    this.#requeue(this.#abandonRequest());
    this.#isUrgent = true;
    this.#pumpOrPause();
  }

  #requeue(items: readonly Item[]): void {
    this.#queue = [...items, ...this.#queue];
    for (const item of items) for (const command of item.commands) this.#queuedBytes += command.length;
  }

  #abandonRequest(): readonly Item[] {
    const request = this.#inFlight;
    if (request === undefined) return [];
    this.#inFlight = undefined;
    request.timer.cancel();
    for (const settled of request.settled) settled(0);
    return request.items;
  }

  #onResponse(request: RevisionRequest, first: number): void {
    if (this.#inFlight !== request) return;
    // B3: the log already has a revision this high. Discard these revisions and request new ones.
    if (first <= Math.max(this.#highest, this.#host.applied?.() ?? 0)) return this.#retry(request);
    this.#inFlight = undefined;
    request.timer.cancel();
    let next = first;
    const numbered = (command: Uint8Array): Uint8Array => stamp(this.#host.screen?.(command) ?? command, next++);
    const data = request.items.flatMap((item) => item.commands.map(numbered));
    const outcome = this.#host.append(this.#term, data);
    if (outcome.ok) this.#highest = next - 1;
    const index = outcome.ok ? outcome.firstIndex + data.length - 1 : 0;
    for (const settled of request.settled) settled(index);
    const placement = outcome.ok ? 'placed' : outcome.reason === 'uncommittedFull' ? 'full' : 'refused';
    for (const item of request.items) item.done(placement);
    this.#pumpOrPause();
  }
}
