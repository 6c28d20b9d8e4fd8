// Which clusters belong to a pair (docs/design/failover.md). Volumes and snapshots carry a cluster's IDs to other places, so a
// cluster also knows its counterparts by their advertised client URLs.

import { type DescribeResponse, type DescribeResponseInit, Standing } from '../../../proto/gen/hexkeep.js';
import type { SnapshotHead } from '../../../proto/gen/snapshot.js';
import { Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { crc32 } from '../../checksum.js';
import { features, isEnabled } from '../../features.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';

type System = Pick<MvccStore, 'standby' | 'abandoned' | 'memberTable' | 'clusterVersion'>;

export const isSameCluster = (a: Counterpart | undefined, b: Counterpart): boolean =>
  a?.clusterId === b.clusterId && a.incarnationId === b.incarnationId;

export const sharesUrl = (a: Counterpart, b: Counterpart): boolean => a.urls.some((url) => b.urls.includes(url));

/** Whether `cluster` is the `known` one, perhaps at other URLs, or has taken its place. */
export const leadsTo = (known: Counterpart | undefined, cluster: Counterpart): boolean =>
  known !== undefined && (isSameCluster(known, cluster) || sharesUrl(known, cluster));

/** The other clusters of the pair, newest first. */
export const othersIn = ({ standbys, counterpart }: FailoverState): readonly Counterpart[] =>
  counterpart === undefined ? standbys : [...standbys, counterpart];

/** Whether a restore has added this entry of `standbys`, and not an exchange of roles. */
export const isFromRestore = ({ urls }: Counterpart): boolean => urls.length === 0;

export const isRestored = ({ standbys }: FailoverState): boolean => standbys.some(isFromRestore);

export const hasMetStandby = ({ standbys }: FailoverState): boolean => !standbys.every(isFromRestore);

export const isDetached = (state: FailoverState): boolean => state.detached && !hasMetStandby(state);

export const pairClusterIdsOf = (state: FailoverState): bigint[] => [
  ...new Set(othersIn(state).map(({ clusterId }) => clusterId)),
];

/** X6: a restored cluster keeps the epoch, and its pair's IDs. It gets no URLs, so it asks nothing of any cluster. */
export function restoredState({ epoch, clusterId, pairClusterIds }: SnapshotHead): FailoverState {
  const ids = [...new Set([clusterId, ...pairClusterIds])].slice(0, 1 + limits.standbysRememberedMax);
  return { ...FailoverState.empty(), epoch, standbys: ids.map((id) => ({ ...Counterpart.empty(), clusterId: id })) };
}

export function standingOf({ standby: { failover, phase }, abandoned, clusterVersion }: System): Standing {
  if (isDetached(failover)) return Standing.DETACHED;
  if (failover.counterpart !== undefined || hasMetStandby(failover)) return Standing.PAIRED;
  if (phase !== StandbyPhase.none || !isEnabled({ clusterVersion }, features.failoverEpochs)) return Standing.UNKNOWN;
  // The skipped revisions are all that shows a restore by release 0.4.0. [compat:data]
  return isRestored(failover) || abandoned.ranges.length > 0 ? Standing.RESTORED : Standing.UNPAIRED;
}

/** Describe needs no login, so it does not show the URLs themselves. */
const hashesOf = (urls: readonly string[]): number[] => urls.map((url) => crc32(url));

export const describePair = (system: System): DescribeResponseInit => ({
  standing: standingOf(system),
  urlHashes: hashesOf([...system.memberTable.members.values()].flatMap(({ clientURLs }) => clientURLs)),
  pairClusterIds: pairClusterIdsOf(system.standby.failover),
  pairUrlHashes: hashesOf(othersIn(system.standby.failover).flatMap(({ urls }) => urls)),
});

/** Whether the described cluster counts this one to its pair. */
export const describesAsOwn = (described: DescribeResponse, { clusterId, urls }: Counterpart): boolean =>
  described.pairClusterIds.includes(clusterId) || hashesOf(urls).some((hash) => described.pairUrlHashes.includes(hash));
