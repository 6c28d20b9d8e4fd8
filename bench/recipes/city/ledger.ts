// Compares the trips that riders saw finish with those that were billed.

import type { Observations } from './processes.js';

export class Ledger {
  /** By ride, its ends less its bills. A ride for which that is 0 has no entry, so a second bill makes it negative. */
  readonly #balances = new Map<string, number>();
  #finished = 0;

  get isBalanced(): boolean {
    return this.#balances.size === 0;
  }

  get verdict(): string {
    if (this.isBalanced) return `Each of the ${this.#finished} finished trips was billed once.`;
    const unbilled = [...this.#balances.values()].filter((balance) => balance > 0).length;
    const excess = this.#balances.size - unbilled;
    return `WRONG: ${unbilled} of ${this.#finished} finished trips were not billed, and ${excess} rides were billed twice or without an end.`;
  }

  add({ finished, billed }: Pick<Observations, 'finished' | 'billed'>): void {
    this.#finished += finished.length;
    for (const ride of finished) this.#change(ride, 1);
    for (const ride of billed) this.#change(ride, -1);
  }

  #change(ride: string, by: number): void {
    const balance = (this.#balances.get(ride) ?? 0) + by;
    if (balance === 0) this.#balances.delete(ride);
    else this.#balances.set(ride, balance);
  }
}
