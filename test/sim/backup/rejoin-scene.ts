// Two simulated clusters with a login and random writes, of which one is lost and rejoins.

import { expect } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { sourceAt } from '../../../jepsen-lite/sim/node-deps.js';
import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import { type StandbyPromoteRequestInit, StandbyService, type StandbyStatus } from '../../../proto/gen/standby.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { type Client, op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { startNode } from '../../../src/node/node.js';
import { type LostChanges, type Rejoined, type RejoinOptions, rejoin } from '../../../src/remote-cluster/rejoin.js';

const WAIT_MS = 300_000;
const KEYS = 60;

export interface Site {
  readonly cluster: SimCluster;
  readonly client: Client;
}

/** By key, everything else about it. */
type Keys = Record<string, string>;

const textOf = (bytes: Uint8Array): string => String(Buffer.from(bytes));
const summaryOf = ({ value, createRevision, modRevision, version, lease }: KeyValue): string =>
  [textOf(value), createRevision, modRevision, version, lease].join();

function withChanges(keys: Keys, events: LostChanges['events']): Keys {
  const result = { ...keys };
  for (const { type, kv = expect.fail() } of events) {
    if (type === EventType.PUT) result[textOf(kv.key)] = summaryOf(kv);
    else delete result[textOf(kv.key)];
  }
  return result;
}

export const urlsOf = ({ cluster }: Site): string[] => cluster.names.map((name) => `http://${name}:2379`);

export class RejoinScene {
  serving: Site;
  other: Site;
  /** What the last complete list with changes has stored. */
  saved: LostChanges[] = [];
  /** The keys in each complete snapshot. */
  readonly snapshots: Keys[] = [];
  readonly world: SimCluster['world'];
  readonly random: ReturnType<SimCluster['world']['randomOf']>;
  #writes = 0;

  constructor(seed: number, size: number, config: Partial<NodeConfig>) {
    const first = new SimCluster(seed, size, config);
    const second = new SimCluster(
      first,
      size,
      config.partitions === 1 ? config : { ...config, partitions: 0, grows: true },
    );
    second.startNode = (own, runtime, deps) =>
      startNode(own, runtime, { ...deps, standbyOf: sourceAt(first, runtime) });
    const siteOf = (cluster: SimCluster): Site => {
      cluster.credentials = { username: 'root', password: 'secret' };
      return {
        cluster,
        client: cluster.client(`client-${cluster.names[0]}`, { retryWrites: true, callTimeoutMs: 60_000 }),
      };
    };
    this.serving = siteOf(first);
    this.other = siteOf(second);
    this.world = first.world;
    this.random = first.world.randomOf('rejoin');
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.world.wait(promise, WAIT_MS);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T;
  }

  async start(): Promise<void> {
    const { users, roles } = this.serving.client;
    await this.serving.cluster.startAll();
    await this.wait(users.add('root', 'secret'));
    await this.wait(roles.add('root'));
    await this.wait(users.grantRole('root', 'root'));
    await this.wait(users.enable());
    await this.wait(this.write(40));
    await this.other.cluster.startAll();
    await this.expectEqual();
  }

  /** Changes keys, leases and roles at the serving site. */
  async write(count: number): Promise<void> {
    const { kv, lease, roles } = this.serving.client;
    for (let i = 0; i < count; i++) {
      const n = this.random.below(KEYS);
      const [key, value] = [`${n}/k`, `${this.#writes++}`.repeat(this.pick([1, 1, 1, 200]))];
      const revoke = async (): Promise<void> => {
        for (const id of (await lease.list()).slice(0, 1)) await lease.revoke(id);
      };
      await this.pick<() => Promise<unknown>>([
        () => kv.put(key, value),
        () =>
          kv
            .txn()
            .do(op.put(key, value), op.put(`${n + 1}/k`, value), op.delete(`${n + 2}/k`))
            .commit(),
        () => kv.delete(key),
        async () => kv.put(key, value, { lease: (await lease.grant(100_000)).id }),
        () => (n % 3 === 0 ? roles.add(`role-${this.#writes}`) : revoke()),
      ])();
    }
  }

  async compact(): Promise<void> {
    const { kv } = this.serving.client;
    await kv.compact((await kv.put('compacted', '')).revision);
  }

  crash({ cluster }: Site): void {
    for (const name of cluster.names) cluster.crash(name);
  }

  /** A restored cluster starts without the flag. */
  dropStandbyOf({ cluster }: Site): void {
    cluster.startNode = startNode;
  }

  async promote(request: StandbyPromoteRequestInit): Promise<void> {
    await this.wait(this.other.client.call(StandbyService.promote, request, 'read'));
    [this.serving, this.other] = [this.other, this.serving];
  }

  status(): Promise<StandbyStatus> {
    return this.wait(this.other.client.call(StandbyService.status, {}, 'read'));
  }

  async rejoin(
    { cluster } = this.other,
    afterSave = (): void => {},
    options: Partial<RejoinOptions> = {},
  ): Promise<Rejoined> {
    const connection = cluster.connection(`client-${cluster.names[0]}`);
    const save = async (changes: AsyncIterable<LostChanges>): Promise<void> => {
      const all: LostChanges[] = [];
      for await (const some of changes) all.push(some);
      if (all.length > 0) this.saved = all;
    };
    const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => {
      const events = [];
      for await (const block of new SnapshotReader('snapshot', file).blocks()) events.push(...block.events);
      // A key that moves between partitions is deleted in one of them, and put in the other.
      const arrivals = new Set(
        events.flatMap(({ type, kv, came }) => (type === EventType.PUT && came > 0 ? `${came} ${kv?.key}` : [])),
      );
      const changes = events.filter(
        ({ type, kv, came }) => type === EventType.PUT || !arrivals.has(`${came} ${kv?.key}`),
      );
      this.snapshots.push(withChanges({}, changes));
      afterSave();
    };
    return rejoin(connection, { save, saveSnapshot, ...options }).finally(() => connection.close());
  }

  async keysOf({ client }: Site): Promise<Keys> {
    const { kvs } = await this.wait(client.kv.prefix('', { serializable: client === this.other.client }));
    return Object.fromEntries(kvs.map((kv) => [textOf(kv.key), summaryOf(kv)]));
  }

  withSaved(keys: Keys): Keys {
    return withChanges(
      keys,
      this.saved.flatMap(({ events }) => events),
    );
  }

  async expectEqual(): Promise<void> {
    await this.world.advance(6_000);
    expect(await this.status()).toMatchObject({ state: 'following', problem: '' });
    expect(await this.keysOf(this.other)).toEqual(await this.keysOf(this.serving));
    expect([...this.serving.cluster.failures, ...this.other.cluster.failures]).toEqual([]);
  }

  /** Only a serving cluster shows its leases, so this switches over. */
  async expectEqualAfterSwitchover(): Promise<void> {
    await this.expectEqual();
    const before = await this.#served();
    await this.promote({ switchover: true, requireSwap: true });
    await this.expectEqual();
    expect(await this.#served()).toEqual(before);
  }

  async #served(): Promise<object> {
    const { lease, roles } = this.serving.client;
    const leases = new Map<bigint, unknown>();
    for (const id of await this.wait(lease.list()))
      leases.set(id, (await this.wait(lease.timeToLive(id, { keys: true })))?.keys.map(textOf));
    return { keys: await this.keysOf(this.serving), leases, roles: await this.wait(roles.list()) };
  }
}
