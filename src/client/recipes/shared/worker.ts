// The worker of a queue, an outbox or a saga: it runs the recipe's loop under sessions of its own.

import { workerErrors } from '../../../errors/worker.js';
import { clientErrors } from '../../../errors.js';
import { type Fields, type Kind, signal } from '../../base/arguments.js';
import { unlessAborted, whenAborted, withCancellation } from '../../base/cancellation.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { quoted, type Sync } from '../../base/sync.js';
import type { Connection } from '../../connection/connection.js';
import type { CallOptions } from '../../connection/options.js';
import type { Session } from '../../lease/session.js';
import type { Watches } from '../../watch/watch.js';
import { checkAccess } from './full-store.js';
import { warnOfUnboundedHistory } from './history-warning.js';
import { Host } from './host.js';
import { Supervisor, sessionOpener } from './supervisor.js';

export interface WorkerOptions {
  /** A call of the handler fails after this long: its signal aborts, and the worker stops waiting for it. Default: no limit. */
  readonly timeoutMs?: number;
  /** Closes the worker. */
  readonly signal?: AbortSignal;
  /**
   * Opens a new session whenever the worker needs one. Default: a `guarded` session with a TTL of 10 seconds and, except
   * on etcd, a `graceMs` of 1,000.
   */
  readonly session?: () => Promise<Session>;
}

export const HANDLER_MS_DEFAULT = Number.POSITIVE_INFINITY;
const GRACE_MS = 1_000;
const CONCURRENCY_MAX = 10_000;

export const concurrency: Kind = {
  takes: `a whole number from 1 to ${CONCURRENCY_MAX}`,
  accepts: (value) => Number.isInteger(value) && (value as number) >= 1 && (value as number) <= CONCURRENCY_MAX,
};

export const workerOptions: Fields<WorkerOptions> = {
  timeoutMs: { takes: 'a number of milliseconds above 0', accepts: (value) => typeof value === 'number' && value > 0 },
  signal,
  session: sessionOpener,
};

/**
 * Calls `handler` with a signal that aborts with `lifetime` or after `timeoutMs`. At the timeout it rejects with
 * ABORTED, and ignores what the handler does later. DEADLINE_EXCEEDED would pass for an outage, which causes no warning.
 * The caller has waited for its turn.
 *
 * Each call has its own signal, so that the listeners which a handler leaves behind end with it. Only if `timeoutMs` is
 * undefined, as in `work` and `consume`, does the handler get `lifetime` itself.
 *
 * The timeout ends with `session`, because its timer would keep a closed process alive. The worker limits its own wait then.
 */
export async function startHandler<T>(
  environment: ClientEnvironment,
  lifetime: AbortSignal,
  timeoutMs: number | undefined,
  handler: (signal: AbortSignal) => T | Promise<T>,
  session: AbortSignal = lifetime,
): Promise<T> {
  if (timeoutMs === undefined) return handler(lifetime);
  if (!Number.isFinite(timeoutMs) || session.aborted)
    return withCancellation(environment, [lifetime], undefined, clientErrors.canceled, async (own) => handler(own));
  const timeout = new AbortController();
  const timer = environment.after(timeoutMs, () => timeout.abort(workerErrors.handlerTimedOut(timeoutMs)));
  const stopListening = whenAborted(session, () => timer.cancel());
  try {
    return await withCancellation(environment, [lifetime, timeout.signal], undefined, clientErrors.canceled, (either) =>
      unlessAborted(Promise.resolve(handler(either)), timeout.signal),
    );
  } finally {
    timer.cancel();
    stopListening();
  }
}

/**
 * Resolves once `stop` has aborted and the handlers have returned. Rejects if the session ends or a request is refused.
 * See `Supervisor.cutOff`.
 */
type Loop = (session: Session, stop: AbortSignal, cutOff: AbortSignal) => Promise<void>;

/** Works until it or its client is closed. It recovers from every error, and reports it to `onError`. */
export class RecipeWorker implements AsyncDisposable {
  readonly #supervisor: Supervisor;
  readonly #stopped: Promise<void>;

  /** @internal */
  constructor(
    recipe: { readonly connection: Connection; readonly watch: Watches; readonly name: string },
    options: WorkerOptions & { readonly onError?: ((error: unknown) => void) | undefined },
    loop: Loop,
  ) {
    const { connection, watch, name } = recipe;
    const { environment } = connection;
    const { session, onError, signal: closing } = options;
    const host = Host.of(connection);
    const openSession = async (stop: AbortSignal): Promise<Session> => {
      // A session needs no permission, and would make the worker current until its first request is refused.
      await checkAccess(recipe, stop);
      warnOfUnboundedHistory(connection);
      return session === undefined ? host.workerSession(`${name}/`, stop, GRACE_MS) : session();
    };
    const resource = `a worker of ${quoted(name)}`;
    this.#supervisor = new Supervisor({ resource, environment, closed: host.closed, openSession, onError }, 'starting');
    if (closing?.aborted === true) this.#supervisor.end(workerErrors.closed());
    const stopListening = whenAborted(closing, () => void this.close());
    this.#stopped = this.#supervisor.repeat(() => this.#round(watch, loop)).finally(stopListening);
  }

  /** Starting until the worker has its first session. Stale while it has none, or cannot renew it or watch for work. */
  get sync(): Sync {
    return this.#supervisor.sync;
  }

  /** Aborts when the worker begins to close. @internal */
  get stopping(): AbortSignal {
    return this.#supervisor.signal;
  }

  async #round(watch: Watches, loop: Loop): Promise<void> {
    const { sync, signal: stop, cutOff } = this.#supervisor;
    const session = await this.#supervisor.open();
    const stopFollowing = sync.follow([session.sync, watch.sync]);
    const running = loop(session, stop, cutOff);
    try {
      await unlessAborted(running, session.signal).finally(stopFollowing);
    } catch (error) {
      if (stop.aborted) return;
      sync.set('stale', error);
      // Revoking the lease returns whatever the loop has left claimed. A handler that hangs must not stop the worker.
      const ended = Promise.allSettled([running, session.close()]);
      await this.#supervisor.waitFor(ended, { signal: stop });
      throw error;
    }
  }

  /**
   * Takes no more work, waits for the running handlers, and closes the session. It resolves within `timeoutMs` (default:
   * 10,000), also during an outage, and never rejects. The signals of unfinished handlers abort, and their work is repeated.
   * That uses up none of a job's attempts, unless it has only one.
   *
   * A handler may call it, but would wait for itself if it awaited the result.
   */
  async close(options?: CallOptions): Promise<void> {
    await this.#supervisor.close(this.#stopped, workerErrors.closed(), options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
