// Bounds the work that clients cause in one event-loop tick. Timers, peers and keep-alives have no budget, so they wait
// for one short tick at most. docs/design/limits.md explains the design.

import { limits } from '../limits.js';
import type { Timers } from './ports.js';

export type TickTimers = Pick<Timers, 'defer' | 'monotonicMs'>;

interface QueueHost {
  readonly timers: TickTimers;
  /** While this is true, all new tasks are queued. */
  isAccepting(): boolean;
  /** Requests a call of `renew` at the end of the tick. */
  used(): void;
}

interface Allowance {
  ms(): number;
  tasks(): number;
}

const nowOf = (timers: TickTimers): number => timers.monotonicMs?.() ?? 0;

/**
 * One kind of work. Invariants: tasks begin in order of arrival; none begins after the tick's allowance is used up; and
 * the first task of a tick always fits, so that no kind of work can starve another.
 */
export class TickQueue {
  readonly #host: QueueHost;
  readonly #allowance: Allowance;
  /** The tasks from `#next` on are waiting. */
  #tasks: (() => void)[] = [];
  #next = 0;
  /** The number of tasks that have begun in this tick, and the time of the first. */
  #begun = 0;
  #sinceMs = 0;
  /** Those of them that count only with their time. */
  #ended = 0;

  constructor(host: QueueHost, allowance: Allowance) {
    this.#host = host;
    this.#allowance = allowance;
  }

  get waiting(): number {
    return this.#tasks.length - this.#next;
  }

  /** Returns true, and counts a task, if it may begin now. Otherwise the caller must use `enqueue` or `wait`. */
  tryBegin(): boolean {
    return this.waiting === 0 && !this.#host.isAccepting() && this.#count();
  }

  /** Like `tryBegin`, for an enqueued task that starts several. It has waited for new connections already. */
  tryContinue(): boolean {
    return this.#count();
  }

  /** Reports that a task has ended in the step in which it began. The clock shows all its work, so only its time counts. */
  ended(): void {
    this.#ended++;
  }

  /** Runs `task` in a later tick. */
  enqueue(task: () => void): void {
    this.#tasks.push(task);
    this.#host.used();
  }

  /** Resolves in a later tick, when the caller's task may begin. */
  wait(): Promise<void> {
    return new Promise((resolve) => this.enqueue(resolve));
  }

  /** Runs `task` now if it may begin, and otherwise in a later tick. */
  run(task: () => void): void {
    if (this.tryBegin()) task();
    else this.enqueue(task);
  }

  /** Starts a new allowance, and schedules waiting tasks for the next tick. Only TickBudget calls this. */
  renew(): void {
    this.#begun = 0;
    this.#ended = 0;
    if (this.#next > this.waiting) {
      this.#tasks = this.#tasks.slice(this.#next);
      this.#next = 0;
    }
    // Each task has a callback of its own. Its promise callbacks then run before the clock is read for the next task.
    const count = Math.min(this.waiting, this.#allowance.tasks());
    for (let i = 0; i < count; i++) this.#host.timers.defer(this.#runNext);
  }

  readonly #runNext = (): void => {
    if (this.waiting > 0 && this.#count()) this.#tasks[this.#next++]?.();
  };

  #count(): boolean {
    const nowMs = nowOf(this.#host.timers);
    if (this.#begun === 0) {
      this.#sinceMs = nowMs;
      this.#host.used();
    } else if (this.#begun - this.#ended >= this.#allowance.tasks() || nowMs - this.#sinceMs >= this.#allowance.ms())
      return false;
    this.#begun++;
    return true;
  }
}

/** The queues of one event loop, in the order in which they run: work in progress first, and new clients last. */
export class TickBudget {
  /** Slices of a burst of committed entries. */
  readonly apply: TickQueue;
  /** Slices of long range responses. */
  readonly encoding: TickQueue;
  /** Starts of range reads, which one ReadIndex round releases together. Only the admission queue uses it. */
  readonly reads: TickQueue;
  /** Socket reads with new requests. */
  readonly requests: TickQueue;
  /** Starts of clients' TLS handshakes. */
  readonly handshakes: TickQueue;

  readonly #timers: TickTimers;
  readonly #queues: TickQueue[] = [];
  #isScheduled = false;
  /** Whether a connection was accepted in this tick, and in the previous one. */
  #hasAccepted = false;
  #isAccepting = false;
  /** Since when queued work has waited for accepts; undefined if it does not. */
  #heldSinceMs: number | undefined;

  constructor(timers: TickTimers) {
    this.#timers = timers;
    const host: QueueHost = { timers, isAccepting: () => this.#isAccepting, used: () => this.#schedule() };
    const queue = (tasks: () => number, ms = (): number => limits.tickSliceMs): TickQueue => {
      const created = new TickQueue(host, { tasks, ms });
      this.#queues.push(created);
      return created;
    };
    this.apply = queue(() => limits.tickSlicesMax);
    this.encoding = queue(() => limits.tickSlicesMax);
    this.reads = queue(() => limits.tickSlicesMax);
    this.requests = queue(
      () => limits.tickRequestsMax,
      () => limits.tickRequestsMs,
    );
    this.handshakes = queue(() => limits.tickHandshakesMax);
  }

  /**
   * Reports a new connection. libuv accepts only one per listener and tick, so the next ticks are kept short: queued work
   * waits until a tick accepts none, or for `acceptBurstMs`.
   */
  accepted(): void {
    this.#hasAccepted = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.defer(this.#endTick);
  }

  readonly #endTick = (): void => {
    this.#isScheduled = false;
    this.#isAccepting = this.#hasAccepted;
    this.#hasAccepted = false;
    if (!this.#holdsForAccepts()) {
      this.#heldSinceMs = undefined;
      for (const queue of this.#queues) queue.renew();
    }
    if (this.#isAccepting || this.#queues.some(({ waiting }) => waiting > 0)) this.#schedule();
  };

  #holdsForAccepts(): boolean {
    if (!this.#isAccepting) return false;
    const nowMs = nowOf(this.#timers);
    this.#heldSinceMs ??= nowMs;
    return nowMs - this.#heldSinceMs < limits.acceptBurstMs;
  }
}

const budgets = new WeakMap<TickTimers, TickBudget>();

/** The budget of the event loop behind `timers`. All listeners and members of a real process share one. */
export const tickBudgetOf = (timers: TickTimers): TickBudget =>
  budgets.getOrInsertComputed(timers, () => new TickBudget(timers));
