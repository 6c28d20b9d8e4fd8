// Generates ride requests deterministically from a seed.

import { type Area, boxOf, cellAt, isInside, VIENNA } from './city.js';
import type { Place } from './place.js';

/** What a rider wants. */
export interface Trip {
  readonly id: string;
  readonly cell: string;
  readonly pickup: Place;
  readonly dropOff: Place;
}

/** A seeded generator of random numbers in [0, 1) (mulberry32). */
export function generator(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

/** Half of all rides start within about this many degrees of the centre. */
const CENTRE_DEGREES = 0.02;

/** Generates random places in the city. */
export class Places {
  readonly #random: () => number;
  readonly #area: Area;

  constructor(random: () => number, area = VIENNA) {
    this.#area = area;
    this.#random = random;
  }

  /** Returns a place that is near the centre half of the time. */
  next(): Place {
    const place = this.#random() < 0.5 ? this.#central() : this.anywhere();
    return isInside(place, this.#area) ? place : this.anywhere();
  }

  /** Like `next`, in one of `cells`. */
  within(cells: ReadonlySet<string>): Place {
    for (;;) {
      const place = this.next();
      if (cellAt(place, cells) !== undefined) return place;
    }
  }

  anywhere(): Place {
    const [south, north, west, east] = boxOf(this.#area);
    for (;;) {
      const latitude = south + this.#random() * (north - south);
      const found = { latitude, longitude: west + this.#random() * (east - west) };
      if (isInside(found, this.#area)) return found;
    }
  }

  #central(): Place {
    /** Returns an offset near 0. The sum of three uniform numbers approximates a normal distribution. */
    const near = (): number => (this.#random() + this.#random() + this.#random() - 1.5) * 2 * CENTRE_DEGREES;
    const { centre } = this.#area;
    const east = near() / Math.cos((centre.latitude * Math.PI) / 180);
    return { latitude: centre.latitude + near(), longitude: centre.longitude + east };
  }
}

/** Generates an endless sequence of trips that start and end in `cells`. */
export function* tripStream(seed: number, cells: ReadonlySet<string>, area = VIENNA): Generator<Trip, never> {
  const places = new Places(generator(seed), area);
  for (let number = 1; ; number++) {
    const [pickup, dropOff] = [places.within(cells), places.within(cells)];
    yield { id: `ride-${String(number).padStart(6, '0')}`, cell: cellAt(pickup, cells) as string, pickup, dropOff };
  }
}

/** Returns the demand at a time of day from 0 to 1, as a multiple of the mean. There are two rush hours. */
export function demandAt(moment: number): number {
  const rush = (at: number, width: number): number => Math.exp(-(((moment - at) / width) ** 2));
  return 0.62 + 1.2 * (rush(0.33, 0.08) + rush(0.73, 0.1));
}
