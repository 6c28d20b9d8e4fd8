// Limits of batched reads and of reads at followers. Use them through src/limits.ts.

import { local } from './declare.js';
import { MiB } from './units.js';

export const readLimits = {
  /** Reads of one partition that share a sequencer query, and a ReadIndex round or a request to a replica. */
  batchedReadsMax: local(256, [1, 4]),
  /** Unfinished batches of one kind for one partition. Further reads are served one by one, under their own limits. */
  readBatchesMax: local(8, [1, 2]),
  /** A replica ends its response to a batch after the value that reaches this size. */
  readBatchBytes: local(1 * MiB, [1, 200]),
  /** After such a response, the partition's gets are forwarded one by one for this long. */
  unbatchedGetsMs: local(1_000, [0, 50]),
  /** From this utilization on, a leader names followers that can serve gets, and a member collects larger batches. */
  readsBusyPercent: local(60, [0, 0]),
  /** On a busy member, a batch waits at most this long for the previous one. */
  readBatchDelayMs: local(10, [1, 5]),
} as const;
