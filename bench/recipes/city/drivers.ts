// The drivers of one gateway: they move, report, and answer offers.

import { cellOf, type cityOf, type Driver } from '../../../examples/dispatch/city-service.js';
import { Area } from './plan.js';
import type { Parent } from './processes.js';
import { CANCELLED_SHARE } from './riders.js';
import { between, type Traffic } from './traffic.js';

const REPORT_MS = 4_000;
const METRES_PER_SECOND = 8;
const IGNORED_SHARE = 0.05;
/** The chance that a free driver falls silent instead of reporting. The silence is long enough to take her offline. */
const SILENCE_CHANCE = 0.001;
const SILENCE_MS = 60_000;
const BUSY_SHARE = 0.5;
/** For about this long, the offers of one ride keep drivers busy. */
const OFFERS_MS = 2_300;
const TRIP_MS_MIN = 1_000;

type Job = NonNullable<Driver['job']>;

interface Car {
  readonly id: string;
  eastMetres: number;
  northMetres: number;
  readonly heading: number;
  silentUntilMs: number;
  job: Job | undefined;
}

export class Drivers {
  readonly #parent: Parent;
  readonly #city: ReturnType<typeof cityOf>;
  readonly #traffic: Traffic;
  readonly #area: Area;
  readonly #cars = new Map<string, Car>();
  readonly #meanTripMs: number;

  constructor(parent: Parent, city: ReturnType<typeof cityOf>, traffic: Traffic) {
    const { drivers, rides, gateways } = parent.plan;
    this.#parent = parent;
    this.#city = city;
    this.#traffic = traffic;
    this.#area = new Area(drivers);
    const busyMsPerRide = (1_000 * BUSY_SHARE * drivers) / rides;
    this.#meanTripMs = Math.max(TRIP_MS_MIN, (busyMsPerRide - OFFERS_MS) / (1 - CANCELLED_SHARE));
    for (let i = parent.index; i < drivers; i += gateways) {
      const id = `driver-${i}`;
      const [eastMetres, northMetres] = [between(0, this.#area.sideMetres), between(0, this.#area.sideMetres)];
      const heading = between(0, 2 * Math.PI);
      this.#cars.set(id, { id, eastMetres, northMetres, heading, silentUntilMs: 0, job: undefined });
    }
  }

  get busy(): number {
    return [...this.#cars.values()].filter(({ job }) => job !== undefined).length;
  }

  /** Resolves when the gateway's one watch sees all later offers. If the watch fails, the process ends. */
  async listen(): Promise<void> {
    const watch = this.#city.drivers.watch();
    const deliver = async (): Promise<void> => {
      for await (const { changes } of watch) for (const { id, value } of changes) this.#onJob(id, value?.job);
    };
    void deliver();
    await watch.ready;
  }

  start(beginMs: number): void {
    const cars = [...this.#cars.values()];
    for (const car of cars) car.silentUntilMs = beginMs + between(0, this.#parent.plan.arrivalMs - REPORT_MS);
    const report = (count: number, dueMs: number): void => this.#report(cars[count % cars.length] as Car, dueMs);
    this.#traffic.every(REPORT_MS / cars.length, beginMs, report);
  }

  #report(car: Car, nowMs: number): void {
    const { counts } = this.#parent.observed.tally;
    const metres = (METRES_PER_SECOND * REPORT_MS) / 1_000;
    car.eastMetres += metres * Math.sin(car.heading);
    car.northMetres += metres * Math.cos(car.heading);
    if (nowMs < car.silentUntilMs) return;
    if (car.job === undefined && Math.random() < SILENCE_CHANCE) {
      car.silentUntilMs = nowMs + SILENCE_MS;
      counts.silences++;
      return;
    }
    const at = this.#area.positionOf(car.eastMetres, car.northMetres);
    counts.reportsSent++;
    this.#traffic.call('report', () => this.#city.cells.send(cellOf(at)).report({ id: car.id, at }));
  }

  #onJob(id: string, job: Job | undefined): void {
    const car = this.#cars.get(id);
    if (car === undefined || car.job?.ride === job?.ride) return;
    car.job = job;
    if (job === undefined) return;
    if (performance.now() < car.silentUntilMs || Math.random() < IGNORED_SHARE)
      this.#parent.observed.tally.counts.ignoredOffers++;
    else this.#traffic.after(between(1_000, 2_000), () => this.#accept(car, job));
  }

  #accept(car: Car, job: Job): void {
    const traffic = this.#traffic;
    const cell = this.#city.cells.at(job.cell);
    const trip = { id: job.ride, driver: car.id };
    const tripMs = between(0.5, 1.5) * this.#meanTripMs;
    const finish = (): void => {
      if (car.job === job) traffic.insist('finish', () => cell.finish({ ...trip, cents: Math.round(tripMs / 100) }));
    };
    traffic.insist('accept', async () => {
      if (await cell.accept(trip)) traffic.after(tripMs, finish);
    });
  }
}
