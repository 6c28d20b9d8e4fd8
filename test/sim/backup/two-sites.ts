// Two simulated clusters that can each be the standby of the other.

import { expect } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { Scene } from '../../../jepsen-lite/search/library/scene.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { sourceAt } from '../../../jepsen-lite/sim/node-deps.js';
import { type StandbyPromoteRequestInit, StandbyService, type SwitchoverStep } from '../../../proto/gen/standby.js';
import type { StandbySource } from '../../../src/backup/standby/follower.js';
import type { SourceControl } from '../../../src/backup/standby/source-control.js';
import { type Client, RegionalClient } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { startNode } from '../../../src/node/node.js';

export const FORCE = { force: true, bumpRevision: 1_000_000_000, markCompacted: true };

export const clientUrlsOf = ({ names }: SimCluster): string[] => names.map((name) => `http://${name}:2379`);
export const operatorOf = (cluster: SimCluster): Client => cluster.client('operator', { callTimeoutMs: 60_000 });
export const statusOf = (cluster: SimCluster) => operatorOf(cluster).call(StandbyService.status, {}, 'read');
export const promote = (cluster: SimCluster, request: StandbyPromoteRequestInit = { switchover: true }) =>
  operatorOf(cluster).call(StandbyService.promote, request, 'read');

export class TwoSites extends Scene {
  readonly other = new SimCluster(this.cluster, 1);
  /** Further clusters, which are checked and closed with the two. */
  readonly thirds: SimCluster[] = [];
  readonly regionalClients: RegionalClient[] = [];
  readonly standbyProblems: string[] = [];
  /** Lets a test interfere with the requests between the clusters. */
  around = <T>(_step: SwitchoverStep | undefined, send: () => Promise<T>): Promise<T> => send();

  #intercepted(source: StandbySource): StandbySource {
    const control = async (clusterId: bigint): Promise<SourceControl> => {
      const plain = (await source.control?.(clusterId)) as Required<SourceControl>;
      return {
        ...plain,
        exchange: (request, signal) => this.around(request.step, () => plain.exchange(request, signal)),
      };
    };
    return { ...source, control };
  }

  /** Applies to the members that start from now on. */
  setFlags(cluster: SimCluster, source?: SimCluster): void {
    cluster.startNode = (config, runtime, deps) =>
      startNode(config, runtime, {
        ...deps,
        standbyOf: source && this.#intercepted(sourceAt(source, runtime, clientUrlsOf(source))),
        counterpartAt: (urls) => this.#intercepted(sourceAt(cluster, runtime, urls)),
      });
  }

  powerOff(cluster: SimCluster): void {
    for (const name of cluster.names) cluster.crash(name);
  }

  async powerOn(cluster: SimCluster): Promise<void> {
    for (const name of cluster.names) void cluster.start(name);
    await this.until(() => cluster.names.every((name) => cluster.isReady(name)));
  }

  separate(): void {
    for (const one of this.cluster.names) for (const other of this.other.names) this.cluster.network.cut(one, other);
  }

  empty(cluster: SimCluster): void {
    this.powerOff(cluster);
    for (const name of cluster.names)
      cluster.machine(name).disk.restore(new SimDisk(cluster.world, (fn) => fn(), 'empty').snapshot());
  }

  /** Empties `cluster`, and starts it with --standby-of. */
  async startStandby(cluster: SimCluster, source: SimCluster): Promise<void> {
    this.empty(cluster);
    this.setFlags(cluster, source);
    await this.powerOn(cluster);
    await this.becomes(cluster, 'following');
  }

  async becomes(cluster: SimCluster, state: string): Promise<void> {
    const operator = operatorOf(cluster);
    await this.until(async () => (await operator.call(StandbyService.status, {}, 'read')).state === state);
  }

  regional(source: SimCluster = this.cluster): RegionalClient {
    const options = source.connectionOptions('app', {
      retryWrites: true,
      callTimeoutMs: 20_000,
    });
    const eu = { ...options, standby: this.other.connectionOptions('app').endpoints, prefixes: ['eu/'] };
    const onStandbyProblem = ({ message }: Error): void => void this.standbyProblems.push(message);
    const client = new RegionalClient({ local: 'eu', regions: { eu }, onStandbyProblem });
    this.regionalClients.push(client);
    return client;
  }
}

export async function withStandby(
  test: (scene: TwoSites, source: SimCluster, standby: SimCluster) => Promise<void>,
  config: Partial<NodeConfig> = { partitions: 1 },
  size = 1,
): Promise<void> {
  const source = new SimCluster(1, size, config);
  source.world.epochMs = Date.UTC(2027, 0);
  const scene = new TwoSites(source, true);
  const standby = scene.other;
  standby.reconfigure(config.partitions === 1 ? { partitions: 1 } : { partitions: 0, grows: true });
  scene.setFlags(source);
  await source.startAll();
  try {
    await source.world.wait(scene.startStandby(standby, source), 60_000);
    await source.world.wait(test(scene, source, standby), 120_000);
  } finally {
    for (const client of scene.regionalClients) client.close();
    for (const cluster of [source, standby, ...scene.thirds]) cluster.closeClients();
  }
  expect([source, standby, ...scene.thirds].flatMap(({ failures }) => failures)).toEqual([]);
}
