// The most expensive legal requests of every RPC.

import { AuthService } from '../../proto/gen/auth.js';
import { ChangesService } from '../../proto/gen/changes.js';
import { DiagnosticsService } from '../../proto/gen/diagnostics.js';
import { HealthService } from '../../proto/gen/health.js';
import {
  LimitsService,
  LocksService,
  PartitionsService,
  PipelineService,
  PlacementService,
  RoutingService,
  ServerService,
  SessionsService,
} from '../../proto/gen/hexkeep.js';
import { ServerReflectionService } from '../../proto/gen/reflection_v1.js';
import {
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  WatchService,
} from '../../proto/gen/rpc.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { TimeService } from '../../proto/gen/time.js';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { UsageService } from '../../proto/gen/usage.js';
import { ElectionService } from '../../proto/gen/v3election.js';
import { LockService } from '../../proto/gen/v3lock.js';
import { type MethodDescriptor, Writer } from '../../proto/wire.js';
import { limits } from '../../src/limits.js';
import { reflectionAlpha } from '../../src/server/method-info.js';

export interface Row {
  readonly name: string;
  readonly path: string;
  readonly isStream: boolean;
  /** User `a` may read and write `a/`. */
  readonly caller: 'a' | 'root' | 'nobody';
  /** Whether the test must first store DATA_KEYS values of VALUE_BYTES below `a/data/`. */
  readonly needsData: boolean;
  readonly reads: boolean;
  request(token: string): Uint8Array;
}

/** Leaves space for the other fields of a request. */
export const VALUE_BYTES = limits.requestBytesMax - 1_024;
export const DATA_KEYS = 20;
/** The ID of a lease that user `a` grants before each test. */
export const LEASE = 7n;

const b = (text: string): Buffer => Buffer.from(text);
const value = Buffer.alloc(VALUE_BYTES, 'v');
const key = Buffer.concat([b('a/'), value]);
const text = value.toString();
const data = { key: b('a/data/'), rangeEnd: b('a/data0') };
/** The transactions behind locks and elections repeat the name, so a longer one exceeds the request limit. */
const lockName = key.subarray(0, 150_000);
const leader = { name: b('a/e'), key: lockName, rev: 1, lease: LEASE };
const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));

/** Pads a request to nearly the maximum request size, with a field that the server does not know. */
function padded(request: Uint8Array): Uint8Array {
  const missing = VALUE_BYTES - request.length;
  if (missing <= 0) return request;
  // Protobuf reserves this field number, so no request can ever declare it.
  const padding = Writer.create().uint32((19_000 << 3) | 2);
  return Buffer.concat([request, padding.bytes(value.subarray(0, missing)).finish()]);
}

interface More {
  /**
   * A label that distinguishes test cases of the same RPC. A request with a label is not padded, because its cost does
   * not come from its size.
   */
  readonly variant?: string;
  readonly needsData?: boolean;
  readonly reads?: boolean;
}

function row<Req, Init, Res, ResInit>(
  method: MethodDescriptor<Req, Init, Res, ResInit>,
  caller: Row['caller'],
  request: NoInfer<Init> | ((token: string) => NoInfer<Init>),
  { variant, needsData = false, reads = true }: More = {},
): Row {
  const { path, requestStream, responseStream } = method;
  const name = path.replace(/^.*?(v1alpha\.)?(\w+\/)/, '$1$2');
  return {
    name: variant === undefined ? name : `${name}, ${variant}`,
    path,
    isStream: requestStream && responseStream,
    caller,
    needsData,
    reads,
    request: (token) => {
      const encoded = method.request.encode(request instanceof Function ? request(token) : request);
      return variant === undefined ? padded(encoded) : encoded;
    },
  };
}

const ofData = (variant: string, reads = true): More => ({ variant, needsData: true, reads });
const pipelined = (path: string, request: Uint8Array, count: number) => (token: string) => ({
  calls: times(count, (i) => ({ number: i + 1, method: path, request, metadata: [{ name: 'token', value: token }] })),
});
const nested = times(40, () => ({
  requestTxn: { success: times(40, () => ({ requestTxn: { compare: times(48, () => ({ key: b('a/') })) } })) },
}));

