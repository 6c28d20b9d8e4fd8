// The table of all RPCs: who may call each, which keys and leases a request names, and whether it is a write.

import { AuthService } from '../../proto/gen/auth.js';
import { ChangesService } from '../../proto/gen/changes.js';
import { DiagnosticsService } from '../../proto/gen/diagnostics.js';
import { HealthService } from '../../proto/gen/health.js';
import {
  LimitsService,
  LocksService,
  PartitionsService,
  PlacementService,
  RoutingService,
  ServerService,
  SessionsService,
} from '../../proto/gen/hexkeep.js';
import { ServerReflectionService } from '../../proto/gen/reflection_v1.js';
import {
  AlarmAction,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  type RequestOp,
  type TxnRequest,
  WatchService,
} from '../../proto/gen/rpc.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { TimeService } from '../../proto/gen/time.js';
import { UsageService } from '../../proto/gen/usage.js';
import type { User } from '../../proto/gen/users.js';
import { ElectionService, type LeaderKey } from '../../proto/gen/v3election.js';
import { LockService } from '../../proto/gen/v3lock.js';
import { prefixEnd } from '../../proto/slots.js';
import { EMPTY, type MethodDescriptor } from '../../proto/wire.js';
import type { Access } from '../auth/permissions.js';
import { invariant } from '../errors.js';
import { putsOf } from '../mvcc/eval/request-checks.js';
import { candidatePrefix } from '../queue/candidate.js';

