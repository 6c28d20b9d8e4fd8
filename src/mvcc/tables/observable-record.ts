// A record of the replicated state that others follow.

export abstract class Followed {
  readonly #listeners: (() => void)[] = [];

  /** `fn` is called in the turn in which a change is applied, or came with a snapshot. */
  onChange(fn: () => void): void {
    this.#listeners.push(fn);
  }

  protected changed(): void {
    for (const listener of this.#listeners) listener();
  }
}
