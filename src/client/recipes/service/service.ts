// A cell service: methods that run in the owner of each cell, and that any process can call. See docs/design/services.md.

import { Code, clientErrors, type RpcError } from '../../../errors.js';
import { callback, check, checkOptions, refuseOptions, trailingOptions } from '../../base/arguments.js';
import { callSafely, reporterOf } from '../../base/callbacks.js';
import { jsonCopy } from '../../base/storable.js';
import { Codec } from '../../collection/codec.js';
import { Collection } from '../../collection/collection.js';
import type { Connection } from '../../connection/connection.js';
import { admitDirectWrite } from '../../connection/direct-writes.js';
import type { CallOptions } from '../../connection/options.js';
import type { StmAttempt } from '../../stm/stm.js';
import { NearCache } from '../../watch/near-cache.js';
import { type GroupAccess, resourceId } from '../ownership/context.js';
import { type JoinOptions, joinGroup, joinOptions } from '../ownership/join.js';
import { Host } from '../shared/host.js';
import { bugReporter, deadLetterWarner } from './worker/bugs.js';
import type { FinishedCall } from './cell/call.js';
import { Caller, type Calling } from './caller/caller.js';
import { Cell } from './cell/cell.js';
import { cellCommits } from './stored/lane-batcher.js';
import type { Definition, Input, MethodInput, Output, Schemas } from './definition.js';
import { explainingDenial } from './caller/denials.js';
import { Expiry } from './stored/expiry.js';
import { refusalOfCall } from './method/scope.js';
import { PlaceChecks } from './method/misplaced.js';
import { namesOf, refuseOtherService } from './worker/one-service.js';
import { keysOf } from './stored/results.js';
import { Copies } from './reads/copies.js';
import { Queries } from './reads/queries.js';
import { CallReporter } from './worker/reporter.js';
import { requestOf, type ServiceCallOptions, serviceCallOptions, unsentError } from './caller/request.js';
import { CellSends, type SendStatus } from './caller/dead-letters.js';
import { senderIn } from './method/outgoing.js';
import { Sender } from './caller/sender.js';
import { Waking } from './sends/waking.js';
import type { Serving } from './worker/serving.js';
import { traceCall, traceSend } from './spans.js';
import { CellWorker } from './worker/worker.js';

/**
 * The options of `join`, with production defaults. The `name` is the host name and process ID. The `session` is `guarded`, with a
 * TTL of 10 seconds and, except on etcd, a `graceMs` of 250.
 */
export interface ServeOptions extends Partial<Omit<JoinOptions, 'prepare'>> {
  /** A call whose runs take longer in total fails, and the cell's other calls continue. Default: 5,000. */
  readonly timeoutMs?: number;
  /** Called for each call that ends in this worker, with its wait, runs and error. It suits metrics and logs. */
  readonly onCall?: (call: FinishedCall) => void;
}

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

const GRACE_MS = 250;
const METHOD_TIMEOUT_MS_DEFAULT = 5_000;

const { prepare: _prepare, ...joinFields } = joinOptions;
const serveOptions = { ...joinFields, timeoutMs: serviceCallOptions.timeoutMs, onCall: callback };

interface Shared extends Calling {
  readonly callers: Map<string, Caller>;
  readonly sender: Sender;
  readonly waking: Waking;
  readonly copies: Copies;
  readonly queries: Queries;
}

function sharedOf(access: GroupAccess, closed: AbortSignal): Shared {
  const expiry = new Expiry(access.connection, access.layout.group);
  const waking = new Waking(access);
  const copies = new Copies(access, closed);
  const queries = new Queries(access, copies);
  return {
    ...access,
    closed,
    expiry,
    submissions: cellCommits(access),
    callers: new Map(),
    sender: new Sender(access, waking),
    waking,
    copies,
    queries,
  };
}

/** The leases and watches of a group outlast the service's object, which a program may define again for every call. */
const groupsByConnection = new WeakMap<Connection, Map<string, Shared>>();

/** The methods of each cell take effect one at a time, atomically and once. */
export class Service<Collections extends Schemas = Schemas, M = unknown, Q = unknown> {
  readonly #calling: Shared;
  readonly #definition: Definition;

  /** @internal */
  constructor(access: GroupAccess, closed: AbortSignal, definition: Definition) {
    const { connection, layout } = access;
    const groups = groupsByConnection.getOrInsertComputed(connection, () => new Map<string, Shared>());
    this.#calling = groups.getOrInsertComputed(layout.group, () => sharedOf(access, closed));
    this.#definition = definition;
  }

  /**
   * Returns the methods and queries of a cell. A call goes through the store, adds the cell to the group if it is new or idle, and waits for an owner.
   * It rejects with MethodError if the method throws, and otherwise with an RpcError, which is `retryable` if a later call may
   * succeed and no call with its ID has taken effect.
   */
  at(cell: string): CellClient<M> & CellClient<Q, CallOptions> {
    check('cell', cell, resourceId);
    const methods = [...this.#definition.methods.keys()].map((method) => [
      method,
      (input: unknown, options?: ServiceCallOptions) => refusalOfCall() ?? this.#call(cell, method, input, options),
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
    check('cell', cell, resourceId);
    const methods = [...this.#definition.methods.keys()].map((method) => [
      method,
      (input: unknown, options?: ServiceCallOptions) => refusalOfCall() ?? this.#send(cell, method, input, options),
    ]);
    return Object.fromEntries(methods);
  }

