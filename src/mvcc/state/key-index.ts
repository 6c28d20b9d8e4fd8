// An in-memory index of the keys that exist. It avoids disk reads for missing keys and for counts.

import { limits } from '../../limits.js';
import { KeyLog } from './key-log.js';
import { KeySet } from './key-set.js';

/** Estimated memory for a change that is buffered until the scan ends. */
const CHANGE_BYTES = 100;

/**
 * The index is filled from disk while commands are applied, and is not used until it is complete. It is dropped if it
 * would use too much memory.
 */
export class KeyIndex {
  /** Invariant: once the index is complete, this holds exactly the keys that exist. */
  readonly #keys = new KeySet();
  #isWhole = false;
  /** The caller adds an entry to it with every call of `changed`. */
  readonly log = new KeyLog();
  /** Keys created (true) or deleted (false) since the filling scan started. Undefined if no scan is running. */
  #changed: Map<string, boolean> | undefined;

  get isWhole(): boolean {
    return this.#isWhole;
  }

  get size(): number {
    return this.#keys.size;
  }

  /**
   * Fills the index. `scan` yields the names of all keys as of this call, and `changed` overrides it. Resolves to false
   * if the index was dropped or the state was replaced meanwhile.
   */
  async fill(scan: AsyncIterable<readonly string[]>, changed: Map<string, boolean>): Promise<boolean> {
    this.#changed = changed;
    for await (const names of scan) {
      if (this.#changed !== changed) return false;
      for (const name of names) this.#keys.add(name);
      this.#dropIfTooLarge();
    }
    if (this.#changed !== changed) return false;
    this.#changed = undefined;
    this.#isWhole = true;
    for (const [name, exists] of changed) this.changed(name, exists);
    return this.#isWhole;
  }

  /** Records that a key was created or deleted. */
  changed(name: string, exists: boolean): void {
    if (!this.#isWhole) this.#changed?.set(name, exists);
    else if (exists) this.#keys.add(name);
    else this.#keys.delete(name);
    if (exists) this.#dropIfTooLarge();
  }

  /** Records that the keys in [from, end) were deleted. Returns false without any effect unless the index is complete. */
  deleted(from: string, end: string | undefined): boolean {
    if (this.#isWhole) this.#keys.deleteRange(from, end);
    return this.#isWhole;
  }

  #dropIfTooLarge(): void {
    const changes = this.#changed?.size ?? 0;
    if (this.#keys.bytes + changes * CHANGE_BYTES > limits.keyIndexBytesMax) this.clear();
  }

  /** Whether the key is known not to exist. */
  lacks(name: string): boolean {
    return this.#isWhole && !this.#keys.has(name);
  }

  /**
   * Number of keys in [from, end), which is unbounded if `end` is undefined. Returns undefined unless the index is
   * complete.
   */
  count(from: string, end: string | undefined): number | undefined {
    return this.#isWhole ? this.#keys.count(from, end) : undefined;
  }

  /** The first `max` names in [from, end), in order. Valid only while the index is complete. */
  names(from: string, end: string | undefined, max: number): string[] {
    return this.#keys.names(from, end, max);
  }

  /** Empties the index. It is unusable until it is filled again. */
  clear(): void {
    this.#keys.clear();
    this.log.reset();
    this.#isWhole = false;
    this.#changed = undefined;
  }
}
