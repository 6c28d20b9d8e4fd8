import { beforeEach, describe, expect, it } from 'vitest';
import { Type as PermissionType } from '../../../proto/gen/permission.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { REQUESTS } from '../../../test/support/fakes/requests.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { UserAction } from '../../mvcc/tables/user-table.js';
import type { HttpRequest } from '../../rpc/handlers.js';
import { createApi } from '../api.js';
import { createPageRoutes } from '../http.js';
import { createMethods } from '../methods.js';
import { Audit } from './audit.js';

const b = (text: string): Buffer => Buffer.from(text);
const key = b('k');
const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';

let node: FakeNode;
let lines: string[];
/** Returns the records without the fields that vary between runs. */
const records = (): object[] =>
  lines.splice(0).map((line) => {
    const { ms, address, commonName, ...rest } = JSON.parse(line);
    expect([typeof ms, address, commonName]).toEqual(['number', '192.0.2.1:1', 'client']);
    return rest;
  });

function audited(filter = ''): FakeCaller {
  const file = { write: (line: string) => lines.push(line), written: 0, lost: 0, close: async () => {} };
  return new FakeCaller(createMethods(createApi(node.services, new Audit(node.services, file, filter))));
}

async function addUser(name: string, prefix: string): Promise<{ readonly token: string }> {
  const { auth } = node.services;
  await auth.change(UserAction.addUser, {
    user: name,
    password: await auth.hashOf({ password: name, hashedPassword: '' }),
  });
  await auth.change(UserAction.addRole, { role: name });
  await auth.change(UserAction.grantRole, { user: name, role: name });
  const permission = { permType: PermissionType.READWRITE, key: b(prefix), rangeEnd: b(`${prefix}~`) };
  await auth.change(UserAction.grantPermission, { role: name, permission });
  if (name === 'root') await auth.enable();
  return { token: await auth.authenticate(name, name) };
}

beforeEach(async () => {
  node = await FakeNode.create();
  lines = [];
});

