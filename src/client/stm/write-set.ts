// What an attempt will commit: its puts and deletions, and the parts that recipes have included.

import type { CompareInit, RequestOpInit } from '../../../proto/gen/rpc.js';
import type { CallOptions } from '../connection/options.js';
import type { ReadSet } from './read-set.js';

export interface Write {
  readonly key: Uint8Array;
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  /** The lease to attach, or 0n for none. Undefined keeps the lease that the key has. */
  readonly lease: bigint | undefined;
}

/** What a recipe adds to a commit, such as the acknowledgement of a job. */
export interface StmPart {
  readonly op: RequestOpInit;
  /** Has the effect of `StmOptions.guard`. */
  readonly guard?: CompareInit | readonly CompareInit[];
  /** Called once the commit has succeeded. */
  readonly onCommit?: () => void;
}

/** Makes a part, just before the commit. */
export type Included = (options: CallOptions) => StmPart | Promise<StmPart>;

const bytesOf = (write: Write | undefined): number => (write?.key.length ?? 0) + (write?.value?.length ?? 0);

/** Keys are given as their `nameOf`. */
export class WriteSet {
  /** The writes of the attempt that this one is nested in. Reads see them, but they are not part of this set. */
  readonly outer: WriteSet | undefined;
  readonly #latest = new Map<string, Write>();
  readonly #included: Included[] = [];
  readonly #validations: (() => Promise<unknown>)[] = [];
  /** Invariant: it contains each key in `#latest` that keeps its lease and has not been read. */
  #unknownLeases: Set<string> | undefined;
  /** Invariant: the size of the keys and values in `#latest`. */
  #bytes = 0;

  constructor(outer?: WriteSet) {
    this.outer = outer;
  }

  /** The latest write of each key. */
  get latest(): ReadonlyMap<string, Write> {
    return this.#latest;
  }

  get included(): readonly Included[] {
    return this.#included;
  }

  get validations(): readonly (() => Promise<unknown>)[] {
    return this.#validations;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of operations in the commit. A part counts as one. */
  get operations(): number {
    return this.#latest.size + this.#included.length;
  }

  /** The write that a read of the key sees. */
  visible(name: string): Write | undefined {
    return this.#latest.get(name) ?? this.outer?.visible(name);
  }

  set(name: string, write: Write): void {
    this.#bytes += bytesOf(write) - bytesOf(this.#latest.get(name));
    if (write.lease === undefined) this.#unknownLeases = (this.#unknownLeases ?? new Set<string>()).add(name);
    else this.#unknownLeases?.delete(name);
    this.#latest.set(name, write);
  }

  /** Replaces the value of a key's latest put, which must exist. */
  amend(name: string, value: Uint8Array): void {
    this.set(name, { ...(this.#latest.get(name) as Write), value });
  }

  include(part: Included): void {
    this.#included.push(part);
  }

  /** Makes the commit wait for `validate`, and fail with its error. */
  require(validate: () => Promise<unknown>): void {
    this.#validations.push(validate);
  }

  /** The number of puts that keep the lease of a key which has not been read. Each needs a comparison. */
  countUnknownLeases(reads: Pick<ReadSet, 'has'>): number {
    if (this.#unknownLeases === undefined) return 0;
    for (const name of this.#unknownLeases) if (reads.has(name)) this.#unknownLeases.delete(name);
    return this.#unknownLeases.size;
  }
}
