// Spreads a long removal or garbage collection over time while clients write. At full speed it would take a whole core for many
// seconds, and every step of a request would wait for one of its own.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { Maintenance } from '../history-types.js';

/** Less work than this never rests. */
const FIRST_BYTES = 512 * 1024;
/** Each rest allows this much, whatever the clients have written. */
const BYTES_PER_REST = 16 * 1024;

/** The bytes that the work reads for each one that is written, so that it cannot fall behind. A collection reads each about twice. */
export const SPEEDS = { removal: 3, collection: 6 } as const;

export class Rests {
  readonly #list: { readonly addedBytes: number };
  readonly #work: Pick<Maintenance, 'rest'>;
  readonly #speed: number;
  #addedBytes: number;
  /** It is false from a rest without a write until the next write. */
  #hasWriters = false;
  /** What the work may still read before it rests. */
  #creditBytes = FIRST_BYTES;

  constructor(list: { readonly addedBytes: number }, work: Pick<Maintenance, 'rest'>, speed: number) {
    this.#list = list;
    this.#work = work;
    this.#speed = speed;
    this.#addedBytes = list.addedBytes;
  }

  /** Notes that the work has read `changes`. Returns undefined if it may go on at once. */
  after(changes: readonly { readonly kv: Pick<KeyValue, 'key' | 'value'> }[]): Promise<void> | undefined {
    for (const { kv } of changes) this.#creditBytes -= kv.key.length + kv.value.length;
    if (this.#creditBytes >= 0) return undefined;
    const added = this.#list.addedBytes - this.#addedBytes;
    this.#addedBytes += added;
    if (added > 0) this.#hasWriters = true;
    // Without writers it runs at full speed, and owes nothing for that.
    this.#creditBytes = this.#hasWriters ? this.#creditBytes + this.#speed * added : 0;
    if (this.#creditBytes >= 0) return undefined;
    this.#creditBytes += BYTES_PER_REST;
    return this.#work.rest?.()?.then(() => {
      this.#hasWriters = this.#list.addedBytes > this.#addedBytes;
    });
  }
}
