// Tracks whether a key move keeps up with the writers. If it does not, the move first stops pausing between pages
// (batches of keys), then throttles the writes that add to its work. docs/design/partitions.md explains why every move
// finishes.

import type { KeyValue } from '../../proto/gen/kv.js';
import { limits } from '../limits.js';

/** Bytes that must move for each byte that writers add, so that the remaining work shrinks. */
const REPAID_TIMES = 2;

/** The cost of moving a key, in bytes. */
export const weightOf = ({ key, value }: KeyValue, valueBytes = value.length): number =>
  key.length + valueBytes + limits.moveDebtBytesPerKey;

export interface PageReport {
  /** Bytes (by `weightOf`) that writers have added to the keys still to move, since the previous batch. */
  readonly addedBytes: number;
  /** Bytes (by `weightOf`) by which this batch advanced the move. */
  readonly passedBytes: number;
  /** Bytes of idempotency records that must still be copied before a key can move. */
  readonly recordsLeftBytes: number;
  /** No key moved, because the destination of the first key does not accept its lease. */
  readonly waitsForLease: boolean;
}

/** The backlog of one key move, during one term of its coordinator. */
export class MoveBacklog {
  #debtBytes = 0;
  /**
   * True from the time the backlog (`#debtBytes`) exceeds its limit until it is back to zero. Writers are throttled
   * meanwhile.
   */
  #isRepaying = false;
  #recordsLeftBytes = 0;
  /**
   * Number of move steps, since keys last moved, that barely reduced the idempotency records left to copy.
   * `#leaseStalls` counts the steps that waited for a destination to accept a lease.
   */
  #recordStalls = 0;
  #leaseStalls = 0;

  record({ addedBytes, passedBytes, recordsLeftBytes, waitsForLease }: PageReport): void {
    // Writes made while the move has long been stalled on a lease do not add to the backlog.
    const added = this.#leaseStalls > limits.moveStallsRepeat / 4 ? 0 : addedBytes;
    this.#debtBytes = Math.max(0, this.#debtBytes + REPAID_TIMES * added - passedBytes);
    this.#isRepaying = this.#debtBytes > (this.#isRepaying ? 0 : limits.moveDebtBytesMax);
    if (recordsLeftBytes > 0) {
      if (recordsLeftBytes > this.#recordsLeftBytes - limits.idempotencyPageBytes / 2) this.#recordStalls++;
    } else if (waitsForLease) this.#leaseStalls++;
    else [this.#recordStalls, this.#leaseStalls] = [0, 0];
    this.#recordsLeftBytes = recordsLeftBytes;
  }

  /** Whether the move has a backlog. If so, the next batch of keys should start immediately and may be larger. */
  get isBehind(): boolean {
    return this.#debtBytes > 0 || this.#recordsLeftBytes > 0;
  }

  get needsThrottle(): boolean {
    const { moveStallsMax, moveStallsRepeat } = limits;
    // The move is stalled on a lease, whose partition may lack a quorum for a long time. So throttle writers during
    // only a quarter of the attempts.
    if (this.#recordsLeftBytes === 0 && this.#leaseStalls >= moveStallsMax) {
      return (this.#leaseStalls - moveStallsMax) % moveStallsRepeat < moveStallsRepeat / 4;
    }
    return this.#isRepaying || this.#recordStalls >= moveStallsMax;
  }
}
