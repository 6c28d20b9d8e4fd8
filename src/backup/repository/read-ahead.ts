// Fetches the next small log objects while one is being read. A busy backup stores 150 a minute, and one request after
// the other to a distant bucket would take longer than that minute.

import { limits } from '../../limits.js';
import type { Slice } from './catalog.js';
import type { Repository } from './repository.js';

export class ReadAhead {
  readonly #repository: Repository;
  readonly #slices: readonly Slice[];
  readonly #signal: AbortSignal;
  readonly #scope = new AbortController();
  readonly #onAbort = (): void => this.#scope.abort();
  /** By the index of the slice. Invariant: their objects have at most `backupReadAheadBytesMax` together. */
  readonly #fetches = new Map<number, Promise<Buffer[] | undefined>>();
  #bytes = 0;
  #next = 0;

  /** The caller must close it. */
  constructor(repository: Repository, slices: readonly Slice[], signal: AbortSignal) {
    this.#repository = repository;
    this.#slices = slices;
    this.#signal = signal;
    signal.addEventListener('abort', this.#onAbort);
  }

  /**
   * Resolves to the batches of the slice `index`, or to undefined if they were not fetched for any reason. The caller then
   * reads the slice itself, and so gets any error in its place in the log. The indexes of calls must rise.
   */
  take(index: number): Promise<Buffer[] | undefined> | undefined {
    this.#signal.throwIfAborted();
    const taken = this.#fetches.get(index);
    for (const at of this.#fetches.keys()) {
      if (at > index) break;
      this.#fetches.delete(at);
      this.#bytes -= (this.#slices[at] as Slice).object.bytes;
    }
    const end = Math.min(this.#slices.length, index + this.#repository.store.concurrency);
    for (this.#next = Math.max(this.#next, index + 1); this.#next < end; this.#next++) {
      const slice = this.#slices[this.#next] as Slice;
      if (this.#bytes + slice.object.bytes > limits.backupReadAheadBytesMax) break;
      this.#bytes += slice.object.bytes;
      this.#fetches.set(
        this.#next,
        this.#fetch(slice).catch(() => undefined),
      );
    }
    return taken;
  }

  close(): void {
    this.#signal.removeEventListener('abort', this.#onAbort);
    this.#scope.abort();
  }

  async #fetch({ object, from, to }: Slice): Promise<Buffer[]> {
    const batches: Buffer[] = [];
    for await (const batch of this.#repository.readLogObject(object, from, to, this.#scope.signal)) batches.push(batch);
    return batches;
  }
}