describe('a record contains', () => {
  it('the caller who opened the dashboard', async () => {
    const file = { write: (line: string) => lines.push(line), written: 0, lost: 0, close: async () => {} };
    const api = createApi(node.services, new Audit(node.services, file, 'verb=read'));
    const pages = createPageRoutes(api, new Map([['/ui', async () => ({ status: 200, headers: {}, body: '' })]]));
    await pages.get('/ui')?.({ headers: {}, peer: '192.0.2.1:1' } as unknown as HttpRequest);
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([
      { address: '192.0.2.1:1', verb: 'read', method: '/ui', code: 'OK' },
    ]);
  });

  it('the caller, the operation, its keys and its outcome', async () => {
    const call = audited();
    await call.unary(PUT, { key, value: b('secret') });
    await call.unary(RANGE, { key });
    await call.unary('/etcdserverpb.KV/Txn', {
      compare: [{ key: b('c') }],
      success: [{ requestPut: { key } }, { requestDeleteRange: { key: b('a/'), rangeEnd: b('a0') } }],
    });
    await call.refusal(PUT, { key: b('') });
    expect(records()).toEqual([
      { verb: 'write', method: PUT, writes: [{ key: 'k' }], code: 'OK' },
      {
        verb: 'write',
        method: '/etcdserverpb.KV/Txn',
        reads: [{ key: 'c' }],
        writes: [{ key: 'k' }, { prefix: 'a/' }],
        succeeded: true,
        puts: [{ key: 'k' }],
        revision: 3,
        code: 'OK',
      },
      { verb: 'write', method: PUT, writes: [{ key: '' }], code: 'InvalidArgument' },
    ]);
  });

  it('the user, the name of a login, and denied callers regardless of the verb filter', async () => {
    const root = await addUser('root', 'r');
    const anna = await addUser('anna', 'a');
    const call = audited('verb=auth');
    await call.unary(PUT, { key: b('a1') }, anna);
    await call.refusal(RANGE, { key: b('b') }, anna);
    await call.refusal(RANGE, { key: b('b') });
    await call.refusal('/etcdserverpb.Auth/Authenticate', { name: 'anna', password: 'wrong' });
    const perm = { permType: PermissionType.WRITE, key: b('x'), rangeEnd: b('\0') };
    await call.unary('/etcdserverpb.Auth/RoleGrantPermission', { name: 'anna', perm }, root);
    await call.unary('/etcdserverpb.Auth/UserDelete', { name: 'anna' }, root);
    await call.unary('/etcdserverpb.Auth/AuthDisable', {}, root);
    const auth = { verb: 'auth', code: 'OK' };
    expect(records()).toEqual([
      { user: 'anna', verb: 'read', method: RANGE, reads: [{ key: 'b' }], code: 'PermissionDenied' },
      { verb: 'read', method: RANGE, reads: [{ key: 'b' }], code: 'InvalidArgument' },
      {
        ...auth,
        user: 'anna',
        method: '/etcdserverpb.Auth/Authenticate',
        target: { name: 'anna' },
        code: 'InvalidArgument',
      },
      {
        ...auth,
        user: 'root',
        method: '/etcdserverpb.Auth/RoleGrantPermission',
        target: { name: 'anna' },
        permission: { type: 'write', from: 'x' },
      },
      { ...auth, user: 'root', method: '/etcdserverpb.Auth/UserDelete', target: { name: 'anna' } },
      { ...auth, user: 'root', method: '/etcdserverpb.Auth/AuthDisable' },
    ]);
  });

  it('which partitions are split and merged', async () => {
    const call = audited();
    await call.unary('/hexkeep.v1.Partitions/Split', { from: 1, to: 9 });
    await call.unary('/hexkeep.v1.Partitions/Merge', { from: 9, into: 1 });
    expect(records()).toMatchObject([{ target: { from: 1, to: 9 } }, { target: { from: 9, into: 1 } }]);
  });

  it('the request in each message of a stream', async () => {
    const call = audited('verb=all');
    const watch = call.stream('/etcdserverpb.Watch/Watch');
    watch.write({ createRequest: { key, rangeEnd: b('\0') } });
    const leases = call.stream('/etcdserverpb.Lease/LeaseKeepAlive');
    leases.write({ ID: -1n });
    call.stream('/v3electionpb.Election/Observe', { name: b('n') });
    expect(records()).toEqual([
      { verb: 'read', method: '/etcdserverpb.Watch/Watch', reads: [{ from: 'k' }], code: 'OK' },
      {
        verb: 'renew',
        method: '/etcdserverpb.Lease/LeaseKeepAlive',
        target: { ID: 'ffffffffffffffff' },
        code: 'OK',
      },
      { verb: 'read', method: '/v3electionpb.Election/Observe', reads: [{ prefix: 'n/' }], code: 'OK' },
    ]);
  });

  it('the user of a stream, even after the token has expired', async () => {
    await addUser('root', 'r');
    const watch = audited('verb=read').stream('/etcdserverpb.Watch/Watch', {}, await addUser('anna', 'a'));
    watch.write({ createRequest: { key: b('a1') } });
    await node.scheduler.advance(301_000);
    watch.write({ createRequest: { key: b('a2') } });
    expect(records()).toMatchObject([{ user: 'anna' }, { user: 'anna', code: 'OK' }]);
  });

  it('keys and names as escaped text, whatever bytes they have', async () => {
    const odd = 'a"\\\n\u0007\u001b[2J\u009b31m\u202e\u2028<b>é🐝\u{e0041}';
    const call = audited();
    await call.unary(PUT, { key: b(odd) });
    await call.unary(PUT, { key: Buffer.of(0xff, 0x0a) });
    await call.unary('/etcdserverpb.Auth/RoleAdd', { name: odd });
    for (const line of lines) expect(line).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
    expect(records()).toMatchObject([
      { writes: [{ key: odd }] },
      { writes: [{ keyBase64: '/wo=' }] },
      { target: { name: odd } },
    ]);
  });

  it('a bounded part of a long request', async () => {
    const call = audited();
    const success = Array.from({ length: 200 }, (_, i) => ({ requestRange: { key: b(`${i}`.padEnd(5_000, 'x')) } }));
    await call.refusal('/etcdserverpb.KV/Txn', { success, failure: [{ requestPut: { key } }] });
    expect(lines[0]?.length).toBeLessThan(2_000);
    expect(records()).toMatchObject([{ writes: [{ key: 'k' }], moreRanges: 199 }]);
  });

  it('a bounded part of every field of every refused RPC', async () => {
    await addUser('root', 'r');
    // Each of these characters takes six bytes in JSON: 12 KiB for a range, which may be both read and written.
    const text = '\u0001'.repeat(20_000);
    const bytes = b(text);
    const span = { key: bytes, rangeEnd: bytes };
    const long = { ...span, perm: span, user: text, role: text, version: text, peerURLs: Array(200).fill(text) };
    const rows = createMethods(createApi(node.services));
    let count = 0;
    for (const [path, [, request]] of Object.entries(REQUESTS)) {
      const { name } = rows.find((row) => row.path === path)?.request.empty() ?? {};
      const named = { ...request, ...long, name: typeof name === 'string' ? text : bytes };
      await audited('verb=all')
        .unary(path, { ...named, compare: Array(20).fill(span) })
        .catch(() => {});
      count += lines.length;
      for (const line of lines.splice(0)) expect(Buffer.byteLength(line), path).toBeLessThan(26 * 1024);
    }
    expect(count).toBeGreaterThan(40);
  });

  it('no value, password or token', async () => {
    const secret = 'hunter2';
    const call = audited('verb=all');
    const more = {
      value: b(secret),
      password: secret,
      hashedPassword: secret,
      peerURLs: [`http://me:${secret}@host:1`],
      success: [{ requestPut: { key, value: b(secret) } }],
      compare: [{ key, value: b(secret) }],
    };
    for (const [path, [, request]] of Object.entries(REQUESTS)) {
      const metadata = { token: secret, authorization: secret };
      try {
        await Promise.race([call.unary(path, { ...request, ...more }, metadata), node.scheduler.advance(10)]);
      } catch {}
    }
    expect(lines.length).toBeGreaterThan(40);
    expect(lines.filter((line) => line.includes(secret) || line.includes(b(secret).toString('base64')))).toEqual([]);
  });
});

