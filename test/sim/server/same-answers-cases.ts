// For each RPC, requests that every member must answer alike. A case leaves the cluster as it has found it, apart from
// keys, leases and the limit `q`, which are removed after each turn.

import { expect } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import type { LimitInit } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, KVService, RangeResponse } from '../../../proto/gen/rpc.js';
import type { Init, Name, Response, Turn } from './same-answers-scene.js';

type Case<N extends Name> = (turn: Turn<N>) => Promise<unknown>;
type Any = Pick<Turn<Name>, 'here' | 'elsewhere' | 'scene' | 'member' | 'token'>;
type Shown<N extends Name> = (response: Response<N>) => unknown;

const b = (text: string): Buffer => Buffer.from(text);
/** With several partitions, these keys are in more than one. */
export const KEYS = ['ka/1', 'kb/1', 'kc/1', 'kd/1'].map(b);
export const ALL = { key: b('k'), rangeEnd: b('l') };
const [key, name, value] = [b('ka/1'), b('ka'), b('value')];
const [lease, ENDED, UNKNOWN_MEMBER] = [7n, 8n, 99n];
const NOSPACE = { alarm: AlarmType.NOSPACE, memberID: 1n };
const RULE = { prefix: b('r/'), segments: 1 };
const LIMIT = { name: 'q', prefix: b('k') };
const USER = { name: 'u', options: { noPassword: true } };
const ROOT = { name: 'root', password: 'secret' };

/** For a response that describes the member itself, or the moment. Only its success is compared. */
const own = (): string => 'served';
const asks =
  <N extends Name>(request: Init<N>, shown?: Shown<N>): Case<N> =>
  (t) =>
    t.ask(request, shown);
const refuses =
  <N extends Name>(request: Init<N>, reason: string | RegExp): Case<N> =>
  (t) =>
    t.refused(request, reason);
const after =
  <N extends Name>(prepare: (t: Any) => Promise<unknown>, request: Init<N>, shown?: Shown<N>): Case<N> =>
  (t) =>
    prepare(t).then(() => t.ask(request, shown));

const putsOf = (keys: readonly Buffer[], id = 0n) =>
  keys.map((one) => ({ requestPut: { key: one, value, lease: id } }));
const grant = (t: Any) => t.elsewhere('Lease.leaseGrant', { ID: lease, TTL: 600 });
const campaign = (t: Any) => grant(t).then(() => t.elsewhere('Election.campaign', { name, lease, value }));

/** Resolves to the revision of the write. */
async function fill(t: Any): Promise<number> {
  await grant(t);
  return (await t.elsewhere('KV.txn', { success: putsOf(KEYS, lease) })).header?.revision ?? 0;
}

/** Sets a limit, and lets the member learn its usage. */
async function limit(t: Any, quota: LimitInit): Promise<void> {
  await t.elsewhere('Limits.set', { limit: { ...LIMIT, ...quota } });
  await t.here('Limits.list', {});
}

const fillQuota = (t: Any) => fill(t).then(() => limit(t, { keys: KEYS.length, leasesMax: 1 }));

/** A request that adds a key is refused by a full quota, and accepted directly after a deletion. */
const addsKey =
  <N extends Name>(request: Init<N>): Case<N> =>
  async (t) => {
    await fillQuota(t);
    await t.refused(request, 'allows 4 keys, and there are 4');
    await t.elsewhere('KV.deleteRange', { key });
    await t.ask(request);
  };

const withUser =
  <N extends Name>(request: Init<N>): Case<N> =>
  async (t) => {
    await t.elsewhere('Auth.userAdd', USER);
    await t.elsewhere('Auth.roleAdd', { name: 'r' });
    await t.elsewhere('Auth.userGrantRole', { user: 'u', role: 'r' });
    await t.elsewhere('Auth.roleGrantPermission', { name: 'r', perm: { key } });
    await t.ask(request);
    await t.elsewhere('Auth.userDelete', USER);
    await t.elsewhere('Auth.roleDelete', { role: 'r' });
  };

const withLogin =
  <N extends Name>(request: Init<N>): Case<N> =>
  async (t) => {
    await t.elsewhere('Auth.userAdd', ROOT);
    await t.elsewhere('Auth.userGrantRole', { user: 'root', role: 'root' });
    await t.elsewhere('Auth.authEnable', {});
    t.token = (await t.elsewhere('Auth.authenticate', ROOT)).token;
    await t.ask(request);
    await t.elsewhere('Auth.authDisable', {});
    t.token = '';
    await t.elsewhere('Auth.userDelete', ROOT);
  };

