// The keys that a transaction, or a batch of them, has changed so far. Each later range must find its own among them
// without comparing all.

import { NameMap } from '../../name-map.js';
import { intervalOfRange } from '../format/key-range.js';
import { KeySet } from '../state/key-set.js';
import type { Bounds } from './scan.js';

export class ChangedKeys<Change> {
  readonly #byName = new NameMap<Change>();
  /** Invariant: it has the names of `#byName`. Undefined until the first range, because most transactions have none. */
  #ordered: KeySet | undefined;

  get(name: string): Change | undefined {
    return this.#byName.get(name);
  }

  set(name: string, change: Change): void {
    this.#byName.set(name, change);
    this.#ordered?.add(name);
  }

  /** The latest change of each key in a range, in key order. */
  within({ key, rangeEnd }: Bounds): Change[] {
    if (this.#ordered === undefined) {
      this.#ordered = new KeySet();
      for (const name of Array.from(this.#byName, ([one]) => one).sort()) this.#ordered.add(name);
    }
    const { start, end } = intervalOfRange(key, rangeEnd);
    return this.#ordered.names(start, end, Number.POSITIVE_INFINITY).map((name) => this.#byName.get(name) as Change);
  }
}
