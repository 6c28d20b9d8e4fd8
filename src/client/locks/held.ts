// The common base of locks and leaderships that a session holds.

import { AsyncResource } from 'node:async_hooks';
import type { KeyValue } from '../../../proto/gen/kv.js';
import type { CompareInit } from '../../../proto/gen/rpc.js';
import { afterEffect, clientErrors } from '../../errors.js';
import {
  callback,
  check,
  checkOptions,
  cleanupOptions,
  type Fields,
  milliseconds,
  refuseOptions,
  session as sessionKind,
  signal as signalKind,
} from '../base/arguments.js';
import { withCallerStack } from '../base/caller-stack.js';
import { withCancellation } from '../base/cancellation.js';
import type { ClientEnvironment } from '../base/environment.js';
import { bindKey } from '../connection/guard.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import { when } from '../kv/txn.js';
import type { Session } from '../lease/session.js';
import type { AcquiredCandidate, Candidates } from './candidates.js';

/** A lock or leadership. States: held; ended (released, or the session ended, as `signal.reason` says). */
export abstract class Held {
  /** The key that exists exactly as long as the lock or leadership is held. */
  readonly key: Uint8Array;
  /** The fencing token. Each later holder has a larger one. */
  readonly token: number;
  readonly #candidates: Candidates;
  readonly #entry: AcquiredCandidate;
  readonly #session: Session;
  readonly #abort = new AbortController();
  readonly #onSessionEnd = AsyncResource.bind(() => this.#end(this.#session.signal.reason));

  /** @internal */
  constructor(candidates: Candidates, entry: AcquiredCandidate, session: Session) {
    this.key = bindKey(entry.key, session);
    this.token = entry.token;
    this.#entry = entry;
    this.#candidates = candidates;
    this.#session = session;
    if (session.signal.aborted) this.#onSessionEnd();
    else session.signal.addEventListener('abort', this.#onSessionEnd, { once: true });
  }

  /**
   * Aborts on release, or when the session ends. If the session expires by the local clock (it is not `guarded`), that
   * is before another holder can be admitted.
   */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Checks the clock, so the result is correct even if the event loop was blocked until after the lease expired. */
  get held(): boolean {
    return !this.#abort.signal.aborted && this.#session.alive;
  }

  /**
   * Returns a comparison for `Txn.if` or `atomically` that is true only while this is held, regardless of clocks. It is
   * valid in every namespace.
   *
   * A serialized copy is valid only in the lock's own namespace.
   */
  guard(): CompareInit {
    return when.held(this);
  }

  /** @internal */
  protected get lease(): bigint {
    return this.#session.lease;
  }

  #end(reason: unknown): void {
    if (this.#abort.signal.aborted) return;
    this.#session.signal.removeEventListener('abort', this.#onSessionEnd);
    this.#abort.abort(reason);
  }

  /** Deletes the key, which admits the next candidate. @internal */
  protected async giveUp(options?: CallOptions): Promise<void> {
    const wasLost = this.#session.signal.aborted;
    // The signal aborts first, so that its listeners stop before the next holder starts.
    this.#end(clientErrors.released());
    await this.#candidates.withdraw(this.#entry, cleanupOptions(options, callOptions)).catch((error: unknown) => {
      // Closing the client has abandoned the session, so there is nothing left to do.
      if (wasLost && this.#candidates.isClosed) return;
      throw afterEffect(error, 'the release continues in the background');
    });
  }
}

refuseOptions(Held.prototype, ['guard']);

export interface WaitOptions {
  /** How long to wait. By default there is no limit. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Called once the caller is in the queue. From then on, it waits only for earlier candidates. */
  readonly onQueued?: () => void;
  /**
   * Called when a key that is not a candidate is ahead in the queue: every key under `<name>/` counts, as in etcd. The wait
   * continues unless this function throws. Default: a process warning.
   */
  readonly onBlocked?: (kv: KeyValue, explanation: string) => void;
}

export const waitOptions: Fields<WaitOptions> = {
  timeoutMs: milliseconds,
  signal: signalKind,
  onQueued: callback,
  onBlocked: callback,
};

/** Throws TypeError or RangeError for an invalid session or option. */
export function checkWaiter<T>(session: unknown, options: T, fields: Fields<T>): void {
  check('session', session, sessionKind);
  checkOptions(options, fields);
}

/** Runs `action` with a signal that aborts when the session ends, `timeoutMs` has passed or the caller's signal aborts. */
export async function patiently<T>(
  environment: ClientEnvironment,
  session: Session,
  options: WaitOptions,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const signals = [session.signal, options.signal];
  try {
    return await withCancellation(environment, signals, options.timeoutMs, clientErrors.notAcquired, action);
  } catch (error) {
    // Programs may recognise the reason of a signal by its identity, and all waiters share it.
    throw error === session.signal.reason || error === options.signal?.reason ? error : withCallerStack(error);
  }
}
