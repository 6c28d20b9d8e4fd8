// Limits for broken links between members, and for the time after a fault or a start (docs/design/operation.md).
// Use them through src/limits.ts.

import { fixed, POLICY, TIMEOUT } from './declare.js';

export const linkLimits = {
  /** Election timeouts after which a link that is down counts as broken. A shorter stall moves no leader. */
  linkBrokenElections: fixed(5, TIMEOUT),
  /** Election timeouts until the cluster's only leader moves, since its broken link affects just one follower. */
  linkSoleLeaderElections: fixed(30, TIMEOUT),
  /**
   * Election timeouts for which leader balancing avoids a member after a fault of its disk, of one of its links, or of
   * transfers to it. They double whenever the fault returns within twice the maximum.
   */
  probationElectionsMin: fixed(30, POLICY),
  probationElectionsMax: fixed(960, POLICY),
  /** How long a member counts as cold after its start. V8 compiles the request path during a few thousand requests. */
  coldAfterStartMs: fixed(10_000, POLICY),
} as const;