describe('the deletions in a record', () => {
  const TXN = '/etcdserverpb.KV/Txn';
  const remove = (name: string): object => ({ requestDeleteRange: { key: b(name) } });
  const never = [{ key: b('none'), version: 7 }];

  async function holding(...names: string[]): Promise<FakeCaller> {
    const call = audited();
    for (const name of names) await call.unary(PUT, { key: b(name) });
    lines = [];
    return call;
  }

  it('have their count and revision, and are absent if the range was empty', async () => {
    const call = await holding('a/1', 'a/2');
    for (let i = 0; i < 2; i++) await call.unary('/etcdserverpb.KV/DeleteRange', { key: b('a/'), rangeEnd: b('a0') });
    const [first, second] = records();
    expect(first).toMatchObject({ deleted: [{ prefix: 'a/', count: 2 }], revision: 4 });
    expect(second).not.toHaveProperty('deleted');
  });

  it('are those of the executed branches, at every depth', async () => {
    const call = await holding('a', 'b', 'c', 'd', 'e');
    const inner = { compare: never, success: [remove('c')], failure: [remove('d'), { requestPut: { key } }] };
    const failure = [{ requestRange: { key } }, { requestTxn: { success: [{ requestTxn: inner }] } }, remove('b')];
    await call.unary(TXN, { compare: never, success: [remove('a')], failure: [...failure, remove('absent')] });
    const deleted = ['d', 'b'].map((name) => ({ key: name, count: 1 }));
    expect(records()).toMatchObject([{ succeeded: false, puts: [{ key: 'k' }], deleted }]);
  });

  it('are complete, however many comparisons and long keys there are', async () => {
    node = await FakeNode.create({ maxRequestBytes: 1_000_000 });
    const names = Array.from({ length: 100 }, (_, i) => `${i}`.padEnd(1_000, 'x'));
    const call = await holding(...names);
    await call.unary(TXN, { compare: Array(128).fill({ key, version: 0 }), success: names.map(remove) });
    for (const line of lines) expect(line.length).toBeLessThan(3 * limits.auditListBytesMax);
    const all = lines.map((line) => JSON.parse(line));
    expect(all.flatMap(({ deleted }) => deleted)).toEqual(names.map((name) => ({ key: name, count: 1 })));
    expect(all.at(-1)).toMatchObject({ commonName: 'client', method: TXN, continued: true, revision: 102 });
  });
});

