// How the server treats each RPC. No other file selects behaviour by an RPC's path or name, and an RPC without a
// complete row does not compile.

import { AlarmAction, type TxnRequest } from '../../proto/gen/rpc.js';
import type { RPCS } from '../../proto/gen/rpcs.js';
import type { User } from '../../proto/gen/users.js';
import { EMPTY } from '../../proto/wire.js';
import type { Access } from '../auth/permissions.js';
import { isReadOnly } from '../kv/evaluate-read-txn.js';
import { effectsOfDeletion, effectsOfGrant, effectsOfSession, effectsOfTxn } from './audit/effects.js';
import type { Effects } from './audit/record.js';
import { type Put, putOfCandidate, putOfProclaim } from './quotas/additions.js';
import * as named from './request-keys.js';

/** Who may call a method when authentication is enabled. Keys and leases need their own permissions. */
export type Callers = 'everybody' | 'users' | 'root';

export interface Traits<Req> {
  /** Some releases of etcd serve the request without a login, and Patroni relies on it. See `authProtectStatus`. */
  readonly isPublicStatus: (request: Req) => boolean;
  /** Whether `user` may make this request although the method otherwise requires root. */
  readonly isOpenTo: (user: User, request: Req) => boolean;
  /** The user name that a login claims. */
  readonly loginOf: (request: Req) => string | undefined;
  /** A learner, a member with a full disk and a former primary serve the request, although they may be behind. */
  readonly acceptsStaleData: (request: Req) => boolean;
  /** It returns no keys or leases, so it is served also while corrupt, loading or switched over, or with a full disk. */
  readonly isServedWithoutData: boolean;
  /** A standby `serves` writes, which apply rejects: a member may not have applied the promotion yet. */
  readonly standby: 'serves' | 'evenLoading' | 'evenDemoted' | 'refuses';
  /** If undefined, the verb is `admin` for a root-only method, and otherwise `read` or `write`. */
  readonly verb: 'auth' | 'renew' | undefined;
  /** The call may run until it is cancelled, because it waits for other clients or processes much data. */
  readonly waits: boolean;
  /** An ordinary KV read or write. Lease requests and cluster maintenance take priority over these. */
  readonly isBulk: boolean;
  /** How memory/metering.ts bounds the call. The default is to charge its `response` once that is known. */
  readonly memory: 'response' | 'range' | 'put' | 'deletion' | 'txn' | 'login' | 'hash' | 'endless';
  /** For quotas: the puts that the request may execute, and whether it creates a watch. */
  readonly adds: (request: Req) => Put | TxnRequest | undefined;
  readonly opensWatch: (request: Req) => boolean;
  /** For the audit log: what a successful write changed, according to its response. */
  readonly effects: (request: Req, response: unknown) => Effects | undefined;
  /** For the audit log: the lease or key that the request deletes without reporting it in the response. */
  readonly releases: (request: Req) => bigint | Uint8Array | undefined;
  /** It can take effect and still fail with ResourceExhausted, if there is no capacity for its response. */
  readonly mayDelete: boolean;
  /** The series of all but `rare` methods start at zero. Diagnostics report the latency of `reads` and `writes`. */
  readonly metrics: 'reads' | 'writes' | 'common' | 'rare';
  /** etcd's metrics give such a request a type of its own. */
  readonly isReadOnlyTxn: (request: Req) => boolean;
  /** A stream that is timed like a unary call. Other streams last as long as their clients want. */
  readonly isFiniteStream: boolean;
  /** A stream of events. As in etcd, it stays open on an isolated member, unless its client requires a leader. */
  readonly isSubscription: boolean;
  /** It is left out of the traffic report, so that a monitoring tool does not report itself. */
  readonly isStatus: boolean;
  /** It waits for members that do not respond. In the slow-request log it would hide what it is meant to explain. */
  readonly asksAllMembers: boolean;
}

