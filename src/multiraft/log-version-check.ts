// Members of older releases stop at log entries that they do not know. A new kind of entry is therefore written only
// once all members are known to support it. From then on, members that do not are refused when they connect.

import type { Member } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import type { NodeId } from '../raft/raft-types.js';
import type { GroupHandle } from './group-handle.js';

/**
 * Finds another member that does not support the entries, or has not reported that it does. A member that is being
 * removed does not count: it may be dead, and its removal may depend on such an entry.
 */
export function findUnsupportingMember(
  { store }: GroupHandle,
  self: NodeId,
  understands: (member: NodeId) => boolean,
): Member | undefined {
  const { members, leaving } = store.memberTable;
  return [...members.values()].find(({ ID }) => ID !== self && !leaving.has(ID) && !understands(ID));
}

/** Throws RpcError unless all other members support the entries. `what` names the feature in the error message. */
export function requireSupportByAllMembers(
  system: GroupHandle,
  self: NodeId,
  what: string,
  understands: (member: NodeId) => boolean,
): void {
  const old = findUnsupportingMember(system, self, understands);
  if (old === undefined) return;
  const name = old.name === '' ? old.ID.toString(16) : old.name;
  throw errors.unsupportedByMember(name, what);
}
