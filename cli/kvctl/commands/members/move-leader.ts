import { MaintenanceService } from '../../../../proto/gen/rpc.js';
import type { Connection } from '../../../../src/client/connection/connection.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { resolveMemberId } from '../../syntax/member-id.js';
import { warn } from '../../text.js';

export const moveLeader: Run = async (context, [member = '']) => {
  const targetID = await resolveMemberId(context, member);
  const endpoints = await context.endpoints();
  let leader: { connection: Connection; id: bigint } | undefined;
  for (const endpoint of endpoints) {
    const connection = await context.connection([endpoint]);
    const status = await context.call(connection, MaintenanceService.status, {}, 'read');
    if (status.header?.memberId !== status.leader) continue;
    leader = { connection, id: status.leader };
    break;
  }
  if (leader === undefined) refuse(`no leader endpoint given at [${endpoints.join(' ')}]`);
  const response = await context.call(leader.connection, MaintenanceService.moveLeader, { targetID }, 'write');
  (await context.printer()).moveLeader(leader.id, targetID, response);
  const after = await context.call(leader.connection, MaintenanceService.status, {}, 'read').catch(() => undefined);
  if (after !== undefined && ![0n, leader.id, targetID].includes(after.leader))
    warn(`the leader is now ${after.leader.toString(16)}; a member can lead only the partitions that it holds`);
};
