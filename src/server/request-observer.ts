// The one hook through which metrics, usage, the slow-request log and tracing see each request.

import type { CallRecord } from '../rpc/call-record.js';
import type { RpcMethod } from '../rpc/handlers.js';
import type { Caller } from './caller.js';
import type { MethodInfo } from './method-info.js';

/** Sees each message of a stream, except the only request of a server stream. */
export interface MessageObserver {
  streamed(method: Pick<RpcMethod, 'kind' | 'path'>, direction: 'received' | 'sent'): void;
}

export interface RequestObserver {
  /** Called when a stream opens. */
  opened?(caller: Caller): void;
  /** Called before a request is checked. Requests that are rejected for lack of memory never start. */
  started?(call: CallRecord, method: MethodInfo<unknown>): void;
  /**
   * Called once for each unary request (gRPC, pipelined or JSON) and each accepted RangeStream, when it has ended.
   * `method.keys(call.request)` gives its key ranges, unless `call.request` is undefined. This runs for every put and get,
   * so it must not allocate in the common case. It must not throw, and must copy any bytes that it retains.
   */
  completed(call: CallRecord, method: MethodInfo<unknown>): void;
}
