// A process's membership in the group of a service.

import { serviceErrors } from '../../../../errors/service.js';
import { atLeast, check, checkOptions, keySegment } from '../../../base/arguments.js';
import { waitForShared } from '../../../base/cancellation.js';
import type { Sync } from '../../../base/sync.js';
import { admitDirectWrite } from '../../../connection/direct-writes.js';
import type { CallOptions } from '../../../connection/options.js';
import { laneOf } from '../../ownership/lanes.js';
import type { OwnershipWorker } from '../../ownership/worker.js';
import { cellName, requestOf, type ServiceCallOptions, serviceCallOptions, unsentError } from '../caller/request.js';
import type { Definition } from '../definition.js';
import { wrapped } from '../deploy/forms.js';
import { type Addressed, address, namesIn } from '../deploy/routes.js';
import { refusalOfCall } from '../method/scope.js';
import type { SharedGroup } from '../shared-group.js';
import { traceCall } from '../spans.js';
import type { Request } from '../stored/results.js';
import type { Lane } from './lane.js';

type HandleOptions = ServiceCallOptions & { readonly version?: number };

/** Serves the cells of its share of the lanes until it or its client is closed. It recovers from every error. */
export class CellWorker implements AsyncDisposable {
  readonly #group: SharedGroup;
  readonly #definition: Definition;
  readonly #lanes: ReadonlyMap<string, Lane>;
  readonly #worker: OwnershipWorker;
  /** Whether the worker follows its lanes and their calls. It suits a readiness probe. */
  readonly sync: Sync;

  /** @internal */
  constructor(group: SharedGroup, definition: Definition, lanes: ReadonlyMap<string, Lane>, worker: OwnershipWorker) {
    this.#group = group;
    this.#definition = definition;
    this.#lanes = lanes;
    this.#worker = worker;
    this.sync = worker.sync;
  }

  /** The IDs of the cells in the worker's lanes that have work, or that it still has in memory. */
  get owned(): string[] {
    return [...this.#lanes.values().flatMap(({ cells }) => cells.keys())];
  }

  /**
   * Runs a call that a router has sent over the application's own transport. Pass the caller's `id`, because a router repeats
   * requests. Rejects like a call through the store, or with UNAVAILABLE if the worker does not own the cell's lane. While the
   * method has a change with `up`, `version` must say which shape the input has.
   */
  handle(
    cell: string,
    method: string,
    input: unknown,
    options: ServiceCallOptions & { readonly id: string; readonly version?: number },
  ): Promise<unknown> {
    return refusalOfCall() ?? this.#handle(cell, method, input, options);
  }

  /** The owner refuses a method or a version that it does not know, as it does for a stored call. */
  #address(method: string, input: unknown, version: number | undefined): Addressed {
    const route = this.#definition.routes.get(method);
    if (route === undefined) return { method, input };
    const { forms } = route;
    if (version === undefined && forms.oldestRead < forms.version)
      throw new TypeError(
        `options.version is missing: the input of ${JSON.stringify(method)} may have versions ${forms.oldestRead} to ${forms.version}`,
      );
    if (version === undefined || version === forms.version) return address(route, input);
    return { ...namesIn(route), input: wrapped([{ version, value: input }]) };
  }

  async #handle(cell: string, method: string, input: unknown, given: HandleOptions = {}): Promise<unknown> {
    check('cell', cell, cellName);
    check('method', method, keySegment);
    checkOptions(given, { ...serviceCallOptions, version: atLeast(1) });
    const { version, ...options } = given;
    const request = requestOf(this.#group.caller.newId, cell, this.#address(method, input, version), options);
    const notOwner = (): Error => unsentError(cell, request, serviceErrors.notOwner(cell));
    const lane = this.#lanes.get(laneOf(cell));
    if (lane === undefined) throw notOwner();
    admitDirectWrite();
    if (!lane.isReady) await waitForShared(this.#group.connection.environment, lane.ready, request, '').catch(() => {});
    if (!lane.isReady || lane.watch.signal.aborted) throw notOwner();
    const handle = (sent: Request): Promise<Uint8Array> => lane.cell(cell).handle(sent);
    return await traceCall(this.#group, 'handle', [cell, method], request, handle);
  }

  /** Hands over the lanes with their waiting calls. See `OwnershipWorker.close`. */
  close(options?: CallOptions): Promise<void> {
    return this.#worker.close(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
