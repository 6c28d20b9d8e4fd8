// The reads that the evaluation of a write requests from the state before it. None of them returns a list, so that a large
// range is never in memory as a whole.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../bytes.js';
import type { Current } from '../format/state-records.js';

export interface Bounds {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Receives the next version in key order. Returns false to end the scan. */
export type Visit = (kv: KeyValue) => boolean;

/** Reads [key, end) at `revision`, or the newest versions if that is 0. */
export type Scan = { readonly key: Uint8Array; readonly end: Uint8Array; readonly revision: number } & (
  | { readonly kind: 'count'; counted(count: number): void }
  /** The reader may stop after `wanted` versions. */
  | { readonly kind: 'visit'; readonly wanted: number; readonly visit: Visit }
  /** Reads all newest versions, in key order, because they are being deleted. It may end once `consume` returns false. */
  | { readonly kind: 'delete'; consume(name: string, current: Current): unknown }
);

export type Evaluation<T> = Generator<Scan, T, void>;

/** A key that was put, or deleted if `kv` is undefined. */
export type Changed = readonly [name: string, kv: KeyValue | undefined];

/** Merges changes into a scan of the state before them. */
export class Overlay {
  readonly #changes: Changed[];
  readonly #visit: Visit;
  #at = 0;
  /** False once the visitor has ended the scan. */
  isOpen = true;

  /** `changes` has at most one entry for a key, and only keys of the scanned range. */
  constructor(changes: Changed[], visit: Visit) {
    this.#changes = changes.sort((a, b) => (a[0] < b[0] ? -1 : 1));
    this.#visit = visit;
  }

  readonly visit: Visit = (kv) => {
    if (this.#at === this.#changes.length) return this.#pass(kv);
    const name = toName(kv.key);
    while (this.#at < this.#changes.length && (this.#changes[this.#at] as Changed)[0] < name) this.#passChange();
    return this.#changes[this.#at]?.[0] === name ? this.#passChange() : this.#pass(kv);
  };

  /** Visits the keys that were put after the last key of the scan. */
  end(): void {
    while (this.#at < this.#changes.length) this.#passChange();
  }

  #passChange(): boolean {
    return this.#pass((this.#changes[this.#at++] as Changed)[1]);
  }

  #pass(kv: KeyValue | undefined): boolean {
    if (this.isOpen && kv !== undefined) this.isOpen = this.#visit(kv);
    return this.isOpen;
  }
}
