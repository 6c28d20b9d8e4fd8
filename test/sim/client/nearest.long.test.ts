// A client in one region, with three of five members. The system group's leader is about 80 ms away.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type Client, op } from '../../../src/client/index.js';

const CALL_MS = 30_000;
/** The simulated network's mean round trip is 0.6 ms. */
const FAR_FACTOR = 133;
const TARGET_MS = 5;

class Scene {
  readonly cluster: SimCluster;
  /** The endpoints of unary attempts and of streams, in order. */
  readonly reads: string[] = [];
  readonly streams: string[] = [];
  near: string[] = [];
  far: string[] = [];
  key = '';
  lease = 0n;
  client!: Client;

  constructor(replicationFactor = 5) {
    this.cluster = new SimCluster(1, 5, { partitions: 4, replicationFactor, gatherLeaders: false });
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  routerOf(name: string) {
    return this.cluster.node(name)!.services.router;
  }

  async start(): Promise<this> {
    const { cluster } = this;
    await cluster.startAll();
    await cluster.world.advance(20_000);
    const others = cluster.names.filter((name) => name !== cluster.leader);
    const leader = others.find((name) => this.routerOf(name).groups.some((group) => group.leadership.isLeader))!;
    const router = this.routerOf(leader);
    const numbers = Array.from({ length: 50 }, (_, i) => i + 1);
    this.key = numbers.map((i) => `k${i}`).find((key) => router.forKey(Buffer.from(key)).leadership.isLeader)!;
    this.lease = numbers.map(BigInt).find((id) => router.forLease(id).leadership.isLeader)!;
    this.near = [leader, ...others.filter((name) => name !== leader).slice(0, 2)];
    this.far = cluster.names.filter((name) => !this.near.includes(name));
    for (const near of [...this.near, 'c']) for (const far of this.far) this.separate(near, far);
    const { environment } = cluster.connectionOptions('c');
    this.client = cluster.client('c', {
      routing: true,
      nearest: true,
      onAttempt: ({ method, endpoint }) => void (method.endsWith('/Range') && this.reads.push(endpoint.slice(0, 2))),
      environment: {
        ...environment!,
        channel: (address, ...rest) => {
          const channel = environment!.channel(address, ...rest);
          const open = channel.stream.bind(channel);
          channel.stream = (...call) => {
            this.streams.push(address.slice(0, 2));
            return open(...call);
          };
          return channel;
        },
      },
    });
    await this.wait(this.client.kv.put(this.key, 'first'));
    await cluster.world.advance(2_000);
    return this;
  }

  separate(a: string, b: string): void {
    this.cluster.network.slow(a, b, FAR_FACTOR);
    this.cluster.network.slow(b, a, FAR_FACTOR);
  }

  /** Lets the client learn the round-trip times and the replicas. */
  async warmUp(): Promise<void> {
    await this.wait(this.client.kv.get(this.key, { serializable: true }));
    await this.cluster.world.advance(500);
    this.reads.length = 0;
  }

  /** The longest of twelve calls that are too far apart for a member to keep its replica fresh. */
  async slowestMs(call: () => Promise<unknown>): Promise<number> {
    const { nowMs } = this.cluster.connectionOptions('c').environment!;
    let slowestMs = 0;
    for (let i = 0; i < 12; i++) {
      const startMs = nowMs();
      slowestMs = Math.max(slowestMs, await this.wait(call().then(() => nowMs() - startMs)));
      await this.cluster.world.advance(300);
    }
    return slowestMs;
  }
}

it('stale reads and keep-alives stay in the region, and are spread over its members', async () => {
  const scene = await new Scene().start();
  const { client, key, lease } = scene;
  await scene.wait(client.lease.grant(600, { id: lease }));
  await scene.warmUp();
  // The leader finds its fastest quorum within three rounds.
  for (let i = 0; i < 3; i++) await scene.wait(client.kv.get(key));
  // If one of these rounds was slow, the client has probed all followers. That concerns only linearizable reads.
  scene.reads.length = 0;
  const bounded = { maxStalenessMs: 200 };
  expect(await scene.slowestMs(() => client.kv.get(key, { serializable: true }))).toBeLessThan(TARGET_MS);
  expect(await scene.slowestMs(() => client.kv.get(key, bounded))).toBeLessThan(TARGET_MS);
  expect(await scene.slowestMs(() => client.kv.txn().do(op.get(key)).commit(bounded))).toBeLessThan(TARGET_MS);
  expect(await scene.slowestMs(() => client.lease.keepAliveOnce(lease))).toBeLessThan(TARGET_MS);
  expect(new Set(scene.reads)).toEqual(new Set(scene.near));
  expect(await scene.slowestMs(() => client.kv.get(key))).toBeGreaterThan(40);
});

it('a read prefers a member with a replica', async () => {
  const scene = await new Scene(3).start();
  await scene.warmUp();
  for (let i = 0; i < 12; i++) {
    const key = `k${i}`;
    await scene.wait(scene.client.kv.get(key, { serializable: true }));
    const holders = scene.near.filter((name) => scene.routerOf(name).forKey(Buffer.from(key)).isHere);
    expect(holders).toContain(scene.reads.at(-1));
  }
});

it('a watch and reads leave near members that are cut off from the cluster', async () => {
  const scene = await new Scene().start();
  const { cluster, client, key } = scene;
  const [alone, ...others] = scene.near as [string, ...string[]];
  for (const name of others) scene.separate('c', name);
  const watcher = client.watch.key(key);
  await scene.wait(watcher.ready);
  expect(scene.streams).toEqual([alone]);
  for (const name of cluster.names) if (name !== alone) cluster.network.cut(alone, name);
  await cluster.world.advance(8_000);
  await scene.wait(cluster.client('w', { endpoints: [`${others[0]}:2379`] }).kv.put(key, 'second'));
  const { value } = await scene.wait(watcher[Symbol.asyncIterator]().next());
  expect(String(value.events[0].kv.value)).toBe('second');
  expect(String((await scene.wait(client.kv.get(key, { maxStalenessMs: 1 })))?.value)).toBe('second');
  // It would respond to probes faster than the others, and is still not chosen again.
  await cluster.world.advance(30_000);
  await scene.warmUp();
  await scene.slowestMs(() => client.kv.get(key, { serializable: true }));
  expect(scene.reads).not.toContain(alone);
});

it("a session's keep-alives return to the region after its members were unreachable", async () => {
  const scene = await new Scene().start();
  const { cluster, client } = scene;
  const session = await scene.wait(client.lease.session(30));
  await cluster.world.advance(11_000);
  expect(scene.near).toContain(scene.streams.at(-1));
  for (const name of scene.near) cluster.network.cut('c', name);
  await cluster.world.advance(25_000);
  expect(scene.far).toContain(scene.streams.at(-1));
  for (const name of scene.near) cluster.network.heal('c', name);
  await cluster.world.advance(45_000);
  expect(scene.near).toContain(scene.streams.at(-1));
  expect(session.signal.aborted).toBe(false);
});
