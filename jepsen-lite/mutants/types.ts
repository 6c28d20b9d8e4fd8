// Planted bugs (mutants). Each is a textual patch that is applied to a copy of the project. The source has no hooks for
// them.

import type { FaultKind } from '../nemesis/types.js';
import type { SmallWorld } from '../sim/pool.js';

export const LAYERS = [
  'raft',
  'storage',
  'mvcc',
  'multiraft',
  'placement',
  'sequencer',
  'txn',
  'lease',
  'watch',
  'coordination',
  'auth',
  'backup',
  'client',
  'api',
] as const;
type Layer = (typeof LAYERS)[number];

/** One text replacement in a source file. */
export interface Patch {
  /** Path relative to the project root. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** Narrows the search to configurations that can expose the bug. */
export interface Hint {
  /** Names of the workloads to run concurrently. */
  readonly workloads?: readonly string[];
  /** The fault kinds that each seed chooses from. */
  readonly faults?: readonly FaultKind[];
  /** Every seed uses all of `faults`, for a bug that needs them together. */
  readonly allFaults?: boolean;
  /** A small world, which simulates one component (see `sim --help`). Default: whole clusters. */
  readonly world?: SmallWorld;
  /** A world of `search`, which then replaces `sim` and the other hints. */
  readonly search?: string;
  /** Number of partitions in the cluster. Default: 1. */
  readonly partitions?: number;
  /** The cluster starts with one partition and grows to `partitions`. */
  readonly grows?: boolean;
}

export interface Mutant {
  /** The bug's name on the command line and in jepsen-lite/mutants.md. */
  readonly name: string;
  readonly layer: Layer;
  /** One sentence that describes the bug and its possible effect. */
  readonly what: string;
  readonly patches: readonly Patch[];
  readonly hint?: Hint;
}

/** The search could not run, for example because a mutant's patch does not apply or does not compile. */
export class MutantError extends Error {}
