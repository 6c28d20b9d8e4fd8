// Members of older releases stop at log entries that they do not know. Nobody writes one before all members are known to
// understand it; from then on those that do not are refused when they connect.

import type { Member } from '../../proto/gen/rpc.js';
import { errors, RpcError } from '../errors.js';
import type { NodeId } from '../raft/types.js';
import type { GroupHandle } from './types.js';

/**
 * Another member that does not understand such entries, or has not said so. A member whose removal has begun does not count:
 * it may be dead, and its removal may depend on such an entry.
 */
export function unawareMember(
  { store }: GroupHandle,
  self: NodeId,
  understands: (member: NodeId) => boolean,
): Member | undefined {
  const { members, leaving } = store.memberTable;
  return [...members.values()].find(({ ID }) => ID !== self && !leaving.has(ID) && !understands(ID));
}

/** Throws RpcError unless all other members understand such entries. `what`: what these are about. */
export function refuseUnlessUnderstood(
  system: GroupHandle,
  self: NodeId,
  what: string,
  understands: (member: NodeId) => boolean,
): void {
  const old = unawareMember(system, self, understands);
  if (old === undefined) return;
  const name = old.name === '' ? old.ID.toString(16) : old.name;
  throw new RpcError(
    errors.unhealthy().code,
    `hexkeep: member ${name} is not connected, or of a release that knows no ${what}: start it, upgrade it or remove it, then try again`,
  );
}
