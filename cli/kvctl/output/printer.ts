// The interface of the printers, one for each of etcdctl's output formats.

import type { LocateResponse, PartitionListResponse } from '../../../proto/gen/hexkeep.js';
import type { Event } from '../../../proto/gen/kv.js';
import type { Permission } from '../../../proto/gen/permission.js';
import type {
  AddResponse,
  AlarmResponse,
  DeleteRangeResponse,
  HashKVResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  MoveLeaderResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  StatusResponse,
  TxnResponse,
} from '../../../proto/gen/rpc.js';
import { refuseFormat } from '../exit.js';
import type { Report } from './report.js';

/**
 * The etcdctl whose layout is printed. All have what later releases only added: named fields, and text at the end of a
 * message. Changes that would break a script for 3.4, such as new columns or other borders, need their version.
 */
export const OUTPUT_VERSIONS = ['3.4', '3.6', '3.7'] as const;
export type OutputVersion = (typeof OUTPUT_VERSIONS)[number];

export interface PrinterOptions {
  readonly hex: boolean;
  readonly version: OutputVersion;
}

export interface EndpointHealth {
  readonly endpoint: string;
  readonly healthy: boolean;
  readonly tookMs: number;
  /** A byte string; empty if there is no error. */
  readonly error: string;
}

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: StatusResponse;
}

export interface EndpointHash {
  readonly endpoint: string;
  readonly response: HashKVResponse;
}

export interface SnapshotSummary {
  readonly hash: number;
  readonly revision: number;
  readonly totalKeys: number;
  readonly totalBytes: number;
}

export interface WatchOutput {
  readonly header: ResponseHeader | undefined;
  /** Undefined when the watch was refused. */
  readonly events: readonly Event[] | undefined;
  readonly compactRevision: number;
  readonly canceled: boolean;
}

/** The result of a user or role command. */
export interface AccessOutput {
  /** The output of the simple format, as a byte string. */
  readonly text: string;
  readonly response: {
    readonly header: ResponseHeader | undefined;
    readonly roles?: readonly string[];
    readonly users?: readonly string[];
    readonly perm?: readonly Permission[];
    readonly enabled?: boolean;
    readonly authRevision?: number;
    readonly version?: string;
  };
  readonly encoded: Uint8Array;
  /** True if etcdctl does not support `-w fields` for the command. */
  readonly hasNoFields?: boolean;
}

export type MemberChangeOutput = { readonly id: bigint } & (
  | { readonly change: 'add'; readonly response: MemberAddResponse }
  | { readonly change: 'remove'; readonly response: MemberRemoveResponse }
  | { readonly change: 'update'; readonly response: MemberUpdateResponse }
  | { readonly change: 'promote'; readonly response: MemberPromoteResponse }
);

export interface Printer {
  get(response: RangeResponse): void;
  put(response: PutResponse): void;
  add(response: AddResponse): void;
  del(response: DeleteRangeResponse): void;
  txn(response: TxnResponse): void;
  watch(output: WatchOutput): void;
  grant(response: LeaseGrantResponse): void;
  revoke(id: bigint, response: LeaseRevokeResponse): void;
  keepAlive(response: LeaseKeepAliveResponse): void;
  timeToLive(response: LeaseTimeToLiveResponse, withKeys: boolean): void;
  leases(response: LeaseLeasesResponse): void;
  alarms(response: AlarmResponse): void;
  memberList(response: MemberListResponse): void;
  memberChange(output: MemberChangeOutput): void;
  endpointHealth(list: readonly EndpointHealth[]): void;
  endpointStatus(list: readonly EndpointStatus[]): void;
  endpointHashKv(list: readonly EndpointHash[]): void;
  partitionList(response: PartitionListResponse): void;
  /** `key` is a byte string. */
  partitionWhere(key: string, response: LocateResponse): void;
  report(report: Report): void;
  access(output: AccessOutput): void;
  moveLeader(from: bigint, to: bigint, response: MoveLeaderResponse): void;
  snapshotStatus(summary: SnapshotSummary): void;
}

/** A base printer that rejects every output as unsupported. Each format overrides what it can print. */
export class Unsupported implements Printer {
  readonly #format: string;

  constructor(format: string) {
    this.#format = format;
  }

  protected refuse(): never {
    return refuseFormat(this.#format);
  }

  get(_response: RangeResponse): void {
    this.refuse();
  }
  put(_response: PutResponse): void {
    this.refuse();
  }
  add(_response: AddResponse): void {
    this.refuse();
  }
  del(_response: DeleteRangeResponse): void {
    this.refuse();
  }
  txn(_response: TxnResponse): void {
    this.refuse();
  }
  watch(_output: WatchOutput): void {
    this.refuse();
  }
  grant(_response: LeaseGrantResponse): void {
    this.refuse();
  }
  revoke(_id: bigint, _response: LeaseRevokeResponse): void {
    this.refuse();
  }
  keepAlive(_response: LeaseKeepAliveResponse): void {
    this.refuse();
  }
  timeToLive(_response: LeaseTimeToLiveResponse, _withKeys: boolean): void {
    this.refuse();
  }
  leases(_response: LeaseLeasesResponse): void {
    this.refuse();
  }
  alarms(_response: AlarmResponse): void {
    this.refuse();
  }
  memberList(_response: MemberListResponse): void {
    this.refuse();
  }
  memberChange(_output: MemberChangeOutput): void {
    this.refuse();
  }
  endpointHealth(_list: readonly EndpointHealth[]): void {
    this.refuse();
  }
  endpointStatus(_list: readonly EndpointStatus[]): void {
    this.refuse();
  }
  endpointHashKv(_list: readonly EndpointHash[]): void {
    this.refuse();
  }
  partitionList(_response: PartitionListResponse): void {
    this.refuse();
  }
  partitionWhere(_key: string, _response: LocateResponse): void {
    this.refuse();
  }
  report(_report: Report): void {
    this.refuse();
  }
  access(_output: AccessOutput): void {
    this.refuse();
  }
  moveLeader(_from: bigint, _to: bigint, _response: MoveLeaderResponse): void {
    this.refuse();
  }
  snapshotStatus(_summary: SnapshotSummary): void {
    this.refuse();
  }
}
