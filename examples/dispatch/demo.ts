// One run of the demo: it starts the cluster and the dispatchers, requests rides, injects faults, verifies the history,
// and cleans up.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LocalCluster } from '../../cli/kvctl/cluster/local-cluster.js';
import { Client, Code, op, type RpcError, when } from '../../src/client/index.js';
import { ConfigError } from '../../src/errors.js';
import { pause } from '../../src/timer.js';
import { cityCells } from './city.js';
import { Drivers } from './drivers.js';
import { FAULTS, type Fault, inject, type Scene } from './faults.js';
import { Fleet } from './fleet.js';
import { Growth } from './growth.js';
import { ROUTING_RULES, rideKey } from './keys.js';
import { CityLines } from './lines.js';
import { CityMap } from './map.js';
import { Observer } from './observer.js';
import type { Options } from './options.js';
import type { Holding } from './page/city.js';
import { prove } from './proof.js';
import { report } from './report.js';
import { demandAt, generator, type Ride, rideStream } from './rides.js';
import { ringOf, ringTable } from './ring.js';
import { Screen } from './screen.js';

/** The pause between faults, which keeps their effects apart. */
const FAULT_GAP_MS = 3_000;
/** No fault starts within this time of the end of the run. */
const LAST_FAULT_MS = 6_000;
const SETTLE_MS = 30_000;
/** Extra time per cell at startup, when all dispatchers campaign for all their cells at once. */
const SETTLE_MS_A_CELL = 60;
const POLL_MS = 100;
/** The cluster starts to grow after this fraction of the run. No split starts within `LAST_SPLIT_MS` of the end. */
const GROWTH_BEGINS = 0.1;
const LAST_SPLIT_MS = 8_000;
/** How long a split or join in progress may continue after the end of the run. */
const GROWTH_MS = 60_000;
const RING_EVERY_MS = 2_000;
const REVOKE_MS = 500;
const POSITIONS_EVERY_MS = 500;
/** Drivers for each ride per second of the mean rate. A ride takes four seconds, and rush hours double the rate. */
const DRIVERS_PER_RATE = 16;

