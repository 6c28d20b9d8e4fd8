// A map that lives long, of things that come and go: calls, proposals.
//
// V8 gives a Map a new table again and again while entries come and go. Once the Map is old, so is each new table, and one that was
// given up keeps what it held until the whole heap is collected: half of all calls became old that way. A young Map does not do that.

/** Entries that are set before the Map is made anew, at least. */
const SETS_MIN = 32;

export class PassingMap<K, V> {
  #map = new Map<K, V>();
  #setsLeft = SETS_MIN;

  get size(): number {
    return this.#map.size;
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  set(key: K, value: V): void {
    if (--this.#setsLeft === 0) this.#renew();
    this.#map.set(key, value);
  }

  delete(key: K): boolean {
    return this.#map.delete(key);
  }

  /** As they are now, in the order in which they came. */
  values(): V[] {
    return [...this.#map.values()];
  }

  /** Invariant: what is copied is a fraction of what is set. */
  #renew(): void {
    this.#map = new Map(this.#map);
    this.#setsLeft = Math.max(SETS_MIN, 4 * this.#map.size);
  }
}
