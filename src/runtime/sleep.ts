import type { Timers } from './ports.js';

/** Resolves after `ms` on the clock of `timers`, or as soon as `signal` aborts. The caller must recheck its state. */
export function sleep(timers: Pick<Timers, 'after'>, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = timers.after(ms, signal === undefined ? resolve : end);
    signal?.addEventListener('abort', end);
  });
}

/** Resolves in a later tick of the event loop, so that timers and I/O can run first. */
export const nextTick = (timers: Pick<Timers, 'defer'>): Promise<void> =>
  new Promise((resolve) => timers.defer(resolve));

/** Lets callers wait for an event, for a limited time. A key selects the callers that an event concerns. */
export class Waiters<Key = void> {
  /** Invariant: no set is empty. */
  readonly #waiting = new Map<Key, Set<() => void>>();

  /** Resolves when `key` is woken, or after `ms`. The caller must recheck its state. */
  wait(timers: Pick<Timers, 'after'>, ms: number, key: Key): Promise<void> {
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(key) ?? new Set();
      const end = (): void => {
        timer.cancel();
        waiting.delete(end);
        if (waiting.size === 0) this.#waiting.delete(key);
        resolve();
      };
      const timer = timers.after(ms, end);
      this.#waiting.set(key, waiting.add(end));
    });
  }

  wake(key: Key): void {
    for (const end of this.#waiting.get(key) ?? []) end();
  }

  wakeAll(): void {
    for (const key of this.#waiting.keys()) this.wake(key);
  }
}
