// A queue for work that must not run concurrently, because it takes much memory or CPU time.

interface Waiting {
  readonly check: (() => void) | undefined;
  start(): void;
  refuse(error: unknown): void;
}

/** Runs tasks one at a time, in the order of their arrival. */
export class SerialQueue {
  readonly #waiting = new Set<Waiting>();
  #isRunning = false;

  /** Tasks that are running or waiting. */
  get length(): number {
    return this.#waiting.size + Number(this.#isRunning);
  }

  /**
   * `check` throws once the task is no longer wanted. Such a task is rejected when the next one arrives, so that
   * cancelled tasks do not accumulate behind a long one.
   */
  async run<T>(task: () => Promise<T>, check?: () => void): Promise<T> {
    this.#dropUnwanted();
    if (this.#isRunning) await new Promise<void>((start, refuse) => this.#waiting.add({ check, start, refuse }));
    this.#isRunning = true;
    try {
      check?.();
      return await task();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#isRunning = false;
      else {
        this.#waiting.delete(next);
        next.start();
      }
    }
  }

  #dropUnwanted(): void {
    for (const waiting of this.#waiting) {
      try {
        waiting.check?.();
      } catch (error) {
        this.#waiting.delete(waiting);
        waiting.refuse(error);
      }
    }
  }
}
