// A worker's membership in its group during one session. Every worker watches the list of workers and its own
// assignments. Only the two oldest watch the whole group.

import { ownershipErrors } from '../../../errors/ownership.js';
import { Code, RpcError } from '../../../errors.js';
import { whenAborted } from '../../connection/timing.js';
import { op, when } from '../../txn.js';
import { type CacheChange, NearCache } from '../../watch/near-cache.js';
import { type Context, commit } from './context.js';
import { Coordinator, type Registration } from './coordinator.js';
import { type Handling, Holdings } from './holdings.js';
import { type Traits, workerIdOf } from './layout.js';

/** The oldest worker coordinates, and the next one is its standby. */
const COORDINATORS = 2;

/** States: new; started; ending (`signal` has aborted, and handlers are finishing); ended (the session is closed). */
export class Membership {
  readonly holdings: Holdings;
  readonly #context: Context;
  readonly #id: string;
  readonly #value: string;
  readonly #ending = new AbortController();
  #coordinator: Coordinator | undefined;
  #ended: Promise<void> | undefined;

  constructor(context: Context, handling: Handling, { weight, zone }: Traits) {
    this.#context = context;
    this.#id = workerIdOf(context.session.lease);
    this.#value = JSON.stringify({ name: handling.name, weight, zone });
    this.holdings = new Holdings(context, handling);
    const { signal } = context.session;
    whenAborted(signal, () => this.#endInBackground(signal.reason));
  }

  /** Aborts when the membership begins to end. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Registers the worker. If this rejects, the caller must call `end`. */
  async start(): Promise<void> {
    const { connection, kv, watches, layout, session } = this.#context;
    const { signal } = this;
    const options = { signal, onError: (error: unknown) => this.#refused(error) };
    // The assignments are watched before any can exist.
    const assignments = await NearCache.open(connection, kv, watches, layout.assignment(this.#id), options);
    assignments.onChange((changes) => this.#assign(changes));
    const key = layout.worker(this.#id);
    const success = [op.put(key, this.#value, { lease: session.lease })];
    const response = await commit(
      connection,
      { compare: [when.missing(key)], success, failure: [op.get(key)] },
      signal,
    );
    const token = response.responses[0]?.responseRange?.kvs[0]?.createRevision ?? response.header?.revision ?? 0;
    const workers = await NearCache.open(connection, kv, watches, layout.workers, options);
    workers.onChange(() => this.#review(workers, { key, token }));
    this.#review(workers, { key, token });
  }

  #assign(changes: readonly CacheChange[]): void {
    for (const { key, kv } of changes) {
      const parsed = this.#context.layout.parse(key);
      if (parsed?.kind === 'assignment') this.holdings.setAssigned(parsed.resource, kv !== undefined);
    }
  }

  #review(workers: NearCache, self: Registration): void {
    if (workers.get(self.key)?.createRevision !== self.token) {
      this.#endInBackground(ownershipErrors.workerKeyDeleted());
      return;
    }
    if (this.#coordinator !== undefined) return;
    const older = [...workers.values()].filter(
      ({ lease, createRevision }) => lease !== 0n && createRevision < self.token,
    );
    if (older.length >= COORDINATORS) return;
    this.#coordinator = new Coordinator(this.#context, self, this.signal);
    void this.#coordinator.run();
  }

  /** A worker that may not read its assignments gives up its session, so that its resources move to workers that may. */
  #refused(error: unknown): void {
    if (error instanceof RpcError && error.code === Code.permissionDenied) this.#endInBackground(error);
    else this.#context.report(error);
  }

  #endInBackground(reason: unknown): void {
    this.end(reason).catch(this.#context.report);
  }

  /** Hands over all resources and closes the session. Rejects with RpcError if the revocation of its lease is not confirmed. */
  end(reason: unknown): Promise<void> {
    if (this.#ended !== undefined) return this.#ended;
    const { connection, layout, session } = this.#context;
    // Abort listeners may call this method again, so the promise is stored before any of them runs.
    let close: (handlers: Promise<void>) => void = () => {};
    this.#ended = new Promise<void>((resolve) => {
      close = resolve;
    }).then(() => session.close());
    this.#ending.abort(reason);
    close(this.holdings.stop(reason));
    // Without the worker's key, each resource moves as soon as its own handler returns. If the deletion fails, they all
    // move when the session is closed.
    const leave = { success: [op.delete(layout.worker(this.#id))] };
    if (!session.signal.aborted) commit(connection, leave, session.signal).catch(() => {});
    return this.#ended;
  }

  /** Stops at once without a request. The resources move when the lease expires. */
  abandon(): void {
    this.#context.session.abandon();
  }
}
