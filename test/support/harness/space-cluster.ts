// A simulated default cluster with small quotas, and what an operator does with it.

import { expect } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { ClusterService } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { limits } from '../../../src/limits.js';
import { countedBytes } from '../../../src/mvcc/eval/request-checks.js';

export const QUOTA_BYTES = 1_000_000;
export const PERCENT = Buffer.alloc(QUOTA_BYTES / 100);
const REPLACE_AFTER_MS = 3_000;
const WAIT_MS = 60_000;

export class SpaceCluster {
  readonly cluster: SimCluster;
  /** Settings of single members, from their next start on. */
  readonly settings = new Map<string, Partial<NodeConfig>>();
  readonly #clients = new Map<string, Client>();
  #keys = 0;

  constructor(size: number, config: Partial<NodeConfig> = {}, zones = 0) {
    const timing = { heartbeatMs: 250, electionMs: 1_500, replaceAfterMs: REPLACE_AFTER_MS };
    this.cluster = new SimCluster(1, size, {
      partitions: 0,
      grows: true,
      quotaBytes: QUOTA_BYTES,
      ...timing,
      ...config,
    });
    const { startNode } = this.cluster;
    this.cluster.startNode = (own, ...rest) => {
      const zone = zones === 0 ? '' : `z${Number(own.name.slice(1)) % zones}`;
      return startNode({ ...own, zone, ...this.settings.get(own.name) }, ...rest);
    };
  }

  async start(): Promise<this> {
    await this.cluster.startAll();
    await this.rest();
    return this;
  }

  close(): void {
    this.cluster.closeClients();
    expect(this.cluster.failures).toEqual([]);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  /** Long enough for a repair. */
  rest(): Promise<void> {
    return this.cluster.world.advance(REPLACE_AFTER_MS + 2 * limits.healthyAfterMs);
  }

  get running(): string[] {
    return this.cluster.names.filter((name) => this.cluster.serves(name));
  }

  services(name = this.running[0] ?? ''): NodeServices {
    return (this.cluster.node(name) ?? expect.fail(`${name} is down`)).services;
  }

  client(name = this.running[0] ?? ''): Client {
    return this.#clients.getOrInsertComputed(name, () =>
      this.cluster.client('c', { endpoints: [`${name}:2379`], callTimeoutMs: 20_000 }),
    );
  }

  /** Writes this many per cent of a quota, through all running members in turn. */
  async write(percent: number, pauseMs = 0, prefix = ''): Promise<void> {
    for (let i = 0; i < percent; i++) {
      const client = this.client(this.running[i % this.running.length]);
      await this.wait(client.kv.put(`${prefix}key${this.#keys++}/x`, PERCENT));
      await this.cluster.world.advance(pauseMs);
    }
  }

  /** In per cent of QUOTA_BYTES. */
  fill(name: string): number {
    return Math.round(countedBytes(this.services(name).router.groups) / PERCENT.length);
  }

  get fullest(): number {
    return Math.max(...this.running.map((name) => this.fill(name)));
  }

  /** The running members that vote in a partition. */
  holders(partition: number): string[] {
    const voters = this.cluster.confOf(partition)?.voters ?? [];
    return this.running.filter((name) => voters.includes(this.services(name).memberId));
  }

  /** The number of running voters of each partition with keys, ascending. */
  get replicas(): number[] {
    return this.services()
      .router.routes.view.owners.map((partition) => this.holders(partition).length)
      .sort();
  }

  prefixIn(partition: number): string {
    const prefixes = Array.from({ length: 100 }, (_, i) => `p${i}/`);
    return prefixes.find((prefix) => this.services().router.forKey(Buffer.from(prefix)).id === partition) ?? '';
  }

  async finding(name: string): Promise<string | undefined> {
    const { findings } = await this.wait(this.client().call(DiagnosticsService.doctor, {}, 'read'));
    const found = findings.find(({ check }) => check === name);
    return found && `${found.summary} ${found.cause} ${found.action}`;
  }

  async stop(...names: string[]): Promise<void> {
    for (const name of names) this.cluster.crash(name);
    await this.rest();
  }

  async add(name: string, isLearner = false): Promise<bigint> {
    const request = { peerURLs: [peerUrlOf(name)], isLearner };
    const id = (await this.wait(this.client().call(ClusterService.memberAdd, request, 'write'))).member?.ID ?? 0n;
    this.cluster.addNode(name, id);
    void this.cluster.start(name);
    await this.rest();
    expect(this.cluster.isReady(name)).toBe(true);
    return id;
  }

  async remove(name: string, ID = this.services(name).memberId): Promise<void> {
    this.cluster.forget(name);
    await this.wait(this.client().call(ClusterService.memberRemove, { ID }, 'write'));
    await this.rest();
  }
}
