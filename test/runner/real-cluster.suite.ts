import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RealCluster } from '../../jepsen-lite/real/cluster.js';
import { namespacesAvailable } from '../../jepsen-lite/real/network/namespaces.js';
import { type Observed, Observer } from '../../jepsen-lite/real/observer.js';
import { runReal } from '../../jepsen-lite/real/run.js';
import { STILL_MS_MAX } from '../../jepsen-lite/real/standstill.js';
import { becomes } from '../../jepsen-lite/real/wait.js';
import { workload } from '../../jepsen-lite/workloads/operate.js';
import { grpcEnvironment } from '../../src/client/connection/grpc-environment.js';
import { Client } from '../../src/client/index.js';

const possible = await namespacesAvailable();
const kinds = possible.ok ? (['proxies', 'namespaces'] as const) : (['proxies'] as const);

const observed = (cluster: RealCluster): Observed => ({
  names: cluster.names,
  address: (name) => cluster.network.clientAddress(name),
  isRunning: (name) => cluster.isRunning(name),
  isPaused: (name) => cluster.isPaused(name),
});

/** A client that reaches one node through a machine's proxy. */
const through = (cluster: RealCluster, machine: string, node: string): Client =>
  new Client({
    endpoints: ['node:1'],
    callTimeoutMs: 700,
    environment: {
      ...grpcEnvironment,
      channel: (_, settings, onChange) =>
        grpcEnvironment.channel(`unix:${cluster.network.doors.path(machine, node)}`, settings, onChange),
    },
  });

describe.each(kinds)('a cluster on a network of %s', (network) => {
  let c: RealCluster;
  let o: Observer;

  beforeAll(async () => {
    const ended: string[] = [];
    c = await RealCluster.create({ network, onEnded: (name, how, last) => ended.push(`${name} ${how} ${last}`) });
    o = new Observer(observed(c), () => performance.now());
    await Promise.all(c.names.map((n) => c.start(n)));
    o.start();
    expect(await becomes(() => o.leader !== undefined, 20_000), ended.join('\n') + c.lastLines('n1')).toBe(true);
  }, 30_000);

  afterAll(async () => {
    await o.close();
    await c.close();
  });

  it('replaces an isolated leader, which rejoins after healing', async () => {
    const first = o.leader as string;
    const others = c.names.filter((n) => n !== first);
    for (const other of others) await c.network.faults.cut(first, other);
    expect(await becomes(() => others.includes(o.leader ?? ''), 10_000)).toBe(true);
    await expect(o.client(first).kv.get('x', { timeoutMs: 500 })).rejects.toThrow();
    await c.network.faults.heal();
    expect(await becomes(async () => (await o.client(first).kv.get('x')) === undefined, 15_000)).toBe(true);
  });

  it('cuts one direction only, and keeps the cuts of overlapping faults', async () => {
    const leader = o.leader as string;
    const other = c.names.find((n) => n !== leader) as string;
    const { faults } = c.network;
    const oneWay = await faults.cutOneWay(leader, other);
    const all = await faults.cut(leader, other);
    await all();
    // The follower receives no heartbeats but can still send. PreVote keeps it from deposing the leader.
    await expect(o.client(other).kv.get('x', { timeoutMs: 500 })).rejects.toThrow();
    await oneWay();
    expect(await becomes(async () => (await o.client(other).kv.get('x')) === undefined, 15_000)).toBe(true);
  });

  it('cuts clients off, all of them or those of one machine', async () => {
    const [near, far] = [through(c, 'near', 'n1'), through(c, 'far', 'n1')];
    try {
      expect(await becomes(async () => (await near.kv.get('x')) === undefined, 5_000)).toBe(true);
      await far.kv.get('x');
      const release = await c.network.faults.cutClients('n1');
      await expect(near.kv.get('x')).rejects.toThrow();
      await expect(far.kv.get('x')).rejects.toThrow();
      await o.client('n1').kv.get('x');
      await release();
      expect(await becomes(async () => (await near.kv.get('x')) === undefined, 15_000)).toBe(true);
      await c.network.doors.setCut('far', 'n1', true);
      await expect(far.kv.get('x')).rejects.toThrow();
      await near.kv.get('x');
    } finally {
      near.close();
      far.close();
    }
  });

  it('reports an unexpected node exit, and leaves nothing behind', async () => {
    const ended: string[] = [];
    const alone = await RealCluster.create({
      network,
      size: 1,
      flags: ['--heartbeat-interval=0'],
      onEnded: (name, how, lines) => ended.push(`${name}: ${how}: ${lines}`),
    });
    await alone.start('n1');
    expect(await becomes(() => ended.length > 0, 10_000)).toBe(true);
    expect(ended[0]).toMatch(/^n1: exit code 1: .*heartbeat/s);
    await alone.close();
    expect(existsSync(alone.folder)).toBe(false);
  });

  it('survives kill, pause and restart of nodes', async () => {
    await c.kill('n1');
    expect(c.isRunning('n1')).toBe(false);
    await c.start('n1');
    await c.pause('n2');
    expect(await becomes(() => o.changes.some((x) => x.node === 'n2' && x.role === 'frozen'), 3_000)).toBe(true);
    await c.resume('n2');
    expect(await becomes(async () => (await o.client('n1').kv.get('x')) === undefined, 15_000)).toBe(true);
    await c.restart('n3');
    expect(await becomes(async () => (await o.client('n3').kv.get('x')) === undefined, 15_000)).toBe(true);
    expect(o.changes.some((x) => x.node === 'n1' && x.role === 'down')).toBe(true);
  });
});

it('does not report a stuck cluster while a workload polls without recording operations', async () => {
  const waiting = workload('waiting', 'polls after the faults', 1, (world, [client]) => ({
    step: async () => {},
    async finish() {
      const endMs = world.nowMs() + STILL_MS_MAX * 1.2;
      for (; world.nowMs() < endMs; await world.sleep(500)) await client.kv.get('x');
    },
    check: () => [],
  }));
  const run = { clusterKind: 'processes', nodes: 1, network: 'proxies', seed: 1, seconds: 1, faults: [] } as const;
  const { failures, runMs } = await runReal({ ...run, workloads: [waiting] });
  expect(failures).toEqual([]);
  expect(runMs).toBeGreaterThan(STILL_MS_MAX);
}, 90_000);
