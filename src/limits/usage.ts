// Limits of the usage reports (docs/design/observability.md). Use them through src/limits.ts.

export const usageLimits = {
  /** Levels of a prefix tree, when keys are split at a separator and when each byte is a level. */
  usageDepthMax: 6,
  usageByteDepthMax: 24,
  /** Prefixes that each level of such a tree keeps. While it is built, a level holds up to twice as many. */
  usageLevelPrefixes: 1_024,
  usageByteLevelPrefixes: 256,
  /** A longer part of a key is split into several levels. */
  usageSegmentBytesMax: 128,
  /** The longest prefix that a request may name. */
  usagePrefixBytesMax: 1_024,
  /** Children of one prefix in a response, and prefixes in a whole response. */
  usageChildrenDefault: 20,
  usageChildrenMax: 1_000,
  usageResponsePrefixesMax: 2_000,
  /** A scan looks up old versions one by one if there are at most this many, plus one per so many bytes of the store. */
  usageLookupsMin: 64,
  usageLookupBytes: 4_096,
  /** A scan pauses after it has run for this long, for `usageScanPauseFactor` times as long, up to a maximum. */
  usageScanSliceMs: 10,
  usageScanPauseFactor: 1,
  usageScanPauseMsMax: 100,
  /** Scans that are running or queued on a member: in total, and for one user. */
  usageScansMax: 32,
  usageScansPerUserMax: 4,
  /** A scan is cancelled if a client that was told to repeat its request has not done so for this long. */
  usageScanAbandonMs: 3_000,
  /** How long a partition's leader waits for its scan before it reports progress. */
  usageScanPollMs: 500,
  /** How long a scan waits for a partition's leader. */
  usageLeaderTimeoutMs: 2_000,
  /**
   * A result is cached for `usageCacheFactor` times the duration of its scan, within these bounds. An open dashboard asks
   * again and again, so this is also what keeps a member from scanning a large store most of the time.
   */
  usageCacheFactor: 10,
  usageCacheMsMin: 3_000,
  usageCacheMsMax: 3_600_000,
  usageCachedScansMax: 8,

  /** The load of a request without its messages, in bytes. */
  trafficRequestLoadBytes: 256,
  /** The load of each key that a range reads in order to count, filter or sort it. */
  trafficScannedKeyLoadBytes: 32,
  /** Requests are sampled separately for each interval of this length. */
  trafficIntervalMs: 5_000,
  /** Samples kept per interval, and for how long: of all requests, and of each user's own. */
  trafficSamples: 512,
  trafficWindowMsMax: 300_000,
  trafficUserSamples: 32,
  trafficUserWindowMsMax: 60_000,
  /** Users that have a sample of their own on one member. */
  trafficUsersMax: 256,
  trafficWindowMsDefault: 60_000,
  /** Longer keys are truncated in samples. */
  trafficKeyBytesMax: 256,
  /** Watches that a report examines. If there are more, these are a sample. */
  trafficWatchSamples: 5_000,
  /** Rows of each list in a response, and in the report of one member. */
  trafficRowsDefault: 10,
  trafficRowsMax: 100,
  trafficMemberRows: 200,
  /** A report yields to the event loop after this many samples or watches. */
  trafficSliceSamples: 256,
  /** Reports that wait on one member: for root, and for all other users together. Each queue computes one at a time. */
  trafficReportsWaitingMax: 64,
} as const;
