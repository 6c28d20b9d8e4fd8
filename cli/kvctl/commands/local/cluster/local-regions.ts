// One local cluster for each region, with a network between them that delays traffic and can be cut. In the directory,
// `REGION/` is a local cluster, `REGION.json` holds the options of a RegionalClient in that region, and `regions.json`
// records the other processes: the network, and one `kvctl region link` for each region.

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RegionalOptions } from '../../../../../src/client/index.js';
import { ConfigError } from '../../../../../src/errors.js';
import { freePorts } from '../../../../../src/net/free-ports.js';
import { pause } from '../../../../../src/timer.js';
import { isRunning, lastLine, POLL_MS, startInBackground, untilExited } from './background.js';
import { LOADING_TIMEOUT_MS, LocalCluster, type UpOptions } from './local-cluster.js';
import type { AllowedPages } from './page-flags.js';

interface RegionsRecord {
  readonly format: 1;
  readonly names: readonly string[];
  readonly roundTripMs: number;
  readonly controlPort: number;
  /** Other regions reach the member at port `to` through port `from`. */
  readonly forwards: readonly { readonly from: number; readonly to: number }[];
  /** By the name of the process's log file. */
  readonly pids: Record<string, number>;
}

export interface RegionsUpOptions extends UpOptions {
  readonly regions: readonly string[];
  readonly roundTripMs: number;
}

export type LinkState = 'connected' | 'cut' | 'stopped';

/** The keys that the regions share. The first region writes the mirrored ones. */
export const MIRRORED_PREFIX = 'config/';
export const SHARED_COUNTER = 'drivers/available';

const REGIONS_MAX = 4;
/** A name is also that of a directory, and a key prefix that must not overlap the shared ones. */
const NAME = /^(?!(?:config|drivers|regions|cluster)$)[a-z][a-z\d-]{0,30}$/;
/** The distance between the regions' base ports, which leaves space for nine members. */
const PORTS_PER_REGION = 100;
const NETWORK = 'network';

const recordFile = (folder: string): string => join(folder, 'regions.json');
const scriptPath = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const portOf = (url: string): number => Number(new URL(url).port);
const writeJson = (file: string, value: unknown): void => writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);

/** Throws ConfigError. */
export function readRegionsRecord(folder: string): RegionsRecord {
  const file = recordFile(folder);
  if (!existsSync(file)) {
    const parent = dirname(folder);
    const advice = existsSync(recordFile(parent))
      ? `use the directory of all regions, --dir ${parent}`
      : 'start some with "kvctl cluster up --regions=eu,us"';
    throw new ConfigError(`there are no local regions in ${folder}: ${advice}`);
  }
  let record: Partial<RegionsRecord> | null;
  try {
    record = JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new ConfigError(`${file} cannot be read: ${(error as Error).message}`);
  }
  if (record?.format === 1 && Array.isArray(record.names)) return record as RegionsRecord;
  throw new ConfigError(`${file} is damaged, or another release of kvctl wrote it: choose another --dir`);
}

function checkOptions(folder: string, { regions, roundTripMs }: RegionsUpOptions): void {
  if (existsSync(join(folder, 'cluster.json')))
    throw new ConfigError(`--regions: ${folder} holds a single cluster; name another folder with --dir`);
  if (new Set(regions).size !== regions.length || regions.length < 2 || regions.length > REGIONS_MAX)
    throw new ConfigError(`--regions: name 2 to ${REGIONS_MAX} different regions, as in --regions=eu,us`);
  const bad = regions.find((name) => !NAME.test(name));
  if (bad !== undefined)
    throw new ConfigError(`--regions: "${bad}" is reserved, or is not a word of lower-case letters, digits and dashes`);
  if (roundTripMs < 0) throw new ConfigError('--round-trip must not be negative');
}

/** Controls local regions. Its methods report failures as ConfigError, with a message for the user. */
export class LocalRegions {
  readonly folder: string;
  readonly clusters: ReadonlyMap<string, LocalCluster>;
  readonly #record: RegionsRecord;
  #closing = false;

  private constructor(folder: string, record: RegionsRecord, clusters: ReadonlyMap<string, LocalCluster>) {
    this.folder = folder;
    this.#record = record;
    this.clusters = clusters;
  }

  static existIn(folder: string): boolean {
    return existsSync(recordFile(folder));
  }

  static open(folder: string): LocalRegions {
    const record = readRegionsRecord(folder);
    const clusters = new Map(record.names.map((name) => [name, LocalCluster.open(join(folder, name))]));
    return new LocalRegions(folder, record, clusters);
  }

