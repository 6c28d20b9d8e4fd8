// Histories in Jepsen's format: clients' requests and responses, with their times.

/** A JSON value, as used for operations' inputs and outputs. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/**
 * `invoke`: the request was sent. `ok`: it took effect, and the value is the result. `fail`: it certainly had no
 * effect. `info`: the outcome is unknown; the operation stays open forever, and a new process replaces its process.
 */
export type EventType = 'invoke' | 'ok' | 'fail' | 'info';

export interface HistoryEvent {
  /** Position in the history, from 0. */
  readonly index: number;
  readonly type: EventType;
  /** The logical client; `nemesis` for faults. A process has at most one operation open. */
  readonly process: number | 'nemesis';
  /** The function: `read`, `write`, `cas`, `txn`, … */
  readonly f: string;
  readonly value: Json;
  /** Nanoseconds since the run began, never decreasing. */
  readonly timeNs: number;
  /** Why the operation failed or has an unknown outcome. */
  readonly error?: string;
}

export type History = readonly HistoryEvent[];

/** An invocation paired with its outcome. */
export interface Operation {
  readonly process: number;
  readonly f: string;
  /** Also `info` if the history ends before the completion. */
  readonly type: 'ok' | 'fail' | 'info';
  /** Value of the invocation. */
  readonly input: Json;
  /** Value of the completion, or of the invocation if there is no completion. */
  readonly output: Json;
  /** History index of the invocation. Anomalies refer to the operation by it. */
  readonly index: number;
  /** History index of the completion; Infinity if the outcome is unknown. */
  readonly endIndex: number;
  readonly startNs: number;
  /** Completion time; Infinity if the outcome is unknown. */
  readonly endNs: number;
  readonly error?: string;
}
