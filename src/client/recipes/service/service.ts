// A cell service: methods that run in the owner of each cell, and that any process can call. See docs/design/services.md.

import { clientErrors } from '../../../errors.js';
import { check, checkOptions, refuseOptions, trailingOptions } from '../../base/arguments.js';
import { jsonCopy } from '../../base/storable.js';
import { Collection } from '../../collection/collection.js';
import { admitDirectWrite } from '../../connection/direct-writes.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import type { StmAttempt } from '../../stm/stm.js';
import { type GroupAccess, resourceId } from '../ownership/context.js';
import { explainingDenial } from './caller/denials.js';
import { cellName, requestOf, type ServiceCallOptions, serviceCallOptions, unsentError } from './caller/request.js';
import { deleteCell, deleteService } from './control/deletions.js';
import { allSends, CellSends, type SendStatus } from './control/sends.js';
import { codecOf, type Definition, type Input, type MethodInput, type Output, type Schemas } from './definition.js';
import { checkDeploy, type DeployCheck } from './deploy/check.js';
import { convertAll } from './deploy/convert.js';
import { address, type Route } from './deploy/routes.js';
import { senderIn } from './method/outgoing.js';
import { refusalOfCall } from './method/scope.js';
import { type SharedGroup, sharedGroupOf } from './shared-group.js';
import { traceCall, traceSend } from './spans.js';
import { cellsOf } from './stored/items.js';
import { keysOf } from './stored/keys.js';
import { type ServeOptions, serve } from './worker/serve.js';
import type { CellWorker } from './worker/worker.js';

export type { ServeOptions };

/** A function without an input takes `undefined` before its options. */
export type CallArguments<Rest extends unknown[], Options> = [] extends Rest
  ? [input?: Rest[0], options?: Options]
  : [input: Rest[0], options?: Options];

/** The methods or queries of a service as callers see them. One without an input takes `undefined` before its options. */
export type CellClient<M, Options = ServiceCallOptions> = {
  readonly [Name in keyof M]: M[Name] extends (context: never, ...input: infer Rest) => infer Value
    ? (...args: CallArguments<Rest, Options>) => Promise<Awaited<Value>>
    : never;
};

/** The methods of a service as senders see them. */
export type CellSender<M> = {
  readonly [Name in keyof M]: M[Name] extends (context: never, ...input: infer Rest) => unknown
    ? (...args: CallArguments<Rest, ServiceCallOptions>) => Promise<void>
    : never;
};

/** The methods of each cell take effect one at a time, atomically and once. */
export class Service<Collections extends Schemas = Schemas, M = unknown, Q = unknown> {
  readonly #calling: SharedGroup;
  readonly #definition: Definition;
  /** Copying an object is much faster than building one. */
  readonly #methodNames: object;

  /** @internal */
  constructor(access: GroupAccess, closed: AbortSignal, definition: Definition) {
    this.#calling = sharedGroupOf(access, closed);
    this.#definition = definition;
    this.#methodNames = Object.fromEntries(definition.methods);
  }

