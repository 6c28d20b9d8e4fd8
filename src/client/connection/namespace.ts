// A connection that adds a prefix to the keys in requests and removes it from the keys in responses. Reads,
// transactions, watches, locks and elections all work on top of it.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  type CompareInit,
  type DeleteRangeResponse,
  KVService,
  LeaseService,
  type LeaseTimeToLiveResponse,
  type PutResponse,
  type RangeResponse,
  type RangeStreamResponse,
  type RequestOpInit,
  type ResponseOp,
  type TxnRequestInit,
  type TxnResponse,
  type WatchRequestInit,
  type WatchResponse,
  WatchService,
} from '../../../proto/gen/rpc.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { checkOptions, flag } from '../base/arguments.js';
import { type Bytes, keptBytes, prefixEnd, toBytes } from '../base/bytes.js';
import type { ClientEnvironment } from '../base/environment.js';
import { messageWithToJson } from '../base/json.js';
import type { Connection } from './connection.js';
import { isAbsoluteKey } from './guard.js';
import type { CallKind, UnaryOptions } from './options.js';
import type { ClientStream, StreamHandlers } from './stream.js';

interface RangeInit {
  readonly key?: Uint8Array | undefined;
  readonly rangeEnd?: Uint8Array | undefined;
}

/** The client's own connection, which all its namespaces share. */
export const rootOf = (connection: Connection): Connection => connection.namespace?.root ?? connection;

/** The key that the server stores for `key`, for places that a namespace does not translate. */
export const storedKey = ({ namespace }: Connection, key: Bytes): Uint8Array =>
  Buffer.concat([namespace?.prefix ?? Buffer.of(), toBytes(key)]);

export interface NamespaceOptions {
  /** Accepts a prefix without a separator at its end. The namespace `tenants/1` then also has the keys of `tenants/10`. */
  readonly allowOverlap?: boolean;
}

/** Any ASCII character other than a letter or digit, or any punctuation, space or mathematical sign. */
const ENDS_WITH_SEPARATOR = /[[\p{ASCII}--[A-Za-z0-9]]\p{P}\p{Z}\p{Sm}]$/v;

/**
 * Throws TypeError for a prefix that the prefix of a sibling could start with, unless `options` allow that. Bytes are judged as
 * UTF-8, in which an invalid byte is no separator.
 */
export function checkNamespace(prefix: Bytes, options: NamespaceOptions): void {
  const text = Buffer.from(toBytes(prefix, 'prefix')).toString();
  checkOptions(options, { allowOverlap: flag });
  if (text === '') throw new TypeError('a namespace needs a prefix, such as "app/"');
  if (options.allowOverlap === true || ENDS_WITH_SEPARATOR.test(text)) return;
  const [own, sibling, closed] = ['', '0', '/'].map((end) => JSON.stringify(text + end));
  throw new TypeError(
    `the namespace ${own} would contain the keys of ${sibling}: end its prefix with a separator, as in ${closed}, or pass { allowOverlap: true } to reach keys that are already stored under ${own}`,
  );
}

/** Translates requests and responses for one prefix. */
class Prefix {
  readonly #prefix: Uint8Array;

  constructor(prefix: Bytes) {
    this.#prefix = keptBytes(prefix, 'prefix');
  }

