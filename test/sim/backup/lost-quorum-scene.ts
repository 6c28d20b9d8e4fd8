// A small simulated cluster with data, for the tests of recovery from a lost quorum.

import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type Client, op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';

export const CALL_MS = 60_000;
export const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}`);

export class Scene {
  readonly config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
  readonly cluster: SimCluster;
  readonly client: Client;

  constructor(seed: number, layout: Partial<NodeConfig>, size = 3) {
    this.config = { ...layout, replicationFactor: 3 };
    this.cluster = new SimCluster(seed, size, this.config);
    this.client = this.cluster.client('c', { endpoints: ['n1:2379'], callTimeoutMs: 20_000 });
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  /** Sets all keys in one transaction. */
  write(value: string): Promise<unknown> {
    const puts = KEYS.map((key) => op.put(key, value, { lease: 7n }));
    return this.client.kv
      .txn()
      .do(...puts)
      .commit();
  }

  async fill(): Promise<this> {
    await this.cluster.startAll(CALL_MS);
    await this.wait(this.client.lease.grant(600, { id: 7n }));
    await this.wait(this.write('first'));
    await this.cluster.world.advance(500);
    return this;
  }

  async keys() {
    return (await this.wait(this.client.kv.prefix('k'))).kvs;
  }

  crashAll(): void {
    for (const name of this.cluster.names) this.cluster.crash(name);
  }

  async start(name: string, forceNewCluster: boolean): Promise<void> {
    this.config.forceNewCluster = forceNewCluster;
    await this.wait(this.cluster.start(name));
    await this.cluster.world.advance(5_000);
  }

  get members() {
    return this.cluster.node('n1')?.services.router.system.store.memberTable;
  }
}
