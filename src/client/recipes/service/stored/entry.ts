// A stored value as a worker keeps it, and a change of one.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { isAsciiText, keyOfName, nameOf } from '../../../base/bytes.js';

/** What the heap needs for one entry and its place in a Map, beside the key and the value. */
const ENTRY_BYTES = 200;

/** It holds the value as a string. A decoded key would retain its whole response, and a buffer of its own is slow to collect. */
export class Entry {
  readonly #text: string;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly lease: bigint;

  constructor({ value, modRevision, createRevision, lease }: KeyValue) {
    this.#text = nameOf(value);
    this.modRevision = modRevision;
    this.createRevision = createRevision;
    this.lease = lease;
  }

  /** A copy. */
  get value(): Uint8Array {
    return keyOfName(this.#text);
  }

  /** For a parser of JSON. It is the value as text if that needs no decoding. */
  get json(): string | Uint8Array {
    return isAsciiText(this.#text) ? this.#text : this.value;
  }

  /** `start` must be ASCII. */
  startsWith(start: string): boolean {
    return this.#text.startsWith(start);
  }

  get length(): number {
    return this.#text.length;
  }
}

export interface Change {
  /** The `nameOf` the key. */
  readonly name: string;
  /** Undefined for a deletion. */
  readonly entry: Entry | undefined;
  readonly revision: number;
}

export const changeOf = (kv: KeyValue): Change => ({
  name: nameOf(kv.key),
  entry: new Entry(kv),
  revision: kv.modRevision,
});

export const deletionOf = ({ key, modRevision }: KeyValue): Change => ({
  name: nameOf(key),
  entry: undefined,
  revision: modRevision,
});

/** The bytes of the key and the value in the store. */
export const storedBytesOf = (name: string, entry: { readonly length: number } | undefined): number =>
  entry === undefined ? 0 : name.length + entry.length;

/** An estimate for so many entries with so many stored bytes. */
export const heapBytesOf = (entries: number, storedBytes: number): number => entries * ENTRY_BYTES + storedBytes;
