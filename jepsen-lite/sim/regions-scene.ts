// A simulated cluster in several regions that are 80 ms apart, which records on whose disks marked values are written.

import type { Client } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import type { NodeServices } from '../../src/kv/node-services.js';
import { HOME, MARK, MEMBER_REGIONS } from '../workloads/regions.js';
import { SimCluster } from './cluster.js';

export { MARK };
export const ROUND_TRIP_MS = 80;
const BETWEEN_FRAMES_MS = 1e-6;
const WAIT_MS = 60_000;

/** Puts a machine in a region, and calls `onMark` whenever it writes a value that contains MARK to its disk. */
function locate(cluster: SimCluster, name: string, region: string, onMark: (path: string) => void): void {
  cluster.regions.set(name, region);
  cluster.machine(name).disk.onData = (path, data) => {
    if (Buffer.from(data.buffer, data.byteOffset, data.length).includes(MARK)) onMark(path);
  };
}

/** For a run with the `regions` workload: gives all members regions, and fails if a marked value leaves its region. */
export function watchRegions(cluster: SimCluster, fail: (why: string) => void): void {
  cluster.onAdded = (name) => {
    if (cluster.regions.has(name)) return;
    const region = MEMBER_REGIONS[cluster.regions.size % MEMBER_REGIONS.length] as string;
    locate(cluster, name, region, (path) => {
      if (region !== HOME) fail(`${name} in region ${region} wrote a value that is placed in ${HOME} to ${path}`);
    });
  };
  for (const name of cluster.names) cluster.onAdded(name);
}

export class RegionsScene {
  readonly cluster: SimCluster;
  /** The members' settings, which apply from their next start. */
  readonly config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
  readonly #writers = new Set<string>();
  readonly #delaysMs = new Map<string, number>();

  /** `regions` has the region of each member, from n1 on. */
  constructor(regions: readonly string[], config: Partial<NodeConfig>, seed: number) {
    this.config = { partitions: 0, grows: true, ...config };
    this.cluster = new SimCluster(seed, regions.length, this.config);
    for (const [i, region] of regions.entries()) this.locate(`n${i + 1}`, region);
    /** When the last delayed frame of each direction arrives. */
    const arrivalsMs = new Map<string, number>();
    this.cluster.network.mangle = (from, to, frame) => {
      const distanceMs = this.regionOf(from) === this.regionOf(to) ? 0 : ROUND_TRIP_MS / 2;
      const [direction, { nowMs }] = [`${from} ${to}`, this.cluster.world];
      // As with TCP, no frame overtakes another when the delay gets shorter.
      const earliestMs = (arrivalsMs.get(direction) ?? Number.NEGATIVE_INFINITY) + BETWEEN_FRAMES_MS;
      const lateMs = Math.max(this.#delaysMs.get(direction) ?? distanceMs, earliestMs - nowMs);
      if (lateMs === 0) return undefined;
      arrivalsMs.set(direction, nowMs + lateMs);
      return [{ frame, lateMs }];
    };
  }

  static async start(regions: readonly string[], config: Partial<NodeConfig> = {}, seed = 1): Promise<RegionsScene> {
    const scene = new RegionsScene(regions, config, seed);
    await scene.cluster.startAll();
    await scene.until('all regions are recorded', () => scene.store.memberTable.regions.size === regions.length);
    return scene;
  }

  /** Puts a machine in a region, and watches its disk. */
  locate(name: string, region: string): void {
    locate(this.cluster, name, region, () => this.#writers.add(name));
  }

  regionOf(machine: string): string | undefined {
    return this.cluster.regions.get(machine);
  }

  membersIn(region: string): string[] {
    return this.cluster.names.filter((name) => this.regionOf(name) === region);
  }

  /** The members that have written a marked value to disk since the last call, sorted. */
  writers(): string[] {
    const names = [...this.#writers].sort();
    this.#writers.clear();
    return names;
  }

  /** A client in `region`, connected to `members`. */
  client(region: string, members = this.membersIn(region)): Client {
    this.cluster.regions.set(`client-${region}`, region);
    const endpoints = members.map((name) => `${name}:2379`);
    return this.cluster.client(`client-${region}`, { endpoints, retryWrites: true, callTimeoutMs: 10_000 });
  }

  /** Makes messages from one machine to another take `ms`, whatever their regions. */
  delay(from: string, to: string, ms: number): void {
    this.#delaysMs.set(`${from} ${to}`, ms);
  }

  /** Cuts the network between a region and all others. */
  cutOff(region: string): void {
    const machines = [...this.cluster.regions.keys()];
    for (const inside of machines.filter((name) => this.regionOf(name) === region))
      for (const other of machines) if (this.regionOf(other) !== region) this.cluster.network.cut(inside, other);
  }

  services(name = 'n1'): NodeServices {
    const node = this.cluster.node(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node.services;
  }

  get store(): NodeServices['router']['system']['store'] {
    return this.services().router.system.store;
  }

  /** Makes `name` the leader of the system group, and so the sequencer. */
  async moveSequencer(name: string): Promise<void> {
    const { leader = name } = this.cluster;
    if (leader !== name)
      await this.wait(this.services(leader).router.system.transferLeadership(this.services(name).memberId));
    await this.cluster.world.advance(1_000);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  until(what: string, holds: () => boolean): Promise<void> {
    return this.cluster.world.until(what, WAIT_MS, holds);
  }

  /** The simulated duration of each of `count` calls, in ms, sorted. */
  async latencies(count: number, call: () => Promise<unknown>): Promise<number[]> {
    const { world } = this.cluster;
    const all: number[] = [];
    for (let i = 0; i < count; i++) {
      const startMs = world.nowMs;
      await this.wait(call().then(() => all.push(world.nowMs - startMs)));
      await world.advance(37);
    }
    return all.sort((a, b) => a - b);
  }

  /** Closes the clients, and returns the invariant violations. */
  close(): string[] {
    this.cluster.closeClients();
    return this.cluster.failures;
  }
}
