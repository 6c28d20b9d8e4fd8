// Tells how many keys of a lease a partition has, for pacing. A count may be out of date: nothing else depends on it.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import type { Timers } from '../runtime/ports.js';
import { within } from '../runtime/within.js';
import { LeaderCalls } from './calls.js';

/** The keys in this member's replicas of `groups`. */
export const keysHere = (groups: readonly GroupHandle[], id: bigint): number =>
  groups.reduce((sum, { isHere, store }) => sum + (isHere ? store.leaseKeyCount(id) : 0), 0);

/** The receiver ignores the grant index. */
const encodeIds = (ids: readonly bigint[]): Uint8Array => encodeLeaseLives(ids.map((id) => ({ id, grantIndex: 0 })));

export class KeyCounts {
  readonly #timers: Timers;
  readonly #calls = new Map<GroupHandle, LeaderCalls>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Asks the partition's leader. Resolves to undefined if it does not respond in time. The request cancels the partition's
   * pending registration for the lease (F2), so the partition must be the home, or the lease must be being revoked.
   */
  async ask(group: GroupHandle, id: bigint): Promise<number | undefined> {
    const create = (): LeaderCalls => new LeaderCalls(group, PeerMethod.leaseSettle, 1, this.#timers, encodeIds);
    const asked = this.#calls.getOrInsertComputed(group, create).ask(id);
    try {
      return (await within(asked, limits.leasePartitionWaitMs, this.#timers))[0];
    } catch (error) {
      // Another error does not show that the partition is unreachable, and the count only paces the revocation.
      return errors.timeout.is(error) ? undefined : 0;
    }
  }
}
