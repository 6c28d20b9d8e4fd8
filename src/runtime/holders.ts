// The readers, views or pins that keep some data from being removed, and the tasks that wait for them.

export class Holders<T> {
  /** The callbacks that wait for each holder. */
  readonly #waiting = new Map<T, (() => void)[] | undefined>();

  add(holder: T): void {
    this.#waiting.set(holder, undefined);
  }

  has(holder: T): boolean {
    return this.#waiting.has(holder);
  }

  /** Idempotent. */
  release(holder: T): void {
    const waiting = this.#waiting.get(holder);
    this.#waiting.delete(holder);
    for (const fn of waiting ?? []) fn();
  }

  releaseAll(): void {
    for (const holder of this.#waiting.keys()) this.release(holder);
  }

  /** Calls `fn` in the call that releases the last holder, also one that is added later, or now if there is none. */
  whenNone(fn: () => void): void {
    for (const holder of this.#waiting.keys()) return this.#onRelease(holder, () => this.whenNone(fn));
    fn();
  }

  /** Adds a holder, and returns the function that releases it. */
  protected hold(holder: T): () => void {
    this.add(holder);
    return () => this.release(holder);
  }

  protected where(matches: (holder: T) => boolean): T[] {
    return [...this.#waiting.keys()].filter(matches);
  }

  /** Resolves when the present holders that match are released. It does not wait for later ones. */
  protected async releaseOf(matches: (holder: T) => boolean): Promise<void> {
    await Promise.all(this.where(matches).map((one) => new Promise<void>((resolve) => this.#onRelease(one, resolve))));
  }

  #onRelease(holder: T, fn: () => void): void {
    this.#waiting.set(holder, [...(this.#waiting.get(holder) ?? []), fn]);
  }
}
