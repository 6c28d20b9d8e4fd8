// A value that is visible to a call of the program's code, and to the tasks that it starts, until that call has ended.

import { AsyncLocalStorage } from 'node:async_hooks';

export class CallScope<Value> {
  /** Invariant: it is enabled only while `#running` is above 0, because on Node.js 20 it slows every promise. */
  readonly #context = new AsyncLocalStorage<{ value: Value | undefined }>();
  #running = 0;

  /** Undefined outside `run`. */
  get value(): Value | undefined {
    return this.#running === 0 ? undefined : this.#context.getStore()?.value;
  }

  async run<T>(value: Value, call: () => T | Promise<T>): Promise<T> {
    const scope: { value: Value | undefined } = { value };
    this.#running++;
    try {
      return await this.#context.run(scope, call);
    } finally {
      scope.value = undefined;
      // Some runtimes other than Node.js lack `disable`.
      if (--this.#running === 0) this.#context.disable?.();
    }
  }
}
