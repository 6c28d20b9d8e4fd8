// Judges, from what its members report, whether a cluster still runs below the oldest version that this release supports
// (docs/design/membership.md).

import type { MemberAnswer, PeerLineage } from '../../../proto/gen/peer.js';
import { ConfigError } from '../../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';

export const UPGRADE_ROUTES =
  'To upgrade without a stop, start this member with the release of the others, upgrade all members to 0.6.0 one at a time, run "kvctl upgrade finish", and then install this release. Or save a snapshot, stop all members, and then start them with this release; after that, only a snapshot leads back to a release before 0.6.0';

/** `address` is where the response came from, if the caller knows that. */
export type LocatedAnswer = MemberAnswer & { readonly address?: string };

/** `clusterVersion` is 0 if the members report none. `addresses` are those at which they have responded. */
export function oldClusterError(clusterVersion: number, addresses: readonly string[] = []): ConfigError {
  const where =
    addresses.length > 0
      ? `Such a member runs at ${addresses.join(' and at ')}. If it has been removed from the cluster, stop it. `
      : '';
  const found = clusterVersion > 0 ? `version ${clusterVersion}` : 'an older version';
  return new ConfigError(
    `this release needs cluster version ${OLDEST_CLUSTER_VERSION}, but the running members are at ${found}: they have a release before 0.6.0, or their upgrade to 0.6.0 is not finished. No data was changed. ${where}${UPGRADE_ROUTES}`,
  );
}

/** Whether the sender's release, like this one, never runs at an old version. */
export const refusesOldVersions = (sender: PeerLineage | undefined): boolean =>
  (sender?.oldestClusterVersion ?? 0) >= OLDEST_CLUSTER_VERSION;

/** Whether the responder shows that its cluster has a supported version, or is being raised to one. */
export const hasLeftOldVersion = ({ dataFormat, lineage }: MemberAnswer): boolean =>
  Math.max(dataFormat, lineage?.clusterVersion ?? 0) >= OLDEST_CLUSTER_VERSION;

/**
 * Whether the sender takes part in a cluster whose version is too old. A founder of a new cluster has no version yet either,
 * but it has a lineage that is not legacy.
 */
export function runsAtOldVersion(sender: PeerLineage | undefined): boolean {
  if (sender === undefined) return true;
  if (sender.incarnationId !== 0n) return sender.clusterVersion < OLDEST_CLUSTER_VERSION;
  return sender.legacy && !refusesOldVersions(sender);
}

/**
 * Throws ConfigError if a responder is old, unless another shows that the cluster has left the old version behind. The old
 * responder then merely lags, or is refused by the others.
 */
export function refuseOldCluster(responses: readonly LocatedAnswer[], isOld = runsAtOldVersion): void {
  const old = responses.filter(({ lineage }) => isOld(lineage));
  if (old.length === 0 || responses.some(hasLeftOldVersion)) return;
  const clusterVersion = Math.max(...old.map(({ lineage }) => lineage?.clusterVersion ?? 0));
  throw oldClusterError(
    clusterVersion,
    old.flatMap(({ address }) => address ?? []),
  );
}
