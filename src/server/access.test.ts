import { createHmac } from 'node:crypto';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { OnceWrite } from '../../proto/gen/answers.js';
import { Type as PermissionType } from '../../proto/gen/permission.js';
import { RoutingEdited } from '../../proto/gen/routing.js';
import { AlarmAction, RangeRequest } from '../../proto/gen/rpc.js';
import { FakeCaller, FakeContext } from '../../test/support/fakes/call.js';
import { encodeIncarnation } from '../../test/support/fakes/cluster-version.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { REQUESTS } from '../../test/support/fakes/requests.js';
import { LONG_WAIT } from '../../test/support/harness/wait.js';
import type { NodeConfig } from '../config.js';
import { errors } from '../errors.js';
import type { Inspection } from '../lease/lease-permissions.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { UserAction } from '../mvcc/tables/user-table.js';
import type { RpcMethod } from '../rpc/handlers.js';
import { type Api, createApi } from './api.js';
import { methodInfo } from './method-info.js';
import { createMethods } from './methods.js';

const b = (text: string): Buffer => Buffer.from(text);

let node: FakeNode;
let api: Api;
let methods: RpcMethod[];
let call: FakeCaller;

const { READ, WRITE, READWRITE } = PermissionType;

/** Adds a user with one role that has the given permission. */
async function addUser(name: string, permType?: PermissionType, key = 'k', rangeEnd = ''): Promise<void> {
  const { auth } = node.services;
  const password = await auth.hashOf({ password: name, hashedPassword: '' });
  await auth.change(UserAction.addUser, { user: name, password });
  await auth.change(UserAction.addRole, { role: name });
  await auth.change(UserAction.grantRole, { user: name, role: name });
  if (permType === undefined) return;
  await auth.change(UserAction.grantPermission, {
    role: name,
    permission: { permType, key: b(key), rangeEnd: b(rangeEnd) },
  });
}
const tokenOf = async (name: string) => ({ token: await node.services.auth.authenticate(name, name) });

async function start(over: Partial<NodeConfig> = {}): Promise<void> {
  node = await FakeNode.create(over);
  api = createApi(node.services);
  methods = createMethods(api);
  call = new FakeCaller(methods);
  await addUser('root');
  await addUser('nothing');
  await addUser('reader', READ, '\0', '\0');
  await addUser('writer', WRITE, '\0', '\0');
  await addUser('both', READWRITE, '\0', '\0');
  await node.services.auth.enable();
}
beforeEach(() => start());

const DENIED = '7 etcdserver: permission denied';
const NOBODY = '3 etcdserver: user name is empty';
const INVALID = '16 etcdserver: invalid auth token';
type Outcomes = Readonly<Record<'none' | 'wrong' | 'nothing' | 'reader' | 'writer' | 'both' | 'root', string>>;

/** The expected outcome for each caller, given who may call the method and the permissions that its keys need. */
function expected(callers: string, keys: readonly string[]): Outcomes {
  const all = { none: 'ok', wrong: 'ok', nothing: 'ok', reader: 'ok', writer: 'ok', both: 'ok', root: 'ok' };
  if (callers === 'everybody') return all;
  const known = { ...all, none: NOBODY, wrong: INVALID };
  if (callers === 'root') return { ...known, nothing: DENIED, reader: DENIED, writer: DENIED, both: DENIED };
  const reads = keys.some((key) => key.startsWith('read'));
  const writes = keys.some((key) => key.startsWith('write'));
  return {
    ...known,
    nothing: reads || writes ? DENIED : 'ok',
    reader: writes ? DENIED : 'ok',
    writer: reads ? DENIED : 'ok',
  };
}

const mac = (text: string): Buffer => createHmac('sha256', 'k').update(text).digest();
const jwt = { algorithm: 'HS256', sign: mac, verify: (text: string, given: Uint8Array) => mac(text).equals(given) };
const authority = { certFile: '', keyFile: '', clientCertAuth: true };