  /** Creates the regions without starting anything. */
  static async create(folder: string, options: RegionsUpOptions): Promise<LocalRegions> {
    checkOptions(folder, options);
    const { regions: names, roundTripMs, flags = [] } = options;
    const clusters = new Map<string, LocalCluster>();
    for (const [i, name] of names.entries()) {
      const basePort = options.basePort === 0 ? 0 : options.basePort + i * PORTS_PER_REGION;
      const settings = { ...options, basePort, flags: [...flags, `--region=${name}`] };
      clusters.set(name, await LocalCluster.create(join(folder, name), settings));
    }
    const ports = [...clusters.values()].flatMap(({ endpoints }) => endpoints.map(portOf));
    const [controlPort = 0, ...free] = await freePorts(ports.length + 1);
    const forwards = ports.map((to, i) => ({ from: free[i] as number, to }));
    mkdirSync(folder, { recursive: true });
    const created = new LocalRegions(
      folder,
      { format: 1, names, roundTripMs, controlPort, forwards, pids: {} },
      clusters,
    );
    for (const name of names) writeJson(created.layoutFile(name), created.#layoutOf(name));
    return created;
  }

  get roundTripMs(): number {
    return this.#record.roundTripMs;
  }

  /** The file with the options of a RegionalClient that runs in `region`. */
  layoutFile(region: string): string {
    return join(this.folder, `${region}.json`);
  }

  #layoutOf(local: string): RegionalOptions {
    const { names, forwards } = this.#record;
    const forwarded = (url: string): string =>
      `http://127.0.0.1:${forwards.find(({ to }) => to === portOf(url))?.from}`;
    const regions = [...this.clusters].map(([name, { endpoints }]) => [
      name,
      { endpoints: name === local ? endpoints : endpoints.map(forwarded), prefixes: [`${name}/`] },
    ]);
    const mirrored = { [MIRRORED_PREFIX]: names[0] as string };
    return { local, regions: Object.fromEntries(regions), mirrored, counters: [SHARED_COUNTER] };
  }

  /** Starts the stopped members and the network, and waits until all serve. */
  async start(pages: AllowedPages = {}): Promise<void> {
    const starting = [...this.clusters.values()].map((cluster) => cluster.start(pages));
    this.#ensureRunning(NETWORK, [scriptPath('./network.js'), this.folder], process.env);
    await Promise.all(starting);
    const deadline = Date.now() + LOADING_TIMEOUT_MS;
    while ((await this.link()) === 'stopped') {
      if (!this.#runs(NETWORK) || Date.now() > deadline)
        throw new ConfigError(`the network between the regions did not start: ${lastLine(this.#logFile(NETWORK))}`);
      await pause(POLL_MS);
    }
  }

  /** Starts the stopped links. They take their credentials from `env`, as any kvctl command does. */
  startLinks(env: NodeJS.ProcessEnv = process.env): void {
    for (const name of this.#record.names)
      this.#ensureRunning(
        `${name}-link`,
        [scriptPath('../../../../kvctl.js'), 'region', 'link', this.layoutFile(name)],
        env,
      );
  }

  /** Returns the state of the link between the regions, after `change` if that is given. */
  link(change?: 'cut' | 'heal'): Promise<LinkState> {
    if (!this.#runs(NETWORK)) return Promise.resolve('stopped');
    return new Promise((resolve) => {
      const url = `http://127.0.0.1:${this.#record.controlPort}/${change ?? ''}`;
      const sent = request(url, { method: change === undefined ? 'GET' : 'POST', agent: false }, (response) =>
        response.once('data', (state: Buffer) => resolve(state.toString() as LinkState)),
      );
      sent.on('error', () => resolve('stopped')).end();
    });
  }

  /** Stops every process. With `remove`, also deletes the directory with all data. */
  async down(remove: boolean): Promise<void> {
    this.#closing = true;
    const pids = Object.values(this.#record.pids).filter((pid) => isRunning(pid, this.folder));
    for (const pid of pids) process.kill(pid, 'SIGTERM');
    await Promise.all(pids.map((pid) => untilExited(pid, this.folder)));
    await Promise.all([...this.clusters.values()].map((cluster) => cluster.down(false)));
    if (remove) rmSync(this.folder, { recursive: true, force: true });
  }

  #logFile(name: string): string {
    return join(this.folder, `${name}.log`);
  }

  #runs(name: string): boolean {
    return isRunning(this.#record.pids[name] ?? 0, this.folder);
  }

  #ensureRunning(name: string, args: readonly string[], env: NodeJS.ProcessEnv): void {
    if (this.#closing) throw new ConfigError('the regions are being stopped');
    if (this.#runs(name)) return;
    // The network reads the record when it starts, so the file is replaced in one step.
    const save = (): void => {
      writeJson(`${recordFile(this.folder)}.new`, this.#record);
      renameSync(`${recordFile(this.folder)}.new`, recordFile(this.folder));
    };
    save();
    this.#record.pids[name] = startInBackground(args, this.#logFile(name), env);
    save();
  }
}
