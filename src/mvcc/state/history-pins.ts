// Keeps history on disk for writes in flight, whose deferred reads must succeed even if a compaction follows them in the
// log, for watches, and for the readers of the record layout. A pin does not delay the compaction itself, only the removal
// of its records.

interface Pin {
  /** The pin keeps what a compaction at this revision keeps. */
  readonly compactRevision: number;
}

export class HistoryPins {
  /** The callbacks that wait for each pin. */
  readonly #pins = new Map<Pin, (() => void)[] | undefined>();

  add(pin: Pin): void {
    this.#pins.set(pin, undefined);
  }

  /** Adds a pin, which by default keeps everything, and returns the function that releases it. */
  take(compactRevision = Number.NEGATIVE_INFINITY): () => void {
    const pin = { compactRevision };
    this.add(pin);
    return () => this.release(pin);
  }

  has(pin: Pin): boolean {
    return this.#pins.has(pin);
  }

  /** Idempotent. */
  release(pin: Pin): void {
    const waiting = this.#pins.get(pin);
    this.#pins.delete(pin);
    for (const resolve of waiting ?? []) resolve();
  }

  releaseAll(): void {
    for (const pin of this.#pins.keys()) this.release(pin);
  }

  /** Resolves when no pin needs the history that a compaction at `revision` removes. Other pins may stay for ever. */
  async released(revision = Number.POSITIVE_INFINITY): Promise<void> {
    const releaseOf = ([pin, waiting = []]: [Pin, (() => void)[] | undefined]): Promise<void> =>
      new Promise((resolve) => this.#pins.set(pin, [...waiting, resolve]));
    await Promise.all([...this.#pins].filter(([pin]) => pin.compactRevision < revision).map(releaseOf));
  }
}
