// One city during a run: its cells, drivers and dispatchers, the requests for its rides, and its verification.

import { type Client, Code, type Keys, type RpcError } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { type Area, cityCells } from './city.js';
import { cityOf } from './city-service.js';
import { Clock } from './clock.js';
import { Drivers } from './drivers.js';
import { Fleet } from './fleet.js';
import type { CityLines } from './lines.js';
import { Observer } from './observer.js';
import type { Options } from './options.js';
import type { Cause } from './page/city.js';
import { Phones } from './phones.js';
import { prove } from './proof/prove.js';
import { report } from './report.js';
import { Riders } from './riders.js';
import { type Trip, tripStream } from './rides.js';
import { POLL_MS, waitFor } from './waiting.js';

const REVOKE_MS = 500;
/** Drivers for each ride per second of the mean rate. A ride occupies one for eight seconds, and rush hours double the rate. */
const DRIVERS_PER_RATE = 24;
/** A city is overloaded if the requests of this many seconds, at the mean rate, have not run. A failover causes less. */
const BACKLOG_SECONDS_MAX = 4;

export class CityRun {
  readonly area: Area;
  /** The namespace of the city. It is empty if there is only one city. */
  readonly prefix: string;
  readonly cells: readonly string[];
  readonly drivers: Drivers;
  readonly riders: Riders;
  readonly observer: Observer;
  readonly fleet: Fleet;
  readonly #options: Options;
  readonly #trips: Generator<Trip, never>;
  #client: Client | undefined;
  #keys: Keys | undefined;
  #phones: Phones | undefined;
  #clock: Clock | undefined;

  /** `onChange` is called when the leader of a cell changes or suffers a fault. */
  constructor(area: Area, options: Options, lines: CityLines, onChange: (cell: string, cause?: Cause) => void) {
    const { cities = 1, cells, dispatchers, rate, seed, ttl, grace } = options;
    const role = cities === 1 ? 'dispatcher' : area.name.toLowerCase();
    this.area = area;
    this.prefix = cities === 1 ? '' : `${role}/`;
    this.cells = cityCells(cells, area);
    this.observer = new Observer(onChange);
    this.riders = new Riders(seed ^ 0x71de, (requestedMs) => this.observer.offered(requestedMs));
    const tripOf = (ride: string): Trip | undefined => this.riders.tripOf(ride);
    this.drivers = new Drivers(rate * DRIVERS_PER_RATE, seed ^ 0xd21e, area, this.cells, tripOf);
    this.fleet = new Fleet({
      names: Array.from({ length: dispatchers }, (_, i) => `${role}-${i + 1}`),
      endpoints: [],
      prefix: this.prefix,
      session: { ttlSeconds: ttl, graceMs: grace },
      environmentOf: (name) => lines.environment(name),
      ended: (lease) => void this.#revokeLease(lease),
    });
    this.#options = options;
    this.#trips = tripStream(seed, new Set(this.cells), area);
  }

  /** Resolves when every cell has a leader and the drivers are online. `from` is the first revision of the run. */
  async start(client: Client, from: number, say: (line: string) => void): Promise<void> {
    const { cells, drivers, fleet, observer } = this;
    this.#client = client;
    const keys = this.prefix === '' ? client : client.namespace(this.prefix);
    this.#keys = keys;
    // If the watch fails, the observer stops counting, and the waits time out and end the run.
    observer.follow(keys, from, cells).catch((error: Error) => say(`watch: ${error.message}`));
    await fleet.start();
    say(`${cells.length} cells of ${this.area.name}, ${fleet.names.length} dispatchers, ${drivers.count} drivers`);
    await waitFor('every cell has a leader', () => cells.length - observer.ledCells);
    await waitFor('the dispatchers share the lanes', () => fleet.names.length - observer.owners);
    this.#clock = new Clock(keys);
    this.#clock.start();
    this.#phones = new Phones(cityOf(keys), () => this.progress, say);
    drivers.start(this.#phones);
    await waitFor('the drivers are online', () => drivers.unannounced);
  }

  /** Revokes the lease of a dispatcher that has exited, to speed up failover. If that fails, the lease expires anyway. */
  async #revokeLease(lease: bigint): Promise<void> {
    const deadline = performance.now() + this.#options.ttl * 1_000;
    while (performance.now() < deadline) {
      // The timeout is short because the node that receives the request may be down too.
      const isOver = await this.#client?.lease.revoke(lease, { timeoutMs: REVOKE_MS }).then(
        () => true,
        (error: RpcError) => error.code === Code.notFound,
      );
      if (isOver) return;
      await pause(POLL_MS);
    }
  }

  /** More requests would now only make all of them time out. */
  get isOverloaded(): boolean {
    return this.riders.unanswered >= this.#options.rate * BACKLOG_SECONDS_MAX;
  }

  /** The number of steps that all rides have taken so far. */
  get progress(): number {
    return this.riders.steps + this.observer.billed;
  }

  /** Tells the drivers and riders at which monotonic time the requests end, so that the last rides end soon after. */
  closeAt(endMs: number): void {
    this.drivers.closingMs = endMs;
    this.riders.closingMs = endMs;
  }

  /** Resolves when the next request is stored. */
  requestRide(): Promise<void> {
    return this.riders.request(this.#phones as Phones, this.#trips.next().value);
  }

  async settle(): Promise<void> {
    const { observer, riders } = this;
    await waitFor(
      'every ride is cancelled, or finished and billed',
      () => riders.stepsLeft + Math.max(0, riders.stored.size - riders.cancelled - observer.billed),
    );
  }

  /** Stops the dispatchers, and verifies the history from revision `from`. */
  async verify(from: number): Promise<{ readonly isProven: boolean; readonly text: string }> {
    const { fleet, observer } = this;
    const keys = this.#keys as Keys;
    const led = fleet.names.map((name) => observer.cellsOf(name).length);
    await this.stop();
    await this.#clock?.finish();
    const proof = await prove(keys, from, this.riders.stored);
    const text = report(observer, fleet, led, proof, this.#options.seed);
    return { isProven: proof.violations.length === 0, text };
  }

  async stop(): Promise<void> {
    this.#phones?.close();
    this.#clock?.stop();
    await this.fleet.stop();
  }
}
