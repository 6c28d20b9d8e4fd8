// Reports keys that are stored under the name of a lock or election without being candidates (see queue/foreign-key.ts).

import type { KeyValue } from '../../../proto/gen/kv.js';
import { explainForeignKey, isForeignKey } from '../../lock-queue/foreign-key.js';
import { nameOf } from '../base/bytes.js';
import { warnIfRejected } from '../base/callbacks.js';

export type OnBlocked = (kv: KeyValue, explanation: string) => void;

/** A process warns once about each key, and about this many keys at most. */
const WARNED_KEYS_MAX = 100;
const warned = new Set<string>();

const warn: OnBlocked = (_kv, explanation) => {
  if (warned.size >= WARNED_KEYS_MAX || warned.has(explanation)) return;
  warned.add(explanation);
  process.emitWarning(explanation, { code: 'HEXKEEP_FOREIGN_KEY' });
};

/**
 * Detects foreign keys (unrelated keys stored under a lock's or election's name, which block its queue) for one call.
 * Reports each to the call's `onBlocked`, or else as a process warning.
 */
export class BlockingKeys {
  readonly #prefix: Uint8Array;
  readonly #onBlocked: OnBlocked;
  #reported: string | undefined;
  /**
   * Describes the unrelated key that was last seen blocking the queue. Undefined if there was none or it is known to be
   * gone.
   */
  explanation: string | undefined;

  constructor(prefix: Uint8Array, onBlocked: OnBlocked = warn) {
    this.#prefix = prefix;
    this.#onBlocked = onBlocked;
  }

  /**
   * Reports the first key in `kvs` that is not a waiter's key. `isComplete` means that `kvs` are all the keys ahead of
   * the caller, so a blocking key that is not among them is gone.
   */
  inspect(kvs: readonly KeyValue[], isComplete: boolean): void {
    const foreign = kvs.find((kv) => isForeignKey(this.#prefix, kv));
    if (foreign === undefined) {
      if (isComplete) this.explanation = undefined;
      return;
    }
    this.explanation = explainForeignKey(this.#prefix, foreign.key);
    if (this.#reported === nameOf(foreign.key)) return;
    this.#reported = nameOf(foreign.key);
    warnIfRejected('onBlocked', this.#onBlocked(foreign, this.explanation));
  }
}
