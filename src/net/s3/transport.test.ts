import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { getCACertificates, setDefaultCACertificates, type TLSSocket } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { issue } from '../tls/issue.js';
import { proxyOf, Transport } from './transport.js';

/** On loopback, but not one of the addresses that always bypass the proxy. */
const HOST = '127.0.0.2';

async function listen(server: Server, host: string): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

it.each([
  ['https://s3.example.com', '', true],
  ['https://s3.example.com', 'a, example.com', false],
  ['https://s3.example.com', '.example.com', false],
  ['https://s3.example.com', '*.EXAMPLE.com', false],
  ['https://s3.example.com', 'ample.com', true],
  ['https://s3.example.com', 's3.example.com:443', false],
  ['https://s3.example.com', 's3.example.com:9000', true],
  ['https://s3.example.com', '*', false],
  ['https://10.1.2.3:9000', '10.0.0.0/8', false],
  ['https://[fd00::1]', 'fd00::1', false],
  ['https://localhost:9000', '', false],
  ['http://s3.example.com', '', false],
])('selects HTTPS_PROXY for %s with NO_PROXY=%s: %s', (url, NO_PROXY, isProxied) => {
  const proxy = proxyOf(new URL(url), { HTTPS_PROXY: 'proxy:3128', NO_PROXY });
  expect(proxy?.href).toBe(isProxied ? 'http://proxy:3128/' : undefined);
});

it('reuses one tunnel through the proxy, and verifies the server behind it', async () => {
  const valid = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
  const ca = issue({ ...valid, commonName: 'CA', usages: ['ca'] });
  const certificate = issue({ ...valid, commonName: 's3', hosts: [HOST], usages: ['server'] }, ca);
  const port = await listen(
    createSecureServer(certificate, (_, response) => response.end('data')),
    HOST,
  );
  const tunnels: string[] = [];
  const proxy = createServer().on('connect', ({ url, headers }, client: Socket) => {
    tunnels.push(`${url} ${headers['proxy-authorization']}`);
    const server = connect(port, HOST, () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
    client.pipe(server.on('error', () => {})).pipe(client);
  });
  const env = { https_proxy: `http://user:p%40ss@127.0.0.1:${await listen(proxy, '127.0.0.1')}` };
  const request = { url: `https://${HOST}:${port}/`, method: 'GET', headers: {} };
  const transport = new Transport(env, ca.cert);
  for (let i = 0; i < 2; i++) expect(String((await transport.send(request)).body)).toBe('data');
  expect(tunnels).toEqual([`${HOST}:${port} Basic ${btoa('user:p@ss')}`]);
  await expect(new Transport(env).send(request)).rejects.toThrow('unable to verify the first certificate');
});

it('stops waiting for a silent proxy when it is aborted', async () => {
  const stop = new AbortController();
  const port = await listen(createServer(), HOST);
  const proxy = createServer().on('connect', () => stop.abort(new Error('stopped')));
  const transport = new Transport({ HTTPS_PROXY: `127.0.0.1:${await listen(proxy, '127.0.0.1')}` });
  const request = { url: `https://${HOST}:${port}/`, method: 'GET', headers: {} };
  await expect(transport.send(request, stop.signal)).rejects.toThrow('stopped');
});

it('does not wait for a silent proxy after an abort that precedes the connection', async () => {
  const stop = new AbortController();
  const port = await listen(createServer(), HOST);
  const proxy = createServer().on('connect', () => {});
  const transport = new Transport({ HTTPS_PROXY: `127.0.0.1:${await listen(proxy, '127.0.0.1')}` });
  const sending = transport.send({ url: `https://${HOST}:${port}/`, method: 'GET', headers: {} }, stop.signal);
  stop.abort(new Error('stopped'));
  await expect(sending).rejects.toThrow('stopped');
});

it('gives up on a tunnel in which the server does not answer the TLS handshake', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const proxy = createServer().on('connect', (_, client: Socket) => {
    client.once('data', () => vi.runOnlyPendingTimers()).write('HTTP/1.1 200 OK\r\n\r\n');
  });
  const transport = new Transport({ HTTPS_PROXY: `127.0.0.1:${await listen(proxy, '127.0.0.1')}` });
  const request = { url: `https://${HOST}:${await listen(createServer(), HOST)}/`, method: 'GET', headers: {} };
  await expect(transport.send(request)).rejects.toThrow('no response for 20 s');
});

