// Real processes in three regions that are 80 ms apart. Proxies delay the traffic between members of different regions.
// Clients connect directly, and so count as being in the region of their endpoints.

import { ConnectProxies } from '../../jepsen-lite/real/network/connect-proxies.js';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { sleep } from '../support/harness/wait.js';

export const ROUND_TRIP_MS = 80;
/** The region of each member. */
const REGIONS = ['eu', 'eu', 'eu', 'us', 'ap'];

export class RegionalCluster implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly #proxies: ConnectProxies;
  readonly #clients: Client[] = [];

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    const isAt = (address: string) => (member: Member) => address === `127.0.0.1:${member.options.peerPort}`;
    this.#proxies = new ConnectProxies((address) => cluster.members.find(isAt(address))?.name);
  }

  static async start(): Promise<RegionalCluster> {
    const started = new RegionalCluster(await Cluster.create({ kind: 'hexkeep', size: REGIONS.length }));
    try {
      await started.#start();
      return started;
    } catch (error) {
      await started[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #start(): Promise<void> {
    const proxies = this.#proxies;
    for (const member of this.cluster.members) {
      await proxies.add(member.name);
      member.environment = { ...proxies.environment(member.name), ETCD_REGION: this.regionOf(member) };
      for (const other of this.cluster.members)
        if (this.regionOf(other) !== this.regionOf(member))
          await proxies.setDelay(member.name, other.name, ROUND_TRIP_MS / 2);
    }
    await this.cluster.startAll();
  }

  regionOf(member: Member): string {
    return REGIONS[this.cluster.members.indexOf(member)] as string;
  }

  endpointsIn(region: string): string[] {
    return this.cluster.members.filter((member) => this.regionOf(member) === region).map(({ endpoint }) => endpoint);
  }

  /** A client of the members in `region`, which is closed with the cluster. */
  client(region: string): Client {
    return this.#clientOf(this.endpointsIn(region));
  }

  #clientOf(endpoints: string[]): Client {
    const client = new Client({ endpoints });
    this.#clients.push(client);
    return client;
  }

  /** Moves the leader of the system group, and so the sequencer, to a member in `region`. */
  async moveSequencer(region: string): Promise<void> {
    const leader = await this.cluster.leader();
    if (this.regionOf(leader) === region) return;
    const { header } = await this.client(region).maintenance.status();
    await this.#clientOf([leader.endpoint]).maintenance.moveLeader(header?.memberId ?? 0n);
  }

  /** Cuts or restores the links between a region and all others. */
  async setCut(region: string, isCut: boolean): Promise<void> {
    const { members } = this.cluster;
    for (const from of members)
      for (const to of members)
        if ((this.regionOf(from) === region) !== (this.regionOf(to) === region))
          await this.#proxies.setCut(from.name, to.name, isCut);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.close();
    await this.cluster.close();
    await this.#proxies.close();
  }
}

/** The duration of each of `count` calls in ms, with `pauseMs` between them. */
export async function latenciesOf(count: number, pauseMs: number, call: () => Promise<unknown>): Promise<number[]> {
  const all: number[] = [];
  for (let i = 0; i < count; i++) {
    const startMs = performance.now();
    await call();
    all.push(performance.now() - startMs);
    await sleep(pauseMs);
  }
  return all;
}
