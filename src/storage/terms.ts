// The terms of a log's entries, run-length encoded, because many entries share a term.

/** Stores the first index of each term, in ascending order. */
export class Terms {
  #starts: { index: number; term: number }[] = [];

  append(index: number, term: number): void {
    if (this.#starts.at(-1)?.term !== term) this.#starts.push({ index, term });
  }

  /** Records the term of entries that may precede entries that are already known. */
  insert(index: number, term: number): void {
    if (this.at(index) === term) return;
    const behind = this.#starts.findIndex((start) => start.index >= index);
    this.#starts.splice(behind < 0 ? this.#starts.length : behind, 0, { index, term });
  }

  truncateFrom(index: number): void {
    while ((this.#starts.at(-1)?.index ?? -1) >= index) this.#starts.pop();
  }

  dropUpTo(index: number): void {
    while (this.#starts.length > 1 && (this.#starts[1]?.index ?? 0) <= index + 1) this.#starts.shift();
  }

  reset(): void {
    this.#starts = [];
  }

  at(index: number): number | undefined {
    for (let i = this.#starts.length - 1; i >= 0; i--) {
      const start = this.#starts[i];
      if (start !== undefined && start.index <= index) return start.term;
    }
    return undefined;
  }
}
