// A queue for work that must not run concurrently, because it takes much memory or CPU time.

/** Runs tasks one at a time, in the order of their arrival. */
export class SerialQueue {
  /** Tasks that are running or waiting. */
  length = 0;
  #last: Promise<unknown> = Promise.resolve();

  run<T>(task: () => Promise<T>): Promise<T> {
    this.length++;
    const result = this.#last.then(task).finally(() => this.length--);
    this.#last = result.then(
      () => {},
      () => {},
    );
    return result;
  }
}
