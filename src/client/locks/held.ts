// What somebody holds under a session: a lock or a leadership.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { CompareInit } from '../../../proto/gen/rpc.js';
import { Code, RpcError } from '../../errors.js';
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
} from '../arguments.js';
import { withCallerStack } from '../caller-stack.js';
import type { ClientEnvironment } from '../connection/environment.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import type { Session } from '../lease/session.js';
import { when } from '../txn.js';
import type { Candidates, Entry } from './candidates.js';

/** States: held; over (given up, or the session ended: `signal.reason` tells which). */
export abstract class Held {
  /** The key that exists exactly as long as this is held. */
  readonly key: Uint8Array;
  /** Fencing token: larger for each later holder. */
  readonly token: number;
  readonly #candidates: Candidates;
  readonly #entry: Entry;
  readonly #session: Session;
  readonly #abort = new AbortController();
  readonly #sessionOver = (): void => this.#end(this.#session.signal.reason);

  constructor(candidates: Candidates, entry: Entry, session: Session) {
    this.key = entry.key;
    this.token = entry.token;
    this.#entry = entry;
    this.#candidates = candidates;
    this.#session = session;
    if (session.signal.aborted) this.#sessionOver();
    else session.signal.addEventListener('abort', this.#sessionOver, { once: true });
  }

  /** Aborts before anybody else can hold it, as far as the clock of this process can tell; or when it is given up. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Asks the clock, so it is right even when the event loop was blocked past the end of the lease. */
  get held(): boolean {
    return !this.#abort.signal.aborted && this.#session.alive;
  }

  /** For `Txn.if`: the transaction takes effect only while this is held, whatever clocks say. It is valid in every namespace. */
  guard(): CompareInit {
    return when.held(this);
  }

  protected get lease(): bigint {
    return this.#session.lease;
  }

  #end(reason: unknown): void {
    if (this.#abort.signal.aborted) return;
    this.#session.signal.removeEventListener('abort', this.#sessionOver);
    this.#abort.abort(reason);
  }

  /** The next in the queue gets it at once. */
  protected async giveUp(options?: CallOptions): Promise<void> {
    // Whoever listens must stop before somebody else can begin.
    this.#end(new RpcError(Code.canceled, 'it was given up'));
    await this.#candidates.withdraw(this.#entry, cleanupOptions(options, callOptions));
  }
}

refuseOptions(Held.prototype, ['guard']);

export interface WaitOptions {
  /** How long to wait; default: for ever. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Called when the place in the queue is taken: from then on only those before it are waited for. */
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

/** Throws TypeError or RangeError. */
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
  const { timeoutMs } = options;
  const late = new AbortController();
  const fail = (): void => late.abort(new RpcError(Code.deadlineExceeded, `not obtained within ${timeoutMs} ms`));
  const timer = timeoutMs === undefined ? undefined : environment.after(timeoutMs, fail);
  const all = [session.signal, late.signal, ...(options.signal === undefined ? [] : [options.signal])];
  try {
    return await action(AbortSignal.any(all));
  } catch (error) {
    // Programs may recognise the reason of a signal by its identity, and all waiters share it.
    throw error === session.signal.reason || error === options.signal?.reason ? error : withCallerStack(error);
  } finally {
    timer?.cancel();
  }
}
