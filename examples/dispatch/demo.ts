// One run of the demo: it starts the cluster and the dispatchers, requests rides, injects faults, verifies the history,
// and cleans up.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LocalCluster } from '../../cli/kvctl/commands/local/cluster/local-cluster.js';
import { Client } from '../../src/client/index.js';
import { ConfigError } from '../../src/errors.js';
import { pause } from '../../src/timer.js';
import { AREAS, pointOf } from './city.js';
import { CityRun } from './city-run.js';
import { FAULTS, type Fault, inject, type Scene } from './faults.js';
import { Growth } from './growth.js';
import { ROUTING_RULES, signatureKey } from './keys.js';
import { CityLines } from './lines.js';
import { CityMap } from './map.js';
import type { Options } from './options.js';
import type { Holding } from './page/city.js';
import { Regions } from './regions.js';
import { demandAt, generator } from './rides.js';
import { ringOf, ringTable } from './ring.js';
import { Screen } from './screen.js';
import { trafficOf } from './traffic.js';
import { V8_FLAGS } from './v8-flags.js';
import { retried, settles } from './waiting.js';

/** The pause between faults, which keeps their effects apart. */
const FAULT_GAP_MS = 3_000;
/** No fault starts within this time of the end of the run. */
const LAST_FAULT_MS = 6_000;
/** The cluster starts to grow after this fraction of the run. No split starts within `LAST_SPLIT_MS` of the end. */
const GROWTH_BEGINS = 0.1;
const LAST_SPLIT_MS = 8_000;
const RING_EVERY_MS = 2_000;
const TRAFFIC_EVERY_MS = 100;

