// Which history of a cluster a member's data belongs to, and whether two members have the same (docs/design/incarnations.md).

import type { PeerLineage } from '../../../proto/gen/peer.js';
import type { NodeId } from '../../raft/types.js';

export interface Lineage {
  /** 0: not known yet. Invariant: any other value was committed by the system group. */
  readonly incarnation: bigint;
  /** The incarnation that the data had before it was converted for an earlier release; 0: none. */
  readonly formerIncarnation: bigint;
  /** The history began under a release without incarnations. */
  readonly legacy: boolean;
  /** The data directory with which each member takes part in this history, as far as it is known. Includes this member's. */
  readonly directories: ReadonlyMap<NodeId, bigint>;
}

/** The ID of every data directory that an earlier release has filled. It is constant because such a release may drop it. */
export const LEGACY_DIRECTORY = 1n;

/** What is assumed of a member that runs an earlier release. */
export const EARLIER_RELEASE: Lineage = {
  incarnation: 0n,
  formerIncarnation: 0n,
  legacy: true,
  directories: new Map(),
};

export const lineageOf = (peer: PeerLineage): Lineage => ({
  incarnation: peer.incarnationId,
  formerIncarnation: peer.downgrade?.incarnationId ?? 0n,
  legacy: peer.legacy,
  directories: new Map(peer.directories.map(({ memberId, directoryId }) => [memberId, directoryId])),
});

export const downgraded = (lineage: Lineage): Lineage => ({
  ...lineage,
  incarnation: 0n,
  formerIncarnation: lineage.incarnation || lineage.formerIncarnation,
  legacy: true,
});

/** Whether `witness` knows `member` with another data directory than the one that it has. */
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
  // Each history was begun by a quorum of the founders. Two quorums share a member, which had a different directory in each.
  return [...a.directories].some(([member, directory]) => knowsOtherDirectory(b, member, directory));
}

/** `own` with what a member of the same history knows; `own` itself when that adds nothing. */
export function merged(own: Lineage, other: Lineage): Lineage {
  const directories = new Map([...other.directories, ...own.directories]);
  const learns = own.incarnation === 0n && other.incarnation !== 0n;
  if (learns) return { ...other, formerIncarnation: 0n, directories };
  const formerIncarnation = own.incarnation === 0n ? own.formerIncarnation || other.formerIncarnation : 0n;
  const isSame = directories.size === own.directories.size && formerIncarnation === own.formerIncarnation;
  return isSame ? own : { ...own, formerIncarnation, directories };
}
