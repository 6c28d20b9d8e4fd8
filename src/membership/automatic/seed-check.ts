// On a running member: compares its cluster with that of each seed. A member with data does not need its seeds, so
// nothing else would show that it serves the wrong data, or that a replacement will be refused.

import type { JoinMember, JoinMemberInit } from '../../../proto/gen/peer.js';
import { savingFirst } from '../../multiraft/transport/place-check.js';
import { FAILURES, isSameCluster } from './channel.js';
import type { MemberContext } from './member-context.js';

/** `own` describes this member, so that each seed can make the same comparison. Unreachable seeds are ignored. */
export async function checkSeeds(
  context: MemberContext,
  own: () => JoinMemberInit,
  isStarting: boolean,
): Promise<void> {
  const { settings, channel, clusterId, self, runtime, place, config } = context;
  const { addresses } = await settings.seeds();
  const check = async (address: string): Promise<void> => {
    const response = await channel.request(address, { member: own() });
    if (response === 'wrong token') runtime.logger.warn({ address }, `a seed ${FAILURES[response]}`);
    const member = typeof response === 'string' ? undefined : response.member;
    if (member === undefined) return;
    await compareWith(context, member);
    if (isOwnCluster(context, member)) {
      if (member.memberId !== self) return;
      const reason = `member ${self.toString(16)} is running at ${address} too, so one of the two data directories is a copy. ${savingFirst(config.dataDir)}. Stop one of the two processes`;
      // Peers refuse a second process, but a sole voter needs none.
      if (isStarting && place.isSoleVoter) return place.stop(reason, false);
      return runtime.logger.error({ reason }, 'a seed in --join has the ID of this member');
    }
    runtime.logger.error(
      { address, 'cluster-id': clusterId.toString(16), 'other-cluster-id': member.clusterId.toString(16) },
      'a seed belongs to another cluster: correct --join, or back up the data of the unwanted cluster and restart its members with empty data directories',
    );
  };
  await Promise.all(addresses.map(check));
}

const isOwnCluster = ({ clusterId, router }: MemberContext, other: JoinMember): boolean =>
  isSameCluster(other, { clusterId, incarnationId: router.system.store.memberTable.incarnation });

/** Stops this member if it serves alone in the place that it has in the other member's cluster. */
export async function compareWith(context: MemberContext, other: JoinMember): Promise<void> {
  const { place, config, router, isRestored } = context;
  if (isOwnCluster(context, other)) return place.compareVoters(other);
  // A cluster that was restored, forced or scaled down to one member is alone on purpose. Members without a quorum may
  // be left over from a cluster that was given up.
  if (!place.isSoleVoter || isRestored || router.system.store.memberTable.removed.size > 0 || !other.hasLeader) return;
  const listed = other.members.find((m) => m.peerUrls.some((url) => config.advertisePeerUrls.includes(url)));
  if (listed === undefined || listed.memberId === other.memberId || !other.voters.includes(listed.memberId)) return;
  place.stop(
    `this member founded a cluster of its own, but cluster ${other.clusterId.toString(16)} has a quorum and a voter at its peer URL ${listed.peerUrls.join(',')}. ${savingFirst(config.dataDir)}. Then restart the member with an empty data directory, and it joins that cluster. To keep this cluster instead, empty the data directories of the other members`,
    true,
  );
}
