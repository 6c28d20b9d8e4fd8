// Two simulated clusters on one network: a source (n1 to n3) and its standby (s1 to s3).

import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { simListener } from '../../../jepsen-lite/sim/listener.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { type StandbyPromoteRequestInit, StandbyService } from '../../../proto/gen/standby.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import type { SourceControl } from '../../../src/backup/standby/source-control.js';
import type { Client, ConnectionOptions } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { type Node, startNode } from '../../../src/node/node.js';
import { createNodeConfig } from '../../../src/node/node-config.js';
import { remoteSource } from '../../../src/remote-cluster/remote-source.js';
import { sourceControl } from '../../../src/remote-cluster/source-control.js';

const WAIT_MS = 120_000;
const ALL = Buffer.of(0);
export const STANDBYS = ['s1', 's2', 's3'];
export const AUTO: Partial<NodeConfig> = { partitions: 0 };

export class StandbyScene {
  readonly source: SimCluster;
  readonly nodes = new Map<string, Node>();
  /** Why members of the standby have stopped by themselves. */
  readonly failures: string[] = [];
  readonly writer: Client;
  readonly reader: Client;
  /** Whether members that start from now on have --standby-of. */
  hasFlag = true;
  sourceOptions: Partial<ConnectionOptions> = {};
  /** Lets a test interfere with what the standby reads. */
  wrap = (source: ChangeSource): ChangeSource => source;
  wrapControl = (control: SourceControl): SourceControl => control;
  readonly #config: Partial<NodeConfig>;

  constructor(seed: number, config = AUTO, sourceConfig: Partial<NodeConfig> = { partitions: 0, grows: true }) {
    this.source = new SimCluster(seed, 3, sourceConfig);
    this.#config = config;
    this.writer = this.source.client('writer', { retryWrites: true, callTimeoutMs: 20_000 });
    this.reader = this.standbyClient();
  }

  standbyClient(options: Partial<ConnectionOptions> = {}): Client {
    const endpoints = STANDBYS.map((name) => `${name}:2379`);
    return this.source.client('reader', { endpoints, callTimeoutMs: 60_000, ...options });
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.source.world.wait(promise, WAIT_MS);
  }

  async start(name: string): Promise<void> {
    const runtime = this.source.machine(name).runtime();
    const config = createNodeConfig({
      name,
      dataDir: `/${name}`,
      listenClientUrls: [`http://${name}:2379`],
      listenPeerUrls: [peerUrlOf(name)],
      initialCluster: STANDBYS.map((n) => ({ name: n, peerUrls: [peerUrlOf(n)] })),
      ...this.#config,
    });
    const open = async () => this.wrap(remoteSource(this.source.connectionOptions(name, this.sourceOptions)));
    const control = async (id: bigint) =>
      this.wrapControl(sourceControl(this.source.connectionOptions(name, this.sourceOptions), id));
    const standbyOf = this.hasFlag ? { urls: [], open, control } : undefined;
    const deps = { createFront: simListener(runtime), processMetrics: false, standbyOf };
    const node = await this.wait(startNode(config, runtime, deps));
    this.nodes.set(name, node);
    void node.stopped.then((reason) => reason && this.failures.push(reason.message));
  }

  async startAll(): Promise<void> {
    for (const name of STANDBYS) await this.start(name);
    await this.wait(Promise.all([...this.nodes.values()].map(({ ready }) => ready)));
  }

  crash(...names: string[]): void {
    for (const name of names) {
      this.nodes.delete(name);
      this.source.machine(name).crash(true);
    }
  }

  async put(key: string, lease = 0n, client = this.writer): Promise<number> {
    const request = { key: Buffer.from(key), value: Buffer.from(`${this.source.world.nowMs}`), lease };
    return (await this.wait(client.call(KVService.put, request, 'once'))).header?.revision ?? 0;
  }

  async keysAt(client: Client, revision = 0) {
    const { kvs } = await this.wait(client.call(KVService.range, { key: ALL, rangeEnd: ALL, revision }, 'read'));
    return kvs.map((kv) => ({ ...kv, key: String(Buffer.from(kv.key)), value: String(Buffer.from(kv.value)) }));
  }

  status(client = this.reader) {
    return this.wait(client.call(StandbyService.status, {}, 'read'));
  }

  promote(request: StandbyPromoteRequestInit = {}, client = this.reader) {
    return this.wait(client.call(StandbyService.promote, { quietMs: 2_000, ...request }, 'read'));
  }

  /** Resolves when every running member of the standby has finished the first load and reached `revision`. */
  async reaches(revision: number): Promise<void> {
    const has = ({ services: { router } }: Node): boolean =>
      (!router.groups[0]?.isHere || router.groups[0].store.revision >= revision) &&
      router.system.store.standby.phase > 1;
    await this.source.world.until('the standby catches up', WAIT_MS, () => [...this.nodes.values()].every(has));
  }
}