  /**
   * Returns the methods and queries of a cell. A call goes through the store and waits for an owner.
   * It rejects with MethodError if the method throws, and otherwise with an RpcError, which is `retryable` if a later call may
   * succeed and no call with its ID has taken effect.
   */
  at(cell: string): CellClient<M> & CellClient<Q, CallOptions> {
    check('cell', cell, resourceId);
    const methods = Array.from(this.#definition.methods, ([method, route]) => [
      method,
      (input: unknown, options?: ServiceCallOptions) => refusalOfCall() ?? this.#call(cell, route, input, options),
    ]);
    const queries = [...this.#definition.queries].map(([name, query]) => [
      name,
      (input: unknown, options?: CallOptions) => refusalOfCall() ?? this.#query(cell, query, input, options),
    ]);
    return Object.fromEntries([...methods, ...queries]);
  }

  /**
   * Returns the methods of a cell as sends. A send resolves when it is stored, and then takes effect once, however long the cell has no
   * owner. If its method throws, it is retried. It stores a result only if it has an `id`, with which it is safe to repeat.
   */
  send(cell: string): CellSender<M> {
    check('cell', cell, cellName);
    const methods: Record<string, unknown> = { ...this.#methodNames };
    for (const [method, route] of this.#definition.methods)
      methods[method] = (input: unknown, options?: ServiceCallOptions) =>
        refusalOfCall() ?? this.#send(cell, route, input, options);
    return methods as CellSender<M>;
  }

  /**
   * Returns the methods of a cell as sends from a method of any service in the same namespace, whose context has `tx`. Like those of
   * the context's `send`, they are stored by that method's commit, and then take effect once and in order.
   */
  sendIn(tx: StmAttempt, cell: string): { readonly [Name in keyof M]: (...input: MethodInput<M[Name]>) => void } {
    check('cell', cell, cellName);
    const send = senderIn(tx, this.#calling, cell);
    const methods = Array.from(this.#definition.methods, ([method, route]) => [
      method,
      (input: unknown, ...rest: unknown[]) => {
        trailingOptions(rest, {});
        send(route, input);
      },
    ]);
    return Object.fromEntries(methods);
  }

  async #send(cell: string, route: Route, input: unknown, options: ServiceCallOptions = {}): Promise<void> {
    checkOptions(options, serviceCallOptions);
    const { layout, closed, sender } = this.#calling;
    if (closed.aborted) throw clientErrors.closed();
    admitDirectWrite();
    const sending = traceSend(this.#calling, [cell, route.name], options.id, (trace) =>
      sender.send(keysOf(layout, cell), address(route, input), options, trace),
    );
    await explainingDenial(this.#calling, sending);
  }

  async #query(
    cell: string,
    query: (context: object, input: unknown) => unknown,
    input: unknown,
    options?: CallOptions,
  ): Promise<unknown> {
    // The query runs later, so it gets a copy, as a method does.
    const copy = jsonCopy('input', input);
    const ask = (context: object): unknown => query(context, copy);
    const { layout, closed, queries } = this.#calling;
    if (closed.aborted) throw clientErrors.closed();
    return await explainingDenial(this.#calling, queries.run(this.#definition, keysOf(layout, cell), ask, options));
  }

  async #call(cell: string, route: Route, input: unknown, options?: ServiceCallOptions): Promise<unknown> {
    check('cell', cell, cellName);
    const { layout, closed, caller } = this.#calling;
    const request = requestOf(caller.newId, cell, address(route, input), options);
    if (closed.aborted) throw unsentError(cell, request, clientErrors.closed());
    admitDirectWrite();
    const result = traceCall(this.#calling, 'call', [cell, route.name], request, (sent) =>
      caller.call(keysOf(layout, cell), sent),
    );
    return await explainingDenial(this.#calling, result, true);
  }

  /** Returns the collections of a cell in the store, to read, follow, watch or write them without a call. The owner sees such writes. */
  collections(cell: string): {
    readonly [Name in keyof Collections]: Collection<Output<Collections[Name]>, Input<Collections[Name]>>;
  } {
    check('cell', cell, resourceId);
    const { collectionAccess: access, layout } = this.#calling;
    const keys = keysOf(layout, cell);
    const collectionsOf = (kind: 'state' | 'stored') =>
      Array.from(this.#definition[kind].keys(), (name) => [
        name,
        new Collection(access, codecOf(this.#definition, keys, kind, name), 'deep'),
      ]);
    return Object.fromEntries([...collectionsOf('state'), ...collectionsOf('stored')]);
  }

  /** Lists the pending sends of a cell in their order, then its failed sends, and then its timers. It is not a snapshot. */
  async *sends(cell: string, options: CallOptions = {}): AsyncGenerator<SendStatus> {
    yield* new CellSends(this.#calling, cell, options).list();
  }

  /** Lists the sends and timers of all cells. It is not a snapshot, and reads all `state`. `timeoutMs` applies to each request. */
  async *allSends(options: CallOptions = {}): AsyncGenerator<SendStatus> {
    await this.#begin(options);
    yield* allSends(this.#calling, options);
  }

  /** Makes a timer, a failed send or a dead letter due at once. `id` is that of its `SendStatus`. Resolves to false if there is none. */
  async runNow(cell: string, id: string, options: CallOptions = {}): Promise<boolean> {
    return await new CellSends(this.#calling, cell, options).runNow(id);
  }

  /** Deletes a send, a timer or a dead letter, which then never runs. `id` is that of its `SendStatus`. Resolves to false if there is none. */
  async cancel(cell: string, id: string, options: CallOptions = {}): Promise<boolean> {
    return await new CellSends(this.#calling, cell, options).cancel(id);
  }

  /** Like `sends`, but lists only those that have no attempts left. The loop may requeue and discard them. */
  async *deadLetters(cell: string, options: CallOptions = {}): AsyncGenerator<SendStatus> {
    yield* new CellSends(this.#calling, cell, options).deadLetters();
  }

  /** Lets a dead letter run again at once, with all its attempts. `id` is that of its `SendStatus`. Resolves to false if there is none. */
  async requeue(cell: string, id: string, options: CallOptions = {}): Promise<boolean> {
    return await new CellSends(this.#calling, cell, options).applyTo(id, 'requeue');
  }

  /** Requeues the dead letters of a cell, the oldest first, and resolves to their number. `timeoutMs` applies to each request. */
  async requeueAll(cell: string, options: CallOptions = {}): Promise<number> {
    return await new CellSends(this.#calling, cell, options).applyToAll('requeue');
  }

  /** Deletes a dead letter. `id` is that of its `SendStatus`. Resolves to false if there is none. */
  async discard(cell: string, id: string, options: CallOptions = {}): Promise<boolean> {
    return await new CellSends(this.#calling, cell, options).applyTo(id, 'discard');
  }

  /** Deletes the dead letters of a cell, and resolves to their number. `timeoutMs` applies to each request. */
  async discardAll(cell: string, options: CallOptions = {}): Promise<number> {
    return await new CellSends(this.#calling, cell, options).applyToAll('discard');
  }

  async #begin(options: CallOptions): Promise<void> {
    checkOptions(options, callOptions);
    await this.#calling.upgrade.pass(options);
  }

  /** Lists the cells that have stored or waiting data, also idle ones. It is not a snapshot. `timeoutMs` applies to each request. */
  async *cells(options: CallOptions = {}): AsyncGenerator<string> {
    await this.#begin(options);
    yield* cellsOf(this.#calling, options);
  }

  /** Deletes the values, sends, timers and dead letters of a cell at once. Resolves to false if it had none. Waiting calls then find it empty. */
  async deleteCell(cell: string, options: CallOptions = {}): Promise<boolean> {
    check('cell', cell, resourceId);
    checkOptions(options, callOptions);
    admitDirectWrite();
    return await deleteCell(this.#calling, cell, options);
  }

  /** Deletes all cells and the group. Rejects with FAILED_PRECONDITION while the service has a worker. */
  async deleteService(options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    admitDirectWrite();
    await deleteService(this.#calling, options);
  }

  /**
   * Finds what `serve` would refuse this definition for, and what still needs its `changes`. It reads all keys of the cells, and writes
   * nothing. `timeoutMs` applies to each request.
   */
  async checkDeploy(options: CallOptions = {}): Promise<DeployCheck> {
    await this.#begin(options);
    return await checkDeploy(this.#calling, this.#definition, options);
  }

  /**
   * Rewrites the values, timers and failed sends that have only a former name or shape, or that of a version which was rolled back.
   * The definition that is served also renews their former shapes with its `down`, or removes them if it has none. Resolves to their number.
   *
   * It rejects with FAILED_PRECONDITION if a running worker could not read them, or after the others if a conversion fails, and with
   * ABORTED if another definition is served meanwhile. It is safe to repeat. `timeoutMs` applies to each request.
   */
  async convertAll(options: CallOptions = {}): Promise<number> {
    await this.#begin(options);
    return await convertAll(this.#calling, this.#definition, options);
  }

  /**
   * Joins the group, and serves the cells of a share of its lanes, balanced by their calls. Rejects if the worker cannot be registered, and with
   * FAILED_PRECONDITION if the group has another service or workers with the former keys, or if `checkDeploy` would find an obstacle. After an upgrade it first moves those keys, however long that takes.
   */
  async serve(options: ServeOptions = {}): Promise<CellWorker> {
    return await explainingDenial(this.#calling, serve(this.#calling, this.#definition, options));
  }
}

refuseOptions(Service.prototype, ['at', 'send', 'sendIn', 'collections']);
