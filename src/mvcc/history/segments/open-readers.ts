// The open readers of a list of segments. IDs rise, so a reader can see only segments whose ID is below the one that was
// next when it opened.

interface Reader {
  readonly nextId: number;
  readonly closed: Promise<void>;
}

export class OpenReaders {
  readonly #readers = new Set<Reader>();

  /** Returns the function that closes the reader. It is idempotent. */
  add(nextId: number): () => void {
    let resolve = (): void => {};
    const reader = { nextId, closed: new Promise<void>((done) => (resolve = done)) };
    this.#readers.add(reader);
    return () => {
      this.#readers.delete(reader);
      resolve();
    };
  }

  /** The number of readers that may see segment `id`. */
  count(id: number): number {
    return this.#of(id).length;
  }

  /** Resolves when the present readers that may see segment `id` have closed; by default, all present readers. */
  async closed(id = 0): Promise<void> {
    await Promise.all(this.#of(id).map(({ closed }) => closed));
  }

  #of(id: number): Reader[] {
    return [...this.#readers].filter(({ nextId }) => id < nextId);
  }
}
