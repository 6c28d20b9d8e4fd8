// Limits for broken links between members (docs/design/operation.md). Use them through src/limits.ts.

import { fixed, POLICY, TIMEOUT } from './declare.js';

export const linkLimits = {
  /** Election timeouts after which a link that is down counts as broken. A shorter stall moves no leader. */
  linkBrokenElections: fixed(5, TIMEOUT),
  /** Election timeouts until the cluster's only leader moves, since its broken link affects just one follower. */
  linkSoleLeaderElections: fixed(30, TIMEOUT),
  /**
   * Election timeouts for which leader balancing avoids the ends of a repaired link, or the target of failed transfers.
   * Each further failure doubles them.
   */
  linkProbationElectionsMin: fixed(30, POLICY),
  linkProbationElectionsMax: fixed(960, POLICY),
} as const;