export type Row<Req> = readonly [
  callers: Callers,
  /** `read` if a request changes nothing but the `keys` that it writes. */
  access: Access,
  keys: named.Keys<Req>,
  leases: named.Leases<Req>,
  /** The JSON gateway's paths, relative to its prefixes. etcd's RPCs use etcd's paths. */
  gateway: string | readonly string[],
  traits: Traits<Req>,
];

const { none, everything, readOf, writeOf, keysOfTxn, keysOfWatch, readsQueue, writesQueue, keyOfLeader } = named;
const { ofPrefix, ofPrefixes, ofRule, uses, leaseOf, leaseOfLeader, leasesOfTxn, renews } = named;
const [always, never, nothing] = [(): boolean => true, (): boolean => false, (): undefined => undefined];
const isSerializable = ({ serializable }: { readonly serializable: boolean }): boolean => serializable;

// biome-ignore format: one line for each group of traits
const PLAIN: Traits<unknown> = {
  isPublicStatus: never, isOpenTo: never, loginOf: nothing,
  acceptsStaleData: never, isServedWithoutData: false, standby: 'serves',
  verb: undefined, waits: false, isBulk: false, memory: 'response', adds: nothing, opensWatch: never,
  effects: nothing, releases: nothing, mayDelete: false,
  metrics: 'rare', isReadOnlyTxn: never,
  isFiniteStream: false, isSubscription: false, isStatus: false, asksAllMembers: false,
};
const COMMON: Traits<unknown> = { ...PLAIN, metrics: 'common' };
const BULK: Traits<unknown> = { ...PLAIN, isBulk: true, metrics: 'writes' };
const DELETING: Traits<unknown> = { ...BULK, mayDelete: true };
const WAITS: Traits<unknown> = { ...PLAIN, waits: true };
const CANDIDATE = { ...WAITS, adds: putOfCandidate };
const REROUTING: Traits<unknown> = { ...WAITS, standby: 'refuses' };
/** A former primary refuses the other requests of ordinary users. */
const INSPECTION: Traits<unknown> = { ...PLAIN, standby: 'evenDemoted' };
const AUTH: Traits<unknown> = { ...PLAIN, verb: 'auth' };
const MAY_BE_STALE: Traits<unknown> = { ...PLAIN, acceptsStaleData: always };
const ENDLESS: Traits<unknown> = { ...PLAIN, memory: 'endless' };
const REPAIR: Traits<unknown> = { ...PLAIN, isServedWithoutData: true };
const STATUS: Traits<unknown> = { ...REPAIR, isStatus: true };
const USAGE: Traits<unknown> = { ...PLAIN, isStatus: true, asksAllMembers: true };
const DIAGNOSTIC: Traits<unknown> = { ...STATUS, acceptsStaleData: always, asksAllMembers: true };

/** The row of every plain HTTP endpoint. */
export const HTTP_ROW: Row<unknown> = ['everybody', 'read', none, none, [], { ...REPAIR, acceptsStaleData: always }];

type Rpcs = typeof RPCS;

