import { describe, expect, it } from 'vitest';
import type { HttpRequest, HttpResponse } from '../rpc/handlers.js';
import { CORS } from './gateway/over-http.js';
import { localPagePolicy } from './local-pages.js';
import { type PageSettings, withOriginPolicy } from './origin-policy.js';

type Headers = Readonly<Record<string, string>>;

function serverWith(given: Partial<PageSettings>, purpose?: 'probes') {
  const settings = { advertiseClientUrls: ['http://Member.example:2379', 'unix://socket'], ...given };
  const warnings: object[] = [];
  const route = async (): Promise<HttpResponse> => ({ status: 200, headers: CORS, body: '' });
  const routes = withOriginPolicy(
    new Map([['/', route]]),
    settings,
    { warn: (fields) => void warnings.push(fields) },
    purpose,
  );
  const send = async (headers: Headers, isPlaintextHttp1 = true, method = 'POST'): Promise<HttpResponse> => {
    const request = { method, headers: { host: '127.0.0.1:2379', ...headers }, isPlaintextHttp1 };
    return (await routes.get('/')?.(request as unknown as HttpRequest)) ?? expect.fail('no route');
  };
  return { send, warnings };
}

describe('a local cluster', () => {
  const { send } = serverWith(localPagePolicy(['https://App.example/']));

  it.each([
    'http://localhost',
    'https://localhost:5173',
    'http://app.localhost:3000',
    'http://127.0.0.1:8080',
    'http://127.1.2.3',
    'http://[::1]:3000',
    'tauri://localhost',
    'https://app.example',
  ])('lets the page %s read', async (origin) => {
    expect(await send({ origin })).toMatchObject({ status: 200, headers: { 'access-control-allow-origin': origin } });
  });

  it.each([
    'https://other.example',
    'null',
    '',
    'http://app.example',
    'https://app.example:8443',
    'http://localhost.other.example',
    'http://otherlocalhost',
    'http://127.0.0.1.other.example',
    'http://192.0.2.1:2379',
    'http://0.0.0.0:2379',
    'http://[::11]',
    'http://node1:2379',
    'chrome-extension://abcdef',
  ])('refuses the page "%s"', async (origin) => {
    const { status, headers } = await send({ origin });
    expect([status, headers['access-control-allow-origin']]).toEqual([403, undefined]);
  });

  it.each([
    'localhost:2379',
    '[::1]:2379',
    '192.0.2.1',
    'node1:2379',
    'hexkeep-node1-1:2379',
    'host.docker.internal:2379',
    'store.default.svc.cluster.local',
    'node1.hexkeep_default:2379',
    'store.test',
    'store.home.arpa',
    'localhost.:2379',
    'store.default.svc.cluster.local.',
  ])('serves a program that calls it %s', async (host) => {
    expect((await send({ host })).status).toBe(200);
  });

  it.each([
    'other.example:2379',
    '127.0.0.1.other.example',
    'local.example',
    'other.example.',
    'example.',
    'a_b.example',
    'store.contest',
  ])('refuses the host %s', async (host) => {
    expect((await send({ host })).status).toBe(421);
  });

  it('takes a page for its own only at a host that nobody can redirect', async () => {
    const { send } = serverWith({ corsOrigins: ['loopback'], hostWhitelist: ['private', 'node1'] });
    const statusAt = async (host: string): Promise<number> => (await send({ host, origin: `http://${host}` })).status;
    const hosts = ['192.0.2.1:2379', 'node1:2379', 'printer:2379', 'printer.local:2379', 'private:2379'];
    expect(await Promise.all(hosts.map(statusAt))).toEqual([200, 200, 403, 403, 403]);
    expect((await send({ host: 'store.example', origin: 'https://store.example' }, false)).status).toBe(200);
  });

  it('refuses a rebound page without a list of hosts', async () => {
    const { send } = serverWith({ corsOrigins: ['loopback'] });
    expect((await send({ host: 'other.example:2379', origin: 'http://other.example:2379' })).status).toBe(403);
  });

  it('says how to allow a page, and logs that once', async () => {
    const { send, warnings } = serverWith(localPagePolicy());
    const advice = 'kvctl cluster up --cors=https://other.example';
    expect((await send({ origin: 'https://other.example' })).body).toContain(advice);
    expect((await send({ origin: 'https://a$(b).example' })).body).toContain('--cors=ORIGIN');
    expect(warnings).toMatchObject([{ origin: 'https://other.example', reason: expect.stringContaining(advice) }]);
  });

  it.each(['*', 'null'])('allows pages without an origin with %s', async (entry) => {
    expect((await serverWith(localPagePolicy([entry])).send({ origin: 'null' })).status).toBe(200);
  });
});

