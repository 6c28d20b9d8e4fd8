// Encodes a list of key changes in one buffer. The encrypted store saves each write as such a list. Each change is:
//    [kind u8][key length u32][value length u32][key][value]

import type { Change } from './leaf.js';

const REMOVED = 0;
const PUT = 1;
/** A put whose value is a reference to a large value that is stored separately. */
const PUT_APART = 2;
const HEAD_BYTES = 9;
const FIRST_BYTES = 256;
const NO_VALUE = Buffer.alloc(0);

export class ChangeList {
  #bytes = Buffer.allocUnsafe(FIRST_BYTES);
  #length = 0;
  count = 0;

  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  add(key: Uint8Array, value: Uint8Array | undefined, isApart = false): void {
    const { length } = value ?? NO_VALUE;
    const at = this.#length;
    this.#grow(at + HEAD_BYTES + key.length + length);
    const out = this.#bytes;
    out[at] = value === undefined ? REMOVED : isApart ? PUT_APART : PUT;
    out.writeUInt32LE(key.length, at + 1);
    out.writeUInt32LE(length, at + 5);
    out.set(key, at + HEAD_BYTES);
    out.set(value ?? NO_VALUE, at + HEAD_BYTES + key.length);
    this.count++;
  }

  #grow(length: number): void {
    this.#length = length;
    if (length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(length, 2 * this.#bytes.length));
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}

/**
 * A change inside an encoded list. Its buffers are created on demand: a table holds a million of these after a large
 * deletion, and two buffers would triple the heap that each one takes.
 */
export class ListedChange implements Change {
  readonly #list: Buffer;
  readonly #at: number;

  constructor(list: Buffer, at: number) {
    this.#list = list;
    this.#at = at;
  }

  get key(): Buffer {
    return this.#list.subarray(this.#at + HEAD_BYTES, keyEnd(this.#list, this.#at));
  }

  get value(): Buffer | undefined {
    if (this.#list[this.#at] === REMOVED) return undefined;
    return this.#list.subarray(keyEnd(this.#list, this.#at), valueEnd(this.#list, this.#at));
  }

  get isApart(): boolean {
    return this.#list[this.#at] === PUT_APART;
  }
}

const keyEnd = (list: Buffer, at: number): number => at + HEAD_BYTES + list.readUInt32LE(at + 1);
const valueEnd = (list: Buffer, at: number): number => keyEnd(list, at) + list.readUInt32LE(at + 5);

/** Yields the offset of each change in a list. */
export function* offsetsIn(list: Buffer): Generator<number> {
  for (let at = 0; at < list.length; at = valueEnd(list, at)) yield at;
}
