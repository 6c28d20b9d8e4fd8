// What all connections of a front share.

import type { CallObserver, RpcMethod } from '../../rpc/handlers.js';
import type { MemoryBudget } from '../../rpc/memory-budget.js';
import type { ReadingTurns } from './backlog.js';
import type { Answering } from './exchange.js';
import type { Turns } from './http2-stream.js';

export interface ServerShared {
  readonly methods: ReadonlyMap<string, RpcMethod>;
  readonly services: ReadonlySet<string>;
  /** What is no gRPC. */
  readonly answering: Answering;
  /** Every call is answered with this; undefined: those of `methods` are served. */
  readonly refusal?: string;
  readonly observer: CallObserver | undefined;
  readonly receiveBytesMax: number;
  readonly callsPerConnectionMax: number | undefined;
  /** In which long answers go out. */
  readonly turns: Turns;
  readonly reading: ReadingTurns;
  /** Monotonic milliseconds. */
  now(): number;
  readonly budget: MemoryBudget;
}
