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
  await expect.poll(() => attempts).toBeGreaterThan(0);
  // A client that is still reconnecting tries every second.
  let before = -1;
  while (attempts !== before) {
    before = attempts;
    await sleep(3_000);
  }
  // The next request starts the attempts again.
  await client.kv.put('a', '1');
  await expect.poll(() => attempts).toBeGreaterThan(before);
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