// biome-ignore format: one row for each RPC
export const ROWS: { readonly [Name in keyof Rpcs]: Row<ReturnType<Rpcs[Name]['request']['decode']>> } = {
  'KV.range': ['users', 'read', readOf, none, 'kv/range',
    { ...BULK, memory: 'range', metrics: 'reads', acceptsStaleData: isSerializable }],
  'KV.rangeStream': ['users', 'read', readOf, none, [],
    { ...COMMON, isFiniteStream: true, acceptsStaleData: isSerializable }],
  'KV.put': ['users', 'write', writeOf, leaseOf, 'kv/put', { ...BULK, memory: 'put', adds: (put) => put }],
  'KV.deleteRange': ['users', 'write', writeOf, none, 'kv/deleterange',
    { ...DELETING, memory: 'deletion', effects: effectsOfDeletion }],
  'KV.txn': ['users', 'read', keysOfTxn, leasesOfTxn, 'kv/txn',
    { ...DELETING, memory: 'txn', effects: effectsOfTxn, adds: (txn) => txn, isReadOnlyTxn: isReadOnly }],
  'KV.compact': ['root', 'write', none, none, 'kv/compaction', WAITS],
  'Watch.watch': ['users', 'read', keysOfWatch, none, 'watch',
    { ...COMMON, isSubscription: true, opensWatch: ({ createRequest }) => createRequest !== undefined }],
  'Lease.leaseGrant': ['users', 'write', none, none, 'lease/grant', { ...COMMON, effects: effectsOfGrant }],
  'Lease.leaseRevoke': ['users', 'write', none, ({ ID }) => uses(ID), ['lease/revoke', 'kv/lease/revoke'],
    { ...COMMON, releases: ({ ID }) => ID }],
  'Lease.leaseKeepAlive': ['users', 'write', none, ({ ID }) => renews(ID), 'lease/keepalive',
    { ...COMMON, verb: 'renew' }],
  'Lease.leaseTimeToLive': ['users', 'read', none, ({ ID, keys }) => (keys ? uses(ID, 'read') : none()),
    ['lease/timetolive', 'kv/lease/timetolive'], PLAIN],
  'Lease.leaseLeases': ['users', 'read', none, none, ['lease/leases', 'kv/lease/leases'], PLAIN],
  'Sessions.grant': ['users', 'write', none, none, 'hexkeep/sessions/grant', { ...PLAIN, effects: effectsOfSession }],
  'Sessions.keep': ['users', 'write', none, ({ lease }) => renews(lease), 'hexkeep/sessions/keep',
    { ...PLAIN, verb: 'renew' }],
  'Lock.lock': ['users', 'write', writesQueue, leaseOf, 'lock/lock', CANDIDATE],
  'Lock.unlock': ['users', 'write', writeOf, none, 'lock/unlock', { ...PLAIN, releases: ({ key }) => key }],
  'Locks.acquire': ['users', 'write', writesQueue, leaseOf, [], CANDIDATE],
  'Locks.release': ['users', 'write', writeOf, none, [], { ...PLAIN, releases: ({ key }) => key }],
  'Election.campaign': ['users', 'write', writesQueue, leaseOf, 'election/campaign', CANDIDATE],
  'Election.proclaim': ['users', 'write', keyOfLeader, leaseOfLeader, 'election/proclaim',
    { ...PLAIN, adds: putOfProclaim }],
  'Election.leader': ['users', 'read', readsQueue, none, 'election/leader', PLAIN],
  'Election.observe': ['users', 'read', readsQueue, none, 'election/observe', { ...ENDLESS, isSubscription: true }],
  'Election.resign': ['users', 'write', keyOfLeader, none, 'election/resign',
    { ...PLAIN, releases: ({ leader }) => leader?.key ?? EMPTY }],
  'Cluster.memberList': ['users', 'read', none, none, 'cluster/member/list', { ...STATUS, isPublicStatus: always }],
  'Cluster.memberAdd': ['root', 'write', none, none, 'cluster/member/add', REPAIR],
  'Cluster.memberRemove': ['root', 'write', none, none, 'cluster/member/remove', REPAIR],
  'Cluster.memberUpdate': ['root', 'write', none, none, 'cluster/member/update', REPAIR],
  'Cluster.memberPromote': ['root', 'write', none, none, 'cluster/member/promote', REPAIR],
  'Maintenance.alarm': ['root', 'write', none, none, 'maintenance/alarm',
    { ...REPAIR, isPublicStatus: ({ action }) => action === AlarmAction.GET }],
  'Maintenance.status': ['users', 'read', none, none, 'maintenance/status',
    { ...STATUS, isPublicStatus: always, acceptsStaleData: always }],
  'Maintenance.defragment': ['root', 'write', none, none, 'maintenance/defragment', WAITS],
  'Maintenance.hash': ['root', 'read', everything, none, 'maintenance/hash', { ...REPAIR, memory: 'hash' }],
  'Maintenance.hashKV': ['root', 'read', everything, none, 'maintenance/hashkv', { ...REPAIR, memory: 'hash' }],
  'Maintenance.snapshot': ['root', 'read', everything, none, 'maintenance/snapshot', MAY_BE_STALE],
  'Maintenance.downgrade': ['root', 'write', none, none, 'maintenance/downgrade', PLAIN],
  'Maintenance.moveLeader': ['root', 'write', none, none, 'maintenance/transfer-leadership', PLAIN],
  'Changes.status': ['root', 'read', none, none, [], PLAIN],
  'Changes.base': ['root', 'read', everything, none, [], PLAIN],
  'Changes.follow': ['root', 'read', everything, none, [], ENDLESS],
  'Changes.records': ['root', 'read', everything, none, [], PLAIN],
  'Time.revisionAt': ['users', 'read', none, none, 'hexkeep/time/revisionat', INSPECTION],
  'Time.timeOf': ['users', 'read', none, none, 'hexkeep/time/timeof', INSPECTION],
  'Time.lastDeletion': ['users', 'read', readOf, none, 'hexkeep/time/lastdeletion', PLAIN],
  'Diagnostics.doctor': ['root', 'read', none, none, 'hexkeep/diagnostics/doctor', DIAGNOSTIC],
  'Diagnostics.report': ['root', 'read', none, none, 'hexkeep/diagnostics/report', DIAGNOSTIC],
  'Diagnostics.overview': ['users', 'read', none, none, 'hexkeep/diagnostics/overview', DIAGNOSTIC],
  'Diagnostics.samples': ['users', 'read', none, none, 'hexkeep/diagnostics/samples', DIAGNOSTIC],
  'Diagnostics.events': ['users', 'read', none, none, 'hexkeep/diagnostics/events', DIAGNOSTIC],
  'Diagnostics.slowRequests': ['root', 'read', none, none, 'hexkeep/diagnostics/slowrequests', DIAGNOSTIC],
  'Diagnostics.logs': ['root', 'read', none, none, [], DIAGNOSTIC],
  'Diagnostics.profile': ['root', 'read', none, none, [], { ...DIAGNOSTIC, isServedWithoutData: false, waits: true }],
  'Upgrade.status': ['root', 'read', none, none, [], { ...STATUS, acceptsStaleData: always }],
  'Upgrade.finish': ['root', 'write', none, none, [], REPAIR],
  'Standby.status': ['root', 'read', none, none, [], { ...PLAIN, standby: 'evenLoading' }],
  'Standby.exchange': ['root', 'write', none, none, [], { ...WAITS, standby: 'evenLoading' }],
  'Standby.rejoin': ['root', 'write', everything, none, [], { ...WAITS, isServedWithoutData: true }],
  'Standby.promote': ['root', 'write', none, none, [], { ...WAITS, standby: 'evenLoading' }],
  'Partitions.list': ['users', 'read', none, none, 'hexkeep/partitions/list', { ...MAY_BE_STALE, isStatus: true }],
  'Partitions.locate': ['users', 'read', none, none, 'hexkeep/partitions/locate', MAY_BE_STALE],
  'Partitions.show': ['users', 'read', none, none, 'hexkeep/partitions/show', INSPECTION],
  'Partitions.ring': ['users', 'read', none, none, 'hexkeep/partitions/ring', INSPECTION],
  'Partitions.move': ['root', 'write', none, none, 'hexkeep/partitions/move', PLAIN],
  'Partitions.balance': ['root', 'write', none, none, 'hexkeep/partitions/balance', PLAIN],
  'Partitions.recover': ['root', 'write', none, none, 'hexkeep/partitions/recover', PLAIN],
  'Partitions.split': ['root', 'write', none, none, 'hexkeep/partitions/split', REROUTING],
  'Partitions.merge': ['root', 'write', none, none, 'hexkeep/partitions/merge', REROUTING],
  'Routing.list': ['users', 'read', none, none, 'hexkeep/routing/list', INSPECTION],
  'Routing.check': ['users', 'read', ofRule, none, 'hexkeep/routing/check', PLAIN],
  'Routing.add': ['root', 'write', ofRule, none, 'hexkeep/routing/add', REROUTING],
  'Routing.remove': ['root', 'write', ofPrefix, none, 'hexkeep/routing/remove', REROUTING],
  // These two limit their responses to what the caller may read.
  'Usage.stored': ['users', 'read', none, none, 'hexkeep/usage/stored', { ...USAGE, waits: true }],
  'Usage.traffic': ['users', 'read', none, none, 'hexkeep/usage/traffic', USAGE],
  'Placement.list': ['users', 'read', none, none, 'hexkeep/placement/list', INSPECTION],
  'Placement.set': ['root', 'write', ofPrefixes, none, 'hexkeep/placement/set', REROUTING],
  'Placement.remove': ['root', 'write', ofPrefix, none, 'hexkeep/placement/remove', REROUTING],
  'Placement.pinSequencer': ['root', 'write', none, none, 'hexkeep/placement/pin-sequencer', PLAIN],
  'Limits.set': ['root', 'write', none, none, [], PLAIN],
  'Limits.get': ['root', 'read', none, none, [], PLAIN],
  'Limits.list': ['root', 'read', none, none, [], PLAIN],
  'Limits.delete': ['root', 'write', none, none, [], PLAIN],
  'Server.describe': ['everybody', 'read', none, none, [], { ...STATUS, acceptsStaleData: always }],
  'Server.routes': ['users', 'read', none, none, [], { ...MAY_BE_STALE, isStatus: true }],
  'Auth.authenticate': ['everybody', 'read', none, none, 'auth/authenticate',
    { ...AUTH, isServedWithoutData: true, memory: 'login', loginOf: ({ name }) => name }],
  'Auth.authStatus': ['users', 'read', none, none, 'auth/status', { ...AUTH, isPublicStatus: always, standby: 'evenDemoted' }],
  'Auth.authEnable': ['root', 'write', none, none, 'auth/enable', AUTH],
  'Auth.authDisable': ['root', 'write', none, none, 'auth/disable', AUTH],
  'Auth.userAdd': ['root', 'write', none, none, 'auth/user/add', AUTH],
  'Auth.userGet': ['root', 'read', none, none, 'auth/user/get',
    { ...AUTH, isOpenTo: (user, { name }) => name === user.name }],
  'Auth.userList': ['root', 'read', none, none, 'auth/user/list', AUTH],
  'Auth.userDelete': ['root', 'write', none, none, 'auth/user/delete', AUTH],
  'Auth.userChangePassword': ['root', 'write', none, none, 'auth/user/changepw', AUTH],
  'Auth.userGrantRole': ['root', 'write', none, none, 'auth/user/grant', AUTH],
  'Auth.userRevokeRole': ['root', 'write', none, none, 'auth/user/revoke', AUTH],
  'Auth.roleAdd': ['root', 'write', none, none, 'auth/role/add', AUTH],
  'Auth.roleGet': ['root', 'read', none, none, 'auth/role/get',
    { ...AUTH, isOpenTo: (user, { role }) => user.roles.includes(role) }],
  'Auth.roleList': ['root', 'read', none, none, 'auth/role/list', AUTH],
  'Auth.roleDelete': ['root', 'write', none, none, 'auth/role/delete', AUTH],
  'Auth.roleGrantPermission': ['root', 'write', none, none, 'auth/role/grant', AUTH],
  'Auth.roleRevokePermission': ['root', 'write', none, none, 'auth/role/revoke', AUTH],
  'Health.check': ['everybody', 'read', none, none, [], STATUS],
  'Health.watch': ['everybody', 'read', none, none, [], { ...STATUS, memory: 'endless' }],
  'ServerReflection.serverReflectionInfo': ['everybody', 'read', none, none, [], REPAIR],
  // The stream is not intercepted: each call in it passes the request chain of its own method.
  'Pipeline.run': ['everybody', 'read', none, none, [], PLAIN],
};
