// The slow-request log names the stage that a fault delays.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { DiagnosticsService, SlowRequestsResponse } from '../../../proto/gen/diagnostics.js';
import { LockService } from '../../../proto/gen/v3lock.js';
import type { Client } from '../../../src/client/index.js';
import { op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import type { LogFields } from '../../../src/runtime/ports.js';

async function started(config: Partial<NodeConfig> = {}) {
  const lines: LogFields[] = [];
  const log = (_node: string, _level: string, message: string, fields: LogFields): void => {
    if (message.endsWith('took too long')) lines.push({ ...fields, message });
  };
  // A long election timeout keeps the leader in place during the faults.
  const cluster = new SimCluster(1, 3, { electionMs: 5_000, ...config }, { log });
  cluster.pipelining = true;
  await cluster.startAll(60_000);
  const { world } = cluster;
  const leader = cluster.leader as string;
  const followers = cluster.names.filter((name) => name !== leader) as [string, string];
  const clients = new Map<string, Client>();
  for (const name of cluster.names) {
    const client = cluster.client('app', { endpoints: [`${name}:2379`], callTimeoutMs: 4_000 });
    // The first request finds out that the server accepts pipelined requests.
    await world.wait(client.kv.put('first', ''), 5_000);
    clients.set(name, client);
  }
  await world.advance(500);
  /** Sends one request to a member, and returns the lines that it causes. */
  const logged = async (name: string, send: (client: Client) => Promise<unknown>): Promise<LogFields[]> => {
    lines.length = 0;
    await world.wait(
      send(clients.get(name) as Client).catch(() => {}),
      20_000,
    );
    await world.advance(200);
    return [...lines];
  };
  const leaderId = cluster.node(leader)?.services.memberId.toString(16);
  return { cluster, leader, followers, logged, leaderId };
}

const put = ({ kv }: Client): Promise<unknown> => kv.put('orders/1', 'value');
const get = ({ kv }: Client): Promise<unknown> => kv.get('orders/1');

describe('the slow-request log', () => {
  it('names the user, shows no password or value, and is closed to other users', async () => {
    const { cluster, leader, followers, logged } = await started();
    await logged(leader, async ({ users, roles }) => {
      for (const name of ['root', 'anna']) await users.add(name, 'secret-password');
      await roles.add('anna');
      await roles.grant('anna', 'readwrite', { prefix: 'orders/' });
      for (const name of ['root', 'anna']) await users.grantRole(name, name);
      await users.enable();
    });
    const as = (username: string): Client =>
      cluster.client(username, {
        endpoints: [`${leader}:2379`],
        credentials: { username, password: 'secret-password' },
        callTimeoutMs: 1_000,
      });
    const [root, anna] = [as('root'), as('anna')];
    await logged(leader, () => Promise.all([get(root), get(anna)]));
    for (const name of followers) cluster.crash(name);
    const lines = await logged(leader, () =>
      Promise.allSettled([anna.kv.put('orders/1', 'secret-value'), root.users.add('bob', 'secret-password')]),
    );
    expect(lines).toContainEqual(expect.objectContaining({ user: 'anna', key: 'orders/1' }));
    const report = await cluster.world.wait(root.call(DiagnosticsService.slowRequests, {}, 'read'), 20_000);
    expect(report.requests).toContainEqual(expect.objectContaining({ user: 'anna' }));
    expect(JSON.stringify(lines) + Buffer.from(SlowRequestsResponse.encode(report))).not.toContain('secret');
    const { doctor, report: memberReport, slowRequests, logs, profile } = DiagnosticsService;
    for (const method of [doctor, memberReport, slowRequests, logs, profile] as (typeof doctor)[])
      await expect(cluster.world.wait(anna.call(method, {}, 'read'), 20_000)).rejects.toThrow('permission denied');
  });

  it('is empty on a healthy cluster, also while a request waits for a lock', async () => {
    const { cluster, leader, followers, logged } = await started();
    expect([...(await logged(leader, put)), ...(await logged(followers[0], get))]).toEqual([]);
    const before = cluster.world.nowMs;
    const lines = await logged(leader, async (client) => {
      for (const ttl of [2, 60]) {
        const { id } = await client.lease.grant(ttl);
        await client.call(LockService.lock, { name: Buffer.from('lock'), lease: id }, 'write', { timeoutMs: 15_000 });
      }
    });
    expect(cluster.world.nowMs - before).toBeGreaterThan(2_000);
    expect(lines).toEqual([]);
  });

  it('blames the log sync if the disks are slow, for puts and for other writes', async () => {
    const { cluster, leader, followers, logged, leaderId } = await started();
    for (const name of cluster.names) cluster.machine(name).disk.slowness = 1_000;
    for (const name of [leader, followers[0]]) {
      const [line] = await logged(name, put);
      expect(line).toMatchObject({ method: '/etcdserverpb.KV/Put', key: 'orders/1', code: 'OK', leader: leaderId });
      expect(line).toMatchObject({ slowestStage: 'logSync', partition: 1, message: 'request took too long' });
      const sum = Object.values(line?.['stagesMs'] as Record<string, number>).reduce((a, b) => a + b);
      expect(sum).toBeCloseTo(line?.['tookMs'] as number, 1);
      await cluster.world.advance(5_000);
    }
    expect(await logged(leader, ({ lease }) => lease.grant(60))).toMatchObject([{ slowestStage: 'logSync' }]);
  });

  it("blames replication if only the other members' disks are slow", async () => {
    const { cluster, leader, followers, logged } = await started();
    for (const name of followers) cluster.machine(name).disk.slowness = 1_000;
    expect(await logged(leader, put)).toMatchObject([{ slowestStage: 'replicate' }]);
  });

  it("blames forwarding and the read index if a follower's link to the leader is slow", async () => {
    const { cluster, leader, followers, logged } = await started();
    cluster.network.slow(followers[0], leader, 3_000);
    expect(await logged(followers[0], put)).toMatchObject([{ slowestStage: 'forward' }]);
    const read = {
      slowestStage: 'readIndex',
      method: '/etcdserverpb.KV/Range',
      message: 'apply request took too long',
    };
    expect(await logged(followers[0], get)).toMatchObject([read]);
  });

  it('finds the waits of reads with several partitions', async () => {
    const { cluster, leader, followers, logged } = await started({ partitions: 2 });
    cluster.network.slow(followers[0], leader, 1_500);
    for (const read of [get, ({ kv }: Client) => kv.prefix('')]) {
      // A recent write makes a read query the sequencer before the partitions.
      await logged(leader, put);
      const [line] = await logged(followers[0], read);
      const { sequencer = 0, readIndex = 0 } = (line?.['stagesMs'] ?? {}) as Record<string, number>;
      expect(readIndex).toBeGreaterThan(0);
      expect(sequencer + readIndex).toBeCloseTo(line?.['tookMs'] as number, -1);
    }
  });

  it('names the stage in which a write was stuck when it timed out', async () => {
    const { cluster, leader, followers, logged } = await started();
    for (const name of followers) cluster.machine(name).freeze();
    expect(await logged(leader, put)).toMatchObject([
      { slowestStage: 'replicate', code: expect.not.stringMatching('OK') },
    ]);
  });

  it('blames the sequencer, or the transaction, with several partitions', async () => {
    const { cluster, leader, followers, logged } = await started({ partitions: 2 });
    const { router } = cluster.node(leader)?.services ?? expect.fail();
    const keys = Array.from({ length: 20 }, (_, i) => `${i}/key`);
    const across = ({ kv }: Client): Promise<unknown> =>
      kv
        .txn()
        .do(...keys.map((key) => op.put(key, '')))
        .commit();
    const other = cluster.node(followers[0])?.services.memberId ?? 0n;
    await cluster.world.wait(router.system.transferLeadership(other), 5_000);
    cluster.network.slow(followers[0], leader, 3_000);
    expect(await logged(leader, put)).toMatchObject([{ slowestStage: 'sequencer' }]);
    expect(await logged(leader, across)).toMatchObject([{ slowestStage: 'transaction', ranges: 20 }]);
  });
});
