// Keeps the positions of idle watches current. A watch that resumed from its last event would otherwise fail after a
// compaction, although it has missed nothing.
//
// In etcd before 3.4.25 and 3.5.8, the response to a progress request can overtake events. Its revision therefore counts
// only when a later response arrives, and no event at or below it has arrived for half an interval.

import type { WatchResponse } from '../../../proto/gen/rpc.js';
import type { ClientEnvironment, ClientTimer } from '../base/environment.js';

/** The watches with an ID below `idLimit` have received all their events up to `revision`. */
export interface Position {
  readonly revision: number;
  readonly idLimit: number;
}

export interface ProgressHandlers {
  /** Sends a progress request. */
  request(): void;
  /** Called when a request has had no response for a whole interval. */
  overdue(): void;
}

/** The progress of one watch stream. */
export class Progress {
  readonly #environment: ClientEnvironment;
  readonly #intervalMs: number;
  readonly #handlers: ProgressHandlers;
  #timer: ClientTimer | undefined;
  #candidate: (Position & { sinceMs: number }) | undefined;
  #revision = 0;
  /** Whether the last periodic request has no response yet. */
  #isAwaited = false;
  /** When the application made its last request. Undefined once that has certainly had its response. */
  #wanted: 'in this interval' | 'earlier' | undefined;

  /** With an `intervalMs` of 0, it sends no requests of its own. */
  constructor(environment: ClientEnvironment, intervalMs: number, handlers: ProgressHandlers) {
    this.#environment = environment;
    this.#intervalMs = intervalMs;
    this.#handlers = handlers;
    if (intervalMs > 0) this.#schedule();
  }

  /** Whether the application may be waiting for a response. Responses to the periodic requests are hidden from it. */
  get isWanted(): boolean {
    return this.#wanted !== undefined || this.#timer === undefined;
  }

  /** The highest revision of any response. */
  get revision(): number {
    return this.#revision;
  }

  /** Sends a request of the application. */
  request(): void {
    this.#wanted = 'in this interval';
    this.#handlers.request();
  }

  #schedule(): void {
    // The check is deferred, so that a process that was paused first reads the responses that have arrived.
    const timer = this.#environment.after(this.#intervalMs, () =>
      this.#environment.defer(() => {
        if (this.#timer === timer) this.#tick();
      }),
    );
    this.#timer = timer;
  }

  #tick(): void {
    this.#schedule();
    if (this.#wanted === 'in this interval') this.#wanted = 'earlier';
    else if (!this.#isAwaited) this.#wanted = undefined;
    if (this.#isAwaited) this.#handlers.overdue();
    this.#isAwaited = true;
    this.#handlers.request();
  }

  /** Call this with every response for a single watch. */
  received({ header, watchId, events }: WatchResponse): void {
    this.#revision = Math.max(this.#revision, header?.revision ?? 0);
    const candidate = this.#candidate;
    const first = events[0]?.kv?.modRevision;
    if (candidate !== undefined && first !== undefined && first <= candidate.revision && watchId < candidate.idLimit)
      candidate.sinceMs = this.#environment.nowMs();
  }

  /** Call this with each response to a progress request. Returns an earlier position if that can now be trusted. */
  responded(position: Position): Position | undefined {
    this.#revision = Math.max(this.#revision, position.revision);
    this.#isAwaited = false;
    if (this.#timer === undefined) return undefined;
    const [candidate, nowMs] = [this.#candidate, this.#environment.nowMs()];
    if (candidate !== undefined && nowMs - candidate.sinceMs < this.#intervalMs / 2) return undefined;
    this.#candidate = { ...position, sinceMs: nowMs };
    return candidate;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
