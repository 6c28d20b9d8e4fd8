// Decides whether the partition of a placement rule needs another region for its quorum.

import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { NodeId } from '../../raft/raft-types.js';

/**
 * Whether a rule restricts the partition, and one region other than that of `member` has at least half of its voters.
 * The partition then has no quorum for that member while the other region is cut off.
 */
export function dependsOnOtherRegion(
  partition: number,
  member: NodeId,
  { placement, memberTable }: Pick<GroupHandle['store'], 'placement' | 'memberTable'>,
): boolean {
  if (!placement.regions.has(partition)) return false;
  const voters = placement.voters.get(partition) ?? [...memberTable.members.keys()];
  const regions = voters.map((id) => memberTable.regions.get(id));
  const isNeeded = (region: string | undefined): boolean =>
    2 * regions.filter((one) => one === region).length >= regions.length;
  return regions.some((region) => region !== memberTable.regions.get(member) && isNeeded(region));
}
