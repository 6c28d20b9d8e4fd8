// -w json: prints responses as Go's encoding/json does, omitting zero values. JSON.stringify is not used for them,
// because it cannot write 64-bit integers.

import { isUtf8 } from 'node:buffer';
import type { LocateResponse, PartitionListResponse } from '../../../proto/gen/hexkeep.js';
import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import type { Permission } from '../../../proto/gen/permission.js';
import type {
  AddResponse,
  AlarmResponse,
  Member as ClusterMember,
  DeleteRangeResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  MemberListResponse,
  MoveLeaderResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  StatusResponse,
  TxnResponse,
} from '../../../proto/gen/rpc.js';
import { formatDuration } from '../syntax/go-format.js';
import { fromUtf8, toBytes, toUtf8, write } from '../text.js';
import type {
  AccessOutput,
  EndpointHash,
  EndpointHealth,
  EndpointStatus,
  MemberChangeOutput,
  OutputVersion,
  Printer,
  SnapshotSummary,
  WatchOutput,
} from './printer.js';
import { KeyText, type Report, type ReportRecord } from './report.js';

type Json = string;
type Member = readonly [name: string, value: Json | undefined];

const object = (...members: readonly Member[]): Json =>
  `{${members.flatMap(([name, value]) => (value === undefined ? [] : [`"${name}":${value}`])).join(',')}}`;
const array = (items: readonly Json[]): Json => `[${items.join(',')}]`;

/**
 * Quotes a string like encoding/json, which also escapes HTML's special characters. `text` is ordinary text, not a byte
 * string.
 */
const string = (text: string): Json =>
  JSON.stringify(text).replace(/[<>&\u2028\u2029\b\f]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);
const ofByteString = (text: string): Json => string(toUtf8(text));
const base64 = (bytes: Uint8Array): Json => `"${Buffer.from(bytes).toString('base64')}"`;

// These return undefined for zero values, which are then omitted (`omitempty`).
const number = (value: number | bigint): Json | undefined => (value === 0 || value === 0n ? undefined : String(value));
const flag = (value: boolean): Json | undefined => (value ? 'true' : undefined);
const bytes = (value: Uint8Array): Json | undefined => (value.length === 0 ? undefined : base64(value));
const nonEmpty = (value: string): Json | undefined => (value === '' ? undefined : string(value));
const list = (items: readonly Json[]): Json | undefined => (items.length === 0 ? undefined : array(items));

const headerMembers = (h: ResponseHeader | undefined, id: (value: bigint) => Json | undefined = number): Member[] => [
  ['cluster_id', id(h?.clusterId ?? 0n)],
  ['member_id', id(h?.memberId ?? 0n)],
  ['revision', number(h?.revision ?? 0)],
  ['raft_term', number(h?.raftTerm ?? 0)],
];
const header = (h: ResponseHeader | undefined): Member => [
  'header',
  h === undefined ? undefined : object(...headerMembers(h)),
];

/**
 * A key that is not valid UTF-8 is printed as `<name>_base64`, so that a reader of the text field never gets altered
 * bytes.
 */
function reportMember([name, value]: ReportRecord[number]): Member {
  if (value instanceof KeyText) {
    const shown = toBytes(value.show());
    return isUtf8(shown) ? reportMember([name, shown.toString()]) : [`${name}_base64`, base64(shown)];
  }
  if (typeof value === 'string') return [name, nonEmpty(value)];
  if (typeof value === 'boolean') return [name, flag(value)];
  return [name, typeof value === 'object' ? list(value.map(String)) : number(value)];
}

const hexId = (id: bigint): Json => `"${id.toString(16)}"`;

const memberOf = (member: ClusterMember, id: (value: bigint) => Json | undefined = number): Json =>
  object(
    ['ID', id(member.ID)],
    ['name', nonEmpty(member.name)],
    ['peerURLs', list(member.peerURLs.map(string))],
    ['clientURLs', list(member.clientURLs.map(string))],
    ['isLearner', flag(member.isLearner)],
  );

const keyValue = (kv: KeyValue): Json =>
  object(
    ['key', bytes(kv.key)],
    ['create_revision', number(kv.createRevision)],
    ['mod_revision', number(kv.modRevision)],
    ['version', number(kv.version)],
    ['value', bytes(kv.value)],
    ['lease', number(kv.lease)],
  );

const range = (r: RangeResponse): Json =>
  object(header(r.header), ['kvs', list(r.kvs.map(keyValue))], ['more', flag(r.more)], ['count', number(r.count)]);

const putJson = (r: PutResponse): Json =>
  object(header(r.header), ['prev_kv', r.prevKv === undefined ? undefined : keyValue(r.prevKv)]);

const addJson = (r: AddResponse): Json => object(header(r.header), ['sum', String(r.sum)]);

