// The newest lines of the log, kept in memory so that a support bundle has them wherever the log is written.

const LINES_MAX = 2_000;
const CHARACTERS_MAX = 512 * 1_024;

export class RecentLines {
  readonly #lines: string[] = [];
  #characters = 0;

  add(line: string): void {
    // One huge line must not displace all the others.
    if (line.length > CHARACTERS_MAX / 8) return;
    this.#lines.push(line);
    this.#characters += line.length;
    while (this.#lines.length > LINES_MAX || this.#characters > CHARACTERS_MAX)
      this.#characters -= (this.#lines.shift() as string).length;
  }

  /** Oldest first. */
  all(): string[] {
    return [...this.#lines];
  }
}
