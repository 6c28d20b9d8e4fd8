// Bounds the work of one kind that runs at a time, and shares it between callers.

import { errors } from '../errors.js';
import type { CallContext } from './handlers.js';

interface Entry {
  readonly weight: number;
  readonly begin: () => void;
}

interface Lane {
  running: number;
  readonly waiting: Set<Entry>;
}

/**
 * Invariant: the total weight of running work exceeds the capacity by at most one task per caller. A caller with no
 * running task never waits for other callers.
 */
export class FairQueue {
  readonly #capacity: number;
  readonly #waitingMax: number;
  readonly #lanes = new Map<object, Lane>();
  readonly #blocked = new Set<Lane>();
  #running = 0;
  /** A second queue for tasks that cannot make progress at present, so that they do not block the others. */
  #stalled: FairQueue | undefined;

  /** `capacity` limits the total weight of running tasks; `waitingMax` limits each caller's queued tasks. */
  constructor(capacity: number, waitingMax = Number.POSITIVE_INFINITY) {
    this.#capacity = capacity;
    this.#waitingMax = waitingMax;
  }

  /**
   * Runs `work` when there is capacity. Its `weight`, a positive integer, counts against the capacity until it settles
   * or calls `leave`. Rejects without running it if the call is cancelled first, or with tooManyRequests if the
   * caller's queue is full.
   */
  run<T>(
    caller: object,
    weight: number,
    context: Pick<CallContext, 'onCancel'>,
    work: (leave: () => void) => T | Promise<T>,
  ): Promise<T> {
    const lane = this.#lanes.get(caller) ?? { running: 0, waiting: new Set() };
    if (lane.waiting.size >= this.#waitingMax) return Promise.reject(errors.tooManyRequests());
    this.#lanes.set(caller, lane);
    let hasLeft = false;
    const leave = (): void => {
      if (hasLeft) return;
      hasLeft = true;
      this.#count(lane, -weight);
      this.#advance();
      if (lane.running === 0) this.#lanes.delete(caller);
    };
    const begin = async (): Promise<T> => {
      try {
        return await work(leave);
      } finally {
        leave();
      }
    };
    if (lane.running === 0 || (this.#blocked.size === 0 && this.#running + weight <= this.#capacity)) {
      this.#count(lane, weight);
      return begin();
    }
    return new Promise<void>((resolve, reject) => {
      const entry: Entry = { weight, begin: resolve };
      lane.waiting.add(entry);
      this.#blocked.add(lane);
      context.onCancel(() => {
        if (!lane.waiting.delete(entry)) return;
        reject(errors.contextCanceled());
        if (lane.waiting.size === 0) this.#blocked.delete(lane);
      });
    }).then(begin);
  }

  /**
   * Like `run`. But if `isStalled` returns true when the task is about to start, the task moves to a second queue of
   * the same capacity, where it does not block tasks that can make progress.
   */
  runOrDivert<T>(
    caller: object,
    weight: number,
    context: Pick<CallContext, 'onCancel'>,
    isStalled: () => boolean,
    work: (leave: () => void) => T | Promise<T>,
  ): Promise<T> {
    return this.run(caller, weight, context, (leave) => {
      if (!isStalled()) return work(leave);
      leave();
      this.#stalled ??= new FairQueue(this.#capacity, this.#waitingMax);
      return this.#stalled.run(caller, weight, context, work);
    });
  }

  hasWaiting(caller: object): boolean {
    return (this.#lanes.get(caller)?.waiting.size ?? 0) > 0;
  }

  #count(lane: Lane, weight: number): void {
    lane.running += weight;
    this.#running += weight;
  }

  /** Starts queued tasks while there is capacity, beginning with the caller that has the least running work. */
  #advance(): void {
    for (;;) {
      let next: Lane | undefined;
      for (const lane of this.#blocked) if (next === undefined || lane.running < next.running) next = lane;
      const [entry] = next?.waiting ?? [];
      if (next === undefined || entry === undefined) return;
      if (next.running > 0 && this.#running + entry.weight > this.#capacity) return;
      next.waiting.delete(entry);
      if (next.waiting.size === 0) this.#blocked.delete(next);
      this.#count(next, entry.weight);
      entry.begin();
    }
  }
}
