// A simulated cluster whose members can each run another release, for the tests of old cluster versions.

import { expect } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { formatOf, readIdentity } from '../../../src/data-directory/member-identity.js';
import { OLDEST_CLUSTER_VERSION } from '../../../src/features.js';
import { startNode } from '../../../src/node/node.js';

export type Release = SimCluster['startNode'];

export const THIS_RELEASE: Release = startNode;
export const ROUTES: RegExp = /No data was changed\. .* to 0\.6\.0 one at a time, .* stop all members/;

const WAIT_MS = 60_000;

export class UpgradeScene {
  readonly cluster: SimCluster;
  readonly client: Client;
  /** The values of the acknowledged writes, by key. */
  readonly #written = new Map<string, string>();
  readonly #releases = new Map<string, Release>();

  constructor(size: number, config: Partial<NodeConfig> = {}, seed = 1) {
    this.cluster = new SimCluster(seed, size, { upgradeFinishAfterMs: Number.POSITIVE_INFINITY, ...config });
    this.cluster.startNode = (each, ...rest) => (this.#releases.get(each.name) ?? THIS_RELEASE)(each, ...rest);
    this.client = this.cluster.client('c', { retryWrites: true, callTimeoutMs: 20_000 });
  }

  wait<T>(work: Promise<T>): Promise<T> {
    return this.cluster.world.wait(work, WAIT_MS);
  }

  /** Starts stopped members, and does not wait for them. */
  launch(release: Release, ...names: string[]): void {
    for (const name of names) {
      this.#releases.set(name, release);
      void this.cluster.start(name);
    }
  }

  /** Resolves when the members serve, which none with this release may do at an old version. */
  async start(release: Release, ...names: string[]): Promise<void> {
    const { cluster } = this;
    this.launch(release, ...names);
    await cluster.world.until(`${names} serve`, WAIT_MS, () => {
      expect(cluster.failures).toEqual([]);
      const ready = names.filter((name) => cluster.isReady(name));
      if (release === THIS_RELEASE)
        for (const name of ready) expect(this.version(name)).toBeGreaterThanOrEqual(OLDEST_CLUSTER_VERSION);
      return ready.length === names.length;
    });
  }

  async stop(...names: string[]): Promise<void> {
    for (const name of names) {
      await this.wait(this.cluster.node(name)?.stop() ?? Promise.resolve());
      this.cluster.crash(name, false);
    }
  }

  /** Resolves to the error with which the next member exits. */
  async exit(): Promise<string | undefined> {
    await this.cluster.world.until('a member exits', WAIT_MS, () => this.cluster.failures.length > 0);
    return this.cluster.failures.shift();
  }

  /** Starts a stopped member with this release, which must exit, name both routes, and keep its format. */
  async expectRefused(name: string): Promise<void> {
    const before = await this.format(name);
    this.launch(THIS_RELEASE, name);
    expect([await this.exit(), await this.format(name)]).toEqual([expect.stringMatching(ROUTES), before]);
  }

  /** The cluster version that a running member has applied. */
  version(name: string): number | undefined {
    return this.cluster.node(name)?.services.router.system.store.clusterVersion;
  }

  async format(name: string): Promise<number> {
    return formatOf(await this.wait(readIdentity(`/${name}`, this.cluster.machine(name).runtime().disk)));
  }

  async write(count = 4, client: Client = this.client): Promise<void> {
    for (let i = 0; i < count; i++) {
      const [key, value] = [`k${this.#written.size}`, String(i).repeat(1 + 500 * i)];
      await this.wait(client.kv.put(key, value));
      this.#written.set(key, value);
    }
  }

  /** Checks that each of the members returns every acknowledged write. */
  async expectWrites(...names: string[]): Promise<void> {
    for (const name of names) {
      const { kvs } = await this.wait(this.cluster.client('c', { endpoints: [`${name}:2379`] }).kv.prefix('k'));
      expect(new Map(kvs.map(({ key, value }) => [String(key), String(value)]))).toEqual(this.#written);
    }
    expect(this.cluster.failures).toEqual([]);
  }
}
