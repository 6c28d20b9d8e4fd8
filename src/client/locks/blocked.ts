// Reports keys that are stored under the name of a lock or election without being candidates (see queue/foreign-key.ts).

import type { KeyValue } from '../../../proto/gen/kv.js';
import { explainForeignKey, isForeignKey } from '../../queue/foreign-key.js';
import { nameOf } from '../bytes.js';

export type OnBlocked = (kv: KeyValue, explanation: string) => void;

/** A process warns once about each key, and about this many keys at most. */
const WARNED_KEYS_MAX = 100;
const warned = new Set<string>();

const warn: OnBlocked = (_kv, explanation) => {
  if (warned.size >= WARNED_KEYS_MAX || warned.has(explanation)) return;
  warned.add(explanation);
  process.emitWarning(explanation, { code: 'HEXKEEP_FOREIGN_KEY' });
};

/** Looks for foreign keys on behalf of one call, and reports each to its `onBlocked`, or else as a process warning. */
export class BlockingKeys {
  readonly #prefix: Uint8Array;
  readonly #onBlocked: OnBlocked;
  #reported: string | undefined;
  /** Describes the foreign key that was seen last, unless it is known to be gone. */
  explanation: string | undefined;

  constructor(prefix: Uint8Array, onBlocked: OnBlocked = warn) {
    this.#prefix = prefix;
    this.#onBlocked = onBlocked;
  }

  /** `isComplete`: `kvs` are all the keys ahead of the caller, so a foreign key that is not among them is gone. */
  inspect(kvs: readonly KeyValue[], isComplete: boolean): void {
    const foreign = kvs.find((kv) => isForeignKey(this.#prefix, kv));
    if (foreign === undefined) {
      if (isComplete) this.explanation = undefined;
      return;
    }
    this.explanation = explainForeignKey(this.#prefix, foreign.key);
    if (this.#reported === nameOf(foreign.key)) return;
    this.#reported = nameOf(foreign.key);
    this.#onBlocked(foreign, this.explanation);
  }
}
