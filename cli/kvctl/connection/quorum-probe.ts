// The request by which `endpoint health` finds out whether a member works.

import { ServerService } from '../../../proto/gen/hexkeep.js';
import { ClusterService, KVService } from '../../../proto/gen/rpc.js';
import type { Connection } from '../../../src/client/connection/connection.js';
import { errors } from '../../../src/errors.js';

/** Resolves if the member reaches a quorum, and its cluster serves or is a standby. */
export async function probeQuorum(connection: Pick<Connection, 'unary'>): Promise<void> {
  try {
    // The key is arbitrary: a linearizable read succeeds only if a quorum responds.
    await connection.unary(KVService.range, { key: Buffer.from('health') }, 'read');
  } catch (error) {
    if (!errors.switchedOver.is(error)) throw error;
    const { isStandby, superseded } = await connection.unary(ServerService.describe, {}, 'read');
    if (!isStandby || superseded) throw error;
    // A standby that has served before refuses linearizable reads of keys. These two requests replace that read.
    await connection.unary(ClusterService.memberList, { linearizable: true }, 'read');
    await connection.unary(KVService.range, { key: Buffer.from('health'), serializable: true }, 'read');
  }
}