const deleteJson = (r: DeleteRangeResponse): Json =>
  object(header(r.header), ['deleted', number(r.deleted)], ['prev_kvs', list(r.prevKvs.map(keyValue))]);

const txnJson = (r: TxnResponse, version: OutputVersion): Json =>
  object(
    header(r.header),
    ['succeeded', flag(r.succeeded)],
    ['responses', list(r.responses.map((op) => opJson(op, version)))],
  );

function opJson(op: ResponseOp, version: OutputVersion): Json {
  const { responseRange, responsePut, responseDeleteRange, responseTxn, responseAdd } = op;
  const spelled = (name: string): string => (version === '3.4' ? name : name.replace(/\B[A-Z]/g, '_$&').toLowerCase());
  const of = (name: string, value: Json): Json => object(['Response', object([spelled(name), value])]);
  if (responseRange !== undefined) return of('ResponseRange', range(responseRange));
  if (responsePut !== undefined) return of('ResponsePut', putJson(responsePut));
  if (responseDeleteRange !== undefined) return of('ResponseDeleteRange', deleteJson(responseDeleteRange));
  if (responseAdd !== undefined) return of('ResponseAdd', addJson(responseAdd));
  return responseTxn === undefined ? object(['Response', 'null']) : of('ResponseTxn', txnJson(responseTxn, version));
}

/** `details` is Hexkeep's extension. etcd sends none, so the output for it is still etcdctl's. */
const statusJson = ({ downgradeInfo: downgrade, details, ...status }: StatusResponse): Json =>
  object(
    header(status.header),
    ['version', nonEmpty(status.version)],
    ['dbSize', number(status.dbSize)],
    ['leader', number(status.leader)],
    ['raftIndex', number(status.raftIndex)],
    ['raftTerm', number(status.raftTerm)],
    ['raftAppliedIndex', number(status.raftAppliedIndex)],
    ['errors', list(status.errors.map(string))],
    ['dbSizeInUse', number(status.dbSizeInUse)],
    ['isLearner', flag(status.isLearner)],
    ['storageVersion', nonEmpty(status.storageVersion)],
    ['dbSizeQuota', number(status.dbSizeQuota)],
    [
      'downgradeInfo',
      downgrade && object(['enabled', flag(downgrade.enabled)], ['targetVersion', nonEmpty(downgrade.targetVersion)]),
    ],
    [
      'details',
      details &&
        object(
          ['release', nonEmpty(details.release)],
          ['clusterVersion', number(details.clusterVersion)],
          ['newestClusterVersion', number(details.newestClusterVersion)],
        ),
    ],
  );

const print = (json: Json): void => write(`${fromUtf8(json)}\n`);

export class JsonPrinter implements Printer {
  /** --hex: the member commands print IDs as hexadecimal strings, which JSON parsers do not round. */
  readonly #hex: boolean;
  readonly #version: OutputVersion;

  constructor(hex: boolean, version: OutputVersion = '3.4') {
    this.#hex = hex;
    this.#version = version;
  }

  get(response: RangeResponse): void {
    print(range(response));
  }

  put(response: PutResponse): void {
    print(putJson(response));
  }

  add(response: AddResponse): void {
    print(addJson(response));
  }

  del(response: DeleteRangeResponse): void {
    print(deleteJson(response));
  }

