// A lineage identifies the history that a member's data belongs to: one bootstrap of the cluster and all that followed
// it. See docs/design/membership.md.

import type { PeerLineage } from '../../../proto/gen/peer.js';
import { INCARNATION_VERSION, NEWEST_CLUSTER_VERSION } from '../../features.js';
import type { NodeId } from '../../raft/raft-types.js';

export interface Lineage {
  /**
   * The random ID of the cluster's bootstrap; 0 if not known yet. Invariant: any other value was committed by the
   * system group.
   */
  readonly incarnation: bigint;
  /**
   * The highest cluster version that this member knows to be committed, or to which the cluster must be raised. Invariant:
   * it is 0 without an incarnation. A peer that is admitted takes it over, and then proposes it if the state lacks it.
   */
  readonly clusterVersion: number;
  /** The bootstrap ID that the data had before a downgrade to an earlier release; 0 if none. */
  readonly formerIncarnation: bigint;
  /** Whether the cluster was bootstrapped by a release without incarnations (bootstrap IDs). */
  readonly legacy: boolean;
  /** The known data directory ID of each member of this cluster, including this member. */
  readonly directories: ReadonlyMap<NodeId, bigint>;
}

/**
 * The ID of every data directory written by a release before 0.1.0. It is a constant because such a release may drop a
 * stored ID. [compat:data]
 */
export const LEGACY_DIRECTORY = 1n;

/** The lineage assumed for a data directory that a release before 0.1.0 has written. [compat:data] */
export const EARLIER_RELEASE: Lineage = {
  incarnation: 0n,
  clusterVersion: 0,
  formerIncarnation: 0n,
  legacy: true,
  directories: new Map(),
};

/** The version of a lineage with this incarnation. Release 0.1.0 recorded none. [compat:data] */
export const versionWith = (incarnation: bigint, recorded = 0): number =>
  incarnation === 0n ? 0 : Math.max(recorded, INCARNATION_VERSION);

export const lineageOf = (peer: PeerLineage): Lineage => ({
  incarnation: peer.incarnationId,
  // A peer at a later version refuses this member, whose directory must not get a format that it cannot open.
  clusterVersion: versionWith(peer.incarnationId, Math.min(peer.clusterVersion, NEWEST_CLUSTER_VERSION)),
  formerIncarnation: peer.downgrade?.incarnationId ?? 0n,
  legacy: peer.legacy,
  directories: new Map(peer.directories.map(({ memberId, directoryId }) => [memberId, directoryId])),
});

/** Whether `witness` has recorded a data directory other than `directory` for `member`. */
export function knowsOtherDirectory(witness: Lineage, member: NodeId, directory: bigint | undefined): boolean {
  const known = witness.directories.get(member);
  if (known === undefined || directory === undefined) return false;
  return known !== directory && directory !== LEGACY_DIRECTORY;
}

/** Whether the logs of two members may hold different entries with the same term and index. Symmetric. */
export function areDifferentHistories(a: Lineage, b: Lineage): boolean {
  if (a.incarnation !== 0n && b.incarnation !== 0n) return a.incarnation !== b.incarnation;
  const known = a.incarnation || b.incarnation;
  if (known !== 0n && (a.formerIncarnation === known || b.formerIncarnation === known)) return false;
  if (a.legacy || b.legacy) return a.legacy !== b.legacy;
  // Each bootstrap needs a quorum of the initial members. Two quorums share a member, so after two bootstraps that
  // member has had a different data directory in each.
  return [...a.directories].some(([member, directory]) => knowsOtherDirectory(b, member, directory));
}

/**
 * Merges the lineage of another member from the same cluster bootstrap into `own`. Returns `own` itself if that adds
 * nothing.
 */
export function merged(own: Lineage, other: Lineage): Lineage {
  const directories = new Map([...other.directories, ...own.directories]);
  const learns = own.incarnation === 0n && other.incarnation !== 0n;
  if (learns) return { ...other, formerIncarnation: 0n, directories };
  const formerIncarnation = own.incarnation === 0n ? own.formerIncarnation || other.formerIncarnation : 0n;
  const clusterVersion = Math.max(own.clusterVersion, other.clusterVersion);
  const isSame =
    directories.size === own.directories.size &&
    formerIncarnation === own.formerIncarnation &&
    clusterVersion === own.clusterVersion;
  return isSame ? own : { ...own, clusterVersion, formerIncarnation, directories };
}
