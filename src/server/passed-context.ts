// Base class for wrappers around a handler's call context.

import type { CallContext } from '../rpc/handlers.js';

/** Delegates everything to the wrapped context except `onCancel`, which subclasses implement. */
export class DelegatingContext implements Omit<CallContext, 'onCancel'> {
  protected readonly context: CallContext;

  constructor(context: CallContext) {
    this.context = context;
  }

  get metadata(): ReadonlyMap<string, string> {
    return this.context.metadata;
  }

  get raw(): Uint8Array {
    return this.context.raw;
  }

  get memory(): CallContext['memory'] {
    return this.context.memory;
  }

  get record(): CallContext['record'] {
    return this.context.record;
  }

  get peer(): string {
    return this.context.peer;
  }

  get commonName(): string | undefined {
    return this.context.commonName;
  }

  get deadlineMs(): number | undefined {
    return this.context.deadlineMs;
  }
}
