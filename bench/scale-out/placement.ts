// Reads where a cluster has its replicas and its leaders.

import { type PartitionRingResponse, PartitionsService } from '../../proto/gen/hexkeep.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import { until } from '../../test/support/harness/wait.js';
import type { StockClient } from './clients.js';
import type { Role } from './results.js';

export const START_MS = 120_000;
const POLL_MS = 100;

const isSettled = ({ partitions, keyMove }: PartitionRingResponse): boolean =>
  keyMove === undefined &&
  partitions
    .filter(({ slots }) => slots > 0)
    .every(
      ({ leaderMemberId, voters, target }) =>
        leaderMemberId !== 0n && voters.toSorted().join() === target.toSorted().join(),
    );

/** Waits until every partition has a leader, and neither keys nor replicas move. */
export async function untilSettled({ unary }: StockClient): Promise<void> {
  const probe = (): Promise<boolean> => unary(PartitionsService.ring, {}).then(isSettled, () => false);
  await until('keys and replicas to be in place', probe, START_MS, POLL_MS);
}

/** The name of the system group's leader. `Status` cannot tell, because it prefers the first partition's leader. */
export async function sequencerOf({ unary }: StockClient): Promise<string | undefined> {
  const [{ members }, { partitions }] = await Promise.all([
    unary(PartitionsService.ring, {}),
    unary(PartitionsService.list, {}),
  ]);
  return members.find(({ memberId }) => memberId === partitions[0]?.leaderMemberId)?.name;
}

/** Returns the role of each member. */
export async function rolesOf(cluster: Cluster, client: StockClient): Promise<Role[]> {
  const [{ members, partitions }, sequencer] = await Promise.all([
    client.unary(PartitionsService.ring, {}),
    sequencerOf(client),
  ]);
  return cluster.members.map((member) => {
    if (member.name === sequencer) return 'sequencer';
    const id = members.find(({ name }) => name === member.name)?.memberId;
    return partitions.some(({ slots, leaderMemberId }) => slots > 0 && leaderMemberId === id) ? 'leader' : 'follower';
  });
}