/** For a response that depends on earlier turns: another member must give the same one now. */
const agrees =
  <N extends Name>(method: N, request: Init<N>, shown: Shown<N>): Case<N> =>
  async (t) => {
    await fill(t);
    expect(shown(await t.ask(request, own))).toEqual(shown(await t.elsewhere(method, request)));
  };

const hasNewestValues =
  <N extends Name>(method: N, bytesOf: (response: Response<N>) => Uint8Array): Case<N> =>
  async (t) => {
    const puts = KEYS.map((one) => ({ key: one, value: b(`${method} ${t.member} ${one}`) }));
    await t.elsewhere('KV.txn', { success: puts.map((requestPut) => ({ requestPut })) });
    const all = Buffer.concat((await t.scene.drain(t.member, method)).map(bytesOf));
    expect(puts.filter((put) => !all.includes(put.value))).toEqual([]);
    t.answers.push('complete');
  };

const withLearner =
  <N extends Name>(use: (t: Turn<N>, ID: bigint) => Promise<unknown>): Case<N> =>
  async (t) => {
    const { member } = await t.elsewhere('Cluster.memberAdd', { peerURLs: ['http://n9:2380'], isLearner: true });
    await use(t, member?.ID ?? 0n);
    await t.here('Cluster.memberRemove', { ID: member?.ID });
  };

