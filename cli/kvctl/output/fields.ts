// -w fields: one `"Name" : value` pair per line.

import type { LocateResponse, PartitionListResponse } from '../../../proto/gen/hexkeep.js';
import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import type {
  AddResponse,
  AlarmResponse,
  DeleteRangeResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
} from '../../../proto/gen/rpc.js';
import { formatDuration, hex16, quote } from '../syntax/go-format.js';
import { fromBytes, fromUtf8, inline, write } from '../text.js';
import {
  type AccessOutput,
  type EndpointHash,
  type EndpointHealth,
  type EndpointStatus,
  type OutputVersion,
  type PrinterOptions,
  type SnapshotSummary,
  Unsupported,
  type WatchOutput,
} from './printer.js';
import { KeyText, type Report } from './report.js';
import { alarmName } from './simple.js';

type Value = string | number | bigint | boolean;

const line = (name: string, value: Value): void => write(`"${name}" : ${value}\n`);
const quoted = (utf8: string): string => quote(fromUtf8(utf8));
const quotedBytes = (bytes: Uint8Array): string => quote(fromBytes(bytes));

const PERMISSIONS = ['READ', 'WRITE', 'READWRITE'] as const;

export class FieldsPrinter extends Unsupported {
  readonly #version: OutputVersion;
  /** etcdctl 3.4 ignores --hex in this format. */
  readonly #hex: boolean;

  constructor({ hex, version }: PrinterOptions) {
    super('fields');
    this.#version = version;
    this.#hex = hex && version !== '3.4';
  }

  readonly #id = (id: bigint): Value => (this.#hex ? id.toString(16) : id);
  readonly #lease = (id: bigint): Value => (this.#hex ? hex16(id) : id);