export class Demo {
  readonly #options: Options;
  readonly #screen = new Screen();
  readonly #cities: readonly CityRun[];
  readonly #cityOf: ReadonlyMap<string, CityRun>;
  readonly #map: CityMap;
  readonly #lines = new CityLines();
  readonly #random: () => number;
  readonly #say = (line: string): void => this.#screen.say(line);
  /** The nodes that the demo has started and that have become ready. */
  readonly #nodes = new Set<string>();
  /**
   * Which partitions and nodes stored the city's cells when the rides started. Undefined if the server does not report
   * partitions.
   */
  #before: readonly Holding[] | undefined;
  #ringPoll: NodeJS.Timeout | undefined;
  #folder: string | undefined;
  #cluster: LocalCluster | undefined;
  #client: Client | undefined;
  /** Set if there are two cities. */
  #regions: Regions | undefined;
  /** The rides that were not requested because their city was overloaded. */
  #skipped = 0;
  #faultsInProgress = 0;
  #trafficTimer: NodeJS.Timeout | undefined;
  #cleaning: Promise<void> | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#random = generator(options.seed ^ 0x5eed);
    this.#cities = AREAS.slice(0, options.cities ?? 1).map(
      (area) => new CityRun(area, options, this.#lines, (cell, cause) => this.#map.changed(cell, cause)),
    );
    this.#cityOf = new Map(this.#cities.flatMap((city) => city.cells.map((cell) => [cell, city])));
    const dispatchers = this.#cities.flatMap(({ fleet }) => fleet.names);
    const leaderOf = (cell: string): string | undefined => this.#cityOf.get(cell)?.observer.leaderOf(cell);
    this.#map = new CityMap([...this.#cityOf.keys()], dispatchers, leaderOf);
    this.#map.captions = this.#cities.map(({ area: { name, region, centre } }, _, { length }) => ({
      text: length === 1 ? name : `${name} (region ${region})`,
      x: pointOf(centre)[0],
    }));
  }

  /** Runs the demo. Resolves to true if the cluster's event history passes verification. */
  async run(): Promise<boolean> {
    const map = await this.#map.listen(this.#options.mapPort);
    const endpoints = await this.#endpoints();
    const client = new Client({ endpoints });
    this.#client = client;
    const countKeys = () => client.kv.prefix('', { countOnly: true });
    // With --endpoints, an error more likely means a wrong address than a slow machine.
    const { header, count } = await (this.#cluster === undefined
      ? countKeys()
      : retried('reading the cluster', countKeys));
    if (count > 0)
      throw new ConfigError(
        'the demo needs an empty cluster, because it verifies the whole history: leave out --endpoints, and it starts one',
      );
    const from = (header?.revision ?? 0) + 1;
    await this.#regions?.place(client, this.#lines, this.#say);
    for (const city of this.#cities) {
      for (const name of city.fleet.names) await this.#lines.connect(name);
      const nearest = this.#regions?.nodesOf(city).map(({ clientUrl }) => clientUrl);
      city.fleet.endpoints = this.#lines.between(nearest ?? endpoints);
      await city.start(client, from, this.#say);
    }
    this.#say('every cell has a leader and the drivers are online; rides begin');
    this.#say(`the map: ${map}`);
    if (this.#cluster !== undefined) this.#say(`the dashboard: ${endpoints[0]}/ui#partitions`);
    this.#before = await this.#showRing(
      client,
      'placement of the cells before the rides (each partition has its own leader):',
    );
    this.#ringPoll = setInterval(() => void this.#ring(client), RING_EVERY_MS);
    this.#trafficTimer = setInterval(() => this.#map.traffic(() => trafficOf(this.#cities)), TRAFFIC_EVERY_MS);
    await this.#traffic(client);
    if (this.#skipped > 0) this.#say(`${this.#skipped} rides were not requested; the times below omit them`);
    for (const city of this.#cities) await city.settle();
    await this.#showRing(client, 'placement of the cells after the rides:');
    this.#screen.clear();
    return this.#verify(client, from);
  }

  async #verify(client: Client, from: number): Promise<boolean> {
    let isCorrect = true;
    for (const city of this.#cities) {
      const { isProven, text } = await city.verify(from);
      process.stdout.write(`\n${this.#regions === undefined ? '' : `${city.area.name}\n`}${text}`);
      isCorrect &&= isProven;
    }
    if (this.#regions === undefined) return isCorrect;
    const violations = await this.#regions.violations(client);
    const verdict =
      violations.length > 0 ? `FAILED: ${violations.join('; ')}` : "Each city's replicas are all in its region.";
    process.stdout.write(`\n${verdict}\n`);
    return isCorrect && violations.length === 0;
  }

  async #endpoints(): Promise<string[]> {
    const { endpoints, partitions } = this.#options;
    const nodes = this.#options.nodes * this.#cities.length;
    if (endpoints !== undefined) {
      const given = endpoints.split(',');
      for (const endpoint of given) await this.#lines.listens(endpoint, endpoint);
      return given;
    }
    this.#folder = mkdtempSync(join(tmpdir(), 'hexkeep-demo-'));
    this.#say(`starting ${nodes} nodes in ${this.#folder}`);
    const rules = `--routing-rules=${ROUTING_RULES.join(',')}`;
    // Nodes join while others are down, which the strict reconfiguration check would refuse. The replication factor is
    // 3 so that new nodes take load off the others; by default, up to five nodes all hold every partition.
    const factor = `--replication-factor=${Math.min(3, nodes)}`;
    const flags = [`--partitions=${partitions}`, factor, rules, '--strict-reconfig-check=false'];
    const cluster = await LocalCluster.create(this.#folder, { nodes, basePort: 0, flags });
    for (const { name, clientUrl, peerUrl } of cluster.members) {
      await this.#lines.listens(name, clientUrl);
      await this.#lines.listens(name, peerUrl);
      await this.#lines.connect(name);
    }
    if (this.#cities.length > 1) this.#regions = new Regions(this.#cities, cluster);
    cluster.environmentOf = ({ name }) => ({
      ...this.#lines.environment(name),
      ETCD_REGION: this.#regions?.regionOf(name),
    });
    cluster.execArgv = V8_FLAGS;
    // A node fails its health checks while the cluster works off a backlog.
    cluster.otherProgress = () => this.#sum(({ progress }) => progress);
    this.#cluster = cluster;
    await cluster.start();
    for (const { name } of cluster.members) this.#nodes.add(name);
    return cluster.endpoints;
  }

  /** Reads which partitions and nodes currently store the city's cells, and sends that to the map page. */
  async #ring(client: Client): Promise<readonly Holding[] | undefined> {
    const keyOf = (cell: string): string => this.#cityOf.get(cell)?.prefix + signatureKey(cell);
    const now = await ringOf(client, [...this.#cityOf.keys()], keyOf).then(
      // With two cities, the partition that owns the slots is empty.
      ({ holdings }) => holdings.filter(({ cells }) => cells > 0 || this.#regions === undefined),
      () => undefined,
    );
    if (now !== undefined) this.#map.stores({ before: this.#before ?? now, now });
    return now;
  }

  async #showRing(client: Client, title: string): Promise<readonly Holding[] | undefined> {
    let ring: readonly Holding[] | undefined;
    // The demo's own cluster always reports partitions, but may be electing a leader after a kill, so this waits.
    await settles(async () => {
      ring = await this.#ring(client);
      return this.#cluster === undefined || ring?.every(({ leader }) => leader !== '') === true;
    });
    if (ring === undefined) return undefined;
    this.#say(title);
    this.#screen.show(ringTable(ring));
    return ring;
  }

  #sum(count: (city: CityRun) => number): number {
    return this.#cities.reduce((sum, city) => sum + count(city), 0);
  }

  #status(): string {
    return [
      `${this.#sum(({ riders }) => riders.stored.size)} rides`,
      `${this.#sum(({ riders }) => riders.waiting.length)} waiting`,
      `${this.#sum(({ drivers }) => drivers.busy)} of ${this.#sum(({ drivers }) => drivers.count)} drivers busy`,
      `${this.#sum(({ fleet }) => fleet.running.length)} dispatchers`,
      `${this.#sum(({ riders }) => riders.expired)} offers expired`,
    ].join(' · ');
  }

  /** Requests rides for the duration of the run, while faults are injected and the cluster grows. */
  async #traffic(client: Client): Promise<void> {
    const { seconds, rate } = this.#options;
    const began = performance.now();
    const end = began + seconds * 1_000;
    for (const city of this.#cities) city.closeAt(end);
    const faults = this.#faults(end - LAST_FAULT_MS);
    const growth = this.#grow(client, this.#cities[0] as CityRun, began, end);
    const requests: Promise<unknown>[] = [];
    let failure: unknown;
    // A failure to inject a fault, for example during shutdown, must end the run immediately.
    faults.catch((error) => {
      failure ??= error;
    });
    for (let dueMs = began; performance.now() < end;) {
      if (failure !== undefined) throw failure;
      const ride = Promise.all(this.#cities.map((city) => (city.isOverloaded ? this.#skipRide() : city.requestRide())));
      requests.push(ride);
      ride.catch((error) => {
        failure ??= error;
      });
      const now = performance.now();
      const left = Math.max(0, Math.ceil((end - now) / 1_000));
      this.#screen.progress((now - began) / (end - began), `${left} s · ${this.#status()}`);
      dueMs += 1_000 / rate / demandAt((dueMs - began) / (end - began));
      await pause(dueMs - now);
    }
    await faults;
    await Promise.all(requests);
    await growth;
  }

  #skipRide(): void {
    if (this.#skipped++ === 0) this.#say('the dispatchers are not keeping up; requesting fewer rides until they do');
  }

  /** Grows the cluster. It never rejects, because the verification does not depend on the growth completing. */
  async #grow(client: Client, { fleet, cells }: CityRun, began: number, end: number): Promise<void> {
    const [cluster, { join }] = [this.#cluster, this.#options];
    if (cluster === undefined || join === 0) return;
    await pause((end - began) * GROWTH_BEGINS);
    const say = this.#say;
    const growth = new Growth({
      ...{ cluster, client, say, lines: this.#lines, cells },
      joined: ({ name }) => {
        this.#nodes.add(name);
        fleet.endpoints = this.#lines.between(cluster.endpoints);
      },
    });
    await growth
      .run(join, end - LAST_SPLIT_MS)
      .catch((error: Error) => say(`growing the cluster failed, which does not affect the proof: ${error.message}`));
  }

  async #faults(until: number): Promise<void> {
    let nodeIsAway = false;
    const sceneOf = ({ fleet, observer }: CityRun): Scene => ({
      ...{ fleet, observer, cluster: this.#cluster, nodes: this.#nodes, lines: this.#lines, random: this.#random },
      observers: this.#cities.map((city) => city.observer),
      leader: () => this.#leadingNode(),
      say: (text) => {
        this.#say(text);
        this.#map.fault({ seconds: this.#screen.seconds, text });
      },
      // The cities share the cluster.
      get nodeIsAway() {
        return nodeIsAway;
      },
      set nodeIsAway(value) {
        nodeIsAway = value;
      },
    });
    const { faultEvery } = this.#options;
    const overlaps = faultEvery !== undefined;
    const gapMs = overlaps ? faultEvery * 1_000 : FAULT_GAP_MS;
    const inProgress: Promise<void>[] = [];
    await pause(FAULT_GAP_MS);
    for (let i = 0; performance.now() < until; i++) {
      // Faults of dispatchers and of nodes alternate, so each city gets one of each in turn.
      const city = this.#cities[Math.floor(i / 2) % this.#cities.length] as CityRun;
      this.#countFaults(1);
      const fault = inject(FAULTS[i % FAULTS.length] as Fault, sceneOf(city)).finally(() => this.#countFaults(-1));
      if (overlaps) inProgress.push(fault);
      else await fault;
      await pause(gapMs);
    }
    await Promise.all(inProgress);
  }

  #countFaults(change: number): void {
    this.#faultsInProgress += change;
    const sinceMs = this.#faultsInProgress > 0 ? Number.POSITIVE_INFINITY : performance.now();
    for (const { observer } of this.#cities) observer.faultlessSinceMs = sinceMs;
  }

  async #leadingNode(): Promise<string | undefined> {
    const client = this.#client as Client;
    const [status, members] = await Promise.all([client.maintenance.status(), client.cluster.members()]);
    return members.find((m) => m.ID === status.leader)?.name;
  }

  /** The most recent errors of the dispatchers, which are printed if the run fails. */
  get troubles(): readonly string[] {
    return this.#cities.flatMap(({ fleet }) => fleet.troubles);
  }

  /** The folder with the logs and data of the nodes. Undefined if the demo has started none. */
  get folder(): string | undefined {
    return this.#folder;
  }

  /** Stops all processes at any stage of the run, and removes `folder` unless `keepsFiles`. Only the first call counts. */
  cleanUp(keepsFiles = false): Promise<void> {
    this.#cleaning ??= this.#clean(keepsFiles);
    return this.#cleaning;
  }

  async #clean(keepsFiles: boolean): Promise<void> {
    this.#screen.clear();
    clearInterval(this.#trafficTimer);
    clearInterval(this.#ringPoll);
    await Promise.all(this.#cities.map((city) => city.stop()));
    this.#client?.close();
    await this.#map.close();
    await this.#cluster?.down(false);
    await this.#lines.close();
    if (this.#folder !== undefined && !keepsFiles) rmSync(this.#folder, { recursive: true, force: true });
  }
}