export const CASES: { readonly [N in Name]: Case<N> } = {
  'KV.range': async (t) => {
    const revision = await fill(t);
    await t.ask({ ...ALL, revision });
    await t.ask({ key });
    await t.elsewhere('KV.compact', { revision });
    await t.refused({ key, revision: revision - 1 }, 'compacted');
    await t.refused({ key, revision: 2 ** 40 }, 'future revision');
  },
  'KV.rangeStream': after(fill, ALL),
  'KV.put': async (t) => {
    await fillQuota(t);
    for (const one of KEYS) await t.ask({ key: one, value, lease, prevKv: true });
    await t.refused({ key: b('kz/1') }, 'allows 4 keys');
    await t.refused({ key, lease: ENDED }, 'allows 1 leases with keys, and there are 1');
    await t.elsewhere('Limits.set', { limit: { ...LIMIT, keys: 5 } });
    await Promise.all([key, b('kz/1')].map((one) => t.ask({ key: one })));
    await limit(t, { bytes: 10 });
    await t.refused({ key }, 'allows 10 bytes');
    const { header } = await t.elsewhere('KV.deleteRange', ALL);
    await t.ask({ key });
    await limit(t, { historyBytes: 100 });
    await expect(t.here('KV.put', { key })).rejects.toThrow('bytes of history');
    await t.elsewhere('KV.compact', { revision: header?.revision });
    await t.ask({ key });
  },
  'KV.deleteRange': after(fillQuota, { ...ALL, prevKv: true }),
  'KV.txn': async (t) => {
    await fill(t);
    await limit(t, { bytes: 40 });
    await t.ask({ success: putsOf(KEYS, lease) });
    for (const keys of [KEYS, ...KEYS.map((one) => [one])]) {
      await t.ask({ success: putsOf(keys, lease) });
      await t.elsewhere('Lease.leaseRevoke', { ID: lease });
      await grant(t);
      await t.ask({ success: putsOf(keys, lease), failure: putsOf(keys, ENDED) });
    }
    await t.refused({ success: putsOf(KEYS, ENDED), failure: putsOf(KEYS, lease) }, 'lease not found');
  },
  'KV.compact': async (t) => {
    const revision = await fill(t);
    await t.ask({ revision, physical: true });
    await t.refused({ revision }, 'compacted');
  },
  'Watch.watch': async (t) => t.ask({ createRequest: { ...ALL, startRevision: await fill(t) } }, undefined, 1),
  'Lease.leaseGrant': async (t) => {
    await grant(t);
    await t.refused({ ID: lease, TTL: 600 }, 'already exists');
    await t.elsewhere('Lease.leaseRevoke', { ID: lease });
    await t.ask({ ID: lease, TTL: 600 });
  },
  'Lease.leaseRevoke': after(fill, { ID: lease }),
  'Lease.leaseKeepAlive': after(grant, { ID: lease }),
  'Lease.leaseTimeToLive': after(fill, { ID: lease, keys: true }, ({ grantedTTL, keys }) => [
    grantedTTL,
    keys.map(String).sort(),
  ]),
  'Lease.leaseLeases': after(grant, {}),
  'Sessions.grant': asks({ lease, ttlMs: 60_000 }),
  'Sessions.keep': after(grant, { lease }),
  'Lock.lock': addsKey({ name, lease }),
  'Lock.unlock': async (t) => t.ask({ key: (await campaign(t)).leader?.key }),
  'Locks.acquire': addsKey({ name, lease }),
  'Locks.release': async (t) => t.ask(await grant(t).then(() => t.elsewhere('Locks.acquire', { name, lease }))),
  'Election.campaign': addsKey({ name, lease, value }),
  'Election.proclaim': async (t) => {
    const { leader } = await campaign(t);
    await limit(t, { keys: 1, leasesMax: 1 });
    await t.ask({ leader, value });
  },
  'Election.leader': after(campaign, { name }),
  'Election.observe': after(campaign, { name }),
  'Election.resign': async (t) => t.ask(await campaign(t)),
  'Cluster.memberList': withLearner((t) => t.ask({ linearizable: true }, ({ members }) => members.length)),
  'Cluster.memberAdd': refuses({ peerURLs: ['http://n1:2380'] }, 'already exists'),
  'Cluster.memberRemove': refuses({ ID: UNKNOWN_MEMBER }, 'member not found'),
  'Cluster.memberUpdate': withLearner((t, ID) =>
    t.ask({ ID, peerURLs: ['http://n8:2380'] }, ({ members }) => members.flatMap(({ peerURLs }) => peerURLs).sort()),
  ),
  'Cluster.memberPromote': withLearner((t, ID) => t.refused({ ID }, 'in sync with leader')),
  'Maintenance.alarm': async (t) => {
    await t.elsewhere('Maintenance.alarm', { ...NOSPACE, action: AlarmAction.ACTIVATE });
    await t.ask({});
    await t.elsewhere('Maintenance.alarm', { ...NOSPACE, action: AlarmAction.DEACTIVATE });
    await t.here('KV.put', { key });
  },
  // As in etcd, the sizes and the indexes are the member's own.
  'Maintenance.status': agrees('Maintenance.status', {}, ({ header, leader, raftTerm, errors, dbSizeQuota }) => [
    header?.raftTerm,
    leader,
    raftTerm,
    errors,
    dbSizeQuota,
  ]),
  'Maintenance.defragment': after(fill, {}),
  'Maintenance.hash': agrees('Maintenance.hash', {}, ({ hash }) => hash),
  'Maintenance.hashKV': agrees('Maintenance.hashKV', {}, ({ hash, compactRevision }) => [hash, compactRevision]),
  'Maintenance.snapshot': hasNewestValues('Maintenance.snapshot', ({ blob }) => blob),
  'Maintenance.downgrade': refuses({ version: '3.5' }, 'downgrade'),
  // As in etcd, only the leader serves it. Any member can be its target.
  'Maintenance.moveLeader': async (t) => {
    const idOf = (member: string): bigint => t.scene.services(member).memberId;
    const { leader } = await t.here('Maintenance.status', {});
    const from = t.scene.cluster.names.find((one) => idOf(one) === leader) ?? expect.unreachable();
    await expect(t.scene.call(from, 'Maintenance.moveLeader', { targetID: UNKNOWN_MEMBER })).rejects.toThrow(
      'bad leader',
    );
    await t.scene.call(from, 'Maintenance.moveLeader', { targetID: idOf(t.member) });
    const { system, groups } = t.scene.services(from).router;
    if (from !== t.member) expect([system, ...groups].some(({ leadership }) => leadership.isLeader)).toBe(false);
    t.answers.push('moved');
    // The leaders are rebalanced.
    await t.scene.pause(8_000);
  },
  'Changes.status': asks({}, ({ clusterId, incarnationId }) => [clusterId, incarnationId]),
  'Changes.base': hasNewestValues('Changes.base', ({ data }) => data),
  'Changes.follow': async (t) => t.ask({ after: await fill(t) }, ({ data }) => ChangeBatch.decode(data).leases.length),
  'Changes.records': asks({}, ({ pages }) => pages.length),
  'Time.revisionAt': async (t) => {
    await fill(t);
    // The response is the newest sample, and the leader can record another between two requests.
    const request = { timeMs: 2 ** 45 };
    const before = await t.elsewhere('Time.revisionAt', request);
    const { revision } = await t.ask(request, own);
    expect([before.revision, (await t.elsewhere('Time.revisionAt', request)).revision]).toContain(revision);
  },
  'Time.timeOf': async (t) => t.ask({ revision: await fill(t) }, ({ sample }) => sample !== undefined),
  'Time.lastDeletion': async (t) => {
    await fill(t);
    const revision = (await t.elsewhere('KV.deleteRange', { key })).header?.revision;
    expect(await t.ask({ key, revision })).toEqual({ revision });
  },
  'Diagnostics.doctor': asks({}, own),
  'Diagnostics.report': asks({}, own),
  'Diagnostics.overview': asks({}, own),
  'Diagnostics.samples': asks({}, own),
  'Diagnostics.events': asks({}, own),
  'Diagnostics.slowRequests': asks({}, own),
  'Diagnostics.logs': asks({}, own),
  'Diagnostics.profile': refuses({}, 'profil'),
  'Upgrade.status': asks({}),
  'Upgrade.finish': asks({}),
  'Standby.exchange': asks({}),
  'Standby.status': asks({}),
  'Standby.rejoin': refuses({}, 'standby'),
  'Standby.promote': refuses({}, 'standby'),
  'Partitions.list': asks({}, ({ partitions }) => partitions.map(({ slots, voters }) => [slots, voters])),
  'Partitions.locate': agrees('Partitions.locate', { key }, (location) => ({ ...location, header: undefined })),
  'Partitions.show': asks({ partition: 1 }, ({ replicas }) => replicas.map((one) => one.name)),
  'Partitions.ring': asks({}, ({ partitions }) => partitions.map(({ slots, voters }) => [slots, voters])),
  'Partitions.move': refuses({ partition: 1, fromMember: UNKNOWN_MEMBER }, 'is not a voter'),
  'Partitions.balance': asks({}),
  'Partitions.recover': refuses({ lost: ['n9'] }, 'n9'),
  'Partitions.split': refuses({ from: 1, to: 1 }, 'partition'),
  'Partitions.merge': refuses({ from: 1, into: 1 }, 'partition'),
  'Routing.list': asks({}),
  'Routing.check': after(fill, { rule: { prefix: b('ka/'), segments: 1 } }),
  'Routing.add': (t) => t.ask({ rule: RULE }).then(() => t.elsewhere('Routing.remove', RULE)),
  'Routing.remove': after((t) => t.elsewhere('Routing.add', { rule: RULE }), RULE),
  'Usage.stored': after(fill, { prefix: b('k') }, ({ root }) => [root?.size?.keys, root?.size?.liveBytes]),
  'Usage.traffic': asks({}, own),
  'Placement.list': asks({}, ({ rules }) => rules),
  'Placement.set': refuses({ prefixes: [b('p/')], regions: ['eu'] }, /region|--partitions auto/),
  'Placement.remove': refuses({ prefix: b('p/') }, 'p/'),
  'Placement.pinSequencer': asks({}),
  'Limits.set': asks({ limit: { ...LIMIT, keys: 1 } }),
  'Limits.get': after((t) => limit(t, { keys: 9, leasesMax: 9 }).then(() => fill(t)), LIMIT),
  'Limits.list': after(fillQuota, {}),
  'Limits.delete': after((t) => t.elsewhere('Limits.set', { limit: { ...LIMIT, keys: 1 } }), LIMIT),
  'Server.describe': asks({}),
  'Server.routes': asks({}, ({ partitions, rules, slots }) => [partitions, rules, slots]),
  'Auth.authenticate': withLogin(ROOT),
  'Auth.authStatus': withLogin({}),
  'Auth.authEnable': withLogin({}),
  'Auth.authDisable': withLogin({}),
  'Auth.userAdd': (t) => t.ask(USER).then(() => t.elsewhere('Auth.userDelete', USER)),
  'Auth.userGet': withUser(USER),
  'Auth.userList': withUser({}),
  'Auth.userDelete': after((t) => t.elsewhere('Auth.userAdd', USER), USER),
  'Auth.userChangePassword': withUser({ name: 'u', password: 'new' }),
  'Auth.userGrantRole': withUser({ user: 'u', role: 'r' }),
  'Auth.userRevokeRole': withUser({ name: 'u', role: 'r' }),
  'Auth.roleAdd': (t) => t.ask({ name: 'r' }).then(() => t.elsewhere('Auth.roleDelete', { role: 'r' })),
  'Auth.roleGet': withUser({ role: 'r' }),
  'Auth.roleList': withUser({}),
  'Auth.roleDelete': after((t) => t.elsewhere('Auth.roleAdd', { name: 'r' }), { role: 'r' }),
  'Auth.roleGrantPermission': withUser({ name: 'r', perm: ALL }),
  'Auth.roleRevokePermission': withUser({ role: 'r', key }),
  'Health.check': asks({}),
  'Health.watch': asks({}),
  'ServerReflection.serverReflectionInfo': asks({ listServices: '*' }),
  'Pipeline.run': after(
    fill,
    { calls: [{ number: 1, method: KVService.range.path, request: KVService.range.request.encode({ key }) }] },
    ({ answers }) => answers.map(({ response }) => RangeResponse.decode(response)),
  ),
};
