import { LeaseRevokeRequest } from '../../proto/gen/rpc.js';
import { decodeCheck } from '../mvcc/apply/authorization.js';
import { decodeCommand, decodeLeaseIds, decodeLeaseIncarnations, isBulk } from '../mvcc/format/command.js';
import { type Command, CommandKind } from '../mvcc/state-machine-types.js';
import { type Entry, EntryType } from '../raft/raft-types.js';

/** The other commands that delete a lease only finish a revocation that one of these has started. */
function leasesIn({ kind, payload }: Command): readonly bigint[] {
  switch (kind) {
    case CommandKind.leaseRevoke:
      return [LeaseRevokeRequest.decode(payload).ID];
    case CommandKind.leaseRevokeChecked:
      return [decodeCheck(payload).id];
    case CommandKind.leaseExpire:
      return decodeLeaseIds(payload);
    case CommandKind.leaseExpireIncarnations:
    case CommandKind.leaseRevoking:
      return decodeLeaseIncarnations(payload).map(({ id }) => id);
    default:
      return [];
  }
}

/** The leases that these log entries may revoke or expire, or start to. */
export function leasesEndedBy(entries: readonly Entry[]): Set<bigint> {
  const ids = new Set<bigint>();
  for (const { type, data } of entries) {
    if (type !== EntryType.normal || data.length === 0 || isBulk(data)) continue;
    for (const id of leasesIn(decodeCommand(data))) ids.add(id);
  }
  return ids;
}
