// What a handler is told of its call when something stands between the two.

import type { CallContext } from '../rpc/handlers.js';

/** Everything but how the call ends, which is for whoever stands between. */
export class PassedContext implements Omit<CallContext, 'onCancel'> {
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