/** Returns the credentials that the named caller presents. */
type Credential = (name: string) => Promise<{ token?: string; authorization?: string; commonName?: string }>;
const credentials: readonly [kind: string, over: Partial<NodeConfig>, wrong: string, Credential][] = [
  ['a token', {}, INVALID, async (name) => (name === 'wrong' ? { token: 'x.1' } : tokenOf(name))],
  [
    'a token as JSON has it',
    {},
    INVALID,
    async (name) => ({ authorization: name === 'wrong' ? 'x.1' : (await tokenOf(name)).token }),
  ],
  [
    'a JSON Web Token',
    { authToken: { ttlSeconds: 60, jwt } },
    INVALID,
    async (name) => (name === 'wrong' ? { token: 'a.b.c' } : tokenOf(name)),
  ],
  ['a certificate', { clientTls: authority }, DENIED, async (commonName) => ({ commonName })],
];

describe('with authentication enabled', () => {
  it.each(credentials)(
    'every RPC is authorized as the method table specifies, for callers with %s',
    async (_, over, wrong, show) => {
      await start(over);
      const callers: Record<string, Awaited<ReturnType<Credential>>> = { none: {} };
      for (const name of ['wrong', 'nothing', 'reader', 'writer', 'both', 'root']) callers[name] = await show(name);
      for (const { path, request } of methods) {
        if (path === '/hexkeep.v1.Pipeline/Run') continue;
        const [who = '', sample = {}, , ...keys] = REQUESTS[path] ?? [];
        const method = methodInfo({ path, request } as Parameters<typeof methodInfo>[0]);
        const raw = request.encode(sample);
        const outcomes = Object.entries(callers).map(([name, { commonName, ...metadata }]) => {
          const context = { ...new FakeContext(raw, metadata), commonName };
          try {
            api.interceptor.check(method, request.decode(raw), context);
            return [name, 'ok'];
          } catch (error) {
            const { code, message } = error as { code: number; message: string };
            return [name, `${code} ${message}`];
          }
        });
        const told = expected(who, keys);
        expect([path, Object.fromEntries(outcomes)]).toEqual([path, told.wrong === 'ok' ? told : { ...told, wrong }]);
      }
    },
  );

  it('sends no event, renewal or response after the revocation of a permission is acknowledged', async () => {
    const { auth, lessor } = node.services;
    node.leases.set(5n, 10);
    const both = await tokenOf('both');
    const root = await tokenOf('root');
    const put = () => call.unary('/etcdserverpb.KV/Put', { key: b('k') }, root);
    const watch = call.stream('/etcdserverpb.Watch/Watch', {}, both);
    watch.write({ createRequest: { key: b('k') } });
    const keeps = ['/etcdserverpb.Lease/LeaseKeepAlive', '/hexkeep.v1.Sessions/Keep'].map((path) =>
      call.stream(path, {}, both),
    );
    const renew = (): void => keeps.forEach((stream, i) => void stream.write(i === 0 ? { ID: 5n } : { lease: 5n }));
    const pipeline = call.stream('/hexkeep.v1.Pipeline/Run');
    const metadata = Object.entries(both).map(([name, value]) => ({ name, value }));
    const ask = (number: number): void => {
      const request = RangeRequest.encode({ key: b('k') });
      pipeline.write({ calls: [{ number, method: '/etcdserverpb.KV/Range', request, metadata }] });
    };
    renew();
    ask(1);
    await put();
    await node.scheduler.settle();
    expect(watch.sent.at(-1).events).toHaveLength(1);
    expect(keeps.map(({ sent }) => sent.length)).toEqual([1, 1]);
    expect(pipeline.sent.flatMap(({ answers }) => answers)).toMatchObject([{ number: 1, code: 0 }]);

    // Keep all these operations in flight while the permission is revoked.
    const release: (() => void)[] = [];
    const hold = <T extends object>(of: T, name: keyof T & string): void => {
      const fn = (of[name] as (...args: unknown[]) => Promise<unknown>).bind(of);
      const held = new Promise<void>((resolve) => release.push(resolve));
      vi.spyOn(of as Record<string, (...args: unknown[]) => unknown>, name).mockImplementation((...args) =>
        held.then(() => fn(...args)),
      );
    };
    hold(lessor, 'keepAlive');
    hold(lessor, 'renew');
    hold(node.group, 'readIndex');
    renew();
    ask(2);
    const changed = auth.change(UserAction.revokeRole, { user: 'both', role: 'both' });
    await node.scheduler.settle();
    for (const fn of release) fn();
    const answersThen = changed.then(() => pipeline.sent.length);
    await node.scheduler.settle();
    expect(await answersThen).toBe(2);
    await put();
    ask(3);
    await node.scheduler.settle();
    expect([watch, ...keeps].map(({ sent, status }) => [sent.length, status?.code])).toEqual([
      [2, 14],
      [1, 14],
      [1, 14],
    ]);
    // The second call was sent and completed before the revocation.
    const answers = pipeline.sent.flatMap((message) => message.answers);
    expect(answers.map(({ number, code }) => [number, code])).toEqual([
      [1, 0],
      [2, 0],
      [3, 7],
    ]);
  });

  it('a user who changes their own password, revokes their own role or deletes themselves gets a success response', async () => {
    const { auth } = node.services;
    const changes: readonly [string, object][] = [
      ['UserChangePassword', { name: 'other', password: 'new' }],
      ['UserRevokeRole', { name: 'other', role: 'root' }],
      ['UserDelete', { name: 'other' }],
    ];
    for (const [method, request] of changes) {
      await addUser('other');
      await auth.change(UserAction.grantRole, { user: 'other', role: 'root' });
      let isTold = false;
      const told = call.unary(`/etcdserverpb.Auth/${method}`, request, await tokenOf('other')).then(() => {
        isTold = true;
      });
      await node.scheduler.settle();
      expect([method, isTold]).toEqual([method, true]);
      await told;
      if (method !== 'UserDelete') await auth.change(UserAction.deleteUser, { user: 'other' });
      await auth.change(UserAction.deleteRole, { role: 'other' });
    }
  });

  it('ends a stream when its permission is revoked, even while an earlier change is still waiting for calls', async () => {
    const { auth } = node.services;
    await addUser('other', READ, 'k');
    const watch = call.stream('/etcdserverpb.Watch/Watch', {}, await tokenOf('other'));
    watch.write({ createRequest: { key: b('k') } });
    let answer = (): void => {};
    const held = new Promise<number>((resolve) => {
      answer = () => resolve(1);
    });
    vi.spyOn(node.group, 'readIndex').mockReturnValueOnce(held);
    const read = call.unary('/etcdserverpb.KV/Range', { key: b('k') }, await tokenOf('both'));
    const changes = [auth.change(UserAction.deleteUser, { user: 'both' })];
    await node.scheduler.settle();
    changes.push(auth.change(UserAction.revokeRole, { user: 'other', role: 'other' }));
    await node.scheduler.settle();
    watch.write({ progressRequest: {} });
    answer();
    await node.scheduler.settle();
    await Promise.all([read, ...changes]);
    expect(watch.status).toMatchObject({ code: 14 });
  });

  it('a password change lets a client repeat a failed read, but not a write that may have taken effect', async () => {
    let fail = (): void => {};
    const held = new Promise<never>((_, reject) => {
      fail = () => reject(errors.contextCanceled());
    });
    const metadata = await tokenOf('both');
    vi.spyOn(node.group, 'readIndex').mockReturnValueOnce(held);
    vi.spyOn(node.group, 'propose').mockReturnValueOnce(held);
    const refusals = ['Range', 'Put'].map((name) =>
      call.refusal(`/etcdserverpb.KV/${name}`, { key: b('k') }, metadata),
    );
    await node.scheduler.settle();
    const changed = node.services.auth.change(UserAction.changePassword, { user: 'both', password: 'x' });
    await node.scheduler.settle();
    fail();
    await node.scheduler.settle();
    await changed;
    expect(await Promise.all(refusals)).toEqual([INVALID, '14 etcdserver: request timed out']);
  });

  it('a password change does not let a client repeat a split whose outcome is unknown', async () => {
    let fail = (): void => {};
    const held = new Promise<never>((_, reject) => {
      fail = () => reject(errors.timeout());
    });
    const metadata = await tokenOf('root');
    vi.spyOn(node.group, 'callLeader').mockReturnValueOnce(held);
    const refusal = call.refusal('/hexkeep.v1.Partitions/Split', { from: 1, to: 2 }, metadata);
    await node.scheduler.settle();
    const changed = node.services.auth.change(UserAction.changePassword, { user: 'root', password: 'x' });
    await node.scheduler.settle();
    fail();
    await node.scheduler.settle();
    await changed;
    expect(await refusal).toMatch(/^14 /);
  });

  it('users may read their own user record and roles', async () => {
    const mine = await tokenOf('reader');
    const auth = '/etcdserverpb.Auth';
    expect((await call.unary(`${auth}/UserGet`, { name: 'reader' }, mine)).roles).toEqual(['reader']);
    expect((await call.unary(`${auth}/RoleGet`, { role: 'reader' }, mine)).perm).toMatchObject([{ permType: READ }]);
    expect(await call.refusal(`${auth}/UserGet`, { name: 'writer' }, mine)).toBe(DENIED);
    expect(await call.refusal(`${auth}/RoleGet`, { role: 'writer' }, mine)).toBe(DENIED);
  });

  it('renewing a lease, revoking it or attaching a key requires permission for all its keys', async () => {
    node.leases.set(5n, 10);
    await addUser('other', READWRITE, 'a', 'b');
    const other = await tokenOf('other');
    // The fake lessor reports the key "k" as attached to every lease.
    expect(await call.refusal('/etcdserverpb.KV/Put', { key: b('a'), lease: 5n }, other)).toBe(DENIED);
    const txn = { success: [{ requestPut: { key: b('a'), lease: 5n } }] };
    expect(await call.refusal('/etcdserverpb.KV/Txn', txn, other)).toBe(DENIED);
    const leader = { name: b('a'), key: b('a'), rev: 1, lease: 5n };
    expect(await call.refusal('/v3electionpb.Election/Proclaim', { leader }, other)).toBe(DENIED);
    expect(await call.refusal('/etcdserverpb.Lease/LeaseRevoke', { ID: 5n }, other)).toBe(DENIED);
    expect(await call.refusal('/etcdserverpb.Lease/LeaseTimeToLive', { ID: 5n, keys: true }, other)).toBe(DENIED);
    expect((await call.unary('/etcdserverpb.Lease/LeaseTimeToLive', { ID: 5n }, other)).grantedTTL).toBe(10);
    const keeps = call.stream('/etcdserverpb.Lease/LeaseKeepAlive', {}, other);
    keeps.write({ ID: 5n });
    await node.scheduler.settle();
    expect(keeps.status).toMatchObject({ code: 7 });
    const writer = call.stream('/etcdserverpb.Lease/LeaseKeepAlive', {}, await tokenOf('writer'));
    writer.write({ ID: 5n });
    await node.scheduler.settle();
    expect(writer.sent).toMatchObject([{ ID: 5n, TTL: 10 }]);
  });

  it('does not renew a lease if the permission is revoked while its keys are being checked', async () => {
    node.leases.set(5n, 10);
    const { lessor, auth } = node.services;
    let answer: (found: Inspection) => void = () => {};
    vi.spyOn(lessor, 'inspectHere').mockReturnValue(undefined);
    vi.spyOn(lessor, 'inspect').mockReturnValue(
      new Promise((resolve) => {
        answer = resolve;
      }),
    );
    const renewed = vi.spyOn(lessor, 'keepAlive');
    const keeps = call.stream('/etcdserverpb.Lease/LeaseKeepAlive', {}, await tokenOf('writer'));
    keeps.write({ ID: 5n });
    await auth.change(UserAction.revokeRole, { user: 'writer', role: 'writer' });
    answer({ isPermitted: true, owner: undefined });
    await node.scheduler.settle();
    expect(renewed).not.toHaveBeenCalled();
    expect(keeps.status).toMatchObject({ code: 14 });
  });

  it('a snapshot contains the users but not the token secret', async () => {
    const file = call.stream('/etcdserverpb.Maintenance/Snapshot', {}, await tokenOf('root'));
    await expect.poll(() => file.status?.code, LONG_WAIT).toBe(0);
    const bytes = Buffer.concat(file.sent.map(({ blob }) => blob));
    expect([bytes.includes('reader'), bytes.includes(Buffer.from(node.store.users.secret))]).toEqual([true, false]);
  });

  it("does not return one user's idempotency record to another user", async () => {
    const propose = vi.spyOn(node.services.router.forKey(b('k')), 'propose');
    const put = async (user: string, number: number) => {
      const numbered = { 'idempotency-key': `x.${number}`, 'idempotency-settled': `${number - 1}` };
      return call.unary('/etcdserverpb.KV/Put', { key: b('k') }, { ...(await tokenOf(user)), ...numbered });
    };
    await put('both', 1);
    const [kind, payload = b('')] = propose.mock.calls[0] ?? [];
    expect([kind, OnceWrite.decode(payload).id?.user]).toEqual([CommandKind.once, 'both']);
    // Another user's write with that key takes effect, and cannot discard the idempotency record either.
    const { header } = await put('writer', 1);
    await put('writer', 2);
    expect((await put('both', 1)).header.revision).toBe(header.revision - 1);
  });

  it("reports a rejected watch and keeps the stream's other watches open", async () => {
    await addUser('other', READ, 'a', 'b');
    const watch = call.stream('/etcdserverpb.Watch/Watch', {}, await tokenOf('other'));
    watch.write({ createRequest: { key: b('a') } });
    watch.write({ createRequest: { key: b('b') } });
    await node.scheduler.settle();
    const reason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
    expect(watch.sent).toMatchObject([
      { created: true, canceled: false, watchId: 0 },
      { created: true, canceled: true, watchId: -1, cancelReason: reason },
    ]);
    expect(watch.status).toBeUndefined();
  });

  it('ends a stream when its caller loses a permission, but not when it gains one or other users change', async () => {
    const { auth } = node.services;
    await addUser('other', READWRITE, 'a', 'b');
    const metadata = await tokenOf('other');
    const watch = call.stream('/etcdserverpb.Watch/Watch', {}, metadata);
    watch.write({ createRequest: { key: b('a') } });
    const more = { permType: READ, key: b('c') };
    await auth.change(UserAction.grantPermission, { role: 'other', permission: more });
    await auth.change(UserAction.deleteUser, { user: 'writer' });
    expect(watch.status).toBeUndefined();
    await auth.change(UserAction.revokePermission, { role: 'other', permission: more });
    // Nothing on the stream depended on that permission.
    expect(watch.status).toBeUndefined();
    await auth.change(UserAction.revokePermission, { role: 'other', permission: { key: b('a'), rangeEnd: b('b') } });
    expect(watch.status).toMatchObject({ code: 14 });
    expect(node.services.watch.watchers).toBe(0);
    // Root's access comes from the role itself, not from a permission entry.
    await auth.change(UserAction.grantRole, { user: 'reader', role: 'root' });
    const roots = call.stream('/etcdserverpb.Watch/Watch', {}, await tokenOf('reader'));
    roots.write({ createRequest: { key: b('a') } });
    await auth.change(UserAction.revokeRole, { user: 'reader', role: 'root' });
    expect(roots.status).toMatchObject({ code: 14 });
    await auth.change(UserAction.changePassword, { user: 'other', password: 'x' });
    expect(await call.refusal('/etcdserverpb.KV/Range', { key: b('a') }, metadata)).toBe(INVALID);
  });
});

