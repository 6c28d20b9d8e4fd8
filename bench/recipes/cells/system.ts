// What the benchmark of cells needs from each system.

import type { Processes } from './processes.js';

/** The callers' side of a system. Disposing of it closes its connections. */
export interface Counters extends Disposable {
  add(cell: string): Promise<unknown>;
  read(cell: string): Promise<number>;
  /** Resolves when the addition is stored, which may be before it takes effect. */
  send?(cell: string): Promise<unknown>;
  /** Makes later calls use new connections: without `keepAlive`, one for each call. No call may be in flight. */
  reconnect?(options: { keepAlive: boolean }): void;
}

export interface System {
  /** The name and the version. */
  readonly title: string;
  readonly protocol: 'hexkeep' | 'http';
  /** Starts the server and the worker. Resolves to the callers' `host:port` when both are ready. */
  start(processes: Processes): Promise<string>;
}
