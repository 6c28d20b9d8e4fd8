import { existsSync, readdirSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { afterEach, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { type EmbeddedCluster, startCluster } from '../../src/node/embedded.js';
import { sleep } from '../support/harness/wait.js';

const folders = (): string[] => readdirSync(tmpdir()).filter((name) => /^hexkeep-\w{6}$/.test(name));

let cluster: EmbeddedCluster | undefined;

afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

const sockets = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;

it('an idle client stops reconnecting to unreachable endpoints', async () => {
  cluster = await startCluster({ nodes: 1 });
  let attempts = 0;
  const refusing = createServer((socket) => {
    attempts++;
    socket.destroy();
  });
  await new Promise<void>((resolve) => refusing.listen(0, '127.0.0.1', resolve));
  const { port } = refusing.address() as AddressInfo;
  using client = new Client({ endpoints: [...cluster.endpoints, `127.0.0.1:${port}`], connectTimeoutMs: 2_000 });
  await client.kv.put('a', '1');
  await expect.poll(() => attempts, { timeout: 15_000 }).toBeGreaterThan(0);
  // A client that is still reconnecting tries every second.
  let before = -1;
  while (attempts !== before) {
    before = attempts;
    await sleep(3_000);
  }
  // The next request starts the attempts again.
  await client.kv.put('a', '1');
  await expect.poll(() => attempts, { timeout: 15_000 }).toBeGreaterThan(before);
  refusing.close();
});

describe('an embedded cluster', () => {
  it('leaves no connection that would keep the process alive', async () => {
    const before = sockets();
    await (await startCluster()).close();
    await expect.poll(sockets, { timeout: 3_000 }).toBeLessThanOrEqual(before);
  });

  it('serves requests, survives a node restart, and removes its files', async () => {
    const before = folders();
    cluster = await startCluster({ nodes: 3 });
    const [folder] = folders().filter((name) => !before.includes(name));
    expect(folder).toBeDefined();
    using client = new Client({ endpoints: cluster.endpoints });
    await client.kv.put('a', '1');
    await cluster.stop(0);
    await client.kv.put('a', '2');
    await cluster.start(0);
    using one = new Client({ endpoints: cluster.endpoints.slice(0, 1) });
    expect((await one.kv.get('a'))?.version).toBe(2);
    await cluster.close();
    expect(existsSync(`${tmpdir()}/${folder}`)).toBe(false);
  });

  it('supports a single node and partitions', async () => {
    cluster = await startCluster({ nodes: 1, partitions: 4 });
    using client = new Client({ endpoints: cluster.endpoints });
    const { revision } = await client.kv.put('a', '1');
    expect((await client.kv.put('b', '1')).revision).toBeGreaterThan(revision);
    await expect(cluster.stop(1)).rejects.toThrow('there is no node 1: the last one is 0');
  });

  it('closes completely even while a member restarts', async () => {
    const before = sockets();
    cluster = await startCluster();
    const [first] = cluster.endpoints;
    // The other members keep reconnecting to the stopped one, so some attempts are in flight when they close.
    for (const pauseMs of [0, 50, 200]) {
      await cluster.stop(0);
      await sleep(pauseMs);
      await cluster.start(0);
    }
    await cluster.stop(0);
    const again = expect(cluster.start(0)).rejects.toThrow('the node was stopped');
    await cluster.close();
    await again;
    await expect.poll(sockets, { timeout: 3_000 }).toBeLessThanOrEqual(before);
    await expect(cluster.start(0)).rejects.toThrow('the cluster is closed');
    await expect(fetch(`http://${first}/health`)).rejects.toThrow();
  });

  it('rejects invalid options', async () => {
    await expect(startCluster({ node: 3 } as object)).rejects.toThrow('node is not known: there are nodes');
    await expect(startCluster({ nodes: 0 })).rejects.toThrow('nodes is 0: give 1 or more');
  });
});

describe('the faults of an embedded cluster', () => {
  it('end a session, with or without telling its client', async () => {
    cluster = await startCluster({ nodes: 1 });
    using client = new Client({ endpoints: cluster.endpoints });
    const session = await client.lease.session(600);
    const lock = await client.lock.acquire('lock', session);
    await cluster.endSession(session.lease);
    expect([session.alive, await client.kv.get(lock.key)]).toEqual([true, undefined]);
    await cluster.endSession(session);
    expect([session.alive, lock.signal.aborted]).toEqual([false, true]);
    await expect(cluster.endSession(7 as never)).rejects.toThrow('give a session');
    await expect(cluster.changeLeader()).rejects.toThrow('needs two running nodes');
  });

  it('cut off one client, and lose only the chosen response', async () => {
    cluster = await startCluster({ nodes: 1 });
    const proxy = await cluster.proxy();
    using other = new Client({ endpoints: cluster.endpoints });
    for (const pipelining of [false, true]) {
      using client = new Client({ endpoints: proxy.endpoints, pipelining, retryWrites: false });
      const lost = proxy.loseResponse('rides/');
      await Promise.all([other.kv.put('rides/1', 'other'), client.kv.put('elsewhere', ''), client.kv.get('rides/1')]);
      await expect(client.kv.put('rides/1', 'lost')).rejects.toMatchObject({ retryable: false });
      await lost;
      expect(await client.kv.getText('rides/1')).toBe('lost');
    }
    using client = new Client({ endpoints: proxy.endpoints });
    await Promise.all([proxy.loseResponse('rides/1'), client.kv.deletePrefix('rides/')]);
    await Promise.all([proxy.loseResponse(), client.kv.put('once', '')]);
    proxy.disconnect();
    await expect(client.kv.get('once', { timeoutMs: 100 })).rejects.toThrow();
    expect((await other.kv.get('once'))?.version).toBe(1);
    proxy.reconnect();
    expect((await client.kv.get('once'))?.version).toBe(1);
    await cluster.close();
    await expect(cluster.proxy()).rejects.toThrow('the cluster is closed');
  });

  it.each([{}, { partitions: 2 }])('change the leader, also while a node is stopped: %j', async (options) => {
    cluster = await startCluster({ ...options, electionMs: 2_000 });
    using client = new Client({ endpoints: cluster.endpoints.slice(0, 1) });
    const leader = async (): Promise<bigint> => (await client.maintenance.status()).leader;
    for (const stops of [false, true, false]) {
      if (stops) await cluster.stop(2);
      await client.kv.put('a', '');
      const before = await leader();
      await cluster.changeLeader();
      await client.kv.put('a', '');
      expect([0n, before]).not.toContain(await leader());
    }
  });
});