it.each<[string, object]>([
  ['/etcdserverpb.Cluster/MemberList', {}],
  ['/etcdserverpb.Maintenance/Status', {}],
  ['/etcdserverpb.Maintenance/Alarm', { action: AlarmAction.GET }],
  ['/etcdserverpb.Auth/AuthStatus', {}],
])('%s needs a login only with --auth-protect-status', async (path, request) => {
  await expect(call.unary(path, request)).resolves.toBeDefined();
  await start({ authProtectStatus: true });
  expect(await call.refusal(path, request)).toBe(NOBODY);
  await expect(call.unary(path, request, await tokenOf('nothing'))).resolves.toBeDefined();
});

it('accepts a token after "Bearer"', async () => {
  const authorization = `Bearer ${(await tokenOf('writer')).token}`;
  await expect(call.unary('/etcdserverpb.KV/Put', { key: b('k') }, { authorization })).resolves.toBeDefined();
  expect(await call.refusal('/etcdserverpb.KV/Put', { key: b('k') }, { authorization: 'Bearer ' })).toBe(INVALID);
});

it.each(['before it is proposed', 'on its way to the log'])(
  'an anonymous password change fails if AuthEnable overtakes it %s',
  async (where) => {
    const { auth } = node.services;
    await node.group.propose(CommandKind.changeMember, encodeIncarnation(1n));
    await auth.change(UserAction.disable, {});
    const hash = await auth.hashOf({ password: 'taken', hashedPassword: '' });
    const { propose } = node.group;
    if (where === 'before it is proposed')
      vi.spyOn(auth, 'hashOf').mockImplementationOnce(() => auth.enable().then(() => hash));
    else
      vi.spyOn(node.group, 'propose').mockImplementationOnce((...args) => auth.enable().then(() => propose(...args)));
    const request = { name: 'root', password: 'taken' };
    expect(await call.refusal('/etcdserverpb.Auth/UserChangePassword', request)).toBe(NOBODY);
    await expect(auth.authenticate('root', 'taken')).rejects.toThrow('authentication failed');
  },
);