/** `rangeEnd` is as in a RangeRequest: empty for a single key, `\0` for all keys from `key` on. */
export interface KeyRange {
  readonly access: Access;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/**
 * Who may call a method when authentication is enabled. The keys and leases in a request need their own permissions.
 */
export type Callers = 'everybody' | 'users' | 'root';

/**
 * A request's use of a lease, which affects or reveals all attached keys. The caller needs `access` to each of those
 * keys.
 */
export interface LeaseUse {
  readonly access: Access;
  readonly lease: bigint;
  /** The user who granted the lease needs no permission for keys that others have attached. */
  readonly isOpenToOwner?: boolean;
}

export interface MethodInfo<Req> {
  readonly path: string;
  readonly isStream: boolean;
  /** A health endpoint, the metrics or a static page rather than an RPC. */
  readonly isPlainHttp?: boolean;
  /**
   * Who may call this method in general. `callersOf` can allow more callers for a particular request or configuration.
   */
  readonly callers: Callers;
  /** Who may make this request. `protectsStatus`: see NodeConfig.authProtectStatus. */
  callersOf(request: Req, protectsStatus: boolean): Callers;
  /** Whether `user` may make this request although the method otherwise requires root. */
  isOpenTo(user: User, request: Req): boolean;
  leases(request: Req): readonly LeaseUse[];
  /**
   * The call may run indefinitely, because it waits for other clients or processes much data. It ends when it is
   * cancelled.
   */
  readonly waits: boolean;
  /** An ordinary KV read or write. Lease requests and cluster maintenance take priority over these. */
  readonly isBulk: boolean;
  /** Whether `request` may change data or the cluster's configuration. */
  isWrite(request: Req): boolean;
  /** The key ranges that `request` names, excluding keys attached to the leases that it names. */
  keys(request: Req): readonly KeyRange[];
  /** Whether a learner serves this request. */
  learnerServes(request: Req): boolean;
}

type Keys<Req> = (request: Req) => readonly KeyRange[];

const NO_KEYS: readonly KeyRange[] = [];
const none = (): readonly KeyRange[] => NO_KEYS;
const always = (): boolean => true;
const never = (): boolean => false;
const TO_LAST = Buffer.of(0);

const range = (access: Access, key: Uint8Array, rangeEnd: Uint8Array = EMPTY): KeyRange => ({ access, key, rangeEnd });
const under = (access: Access, prefix: Uint8Array): readonly KeyRange[] => [
  range(access, prefix, prefixEnd(prefix) ?? TO_LAST),
];
const everything = (): readonly KeyRange[] => [range('read', TO_LAST, TO_LAST)];

interface Span {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly prevKv?: boolean;
}
const readOf = ({ key, rangeEnd }: Span): readonly KeyRange[] => [range('read', key, rangeEnd)];
/** A write with `prevKv` returns the old value, so it also needs read permission. */
const writeOf = ({ key, rangeEnd, prevKv }: Span): readonly KeyRange[] => {
  const write = range('write', key, rangeEnd);
  return prevKv === true ? [write, range('read', key, rangeEnd)] : [write];
};

/** Appends the key ranges of the comparisons and of both branches to `into`, whichever branch is taken. */
const keysOfTxn = ({ compare, success, failure }: TxnRequest, into: KeyRange[] = []): readonly KeyRange[] => {
  for (const one of compare) into.push(...readOf(one));
  for (const ops of [success, failure]) for (const op of ops) addKeysOfOp(op, into);
  return into;
};
const addKeysOfOp = (
  { requestRange, requestPut, requestDeleteRange, requestTxn, requestAdd }: RequestOp,
  into: KeyRange[],
): void => {
  if (requestTxn !== undefined) return void keysOfTxn(requestTxn, into);
  const write = requestPut ?? requestDeleteRange;
  if (requestRange !== undefined) into.push(...readOf(requestRange));
  else if (write !== undefined) into.push(...writeOf(write));
  // An add returns the sum, which reveals the value.
  else if (requestAdd !== undefined) into.push(range('write', requestAdd.key), range('read', requestAdd.key));
};

/** The key range of a lock or election: the keys of its holder and waiters lie below its name. */
const candidates =
  (access: Access) =>
  ({ name }: { readonly name: Uint8Array }): readonly KeyRange[] =>
    under(access, candidatePrefix(name));
const keyOfLeader = ({ leader }: { readonly leader: LeaderKey | undefined }): readonly KeyRange[] =>
  leader === undefined ? NO_KEYS : [range('write', leader.key)];
/** Changing or checking a routing rule can reveal an example key, so it needs read permission for the prefix. */
const keysOfRule = ({ rule }: { readonly rule: { readonly prefix: Uint8Array } | undefined }): readonly KeyRange[] =>
  rule === undefined ? NO_KEYS : under('read', rule.prefix);

const NO_LEASES: readonly LeaseUse[] = [];
const noLeases = (): readonly LeaseUse[] => NO_LEASES;
const uses = (lease: bigint, access: Access = 'write'): readonly LeaseUse[] =>
  lease === 0n ? NO_LEASES : [{ access, lease }];
/** As in etcd, attaching a key to a lease requires permission to revoke that lease. */
const leaseOf = ({ lease }: { readonly lease: bigint }): readonly LeaseUse[] => uses(lease);
const leasesOfTxn = (request: TxnRequest): readonly LeaseUse[] =>
  [...new Set(putsOf(request).map(({ lease }) => lease))].flatMap((lease) => uses(lease));
const renews = (lease: bigint): readonly LeaseUse[] => uses(lease).map((use) => ({ ...use, isOpenToOwner: true }));

/** etcd before 3.5.28 serves these without a login, and Patroni lists the members before it logs in. */
const statusCallers = (_: unknown, protectsStatus: boolean): Callers => (protectsStatus ? 'users' : 'everybody');

interface RowOptions<Req> {
  readonly callersOf?: MethodInfo<Req>['callersOf'];
  readonly keys?: Keys<Req>;
  readonly learnerServes?: (request: Req) => boolean;
  readonly leases?: (request: Req) => readonly LeaseUse[];
  readonly isOpenTo?: (user: User, request: Req) => boolean;
  readonly waits?: boolean;
}

const BULK: readonly string[] = [KVService.range, KVService.put, KVService.deleteRange, KVService.txn].map(
  ({ path }) => path,
);

function row<Req, ReqInit, Res, ResInit>(
  { path, requestStream, responseStream }: MethodDescriptor<Req, ReqInit, Res, ResInit>,
  callers: Callers,
  access: Access,
  {
    keys = none,
    learnerServes = never,
    leases = noLeases,
    isOpenTo = never,
    waits = false,
    callersOf = () => callers,
  }: RowOptions<Req> = {},
): readonly [path: string, info: MethodInfo<never>] {
  const isWrite = (request: Req): boolean =>
    access === 'write' || keys(request).some((named) => named.access === 'write');
  const isStream = requestStream || responseStream;
  const isBulk = BULK.includes(path);
  return [path, { path, isStream, isBulk, callers, callersOf, isOpenTo, leases, waits, isWrite, keys, learnerServes }];
}

const reflection = ServerReflectionService.serverReflectionInfo;
/** Reflection v1alpha differs from v1 only in its name. */
export const reflectionAlpha = { ...reflection, path: reflection.path.replace('.v1.', '.v1alpha.') };

const METHODS: ReadonlyMap<string, MethodInfo<never>> = new Map([
  row(KVService.range, 'users', 'read', { keys: readOf, learnerServes: ({ serializable }) => serializable }),
  row(KVService.rangeStream, 'users', 'read', { keys: readOf, learnerServes: ({ serializable }) => serializable }),
  row(KVService.put, 'users', 'write', { keys: writeOf, leases: leaseOf }),
  row(KVService.deleteRange, 'users', 'write', { keys: writeOf }),
  row(KVService.txn, 'users', 'read', { keys: (request) => keysOfTxn(request), leases: leasesOfTxn }),
  row(KVService.compact, 'root', 'write', { waits: true }),
  row(WatchService.watch, 'users', 'read', {
    keys: ({ createRequest }) => (createRequest === undefined ? NO_KEYS : readOf(createRequest)),
  }),
  row(LeaseService.leaseGrant, 'users', 'write'),
  row(LeaseService.leaseRevoke, 'users', 'write', { leases: ({ ID }) => uses(ID) }),
  row(LeaseService.leaseKeepAlive, 'users', 'write', { leases: ({ ID }) => renews(ID) }),
  row(LeaseService.leaseTimeToLive, 'users', 'read', {
    leases: ({ ID, keys }) => (keys ? uses(ID, 'read') : NO_LEASES),
  }),
  row(LeaseService.leaseLeases, 'users', 'read'),
  row(SessionsService.grant, 'users', 'write'),
  row(SessionsService.keep, 'users', 'write', { leases: ({ lease }) => renews(lease) }),
  row(LockService.lock, 'users', 'write', { keys: candidates('write'), leases: leaseOf, waits: true }),
  row(LockService.unlock, 'users', 'write', { keys: writeOf }),
  row(LocksService.acquire, 'users', 'write', { keys: candidates('write'), leases: leaseOf, waits: true }),
  row(LocksService.release, 'users', 'write', { keys: writeOf }),
  row(ElectionService.campaign, 'users', 'write', { keys: candidates('write'), leases: leaseOf, waits: true }),
  row(ElectionService.proclaim, 'users', 'write', {
    keys: keyOfLeader,
    leases: ({ leader }) => (leader === undefined ? NO_LEASES : leaseOf(leader)),
  }),
  row(ElectionService.leader, 'users', 'read', { keys: candidates('read') }),
  row(ElectionService.observe, 'users', 'read', { keys: candidates('read') }),
  row(ElectionService.resign, 'users', 'write', { keys: keyOfLeader }),
  row(ClusterService.memberList, 'users', 'read', { callersOf: statusCallers }),
  row(ClusterService.memberAdd, 'root', 'write'),
  row(ClusterService.memberRemove, 'root', 'write'),
  row(ClusterService.memberUpdate, 'root', 'write'),
  row(ClusterService.memberPromote, 'root', 'write'),
  row(MaintenanceService.alarm, 'root', 'write', {
    callersOf: (request, protects) => (request.action === AlarmAction.GET ? statusCallers(request, protects) : 'root'),
  }),
  row(MaintenanceService.status, 'users', 'read', { learnerServes: always, callersOf: statusCallers }),
  row(MaintenanceService.defragment, 'root', 'write', { waits: true }),
  row(MaintenanceService.hash, 'root', 'read', { keys: everything }),
  row(MaintenanceService.hashKV, 'root', 'read', { keys: everything }),
  row(MaintenanceService.snapshot, 'root', 'read', { keys: everything, learnerServes: always }),
  row(MaintenanceService.downgrade, 'root', 'write'),
  row(MaintenanceService.moveLeader, 'root', 'write'),
  row(ChangesService.status, 'root', 'read'),
  row(ChangesService.base, 'root', 'read', { keys: everything }),
  row(ChangesService.follow, 'root', 'read', { keys: everything }),
  row(TimeService.revisionAt, 'users', 'read'),
  row(TimeService.timeOf, 'users', 'read'),
  row(TimeService.lastDeletion, 'users', 'read', { keys: readOf }),
  row(DiagnosticsService.doctor, 'root', 'read', { learnerServes: always }),
  row(DiagnosticsService.report, 'root', 'read', { learnerServes: always }),
  row(DiagnosticsService.overview, 'users', 'read', { learnerServes: always }),
  row(DiagnosticsService.samples, 'users', 'read', { learnerServes: always }),
  row(DiagnosticsService.events, 'users', 'read', { learnerServes: always }),
  row(DiagnosticsService.slowRequests, 'root', 'read', { learnerServes: always }),
  row(DiagnosticsService.logs, 'root', 'read', { learnerServes: always }),
  row(DiagnosticsService.profile, 'root', 'read', { learnerServes: always, waits: true }),
  row(StandbyService.status, 'root', 'read'),
  row(StandbyService.promote, 'root', 'write', { waits: true }),
  row(PartitionsService.list, 'users', 'read', { learnerServes: always }),
  row(PartitionsService.locate, 'users', 'read', { learnerServes: always }),
  row(PartitionsService.show, 'users', 'read'),
  row(PartitionsService.ring, 'users', 'read'),
  row(PartitionsService.move, 'root', 'write'),
  row(PartitionsService.balance, 'root', 'write'),
  row(PartitionsService.recover, 'root', 'write'),
  row(PartitionsService.split, 'root', 'write', { waits: true }),
  row(PartitionsService.merge, 'root', 'write', { waits: true }),
  row(RoutingService.list, 'users', 'read'),
  row(RoutingService.check, 'users', 'read', { keys: keysOfRule }),
  row(RoutingService.add, 'root', 'write', { keys: keysOfRule, waits: true }),
  row(RoutingService.remove, 'root', 'write', { keys: ({ prefix }) => under('read', prefix), waits: true }),
  // These two limit their responses to what the caller may read.
  row(UsageService.stored, 'users', 'read', { waits: true }),
  row(UsageService.traffic, 'users', 'read'),
  row(PlacementService.list, 'users', 'read'),
  row(PlacementService.set, 'root', 'write', {
    keys: ({ prefixes }) => prefixes.flatMap((prefix) => under('read', prefix)),
    waits: true,
  }),
  row(PlacementService.remove, 'root', 'write', { keys: ({ prefix }) => under('read', prefix), waits: true }),
  row(LimitsService.set, 'root', 'write'),
  row(LimitsService.get, 'root', 'read'),
  row(LimitsService.list, 'root', 'read'),
  row(LimitsService.delete, 'root', 'write'),
  row(ServerService.describe, 'everybody', 'read', { learnerServes: always }),
  row(ServerService.routes, 'users', 'read', { learnerServes: always }),
  row(AuthService.authenticate, 'everybody', 'read'),
  row(AuthService.authStatus, 'root', 'read'),
  row(AuthService.authEnable, 'root', 'write'),
  row(AuthService.authDisable, 'root', 'write'),
  row(AuthService.userAdd, 'root', 'write'),
  row(AuthService.userGet, 'root', 'read', { isOpenTo: (user, { name }) => name === user.name }),
  row(AuthService.userList, 'root', 'read'),
  row(AuthService.userDelete, 'root', 'write'),
  row(AuthService.userChangePassword, 'root', 'write'),
  row(AuthService.userGrantRole, 'root', 'write'),
  row(AuthService.userRevokeRole, 'root', 'write'),
  row(AuthService.roleAdd, 'root', 'write'),
  row(AuthService.roleGet, 'root', 'read', { isOpenTo: (user, { role }) => user.roles.includes(role) }),
  row(AuthService.roleList, 'root', 'read'),
  row(AuthService.roleDelete, 'root', 'write'),
  row(AuthService.roleGrantPermission, 'root', 'write'),
  row(AuthService.roleRevokePermission, 'root', 'write'),
  row(HealthService.check, 'everybody', 'read'),
  row(HealthService.watch, 'everybody', 'read'),
  row(reflection, 'everybody', 'read'),
  row(reflectionAlpha, 'everybody', 'read'),
]);

/**
 * The RPCs that a member with a CORRUPT alarm still serves, so that an operator can diagnose and replace it. None of
 * them returns stored keys or leases.
 */
const SERVED_IN_QUARANTINE: ReadonlySet<string> = new Set(
  [
    ...Object.values(ClusterService),
    ...Object.values(HealthService),
    DiagnosticsService.doctor,
    DiagnosticsService.report,
    DiagnosticsService.overview,
    DiagnosticsService.samples,
    DiagnosticsService.events,
    DiagnosticsService.slowRequests,
    DiagnosticsService.logs,
    MaintenanceService.alarm,
    MaintenanceService.status,
    MaintenanceService.hash,
    MaintenanceService.hashKV,
    AuthService.authenticate,
    ServerService.describe,
    reflection,
    reflectionAlpha,
  ].map(({ path }) => path),
);

export const isServedInQuarantine = ({ path, isPlainHttp }: MethodInfo<never>): boolean =>
  isPlainHttp === true || SERVED_IN_QUARANTINE.has(path);

export const isAuthMethod = ({ path }: { readonly path: string }): boolean =>
  Object.values(AuthService).some((method) => method.path === path);

export function methodInfo<Req, ReqInit, Res, ResInit>({
  path,
}: MethodDescriptor<Req, ReqInit, Res, ResInit>): MethodInfo<Req> {
  const info = METHODS.get(path);
  invariant(info !== undefined, `${path} has no row in the METHODS table`);
  return info as MethodInfo<Req>;
}

/** The MethodInfo of a plain HTTP endpoint, which is public and names no keys. */
export const routeInfo = (path: string): MethodInfo<unknown> => ({
  path,
  isStream: false,
  isPlainHttp: true,
  isBulk: false,
  callers: 'everybody',
  callersOf: () => 'everybody',
  isOpenTo: never,
  leases: noLeases,
  waits: false,
  isWrite: never,
  keys: none,
  learnerServes: always,
});
