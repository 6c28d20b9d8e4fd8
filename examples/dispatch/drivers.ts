// Simulates the drivers. They report their positions, follow their own entries to learn of offers, and drive the riders.
// Some ignore an offer, and some fall silent.

import { pause } from '../../src/timer.js';
import { Car } from './car.js';
import { type Area, cellAt } from './city.js';
import type { Driver as Entry } from './city-service.js';
import { acceptanceId } from './keys.js';
import type { Phones } from './phones.js';
import { distance, type Place, positionOf } from './place.js';
import { generator, Places, type Trip } from './rides.js';

export const OFFER_MS = 15_000;
const REPORT_EVERY_MS = 4_000;
/** A run simulates a whole day, so a car with a rider crosses the city in seconds. A free one takes 20 s for a cell. */
const [CRUISE_DEGREES_PER_SECOND, TRIP_DEGREES_PER_SECOND] = [0.001, 0.015];
const CRUISE_DEGREES_MAX = 0.02;
const [APPROACH_MS_MAX, TRIP_MS_MAX] = [1_000, 5_000];
const ANSWER_MS_MAX = 1_000;
/** One of so many offers is ignored. Every second time, the driver accepts within `LATE_SPREAD_MS` of its expiry. */
const IGNORED_EVERY = 12;
const LATE_SPREAD_MS = 500;
/** No offer is ignored this close to the end, because the run would have to wait for its expiry. */
const LAST_IGNORED_MS = 10_000;
/** One of so many drivers falls silent for long enough to go offline, then reports for a while, and so on. */
const SILENT_EVERY = 18;
const [SILENT_MS, AUDIBLE_MS] = [36_000, 20_000];
const FARE_CENTS_BASE = 400;
/** About 1.50 for each kilometre. */
const FARE_CENTS_PER_DEGREE = 16_000;

const fareOf = ({ pickup, dropOff }: Trip): number =>
  FARE_CENTS_BASE + Math.round(distance(pickup, dropOff) * FARE_CENTS_PER_DEGREE);

type Job = NonNullable<Entry['job']>;

interface Driver {
  readonly id: string;
  readonly car: Car;
  readonly fallsSilent: boolean;
  /** Her entry in the store, as she has last seen it. It is undefined until her first report has run. */
  entry: Entry | undefined;
  /** The ride that she has last accepted. */
  accepted: string | undefined;
  /** The cell of a stored report that her entry does not show yet. */
  entering: string | undefined;
  silentUntilMs: number;
}

export interface DriverView {
  readonly id: string;
  readonly state: 'free' | 'silent' | 'offline' | 'driving';
  readonly at: Place;
  readonly to: Place;
}

const hasJob = ({ entry }: Driver, ride: string | undefined): boolean =>
  ride !== undefined && entry?.job?.ride === ride;
const isDriving = (driver: Driver): boolean => hasJob(driver, driver.accepted);

export class Drivers {
  /** The monotonic time at which the requests end. From then on, all drivers answer offers, and report only their arrivals. */
  closingMs = Number.POSITIVE_INFINITY;
  readonly #drivers: readonly Driver[];
  readonly #random: () => number;
  readonly #places: Places;
  readonly #cells: ReadonlySet<string>;
  readonly #tripOf: (ride: string) => Trip | undefined;
  #offers = 0;

