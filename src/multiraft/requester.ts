// Proposals on behalf of a client. Each attempt is authorized by the current user table and carries that table's fence:
// the revision at which a permission was last revoked (rule U6 of docs/design/rules.md).

import type { User } from '../../proto/gen/users.js';
import { errors, type RpcError } from '../errors.js';
import { fenceForWrite } from '../mvcc/apply/corrupt-alarm.js';
import type { Interval } from '../mvcc/format/key-range.js';
import type { GroupHandle } from './group-handle.js';

/** A user and the combined permissions of the user's roles. */
export interface Permissions {
  readonly user: User;
  readonly isRoot: boolean;
  /** The permitted key intervals, sorted and disjoint. They do not restrict the root role. */
  intervals(access: 'read' | 'write'): readonly Interval[];
}

/**
 * Checks a request against the current user table, and throws if access is denied. Returns undefined if no user
 * restricts the request.
 */
export type Requester = () => Permissions | undefined;

/** The requester for a member's own operations, which are unrestricted. */
export const SERVER: Requester = () => undefined;

/**
 * Runs `attempt`. If it is rejected because a permission was revoked since it was authorized, it has no effect, and is
 * authorized and run again provided that this node now has the newer user table. Rejects if the request is no longer
 * permitted.
 */
export async function authorized<T extends { readonly error: RpcError | undefined }>(
  system: Pick<GroupHandle, 'store' | 'readIndex'>,
  requester: Requester,
  attempt: (fence: number, permissions: Permissions | undefined) => Promise<T>,
): Promise<T> {
  for (;;) {
    const permissions = requester();
    const fence = fenceForWrite(system.store);
    const result = await attempt(fence, permissions);
    if (!errors.authRevisionOld.is(result.error)) return result;
    await system.readIndex();
    if (system.store.users.fence === fence) return result;
  }
}
