// Which keys exist now, in memory: what is not there need not be looked for on disk, and counting reads nothing.

import { limits } from '../../limits.js';
import { KeySet } from './key-set.js';

/** Of a change that waits for the end of the scan. */
const CHANGE_BYTES = 100;

/**
 * It is filled from the disk while commands are applied, and not asked until it is whole. One that would take too much memory is
 * given up.
 */
export class KeyIndex {
  /** Invariant: once it is whole, exactly the keys that exist. */
  readonly #keys = new KeySet();
  #isWhole = false;
  /** Keys that came and went since the scan began that fills it. Undefined: there is none. */
  #changed: Map<string, boolean> | undefined;

  get isWhole(): boolean {
    return this.#isWhole;
  }

  get size(): number {
    return this.#keys.size;
  }

  /**
   * `scan` finds the names of all keys as they are at this call, but for what `changed` says. Resolves to false when it was given
   * up, or there is another state by then.
   */
  async fill(scan: AsyncIterable<readonly string[]>, changed: Map<string, boolean>): Promise<boolean> {
    this.#changed = changed;
    for await (const names of scan) {
      if (this.#changed !== changed) return false;
      for (const name of names) this.#keys.add(name);
      this.#keepSmall();
    }
    if (this.#changed !== changed) return false;
    this.#changed = undefined;
    this.#isWhole = true;
    for (const [name, exists] of changed) this.changed(name, exists);
    return this.#isWhole;
  }

  /** A key came into being, or is gone. */
  changed(name: string, exists: boolean): void {
    if (!this.#isWhole) this.#changed?.set(name, exists);
    else if (exists) this.#keys.add(name);
    else this.#keys.delete(name);
    if (exists) this.#keepSmall();
  }

  #keepSmall(): void {
    const changes = this.#changed?.size ?? 0;
    if (this.#keys.bytes + changes * CHANGE_BYTES > limits.keyIndexBytesMax) this.clear();
  }

  /** It is known that there is no such key. */
  lacks(name: string): boolean {
    return this.#isWhole && !this.#keys.has(name);
  }

  /** Keys of [from, end); without an end: to the last. Undefined: not known. */
  count(from: string, end: string | undefined): number | undefined {
    return this.#isWhole ? this.#keys.count(from, end) : undefined;
  }

  /** The first `max` of them, in order. Only while it is whole. */
  names(from: string, end: string | undefined, max: number): string[] {
    return this.#keys.names(from, end, max);
  }

  /** Knows nothing until it is filled again. */
  clear(): void {
    this.#keys.clear();
    this.#isWhole = false;
    this.#changed = undefined;
  }
}
