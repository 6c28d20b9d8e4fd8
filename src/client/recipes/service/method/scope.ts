// Refuses what a method or a query does beside its transaction, which each of its runs would repeat: writes, and calls to services.

import { currentScopes, inScope, type WriteScope } from '../../../connection/direct-writes.js';

const CALLS_SERVICE =
  'a method must not call a service, which is outside its transaction: use send, peek or inCell of its context, or sendIn(tx, cell) of another service';
const WRITES_DIRECTLY = {
  method:
    'a method must not write directly with a client, which is outside its transaction: write through its collections or tx, as in queue.enqueueIn(tx, value)',
  query: 'a query must not write: use a method',
};

type Kind = keyof typeof WRITES_DIRECTLY;

class Run implements WriteScope {
  hasEnded = false;
  /** Set if the function has done something that is refused. Its call then fails, even if it has caught the error. */
  refusal: TypeError | undefined;
  readonly kind: Kind;
  readonly #afterwards: WriteScope;

  constructor(kind: Kind, afterwards: WriteScope) {
    this.kind = kind;
    this.#afterwards = afterwards;
  }

  admit(): void {
    if (this.hasEnded) this.#afterwards.admit(undefined);
    else throw this.refuse(WRITES_DIRECTLY[this.kind]);
  }

  refuse(message: string): TypeError {
    const error = new TypeError(message);
    this.refusal ??= error;
    return error;
  }
}

/** Calls a method, one of its parts, or a query. `afterwards` admits the writes of the tasks that outlast it. */
export async function withoutDirectWrites<T>(
  kind: Kind,
  afterwards: WriteScope,
  action: () => T | Promise<T>,
): Promise<T> {
  const run = new Run(kind, afterwards);
  try {
    const value = await inScope(run, action);
    if (run.refusal !== undefined) throw run.refusal;
    return value;
  } finally {
    run.hasEnded = true;
  }
}

const isRunningMethod = (scope: WriteScope): scope is Run =>
  scope instanceof Run && scope.kind === 'method' && !scope.hasEnded;

/** In a method, returns the error for its call to a service. The method's own call then fails with that error too. */
export function refusalOfCall(): Promise<never> | undefined {
  const run = currentScopes().find(isRunningMethod);
  if (run === undefined) return undefined;
  const refused = Promise.reject(run.refuse(CALLS_SERVICE));
  // The method may not await it, which must not end the process.
  refused.catch(() => {});
  return refused;
}
