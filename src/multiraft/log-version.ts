// Versions of the log's entry formats. Members of older releases stop at entries that they do not know, or misread
// them.

/**
 * Kinds of log entries added since the first release. Such entries are written only once every member supports them.
 * After that, members that do not are refused when they connect.
 */
export const LogVersion = {
  users: 1,
  movingKeys: 2,
  limits: 3,
  holders: 4,
  /**
   * Cluster incarnations (a random ID per bootstrap), routing steps that name their plan, and partitions that are
   * created on demand.
   */
  incarnations: 5,
} as const;

/** The log version of this release. */
export const LOG_VERSION = LogVersion.incarnations;
