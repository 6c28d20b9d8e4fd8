// Limits of the usage reports (docs/design/observability.md). Use them through src/limits.ts.

import { fixed, REPORTING } from './declare.js';
export const usageLimits = {
  /** Levels of a prefix tree, when keys are split at a separator and when each byte is a level. */
  usageDepthMax: fixed(6, REPORTING),
  usageByteDepthMax: fixed(24, REPORTING),
  /** Prefixes that such a tree keeps, in equal shares for its levels. While it is built, it holds up to twice as many. */
  usageTreePrefixes: fixed(6_144, REPORTING),
  /** A longer part of a key is split into several levels. */
  usageSegmentBytesMax: fixed(128, REPORTING),
  /** Children of one prefix in a response, and prefixes in a whole response. */
  usageChildrenDefault: fixed(20, REPORTING),
  usageChildrenMax: fixed(1_000, REPORTING),
  usageResponsePrefixesMax: fixed(2_000, REPORTING),
  /** A scan looks up old versions one by one if there are at most this many, plus one per so many bytes of the store. */
  usageLookupsMin: fixed(64, REPORTING),
  usageLookupBytes: fixed(4_096, REPORTING),
  /** A scan pauses after it has run for this long, for `usageScanPauseFactor` times as long, up to a maximum. */
  usageScanSliceMs: fixed(10, REPORTING),
  usageScanPauseFactor: fixed(1, REPORTING),
  usageScanPauseMsMax: fixed(100, REPORTING),
  /** Scans that are running or queued on a member: in total, and for one user. */
  usageScansMax: fixed(32, REPORTING),
  usageScansPerUserMax: fixed(4, REPORTING),
  /** A scan is cancelled if a client that was told to repeat its request has not done so for this long. */
  usageScanAbandonMs: fixed(3_000, REPORTING),
  /** How long a partition's leader waits for its scan before it reports progress. */
  usageScanPollMs: fixed(500, REPORTING),
  /**
   * A result is cached for `usageCacheFactor` times the duration of its scan: at least for `usageScanAbandonMs`, in which
   * its client returns, and at most for this long. An open dashboard asks again and again, so this is also what keeps a
   * member from scanning a large store most of the time.
   */
  usageCacheFactor: fixed(10, REPORTING),
  usageCacheMsMax: fixed(3_600_000, REPORTING),
  usageCachedScansMax: fixed(8, REPORTING),

  /** The load of a request without its messages, in bytes. */
  trafficRequestLoadBytes: fixed(256, REPORTING),
  /** The load of each key that a range reads in order to count, filter or sort it. */
  trafficScannedKeyLoadBytes: fixed(32, REPORTING),
  /** Requests are sampled separately for each interval of this length. */
  trafficIntervalMs: fixed(5_000, REPORTING),
  /** Samples kept per interval: of all requests, for at most this long, and of each user's own. */
  trafficSamples: fixed(512, REPORTING),
  trafficWindowMsMax: fixed(300_000, REPORTING),
  trafficUserSamples: fixed(32, REPORTING),
  /** Users that have a sample of their own on one member. */
  trafficUsersMax: fixed(256, REPORTING),
  /** The window of a report that names none. A user's own samples are kept for this long. */
  trafficWindowMsDefault: fixed(60_000, REPORTING),
  /** Longer keys are truncated in samples. */
  trafficKeyBytesMax: fixed(256, REPORTING),
  /** Watches that a report examines. If there are more, these are a sample. */
  trafficWatchSamples: fixed(5_000, REPORTING),
  /** Rows of each list in a response, and in the report of one member. */
  trafficRowsDefault: fixed(10, REPORTING),
  trafficRowsMax: fixed(100, REPORTING),
  trafficMemberRows: fixed(200, REPORTING),
  /** A report yields to the event loop after this many samples or watches. */
  trafficSliceSamples: fixed(256, REPORTING),
  /** Reports that wait on one member: for root, and for all other users together. Each queue computes one at a time. */
  trafficReportsWaitingMax: fixed(64, REPORTING),
} as const;
