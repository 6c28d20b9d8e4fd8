// Keeps history on disk for writes in flight, whose deferred reads must succeed even if a compaction follows them in the
// log. A pin does not delay the compaction itself, only the removal of its records.

export class HistoryPins {
  /** The callbacks that wait for each pin. */
  readonly #pins = new Map<object, (() => void)[] | undefined>();

  add(pin: object): void {
    this.#pins.set(pin, undefined);
  }

  has(pin: object): boolean {
    return this.#pins.has(pin);
  }

  /** Idempotent. */
  release(pin: object): void {
    const waiting = this.#pins.get(pin);
    this.#pins.delete(pin);
    for (const resolve of waiting ?? []) resolve();
  }

  releaseAll(): void {
    for (const pin of this.#pins.keys()) this.release(pin);
  }

  /** Resolves when the present pins are released. Later pins do not need the history that is already compacted. */
  async released(): Promise<void> {
    const releaseOf = ([pin, waiting = []]: [object, (() => void)[] | undefined]): Promise<void> =>
      new Promise((resolve) => this.#pins.set(pin, [...waiting, resolve]));
    await Promise.all([...this.#pins].map(releaseOf));
  }
}