it("reports a proxy's refusal without the password, and closes the connection", async () => {
  let isClosed = false;
  const proxy = createServer().on('connect', (_, client: Socket) => {
    client.resume().on('end', () => {
      isClosed = true;
    });
    client.write('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
  });
  const transport = new Transport({ HTTPS_PROXY: `user:secret@127.0.0.1:${await listen(proxy, '127.0.0.1')}` });
  const request = { url: `https://${HOST}:${await listen(createServer(), HOST)}/`, method: 'GET', headers: {} };
  await expect(transport.send(request)).rejects.toThrow(/^(?!.*secret).*407 Proxy Authentication Required/);
  await expect.poll(() => isClosed, LONG_WAIT).toBe(true);
});

it('sends a plain request to the proxy with its signed Host header, unless NO_PROXY lists the server', async () => {
  const port = await listen(
    createServer((_, response) => response.end('direct')),
    HOST,
  );
  const proxy = createServer(({ url, headers }, response) =>
    response.end(`${url} ${headers.host} ${headers['proxy-authorization']}`),
  );
  const HTTP_PROXY = `http://user:p%40ss@127.0.0.1:${await listen(proxy, '127.0.0.1')}`;
  const url = `http://${HOST}:${port}/a%2Fb%20c?prefix=d%2F`;
  const bodyWith = async (NO_PROXY: string): Promise<string> =>
    String((await new Transport({ HTTP_PROXY, NO_PROXY }).send({ url, method: 'GET', headers: {} })).body);
  expect(await bodyWith('')).toBe(`${url} ${HOST}:${port} Basic ${btoa('user:p@ss')}`);
  expect(await bodyWith('127.0.0.0/24')).toBe('direct');
});

describe.each(['http', 'https'])('an https proxy for an %s server', (protocol) => {
  const valid = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
  const ca = issue({ ...valid, commonName: 'CA', usages: ['ca'] });
  const certificate = issue({ ...valid, commonName: 'proxy', hosts: ['localhost'], usages: ['server'] }, ca);

  async function sendThrough(proxy: Server): Promise<unknown> {
    const url = `https://localhost:${await listen(proxy, 'localhost')}`;
    const request = { url: `${protocol}://${HOST}:${await listen(createServer(), HOST)}/`, method: 'GET', headers: {} };
    return new Transport({ HTTP_PROXY: url, HTTPS_PROXY: url }).send(request);
  }

  it('gets its name in the TLS handshake', async () => {
    const defaults = getCACertificates();
    onTestFinished(() => setDefaultCACertificates(defaults));
    setDefaultCACertificates([ca.cert]);
    const names: unknown[] = [];
    const proxy = createSecureServer(certificate).on('secureConnection', (client: TLSSocket) => {
      names.push(client.servername);
      client.destroy();
    });
    await expect(sendThrough(proxy)).rejects.toThrow();
    expect(names).toEqual(['localhost']);
  });

  it('is refused with the remedy if its CA is unknown', async () => {
    await expect(sendThrough(createSecureServer(certificate))).rejects.toThrow(
      /^the certificate of the proxy localhost:\d+ is refused: unable to verify.*NODE_EXTRA_CA_CERTS/,
    );
  });
});

it('names the variable whose password has a stray percent sign', () => {
  expect(() => proxyOf(new URL('https://s3.example.com'), { HTTPS_PROXY: 'user:100%@proxy' })).toThrow(
    /^HTTPS_PROXY has a "%" in its user or password: write it as %25$/,
  );
});
