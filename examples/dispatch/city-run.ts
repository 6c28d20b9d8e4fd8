// One city during a run: its cells, drivers and dispatchers, the requests for its rides, and its verification.

import { type Client, Code, type Keys, op, type RpcError, when } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { type Area, cityCells } from './city.js';
import { Drivers } from './drivers.js';
import { Fleet } from './fleet.js';
import { GROUP, rideKey, watchedPrefixes } from './keys.js';
import { audit } from './ledger.js';
import type { CityLines } from './lines.js';
import { Observer } from './observer.js';
import type { Options } from './options.js';
import type { Cause } from './page/city.js';
import { prove, SCAN_TIMEOUT_MS } from './proof.js';
import { report } from './report.js';
import { type Ride, rideStream } from './rides.js';
import { RideRouter } from './routing.js';
import { POLL_MS, retried, waitFor } from './waiting.js';

const REVOKE_MS = 500;
const POSITIONS_EVERY_MS = 500;
/** Drivers for each ride per second of the mean rate. A ride takes four seconds, and rush hours double the rate. */
const DRIVERS_PER_RATE = 16;
/** A city is overloaded if the rides of this many seconds, at the mean rate, wait for a driver. A failover causes less. */
const BACKLOG_SECONDS_MAX = 4;

export class CityRun {
  readonly area: Area;
  /** The prefix of all the city's keys. It is empty if there is only one city. */
  readonly prefix: string;
  readonly cells: readonly string[];
  readonly drivers: Drivers;
  readonly observer: Observer;
  readonly fleet: Fleet;
  readonly #options: Options;
  readonly #rides: Generator<Ride, never>;
  /** The ride requests whose writes the cluster has acknowledged. */
  readonly #stored = new Set<string>();
  #requested = 0;
  #client: Client | undefined;
  #keys: Keys | undefined;
  #router: RideRouter | undefined;
  #positionTimer: NodeJS.Timeout | undefined;

  /** `onChange` is called when the leader of a cell changes or suffers a fault. */
  constructor(area: Area, options: Options, lines: CityLines, onChange: (cell: string, cause?: Cause) => void) {
    const { cities = 1, cells, dispatchers, rate, seed, ttl, grace } = options;
    const role = cities === 1 ? 'dispatcher' : area.name.toLowerCase();
    this.area = area;
    this.prefix = cities === 1 ? '' : `${role}/`;
    this.cells = cityCells(cells, area);
    this.drivers = new Drivers(rate * DRIVERS_PER_RATE, seed ^ 0xd21e, performance.now(), area, this.cells);
    this.observer = new Observer(this.drivers, onChange);
    this.fleet = new Fleet({
      names: Array.from({ length: dispatchers }, (_, i) => `${role}-${i + 1}`),
      endpoints: [],
      cells: this.cells,
      prefix: this.prefix,
      session: { ttlSeconds: ttl, graceMs: grace },
      environmentOf: (name) => lines.environment(name),
      ended: (lease) => void this.#revokeLease(lease),
    });
    this.#options = options;
    this.#rides = rideStream(seed, new Set(this.cells), area);
  }

  /** Resolves when every cell has a leader. `from` is the first revision of the run. */
  async start(client: Client, from: number, say: (line: string) => void): Promise<void> {
    const { cells, drivers, fleet, observer } = this;
    this.#client = client;
    this.#keys = this.prefix === '' ? client : client.namespace(this.prefix);
    // If the watch fails, the observer stops counting, and the waits time out and end the run.
    observer.follow(this.#keys, from, watchedPrefixes(cells)).catch((error: Error) => say(`watch: ${error.message}`));
    // `isOverloaded` limits the rides in progress.
    const router = await this.#keys.ownership.group(GROUP).router({ requestsMax: Number.MAX_SAFE_INTEGER });
    this.#router = new RideRouter(router);
    await fleet.start();
    this.#positionTimer = setInterval(() => fleet.tell(drivers.positions(performance.now())), POSITIONS_EVERY_MS);
    say(`${cells.length} cells of ${this.area.name}, ${fleet.names.length} dispatchers, ${drivers.count} drivers`);
    await waitFor('every cell has a leader', () => cells.length - observer.ledCells);
    const sharing = Math.min(cells.length, fleet.names.length);
    const leading = (): string[] => fleet.names.filter((name) => observer.cellsOf(name).length > 0);
    await waitFor('the dispatchers share the cells', () => sharing - leading().length);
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
    return this.#requested - this.observer.assigned >= this.#options.rate * BACKLOG_SECONDS_MAX;
  }

  /** The number of steps that all rides have taken so far. */
  get progress(): number {
    const { assigned, finished, billed } = this.observer;
    return this.#stored.size + assigned + finished + billed;
  }

  /** Retries the next ride request until it is stored, and sends it to its cell's leader. The comparison makes retries idempotent. */
  async requestRide(): Promise<void> {
    const ride = this.#rides.next().value;
    this.#requested++;
    const key = rideKey(ride.cell, ride.id);
    const { kv } = this.#keys as Keys;
    const store = () =>
      kv
        .txn()
        .if(when.missing(key))
        .do(op.put(key, JSON.stringify(ride)))
        .commit();
    // An overloaded cluster may be busy with other rides.
    await retried('storing a ride', store, { progress: () => this.progress });
    this.#stored.add(`${ride.cell}/${ride.id}`);
    this.observer.requested(ride);
    // `settle` waits for the assignment.
    this.#router?.send(ride).catch(() => {});
  }

  async settle(): Promise<void> {
    const { observer } = this;
    const lacking = (done: number): number => Math.max(0, this.#stored.size - done);
    await waitFor(
      'every ride is assigned, completed and billed',
      () => lacking(observer.assigned) + lacking(observer.finished) + lacking(observer.billed),
    );
  }

  /** Stops the dispatchers, and verifies the history from revision `from`. */
  async verify(from: number): Promise<{ readonly isProven: boolean; readonly text: string }> {
    const { fleet, observer } = this;
    const keys = this.#keys as Keys;
    const led = fleet.names.map((name) => observer.cellsOf(name).length);
    await this.stop();
    const rides = await prove(keys, from, this.#stored);
    const billing = audit((await keys.kv.prefix('', { keysOnly: true, timeoutMs: SCAN_TIMEOUT_MS })).kvs);
    const proof = { ...rides, violations: [...rides.violations, ...billing.violations] };
    const text = report(observer, fleet, led, proof, this.#options.seed, billing);
    return { isProven: proof.violations.length === 0, text };
  }

  async stop(): Promise<void> {
    clearInterval(this.#positionTimer);
    this.#router?.close();
    await this.fleet.stop();
  }
}
