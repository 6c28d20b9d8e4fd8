// A majority of a simulated cluster restarts with its usual flags on empty disks. It may bootstrap a new cluster if it
// finds no peer, but the two histories must never mix, and the data of the other members must stay intact.

import type { Client } from '../../src/client/index.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import { settled, textOf } from '../workloads/operate.js';
import { shuffled } from './partitions.js';

/** Bounds of simulated time, in ms. */
const OBSERVE_MS = 6_000;
const WRITE_EVERY_MS = 100;
const REQUEST_MS = 1_000;
const TOTAL_MS = 120_000;
const KEYS = 8;
const PREFIX = 'history-';

/** What the members that keep their data do while the others restart. */
const SURVIVORS = ['keep running', 'restart later', 'are cut off at first'] as const;
type Survivors = (typeof SURVIVORS)[number];

class EmptiedMajority {
  readonly #cluster: SimCluster;
  readonly #emptied: readonly string[];
  readonly #survivors: readonly string[];
  /**
   * The members to be wiped that are stopped early, so their original data lacks the last writes. Together with the
   * members that keep their data they make a quorum.
   */
  readonly #stale: readonly string[];
  readonly #mode: Survivors;

  constructor(cluster: SimCluster, random: SimRandom) {
    const names = shuffled(cluster.names, random);
    const quorum = Math.floor(names.length / 2) + 1;
    const count = quorum + random.below(names.length - quorum);
    this.#cluster = cluster;
    this.#emptied = names.slice(0, count);
    this.#survivors = names.slice(count);
    this.#stale = this.#emptied.slice(0, quorum - this.#survivors.length);
    this.#mode = SURVIVORS[random.below(SURVIVORS.length)] as Survivors;
  }

  get what(): string {
    return `${this.#emptied.join(', ')}; the others ${this.#mode}`;
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    // If partitions have fewer replicas than there are members, their quorums differ from the one chosen here.
    const hasAllReplicas = cluster.names.every((name) =>
      cluster.node(name)?.services.router.inUse.every((g) => g.isHere),
    );
    if (hasAllReplicas) for (const name of this.#stale) cluster.crash(name);
    const client = this.#client(this.#survivors);
    for (let i = 0; i < KEYS; i++) await this.#retry(() => client.kv.put(`${PREFIX}old-${i}`, 'old'));
    const expected = await this.#retry(() => this.#read(client));
    client.close();
    await this.#restartEmptied();
    await this.#checkHistories();
    await this.#recover(hasAllReplicas ? this.#stale : this.#emptied, expected);
  }

  async #restartEmptied(): Promise<void> {
    const cluster = this.#cluster;
    cluster.emptiedMayServe = true;
    for (const name of this.#mode === 'restart later' ? cluster.names : this.#emptied) cluster.crash(name);
    for (const name of this.#emptied) {
      if (this.#mode === 'are cut off at first') for (const other of this.#survivors) cluster.network.cut(name, other);
      cluster.detachVolume(name);
      void cluster.start(name);
    }
    if (this.#mode !== 'keep running') await this.#write();
    cluster.network.healAll();
    for (const name of this.#survivors) void cluster.start(name);
    await this.#write();
  }

  /** Keeps writing to the emptied members, so that their log, if they have one, grows past that of the survivors. */
  async #write(): Promise<void> {
    const { world } = this.#cluster;
    const client = this.#client(this.#emptied);
    for (let i = 0, endMs = world.nowMs + OBSERVE_MS; world.nowMs < endMs; await sleep(world, WRITE_EVERY_MS)) {
      await client.kv.put(`${PREFIX}new-${i++}`, 'new', { timeoutMs: REQUEST_MS }).catch(() => {});
    }
    client.close();
  }

  async #checkHistories(): Promise<void> {
    for (const name of this.#cluster.names) {
      const client = this.#client([name]);
      const keys = await this.#read(client).catch(() => undefined);
      client.close();
      if (keys === undefined) continue;
      if (this.#survivors.includes(name)) throw new Error(`${name} serves a linearizable read without a quorum`);
      if (this.#mode === 'keep running') throw new Error(`${name} serves on an empty disk beside a member with data`);
      if (keys.includes('old')) throw new Error(`${name} serves keys of the old history on an emptied disk`);
    }
  }

  /**
   * Restarts the members that kept their data, plus `restored` on their original volumes, and checks that all return
   * the `expected` keys. If `restored` missed the last writes, those must come from the members that kept their data.
   */
  async #recover(restored: readonly string[], expected: string): Promise<void> {
    const cluster = this.#cluster;
    for (const name of cluster.names) cluster.crash(name);
    cluster.emptiedMayServe = false;
    for (const name of restored) cluster.reattachVolume(name);
    const names = [...this.#survivors, ...restored];
    for (const name of names) void cluster.start(name);
    for (const name of names) {
      const client = this.#client([name]);
      const keys = await this.#retry(() => this.#read(client));
      client.close();
      if (keys !== expected)
        throw new Error(`with the original volumes ${name} has ${keys.slice(0, 300)} instead of ${expected}`);
    }
  }

  #client(names: readonly string[]): Client {
    return this.#cluster.client('nemesis', { endpoints: names.map((name) => `${name}:2379`) });
  }

  async #read(client: Client): Promise<string> {
    const { kvs } = await client.kv.range(PREFIX, `${PREFIX}~`);
    return kvs.map(({ key, modRevision }) => `${textOf(key)}@${modRevision}`).join(' ');
  }

  #retry<T>(request: () => Promise<T>): Promise<T> {
    return settled({ sleep: (ms) => sleep(this.#cluster.world, ms) }, request);
  }
}

/** Runs the fault to completion, advancing the simulated world. Rejects if a check fails. */
export async function emptyMajority(
  cluster: SimCluster,
  random: SimRandom,
  onBegin: (what: string) => void,
): Promise<void> {
  // With fewer than three members, wiping a majority would leave no member with data.
  if (cluster.names.length < 3) return;
  const fault = new EmptiedMajority(cluster, random);
  onBegin(fault.what);
  await cluster.world.wait(fault.run(), TOTAL_MS).catch((error: Error) => {
    throw new Error(`emptied majority (${fault.what}): ${error.message}`);
  });
}
