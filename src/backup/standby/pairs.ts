// Which clusters belong to a pair (docs/design/standby.md). Volumes and snapshots carry a cluster's IDs to other places, so a
// cluster also knows its counterparts by their advertised client URLs.

import { type DescribeResponse, type DescribeResponseInit, Standing } from '../../../proto/gen/hexkeep.js';
import type { SnapshotHead } from '../../../proto/gen/snapshot.js';
import { Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';

type System = Pick<MvccStore, 'standby' | 'abandoned' | 'memberTable'>;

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

export const pairClusterIdsOf = (state: FailoverState): bigint[] =>
  [...new Set(othersIn(state).map(({ clusterId }) => clusterId))].filter((id) => id !== 0n);

/** X6: a restored cluster keeps the epoch, and its pair's IDs. It gets no URLs, so it asks nothing of any cluster. */
export function restoredState({ epoch, clusterId, pairClusterIds, primaryUrlHashes }: SnapshotHead): FailoverState {
  const ids = [...new Set([clusterId, ...pairClusterIds])].slice(0, 1 + limits.standbysRememberedMax);
  const standbys = ids.map((id) => ({ ...Counterpart.empty(), clusterId: id }));
  return { ...FailoverState.empty(), epoch, standbys, primaryUrlHashes };
}

/**
 * X8: the state of restored data that starts with `--standby-of`. It stores only the URLs of its source. The source's IDs
 * would let the promotion of a test restore stop that cluster.
 */
export const restoredStandbyState = (restored: FailoverState, urls: readonly string[]): FailoverState => ({
  ...restored,
  counterpart: { ...Counterpart.empty(), urls: [...urls] },
  hasServed: true,
  superseded: true,
});

/** Whether the cluster is a restored standby whose rejoin has not begun to replace its data. */
export const isRestoredStandby = (state: FailoverState): boolean =>
  // An old restore may have stored no pair. [compat:data]
  state.superseded && (isRestored(state) || state.counterpart?.clusterId === 0n);

/** Whether the cluster has neither been promoted nor met a standby since its restore. */
export const isOnlyRestored = (state: FailoverState): boolean =>
  isRestored(state) && !hasMetStandby(state) && state.counterpart === undefined;

export function standingOf({ standby: { failover, phase }, abandoned }: System): Standing {
  if (isDetached(failover)) return Standing.DETACHED;
  if (failover.counterpart !== undefined || hasMetStandby(failover)) return Standing.PAIRED;
  if (phase !== StandbyPhase.none) return Standing.UNKNOWN;
  // The skipped revisions are all that shows an old restore that has stored no pair. [compat:data]
  return isRestored(failover) || abandoned.ranges.length > 0 ? Standing.RESTORED : Standing.UNPAIRED;
}

/** Describe needs no login, so it does not show the URLs themselves. */
const hashesOf = (urls: readonly string[]): number[] => urls.map((url) => crc32(url));

const ownUrlHashesOf = ({ memberTable }: Pick<System, 'memberTable'>): number[] =>
  hashesOf([...memberTable.members.values()].flatMap(({ clientURLs }) => clientURLs));

/** X8: where the pair's primary is, for a snapshot. */
export function primaryUrlHashesOf(system: Pick<System, 'standby' | 'memberTable'>): number[] {
  const { failover, isReadOnly } = system.standby;
  if (isOnlyRestored(failover)) return [...failover.primaryUrlHashes];
  if (isReadOnly && failover.pause === undefined) return hashesOf(failover.counterpart?.urls ?? []);
  return othersIn(failover).length > 0 ? ownUrlHashesOf(system) : [];
}

/** X8: whether the snapshot shows that the pair's primary had other URLs, so that it may still serve there. */
export function isRestoredElsewhere(system: Pick<System, 'standby' | 'memberTable'>): boolean {
  const { failover } = system.standby;
  if (!isOnlyRestored(failover) || failover.primaryUrlHashes.length === 0) return false;
  return !ownUrlHashesOf(system).some((hash) => failover.primaryUrlHashes.includes(hash));
}

export function describePair(system: System): DescribeResponseInit {
  const { failover } = system.standby;
  return {
    standing: standingOf(system),
    urlHashes: ownUrlHashesOf(system),
    pairClusterIds: pairClusterIdsOf(failover),
    pairUrlHashes: hashesOf(othersIn(failover).flatMap(({ urls }) => urls)),
    restoredElsewhere: isRestoredElsewhere(system),
  };
}

/** Whether the described cluster counts this one to its pair. */
export const describesAsOwn = (described: DescribeResponse, { clusterId, urls }: Counterpart): boolean =>
  described.pairClusterIds.includes(clusterId) || hashesOf(urls).some((hash) => described.pairUrlHashes.includes(hash));
