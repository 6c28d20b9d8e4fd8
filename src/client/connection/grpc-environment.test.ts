import { type AddressInfo, createServer, type Server } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { grpcEnvironment } from './grpc-environment.js';

const servers: Server[] = [];
afterEach(() => {
  vi.unstubAllEnvs();
  for (const server of servers.splice(0)) server.close();
});

/** Starts a server that counts incoming connections and closes them. */
async function countingServer(): Promise<{ port: number; connections: number }> {
  const seen = { port: 0, connections: 0 };
  const server = createServer((socket) => {
    seen.connections++;
    socket.destroy();
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  seen.port = (server.address() as AddressInfo).port;
  return seen;
}

it.each(['127.0.0.1', 'localhost'])('bypasses the proxy for %s', async (host) => {
  const [proxy, server] = [await countingServer(), await countingServer()];
  for (const name of ['http_proxy', 'https_proxy', 'grpc_proxy']) vi.stubEnv(name, `http://127.0.0.1:${proxy.port}`);
  const settings = { connectTimeoutMs: 1_000, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 10_000 };
  const channel = grpcEnvironment.channel(`${host}:${server.port}`, settings, () => {});
  channel.connect();
  await vi.waitFor(() => expect(server.connections).toBeGreaterThan(0), 5_000);
  channel.close();
  expect(proxy.connections).toBe(0);
});
