// Links between members under realistic network conditions: high latency, temporary silence and changing DNS records.

import dns from 'node:dns';
import { type AddressInfo, connect, createServer, Server, type Socket } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import type { Link, Listener } from '../../runtime/ports.js';
import { freePorts } from '../free-ports.js';
import { GrpcNetwork } from './network.js';

const onEnd: (() => unknown)[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  for (const end of onEnd.splice(0).reverse()) await end();
});

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function listen(network: GrpcNetwork, address: string): Promise<{ listener: Listener; links: Link[] }> {
  const links: Link[] = [];
  const listener = await network.listen(address, (link) => void links.push(link));
  onEnd.push(() => listener.close());
  return { listener, links };
}

/**
 * A TCP proxy between two members that delays data by `delayMs` each way, and forwards nothing while `isSilent` is set.
 */
class Line {
  isSilent = false;
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;

  constructor(port: number, delayMs: number) {
    const carry = (from: Socket, to: Socket): void => {
      this.#sockets.add(from);
      from.on('error', () => to.destroy());
      from.on('close', () => to.destroy());
      from.on('data', (bytes) => {
        setTimeout(() => !this.isSilent && to.write(bytes), delayMs);
      });
    };
    this.#server = createServer({ noDelay: true }, (caller) => {
      const member = connect({ port, host: '127.0.0.1', noDelay: true });
      carry(caller, member);
      carry(member, caller);
    });
    onEnd.push(() => {
      for (const socket of this.#sockets) socket.destroy();
      this.#server.close();
    });
  }

  async open(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }
}

const FRAME = Buffer.alloc(256 * 1024, 'x');

/** Milliseconds until `count` frames have arrived. */
async function transfer(from: Link, to: Link, count: number): Promise<number> {
  const start = performance.now();
  await new Promise<void>((resolve) => {
    let arrived = 0;
    to.onFrame((frame) => {
      if (frame.length === FRAME.length && ++arrived === count) resolve();
    });
    for (let i = 0; i < count; i++) from.send(FRAME);
  });
  return performance.now() - start;
}

it('reaches high throughput in both directions at a round-trip time of 50 ms', { timeout: 60_000 }, async () => {
  const network = new GrpcNetwork();
  const [port = 0] = await freePorts(1);
  const { links } = await listen(network, `127.0.0.1:${port}`);
  const dialled = network.dial(await new Line(port, 25).open());
  onEnd.push(() => dialled.close());
  dialled.send(Buffer.from('hello'));
  await vi.waitFor(() => expect(links).toHaveLength(1), 10_000);
  // With the default HTTP/2 windows, these 16 MiB would take 256 round trips, or 13 s.
  for (const [from, to] of [[dialled, links[0]] as const, [links[0], dialled] as const])
    expect(await transfer(from as Link, to as Link, 64)).toBeLessThan(6_000);
});

it('closes a silent link only after the election timeout', { timeout: 60_000 }, async () => {
  const [port = 0] = await freePorts(1);
  const { links } = await listen(new GrpcNetwork({ silenceMs: 8_000 }), `127.0.0.1:${port}`);
  const line = new Line(port, 0);
  const address = await line.open();
  const lost: string[] = [];
  for (const [name, electionMs] of [['short', 1_000] as const, ['long', 8_000] as const]) {
    const link = new GrpcNetwork({ silenceMs: electionMs }).dial(address);
    link.onClose(() => lost.push(name));
    link.send(Buffer.from('hello'));
    onEnd.push(() => link.close());
  }
  await vi.waitFor(() => expect(links).toHaveLength(2), 10_000);
  line.isSilent = true;
  await vi.waitFor(() => expect(lost).toEqual(['short']), 5_000);
  await pause(1_500);
  expect(lost).toEqual(['short']);
});

it('resolves the host name of a member again on each dial', { timeout: 60_000 }, async () => {
  let host = '127.0.0.2';
  const { lookup } = dns;
  type Found = (error: null, found: object[]) => void;
  vi.spyOn(dns, 'lookup').mockImplementation(((name: string, options: object, done: Found) => {
    if (name === 'member.test') done(null, [{ address: host, family: 4 }]);
    else lookup(name, options, done as never);
  }) as never);
  const [port = 0] = await freePorts(1);
  const network = new GrpcNetwork();
  let links: Link[] = [];
  const meets = async (): Promise<boolean> => {
    const link = network.dial(`member.test:${port}`);
    link.send(Buffer.from('hello'));
    const closed = new Promise<boolean>((resolve) => link.onClose(() => resolve(false)));
    const met = vi.waitFor(() => expect(links).toHaveLength(1), 10_000).then(() => true);
    const isMet = await Promise.race([closed, met.catch(() => false)]);
    link.close();
    return isMet;
  };
  // Nothing is listening yet.
  expect(await meets()).toBe(false);
  ({ links } = await listen(new GrpcNetwork(), `127.0.0.3:${port}`));
  host = '127.0.0.3';
  const start = performance.now();
  while (!(await meets())) await pause(50);
  expect(performance.now() - start).toBeLessThan(10_000);
});

it('does not use a proxy by default', async () => {
  let calls = 0;
  const proxy = createServer((socket) => {
    calls++;
    socket.destroy();
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  onEnd.push(() => proxy.close());
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  for (const name of ['http_proxy', 'https_proxy']) vi.stubEnv(name, url);
  onEnd.push(() => vi.unstubAllEnvs());
  const network = new GrpcNetwork();
  const [port = 0] = await freePorts(1);
  const { links } = await listen(network, `127.0.0.1:${port}`);
  const link = network.dial(`127.0.0.1:${port}`);
  onEnd.push(() => link.close());
  link.send(Buffer.from('hello'));
  await vi.waitFor(() => expect(links).toHaveLength(1), 5_000);
  expect(calls).toBe(0);
});

it('keeps listening after an accept fails', async () => {
  const listening = vi.spyOn(Server.prototype, 'listen');
  const [port = 0] = await freePorts(1);
  listening.mockClear();
  const { links } = await listen(new GrpcNetwork(), `127.0.0.1:${port}`);
  const [server] = listening.mock.contexts as Server[];
  // This is how Node reports an accept that failed for lack of file descriptors or memory.
  for (let times = 0; times < 3; times++) server?.emit('error', new Error('accept EMFILE'));
  const link = new GrpcNetwork().dial(`127.0.0.1:${port}`);
  onEnd.push(() => link.close());
  await vi.waitFor(() => expect(links).toHaveLength(1), 5_000);
});
