// The cases that need other addresses than those of IPv4 loopback are in test/machines/addresses.suite.ts.

import dns from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer, type ListenOptions, type Server } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { freePorts } from './free-ports.js';
import { listenOnTcp, splitAddress } from './tcp-listen.js';

describe('splitAddress', () => {
  it.each([
    ['127.0.0.1:1', '127.0.0.1', 1],
    ['[::1]:2379', '::1', 2379],
    [':80', '', 80],
  ])('%s', (address, host, port) => expect(splitAddress(address)).toEqual({ host, port }));
  it.each(['x', '1.2.3.4:', '1.2.3.4:70000', '::1:5'])('rejects %s', (address) => {
    expect(() => splitAddress(address)).toThrow(/is not an address/);
  });
});

it.each([
  ['0.0.0.0:1', [], ['0.0.0.0', ':: for IPv6 only']],
  ['0.0.0.0:1', ['http://[::1]:1'], ['0.0.0.0']],
  ['[::]:1', [], ['::']],
])('%s beside %j asks for the sockets %j', async (address, listed, expected) => {
  const asked: string[] = [];
  // It binds nothing, because tests listen only on loopback.
  const recorder = {
    on() {},
    address: () => ({ port: 1 }),
    listen({ host, ipv6Only }: ListenOptions, done: () => void) {
      asked.push(`${host}${ipv6Only ? ' for IPv6 only' : ''}`);
      done();
    },
  };
  await listenOnTcp(address, { createServer: () => recorder as unknown as Server, listed });
  expect(asked).toEqual(expected);
});

// Only Linux has all of 127.0.0.0/8 on loopback.
describe.runIf(process.platform === 'linux')('listenOnTcp', () => {
  const servers: Server[] = [];
  const warnings: string[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) server.close();
    warnings.length = 0;
    vi.restoreAllMocks();
  });

  function newServer(): Server {
    const server = createServer();
    servers.push(server);
    return server;
  }

  /** Returns the addresses that are bound if `localhost` resolves to `resolved`. */
  async function bound(resolved: readonly string[], port: number, listed: string[] = []): Promise<string[]> {
    vi.spyOn(dns, 'lookup').mockImplementation(async () => {
      if (resolved.length === 0) throw new Error('ENOTFOUND');
      return resolved.map((address) => ({ address, family: address.includes(':') ? 6 : 4 })) as never;
    });
    const warn = (message: string): void => void warnings.push(message);
    const found = await listenOnTcp(`localhost:${port}`, { createServer: newServer, listed, warn });
    const addresses = found.servers.map((server) => server.address() as AddressInfo);
    expect(new Set(addresses.map((one) => one.port))).toEqual(new Set([found.port]));
    return addresses.map((one) => one.address);
  }

  it.each([
    ['every address, with one port', ['127.0.0.2', '127.0.0.1', '127.0.0.2'], ['127.0.0.1', '127.0.0.2']],
    ['127.0.0.1 if the hosts file has another address', ['127.0.0.2'], ['127.0.0.1', '127.0.0.2']],
    ['127.0.0.1 if the name is unknown', [], ['127.0.0.1']],
    ['no address that this machine lacks', ['2001:db8::1', '127.0.0.1'], ['127.0.0.1']],
  ])('binds %s', async (_, resolved, expected) => {
    const [port = 0] = await freePorts(1);
    expect(await bound(resolved, port)).toEqual(expected);
    expect(warnings).toEqual([]);
  });

  it('leaves an address to the URL that names it with the same port', async () => {
    const [port = 0] = await freePorts(1);
    expect(await bound(['127.0.0.2'], port, [`https://127.0.0.1:${port}`, '127.0.0.2:1'])).toEqual(['127.0.0.2']);
  });

  it('fails if 127.0.0.1 is in use, because default clients would reach the other server', async () => {
    const [port = 0] = await freePorts(1);
    await once(newServer().listen(port, '127.0.0.1'), 'listening');
    await expect(bound(['127.0.0.2', '127.0.0.1'], port)).rejects.toMatchObject({ code: 'EADDRINUSE' });
    expect(servers.filter((server) => server.listening)).toHaveLength(1);
  });

  it('warns if a further address is in use', async () => {
    const [port = 0] = await freePorts(1);
    await once(newServer().listen(port, '127.0.0.2'), 'listening');
    expect(await bound(['127.0.0.2'], port)).toEqual(['127.0.0.1']);
    expect(warnings).toEqual([expect.stringContaining(`localhost:${port} is not served at 127.0.0.2`)]);
  });
});
