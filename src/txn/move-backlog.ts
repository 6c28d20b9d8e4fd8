// Whether a key move keeps up with the writers, and what it does if not: it first drops its pauses, then throttles the writes
// that add to its work. docs/design/moving-keys.md argues why every move ends.

import type { KeyValue } from '../../proto/gen/kv.js';
import { limits } from '../limits.js';

/** Each byte that writers add must be followed by this many that move, so the remaining work shrinks. */
const REPAID_TIMES = 2;

/** The work of moving a key, in bytes. The smallest full page weighs `movePageBytes`, however small its keys are. */
export const weightOf = ({ key, value }: KeyValue): number =>
  key.length + value.length + limits.movePageBytes / limits.movePageKeysMin;

export interface PageReport {
  /** Weight that writers have added ahead of the cursor since the previous page. */
  readonly addedBytes: number;
  /** Weight that the cursor has passed with this page. */
  readonly passedBytes: number;
  /** Idempotency records that must still be copied before a key can move. */
  readonly recordsLeftBytes: number;
  /** No key moves, because the new partition of the first one does not accept its lease. */
  readonly waitsForLease: boolean;
}

/** Of one move, in one term of its coordinator. */
export class MoveBacklog {
  #debtBytes = 0;
  /** From when the debt exceeded its limit until it is repaid. */
  #isRepaying = false;
  #recordsLeftBytes = 0;
  /** Since the cursor last advanced: pages that did not reduce the records left, and pages that waited for a lease. */
  #recordStalls = 0;
  #leaseStalls = 0;

  record({ addedBytes, passedBytes, recordsLeftBytes, waitsForLease }: PageReport): void {
    // What is written while the move waits for a lease's home is not for the writers to make up.
    const added = this.#leaseStalls > limits.moveStallsRepeat / 4 ? 0 : addedBytes;
    this.#debtBytes = Math.max(0, this.#debtBytes + REPAID_TIMES * added - passedBytes);
    this.#isRepaying = this.#debtBytes > (this.#isRepaying ? 0 : limits.moveDebtBytesMax);
    if (recordsLeftBytes > 0) {
      if (recordsLeftBytes > this.#recordsLeftBytes - limits.movePageAnswersBytes / 2) this.#recordStalls++;
    } else if (waitsForLease) this.#leaseStalls++;
    else [this.#recordStalls, this.#leaseStalls] = [0, 0];
    this.#recordsLeftBytes = recordsLeftBytes;
  }

  /** The next page is due at once, and as large as a page may be. */
  get isBehind(): boolean {
    return this.#debtBytes > 0 || this.#recordsLeftBytes > 0;
  }

  get needsThrottle(): boolean {
    const { moveStallsMax, moveStallsRepeat } = limits;
    // A lease's home may be without quorum for long, so this throttle is on for a quarter of the pages only.
    if (this.#recordsLeftBytes === 0 && this.#leaseStalls >= moveStallsMax) {
      return (this.#leaseStalls - moveStallsMax) % moveStallsRepeat < moveStallsRepeat / 4;
    }
    return this.#isRepaying || this.#recordStalls >= moveStallsMax;
  }
}
