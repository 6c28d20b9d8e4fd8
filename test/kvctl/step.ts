// One command line of the differential test.

import type { RunOptions } from './run.js';

export interface Step extends RunOptions {
  /** `{name}` is replaced by a value that an earlier step captured. */
  readonly args: readonly string[];
  /** kvctl's exit code, if it differs from etcdctl's. */
  readonly code?: number;
  /** Patterns for standard output, by name. The first group of a match becomes `{name}`. */
  readonly capture?: Readonly<Record<string, RegExp>>;
}
