// Changes the leaders of a cluster whose nodes all run in this process.

import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { poll } from '../runtime/poll.js';

type Services = Pick<NodeServices, 'config' | 'memberId' | 'router' | 'runtime'>;

/** How many election timeouts to wait for a group that has no leader. */
const ELECTIONS = 10;

const groupsOf = ({ router }: Services): GroupHandle[] => [router.system, ...router.inUse];

/** `nodes` are the running ones. Groups that have the same leader and voters get the same new leader. */
export async function changeLeaders(nodes: readonly Services[]): Promise<void> {
  const [first, second] = nodes;
  if (first === undefined || second === undefined) throw new Error('changing the leader needs two running nodes');
  const members = nodes.map(({ memberId }) => memberId);
  const change = async ({ id }: GroupHandle): Promise<void> => {
    const find = (): GroupHandle | undefined =>
      nodes.flatMap(groupsOf).find((one) => one.id === id && one.leadership.isLeader);
    const timeoutMs = ELECTIONS * first.config.electionMs;
    await poll(first.runtime, () => find() !== undefined, limits.leaderTransferPollMs, timeoutMs);
    const group = find();
    if (group === undefined) throw errors.noLeader();
    const at = members.indexOf(group.leadership.leader);
    const { voters } = group.status().conf;
    const to = [...members.slice(at + 1), ...members.slice(0, at)].find((member) => voters.includes(member));
    if (to === undefined) throw new Error('changing the leader needs two running replicas of each partition');
    await group.transferLeadership(to);
  };
  await Promise.all(groupsOf(first).map(change));
}
