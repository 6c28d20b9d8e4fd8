// A dispatcher's in-memory view of the free drivers, which is up to half a second old.

import type { Positions } from './messages.js';
import { distance, type Place } from './place.js';

export class Nearby {
  readonly #free = new Map<string, Place>();

  update(free: Positions['free']): void {
    this.#free.clear();
    for (const [id, latitude, longitude] of free) this.#free.set(id, { latitude, longitude });
  }

  /** Removes and returns the nearest free driver, or returns undefined if there is none. */
  take(place: Place): string | undefined {
    let nearest: string | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const [id, at] of this.#free) {
      const away = distance(at, place);
      if (away >= least) continue;
      least = away;
      nearest = id;
    }
    if (nearest !== undefined) this.#free.delete(nearest);
    return nearest;
  }
}
