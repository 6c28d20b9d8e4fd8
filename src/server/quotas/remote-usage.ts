// The usage of a prefix in a partition without a local replica, as its leader has last reported it.

import { PrefixUsage, PrefixUsageQuery } from '../../../proto/gen/remote.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { decodeLeaseIds } from '../../mvcc/format/command.js';
import { coalesced } from '../../runtime/serial.js';

/** How long a report is used before the next one is requested. */
const FRESH_MS = 1_000;

export class RemoteUsage {
  report: PrefixUsage | undefined;
  /** The leases that `report` counts. Empty unless it lists them. */
  leases: ReadonlySet<bigint> = new Set();
  /** The callers that need a linearizable report. While there are any, no other kind replaces it. */
  confirmations = 0;
  /** Whether linearizable reports list the leases. */
  listsLeases = false;
  readonly #group: GroupHandle;
  readonly #prefix: Uint8Array;
  #polledMs = Number.NEGATIVE_INFINITY;

  constructor(group: GroupHandle, prefix: Uint8Array) {
    this.#group = group;
    this.#prefix = prefix;
  }

  /** Resolves once `report` is from after this call. Rejects with RpcError. */
  readonly update: () => Promise<void> = coalesced(async () => {
    this.report = await this.#query(this.confirmations > 0);
    this.leases = new Set(decodeLeaseIds(this.report.leaseIds));
  });

  /** Updates an old report in the background. After a failure, a later call tries again. */
  poll(nowMs: number): void {
    if (nowMs - this.#polledMs < FRESH_MS) return;
    this.#polledMs = nowMs;
    this.update().catch(() => {});
  }

  async #query(isLinearizable: boolean): Promise<PrefixUsage> {
    const listsLeases = isLinearizable && this.listsLeases;
    const query = PrefixUsageQuery.encode({ prefix: this.#prefix, isLinearizable, listsLeases });
    return PrefixUsage.decode(await this.#group.callLeader(PeerMethod.prefixUsage, query));
  }
}
