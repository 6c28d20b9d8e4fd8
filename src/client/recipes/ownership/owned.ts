// One acquisition of a resource, as its handler sees it.

import type { CompareInit } from '../../../../proto/gen/rpc.js';
import { check, type Kind, refuseOptions } from '../../base/arguments.js';
import { bindKey } from '../../connection/guard.js';
import { when } from '../../kv/txn.js';
import type { Session } from '../../lease/session.js';
import { Meter } from './meter.js';
import { isLoad, LOAD_MAX } from './records.js';

const loadKind: Kind = { takes: `a number from 0 to ${LOAD_MAX}`, accepts: isLoad };

/** A resource that this worker is about to own. Another worker may still be serving it. */
export interface UpcomingResource {
  readonly id: string;
  /** Aborts if the move is called off. Otherwise it becomes the signal of the handler. */
  readonly signal: AbortSignal;
}

/** A resource that this worker owns. States: owned; being handed over (`signal` has aborted, but the guard holds); ended. */
export class OwnedResource<Prepared = unknown> {
  readonly id: string;
  /** The key that exists exactly as long as this acquisition lasts. */
  readonly key: Uint8Array;
  /** The fencing token. Each later acquisition of this resource has a larger one. */
  readonly token: number;
  /** Aborts when the handler must finish: the resource moves or is removed, the worker leaves, or its session ends. */
  readonly signal: AbortSignal;
  readonly #session: Session;
  readonly #meter: Meter;
  readonly #prepared: Prepared;

  /** @internal */
  constructor(
    id: string,
    key: Uint8Array,
    token: number,
    signal: AbortSignal,
    session: Session,
    meter = new Meter(0),
    prepared?: Prepared,
  ) {
    this.id = id;
    this.key = bindKey(key, session);
    this.token = token;
    this.signal = signal;
    this.#session = session;
    this.#meter = meter;
    this.#prepared = prepared as Prepared;
  }

  /** What `prepare` has returned for this acquisition. */
  get prepared(): Prepared {
    return this.#prepared;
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

  /**
   * Counts work, such as one request or its milliseconds of CPU time. The load is the amount per second. It sends no
   * request.
   *
   * Use the same unit in all workers. With few calls, counts are averaged over up to 20 samples, and a move needs a
   * difference of up to 30% of the mean. An unmeasured resource has the mean load for its weight. A resource that is
   * too hot for one worker stays, and the others move away.
   */
  countLoad(amount = 1): void {
    check('amount', amount, loadKind);
    this.#meter.count(amount);
  }

  /**
   * Sets a load that lasts until the next call, such as the number of connections. It adds to the counted load.
   *
   * Levels are not averaged, so report an average if they fluctuate.
   */
  reportLoad(load: number): void {
    check('load', load, loadKind);
    this.#meter.set(load);
  }
}

refuseOptions(OwnedResource.prototype, ['guard', 'reportLoad']);
