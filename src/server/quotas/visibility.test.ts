import { describe, expect, it } from 'vitest';
import { Type as PermissionType } from '../../../proto/gen/permission.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { encodeIncarnation } from '../../../test/support/fakes/cluster-version.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { UserAction } from '../../mvcc/tables/user-table.js';
import { createMetrics } from '../../observability/metrics.js';
import { createApi } from '../api.js';
import { createMethods } from '../methods.js';

const b = (text: string): Buffer => Buffer.from(text);
const RULES = ['teams/', 'teams/a/x/', 'teams/b/'];

/** Users a and b may write below teams/a/ and teams/b/. Each limit has refused one login. */
async function start({ exposeTenantNames = false, authenticates = true } = {}) {
  const node = await FakeNode.create({ exposeTenantNames });
  const { auth } = node.services;
  const api = createApi(node.services);
  const call = new FakeCaller(createMethods(api));
  const metrics = createMetrics(node.services, { process: false });
  metrics.observer.limits?.(api.interceptor.limits.refused);
  await node.group.propose(CommandKind.changeMember, encodeIncarnation(1n));
  const rules = RULES.map((prefix) => ({ prefix: b(prefix), segments: 1 }));
  await node.group.propose(CommandKind.route, RoutingTable.encode({ version: 1, rules }));
  for (const user of ['root', 'a', 'b']) {
    const password = await auth.hashOf({ password: user, hashedPassword: '' });
    await auth.change(UserAction.addUser, { user, password });
    await auth.change(UserAction.addRole, { role: user });
    await auth.change(UserAction.grantRole, { user, role: user });
    const permission = { permType: PermissionType.WRITE, key: b(`teams/${user}/`), rangeEnd: b(`teams/${user}0`) };
    if (user !== 'root') await auth.change(UserAction.grantPermission, { role: user, permission });
  }
  for (const user of ['x', 'y']) {
    await call.unary('/hexkeep.v1.Limits/Set', { limit: { name: `team-${user}`, user, verb: 'auth', rate: 1 } });
  }
  if (authenticates) await auth.enable();
  const refusals: string[] = [];
  for (const name of ['x', 'x', 'y', 'y'])
    refusals.push(await call.refusal('/etcdserverpb.Auth/Authenticate', { name }));
  const as = async (user: string) => (authenticates ? { token: await auth.authenticate(user, user) } : {});
  return {
    call,
    as,
    refusal: refusals[1],
    samples: (await metrics.text()).match(/^hexkeep_limited_requests_total.*/gm),
    rulesOf: async (path: string, user: string): Promise<string[]> =>
      (await call.unary(path, {}, await as(user))).rules.map(
        ({ prefix }: { prefix: Uint8Array }) => `${Buffer.from(prefix)}`,
      ),
  };
}

const LISTS = ['/hexkeep.v1.Routing/List', '/hexkeep.v1.Server/Routes'];
const LOCATE = '/hexkeep.v1.Partitions/Locate';

describe('when authentication is enabled', () => {
  it.each(LISTS)('%s shows a user the rules for its own keys only', async (path) => {
    const { rulesOf } = await start();
    expect(await rulesOf(path, 'a')).toEqual(['teams/', 'teams/a/x/']);
    expect(await rulesOf(path, 'b')).toEqual(['teams/', 'teams/b/']);
    expect(await rulesOf(path, 'root')).toEqual(RULES);
  });

  it('a user locates its own keys only, whether or not a rule applies', async () => {
    const { call, as } = await start();
    expect((await call.unary(LOCATE, { key: b('teams/a/1') }, await as('a'))).partition).toBe(1);
    for (const key of ['teams/b/1', 'other']) {
      expect(await call.refusal(LOCATE, { key: b(key) }, await as('a'))).toBe('7 etcdserver: permission denied');
    }
  });

  it('anonymous callers see no names of limits', async () => {
    const { refusal, samples } = await start();
    expect(refusal).toContain('the limit "(hidden)" allows');
    expect(samples).toEqual(['hexkeep_limited_requests_total{limit="(hidden)"} 2']);
  });

  it('users do not share idempotency keys', async () => {
    const { call, as } = await start();
    const put = async (user: string): Promise<number> => {
      const metadata = { ...(await as(user)), 'idempotency-key': 'order 12' };
      return (await call.unary('/etcdserverpb.KV/Put', { key: b(`teams/${user}/12`) }, metadata)).header.revision;
    };
    expect([await put('a'), await put('b'), await put('a'), await put('b')]).toEqual([2, 3, 2, 3]);
  });
});

it.each([{ exposeTenantNames: true }, { authenticates: false }])('with %j nothing is hidden', async (options) => {
  const { call, as, rulesOf, refusal, samples } = await start(options);
  for (const path of LISTS) expect(await rulesOf(path, 'a')).toEqual(RULES);
  expect((await call.unary(LOCATE, { key: b('teams/b/1') }, await as('a'))).rule.prefix).toEqual(b('teams/b/'));
  expect(refusal).toContain('the limit "team-x" allows');
  expect(samples).toEqual(['x', 'y'].map((user) => `hexkeep_limited_requests_total{limit="team-${user}"} 1`));
});
