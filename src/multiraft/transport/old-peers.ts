// Judges, from the responses to a member query, whether a cluster still runs below the oldest version that this release
// supports (docs/design/membership.md).

import type { MemberAnswer, PeerLineage } from '../../../proto/gen/peer.js';
import { ConfigError } from '../../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';

export const UPGRADE_ROUTES =
  'Either upgrade the members to 0.3.0 one at a time and run "kvctl upgrade finish" before you install this release, or stop all members and then start them with this release';

/** Whether the responder shows that its cluster can no longer return to a release before 0.2.0. */
export const hasLeftOldVersion = ({ dataFormat, lineage }: MemberAnswer): boolean =>
  (lineage?.clusterVersion ?? 0) >= OLDEST_CLUSTER_VERSION ||
  // A new directory has the format too, although its member knows nothing of the cluster yet.
  (dataFormat >= OLDEST_CLUSTER_VERSION && lineage?.blank !== true);

/** Whether the sender has committed a version that this release does not support. */
export const knowsOldVersion = ({ incarnationId, clusterVersion }: PeerLineage): boolean =>
  incarnationId !== 0n && clusterVersion < OLDEST_CLUSTER_VERSION;

/** A founder of a new cluster has no version yet either, but it has a lineage that is not legacy. */
const runsAtOldVersion = ({ clusterId, dataFormat, lineage }: MemberAnswer): boolean =>
  clusterId !== 0n && dataFormat === 0 && (lineage === undefined || lineage.legacy || knowsOldVersion(lineage));

/** Throws ConfigError if a responder runs at an old version, unless another shows that the cluster has left it behind. */
export function refuseOldCluster(responses: readonly MemberAnswer[]): void {
  if (responses.some(hasLeftOldVersion) || !responses.some(runsAtOldVersion)) return;
  throw new ConfigError(
    `this release cannot join the running members, which have release 0.1.0 or earlier, or have not finished their upgrade from it. No data was changed, so their release can be started here again. ${UPGRADE_ROUTES}`,
  );
}
