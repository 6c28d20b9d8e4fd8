// Chooses the partitions of a standby whose source does not name its own, such as etcd.

import { type SnapshotBlock, type SnapshotHead, SnapshotRouting } from '../../../proto/gen/snapshot.js';
import type { PlannedMember } from '../../placement/space/first-placement.js';
import { measure } from '../restoring/measure.js';
import { RestorePlanner } from '../restoring/plan.js';

export interface StandbyCapacity {
  readonly members: readonly PlannedMember[];
  readonly replicationFactor: number;
  /** The most partitions that the standby can have. */
  readonly partitions: number;
}

const bytesMaxOf = ({ quotaBytes, volumeBytes = Number.MAX_SAFE_INTEGER }: PlannedMember): number =>
  quotaBytes > 0 ? Math.min(quotaBytes, volumeBytes) : volumeBytes;

/**
 * Reads all blocks, and returns their head with the slots and sizes that a restore onto these members would have. That is
 * one partition if the data fits. The result may exceed the members' space.
 */
export async function withOwnLayout(
  head: SnapshotHead,
  blocks: AsyncIterable<SnapshotBlock>,
  { members, replicationFactor, partitions }: StandbyCapacity,
): Promise<SnapshotHead> {
  const routing = head.routing ?? SnapshotRouting.empty();
  const planner = new RestorePlanner(head, {
    partitions,
    grows: true,
    dropsPlacement: true,
    initialCluster: members.map(({ id }) => ({ name: String(id), peerUrls: [] })),
    memberZones: new Map(members.map(({ id, zone }) => [String(id), zone])),
    replicationFactor: Math.min(replicationFactor, members.length),
    quotaBytes: Math.min(...members.map(bytesMaxOf)),
  });
  const measured = await measure(blocks, planner.preferred, head.compactRevision);
  const { layout } = planner.plan(measured);
  const sizes = [...measured.byPartition(layout)].map(([partition, bytes]) => ({ partition, bytes }));
  return { ...head, sizes, routing: { ...routing, slots: [...layout.slots.runs] } };
}
