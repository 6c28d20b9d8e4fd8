// Tracks the open views of one generation of a group's state. Views and holders read the live store, so a
// replaced generation may be removed only after the last of them has closed.

export class OpenViews {
  readonly #open = new Set<object>();
  #whenNone: (() => void) | undefined;

  add(view: object): void {
    this.#open.add(view);
  }

  delete(view: object): void {
    if (this.#open.delete(view) && this.#open.size === 0) this.#whenNone?.();
  }

  /** Calls `fn` as soon as no view is open, which may be now. No view may be added afterwards. */
  whenNone(fn: () => void): void {
    if (this.#open.size === 0) fn();
    else this.#whenNone = fn;
  }
}
