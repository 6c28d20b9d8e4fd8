// Serves a cluster's idempotency records to the standby that takes over from it (rule G5 of docs/design/rules.md).

import { RecordPage, RecordPosition } from '../../../proto/gen/changes.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { fromOneReplica } from '../../multiraft/remote/replica-view.js';
import type { Router } from '../../placement/routing/router-types.js';

/** No key move has this routing version, so no record is exempt from it. */
const NO_MOVE = -1;

/** Serves the records of `group` while this member leads it. */
export function serveRecordPages(group: GroupHandle): void {
  const handler = async (body: Uint8Array): Promise<Uint8Array> => {
    const from = RecordPosition.decode(body);
    // A position is valid only at the replica that has reported it, and one replica leads in a term.
    const { term } = group.leadership;
    // This also waits for a prepared transaction, whose outcome may bring a record (G4).
    await group.readIndex();
    const after = from.term === term ? from.index : 0;
    const { answers, index, isWhole } = group.store.idempotency.since(after, NO_MOVE, limits.idempotencyPageBytes);
    // This cluster's routing versions mean nothing at the standby.
    const records = answers.map(({ id, answer }) => ({ id, answer: { ...answer, copied: 0 } }));
    return RecordPage.encode({ records, next: { group: group.id, term, index }, isLast: isWhole });
  };
  group.setLeaderHandler(PeerMethod.idempotencyRecords, fromOneReplica(group, handler));
}

/** A linearizable read of the next page of every group. Rejects with RpcError. */
export async function readRecordPages(router: Router, positions: readonly RecordPosition[]): Promise<RecordPage[]> {
  await router.system.readIndex();
  const read = async (group: GroupHandle): Promise<RecordPage> => {
    const from = RecordPosition.encode(positions.find((position) => position.group === group.id) ?? {});
    return RecordPage.decode(await group.callLeader(PeerMethod.idempotencyRecords, from));
  };
  return Promise.all([...new Set([router.system, ...router.inUse])].map(read));
}