  #header(header: ResponseHeader | undefined): void {
    const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {};
    line('ClusterID', this.#id(clusterId));
    line('MemberID', this.#id(memberId));
    if (revision > 0 || this.#version === '3.4') line('Revision', revision);
    line('RaftTerm', raftTerm);
  }

  #keyValue(prefix: '' | 'Prev', kv: KeyValue): void {
    line(`${prefix}Key`, quotedBytes(kv.key));
    line(`${prefix}CreateRevision`, kv.createRevision);
    line(`${prefix}ModRevision`, kv.modRevision);
    line(`${prefix}Version`, kv.version);
    line(`${prefix}Value`, quotedBytes(kv.value));
    line(`${prefix}Lease`, this.#lease(kv.lease));
  }

  override get(response: RangeResponse): void {
    this.#header(response.header);
    for (const kv of response.kvs) this.#keyValue('', kv);
    line('More', response.more);
    line('Count', response.count);
  }

  override put(response: PutResponse): void {
    this.#header(response.header);
    if (response.prevKv !== undefined) this.#keyValue('Prev', response.prevKv);
  }

  override add(response: AddResponse): void {
    this.#header(response.header);
    line('Sum', response.sum);
  }

  override del(response: DeleteRangeResponse): void {
    this.#header(response.header);
    line('Deleted', response.deleted);
    for (const kv of response.prevKvs) this.#keyValue('Prev', kv);
  }

  override txn(response: TxnResponse): void {
    this.#header(response.header);
    line('Succeeded', response.succeeded);
    for (const { responseRange, responsePut, responseDeleteRange, responseAdd } of response.responses) {
      if (responseRange !== undefined) this.get(responseRange);
      if (responsePut !== undefined) this.put(responsePut);
      if (responseDeleteRange !== undefined) this.del(responseDeleteRange);
      if (responseAdd !== undefined) this.add(responseAdd);
    }
  }

  override watch(output: WatchOutput): void {
    this.#header(output.header);
    for (const { type, kv, prevKv } of output.events ?? []) {
      line('Type', type === EventType.PUT ? 'PUT' : 'DELETE');
      if (prevKv !== undefined) this.#keyValue('Prev', prevKv);
      if (kv !== undefined) this.#keyValue('', kv);
    }
  }

  override grant(response: LeaseGrantResponse): void {
    this.#header(response.header);
    line('ID', this.#lease(response.ID));
    line('TTL', response.TTL);
  }

  override revoke(_id: bigint, response: LeaseRevokeResponse): void {
    this.#header(response.header);
  }

  override keepAlive(response: LeaseKeepAliveResponse): void {
    this.#header(response.header);
    line('ID', this.#lease(response.ID));
    line('TTL', response.TTL);
  }

  override timeToLive(response: LeaseTimeToLiveResponse, _withKeys: boolean): void {
    this.#header(response.header);
    line('ID', this.#lease(response.ID));
    line('TTL', response.TTL);
    line('GrantedTTL', response.grantedTTL);
    for (const key of response.keys) line('Key', quotedBytes(key));
  }

  override leases(response: LeaseLeasesResponse): void {
    this.#header(response.header);
    for (const { ID } of response.leases) line('ID', this.#lease(ID));
  }

  /** The header may be missing, in which case etcdctl 3.4 crashes. */
  override alarms(response: AlarmResponse): void {
    if (response.header !== undefined) this.#header(response.header);
    for (const { memberID, alarm } of response.alarms) {
      line('MemberID', this.#id(memberID));
      line('AlarmType', alarmName(alarm));
      write('\n');
    }
  }

  override memberList(response: MemberListResponse): void {
    this.#header(response.header);
    for (const member of response.members) {
      line('ID', this.#id(member.ID));
      line('Name', quoted(member.name));
      for (const url of member.peerURLs) line('PeerURL', quoted(url));
      for (const url of member.clientURLs) line('ClientURL', quoted(url));
      line('IsLearner', member.isLearner);
      write('\n');
    }
  }

  override endpointHealth(list: readonly EndpointHealth[]): void {
    for (const { endpoint, healthy, tookMs, error } of list) {
      line('Endpoint', quote(endpoint));
      line('Health', healthy);
      line('Took', formatDuration(tookMs));
      line('Error', inline(error));
      write('\n');
    }
  }

  override endpointStatus(list: readonly EndpointStatus[]): void {
    for (const { endpoint, status } of list) {
      this.#header(status.header);
      line('Version', quoted(status.version));
      line('StorageVersion', quoted(status.storageVersion));
      line('DBSize', status.dbSize);
      line('DBSizeInUse', status.dbSizeInUse);
      line('DBSizeQuota', status.dbSizeQuota);
      line('Leader', status.leader);
      line('IsLearner', status.isLearner);
      line('RaftIndex', status.raftIndex);
      line('RaftTerm', status.raftTerm);
      line('RaftAppliedIndex', status.raftAppliedIndex);
      line('Errors', `[${status.errors.map(fromUtf8).join(' ')}]`);
      line('Endpoint', quote(endpoint));
      line('DowngradeTargetVersion', quoted(status.downgradeInfo?.targetVersion ?? ''));
      line('DowngradeEnabled', status.downgradeInfo?.enabled ?? false);
      write('\n');
    }
  }

  override endpointHashKv(list: readonly EndpointHash[]): void {
    for (const { endpoint, response } of list) {
      this.#header(response.header);
      line('Endpoint', quote(endpoint));
      line('Hash', response.hash);
      line('HashRevision', response.hashRevision);
      write('\n');
    }
  }

  override partitionList(response: PartitionListResponse): void {
    this.#header(response.header);
    for (const p of response.partitions) {
      line('Number', p.number);
      line('Leader', p.leaderMemberId);
      line('RaftTerm', p.term);
      line('AppliedIndex', p.appliedIndex);
      line('PartitionRevision', p.revision);
      line('Keys', p.keys);
      line('Size', p.sizeBytes);
      line('Slots', p.slots);
      for (const id of p.voters) line('Voter', id);
      for (const id of p.learners) line('Learner', id);
      write('\n');
    }
  }

  override partitionWhere(key: string, response: LocateResponse): void {
    this.#header(response.header);
    line('Key', quote(key));
    line('Partition', response.partition);
    line('Slot', response.slot);
    line('RoutingPart', quotedBytes(response.routingPart));
    line('Leader', response.leaderMemberId);
  }

  override report(report: Report): void {
    this.#header(report.header);
    for (const record of [report, ...(report.more ?? [])].flatMap(({ records }) => records)) {
      for (const [name, value] of record) {
        const field = name.replace(/(^|_)([a-z])/g, (_, _before, letter: string) => letter.toUpperCase());
        if (value instanceof KeyText) line(field, quote(value.show()));
        else if (typeof value === 'object') for (const id of value) line(field, id);
        else line(field, typeof value === 'string' ? quoted(value) : value);
      }
      write('\n');
    }
  }

  override access({ response, hasNoFields }: AccessOutput): void {
    if (hasNoFields === true) this.refuse();
    this.#header(response.header);
    for (const { permType, key, rangeEnd } of response.perm ?? []) {
      line('PermType', ` ${PERMISSIONS[permType]}`);
      line('Key', quotedBytes(key));
      line('RangeEnd', quotedBytes(rangeEnd));
    }
    if (response.version !== undefined) line('Version', quoted(response.version));
    if (response.roles !== undefined) write(`${['"Roles" :', ...response.roles.map(quoted)].join(' ')}\n`);
    if (response.enabled !== undefined) line('Enabled', response.enabled);
    if (response.authRevision !== undefined) line('AuthRevision', response.authRevision);
  }

  override snapshotStatus(summary: SnapshotSummary): void {
    line('Hash', summary.hash);
    line('Revision', summary.revision);
    line('Keys', summary.totalKeys);
    line('Size', summary.totalBytes);
  }
}
