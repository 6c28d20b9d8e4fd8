// Limits of the repair of a damaged state from peers (docs/design/operation.md).

import { fixed, local } from './declare.js';

const DAY_MS = 86_400_000;

export const repairLimits = {
  /** A member begins at most this many repairs within the window. More indicate failing hardware. */
  repairsMax: fixed(5, 'A lower value leaves a member stopped.'),
  repairWindowMs: fixed(DAY_MS, 'It only qualifies repairsMax.'),
  /** A damaged member stops if no peer has supplied one of its groups for this long. */
  repairWaitMs: fixed(60_000, 'A lower value leaves a member stopped.'),
  repairRetryMs: local(1_000, [100, 500]),
  /** How often a copy logs its progress. */
  repairProgressMs: local(10_000, [1, 100]),
  /** Either side abandons a transfer after this time without a message. */
  repairSilenceMs: local(20_000, [3_000, 8_000]),
  /** Chunks that a source sends ahead of the acknowledgements. */
  repairChunksInFlightMax: fixed(8, 'It is part of the peer protocol.'),
  /** After a failed repair, a member with a CORRUPT alarm only votes for this long. */
  repairPauseMs: local(600_000, [2_000, 5_000]),
  /** How long the replaced state is kept, and how often its age and the free space are checked. */
  damagedStateKeepMs: local(7 * DAY_MS, [1_000, 10_000]),
  damagedStateCheckMs: local(5_000, [100, 1_000]),
} as const;
