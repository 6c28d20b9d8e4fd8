// Counts the acknowledged additions of each cell, and compares the counters with them.

export interface Check {
  readonly isRight: boolean;
  readonly verdict: string;
}

export class Ledger {
  readonly #additions = new Map<string, number>();

  add(cell: string): void {
    this.#additions.set(cell, this.additionsOf(cell) + 1);
  }

  additionsOf(cell: string): number {
    return this.#additions.get(cell) ?? 0;
  }

  /** Compares each cell, because a lost addition and a repeated one would cancel out in a sum. */
  check(counts: ReadonlyMap<string, number>): Check {
    const cells = [...new Set([...this.#additions.keys(), ...counts.keys()])];
    const wrong = cells.filter((cell) => counts.get(cell) !== this.additionsOf(cell));
    const [first] = wrong;
    if (first === undefined) return { isRight: true, verdict: `All ${cells.length} counters are right.` };
    const example = `${first} has ${counts.get(first)} after ${this.additionsOf(first)} additions`;
    return { isRight: false, verdict: `${wrong.length} of ${cells.length} counters are wrong: ${example}.` };
  }
}
