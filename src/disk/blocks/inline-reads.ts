// Decides when the event loop reads a file synchronously. For data in the page cache that costs a tenth of the CPU of a
// round trip through the thread pool.
//
// Invariant: inline reads take about `TICK_MS` of one event-loop tick at most, plus one slow read. After a slow read the
// thread pool takes over for a multiple of its duration, so a cold scan blocks the loop for a small share of the time.

import { performance } from 'node:perf_hooks';

const TICK_MS = 1;
const BYTES_MAX = 1024 * 1024;
/** A read is slow if it takes this much longer than copying and checking its bytes. */
const SLOW_MS = 0.3;
const BYTES_PER_MS = 500_000;
/**
 * A slow read after this many fast ones is tolerated, unless it is very slow. Its usual cause is a garbage collection or
 * the scheduler, and on a busy machine these would otherwise keep most reads on the pool.
 */
const FAST_READS_MIN = 16;
const VERY_SLOW_MS = 20;
const POOL_MS_PER_SLOW_MS = 20;
const POOL_MS_MAX = 2_000;

export class LoopReads {
  readonly #now: () => number;
  #spentMs = 0;
  #poolUntilMs = 0;
  /** Since the last slow one. */
  #fastReads = 0;
  #tick: Promise<void> | undefined;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Whether this tick's budget is used up. */
  get isSpent(): boolean {
    return this.#spentMs >= TICK_MS;
  }

  /** Resolves in the next event-loop tick. All callers share that tick's budget. */
  nextTick(): Promise<void> {
    this.#tick ??= new Promise((resolve) =>
      setImmediate(() => {
        this.#tick = undefined;
        this.#spentMs = 0;
        resolve();
      }),
    );
    return this.#tick;
  }

  shouldReadOnLoop(bytes: number): boolean {
    return bytes <= BYTES_MAX && this.#now() >= this.#poolUntilMs;
  }

  /** Runs and times a blocking read. */
  run<T>(bytes: number, read: () => T): T {
    const startMs = this.#now();
    const found = read();
    const ms = this.#now() - startMs;
    this.#spentMs += ms;
    const isSlow = ms > SLOW_MS + bytes / BYTES_PER_MS;
    if (isSlow && (this.#fastReads < FAST_READS_MIN || ms > VERY_SLOW_MS))
      this.#poolUntilMs = startMs + ms + Math.min(POOL_MS_MAX, ms * POOL_MS_PER_SLOW_MS);
    this.#fastReads = isSlow ? 0 : this.#fastReads + 1;
    return found;
  }
}
