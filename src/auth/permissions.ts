// A user's effective permissions. The permissions of all roles are merged, so that two adjacent ones allow a range that
// spans both.

import { Type as PermissionType } from '../../proto/gen/permission.js';
import type { Role, User } from '../../proto/gen/users.js';
import { toName } from '../bytes.js';
import type { Permissions } from '../multiraft/requester.js';
import { type Interval, intervalOf, isWithin, mergeIntervals, NO_END, watchSpan } from '../mvcc/format/key-range.js';
import { ROOT } from '../mvcc/tables/user-table.js';

export type Access = 'read' | 'write';

export class KeyPermissions {
  readonly #intervals: Readonly<Record<Access, readonly Interval[]>>;

  constructor(roles: Iterable<Role>) {
    const given: Record<Access, Interval[]> = { read: [], write: [] };
    for (const { permissions } of roles) {
      for (const { key, rangeEnd, permType } of permissions) {
        const span = watchSpan(key, rangeEnd);
        if (span === undefined) continue;
        // As in etcd, a permission of an unknown type allows nothing.
        const isBoth = permType === PermissionType.READWRITE;
        if (isBoth || permType === PermissionType.READ) given.read.push(intervalOf(span));
        if (isBoth || permType === PermissionType.WRITE) given.write.push(intervalOf(span));
      }
    }
    this.#intervals = { read: mergeIntervals(given.read), write: mergeIntervals(given.write) };
  }

  /** Whether the whole range is permitted. `rangeEnd` has the same meaning as in a RangeRequest. */
  allow(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const intervals = this.#intervals[access];
    if (intervals.length === 0) return false;
    const start = key.length === 0 ? '\0' : toName(key);
    if (rangeEnd.length === 0) return isWithin(intervals, start, `${start}\0`);
    return isWithin(intervals, start, rangeEnd.length === 1 && rangeEnd[0] === 0 ? NO_END : toName(rangeEnd));
  }

  /** The permitted key intervals, sorted and disjoint. */
  intervals(access: Access): readonly Interval[] {
    return this.#intervals[access];
  }

  /** Whether these permissions include all of `others`. */
  cover(others: KeyPermissions): boolean {
    const covers = (access: Access): boolean =>
      others.#intervals[access].every(({ start, end }) => isWithin(this.#intervals[access], start, end));
    return covers('read') && covers('write');
  }
}

/** A user and the user's effective permissions, at one revision of the user table. */
export class Principal implements Permissions {
  readonly user: User;
  readonly isRoot: boolean;
  readonly rights: KeyPermissions;

  constructor(user: User, roles: ReadonlyMap<string, Role>) {
    this.user = user;
    this.isRoot = user.roles.includes(ROOT);
    this.rights = new KeyPermissions(user.roles.flatMap((name) => roles.get(name) ?? []));
  }

  may(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean {
    return this.isRoot || this.rights.allow(access, key, rangeEnd);
  }

  intervals(access: Access): readonly Interval[] {
    return this.rights.intervals(access);
  }

  /** Whether this is the same user as `before`, with the same password and at least the same permissions. */
  keeps(before: Principal): boolean {
    if (this.user.since !== before.user.since) return false;
    return this.isRoot || (!before.isRoot && this.rights.cover(before.rights));
  }
}
