// A simulated cluster in several regions that are 80 ms apart, which records on whose disks marked values are written.

import type { Client } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import type { NodeServices } from '../../src/kv/node-services.js';
import { SimCluster } from './cluster.js';

export const ROUND_TRIP_MS = 80;
const WAIT_MS = 60_000;

/** Tests put values that begin with this text, and `writers` reports where they went. */
export const MARK = 'confidential';

export class RegionsScene {
  readonly cluster: SimCluster;
  readonly #writers = new Set<string>();

  /** `regions` has the region of each member, from n1 on. */
  private constructor(regions: readonly string[], config: Partial<NodeConfig>, seed: number) {
    this.cluster = new SimCluster(seed, regions.length, { partitions: 0, grows: true, ...config });
    for (const [i, region] of regions.entries()) this.locate(`n${i + 1}`, region);
    this.cluster.network.mangle = (from, to, frame) =>
      this.regionOf(from) === this.regionOf(to) ? undefined : [{ frame, lateMs: ROUND_TRIP_MS / 2 }];
  }

  static async start(regions: readonly string[], config: Partial<NodeConfig> = {}, seed = 1): Promise<RegionsScene> {
    const scene = new RegionsScene(regions, config, seed);
    await scene.cluster.startAll();
    await scene.until('the cluster has an incarnation', () => scene.store.memberTable.regions.size === regions.length);
    return scene;
  }

  /** Puts a machine in a region, and watches its disk. */
  locate(name: string, region: string): void {
    this.cluster.regions.set(name, region);
    this.cluster.machine(name).disk.onData = (_path, data) => {
      if (Buffer.from(data.buffer, data.byteOffset, data.length).includes(MARK)) this.#writers.add(name);
    };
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
