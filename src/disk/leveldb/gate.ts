// Counts the reads or the writes that use a LevelDB, and defers new ones while it is reopened (reopening.ts).

import { Holders } from '../../runtime/holders.js';
import { startTimer } from '../../timer.js';
import { isPromise } from '../../value-kinds.js';

/** An iterator or a view that may not exist yet. */
export interface Held<T> {
  use<R>(read: (resource: T) => Promise<R>): Promise<R>;
  close(): Promise<void>;
}

export class Gate {
  readonly #users = new Holders<object>();
  /** The deferred users, in their order. Undefined while the gate is open. */
  #waiting: (() => void)[] | undefined;
  #failure: Error | undefined;

  get isOpen(): boolean {
    return this.#waiting === undefined;
  }

  /** Defers new users. Resolves to whether the present ones have ended within `waitMs`. */
  shut(waitMs: number): Promise<boolean> {
    this.#waiting ??= [];
    return new Promise((resolve) => {
      const timer = startTimer(waitMs, () => resolve(false));
      this.#users.whenNone(() => {
        timer.cancel();
        resolve(true);
      });
    });
  }

  /** Starts the deferred users before it returns. With a `failure`, they and all later ones get that instead. */
  open(failure?: Error): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    this.#failure ??= failure;
    for (const start of waiting) start();
  }

  /** `work` is a user until it settles. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    const user = {};
    try {
      return await this.#enter(user, work);
    } finally {
      this.#users.release(user);
    }
  }

  /** The result of `create` is a user until it is closed. */
  hold<T extends { close(): Promise<void> }>(create: () => T): Held<T> {
    const user = {};
    const resource = this.#enter(user, create);
    // Its error belongs to the reads, of which there may be none.
    const created = isPromise(resource) ? resource.catch(() => undefined) : resource;
    return {
      use: (read) => (isPromise(resource) ? resource.then(read) : read(resource)),
      close: async () => {
        try {
          await (isPromise(created) ? await created : created)?.close();
        } finally {
          this.#users.release(user);
        }
      },
    };
  }

  #enter<T>(user: object, start: () => T): T | Promise<T> {
    const admit = (): T => {
      if (this.#failure !== undefined) throw this.#failure;
      const result = start();
      this.#users.add(user);
      return result;
    };
    const waiting = this.#waiting;
    if (waiting === undefined) return admit();
    return new Promise((resolve, reject) => {
      waiting.push(() => {
        try {
          resolve(admit());
        } catch (error) {
          reject(error);
        }
      });
    });
  }
}
