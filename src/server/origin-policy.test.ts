import { describe, expect, it } from 'vitest';
import type { NodeConfig } from '../config.js';
import type { HttpRequest, HttpResponse } from '../rpc/handlers.js';
import { CORS } from './gateway/over-http.js';
import { localPagePolicy } from './local-pages.js';
import { withOriginPolicy } from './origin-policy.js';

type Policy = Pick<NodeConfig, 'corsOrigins' | 'hostWhitelist'>;
type Headers = Readonly<Record<string, string>>;

function serverWith(policy: Policy) {
  const warnings: object[] = [];
  const route = async (): Promise<HttpResponse> => ({ status: 200, headers: CORS, body: '' });
  const routes = withOriginPolicy(new Map([['/', route]]), policy, { warn: (fields) => void warnings.push(fields) });
  const send = async (headers: Headers, isPlaintextHttp1 = true): Promise<HttpResponse> => {
    const request = { headers: { host: '127.0.0.1:2379', ...headers }, isPlaintextHttp1 };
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

it('as in etcd, a list of origins alone hides responses but refuses nothing', async () => {
  const { send } = serverWith({ corsOrigins: ['https://app.example'] });
  const { status, headers } = await send({ origin: 'http://localhost:3000' });
  expect([status, headers['access-control-allow-origin']]).toEqual([200, undefined]);
});
