// One command line of the differential test.

import type { RunOptions } from './run.js';

export interface Step extends RunOptions {
  /** `{name}` is replaced by a value that an earlier step captured. */
  readonly args: readonly string[];
  /** kvctl's exit code, if it differs from etcdctl's. */
  readonly code?: number;
  /** kvctl's error for a line with which etcdctl exits with 0: one that names no command, or has input that it ignores. */
  readonly refusal?: string;
  /** etcdctl 3.6 lacks the command, or means something else by the line than 3.4 and kvctl. */
  readonly isFor34?: boolean;
  /** Patterns for standard output, by name. The first group of a match becomes `{name}`. */
  readonly capture?: Readonly<Record<string, RegExp>>;
}
