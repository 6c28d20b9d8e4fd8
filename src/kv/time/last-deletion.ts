// Finds a key's last deletion with one seek per partition, instead of a scan of all changes.

import { LastDeletionRequest, LastDeletionResponse } from '../../../proto/gen/time.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { lastEntryUpTo } from '../../mvcc/history/find-entries.js';
import type { NodeServices } from '../node-services.js';

export function serveLastDeletion(group: GroupHandle): void {
  group.setLeaderHandler(PeerMethod.lastDeletion, async (body) => {
    const { key, revision } = LastDeletionRequest.decode(body);
    await group.readIndex();
    const view = await group.store.frozen();
    try {
      const entry = await lastEntryUpTo(view, key, Math.min(revision, group.store.revision));
      return LastDeletionResponse.encode({ revision: entry?.tombstone === true ? entry.revision : 0 });
    } finally {
      await view.close();
    }
  });
}

/**
 * Asks every partition, because the key may have belonged to another one when it was deleted. A move leaves a tombstone
 * too, but only an existing key moves, so the newest tombstone of a missing key is its deletion.
 */
export async function lastDeletion(
  services: Pick<NodeServices, 'router' | 'hasGroup'>,
  request: LastDeletionRequest,
): Promise<number> {
  const { groups, inUse } = services.router;
  const body = LastDeletionRequest.encode(request);
  const asked = groups.filter((group) => inUse.includes(group) || services.hasGroup(group.id));
  const responses = await Promise.all(asked.map((group) => group.callLeader(PeerMethod.lastDeletion, body)));
  return Math.max(0, ...responses.map((response) => LastDeletionResponse.decode(response).revision));
}