  /** The drivers start where rides do. */
  constructor(
    count: number,
    seed: number,
    area: Area,
    cells: readonly string[],
    tripOf: (ride: string) => Trip | undefined,
  ) {
    this.#random = generator(seed);
    this.#places = new Places(this.#random, area);
    this.#cells = new Set(cells);
    this.#tripOf = tripOf;
    this.#drivers = Array.from({ length: count }, (_, i) => ({
      id: `driver-${i + 1}`,
      car: new Car(this.#places.within(this.#cells)),
      fallsSilent: i % SILENT_EVERY === 0,
      entry: undefined,
      accepted: undefined,
      entering: undefined,
      silentUntilMs: Number.NEGATIVE_INFINITY,
    }));
  }

  get count(): number {
    return this.#drivers.length;
  }

  /** The number of drivers who have a ride. */
  get busy(): number {
    return this.#drivers.filter(isDriving).length;
  }

  /** The number of drivers whose first report has not run yet. */
  get unannounced(): number {
    return this.#drivers.filter(({ entry }) => entry === undefined).length;
  }

  view(nowMs: number): DriverView[] {
    return this.#drivers.map((driver) => {
      const { id, car } = driver;
      return { id, state: this.#stateOf(driver), at: car.at(nowMs), to: car.destination };
    });
  }

  #stateOf(driver: Driver): DriverView['state'] {
    if (isDriving(driver)) return 'driving';
    if (driver.entry?.cell === undefined) return 'offline';
    return this.#isSilent(driver) ? 'silent' : 'free';
  }

  #isSilent({ silentUntilMs }: Driver): boolean {
    return performance.now() < Math.min(silentUntilMs, this.closingMs);
  }

  /** The drivers work until the phones are closed. */
  start(phones: Phones): void {
    for (const driver of this.#drivers) {
      phones.inBackground(this.#keepReporting(phones, driver));
      phones.inBackground(this.#followJobs(phones, driver));
    }
  }

  async #keepReporting(phones: Phones, driver: Driver): Promise<void> {
    const { car } = driver;
    await pause(this.#random() * REPORT_EVERY_MS);
    for (; phones.isOpen && performance.now() < this.closingMs; await pause(REPORT_EVERY_MS)) {
      if (this.#isSilent(driver)) continue;
      const wasStored = await this.#report(phones, driver);
      const nowMs = performance.now();
      if (driver.entry?.job !== undefined) continue;
      if (wasStored && driver.fallsSilent && nowMs > driver.silentUntilMs + AUDIBLE_MS) {
        driver.silentUntilMs = nowMs + SILENT_MS;
        car.stop(nowMs);
      } else if (car.hasArrived(nowMs)) this.#cruise(driver);
    }
  }

  /** She stays in her part of the city. Long drives would gather all drivers in the centre. */
  #cruise({ car }: Driver): void {
    const nowMs = performance.now();
    const { latitude, longitude } = car.at(nowMs);
    const near = (degrees: number): number => degrees + (2 * this.#random() - 1) * CRUISE_DEGREES_MAX;
    const to = { latitude: near(latitude), longitude: near(longitude) };
    const isInCity = cellAt(to, this.#cells) !== undefined;
    car.drive(isInCity ? to : this.#places.within(this.#cells), nowMs, CRUISE_DEGREES_PER_SECOND);
  }

  /** Resolves to whether the report is stored. One that fails is not repeated, because the next one replaces it. */
  async #report({ city }: Phones, driver: Driver): Promise<boolean> {
    const place = driver.car.at(performance.now());
    const cell = cellAt(place, this.#cells);
    // A straight line between two cells may leave the city.
    if (cell === undefined) return false;
    // Sends do not wait for their cell. If she kept reporting while her last move has not run, a slow machine would never catch up.
    if (driver.entering !== undefined) return false;
    if (cell !== driver.entry?.cell) driver.entering = cell;
    try {
      await city.cells.send(cell).report({ id: driver.id, at: positionOf(place) });
      return true;
    } catch {
      driver.entering = undefined;
      return false;
    }
  }

  #followJobs(phones: Phones, driver: Driver): Promise<void> {
    const onEntry = (entry: Entry | undefined): boolean => {
      const job = entry?.job;
      const isNew = job !== undefined && !hasJob(driver, job.ride);
      driver.entry = entry;
      if (entry?.cell === driver.entering) driver.entering = undefined;
      if (isNew) phones.inBackground(this.#answer(phones, driver, job));
      return true;
    };
    return phones.follow('following a driver', (signal) => phones.city.drivers.follow(driver.id, { signal }), onEntry);
  }

  /** How long the driver takes to accept the next offer. It is undefined if she never does. */
  #answerMs(): number | undefined {
    const number = this.#offers++;
    if (number % IGNORED_EVERY !== 0 || performance.now() > this.closingMs - LAST_IGNORED_MS)
      return this.#random() * ANSWER_MS_MAX;
    return number % (2 * IGNORED_EVERY) === 0 ? undefined : OFFER_MS + (2 * this.#random() - 1) * LATE_SPREAD_MS;
  }

  async #answer(phones: Phones, driver: Driver, job: Job): Promise<void> {
    const { cell, ride } = job;
    const answerMs = this.#answerMs();
    if (answerMs === undefined) return;
    await pause(answerMs);
    await phones.until(() => !this.#isSilent(driver) || !hasJob(driver, ride));
    if (this.#isSilent(driver)) return;
    // She accepts even if the offer is gone by now, and the service has to refuse that.
    const isHers = await phones.persistently('accepting an offer', () =>
      phones.city.cells.at(cell).accept({ id: ride, driver: driver.id }, { id: acceptanceId(ride, driver.id) }),
    );
    const trip = this.#tripOf(ride);
    if (isHers === true && trip !== undefined) await this.#drive(phones, driver, trip);
  }

  async #drive(phones: Phones, driver: Driver, trip: Trip): Promise<void> {
    const { car } = driver;
    const { id, cell, pickup, dropOff } = trip;
    const legs = [
      { to: pickup, msMax: APPROACH_MS_MAX },
      { to: dropOff, msMax: TRIP_MS_MAX },
    ];
    // The job ends early if the rider cancels.
    for (const { to, msMax } of legs) {
      if (!hasJob(driver, id)) break;
      driver.accepted = id;
      car.drive(to, performance.now(), TRIP_DEGREES_PER_SECOND, msMax);
      await phones.until(() => car.hasArrived(performance.now()) || !hasJob(driver, id));
    }
    if (hasJob(driver, id)) {
      await this.#report(phones, driver);
      const arrival = { id, driver: driver.id, cents: fareOf(trip) };
      await phones.persistently('finishing a trip', () => phones.city.cells.send(cell).finish(arrival));
    }
    if (driver.accepted === id) this.#cruise(driver);
  }
}
