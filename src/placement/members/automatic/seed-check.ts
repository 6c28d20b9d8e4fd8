// On a running member: reports seeds that belong to another cluster or have another token. A member with data does not
// need its seeds, so nothing else would show that it serves the wrong data, or that a replacement will be refused.

import { FAILURES, isSameCluster } from './channel.js';
import type { MemberContext } from './member-context.js';

export async function checkSeeds({ settings, channel, clusterId, router, runtime }: MemberContext): Promise<void> {
  const { addresses } = await settings.seeds();
  const check = async (address: string): Promise<void> => {
    const response = await channel.request(address, {});
    if (response === 'wrong token') runtime.logger.warn({ address }, `a seed ${FAILURES[response]}`);
    const member = typeof response === 'string' ? undefined : response.member;
    const incarnationId = router.system.store.memberTable.incarnation;
    if (member === undefined || isSameCluster(member, { clusterId, incarnationId })) return;
    runtime.logger.error(
      { address, 'cluster-id': clusterId.toString(16), 'other-cluster-id': member.clusterId.toString(16) },
      'a seed belongs to another cluster: correct --join, or back up the data of the unwanted cluster and restart its members with empty data directories',
    );
  };
  await Promise.all(addresses.map(check));
}