describe('a member without settings', () => {
  const { send } = serverWith({});
  const BROWSER = { 'user-agent': 'Mozilla/5.0 (Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' };
  const PROXIED = { origin: 'https://store.example', 'sec-fetch-site': 'same-origin' };
  const pageAt = (host: string): Headers => ({ host, origin: `http://${host}` });

  it.each<[who: string, headers: Headers, status: number]>([
    ['a program at a public name', { host: 'store.example' }, 200],
    ['a page on loopback', { origin: 'http://localhost:3000' }, 200],
    ['the dashboard at an address', pageAt('192.0.2.1:2379'), 200],
    ['the dashboard at a forwarded port', pageAt('localhost:9000'), 200],
    ['the dashboard at the advertised name', pageAt('member.example:2379'), 200],
    ['the dashboard behind a TLS proxy', { ...PROXIED, host: 'store.example' }, 200],
    ['the dashboard behind a TLS proxy that rewrites Host', { ...PROXIED, host: 'upstream' }, 200],
    [
      'an old browser behind a TLS proxy',
      { host: 'a.example', origin: 'https://a.example', 'x-forwarded-proto': 'https' },
      200,
    ],
    ['another site', { origin: 'https://other.example' }, 403],
    ['another site through a TLS proxy', { ...PROXIED, 'sec-fetch-site': 'cross-site' }, 403],
    ['another port of the advertised name', { host: 'member.example:2379', origin: 'http://member.example' }, 403],
    ['a rebound page', pageAt('other.example:2379'), 403],
    ['a rebound page that claims a proxy', { ...pageAt('other.example:2379'), 'x-forwarded-proto': 'https' }, 403],
    [
      'a rebound page that was loaded with TLS',
      { host: 'other.example:2379', origin: 'https://other.example:2379' },
      403,
    ],
  ])('responds to a POST of %s', async (_, headers, status) => {
    expect((await send(headers)).status).toBe(status);
  });

  it.each<[who: string, headers: Headers, status: number]>([
    ['Prometheus', { host: 'store.example', 'user-agent': 'Prometheus/3.0.0' }, 200],
    ['the fetch of Node.js', { host: 'store.example', 'user-agent': 'node', 'accept-language': '*' }, 200],
    ['PowerShell', { host: 'store.example', 'user-agent': 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4.0' }, 200],
    ['a browser at an address', { ...BROWSER, host: '[2001:db8::1]:2379' }, 200],
    ['a browser at the advertised name', { ...BROWSER, host: 'member.example:2381' }, 200],
    ['a browser behind a TLS proxy', { ...BROWSER, host: 'store.example', 'sec-fetch-site': 'none' }, 200],
    ['a rebound page', { ...BROWSER, host: 'other.example:2379' }, 403],
    [
      'a rebound page with another agent',
      { host: 'other.example', 'user-agent': 'curl', 'accept-language': 'en' },
      403,
    ],
  ])('responds to a GET without Origin of %s, and lets no page read it from a cache', async (_, headers, status) => {
    const response = await send(headers, true, 'GET');
    expect([response.status, response.headers['access-control-allow-origin']]).toEqual([status, undefined]);
  });

  it('refuses a rebound page whose proxy forwards it over TLS or HTTP/2', async () => {
    expect((await send(pageAt('other.example:2379'), false)).status).toBe(403);
    expect((await send(pageAt('member.example:2379'), false)).status).toBe(200);
  });

  it('serves the dashboard at a name that --cors lists', async () => {
    const listing = serverWith({ corsOrigins: ['http://store.example:2379'] });
    expect((await listing.send({ ...BROWSER, host: 'store.example:2379' }, true, 'GET')).status).toBe(200);
    expect((await listing.send(pageAt('store.example:2379'))).status).toBe(200);
  });
});

it('a list of origins refuses all others, but not the dashboard', async () => {
  const { send } = serverWith({ corsOrigins: ['https://app.example'] });
  expect((await send({ origin: 'http://localhost:3000' })).status).toBe(403);
  expect((await send({ host: 'localhost:2379', origin: 'http://localhost:2379' })).status).toBe(200);
});

it('the metrics listeners refuse pages, but no program', async () => {
  const { send } = serverWith({ hostWhitelist: ['store.example'] }, 'probes');
  expect((await send({ host: 'other.example' }, true, 'GET')).status).toBe(200);
  expect((await send({ origin: 'https://other.example' }, true, 'GET')).status).toBe(403);
});
