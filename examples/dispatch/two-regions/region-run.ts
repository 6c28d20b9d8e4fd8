// One region of the demo: its dispatchers, its riders and drivers, and an observer of its assignments.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { LOADING_TIMEOUT_MS } from '../../../cli/kvctl/commands/local/cluster/local-cluster.js';
import { SHARED_COUNTER } from '../../../cli/kvctl/commands/local/cluster/local-regions.js';
import { jsonOf, type MergeableCounter, type OwnershipGroup, type RegionalClient } from '../../../src/client/index.js';
import { pause, startTimer } from '../../../src/timer.js';
import { retried, settles, waitFor } from '../waiting.js';
import { connect } from './access.js';
import { type Assignment, assignedOf, FARE, groupOf } from './keys.js';
import type { Shared } from './report.js';
import { dispatchOf } from './service.js';

/** With this many cells, the lanes of each dispatcher have some. */
const CELLS = Array.from({ length: 24 }, (_, i) => `c${i}`);
const DISPATCHERS = ['first', 'second'];
const RIDE_EVERY_MS = 100;
const TRIP_MS = 1_000;
/** The precision of the reported takeover time. */
const TAKEOVER_POLL_MS = 20;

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
    // The fare arrives once the link's process has loaded, which shows no progress.
    if (!(await settles(async () => (await this.shared()).fare !== undefined, { stallMs: LOADING_TIMEOUT_MS })))
      throw new Error(`the fare did not reach ${this.name}`);
    await Promise.all(DISPATCHERS.map((name) => this.#launch(name)));
    await waitFor(`the dispatchers of ${this.name} share its cells`, async () => {
      const owners = (await this.#owners()).filter((owner) => owner !== undefined);
      return CELLS.length - owners.length + DISPATCHERS.length - new Set(owners).size;
    });
    this.#observe().catch(this.#note);
    this.#requesting = this.#requestRides().catch(this.#note);
  }

  /** Resolves when the process has joined the group, and rejects if it exits before that. */
  #launch(name: string): Promise<void> {
    const env = { ...process.env, DISPATCH_PASSWORD: this.#password };
    // In a session of its own, the process gets no hangup that the demo ignores.
    const child = fork(new URL('./dispatcher.js', import.meta.url), [name, this.#layoutFile], { env, detached: true });
    this.#dispatchers.push(child);
    return new Promise((resolve, reject) => {
      child.once('message', () => resolve());
      child.once('exit', () => reject(new Error(`the ${name} dispatcher of ${this.name} exited`)));
    });
  }

  #owners(): Promise<(string | undefined)[]> {
    return Promise.all(CELLS.map(async (cell) => (await this.#group.ownerOf(cell))?.name));
  }

  async #requestRides(): Promise<void> {
    const dispatch = dispatchOf(this.client.local);
    for (; this.#isRequesting; await pause(RIDE_EVERY_MS)) {
      const [ride, cell] = [`r${this.rides}`, CELLS[this.rides++ % CELLS.length] as string];
      const startMs = performance.now();
      // A cell that waits for a new owner must not delay the rides of the others.
      retried('requesting a ride', () => dispatch.at(cell).assign(ride, { id: ride })).then(
        () => this.writeMs[this.link].push(performance.now() - startMs),
        this.#note,
      );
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
    let taken = 0;
    const isReplaced = async (): Promise<boolean> => {
      taken = (await this.#owners()).filter((owner) => owner === DISPATCHERS[1]).length;
      return taken === CELLS.length;
    };
    if (!(await settles(isReplaced, { progress: () => taken, pollMs: TAKEOVER_POLL_MS })))
      this.problems.push('the killed dispatcher was not replaced');
    return performance.now() - startMs;
  }

  shared(): Promise<Shared> {
    return retried(`reading the drivers and the fare of ${this.name}`, async () => ({
      drivers: await this.#available.flush(),
      fare: await this.client.kv.getJson<number>(FARE),
    }));
  }

  setFare(fare: number): Promise<unknown> {
    return retried('setting the fare', () => this.client.kv.putJson(FARE, fare));
  }

  /** Stops requesting rides, and waits for the end of all trips. */
  async finish(): Promise<void> {
    this.#isRequesting = false;
    await this.#requesting;
    const assigned = (): number => this.assignedAtMs.size;
    if (!(await settles(() => assigned() === this.rides && this.#trips === 0, { progress: assigned })))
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
