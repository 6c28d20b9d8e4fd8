// The record of a slow request. It holds no values, passwords or tokens.

/**
 * Where a request spends its time, in order:
 * - `queue`: arriving, waiting for memory, admission, and waiting for a leader or for earlier writes;
 * - `sequencer`: waiting for a revision, at the leader of one of several partitions;
 * - `forward`: from sending a write to the leader until its entry reaches this member;
 * - `logSync`: writing and syncing this member's log;
 * - `replicate`: waiting for the commit after that;
 * - `readIndex`: waiting for the leader to confirm a read;
 * - `apply`: applying a write, or waiting until the entries before a read are applied;
 * - `read`: reading keys and encoding them;
 * - `transaction`: a write across partitions;
 * - `handle`: other work of the handler;
 * - `send`: passing the response to the client's connection.
 */
export const STAGES = [
  'queue',
  'sequencer',
  'forward',
  'logSync',
  'replicate',
  'readIndex',
  'apply',
  'read',
  'transaction',
  'handle',
  'send',
] as const;
export type Stage = (typeof STAGES)[number];

export interface SlowRequest {
  /** When the request ended, in milliseconds since the epoch. */
  readonly atMs: number;
  /** The gRPC path, such as `/etcdserverpb.KV/Range`. */
  readonly method: string;
  /** Empty if authentication is disabled. */
  readonly user: string;
  /** `host:port` of the client. */
  readonly remote: string;
  /** The first key range of the request, truncated if it is long. Both are empty if the request names no key. */
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** How many key ranges the request names. */
  readonly ranges: number;
  readonly requestBytes: number;
  readonly responseBytes: number;
  /** The gRPC status. */
  readonly code: number;
  readonly durationMs: number;
  /** Milliseconds in each stage that the request passed. They add up to `durationMs`. */
  readonly stages: Readonly<Partial<Record<Stage, number>>>;
  /** The longest stage. */
  readonly slowestStage: Stage;
  /** The Raft group that the request waited for, if any, and its leader (0 if there was none). */
  readonly partition: number | undefined;
  readonly leader: bigint;
  /** Empty unless the request was traced. */
  readonly traceId: string;
}

export interface SlowRequests {
  /** The most recently logged slow requests, oldest first. */
  recent(): readonly SlowRequest[];
  /** Slow requests since the start, including those that the rate limit kept out of the log. */
  readonly count: number;
}