  #prefixed(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.#prefix, key]);
  }

  range<T extends RangeInit>(request: T): T {
    const { key = new Uint8Array(0), rangeEnd: end } = request;
    // An empty key stays empty, so that the server rejects it as it does outside a namespace.
    if (key.length === 0) return request;
    if (isAbsoluteKey(key)) return request;
    if (end === undefined || end.length === 0) return { ...request, key: this.#prefixed(key) };
    const toLast = end.length === 1 && end[0] === 0;
    return { ...request, key: this.#prefixed(key), rangeEnd: toLast ? prefixEnd(this.#prefix) : this.#prefixed(end) };
  }

  txn(request: TxnRequestInit): TxnRequestInit {
    return {
      compare: (request.compare ?? []).map((compare: CompareInit) => this.range(compare)),
      success: (request.success ?? []).map((op) => this.#op(op)),
      failure: (request.failure ?? []).map((op) => this.#op(op)),
      reserve: request.reserve,
    };
  }

  #op({ requestRange, requestPut, requestDeleteRange, requestTxn, requestAdd }: RequestOpInit): RequestOpInit {
    return {
      requestRange: requestRange && this.range(requestRange),
      requestPut: requestPut && this.range(requestPut),
      requestDeleteRange: requestDeleteRange && this.range(requestDeleteRange),
      requestTxn: requestTxn && this.txn(requestTxn),
      requestAdd: requestAdd && this.range(requestAdd),
    };
  }

  watch(request: WatchRequestInit): WatchRequestInit {
    const { createRequest } = request;
    return createRequest === undefined ? request : { ...request, createRequest: this.range(createRequest) };
  }

  stripKey = (kv: KeyValue): KeyValue => ({ ...kv, key: kv.key.subarray(this.#prefix.length) });

  #stripOptional = (kv: KeyValue | undefined): KeyValue | undefined => kv && this.stripKey(kv);

  rangeResponse = (r: RangeResponse): RangeResponse => ({ ...r, kvs: r.kvs.map(this.stripKey) });
  rangeChunk = ({ rangeResponse: r }: RangeStreamResponse): RangeStreamResponse => ({
    rangeResponse: r && this.rangeResponse(r),
  });
  put = (r: PutResponse): PutResponse => ({ ...r, prevKv: this.#stripOptional(r.prevKv) });
  deleteResponse = (r: DeleteRangeResponse): DeleteRangeResponse => ({ ...r, prevKvs: r.prevKvs.map(this.stripKey) });
  txnResponse = (r: TxnResponse): TxnResponse => ({ ...r, responses: r.responses.map((one) => this.#opResponse(one)) });

  #opResponse({ responseRange, responsePut, responseDeleteRange, responseTxn, responseAdd }: ResponseOp): ResponseOp {
    return {
      responseRange: responseRange && this.rangeResponse(responseRange),
      responsePut: responsePut && this.put(responsePut),
      responseDeleteRange: responseDeleteRange && this.deleteResponse(responseDeleteRange),
      responseTxn: responseTxn && this.txnResponse(responseTxn),
      responseAdd,
    };
  }

  watchResponse = (r: WatchResponse): WatchResponse => ({
    ...r,
    events: r.events.map(({ type, kv, prevKv }) => ({
      type,
      kv: this.#stripOptional(kv),
      prevKv: this.#stripOptional(prevKv),
    })),
  });

  /** Filters the keys of a lease, which may include keys outside the namespace. */
  timeToLiveResponse = (r: LeaseTimeToLiveResponse): LeaseTimeToLiveResponse => {
    const { length } = this.#prefix;
    const isOwn = (key: Uint8Array): boolean => Buffer.compare(key.subarray(0, length), this.#prefix) === 0;
    return { ...r, keys: r.keys.filter(isOwn).map((key) => key.subarray(length)) };
  };
}

// biome-ignore lint/suspicious/noExplicitAny: one table for methods of every type, each entry of which fits its method.
type Any = any;

interface Translation {
  readonly toServer: (request: Any) => Any;
  readonly fromServer: (response: Any) => Any;
}

const identity = <T>(message: T): T => message;

function translations(prefix: Prefix): ReadonlyMap<string, Translation> {
  const range = (request: RangeInit): RangeInit => prefix.range(request);
  return new Map<string, Translation>([
    [KVService.range.path, { toServer: range, fromServer: prefix.rangeResponse }],
    [KVService.rangeStream.path, { toServer: range, fromServer: prefix.rangeChunk }],
    [KVService.put.path, { toServer: range, fromServer: prefix.put }],
    [KVService.deleteRange.path, { toServer: range, fromServer: prefix.deleteResponse }],
    [KVService.txn.path, { toServer: (request) => prefix.txn(request), fromServer: prefix.txnResponse }],
    [WatchService.watch.path, { toServer: (request) => prefix.watch(request), fromServer: prefix.watchResponse }],
    [LeaseService.leaseTimeToLive.path, { toServer: identity, fromServer: prefix.timeToLiveResponse }],
  ]);
}

export class NamespacedConnection implements Connection {
  readonly namespace: NonNullable<Connection['namespace']>;
  readonly #base: Connection;
  readonly #prefix: Prefix;
  readonly #translations: ReadonlyMap<string, Translation>;

  /** `prefix` must have passed `checkNamespace`. */
  constructor(base: Connection, prefix: Bytes) {
    this.#base = base;
    this.#prefix = new Prefix(prefix);
    this.#translations = translations(this.#prefix);
    const outer = base.namespace ?? { root: base, prefix: Buffer.of() };
    this.namespace = { root: outer.root, prefix: keptBytes(Buffer.concat([outer.prefix, toBytes(prefix)])) };
  }

  get environment(): ClientEnvironment {
    return this.#base.environment;
  }

  get closed(): boolean {
    return this.#base.closed;
  }

  /** @internal */
  get tracer(): Connection['tracer'] {
    return this.#base.tracer;
  }

  get binding(): Connection['binding'] {
    return this.#base.binding;
  }

  /** @internal */
  checkWatch(range: RangeInit): void {
    this.#base.checkWatch?.(this.#prefix.range(range));
  }

  async unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: UnaryOptions,
    onUncertain?: () => void,
  ): Promise<Res> {
    const { toServer = identity, fromServer = identity } = this.#translations.get(method.path) ?? {};
    const response = await this.#base.unary(method, toServer(request), kind, options, onUncertain);
    // The translation copies key-values, and copies lack `toJSON`.
    const translated = fromServer(response);
    return options?.isRaw === true ? translated : messageWithToJson(method.response, translated);
  }

  async stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
  ): Promise<ClientStream<ReqInit>> {
    const { toServer = identity, fromServer = identity } = this.#translations.get(method.path) ?? {};
    const onMessage = (message: Res): void => {
      const translated = fromServer(message);
      handlers.onMessage(handlers.isRaw === true ? translated : messageWithToJson(method.response, translated));
    };
    const stream = await this.#base.stream(method, { ...handlers, onMessage }, signal);
    return { ...stream, send: (request) => stream.send(toServer(request)) };
  }
}