it("checks a lease's keys when they are listed, not only when the request arrives", async () => {
  node.leases.set(5n, 10);
  vi.spyOn(node.services.lessor, 'inspectHere').mockReturnValue({ isPermitted: true, owner: undefined });
  const request = { ID: 5n, keys: true };
  expect(await call.refusal('/etcdserverpb.Lease/LeaseTimeToLive', request, await tokenOf('nothing'))).toBe(DENIED);
});

it.each([
  ['writer', 1],
  ['both', 0],
])('a lost session stream shortens a lease only if the caller owns it: granted by %s', async (name, shortened) => {
  node.leases.set(5n, 10);
  const { lessor } = node.services;
  vi.spyOn(lessor, 'inspectHere').mockReturnValue({ isPermitted: true, owner: { name, revision: 1 } });
  const abandon = vi.spyOn(lessor, 'abandon');
  const keeps = call.stream('/hexkeep.v1.Sessions/Keep', {}, await tokenOf('writer'));
  keeps.write({ lease: 5n });
  await node.scheduler.settle();
  keeps.context!.cancel();
  await node.scheduler.settle();
  expect(abandon.mock.calls.flatMap(([leases]) => leases)).toHaveLength(shortened);
});

it('AuthEnable waits for anonymous requests in flight', async () => {
  const { auth, router } = node.services;
  await auth.change(UserAction.disable, {});
  const group = router.forKey(b('k'));
  const propose = group.propose.bind(group);
  const begin: (() => void)[] = [];
  const held = new Promise<void>((resolve) => begin.push(resolve));
  vi.spyOn(group, 'propose').mockImplementation((kind, ...rest) =>
    kind === CommandKind.put ? held.then(() => propose(kind, ...rest)) : propose(kind, ...rest),
  );
  const put = call.refusal('/etcdserverpb.KV/Put', { key: b('k') });
  let isOn = false;
  const enabled = auth.enable().then(() => {
    isOn = true;
  });
  await node.scheduler.settle();
  expect([auth.enabled, isOn]).toEqual([true, false]);
  for (const fn of begin) fn();
  await enabled;
  // The caller must not learn whether the write took effect.
  expect(await put).toBe('14 etcdserver: request timed out');
});

