// The coordinator's memory of workers that keep restarting. Reserving resources for such a worker would leave them
// unserved for most of the time.

/** A worker that has run for this long is not in a crash loop. */
export const STEADY_MS = 60_000;
/** A name is in a crash loop after this many ends, if the workers in between were not steady. */
const ENDS_MAX = 3;
/** A name is forgotten this long after its last end. */
const FORGET_MS = 600_000;

export class CrashLoops {
  /** Ordered by the time of the last end. */
  readonly #names = new Map<string, { readonly ends: number; readonly endedMs: number }>();

  has(name: string): boolean {
    return (this.#names.get(name)?.ends ?? 0) >= ENDS_MAX;
  }

  ended(name: string, ranMs: number, nowMs: number): void {
    for (const [other, { endedMs }] of this.#names) {
      if (nowMs - endedMs < FORGET_MS) break;
      this.#names.delete(other);
    }
    const earlier = ranMs < STEADY_MS ? (this.#names.get(name)?.ends ?? 0) : 0;
    this.#names.delete(name);
    this.#names.set(name, { ends: earlier + 1, endedMs: nowMs });
  }

  forget(name: string): void {
    this.#names.delete(name);
  }
}
