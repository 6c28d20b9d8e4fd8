// Reusable buffers for bytes that their receiver copies at once, such as the records of a batch.

/** Longer buffers are not reused. */
const BYTES_MAX = 64 * 1024;
/** Views up to this length are kept, because creating one costs about as much as encoding a short record. */
const KEPT_VIEW_BYTES_MAX = 1024;

export class Scratch {
  #bytes: Buffer | undefined;
  #views: (Buffer | undefined)[] = [];

  /** Returns `length` uninitialised bytes, which are valid until the next call. */
  take(length: number): Buffer {
    if (length > BYTES_MAX) return Buffer.allocUnsafe(length);
    if (this.#bytes === undefined) {
      this.#bytes = Buffer.allocUnsafeSlow(BYTES_MAX);
      this.#views = new Array(KEPT_VIEW_BYTES_MAX + 1);
    }
    if (length > KEPT_VIEW_BYTES_MAX) return this.#bytes.subarray(0, length);
    this.#views[length] ??= this.#bytes.subarray(0, length);
    return this.#views[length];
  }
}
