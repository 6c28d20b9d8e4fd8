// Dispatches rides in two regions that have a cluster each, and cuts the link between them.

import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LocalRegions } from '../../../cli/kvctl/commands/local/cluster/local-regions.js';
import { pause } from '../../../src/timer.js';
import { settles } from '../waiting.js';
import { LINK_USER, secure } from './access.js';
import { RegionRun } from './region-run.js';
import type { RegionReport, Shared } from './report.js';

const REGIONS = ['eu', 'us'];
const ROUND_TRIP_MS = 80;
const CONNECTED_MS = 5_000;
/** The drivers who start their shift in each region: before the cut, and during it. */
const [DRIVERS, MORE_DRIVERS] = [100, 40];
const [FIRST_FARE, LATER_FARE] = [10, 12];

export class RegionsDemo {
  readonly #cutMs: number;
  readonly #say: (line: string) => void;
  /** Holds the logs and data of all members. */
  readonly folder = mkdtempSync(join(tmpdir(), 'hexkeep-regions-'));
  readonly #runs: RegionRun[] = [];
  readonly #regions: Promise<LocalRegions>;

  constructor(cutMs: number, say: (line: string) => void) {
    this.#cutMs = cutMs;
    this.#say = say;
    const options = { regions: REGIONS, roundTripMs: ROUND_TRIP_MS, nodes: 3, basePort: 0 };
    this.#regions = LocalRegions.create(this.folder, options);
  }

  async run(): Promise<RegionReport[]> {
    const regions = await this.#regions;
    const runs = this.#runs;
    const home = await this.#start(regions);
    await pause(CONNECTED_MS);

    await this.#setLink(regions, 'cut');
    const cutAtMs = performance.now();
    await home.setFare(LATER_FARE);
    for (const run of runs) run.addDrivers(MORE_DRIVERS);
    this.#say(`${home.name} raises the fare to ${LATER_FARE}, and ${MORE_DRIVERS} more drivers start in each region`);
    await pause(this.#cutMs / 2);
    this.#say('a dispatcher of each region is killed');
    const takeovers = await Promise.all(runs.map((run) => run.killDispatcher()));
    await pause(cutAtMs + this.#cutMs - performance.now());
    const whileCut = await Promise.all(runs.map((run) => run.shared()));

    await this.#setLink(regions, 'heal');
    await Promise.all(runs.map((run) => run.finish()));
    const expected = { drivers: runs.length * (DRIVERS + MORE_DRIVERS), fare: LATER_FARE };
    return Promise.all(
      runs.map(async (run, i) => ({
        region: run.name,
        rides: run.rides,
        assignedPerSecond: perSecond([...run.assignedAtMs.values()], cutAtMs, this.#cutMs),
        writeMs: run.writeMs,
        takeoverMs: takeovers[i] as number,
        whileCut: whileCut[i] as Shared,
        afterwards: await converged(run, expected),
        problems: run.problems,
      })),
    );
  }

  /** Resolves to the region that writes the fare. */
  async #start(regions: LocalRegions): Promise<RegionRun> {
    this.#say(`starting ${REGIONS.join(' and ')}: three members each, ${ROUND_TRIP_MS} ms apart, with authentication`);
    await regions.start();
    const password = randomUUID();
    await Promise.all(
      [...regions.clusters].map(([name, { endpoints }], i) => secure(name, endpoints, i === 0, password)),
    );
    const inherited = Object.entries(process.env).filter(([name]) => !/^(KV|ETCD)CTL_/.test(name));
    regions.startLinks({ ...Object.fromEntries(inherited), KVCTL_USER: LINK_USER, KVCTL_PASSWORD: password });
    for (const name of REGIONS) this.#runs.push(new RegionRun(regions.layoutFile(name), password));
    const home = this.#runs[0] as RegionRun;
    await home.setFare(FIRST_FARE);
    for (const run of this.#runs) run.addDrivers(DRIVERS);
    await Promise.all(this.#runs.map((run) => run.start()));
    this.#say(`both regions assign rides, with ${DRIVERS} drivers each and a fare of ${FIRST_FARE}`);
    return home;
  }

  async #setLink(regions: LocalRegions, change: 'cut' | 'heal'): Promise<void> {
    const state = await regions.link(change);
    if (state === 'stopped') throw new Error('the network between the regions has stopped');
    for (const run of this.#runs) run.link = state;
    this.#say(state === 'cut' ? `the link is cut for ${this.#cutMs / 1_000} s` : 'the link is restored');
  }

  /** Stops all processes and removes `folder` unless `keepsFiles`. */
  async close(keepsFiles = false): Promise<void> {
    await Promise.all(this.#runs.map((run) => run.close()));
    await (await this.#regions.catch(() => undefined))?.down(false);
    if (!keepsFiles) rmSync(this.folder, { recursive: true, force: true });
  }
}

function perSecond(timesMs: readonly number[], startMs: number, durationMs: number): number[] {
  const seconds = timesMs.map((atMs) => Math.floor((atMs - startMs) / 1_000));
  return Array.from({ length: Math.floor(durationMs / 1_000) }, (_, i) => seconds.filter((one) => one === i).length);
}

async function converged(run: RegionRun, expected: Shared): Promise<Shared> {
  let seen = await run.shared();
  const differences = (): number => Math.abs(seen.drivers - expected.drivers) + (seen.fare === expected.fare ? 0 : 1);
  const isEqual = async (): Promise<boolean> => {
    seen = await run.shared();
    return differences() === 0;
  };
  const agrees = await settles(isEqual, { progress: () => -differences() });
  if (!agrees) run.problems.push(`expected ${expected.drivers} available drivers and a fare of ${expected.fare}`);
  return seen;
}
