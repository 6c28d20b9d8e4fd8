// Two ways to keep asynchronous work from overlapping.

const ignore = (): void => {};

/** Runs tasks one at a time, in the order of the calls. A task that fails does not affect the next one. */
export class SerialQueue {
  #tail: Promise<void> = Promise.resolve();

  /** A task must not wait for a later task of the same queue. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(task);
    this.#tail = result.then(ignore, ignore);
    return result;
  }

  /** Resolves when the queue is empty, including tasks that are added meanwhile. Never rejects. */
  async idle(): Promise<void> {
    for (let seen: Promise<void> | undefined; seen !== this.#tail; ) {
      seen = this.#tail;
      await seen;
    }
  }
}

/**
 * Returns a function that runs `task`, never twice at once. Each call gets the result of a run that starts after the call.
 * Calls that wait for the same run share it, so at most one run is active and one is queued.
 */
export function coalesced<T>(task: () => Promise<T>): () => Promise<T> {
  const queue = new SerialQueue();
  let queued: Promise<T> | undefined;
  return () => {
    queued ??= queue.run(() => {
      queued = undefined;
      return task();
    });
    return queued;
  };
}
