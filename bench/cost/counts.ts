// What the cost check counts.

/**
 * - `blocks`: executions of JavaScript functions and of the blocks in them, as V8's coverage counts them.
 * - `heap`: bytes allocated on V8's heap.
 * - `buffers`: bytes allocated outside it.
 * - `io`: bytes read from and written to files and sockets.
 */
export const METRICS = ['blocks', 'heap', 'buffers', 'io'] as const;
export type Metric = (typeof METRICS)[number];

export const ROLES = ['leader', 'follower'] as const;
export type Role = (typeof ROLES)[number];

export interface Count {
  readonly total: number;
  /** By file and function name. Exact for blocks, sampled for allocations, and empty for I/O. */
  readonly byFunction: ReadonlyMap<string, number>;
}

/** The work of one member during one workload. */
export type Counts = Readonly<Record<Metric, Count>>;

export interface WorkloadCost extends Readonly<Record<Role, Counts>> {
  readonly operations: number;
  /** What one operation is, such as "key". */
  readonly unit: string;
}

/** The costs of one build, by the name of the workload. */
export type Costs = ReadonlyMap<string, WorkloadCost>;