  /**
   * Returns the methods of a cell as sends from a method of any service in the same namespace, whose context has `tx`. Like those of
   * the context's `send`, they are stored by that method's commit, and then take effect once and in order.
   */
  sendIn(tx: StmAttempt, cell: string): { readonly [Name in keyof M]: (...input: MethodInput<M[Name]>) => void } {
    check('cell', cell, resourceId);
    const send = senderIn(tx, this.#calling, cell);
    const methods = [...this.#definition.methods.keys()].map((method) => [
      method,
      (input: unknown, ...rest: unknown[]) => {
        trailingOptions(rest, {});
        send(method, input);
      },
    ]);
    return Object.fromEntries(methods);
  }

  async #send(cell: string, method: string, input: unknown, options: ServiceCallOptions = {}): Promise<void> {
    checkOptions(options, serviceCallOptions);
    const { layout, closed, sender } = this.#calling;
    if (closed.aborted) throw clientErrors.closed();
    admitDirectWrite();
    const sending = traceSend(this.#calling, [cell, method], options.id, (trace) =>
      sender.send(keysOf(layout, cell), method, input, options, trace),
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

  async #call(cell: string, method: string, input: unknown, options?: ServiceCallOptions): Promise<unknown> {
    const { connection, layout, closed, callers } = this.#calling;
    const request = requestOf(connection.environment, [cell, method], input, options);
    if (closed.aborted) throw unsentError(cell, request, clientErrors.closed());
    admitDirectWrite();
    const open = (): Caller => new Caller(this.#calling, keysOf(layout, cell), () => callers.delete(cell));
    const caller = callers.getOrInsertComputed(cell, open);
    const result = traceCall(this.#calling, 'call', [cell, method], request, (sent) => caller.call(sent));
    return await explainingDenial(this.#calling, result, true);
  }

  /** Returns the collections of a cell in the store, to read, follow, watch or write them without a call. The owner sees such writes. */
  collections(cell: string): {
    readonly [Name in keyof Collections]: Collection<Output<Collections[Name]>, Input<Collections[Name]>>;
  } {
    check('cell', cell, resourceId);
    const { connection, kv, watches, layout } = this.#calling;
    const access = { connection, kv, watches, cache: NearCache.open.bind(NearCache, connection, kv, watches) };
    const keys = keysOf(layout, cell);
    const collectionsOf = (kind: 'state' | 'stored') =>
      [...this.#definition[kind]].map(([name, schema]) => [
        name,
        new Collection(access, new Codec(`${keys[kind]}${name}/`, schema, undefined, kind === 'state'), 'deep'),
      ]);
    return Object.fromEntries([...collectionsOf('state'), ...collectionsOf('stored')]);
  }

  /** Lists the sends and then the timers of a cell that have not taken effect, by their IDs. It is not a snapshot. */
  async *sends(cell: string, options: CallOptions = {}): AsyncGenerator<SendStatus> {
    yield* new CellSends(this.#calling, cell, options).list();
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

  /**
   * Joins the group, and serves a share of its cells, balanced by their calls. Rejects if the worker cannot be registered, and with
   * FAILED_PRECONDITION if the group has another service.
   */
  async serve(options: ServeOptions = {}): Promise<CellWorker> {
    return await explainingDenial(this.#calling, this.#serve(options));
  }

  async #serve(options: ServeOptions): Promise<CellWorker> {
    checkOptions(options, serveOptions);
    const { connection, layout, closed } = this.#calling;
    const {
      name = connection.environment.processName?.() ?? 'worker',
      session = () => Host.of(connection).workerSession(layout.group, closed, GRACE_MS),
      timeoutMs = METHOD_TIMEOUT_MS_DEFAULT,
      onCall,
      ...join
    } = options;
    const report = reporterOf(`the service worker ${JSON.stringify(name)}`, join.onError);
    const serving: Serving = {
      ...this.#calling,
      ...this.#definition,
      commits: cellCommits(this.#calling),
      places: new PlaceChecks(this.#definition, this.#calling.queries.probe),
      reporter: new CallReporter(),
      timeoutMs,
      // A router only waits for the owner of a cell, and so could not bring an idle one back.
      removesIdleCells: !join.address,
      report,
      reportBug: bugReporter(join.onError && report),
      warnOfDeadLetter: deadLetterWarner(this.#calling),
      onCall: onCall && ((call) => callSafely('onCall', () => onCall(call))),
    };
    const settings: JoinOptions<Cell> = { ...join, name, session, prepare: (resource) => Cell.load(serving, resource) };
    const names = namesOf(this.#definition);
    await refuseOtherService(this.#calling, names);
    const worker = await joinGroup(this.#calling, closed, settings, (resource, cell) => cell.serve(resource), {
      service: names,
      onJoined: (context, signal) => void serving.reporter.publish(context, signal),
    });
    // Another service may have started at the same time.
    await refuseOtherService(this.#calling, names).catch(async (error: RpcError) => {
      if (error.code !== Code.failedPrecondition) return;
      await worker.close().catch(report);
      throw error;
    });
    return new CellWorker(this.#calling, worker);
  }
}

refuseOptions(Service.prototype, ['at', 'send', 'sendIn', 'collections']);
