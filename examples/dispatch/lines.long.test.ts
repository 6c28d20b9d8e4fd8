import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { grpcEnvironment } from '../../src/client/connection/grpc-environment.js';
import { CityLines } from './lines.js';

afterEach(() => vi.unstubAllEnvs());

/** The client library bypasses proxies for 127.0.0.1, so this checks that the dispatcher's endpoints still use one. */
it('a partitioned dispatcher cannot reach its endpoints', async () => {
  const node = createServer();
  let streams = 0;
  node.on('stream', (stream) => {
    streams++;
    stream.on('error', () => {});
  });
  await new Promise<void>((resolve) => node.listen(0, '127.0.0.1', resolve));
  const lines = new CityLines(new URL('../../dist/examples/dispatch/proxies.js', import.meta.url));
  onTestFinished(async () => {
    await lines.close();
    node.close();
  });
  const url = `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
  await lines.listens('node1', url);
  await lines.connect('dispatcher-1');
  for (const [name, value] of Object.entries(lines.environment('dispatcher-1'))) vi.stubEnv(name, value);
  const [endpoint = ''] = lines.between([url]);
  const settings = { connectTimeoutMs: 5_000, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 10_000 };
  const channel = grpcEnvironment.channel(endpoint.replace('http://', ''), settings, () => {});
  onTestFinished(() => channel.close());
  const call = (): unknown => channel.unary('/a/b', Buffer.alloc(0), performance.now() + 5_000, () => {});
  call();
  await expect.poll(() => streams, { timeout: 5_000 }).toBe(1);
  const heal = await lines.cutOff('dispatcher-1');
  call();
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(streams).toBe(1);
  await heal();
  await expect.poll(() => streams, { timeout: 5_000 }).toBe(2);
});
