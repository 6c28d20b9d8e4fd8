// Random writes, faults and moves. Whenever a defragmentation succeeds, the member's disk must have nothing that the last
// compaction has removed.

import { afterEach, expect, it } from 'vitest';
import { RoutingService } from '../../../proto/gen/hexkeep.js';
import { op } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';
import { seeds } from '../../support/seeds.js';
import { ENCRYPTED, ErasureScene, WAIT_MS } from './erasure-scene.js';

const ROUNDS = 2;
const WRITES = 50;
const PREFIXES = ['a/', 'b/', 'c/', 'd/'];

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

class Run {
  readonly #scene: ErasureScene;
  /** The names and values of acknowledged writes. A name is never used again after its deletion. */
  readonly #written = new Set<string>();
  /** Those of failed writes, which may still take effect. */
  readonly #doubtful = new Set<string>();
  #keys: string[] = [];
  erased: string[] = [];

  constructor(scene: ErasureScene) {
    this.#scene = scene;
  }

  #pick<T>(all: readonly T[]): T {
    return all[this.#scene.random.below(all.length)] as T;
  }

  /** Some new keys extend another one, so that the bounds between keys contain whole secrets. */
  #key(): string {
    const { random } = this.#scene;
    if (this.#keys.length > 0 && random.below(3) === 0) return this.#pick(this.#keys);
    const stem = this.#keys.length > 0 && random.below(2) === 0 ? this.#pick(this.#keys) : this.#pick(PREFIXES);
    this.#keys.push(`${stem}${this.#scene.secret()}/`);
    return this.#keys.at(-1) as string;
  }

  /** Most writes have an idempotency key of their own, so that their responses stay stored. */
  async write(): Promise<void> {
    const scene = this.#scene;
    const { random } = scene;
    const { kv, lease } = scene.client;
    const [key, other, value] = [this.#key(), this.#key(), scene.secret()];
    const padded = value.padEnd(this.#pick([0, 0, 700]), '.');
    const options = random.below(4) === 0 ? {} : { idempotencyKey: scene.secret() };
    const forget = (prefix: string): void => {
      this.#keys = this.#keys.filter((one) => !one.startsWith(prefix));
    };
    const put = () => kv.put(key, padded, { prevKv: true, ...options });
    const writes = [
      put,
      put,
      put,
      () =>
        kv
          .txn()
          .do(op.get(other), op.put(key, padded), op.put(`${this.#pick(PREFIXES)}txn`, value))
          .commit(options),
      () => {
        forget(key);
        return kv.deletePrefix(key, { prevKv: true, ...options });
      },
      async () => {
        forget(key);
        const { id } = await lease.grant(60);
        await kv.put(key, padded, { lease: id });
        await lease.revoke(id);
      },
    ];
    const isDone = await this.#pick<() => Promise<unknown>>(writes)().then(
      () => true,
      () => false,
    );
    const names = (isDone ? [key] : [key, other]).flatMap((name) => name.split('/').slice(1, -1));
    for (const secret of [value, ...names]) (isDone ? this.#written : this.#doubtful).add(secret);
  }

  /** Compacts. Keys that were only named, and keys that are deleted now, are not used afterwards. */
  async compact(): Promise<void> {
    const { kv } = this.#scene.client;
    const revision = await this.#scene.compact();
    const { kvs } = await kv.range('a', 'e', { revision });
    const live = kvs.map(({ key, value }) => `${key} ${value}`).join();
    this.#keys = this.#keys.filter((name) => kvs.some(({ key }) => `${key}` === name));
    this.erased = [...this.#written.difference(this.#doubtful)].filter((secret) => !live.includes(secret));
  }

  async fault(): Promise<void> {
    const scene = this.#scene;
    const { cluster, random } = scene;
    const name = this.#pick(cluster.names);
    const faults: (() => Promise<unknown>)[] = [
      async () => {
        cluster.crash(name, random.below(2) === 0);
        await scene.sleep(random.below(2_500));
        await cluster.start(name);
      },
      async () => {
        const { disk } = cluster.machine(name);
        disk.syncDelayMs = random.below(200);
        await scene.sleep(random.below(1_000));
        disk.syncDelayMs = 0;
      },
      async () => {
        const view = await this.#pick(scene.services(name).router.groups).store.frozen();
        await scene.sleep(random.below(4_000));
        await view.close();
      },
      async () => {
        const { router, placement } = scene.services(name);
        const partition = this.#pick(router.groups).id;
        const voters = cluster.confOf(partition)?.voters ?? [];
        const toMember = [...router.system.store.memberTable.members.keys()].find((id) => !voters.includes(id));
        await placement.move({ partition, fromMember: this.#pick(voters), toMember: toMember ?? 0n });
      },
      () =>
        scene.client.call(
          RoutingService.add,
          { rule: { prefix: Buffer.from(this.#pick(PREFIXES)), segments: 1 } },
          'write',
        ),
    ];
    // A member that is down, or a move that is under way, refuses a fault.
    await this.#pick(faults)().catch(() => {});
  }

  /** Resolves to whether the defragmentation has succeeded. */
  async defragment(name: string): Promise<boolean> {
    const scene = this.#scene;
    const isDone = await scene.defragment(name).then(
      () => true,
      () => false,
    );
    if (isDone) expect(scene.found(name, this.erased), `the disk of ${name}`).toEqual([]);
    return isDone;
  }

  async writeMany(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.write();
  }
}

it.each(seeds(12))('a defragmentation that succeeds leaves no compacted data, seed %i', async (seed) => {
  const massDeletionKeys = seed % 2 === 0 ? 1 : usual.massDeletionKeys;
  Object.assign(limits, { bucketKeysMax: 4, encryptedPageBytes: 400, massDeletionKeys });
  const config = { partitions: seed % 4 === 0 ? 1 : 3, replicationFactor: 3, ...(seed % 3 === 2 && ENCRYPTED) };
  const scene = await ErasureScene.start(seed, 4, config);
  const { cluster, world, random } = scene;
  const run = new Run(scene);
  const heal = async (): Promise<void> => {
    await cluster.startAll(WAIT_MS);
    await world.until('the replicas are in place', WAIT_MS, () => cluster.isPlaced);
  };
  for (let round = 0; round < ROUNDS; round++) {
    await scene.wait(Promise.all([run.writeMany(WRITES), scene.sleep(random.below(300)).then(() => run.fault())]));
    await heal();
    await scene.wait(run.compact());
    expect(run.erased).not.toEqual([]);
    const defragmented = cluster.names.map((name) => scene.sleep(random.below(100)).then(() => run.defragment(name)));
    const fault = scene.sleep(random.below(100)).then(() => run.fault());
    await scene.wait(Promise.all([...defragmented, fault, run.writeMany(WRITES / 5)]));
    await heal();
    for (const name of cluster.names) {
      let attempts = 0;
      while (!(await scene.wait(run.defragment(name)))) expect(++attempts, `attempts at ${name}`).toBeLessThan(10);
    }
  }
  expect([cluster.failures, cluster.corruptMember]).toEqual([[], undefined]);
});
