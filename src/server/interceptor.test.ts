import { Readable } from 'node:stream';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { PutRequest } from '../../proto/gen/rpc.js';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { REQUESTS } from '../../test/support/fakes/requests.js';
import { errors } from '../errors.js';
import { createMetrics } from '../observability/metrics.js';
import type { HttpRequest, RpcMethod } from '../rpc/handlers.js';
import { type Api, createApi } from './api.js';
import { createGatewayRoutes } from './gateway/routes.js';
import { createHttpRoutes } from './http.js';
import { methodInfo } from './method-info.js';
import { createMethods } from './methods.js';
import type { KeyRange } from './request-keys.js';

const b = (text: string): Buffer => Buffer.from(text);

/** Formats key ranges: `read a` for a key, `read a..b` for a range, `\0` for an open end. */
const formatKeys = (keys: readonly KeyRange[]): string[] =>
  keys.map(
    ({ access, key, rangeEnd }) =>
      `${access} ${[key, rangeEnd]
        .filter((part) => part.length > 0)
        .map((part) => Buffer.from(part).toString().replace('\0', '\\0'))
        .join('..')}`,
  );

const key = b('k');

let node: FakeNode;
let api: Api;
let methods: RpcMethod[];

beforeEach(async () => {
  node = await FakeNode.create();
  api = createApi(node.services);
  methods = createMethods(api);
});

it.each([
  [undefined, 14],
  ['3.5', 14],
  ['3.6', 9],
  ['3.10', 9],
])('a learner refuses a client of version %s so that it tries another endpoint', async (version, code) => {
  vi.spyOn(api.serving, 'isLearner', 'get').mockReturnValue(true);
  const metadata = version === undefined ? {} : { 'client-api-version': version };
  const call = new FakeCaller(methods);
  const message = 'etcdserver: rpc not supported for learner';
  expect(await call.refusal('/etcdserverpb.KV/Put', { key }, metadata)).toBe(`${code} ${message}`);
  expect(() => call.stream('/etcdserverpb.Watch/Watch', {}, metadata)).toThrow(
    expect.objectContaining({ code: 14, message }),
  );
});

describe('request metadata', () => {
  it('every method reports whether it writes and which keys it names', () => {
    expect(methods.map(({ path }) => path).sort()).toEqual(Object.keys(REQUESTS).sort());
    for (const { path, request } of methods) {
      if (path === '/hexkeep.v1.Pipeline/Run') continue;
      const [, sample, ...expected] = REQUESTS[path] ?? ['everybody', {}];
      const method = methodInfo({ path, request } as Parameters<typeof methodInfo>[0]);
      const decoded = request.decode(request.encode(sample));
      expect([path, method.isWrite(decoded) ? 'writes' : 'reads', ...formatKeys(method.keys(decoded))]).toEqual([
        path,
        ...expected,
      ]);
    }
  });

  it('a transaction with only reads is not a write', () => {
    const { path, request } = methods.find((method) => method.path === '/etcdserverpb.KV/Txn') as RpcMethod;
    const reads = request.decode(request.encode({ success: [{ requestRange: { key } }] }));
    expect(methodInfo({ path, request } as Parameters<typeof methodInfo>[0]).isWrite(reads)).toBe(false);
  });
});

describe('the interceptor sees the caller, method and keys', () => {
  let seen: string[];
  /** The certificate common names of the callers seen. */
  let callers: Set<string>;
  let call: FakeCaller;
  let refused: Error | undefined;
  beforeEach(() => {
    seen = [];
    callers = new Set();
    refused = undefined;
    call = new FakeCaller(methods);
    vi.spyOn(api.interceptor, 'check').mockImplementation(
      (method, request, { peer, commonName = 'nobody', metadata }) => {
        callers.add(commonName);
        seen.push([peer, metadata.get('token') ?? '', method.path, ...formatKeys(method.keys(request))].join(' '));
        if (refused !== undefined) throw refused;
      },
    );
  });
  const from = '192.0.2.1:1';
  const web = (path: string, method = 'GET', body = ''): HttpRequest => ({
    method,
    path,
    query: new URLSearchParams(),
    headers: { authorization: 't' },
    body: Readable.from([Buffer.from(body)]),
    peer: from,
    onClose: () => {},
    onStop: () => {},
  });

  it('of gRPC, pipelined and JSON requests', async () => {
    const token = { token: 't' };
    await call.unary('/etcdserverpb.KV/Put', { key }, token);
    const pipeline = call.stream('/hexkeep.v1.Pipeline/Run');
    const request = PutRequest.encode({ key });
    const metadata = [{ name: 'token', value: 't' }];
    pipeline.write({ calls: [{ number: 1, method: '/etcdserverpb.KV/Put', request, metadata }] });
    expect([...callers]).toEqual(['client']);
    const gateway = createGatewayRoutes(methods, { runtime: node.host.runtime, receiveBytesMax: 1_000 });
    await gateway.get('/v3/kv/put')?.(web('/v3/kv/put', 'POST', JSON.stringify({ key: key.toString('base64') })));
    expect(seen).toEqual(Array(3).fill(`${from} t /etcdserverpb.KV/Put write k`));
    // Gateway requests carry no certificate identity.
    expect([...callers]).toEqual(['client', 'nobody']);
  });

  it('of each stream message; a rejected message ends the stream and cancels its handler', async () => {
    const watch = call.stream('/etcdserverpb.Watch/Watch');
    watch.write({ createRequest: { key } });
    watch.write({ createRequest: { key: b('a'), rangeEnd: b('b') } });
    await node.scheduler.advance(10);
    expect(node.services.watch.watchers).toBe(2);
    refused = errors.noLeader();
    watch.write({ createRequest: { key } });
    expect(watch.status?.message).toBe(errors.interrupted(errors.noLeader()).message);
    expect(node.services.watch.watchers).toBe(0);
    const path = `${from}  /etcdserverpb.Watch/Watch`;
    expect(seen).toEqual([`${path} read k`, `${path} read a..b`, `${path} read k`]);
    refused = undefined;
    const leases = call.stream('/etcdserverpb.Lease/LeaseKeepAlive');
    leases.write({ ID: 1n });
    leases.write({ ID: 1n });
    expect(seen.slice(3)).toEqual(Array(2).fill(`${from}  /etcdserverpb.Lease/LeaseKeepAlive`));
  });

  it('of plain HTTP requests', async () => {
    const routes = createHttpRoutes(api, createMetrics(node.services, { process: false }));
    for (const [path, route] of routes) await route(web(path));
    expect(seen).toEqual([...routes.keys()].map((path) => `${from} t ${path}`));
    refused = errors.noLeader();
    expect((await routes.get('/metrics')?.(web('/metrics')))?.status).toBe(503);
  });
});
