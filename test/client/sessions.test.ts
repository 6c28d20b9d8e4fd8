// Tests sessions with a grace period and leases shorter than a second, over real sockets.
// Needs: etcd

import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { Client, type Session } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { LONG_WAIT, sleep, until } from '../support/harness/wait.js';

/** A TCP proxy between a client and a member. Both ends notice `cut`, and neither notices `stall`. */
class TcpProxy {
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;

  static async to(endpoint: string): Promise<TcpProxy> {
    const proxy = new TcpProxy(endpoint);
    await new Promise<void>((resolve) => proxy.#server.listen(0, '127.0.0.1', resolve));
    return proxy;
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

  stall(): void {
    for (const socket of this.#sockets) socket.pause();
  }

  close(): void {
    this.#server.close();
    this.cut();
  }
}

/** Far above the limit of any wait, so that such a lease never expires in a test. */
const LONG_TTL_SECONDS = 3_600;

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

async function holder(members: number): Promise<{ client: Client; proxies: TcpProxy[] }> {
  const proxies = await Promise.all(cluster.endpoints.slice(0, members).map((endpoint) => TcpProxy.to(endpoint)));
  const client = new Client({ endpoints: proxies.map(({ endpoint }) => endpoint) });
  open.push(client, ...proxies);
  return { client, proxies };
}

async function hold(client: Client, key: string, ttlSeconds: number, graceMs?: number): Promise<Session> {
  const session = await client.lease.session(ttlSeconds, graceMs === undefined ? {} : { graceMs });
  const renewed = vi.spyOn(session, 'renewed');
  await client.kv.put(key, 'held', { lease: session.lease });
  // The first renewal binds the lease to its connection.
  if (graceMs !== undefined) await vi.waitFor(() => expect(renewed).toHaveBeenCalled(), LONG_WAIT);
  return session;
}

const untilEnded = (lease: bigint): Promise<true> =>
  until('the lease to end', async () => (await observer.lease.timeToLive(lease)).ttlSeconds === -1);

describe('a session that ends with its connection', () => {
  it('cannot adopt a lease that has ended', async () => {
    const { client } = await holder(1);
    const { id } = await observer.lease.grant(LONG_TTL_SECONDS);
    await observer.lease.revoke(id);
    await expect(client.lease.session(1.9, { lease: id })).rejects.toThrow('requested lease not found');
  });

  it('releases its keys long before its TTL when its process exits', async () => {
    const { client, proxies } = await holder(1);
    await hold(client, 'sessions/crash', LONG_TTL_SECONDS, 100);
    // Closing the proxies also prevents reconnection, as if the process had exited.
    for (const proxy of proxies) proxy.close();
    await until('the key to go', async () => (await observer.kv.get('sessions/crash')) === undefined);
  });

  it('survives if the client reconnects in time', async () => {
    const { client, proxies } = await holder(3);
    const session = await hold(client, 'sessions/moved', 30, 1_500);
    for (const proxy of proxies) proxy.cut();
    await sleep(2_500);
    expect([session.alive, (await observer.kv.get('sessions/moved'))?.lease]).toEqual([true, session.lease]);
    await session.close();
    expect(await observer.kv.get('sessions/moved')).toBeUndefined();
  });

  it('lasts for its TTL if the client is only unresponsive', async () => {
    const { client, proxies } = await holder(1);
    const beforeGrantMs = performance.now();
    const session = await client.lease.session(1.5, { graceMs: 50 });
    const renewed = vi.spyOn(session, 'renewed');
    await until('the first renewal', () => renewed.mock.calls.length > 0 || !session.alive);
    for (const proxy of proxies) proxy.stall();
    await untilEnded(session.lease);
    // A slow machine only adds to this.
    expect(performance.now() - beforeGrantMs).toBeGreaterThan(1_000);
    expect(session.alive).toBe(false);
  });

  it('survives a restart of its member while the client is unresponsive', async () => {
    const { client, proxies } = await holder(1);
    await hold(client, 'sessions/member stops', LONG_TTL_SECONDS, 50);
    for (const proxy of proxies) proxy.stall();
    const [member] = cluster.members as [Member];
    await member.stop();
    member.start();
    await member.ready();
    expect(await observer.kv.get('sessions/member stops')).toBeDefined();
  });
});

describe('a lease shorter than a second', () => {
  // test/sim/lease/session-survival.test.ts checks that renewals keep it alive, and when it expires.
  it('expires without renewals', async () => {
    const { client } = await holder(3);
    const session = await client.lease.session(0.6);
    expect(session.ttlSeconds).toBe(0.6);
    session.abandon();
    await untilEnded(session.lease);
  });

  it.each([0, -1, 0.05])('is refused with a TTL of %d s', async (ttlSeconds) => {
    await expect(observer.lease.session(ttlSeconds)).rejects.toThrow('the lease TTL must be at least 100 ms');
  });
});

describe('with etcd', () => {
  it('explains that short leases are unsupported, and what to use instead', async () => {
    const etcd = await Cluster.start({ kind: 'etcd', size: 1 });
    const client = new Client({ endpoints: etcd.endpoints });
    try {
      await expect(client.lease.session(0.5)).rejects.toThrow('use a TTL of 2 seconds or more, without graceMs');
      const session = await client.lease.session(5);
      expect(session.alive).toBe(true);
      await session.close();
    } finally {
      client.close();
      await etcd.close();
    }
  });
});