describe('a flood of refused requests', () => {
  const LOGIN = '/etcdserverpb.Auth/Authenticate';
  const parsed = () => lines.map((line) => JSON.parse(line));
  const total = (): number => parsed().reduce((sum, { folded = 1 }) => sum + folded, 0);

  it('by one user is counted in summary records, and hides neither other users nor changes', async () => {
    await addUser('root', 'r');
    const [anna, bob] = [await addUser('anna', 'a'), await addUser('bob', 'b')];
    const call = audited();
    for (let i = 0; i < 2_000; i++) await call.refusal(i % 2 === 0 ? PUT : RANGE, { key: b(`x${i}`) }, anna);
    await node.scheduler.advance(1_000);
    expect(total()).toBe(2_000);
    expect(lines.join('').length).toBeLessThan(limits.auditRefusalBytesMax + 500);
    const { requests, ...summary } = parsed().at(-1);
    expect(summary).toEqual({ user: 'anna', folded: 2_001 - lines.length });
    expect(requests).toContainEqual({ method: PUT, code: 'PermissionDenied', count: expect.any(Number) });

    lines = [];
    await call.refusal(PUT, { key: b('x') }, bob);
    await call.unary(PUT, { key: b('a1') }, anna);
    node.broken = errors.timeout();
    await call.refusal('/etcdserverpb.KV/DeleteRange', { key: b('a1') }, anna);
    node.broken = undefined;
    expect(records()).toMatchObject([
      { user: 'bob', code: 'PermissionDenied' },
      { user: 'anna', code: 'OK' },
      { user: 'anna', code: 'Unavailable', writes: [{ key: 'a1' }] },
    ]);

    await call.refusal(PUT, { key: b('x') }, anna);
    await node.scheduler.advance(limits.auditRefusalWindowMs);
    await call.refusal(PUT, { key: b('y') }, anna);
    expect(parsed()).toMatchObject([{ folded: 1 }, { writes: [{ key: 'y' }] }]);
  });

  it('of logins counts against their address, and shows which existing user was tried', async () => {
    await addUser('root', 'r');
    const anna = await addUser('anna', 'a');
    const call = audited();
    for (let i = 0; i < 50; i++) await call.refusal(LOGIN, { name: `${i}`.padEnd(900, '\u0001'), password: 'x' });
    for (let i = 0; i < 3; i++) await call.refusal(LOGIN, { name: 'anna', password: 'x' });
    await call.refusal(PUT, { key }, anna);
    await call.unary(LOGIN, { name: 'anna', password: 'anna' });
    await node.scheduler.advance(1_000);
    expect(total()).toBe(55);
    expect(lines.join('').length).toBeLessThan(limits.auditRefusalBytesMax + 1_000);
    expect(parsed().slice(-3)).toMatchObject([
      { user: 'anna', code: 'PermissionDenied' },
      { user: 'anna', method: LOGIN, code: 'OK' },
      { address: '192.0.2.1', requests: [{ method: LOGIN }, { login: 'anna', count: 3 }] },
    ]);
  });
});
