// A dispatcher's in-memory view of the free drivers, which is up to half a second old.

import { isFrom } from './districts.js';
import type { Positions } from './messages.js';
import { distance, type Place } from './place.js';

/** A driver of another district gets a ride only if that saves this distance, which is about two kilometres. */
const BORDER_DEGREES = 0.018;

export class Nearby {
  readonly #free = new Map<string, Place>();
  #onLoaded = (): void => {};
  /** Resolves after the first update. */
  readonly loaded = new Promise<void>((resolve) => {
    this.#onLoaded = resolve;
  });

  update(free: Positions['free']): void {
    this.#onLoaded();
    this.#free.clear();
    for (const [id, latitude, longitude] of free) this.#free.set(id, { latitude, longitude });
  }

  /** Removes and returns the nearest free driver, preferring those of `district`. Returns undefined if none is free. */
  take(place: Place, district = ''): string | undefined {
    let nearest: string | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const [id, at] of this.#free) {
      const away = distance(at, place) + (isFrom(district, id) ? 0 : BORDER_DEGREES);
      if (away >= least) continue;
      least = away;
      nearest = id;
    }
    if (nearest !== undefined) this.#free.delete(nearest);
    return nearest;
  }
}
