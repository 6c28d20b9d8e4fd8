// The operator's record of root's passwords. A cluster that goes back in time, or stops copying, has an earlier one.

import { ROOT } from '../../sim/authentication.js';

export class Passwords {
  readonly #byHash = new Map<string, string>();
  #newest = ROOT.password;

  /** Look up the hash of each password before drawing the next one. */
  draw(): string {
    this.#newest = `password ${this.#byHash.size} of root`;
    return this.#newest;
  }

  of(hash: string): string {
    return this.#byHash.getOrInsertComputed(hash, () => this.#newest);
  }
}
