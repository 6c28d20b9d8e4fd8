import type { Verdict } from '../checkers/types.js';
import type { History } from '../history/types.js';

/** A fault as it was actually injected. */
export interface FaultBand {
  readonly kind: string;
  readonly startMs: number;
  readonly endMs: number;
  /** Description of the fault's target, e.g. `n2 from n1, n3`. */
  readonly what: string;
}

export type NodeRole = 'down' | 'follower' | 'candidate' | 'leader' | 'frozen';

/** A node's role and term from `atMs` on. */
export interface NodeChange {
  readonly atMs: number;
  readonly node: string;
  readonly role: NodeRole;
  readonly term: number;
}

export interface WorkloadResult {
  readonly name: string;
  readonly history: History;
  readonly verdicts: readonly Verdict[];
}

/** The complete result of a simulated or real run, from which reports are rendered. Plain JSON. */
export interface RunResult {
  readonly mode: 'sim' | 'real';
  /** `seed 42`, or the time of a real run. */
  readonly title: string;
  readonly seed: number;
  readonly nodes: readonly string[];
  readonly workloads: readonly WorkloadResult[];
  readonly faults: readonly FaultBand[];
  readonly nodeChanges: readonly NodeChange[];
  /** Failures other than checker anomalies: an unexpected node exit, diverged members, no progress after healing. */
  readonly failures: readonly string[];
  /** Length of the run by its own (possibly simulated) clock. */
  readonly runMs: number;
  /** Wall-clock duration. */
  readonly realMs: number;
  readonly valid: boolean;
  /** The command that repeats the run. */
  readonly again: string;
}
