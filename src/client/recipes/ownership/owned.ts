// One acquisition of a resource, as its handler sees it.

import type { CompareInit } from '../../../../proto/gen/rpc.js';
import { refuseOptions } from '../../arguments.js';
import type { Session } from '../../lease/session.js';
import { when } from '../../txn.js';

/** A resource that this worker owns. States: owned; being handed over (`signal` has aborted, but the guard holds); ended. */
export class OwnedResource {
  readonly id: string;
  /** The key that exists exactly as long as this acquisition lasts. */
  readonly key: Uint8Array;
  /** The fencing token. Each later acquisition of this resource has a larger one. */
  readonly token: number;
  /** Aborts when the handler must finish: the resource moves or is removed, the worker leaves, or its session ends. */
  readonly signal: AbortSignal;
  readonly #session: Session;

  constructor(id: string, key: Uint8Array, token: number, signal: AbortSignal, session: Session) {
    this.id = id;
    this.key = key;
    this.token = token;
    this.signal = signal;
    this.#session = session;
  }

  /** Whether to start new work. It checks the clock, so it is correct even after the event loop was blocked. */
  get held(): boolean {
    return !this.signal.aborted && this.#session.alive;
  }

  /**
   * Returns a comparison for `Txn.if` or `atomically` that is true only until this acquisition ends, regardless of clocks.
   * During a handover it holds until the handler returns. It is valid in every namespace.
   */
  guard(): CompareInit {
    return when.held(this);
  }
}

refuseOptions(OwnedResource.prototype, ['guard']);
