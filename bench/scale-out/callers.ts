// A closed loop of requests, and its throughput within an interval. All times are real.

import { setTimeout as sleep } from 'node:timers/promises';
import { realMs } from './slow-clock.js';

export type Interval = readonly [fromMs: number, toMs: number];

const POLL_MS = 10;
const STALL_MS = 60_000;
/** How Hexkeep and etcd refuse a request under overload. */
const SHED = /the limit of this member's capacity is reached|etcdserver: too many requests/;
const SHED_PAUSE_MS = 200;

/**
 * Counts each request by the fraction of its duration that lies in the interval. Responses arrive in large batches, so
 * a count of responses would depend on where exactly the interval ends.
 */
export const requestsWithin = (requests: readonly Interval[], [fromMs, toMs]: Interval): number =>
  requests.reduce(
    (sum, [sentMs, doneMs]) => sum + Math.max(0, Math.min(doneMs, toMs) - Math.max(sentMs, fromMs)) / (doneMs - sentMs),
    0,
  );

export class Callers {
  readonly finished: Interval[] = [];
  /** When each caller sent the request for which it waits. */
  readonly #waiting = new Map<number, number>();
  #isStopped = false;
  #error: unknown;

  /** A caller starts a request at most every `intervalMs`, on average. The first failure stops all callers. */
  constructor(count: number, request: () => Promise<unknown>, intervalMs = 0) {
    for (let caller = 0; caller < count; caller++) void this.#call(caller, request, intervalMs);
  }

  async #call(caller: number, request: () => Promise<unknown>, intervalMs: number): Promise<void> {
    for (let dueMs = realMs() + Math.random() * intervalMs; ; dueMs += intervalMs) {
      if (intervalMs > 0 && dueMs > realMs()) await sleep(dueMs - realMs(), undefined, { ref: false });
      if (this.#isStopped || this.#error !== undefined) return;
      const sentMs = realMs();
      this.#waiting.set(caller, sentMs);
      try {
        await this.#untilAdmitted(request);
        this.finished.push([sentMs, realMs()]);
      } catch (error) {
        this.#error ??= error;
      }
      this.#waiting.delete(caller);
    }
  }

  /** A member under a CPU quota sheds load after a long pause. The retries count as part of the request. */
  async #untilAdmitted(request: () => Promise<unknown>): Promise<unknown> {
    for (; ; await sleep(SHED_PAUSE_MS)) {
      try {
        return await request();
      } catch (error) {
        if (this.#error !== undefined || !SHED.test((error as Error).message)) throw error;
      }
    }
  }

  /** Whether all requests that were sent before this time have finished. */
  isPast(atMs: number): boolean {
    return this.#waiting.size === 0 || [...this.#waiting.values()].every((sentMs) => sentMs >= atMs);
  }

  /** Rejects if a request fails or hangs. */
  async until(holds: () => boolean): Promise<void> {
    for (; this.#error === undefined && !holds(); await sleep(POLL_MS))
      if (!this.isPast(realMs() - STALL_MS)) this.#error = new Error(`no response within ${STALL_MS / 1_000} s`);
    if (this.#error !== undefined) throw this.#error;
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.until(() => this.#waiting.size === 0);
  }
}