it.each<[string, object]>([
  ['/etcdserverpb.KV/Compact', { revision: 1, physical: true }],
  ['/etcdserverpb.Maintenance/Defragment', {}],
  ['/hexkeep.v1.Partitions/Split', { from: 1 }],
  ['/hexkeep.v1.Routing/Add', { rule: { prefix: b('k') } }],
])('AuthEnable does not wait for a long-running %s', async (path, request) => {
  const { auth } = node.services;
  await auth.change(UserAction.disable, {});
  const never = new Promise<never>(() => {});
  vi.spyOn(node.services, 'defragment').mockReturnValue(never);
  const { propose } = node.group;
  vi.spyOn(node.group, 'propose').mockImplementation(async (kind, ...rest) =>
    kind === CommandKind.compact
      ? { index: 1, term: 1, revision: 1, error: undefined, response: { kind: 'compact', physical: never } }
      : propose(kind, ...rest),
  );
  node.group.setLeaderHandler(PeerMethod.routingChange, () =>
    RoutingEdited.encode({ table: { version: 1, pending: true }, keys: 1, canMove: true }),
  );
  const waits = Promise.allSettled([call.unary(path, request)]);
  await node.scheduler.settle();
  const enabled = auth.enable();
  await node.scheduler.advance(1_000);
  await enabled;
  await waits;
});
