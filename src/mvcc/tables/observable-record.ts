// Base class for parts of the replicated state that notify listeners of changes.

export abstract class Followed {
  readonly #listeners: (() => void)[] = [];

  /** `fn` is called synchronously when a change is applied or arrives in a snapshot. */
  onChange(fn: () => void): void {
    this.#listeners.push(fn);
  }

  protected changed(): void {
    for (const listener of this.#listeners) listener();
  }
}
