// A process's membership in the group of a service.

import { serviceErrors } from '../../../../errors/service.js';
import { check, keySegment } from '../../../base/arguments.js';
import type { Sync } from '../../../base/sync.js';
import { admitDirectWrite, inBackground } from '../../../connection/direct-writes.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { OwnershipWorker } from '../../ownership/worker.js';
import type { Cell } from '../cell/cell.js';
import { refusalOfCall } from '../method/scope.js';
import type { Request } from '../stored/results.js';
import { requestOf, type ServiceCallOptions, unsentError } from '../caller/request.js';
import { traceCall } from '../spans.js';

/** Serves its share of the cells until it or its client is closed. It recovers from every error. */
export class CellWorker implements AsyncDisposable {
  readonly #access: GroupAccess;
  readonly #worker: OwnershipWorker<Cell>;
  /** Whether the worker follows its cells and their calls. It suits a readiness probe. */
  readonly sync: Sync;

  /** @internal */
  constructor(access: GroupAccess, worker: OwnershipWorker<Cell>) {
    this.#access = access;
    this.#worker = worker;
    this.sync = worker.sync;
  }

  /** The IDs of the cells that the worker owns. */
  get owned(): string[] {
    return this.#worker.owned;
  }

  /**
   * Runs a call that a router has sent over the application's own transport. Pass the caller's `id`, because a router repeats
   * requests. Rejects like a call through the store, or with UNAVAILABLE if the worker does not own the cell.
   */
  handle(
    cell: string,
    method: string,
    input: unknown,
    options: ServiceCallOptions & { readonly id: string },
  ): Promise<unknown> {
    return refusalOfCall() ?? this.#handle(cell, method, input, options);
  }

  async #handle(cell: string, method: string, input: unknown, options: ServiceCallOptions): Promise<unknown> {
    check('cell', cell, keySegment);
    check('method', method, keySegment);
    const request = requestOf(this.#access.connection.environment, [cell, method], input, options);
    const owned = this.#worker.get(cell);
    if (owned === undefined) throw unsentError(cell, request, serviceErrors.notOwner(cell));
    admitDirectWrite();
    // The cell goes on to run the calls of other tasks.
    const handle = (sent: Request): Promise<Uint8Array> => inBackground(() => owned.prepared.handle(sent));
    return await traceCall(this.#access, 'handle', [cell, method], request, handle);
  }

  /** Hands over the cells with their waiting calls. See `OwnershipWorker.close`. */
  close(options?: CallOptions): Promise<void> {
    return this.#worker.close(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
