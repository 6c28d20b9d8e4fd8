// One region of the demo: its dispatchers, its riders and drivers, and an observer of its assignments.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { SHARED_COUNTER } from '../../../cli/kvctl/cluster/local-regions.js';
import { StallTimer } from '../../../cli/kvctl/cluster/stall-timer.js';
import { jsonOf, type MergeableCounter, type OwnershipGroup, type RegionalClient } from '../../../src/client/index.js';
import { pause, startTimer } from '../../../src/timer.js';
import { connect } from './access.js';
import { type Assignment, assignedOf, FARE, groupOf, ridesOf } from './keys.js';
import type { Shared } from './report.js';

const CELLS = Array.from({ length: 12 }, (_, i) => `c${i}`);
const DISPATCHERS = ['first', 'second'];
const RIDE_EVERY_MS = 100;
const TRIP_MS = 1_000;
const SETTLE_MS = 30_000;
const POLL_MS = 20;

/** Resolves to true when `holds` does, or to false once `progress` has not risen for `SETTLE_MS`. */
export async function settles(holds: () => boolean | Promise<boolean>, progress = (): number => 0): Promise<boolean> {
  for (const stall = new StallTimer(); stall.poll(progress()) <= SETTLE_MS; await pause(POLL_MS))
    if (await holds()) return true;
  return false;
}

export class RegionRun {
  readonly name: string;
  readonly client: RegionalClient;
  readonly problems: string[] = [];
  readonly writeMs = { connected: [] as number[], cut: [] as number[] };
  /** When each assignment was observed. */
  readonly assignedAtMs = new Map<string, number>();
  link: 'connected' | 'cut' = 'connected';
  rides = 0;
  readonly #layoutFile: string;
  readonly #password: string;
  readonly #group: OwnershipGroup;
  readonly #available: MergeableCounter;
  readonly #dispatchers: ChildProcess[] = [];
  #requesting: Promise<void> | undefined;
  #isRequesting = true;
  #isClosed = false;
  #trips = 0;

  constructor(layoutFile: string, password: string) {
    this.#layoutFile = layoutFile;
    this.#password = password;
    this.client = connect(layoutFile, password);
    const { local } = this.client;
    this.name = local.name;
    this.#group = local.ownership.group(groupOf(this.name));
    this.#available = local.counter.mergeable(SHARED_COUNTER);
  }

  readonly #note = (error: Error): void => void this.problems.push(error.message);

  /** Resolves when both dispatchers own cells, and rides are being requested. */
  async start(): Promise<void> {
    if (!(await settles(async () => (await this.shared()).fare !== undefined)))
      throw new Error(`the fare did not reach ${this.name}`);
    await this.#group.add(CELLS);
    const env = { ...process.env, DISPATCH_PASSWORD: this.#password };
    for (const name of DISPATCHERS)
      this.#dispatchers.push(fork(new URL('./dispatcher.js', import.meta.url), [name, this.#layoutFile], { env }));
    let owners: (string | undefined)[] = [];
    const owned = (): number => owners.filter((owner) => owner !== undefined).length;
    const isShared = async (): Promise<boolean> => {
      owners = await this.#owners();
      return !owners.includes(undefined) && new Set(owners).size === DISPATCHERS.length;
    };
    if (!(await settles(isShared, owned))) throw new Error(`the dispatchers of ${this.name} did not share its cells`);
    this.#observe().catch(this.#note);
    this.#requesting = this.#requestRides().catch(this.#note);
  }

  #owners(): Promise<(string | undefined)[]> {
    return Promise.all(CELLS.map(async (cell) => (await this.#group.ownerOf(cell))?.name));
  }

  async #requestRides(): Promise<void> {
    for (; this.#isRequesting; await pause(RIDE_EVERY_MS)) {
      const [ride, cell] = [`r${this.rides}`, CELLS[this.rides++ % CELLS.length] as string];
      const startMs = performance.now();
      await this.client.kv.put(ridesOf(this.name, cell) + ride, ride);
      this.writeMs[this.link].push(performance.now() - startMs);
    }
  }

  /** A driver is unavailable from an assignment until the end of the trip. */
  async #observe(): Promise<void> {
    for await (const { events } of this.client.watch.prefix(assignedOf(this.name), { startRevision: 1 })) {
      for (const { kv } of events) {
        const { ride } = jsonOf<Assignment>(kv?.value as Uint8Array);
        if (this.assignedAtMs.has(ride)) this.problems.push(`${ride} was assigned twice`);
        this.assignedAtMs.set(ride, performance.now());
        this.#available.add(-1);
        this.#trips++;
        startTimer(TRIP_MS, () => {
          if (this.#isClosed) return;
          this.#available.add(1);
          this.#trips--;
        });
      }
    }
  }

  addDrivers(count: number): void {
    this.#available.add(count);
  }

  /** Resolves to the time until the other dispatcher owned all cells. */
  async killDispatcher(): Promise<number> {
    const startMs = performance.now();
    this.#dispatchers[0]?.kill('SIGKILL');
    if (!(await settles(async () => (await this.#owners()).every((owner) => owner === DISPATCHERS[1]))))
      this.problems.push('the killed dispatcher was not replaced');
    return performance.now() - startMs;
  }

  async shared(): Promise<Shared> {
    return { drivers: await this.#available.flush(), fare: await this.client.kv.getJson<number>(FARE) };
  }

  /** Stops requesting rides, and waits for the end of all trips. */
  async finish(): Promise<void> {
    this.#isRequesting = false;
    await this.#requesting;
    const assigned = (): number => this.assignedAtMs.size;
    if (!(await settles(() => assigned() === this.rides && this.#trips === 0, assigned)))
      this.problems.push(`${this.rides - this.assignedAtMs.size} rides were not assigned`);
  }

  async close(): Promise<void> {
    this.#isRequesting = false;
    this.#isClosed = true;
    this.client.close();
    const running = this.#dispatchers.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(running.map((child) => once(child, 'exit')));
  }
}
