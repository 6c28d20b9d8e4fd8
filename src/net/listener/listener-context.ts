// State shared by all HTTP/2 connections of a listener.

import type { CallObserver, RpcMethod } from '../../rpc/handlers.js';
import type { MemoryBudget } from '../../rpc/memory-budget.js';
import type { ReadingTurns } from './backlog.js';
import type { Answering } from './exchange.js';
import type { Turns } from './http2-stream.js';

export interface ServerShared {
  readonly methods: ReadonlyMap<string, RpcMethod>;
  readonly services: ReadonlySet<string>;
  /** Handles requests that are not gRPC. */
  readonly answering: Answering;
  /** If set, every call fails with this message instead of being served. */
  readonly refusal?: string;
  readonly observer: CallObserver | undefined;
  readonly receiveBytesMax: number;
  readonly callsPerConnectionMax: number | undefined;
  /** Schedules the sending of large responses. */
  readonly turns: Turns;
  readonly reading: ReadingTurns;
  /** Monotonic milliseconds. */
  now(): number;
  readonly budget: MemoryBudget;
}
