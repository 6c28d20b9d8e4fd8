// The movement of a simulated car.

import { distance, type Place } from './place.js';

/** A car that moves in a straight line at constant speed. Times are monotonic. */
export class Car {
  #from: Place;
  #to: Place;
  #beganMs = 0;
  #arrivesMs = 0;

  constructor(at: Place) {
    this.#from = at;
    this.#to = at;
  }

  get destination(): Place {
    return this.#to;
  }

  at(nowMs: number): Place {
    if (this.hasArrived(nowMs)) return this.#to;
    const share = (nowMs - this.#beganMs) / (this.#arrivesMs - this.#beganMs);
    const between = (a: number, b: number): number => a + (b - a) * share;
    return {
      latitude: between(this.#from.latitude, this.#to.latitude),
      longitude: between(this.#from.longitude, this.#to.longitude),
    };
  }

  hasArrived(nowMs: number): boolean {
    return nowMs >= this.#arrivesMs;
  }

  /** Starts driving to `to`, and goes faster if that would take longer than `msMax`. */
  drive(to: Place, nowMs: number, degreesPerSecond: number, msMax = Number.POSITIVE_INFINITY): void {
    this.#from = this.at(nowMs);
    this.#to = to;
    this.#beganMs = nowMs;
    this.#arrivesMs = nowMs + Math.min(msMax, (distance(this.#from, to) / degreesPerSecond) * 1_000);
  }

  stop(nowMs: number): void {
    this.#to = this.at(nowMs);
    this.#arrivesMs = nowMs;
  }
}