export const ROWS: readonly Row[] = [
  row(KVService.range, 'a', { key }),
  row(KVService.range, 'a', data, ofData('all data')),
  row(KVService.range, 'a', data, ofData('never read', false)),
  row(KVService.range, 'a', { key: b('a/data/0') }, ofData('one value')),
  row(KVService.range, 'a', { ...data, sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND }, ofData('sorted')),
  row(KVService.rangeStream, 'a', data, ofData('all data')),
  row(KVService.rangeStream, 'a', data, ofData('never read', false)),
  row(KVService.put, 'a', { key: b('a/k'), value, prevKv: true }),
  row(KVService.put, 'nobody', { key: b('a/k'), value }, { variant: 'without a login' }),
  row(KVService.deleteRange, 'a', { key, prevKv: true }),
  row(KVService.txn, 'a', {
    success: times(limits.txnOpsMax, (i) => ({ requestPut: { key: b(`a/${i}`), value: value.subarray(0, 12_000) } })),
  }),
  row(KVService.txn, 'a', { success: nested }, { variant: 'nested' }),
  row(KVService.txn, 'a', { success: [{ requestRange: data }] }, ofData('reading')),
  row(
    KVService.txn,
    'a',
    { success: [{ requestPut: { key: b('a/k') } }, { requestRange: data }] },
    ofData('writing and reading'),
  ),
  row(KVService.compact, 'root', { revision: 1, physical: true }),
  row(WatchService.watch, 'a', { createRequest: { key } }),
  row(WatchService.watch, 'a', { createRequest: { ...data, startRevision: 1 } }, ofData('never read', false)),
  row(LeaseService.leaseGrant, 'a', { TTL: 600 }),
  row(LeaseService.leaseRevoke, 'a', { ID: LEASE }),
  row(LeaseService.leaseKeepAlive, 'a', { ID: LEASE }),
  row(LeaseService.leaseTimeToLive, 'a', { ID: LEASE, keys: true }),
  row(LeaseService.leaseLeases, 'root', {}),
  row(SessionsService.grant, 'a', { ttlMs: 600_000 }),
  row(SessionsService.keep, 'a', { lease: LEASE }),
  row(LockService.lock, 'a', { name: lockName }),
  row(LockService.unlock, 'a', { key }),
  row(LocksService.acquire, 'a', { name: b('a/l') }),
  row(LocksService.release, 'a', { key: lockName, token: 1 }),
  row(ElectionService.campaign, 'a', { name: b('a/e'), value }),
  row(ElectionService.proclaim, 'a', { leader: { ...leader, key: b('a/e/7') }, value }),
  row(ElectionService.leader, 'a', { name: key }),
  row(ElectionService.observe, 'a', { name: key }),
  row(ElectionService.resign, 'a', { leader }),
  row(ClusterService.memberList, 'a', { linearizable: true }),
  row(ClusterService.memberAdd, 'root', { peerURLs: times(500_000, () => 'x') }),
  row(ClusterService.memberRemove, 'root', { ID: 1n }),
  row(ClusterService.memberUpdate, 'root', { ID: 1n, peerURLs: [text] }),
  row(ClusterService.memberPromote, 'root', { ID: 1n }),
  row(MaintenanceService.alarm, 'a', {}),
  row(MaintenanceService.status, 'a', {}),
  row(MaintenanceService.defragment, 'root', {}, { needsData: true }),
  row(MaintenanceService.hash, 'root', {}, { needsData: true }),
  row(MaintenanceService.hashKV, 'root', {}, { needsData: true }),
  row(MaintenanceService.snapshot, 'root', {}, { needsData: true }),
  row(ChangesService.status, 'root', {}),
  row(ChangesService.records, 'root', {}),
  row(ChangesService.base, 'root', {}, { needsData: true }),
  row(ChangesService.follow, 'root', {}, { needsData: true }),
  row(DiagnosticsService.doctor, 'root', {}),
  row(DiagnosticsService.report, 'root', {}),
  row(DiagnosticsService.overview, 'a', {}),
  row(DiagnosticsService.samples, 'a', {}),
  row(DiagnosticsService.events, 'a', {}),
  row(DiagnosticsService.slowRequests, 'root', {}),
  row(DiagnosticsService.logs, 'root', {}),
  row(DiagnosticsService.profile, 'root', { durationMs: 100 }),
  row(UpgradeService.status, 'root', {}),
  row(UpgradeService.finish, 'root', {}),
  row(StandbyService.status, 'root', {}),
  row(StandbyService.rejoin, 'root', {}),
  row(StandbyService.promote, 'root', {}),
  row(StandbyService.exchange, 'root', {}),
  row(MaintenanceService.downgrade, 'root', { version: text }),
  row(MaintenanceService.moveLeader, 'root', { targetID: 1n }),
  row(UsageService.stored, 'root', { depth: 6, limit: 1_000 }, { needsData: true }),
  row(UsageService.traffic, 'root', { limit: 100, windowMs: 300_000 }),
  row(TimeService.revisionAt, 'a', {}),
  row(TimeService.timeOf, 'a', {}),
  row(TimeService.lastDeletion, 'a', { key, revision: 1 }),
  row(PartitionsService.list, 'a', {}),
  row(PartitionsService.locate, 'a', { key }),
  row(PartitionsService.show, 'a', { partition: 1 }),
  row(PartitionsService.ring, 'a', {}),
  row(PartitionsService.move, 'root', { partition: 1, fromMember: 1n, toMember: 2n }),
  row(PartitionsService.recover, 'root', { lost: ['n9'] }),
  row(PartitionsService.balance, 'root', {}),
  row(PartitionsService.split, 'root', { from: 1, to: 2 }),
  row(PartitionsService.merge, 'root', { from: 2, into: 1 }),
  row(RoutingService.list, 'a', {}),
  row(RoutingService.check, 'a', { rule: { prefix: b('a/'), segments: 1 } }, { needsData: true }),
  row(RoutingService.add, 'root', { rule: { prefix: key, segments: 1 } }),
  row(RoutingService.remove, 'root', { prefix: key }),
  row(PlacementService.list, 'a', {}),
  row(PlacementService.set, 'root', { prefixes: [key], regions: ['eu'] }),
  row(PlacementService.pinSequencer, 'root', { region: 'eu' }),
  row(PlacementService.remove, 'root', { prefix: key }),
  row(LimitsService.set, 'root', { limit: { name: 'l', prefix: key, rate: 1 } }),
  row(LimitsService.get, 'root', { name: text }),
  row(LimitsService.list, 'root', {}),
  row(LimitsService.delete, 'root', { name: text }),
  row(ServerService.describe, 'nobody', {}),
  row(ServerService.routes, 'a', {}),
  row(AuthService.authenticate, 'nobody', { name: 'a', password: text }),
  row(AuthService.authStatus, 'root', {}),
  row(AuthService.authEnable, 'root', {}),
  // Sent as user `a`, so it is denied. As root it would disable authentication, and there would be no second user to
  // observe.
  row(AuthService.authDisable, 'a', {}),
  row(AuthService.userAdd, 'root', { name: 'u', password: text }),
  row(AuthService.userGet, 'root', { name: text }),
  row(AuthService.userList, 'root', {}),
  row(AuthService.userDelete, 'root', { name: text }),
  row(AuthService.userChangePassword, 'root', { name: 'a', password: text }),
  row(AuthService.userGrantRole, 'root', { user: 'a', role: text }),
  row(AuthService.userRevokeRole, 'root', { name: 'a', role: text }),
  row(AuthService.roleAdd, 'root', { name: text }),
  row(AuthService.roleGet, 'root', { role: text }),
  row(AuthService.roleList, 'root', {}),
  row(AuthService.roleDelete, 'root', { role: text }),
  row(AuthService.roleGrantPermission, 'root', { name: 'a', perm: { key } }),
  row(AuthService.roleRevokePermission, 'root', { role: 'a', key }),
  row(HealthService.check, 'nobody', { service: text }),
  row(HealthService.watch, 'nobody', { service: text }),
  row(ServerReflectionService.serverReflectionInfo, 'nobody', { fileByFilename: text }),
  row(reflectionAlpha, 'nobody', { fileByFilename: text }),
  row(PipelineService.run, 'a', pipelined(KVService.put.path, PutRequest.encode({ key: b('a/k'), value }), 1)),
  row(PipelineService.run, 'a', pipelined(KVService.range.path, RangeRequest.encode(data), 10), ofData('ranges')),
];
