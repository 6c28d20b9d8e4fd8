import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer, type Socket } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { connectThrough, proxyFor } from './proxy.js';

const onEnd: (() => unknown)[] = [];
afterEach(() => {
  for (const end of onEnd.splice(0).reverse()) end();
});

it.each<[host: string, env: Record<string, string>, proxy: string | undefined]>([
  ['a.test', {}, undefined],
  ['a.test', { grpc_proxy: '', http_proxy: 'http://p:1' }, undefined],
  ['a.test', { grpc_proxy: 'http://p:1', no_proxy: '' }, 'p:1'],
  ['a.test', { grpc_proxy: 'http://p:1', no_proxy: 'b.test, .test' }, undefined],
  ['a.test', { grpc_proxy: 'http://p:1', no_proxy: 'a.test', no_grpc_proxy: 'b.test' }, 'p:1'],
  ['10.1.2.3', { grpc_proxy: 'http://p:1', no_proxy: '10.0.0.0/8' }, undefined],
  ['11.1.2.3', { grpc_proxy: 'http://p:1', no_proxy: '10.0.0.0/8,::/0,11.0.0.0/99' }, 'p:1'],
  ['127.0.0.1', { grpc_proxy: 'http://p:1', no_proxy: 'a.test' }, undefined],
  ['localhost', { grpc_proxy: 'http://p:1' }, undefined],
  ['::1', { grpc_proxy: 'http://p:1' }, undefined],
  ['fd00::1', { grpc_proxy: 'http://p:1' }, 'p:1'],
  ['127.0.0.1', { grpc_proxy: 'http://p:1', no_grpc_proxy: '' }, 'p:1'],
])('%s with %j', (host, env, proxy) => {
  expect(proxyFor(host, env)?.host).toBe(proxy);
});

it('sends CONNECT with credentials, and keeps the bytes that follow the response', async () => {
  const received: unknown[] = [];
  const proxy = createServer();
  proxy.on('connect', ({ url, headers }, socket: Socket) => {
    received.push(url, headers['proxy-authorization']);
    if (url === 'b:1') socket.end('HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n');
    else socket.write('HTTP/1.1 200 OK\r\n\r\nhello');
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  onEnd.push(
    () => proxy.close(),
    () => proxy.closeAllConnections(),
  );
  const url = new URL(`http://me:p%40ss@127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  const connectTo = (target: string): Promise<string> =>
    new Promise((resolve) => {
      const opened = (socket: Socket): void => {
        onEnd.push(() => socket.destroy());
        socket.once('data', (bytes) => resolve(String(bytes)));
      };
      connectThrough(url, target, opened, resolve);
    });
  expect(await connectTo('a:1')).toBe('hello');
  expect(await connectTo('b:1')).toBe(`the proxy ${url.host} responded with status 502`);
  expect(received).toEqual(['a:1', 'Basic bWU6cEBzcw==', 'b:1', 'Basic bWU6cEBzcw==']);
});

it('reports an unreachable proxy', async () => {
  const gone = createTcpServer();
  await new Promise<void>((resolve) => gone.listen(0, '127.0.0.1', resolve));
  const { port } = gone.address() as AddressInfo;
  await new Promise((resolve) => gone.close(resolve));
  const reason = await new Promise<string>((resolve) => {
    connectThrough(new URL(`http://127.0.0.1:${port}`), 'a:1', () => resolve('open'), resolve);
  });
  expect(reason).toContain('ECONNREFUSED');
});
