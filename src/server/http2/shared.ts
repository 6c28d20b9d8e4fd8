// What all connections of a front share.

import type { MemoryBudget } from '../../runtime/memory-budget.js';
import type { CallObserver, RpcMethod } from '../../runtime/rpc.js';
import type { ReadingTurns } from './backlog.js';
import type { Answering } from './exchange.js';
import type { Turns } from './stream.js';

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
