// Permission checks for leases, whose keys may be in several partitions (rule U7 of docs/design/rules.md).

import { toName } from '../bytes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { attachmentsIn, type LeaseAttachments } from '../multiraft/remote/replica-reader.js';
import type { Permissions } from '../multiraft/requester.js';
import { encodeCheck } from '../mvcc/apply/authorization.js';
import { type Interval, isKeyWithin } from '../mvcc/format/key-range.js';
import { type ApplyResult, CommandKind, type LeaseOwner } from '../mvcc/state-machine-types.js';
import { isSameTable } from '../mvcc/tables/routing-stamp.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime } from '../runtime/ports.js';
import { AGAIN } from '../runtime/retry.js';
import type { Attacher } from './attacher.js';
import { untilDecided } from './calls.js';

export interface Inspection {
  /** Whether all attached keys are within the permitted intervals. True for a lease that does not exist. */
  readonly isPermitted: boolean;
  readonly owner: LeaseOwner | undefined;
}

/** The owner record for a lease that this user grants now. */
export const asOwner = ({ user }: Permissions): LeaseOwner => ({
  name: user.name,
  revision: Math.max(user.since, user.restrictedAt),
});

/** Whether the user granted the lease, and has neither lost a permission nor had the password changed since. */
export function isUnrestrictedOwner(who: Permissions, owner: LeaseOwner | undefined): boolean {
  const { name, revision } = asOwner(who);
  return owner?.name === name && owner.revision === revision;
}

const inspectionOf = (parts: readonly LeaseAttachments[], permitted: readonly Interval[]): Inspection => ({
  isPermitted: parts.every(({ keys }) => keys.every((key) => isKeyWithin(permitted, toName(key)))),
  owner: parts[0]?.owner,
});

export interface LeasePermissionsParts {
  readonly router: Router;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly partition: (id: number) => GroupHandle;
  readonly attempt: Attacher['attempt'];
}

export class LeasePermissions {
  readonly #parts: LeasePermissionsParts;

  constructor(parts: LeasePermissionsParts) {
    this.#parts = parts;
  }

  /**
   * Reads the lease and its keys from the partition that stores the lease (first in the result), then from the other
   * partitions that hold its keys. For `permitted`, see ReplicaReader.lease.
   */
  async read(id: bigint, permitted?: readonly Interval[]): Promise<readonly LeaseAttachments[]> {
    const first = await this.#readOnce(id, permitted);
    // A key may have moved meanwhile to a partition that had already responded. The second pass finds it there.
    return first[0]?.partitions.length === 0 ? first : [...first, ...(await this.#readOnce(id, permitted))];
  }

  async #readOnce(id: bigint, permitted: readonly Interval[] | undefined): Promise<readonly LeaseAttachments[]> {
    const { partition } = this.#parts;
    const [, home] = await this.#readAtHome(id, permitted);
    const others = await Promise.all(home.partitions.map((p) => partition(p).reader.lease(id, permitted)));
    return [home, ...others.filter(({ grantIndex }) => grantIndex === home.grantIndex)];
  }

  /** Returns the lease's home and its record there. Waits if this member's routing table names the wrong one (F10). */
  #readAtHome(id: bigint, permitted: readonly Interval[] | undefined): Promise<[GroupHandle, LeaseAttachments]> {
    const { router, runtime } = this.#parts;
    return untilDecided<[GroupHandle, LeaseAttachments]>(runtime, async () => {
      const home = router.forLease(id);
      const found = await home.reader.lease(id, permitted);
      return found.isElsewhere === true ? AGAIN : [home, found];
    });
  }

  /** Checks the lease's keys against `permitted`. Sees every key whose write was acknowledged before this call. */
  readonly inspect = async (id: bigint, permitted: readonly Interval[]): Promise<Inspection> =>
    inspectionOf(await this.read(id, permitted), permitted);

  /**
   * Like `inspect`, but from this member's replicas, which may lag. Undefined if they do not know the lease, a replica
   * is missing, or keys may be moving between two of them.
   */
  readonly inspectHere = (id: bigint, permitted: readonly Interval[]): Inspection | undefined => {
    const home = this.#parts.router.forLease(id);
    const lease = home.store.lease(id);
    if (lease === undefined) return undefined;
    const groups = [home, ...lease.partitions.map(this.#parts.partition)];
    const { table } = home.store.routing;
    if (!groups.every((one) => one.isHere && isSameTable(one.store.routing.table, table))) return undefined;
    return inspectionOf(
      groups.map((group) => attachmentsIn(group, id, permitted)),
      permitted,
    );
  };

  /**
   * Revokes the lease if all its keys are within `permitted` when the revocation is applied. Resolves to the result of
   * the home partition's entry, or of the entry that rejected the revocation.
   */
  revoke(id: bigint, permitted: readonly Interval[], fence: number): Promise<ApplyResult> {
    const { runtime, partition } = this.#parts;
    return untilDecided<ApplyResult>(runtime, async () => {
      const [home, { grantIndex = 0, version, partitions }] = await this.#readAtHome(id, permitted);
      const check = encodeCheck({ id, grantIndex, version, permitted });
      const closed = await Promise.all(partitions.map((p) => this.#closeStub(partition(p), id, check, fence)));
      const refused = closed.find(({ error }) => error !== undefined && !errors.leaseNotFound.is(error));
      if (refused !== undefined) return refused;
      if (closed.some(({ error }) => error !== undefined)) return AGAIN;
      const result = await home.propose(CommandKind.leaseRevokeChecked, check, undefined, 0, { fence });
      return errors.leaseChanged.is(result.error) ? AGAIN : result;
    });
  }

  /**
   * Has another partition check the permissions for its keys of the lease and stop accepting new ones, by closing its
   * stub (its record of the lease). A partition may have registered but have no stub yet (F1). The stub is then
   * created, so that the next attempt can close it.
   */
  async #closeStub(group: GroupHandle, id: bigint, check: Uint8Array, fence: number): Promise<ApplyResult> {
    const result = await group.propose(CommandKind.leaseCloseStub, check, undefined, 0, { fence });
    if (errors.leaseNotFound.is(result.error)) {
      const done = async () => ({ error: undefined });
      await this.#parts.attempt([{ group, leases: [id] }], limits.requestTimeoutMs, done, true);
    }
    return result;
  }
}
