// Simulates the drivers. Their positions are not stored in the cluster: they are sent to the dispatchers twice a
// second, as phones would send them.

import { cityCells, VIENNA } from './city.js';
import { districtOf, tagged } from './districts.js';
import type { Arrival, Positions } from './messages.js';
import { distance, type Place } from './place.js';
import { generator, type Ride, rideStream } from './rides.js';

/** A run simulates a whole day, so a car crosses the city in seconds. */
const DEGREES_PER_SECOND = 0.03;
/** Enough cells to cover a city. */
const CELLS_DEFAULT = 90;
const FARE_CENTS_BASE = 400;
/** About 1.50 for each kilometre. */
const FARE_CENTS_PER_DEGREE = 16_000;

const fareOf = ({ pickup, dropOff }: Ride): number =>
  FARE_CENTS_BASE + Math.round(distance(pickup, dropOff) * FARE_CENTS_PER_DEGREE);

/** A driver who moves in a straight line at constant speed. */
class Driver {
  readonly id: string;
  /** The places in the driver's home district between which it cruises while it is free. */
  readonly stands: readonly Place[];
  #from: Place;
  #to: Place;
  #beganMs: number;
  #arrivesMs: number;
  /** The driver's current ride. */
  ride: Ride | undefined;

  constructor(id: string, stands: readonly Place[], at: Place, nowMs: number) {
    this.id = id;
    this.stands = stands;
    this.#from = at;
    this.#to = at;
    this.#beganMs = nowMs;
    this.#arrivesMs = nowMs;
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

  /** Starts driving to `to`. The detour through `via` only adds travel time; the position moves in a straight line. */
  drive(to: Place, nowMs: number, via: Place = to): void {
    this.#from = this.at(nowMs);
    this.#to = to;
    this.#beganMs = nowMs;
    const degrees = distance(this.#from, via) + distance(via, to);
    this.#arrivesMs = nowMs + (degrees / DEGREES_PER_SECOND) * 1_000;
  }
}

export class Drivers {
  readonly #drivers = new Map<string, Driver>();
  readonly #random: () => number;

  /** Each district of `cells` gets drivers in proportion to the rides that start there. */
  constructor(
    count: number,
    seed: number,
    nowMs: number,
    area = VIENNA,
    cells: readonly string[] = cityCells(CELLS_DEFAULT, area),
  ) {
    this.#random = generator(seed);
    const demand = rideStream(seed, new Set(cells), area);
    const standsOf = new Map<string, Place[]>();
    for (let i = 1; i <= count; i++) {
      const { cell, pickup } = demand.next().value;
      const district = districtOf(cell);
      const stands = standsOf.get(district) ?? [];
      stands.push(pickup);
      standsOf.set(district, stands);
      const driver = new Driver(tagged(district, `driver-${i}`), stands, pickup, nowMs);
      this.#drivers.set(driver.id, driver);
    }
  }

  get count(): number {
    return this.#drivers.size;
  }

  /** The number of drivers who have a ride. */
  get busy(): number {
    return [...this.#drivers.values()].filter(({ ride }) => ride !== undefined).length;
  }

  /** Returns each driver's position and, during a ride, its destination. */
  view(nowMs: number): { readonly at: Place; readonly to: Place | undefined }[] {
    return [...this.#drivers.values()].map((driver) => ({ at: driver.at(nowMs), to: driver.ride?.dropOff }));
  }

  /** Called when a dispatcher has assigned a ride to a driver. */
  assigned(id: string, ride: Ride, nowMs: number): void {
    const driver = this.#drivers.get(id);
    if (driver === undefined) return;
    driver.ride = ride;
    driver.drive(ride.dropOff, nowMs, ride.pickup);
  }

  /** Called when a dispatcher has recorded the completion of a ride. Its driver may already have the next one. */
  finished(id: string, ride = this.#drivers.get(id)?.ride?.id): void {
    const driver = this.#drivers.get(id);
    if (driver !== undefined && driver.ride?.id === ride) driver.ride = undefined;
  }

  /** Returns the current reports of all drivers. An arrival is repeated until a dispatcher has recorded it. */
  positions(nowMs: number): Positions {
    const free: Positions['free'][number][] = [];
    const arrived: Arrival[] = [];
    for (const driver of this.#drivers.values()) {
      const { id, ride, stands } = driver;
      if (ride !== undefined) {
        if (driver.hasArrived(nowMs))
          arrived.push({ cell: ride.cell, ride: ride.id, driver: id, fareCents: fareOf(ride) });
        continue;
      }
      if (driver.hasArrived(nowMs)) driver.drive(stands[Math.floor(this.#random() * stands.length)] as Place, nowMs);
      const { latitude, longitude } = driver.at(nowMs);
      free.push([id, latitude, longitude]);
    }
    return { type: 'positions', free, arrived };
  }
}
