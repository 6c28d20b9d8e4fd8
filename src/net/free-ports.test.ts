import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { freePorts, isFree, releasePorts, reservePort } from './free-ports.js';

afterEach(() => vi.restoreAllMocks());

/** Makes `freePorts` try these ports in order. */
function offer(...ports: number[]): void {
  const random = vi.spyOn(Math, 'random');
  for (const port of ports) random.mockReturnValueOnce((port - 20_000 + 0.5) / 12_000);
}

/** Returns a second instance of the module. Like another process, it shares only the kernel with the first. */
async function otherInstance(): Promise<typeof import('./free-ports.js')> {
  const path = './free-ports.js?other';
  return await import(/* @vite-ignore */ path);
}

it('skips a port that another process has reserved, although nothing listens on it', async () => {
  const other = await otherInstance();
  expect(other.freePorts).not.toBe(freePorts);
  const [taken = 0] = await other.freePorts(1);
  expect(await isFree(taken)).toBe(true);
  offer(taken);
  const ports = await freePorts(1);
  expect(ports).not.toEqual([taken]);
  other.releasePorts([taken]);
  releasePorts(ports);
});

it('returns a port again only after its release', async () => {
  const [port = 0] = await freePorts(1);
  expect(await reservePort(port)).toBe(false);
  releasePorts([port]);
  offer(port, port);
  const ports = await freePorts(2);
  expect(ports[0]).toBe(port);
  expect(ports[1]).not.toBe(port);
  releasePorts(ports);
});

it('skips a port that has a listener, and does not keep it reserved', async () => {
  const [port = 0] = await freePorts(1);
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  releasePorts([port]);
  offer(port);
  const ports = await freePorts(1);
  expect(ports).not.toEqual([port]);
  const socket = createSocket('udp4').bind(port, '127.0.0.1');
  await once(socket, 'listening');
  socket.close();
  server.close();
  releasePorts(ports);
});
