// Runs file system calls one at a time, so that a mount that hangs occupies one thread of libuv's pool, which the Raft
// log needs too. A blocked call cannot be cancelled; only its caller can stop waiting.

import { startTimer } from '../timer.js';

export class SerialCalls {
  readonly #timeoutMs: number;
  #last: Promise<unknown> = Promise.resolve();
  /** Calls that have timed out and have not returned. While there is one, `run` fails at once, so no queue builds up. */
  #overdue = 0;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Rejects after the timeout. The call may still take effect then, and `release` gets its result. */
  run<T>(call: () => Promise<T>, release?: (result: T) => Promise<unknown>): Promise<T> {
    return this.#overdue > 0 ? Promise.reject(this.#timedOut()) : this.#enqueue(call, release);
  }

  /** Runs `call` even if it has to wait for a blocked one, and ignores its error. It must not be used to retry. */
  async cleanUp(call: () => Promise<unknown>): Promise<void> {
    const done = this.#enqueue(call).catch(() => {});
    if (this.#overdue === 0) await done;
  }

  #enqueue<T>(call: () => Promise<T>, release?: (result: T) => Promise<unknown>): Promise<T> {
    return new Promise((resolve, reject) => {
      let isOverdue = false;
      const timer = startTimer(this.#timeoutMs, () => {
        isOverdue = true;
        this.#overdue++;
        reject(this.#timedOut());
      });
      this.#last = this.#last
        .then(call)
        .then((result) => (isOverdue ? release?.(result) : resolve(result)))
        .catch(reject)
        .finally(() => {
          timer.cancel();
          if (isOverdue) this.#overdue--;
        });
    });
  }

  #timedOut(): Error {
    return new Error(`the file system has not responded for ${this.#timeoutMs / 1_000} s`);
  }
}