async function waitFor(what: string, timeoutMs: number, holds: () => boolean): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!holds()) {
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs / 1_000} s waiting until ${what}`);
    await pause(POLL_MS);
  }
}

export class Demo {
  readonly #options: Options;
  readonly #screen = new Screen();
  readonly #cells: string[];
  readonly #dispatchers: readonly string[];
  readonly #drivers: Drivers;
  readonly #observer: Observer;
  readonly #map: CityMap;
  readonly #lines = new CityLines();
  readonly #random: () => number;
  /** The ride requests whose writes the cluster has acknowledged. */
  readonly #stored = new Set<string>();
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
  #fleet: Fleet | undefined;
  #positionTimer: NodeJS.Timeout | undefined;
  #cleaning: Promise<void> | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#cells = cityCells(options.cells);
    this.#dispatchers = Array.from({ length: options.dispatchers }, (_, i) => `dispatcher-${i + 1}`);
    this.#random = generator(options.seed ^ 0x5eed);
    this.#drivers = new Drivers(options.rate * DRIVERS_PER_RATE, options.seed ^ 0xd21e, performance.now());
    this.#observer = new Observer(this.#drivers, (cell) => this.#map.changed(cell));
    this.#map = new CityMap(this.#cells, this.#dispatchers, (cell) => this.#observer.leaderOf(cell));
  }

  /** Runs the demo. Resolves to true if the cluster's event history passes verification. */
  async run(): Promise<boolean> {
    const map = await this.#map.listen(this.#options.mapPort);
    const endpoints = await this.#endpoints();
    const client = new Client({ endpoints });
    this.#client = client;
    const { header, count } = await client.kv.prefix('', { countOnly: true });
    if (count > 0) throw new ConfigError('the demo needs an empty cluster, because it verifies the whole history');
    const from = (header?.revision ?? 0) + 1;
    // If the watch fails, the observer stops counting, and the waits below time out and end the run.
    const following = this.#observer
      .follow(client, from)
      .catch((error: Error) => this.#screen.say(`watch: ${error.message}`));
    const fleet = await this.#startDispatchers(client, endpoints);
    this.#screen.say(
      `${this.#cells.length} cells of Vienna, ${fleet.names.length} dispatchers, ${this.#drivers.count} drivers, ${endpoints.length} nodes`,
    );
    await waitFor(
      'every cell has a leader and standbys',
      SETTLE_MS + this.#cells.length * SETTLE_MS_A_CELL,
      () => this.#observer.candidacies >= fleet.candidacies,
    );
    this.#screen.say('every cell has a leader and standbys; rides begin');
    this.#screen.say(`the map: ${map}`);
    if (this.#cluster !== undefined) this.#screen.say(`the dashboard: ${endpoints[0]}/ui#partitions`);
    this.#before = await this.#showRing(
      client,
      'placement of the cells before the rides (each partition has its own leader):',
    );
    this.#ringPoll = setInterval(() => void this.#ring(client), RING_EVERY_MS);
    await this.#traffic(client, fleet);
    await waitFor('every ride is over', SETTLE_MS, () => this.#observer.finished >= this.#observer.rides);
    await this.#showRing(client, 'placement of the cells after the rides:');
    const led = fleet.names.map((name) => this.#observer.cellsOf(name).length);
    await fleet.stop();
    this.#screen.clear();
    const proof = await prove(client, from, this.#stored);
    client.close();
    await following;
    process.stdout.write(`\n${report(this.#observer, fleet, led, proof, this.#options.seed)}`);
    return proof.violations.length === 0;
  }

  async #endpoints(): Promise<string[]> {
    const { endpoints, nodes, partitions } = this.#options;
    if (endpoints !== undefined) {
      const given = endpoints.split(',');
      for (const endpoint of given) await this.#lines.listens(endpoint, endpoint);
      return given;
    }
    this.#folder = mkdtempSync(join(tmpdir(), 'hexkeep-demo-'));
    this.#screen.say(`starting ${nodes} nodes in ${this.#folder}`);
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
    cluster.environmentOf = ({ name }) => this.#lines.environment(name);
    this.#cluster = cluster;
    await cluster.start();
    for (const { name } of cluster.members) this.#nodes.add(name);
    return cluster.endpoints;
  }

  /** Reads which partitions and nodes currently store the city's cells, and sends that to the map page. */
  async #ring(client: Client): Promise<readonly Holding[] | undefined> {
    const now = await ringOf(client, this.#cells).then(
      ({ holdings }) => holdings,
      () => undefined,
    );
    if (now !== undefined) this.#map.stores({ before: this.#before ?? now, now });
    return now;
  }

  async #showRing(client: Client, title: string): Promise<readonly Holding[] | undefined> {
    const deadline = performance.now() + SETTLE_MS;
    let ring = await this.#ring(client);
    // The demo's own cluster always reports partitions, but may be electing a leader after a kill, so this retries.
    while (ring === undefined && this.#cluster !== undefined && performance.now() < deadline) {
      await pause(POLL_MS);
      ring = await this.#ring(client);
    }
    if (ring === undefined) return undefined;
    this.#screen.say(title);
    this.#screen.show(ringTable(ring));
    return ring;
  }

  /** Starts the dispatchers and the periodic broadcast of driver positions. */
  async #startDispatchers(client: Client, endpoints: readonly string[]): Promise<Fleet> {
    const names = this.#dispatchers;
    for (const name of names) await this.#lines.connect(name);
    const session = { ttlSeconds: this.#options.ttl, graceMs: this.#options.grace };
    const fleet = new Fleet({
      ...{ names, endpoints: this.#lines.between(endpoints), session, cells: this.#cells },
      environmentOf: (name) => this.#lines.environment(name),
      ended: (lease) => void this.#revokeLease(client, lease),
    });
    this.#fleet = fleet;
    await fleet.start();
    this.#positionTimer = setInterval(() => fleet.tell(this.#drivers.positions(performance.now())), POSITIONS_EVERY_MS);
    return fleet;
  }

  /**
   * Revokes the lease of a dispatcher that has exited, to speed up failover. If that fails, the lease expires anyway.
   */
  async #revokeLease(client: Client, lease: bigint): Promise<void> {
    const deadline = performance.now() + this.#options.ttl * 1_000;
    while (performance.now() < deadline) {
      // The timeout is short because the node that receives the request may be down too.
      const isOver = await client.lease.revoke(lease, { timeoutMs: REVOKE_MS }).then(
        () => true,
        (error: RpcError) => error.code === Code.notFound,
      );
      if (isOver) return;
      await pause(POLL_MS);
    }
  }

  /** Requests rides for the duration of the run, while faults are injected and the cluster grows. */
  async #traffic(client: Client, fleet: Fleet): Promise<void> {
    const { seconds, seed, rate } = this.#options;
    const began = performance.now();
    const end = began + seconds * 1_000;
    const faults = this.#faults(end - LAST_FAULT_MS, fleet);
    const growth = this.#grow(client, fleet, began, end);
    const stream = rideStream(seed, new Set(this.#cells));
    const requests: Promise<void>[] = [];
    let failure: unknown;
    // A failure to inject a fault, for example during shutdown, must end the run immediately.
    faults.catch((error) => {
      failure ??= error;
    });
    for (let dueMs = began; performance.now() < end; ) {
      if (failure !== undefined) throw failure;
      const ride = this.#requestRide(client, stream.next().value);
      requests.push(ride);
      ride.catch((error) => {
        failure ??= error;
      });
      const { rides, assigned } = this.#observer;
      const [now, running] = [performance.now(), fleet.running.length];
      this.#screen.progress(
        (now - began) / (end - began),
        `${Math.max(0, Math.ceil((end - now) / 1_000))} s · ${rides} rides · ${rides - assigned} waiting · ${this.#drivers.busy} of ${this.#drivers.count} drivers busy · ${running} dispatchers · ${fleet.refused} stale writes refused`,
      );
      dueMs += 1_000 / rate / demandAt((dueMs - began) / (end - began));
      await pause(dueMs - now);
    }
    await faults;
    await Promise.all(requests);
    await growth;
  }

  /** Grows the cluster. It never rejects, because the verification does not depend on the growth completing. */
  async #grow(client: Client, fleet: Fleet, began: number, end: number): Promise<void> {
    const [cluster, { join }] = [this.#cluster, this.#options];
    if (cluster === undefined || join === 0) return;
    await pause((end - began) * GROWTH_BEGINS);
    const say = (line: string): void => this.#screen.say(line);
    const growth = new Growth({
      ...{ cluster, client, say, lines: this.#lines, cells: this.#cells, deadlineMs: end + GROWTH_MS },
      joined: ({ name }) => {
        this.#nodes.add(name);
        fleet.endpoints = this.#lines.between(cluster.endpoints);
      },
    });
    await growth
      .run(join, end - LAST_SPLIT_MS)
      .catch((error: Error) => say(`growing the cluster failed: ${error.message}`));
  }

  /** Retries a ride request until it is stored. The comparison makes the retries idempotent. */
  async #requestRide(client: Client, ride: Ride): Promise<void> {
    const key = rideKey(ride.cell, ride.id);
    const deadline = performance.now() + SETTLE_MS;
    for (;;) {
      try {
        await client.kv
          .txn()
          .if(when.missing(key))
          .do(op.put(key, JSON.stringify(ride)))
          .commit();
        this.#stored.add(`${ride.cell}/${ride.id}`);
        return;
      } catch (error) {
        if (performance.now() > deadline) throw error;
        await pause(POLL_MS);
      }
    }
  }

  async #faults(until: number, fleet: Fleet): Promise<void> {
    const scene: Scene = {
      fleet,
      observer: this.#observer,
      cluster: this.#cluster,
      nodes: this.#nodes,
      lines: this.#lines,
      leader: () => this.#leadingNode(),
      say: (line) => this.#screen.say(line),
      random: this.#random,
      nodeIsAway: false,
    };
    const { faultEvery } = this.#options;
    const overlaps = faultEvery !== undefined;
    const gapMs = overlaps ? faultEvery * 1_000 : FAULT_GAP_MS;
    const inProgress: Promise<void>[] = [];
    await pause(FAULT_GAP_MS);
    for (let i = 0; performance.now() < until; i++) {
      const fault = inject(FAULTS[i % FAULTS.length] as Fault, scene);
      if (overlaps) inProgress.push(fault);
      else await fault;
      await pause(gapMs);
    }
    await Promise.all(inProgress);
  }

  async #leadingNode(): Promise<string | undefined> {
    const client = this.#client as Client;
    const [status, members] = await Promise.all([client.maintenance.status(), client.cluster.members()]);
    return members.find((m) => m.ID === status.leader)?.name;
  }

  /** The most recent errors of the dispatchers, which are printed if the run fails. */
  get troubles(): readonly string[] {
    return this.#fleet?.troubles ?? [];
  }

  /** Stops all processes and removes all files, at any stage of the run. It is idempotent. */
  cleanUp(): Promise<void> {
    this.#cleaning ??= this.#clean();
    return this.#cleaning;
  }

  async #clean(): Promise<void> {
    this.#screen.clear();
    clearInterval(this.#positionTimer);
    clearInterval(this.#ringPoll);
    await this.#fleet?.stop();
    this.#client?.close();
    await this.#map.close();
    await this.#cluster?.down(true);
    await this.#lines.close();
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
  }
}
