// Tells a waiting worker when to read its queue again.

import { prefixEnd } from '../../bytes.js';
import { whenAborted } from '../../connection/timing.js';
import { WatchCompactedError, type Watcher } from '../../watch/watcher.js';
import { CLAIM, READY, SCHEDULED } from './layout.js';
import type { Space } from './space.js';

/** How soon a worker reads the queue after a change that is probably for another worker. */
export const RECHECK_MS = 250;

export interface Expectation {
  /** The revision of the worker's latest read. */
  readonly revision: number;
  /** The number of jobs that must become ready until one is for this worker. */
  readonly jobs: number;
  /** The first worker in line reacts to every change at once. */
  readonly isFirst: boolean;
  readonly waitMsMax: number;
}

/** The watches of one waiting worker. Its state has a fixed size, however many events arrive. */
export class Wakeups {
  readonly #space: Space;
  #watchers: Watcher[] = [];
  /** The revision of the newest event. */
  #changedAt = 0;
  #onChange: ((revision: number, isReadyJob: boolean) => void) | undefined;
  #onEnd: (() => void) | undefined;
  #failure: unknown;

  constructor(space: Space) {
    this.#space = space;
  }

  /** Resolves when the queue should be read again, or `signal` aborts. Rejects if the server refuses a watch. */
  async wait({ revision, jobs, isFirst, waitMsMax }: Expectation, signal: AbortSignal): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    // An event overtook the response to the read. It was not counted, so the caller must read again.
    if (this.#changedAt > revision || signal.aborted) return;
    if (this.#watchers.length === 0) this.#open(revision + 1);
    const { environment } = this.#space;
    const cleanups: (() => void)[] = [];
    await new Promise<void>((resolve) => {
      const wakeAfter = (ms: number): void => {
        const timer = environment.after(ms, resolve);
        cleanups.push(() => timer.cancel());
      };
      let [missing, hasChanged] = [jobs, false];
      wakeAfter(waitMsMax);
      cleanups.push(whenAborted(signal, resolve));
      this.#onEnd = resolve;
      this.#onChange = (changedAt, isReadyJob) => {
        if (changedAt <= revision) return;
        if (isFirst || (isReadyJob && --missing <= 0)) resolve();
        else if (!hasChanged) wakeAfter(RECHECK_MS);
        hasChanged = true;
      };
    });
    this.#onChange = undefined;
    this.#onEnd = undefined;
    for (const cleanup of cleanups) cleanup();
  }

  #open(startRevision: number): void {
    const space = this.#space;
    const end = prefixEnd(space.prefix(SCHEDULED));
    this.#watchers = [
      space.watch.range(space.prefix(READY), end, { startRevision, ignoreDeletes: true }),
      space.watch.prefix(space.prefix(CLAIM), { startRevision, ignorePuts: true }),
    ];
    for (const watcher of this.#watchers) void this.#follow(watcher);
  }

  async #follow(watcher: Watcher): Promise<void> {
    const ready = Buffer.from(this.#space.prefix(READY));
    try {
      for await (const { events } of watcher) {
        for (const { kv } of events) {
          if (kv === undefined) continue;
          this.#changedAt = Math.max(this.#changedAt, kv.modRevision);
          this.#onChange?.(kv.modRevision, ready.equals(kv.key.subarray(0, ready.length)));
        }
      }
    } catch (error) {
      // After a compaction, the next wait starts new watches.
      if (!(error instanceof WatchCompactedError)) this.#failure = error;
    }
    if (this.#watchers.includes(watcher)) this.close();
  }

  close(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
    this.#onEnd?.();
  }
}
