// The usage of a prefix in a partition without a local replica, as its leader has last reported it.

import { PrefixUsage, PrefixUsageQuery } from '../../../proto/gen/remote.js';
import { features, isEnabled, type Versioned } from '../../features.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { unpackNumbers } from '../../multiraft/transport/wire.js';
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
  readonly #cluster: Versioned;
  #polledMs = Number.NEGATIVE_INFINITY;

  constructor(group: GroupHandle, prefix: Uint8Array, cluster: Versioned) {
    this.#group = group;
    this.#prefix = prefix;
    this.#cluster = cluster;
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
    const [group, prefix] = [this.#group, this.#prefix];
    if (isEnabled(this.#cluster, features.confirmedQuotas)) {
      const query = { prefix, isLinearizable, listsLeases: isLinearizable && this.listsLeases };
      return PrefixUsage.decode(await group.callLeader(PeerMethod.prefixUsage, PrefixUsageQuery.encode(query)));
    }
    const body = await group.callLeader(PeerMethod.usage, prefix);
    const [keys = 0, sizeBytes = 0, leaseCount = 0, historyBytes = 0] = unpackNumbers(body, 4);
    return { ...PrefixUsage.empty(), keys, sizeBytes, leaseCount, historyBytes };
  }
}
