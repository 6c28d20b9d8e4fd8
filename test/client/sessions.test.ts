// Sessions that end with their connection, and leases below a second, over real sockets.
// Needs: etcd

import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Client, type Session } from '../../src/client/index.js';
import { Cluster } from '../harness/cluster.js';
import type { Member } from '../harness/member.js';
import { sleep } from '../harness/wait.js';

/** Between a client and a member: what it cuts, both ends notice; what it holds up, neither. */
class Line {
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;

  static async to(endpoint: string): Promise<Line> {
    const line = new Line(endpoint);
    await new Promise<void>((resolve) => line.#server.listen(0, '127.0.0.1', resolve));
    return line;
  }

  private constructor(endpoint: string) {
    const [host, port] = endpoint.split(':');
    this.#server = createServer((near) => {
      const far = connect(Number(port), host);
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        this.#sockets.add(from);
        from.on('data', (chunk) => to.write(chunk));
        from.on('error', () => {});
        from.on('close', () => {
          this.#sockets.delete(from);
          to.destroy();
        });
      }
    });
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.#server.address() as { port: number }).port}`;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  holdUp(): void {
    for (const socket of this.#sockets) socket.pause();
  }

  close(): void {
    this.#server.close();
    this.cut();
  }
}

let cluster: Cluster;
let observer: Client;
const open: { close(): void }[] = [];

beforeAll(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', flags: ['--partitions=8'] });
  observer = new Client({ endpoints: cluster.endpoints });
}, 60_000);
afterEach(() => {
  for (const one of open.splice(0)) one.close();
});
afterAll(async () => {
  observer.close();
  await cluster.close();
});

async function holder(members: number): Promise<{ client: Client; lines: Line[] }> {
  const lines = await Promise.all(cluster.endpoints.slice(0, members).map((endpoint) => Line.to(endpoint)));
  const client = new Client({ endpoints: lines.map(({ endpoint }) => endpoint) });
  open.push(client, ...lines);
  return { client, lines };
}

async function hold(client: Client, key: string, ttlSeconds: number, graceMs?: number): Promise<Session> {
  const session = await client.lease.session(ttlSeconds, graceMs === undefined ? {} : { graceMs });
  await client.kv.put(key, 'held', { lease: session.lease });
  return session;
}

/** How long it takes from now until the key is gone, ms. */
async function untilGone(key: string): Promise<number> {
  const begin = performance.now();
  while ((await observer.kv.get(key)) !== undefined) await sleep(5);
  return performance.now() - begin;
}

describe('a session that ends with its connection', () => {
  it('are taken over with parts of seconds', async () => {
    const { client } = await holder(1);
    const { id } = await observer.lease.grant(60);
    await observer.lease.revoke(id);
    await expect(client.lease.session(1.9, { lease: id })).rejects.toThrow('requested lease not found');
    const first = await hold(client, 'taken over', 1.9);
    const second = await observer.lease.session(1.9, { lease: first.lease });
    expect(second.ttlSeconds).toBe(1.9);
    await second.close();
  });

  it('gives what it holds to others soon after its process is gone', async () => {
    const { client, lines } = await holder(1);
    await hold(client, 'sessions/crash', 30, 100);
    await sleep(50);
    // No new connection: the process does not live any more.
    for (const line of lines) line.close();
    expect(await untilGone('sessions/crash')).toBeLessThan(2_000);
  });

  it('is kept where its holder finds another way in time', async () => {
    const { client, lines } = await holder(3);
    const session = await hold(client, 'sessions/moved', 30, 1_500);
    await sleep(50);
    for (const line of lines) line.cut();
    await sleep(2_500);
    expect([session.alive, (await observer.kv.get('sessions/moved'))?.lease]).toEqual([true, session.lease]);
    await session.close();
    expect(await observer.kv.get('sessions/moved')).toBeUndefined();
  });

  it('is waited for while its holder is only silent', async () => {
    const { client, lines } = await holder(1);
    const session = await hold(client, 'sessions/silent', 1.5, 50);
    await sleep(50);
    for (const line of lines) line.holdUp();
    const took = await untilGone('sessions/silent');
    expect(took).toBeGreaterThan(900);
    expect(took).toBeLessThan(4_000);
    expect(session.alive).toBe(false);
  });

  it('is waited for when its member stops while its holder is silent', async () => {
    const { client, lines } = await holder(1);
    await hold(client, 'sessions/member stops', 30, 50);
    await sleep(50);
    for (const line of lines) line.holdUp();
    const [member] = cluster.members as [Member];
    await member.stop();
    member.start();
    await member.ready();
    expect(await observer.kv.get('sessions/member stops')).toBeDefined();
  }, 30_000);
});

describe('a lease below a second', () => {
  it('is kept alive, and ends in time without', async () => {
    const { client } = await holder(3);
    const session = await hold(client, 'sessions/short', 0.6);
    expect(session.ttlSeconds).toBe(0.6);
    await sleep(1_500);
    expect([session.alive, (await observer.kv.get('sessions/short'))?.lease]).toEqual([true, session.lease]);
    session.abandon();
    expect(await untilGone('sessions/short')).toBeLessThan(3_000);
  });

  it.each([0, -1, 0.05])('is refused with a TTL of %d s', async (ttlSeconds) => {
    await expect(observer.lease.session(ttlSeconds)).rejects.toThrow('a lease lasts for 100 ms at least');
  });
});

describe('with etcd', () => {
  it('says that there are no such leases, and what to ask for', async () => {
    const etcd = await Cluster.start({ kind: 'etcd', size: 1 });
    const client = new Client({ endpoints: etcd.endpoints });
    try {
      await expect(client.lease.session(0.5)).rejects.toThrow('ask for 2 seconds or more, and no grace');
      const session = await client.lease.session(5);
      expect(session.alive).toBe(true);
      await session.close();
    } finally {
      client.close();
      await etcd.close();
    }
  });
});