  txn(response: TxnResponse): void {
    print(txnJson(response, this.#version));
  }

  watch({ header: h, events, compactRevision, canceled }: WatchOutput): void {
    const items = events?.map(({ type, kv, prevKv }) =>
      object(
        ['type', type === EventType.PUT ? undefined : '1'],
        ['kv', kv === undefined ? undefined : keyValue(kv)],
        ['prev_kv', prevKv === undefined ? undefined : keyValue(prevKv)],
      ),
    );
    print(
      object(
        ['Header', object(...headerMembers(h))],
        ['Events', items === undefined ? 'null' : array(items)],
        ['CompactRevision', String(compactRevision)],
        ['Canceled', String(canceled)],
        ['Created', 'false'],
      ),
    );
  }

  grant({ header: h, ID, TTL, error }: LeaseGrantResponse): void {
    print(object(...headerMembers(h), ['ID', String(ID)], ['TTL', String(TTL)], ['Error', string(error)]));
  }

  revoke(_id: bigint, { header: h }: LeaseRevokeResponse): void {
    print(object(header(h)));
  }

  keepAlive({ header: h, ID, TTL }: LeaseKeepAliveResponse): void {
    print(object(...headerMembers(h), ['ID', String(ID)], ['TTL', String(TTL)]));
  }

  timeToLive({ header: h, ID, TTL, grantedTTL, keys }: LeaseTimeToLiveResponse, _withKeys: boolean): void {
    print(
      object(
        ...headerMembers(h),
        ['id', String(ID)],
        ['ttl', String(TTL)],
        ['granted-ttl', String(grantedTTL)],
        ['keys', keys.length === 0 ? 'null' : array(keys.map(base64))],
      ),
    );
  }

  leases({ header: h, leases }: LeaseLeasesResponse): void {
    print(object(...headerMembers(h), ['leases', array(leases.map(({ ID }) => object(['id', String(ID)])))]));
  }

  alarms({ header: h, alarms }: AlarmResponse): void {
    const items = alarms.map(({ memberID, alarm }) => object(['memberID', number(memberID)], ['alarm', number(alarm)]));
    print(object(header(h), ['alarms', list(items)]));
  }

  memberList({ header: h, members }: MemberListResponse): void {
    const id = this.#hex ? hexId : number;
    const items = members.map((member) => memberOf(member, id));
    print(object(['header', h && object(...headerMembers(h, id))], ['members', list(items)]));
  }

  memberChange({ change, response }: MemberChangeOutput): void {
    const { header: h, members } = response;
    const id = this.#hex ? hexId : number;
    const added = change === 'add' && response.member !== undefined ? memberOf(response.member, id) : undefined;
    const items = members.map((member) => memberOf(member, id));
    print(object(['header', h && object(...headerMembers(h, id))], ['member', added], ['members', list(items)]));
  }

  partitionList({ header: h, partitions, keyMove }: PartitionListResponse): void {
    const items = partitions.map((p) =>
      object(
        ['number', number(p.number)],
        ['leader_member_id', number(p.leaderMemberId)],
        ['term', number(p.term)],
        ['applied_index', number(p.appliedIndex)],
        ['revision', number(p.revision)],
        ['keys', number(p.keys)],
        ['size_bytes', number(p.sizeBytes)],
        ['voters', list(p.voters.map((id) => String(id)))],
        ['learners', list(p.learners.map((id) => String(id)))],
        ['slots', number(p.slots)],
      ),
    );
    const move =
      keyMove &&
      object(
        ['from', number(keyMove.from)],
        ['to', number(keyMove.to)],
        ['all', flag(keyMove.all)],
        ['keys_moved', number(keyMove.keysMoved)],
      );
    print(object(header(h), ['partitions', list(items)], ['key_move', move]));
  }

  partitionWhere(_key: string, response: LocateResponse): void {
    print(
      object(
        header(response.header),
        ['partition', number(response.partition)],
        ['slot', number(response.slot)],
        ['routing_part', bytes(response.routingPart)],
        ['leader_member_id', number(response.leaderMemberId)],
      ),
    );
  }

  endpointHealth(all: readonly EndpointHealth[]): void {
    const items = all.map(({ endpoint, healthy, tookMs, error }) =>
      object(
        ['endpoint', ofByteString(endpoint)],
        ['health', String(healthy)],
        ['took', ofByteString(formatDuration(tookMs))],
        ['error', error === '' ? undefined : ofByteString(error)],
      ),
    );
    print(array(items));
  }

  endpointStatus(all: readonly EndpointStatus[]): void {
    const items = all.map(({ endpoint, status }) =>
      object(['Endpoint', ofByteString(endpoint)], ['Status', statusJson(status)]),
    );
    print(array(items));
  }

  endpointHashKv(all: readonly EndpointHash[]): void {
    const items = all.map(({ endpoint, response }) =>
      object(
        ['Endpoint', ofByteString(endpoint)],
        [
          'HashKV',
          object(
            header(response.header),
            ['hash', number(response.hash)],
            ['compact_revision', number(response.compactRevision)],
            ['hash_revision', number(response.hashRevision)],
          ),
        ],
      ),
    );
    print(array(items));
  }

  report({ header: h, more = [], ...first }: Report): void {
    const lists = [first, ...more].map(
      ({ title, records }): Member => [title, array(records.map((record) => object(...record.map(reportMember))))],
    );
    print(object(header(h), ...lists));
  }

  access({ response }: AccessOutput): void {
    const { header: h, roles = [], users = [], perm = [], enabled = false, authRevision = 0, version } = response;
    const permission = ({ permType, key, rangeEnd }: Permission): Json =>
      object(['permType', number(permType)], ['key', bytes(key)], ['range_end', bytes(rangeEnd)]);
    print(
      object(
        header(h),
        ['enabled', flag(enabled)],
        ['authRevision', number(authRevision)],
        ['version', version === undefined ? undefined : string(version)],
        ['roles', list(roles.map(string))],
        ['users', list(users.map(string))],
        ['perm', list(perm.map(permission))],
      ),
    );
  }

  moveLeader(_from: bigint, _to: bigint, { header: h }: MoveLeaderResponse): void {
    print(object(header(h)));
  }

  snapshotStatus(summary: SnapshotSummary): void {
    print(
      object(
        ['hash', String(summary.hash)],
        ['revision', String(summary.revision)],
        ['totalKey', String(summary.totalKeys)],
        ['totalSize', String(summary.totalBytes)],
      ),
    );
  }
}
