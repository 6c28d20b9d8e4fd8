// Limits of the removal of compacted history in the layout of release 0.1.0 (docs/design/storage.md).

import { local } from './declare.js';
import { MiB } from './units.js';

export const recordRemovalLimits = {
  /** Estimated memory for the changes whose keys are sorted together. */
  recordRemovalRoundBytes: local(8 * MiB, [1, 10_000]),
  /** A flush follows after this many removed changes. */
  recordRemovalStepChanges: local(1_000, [1, 20]),
} as const;
