// Members of older releases stop at log entries that they do not know, or misread them.

/**
 * What a member understands in the log, beyond what the first release did. Such entries are written only when every member
 * understands them; after that, members that do not are refused when they connect.
 */
export const LogVersion = {
  users: 1,
  movingKeys: 2,
  limits: 3,
  holders: 4,
  /** Cluster incarnations, routing steps that name their plan, and partitions that are created on demand. */
  incarnations: 5,
} as const;

/** Of this release. */
export const LOG_VERSION = LogVersion.incarnations;
