// Generated from proto/changes.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromSigned, fromUnsigned, Reader, readUint64, skipField, toSigned, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { AbandonedRange, MissingPartition, SnapshotChange, SnapshotLease, SnapshotRouting, type AbandonedRangeInit, type MissingPartitionInit, type SnapshotChangeInit, type SnapshotLeaseInit, type SnapshotRoutingInit } from './snapshot.js';
import { UserTable, type UserTableInit } from './users.js';
import { LimitTable, type LimitTableInit } from './limits.js';
import { DecidedAnswer, type DecidedAnswerInit } from './answers.js';

export interface ChangeBatch {
  after: number;
  revision: number;
  timeMs: number;
  events: SnapshotChange[];
  leases: SnapshotLease[];
  endedLeases: bigint[];
  hasAllLeases: boolean;
  users: UserTable | undefined;
  limits: LimitTable | undefined;
  routing: SnapshotRouting | undefined;
  abandoned: AbandonedRange[];
  compactRevision: number;
  sourceRevision: number;
  missing: MissingPartition[];
  usersAhead: UserTable | undefined;
  epoch: number;
}

/** ChangeBatch as input to the encoder: omitted fields have their zero value. */
export interface ChangeBatchInit {
  after?: number | undefined;
  revision?: number | undefined;
  timeMs?: number | undefined;
  events?: readonly SnapshotChangeInit[] | undefined;
  leases?: readonly SnapshotLeaseInit[] | undefined;
  endedLeases?: readonly bigint[] | undefined;
  hasAllLeases?: boolean | undefined;
  users?: UserTableInit | undefined;
  limits?: LimitTableInit | undefined;
  routing?: SnapshotRoutingInit | undefined;
  abandoned?: readonly AbandonedRangeInit[] | undefined;
  compactRevision?: number | undefined;
  sourceRevision?: number | undefined;
  missing?: readonly MissingPartitionInit[] | undefined;
  usersAhead?: UserTableInit | undefined;
  epoch?: number | undefined;
}

export const ChangeBatch: Codec<ChangeBatch, ChangeBatchInit> = {
  name: 'hexkeep.changes.v1.ChangeBatch',
  fields: { after: 'number', revision: 'number', timeMs: 'number', events: [() => SnapshotChange], leases: [() => SnapshotLease], endedLeases: ['bigint'], hasAllLeases: 'bool', users: () => UserTable, limits: () => LimitTable, routing: () => SnapshotRouting, abandoned: [() => AbandonedRange], compactRevision: 'number', sourceRevision: 'number', missing: [() => MissingPartition], usersAhead: () => UserTable, epoch: 'number' },
  empty(): ChangeBatch {
    return { after: 0, revision: 0, timeMs: 0, events: [], leases: [], endedLeases: [], hasAllLeases: false, users: undefined, limits: undefined, routing: undefined, abandoned: [], compactRevision: 0, sourceRevision: 0, missing: [], usersAhead: undefined, epoch: 0 };
  },
  encodeTo(m: ChangeBatchInit, w: Writer): Writer {
    if (m.after !== undefined && m.after !== 0) writeNumber(w.uint32(8), m.after);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(24), m.timeMs);
    if (m.events !== undefined) for (const v of m.events) SnapshotChange.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.leases !== undefined) for (const v of m.leases) SnapshotLease.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.endedLeases !== undefined && m.endedLeases.length > 0) {
      w.uint32(50).fork();
      for (const v of m.endedLeases) w.int64(fromSigned(v));
      w.ldelim();
    }
    if (m.hasAllLeases === true) w.uint32(56).bool(m.hasAllLeases);
    if (m.users !== undefined) UserTable.encodeTo(m.users, w.uint32(66).fork()).ldelim();
    if (m.limits !== undefined) LimitTable.encodeTo(m.limits, w.uint32(74).fork()).ldelim();
    if (m.routing !== undefined) SnapshotRouting.encodeTo(m.routing, w.uint32(82).fork()).ldelim();
    if (m.abandoned !== undefined) for (const v of m.abandoned) AbandonedRange.encodeTo(v, w.uint32(162).fork()).ldelim();
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(88), m.compactRevision);
    if (m.sourceRevision !== undefined && m.sourceRevision !== 0) writeNumber(w.uint32(96), m.sourceRevision);
    if (m.missing !== undefined) for (const v of m.missing) MissingPartition.encodeTo(v, w.uint32(170).fork()).ldelim();
    if (m.usersAhead !== undefined) UserTable.encodeTo(m.usersAhead, w.uint32(178).fork()).ldelim();
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(184), m.epoch);
    return w;
  },
  encode(m: ChangeBatchInit): Uint8Array {
    return encodeMessage(m, ChangeBatch.encodeTo);
  },
  decode(bytes: Uint8Array): ChangeBatch {
    return ChangeBatch.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ChangeBatch {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.ChangeBatch');
    const m = ChangeBatch.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.after = readUint64(r);
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 24:
          m.timeMs = readUint64(r);
          break;
        case 34:
          m.events.push(SnapshotChange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.leases.push(SnapshotLease.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 48:
          m.endedLeases.push(toSigned(r.int64()));
          break;
        case 50: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.endedLeases.push(toSigned(r.int64()));
          break;
        }
        case 56:
          m.hasAllLeases = r.bool();
          break;
        case 66:
          m.users = UserTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.limits = LimitTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 82:
          m.routing = SnapshotRouting.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 162:
          m.abandoned.push(AbandonedRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 88:
          m.compactRevision = readUint64(r);
          break;
        case 96:
          m.sourceRevision = readUint64(r);
          break;
        case 170:
          m.missing.push(MissingPartition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 178:
          m.usersAhead = UserTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 184:
          m.epoch = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,20,11,12,21,22,23]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.ChangeBatch');
    return m;
  },
};

export interface ReadLeaseChanges {
  afterIndex: number;
  pages: number;
  page: number;
}

/** ReadLeaseChanges as input to the encoder: omitted fields have their zero value. */
export interface ReadLeaseChangesInit {
  afterIndex?: number | undefined;
  pages?: number | undefined;
  page?: number | undefined;
}

export const ReadLeaseChanges: Codec<ReadLeaseChanges, ReadLeaseChangesInit> = {
  name: 'hexkeep.changes.v1.ReadLeaseChanges',
  fields: { afterIndex: 'number', pages: 'number', page: 'number' },
  empty(): ReadLeaseChanges {
    return { afterIndex: 0, pages: 0, page: 0 };
  },
  encodeTo(m: ReadLeaseChangesInit, w: Writer): Writer {
    if (m.afterIndex !== undefined && m.afterIndex !== 0) writeNumber(w.uint32(8), m.afterIndex);
    if (m.pages !== undefined && m.pages !== 0) w.uint32(16).uint32(m.pages);
    if (m.page !== undefined && m.page !== 0) w.uint32(24).uint32(m.page);
    return w;
  },
  encode(m: ReadLeaseChangesInit): Uint8Array {
    return encodeMessage(m, ReadLeaseChanges.encodeTo);
  },
  decode(bytes: Uint8Array): ReadLeaseChanges {
    return ReadLeaseChanges.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReadLeaseChanges {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.ReadLeaseChanges');
    const m = ReadLeaseChanges.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.afterIndex = readUint64(r);
          break;
        case 16:
          m.pages = r.uint32();
          break;
        case 24:
          m.page = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.ReadLeaseChanges');
    return m;
  },
};

export interface LeaseChanges {
  index: number;
  leases: SnapshotLease[];
  endedLeases: bigint[];
  pages: number;
}

/** LeaseChanges as input to the encoder: omitted fields have their zero value. */
export interface LeaseChangesInit {
  index?: number | undefined;
  leases?: readonly SnapshotLeaseInit[] | undefined;
  endedLeases?: readonly bigint[] | undefined;
  pages?: number | undefined;
}

export const LeaseChanges: Codec<LeaseChanges, LeaseChangesInit> = {
  name: 'hexkeep.changes.v1.LeaseChanges',
  fields: { index: 'number', leases: [() => SnapshotLease], endedLeases: ['bigint'], pages: 'number' },
  empty(): LeaseChanges {
    return { index: 0, leases: [], endedLeases: [], pages: 0 };
  },
  encodeTo(m: LeaseChangesInit, w: Writer): Writer {
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(8), m.index);
    if (m.leases !== undefined) for (const v of m.leases) SnapshotLease.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.endedLeases !== undefined && m.endedLeases.length > 0) {
      w.uint32(26).fork();
      for (const v of m.endedLeases) w.int64(fromSigned(v));
      w.ldelim();
    }
    if (m.pages !== undefined && m.pages !== 0) w.uint32(32).uint32(m.pages);
    return w;
  },
  encode(m: LeaseChangesInit): Uint8Array {
    return encodeMessage(m, LeaseChanges.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseChanges {
    return LeaseChanges.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseChanges {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.LeaseChanges');
    const m = LeaseChanges.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.index = readUint64(r);
          break;
        case 18:
          m.leases.push(SnapshotLease.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.endedLeases.push(toSigned(r.int64()));
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.endedLeases.push(toSigned(r.int64()));
          break;
        }
        case 32:
          m.pages = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.LeaseChanges');
    return m;
  },
};

export interface ChangesRequest {
  clusterId: bigint;
  incarnationId: bigint;
  after: number;
  skipsUnreachable: boolean;
  skips: number;
  copied: CopyPosition | undefined;
}

/** ChangesRequest as input to the encoder: omitted fields have their zero value. */
export interface ChangesRequestInit {
  clusterId?: bigint | undefined;
  incarnationId?: bigint | undefined;
  after?: number | undefined;
  skipsUnreachable?: boolean | undefined;
  skips?: number | undefined;
  copied?: CopyPositionInit | undefined;
}

export const ChangesRequest: Codec<ChangesRequest, ChangesRequestInit> = {
  name: 'hexkeep.changes.v1.ChangesRequest',
  fields: { clusterId: 'bigint', incarnationId: 'bigint', after: 'number', skipsUnreachable: 'bool', skips: 'number', copied: () => CopyPosition },
  empty(): ChangesRequest {
    return { clusterId: 0n, incarnationId: 0n, after: 0, skipsUnreachable: false, skips: 0, copied: undefined };
  },
  encodeTo(m: ChangesRequestInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(16).uint64(fromUnsigned(m.incarnationId));
    if (m.after !== undefined && m.after !== 0) writeNumber(w.uint32(24), m.after);
    if (m.skipsUnreachable === true) w.uint32(32).bool(m.skipsUnreachable);
    if (m.skips !== undefined && m.skips !== 0) w.uint32(40).uint32(m.skips);
    if (m.copied !== undefined) CopyPosition.encodeTo(m.copied, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: ChangesRequestInit): Uint8Array {
    return encodeMessage(m, ChangesRequest.encodeTo);
  },
  decode(bytes: Uint8Array): ChangesRequest {
    return ChangesRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ChangesRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.ChangesRequest');
    const m = ChangesRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 16:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 24:
          m.after = readUint64(r);
          break;
        case 32:
          m.skipsUnreachable = r.bool();
          break;
        case 40:
          m.skips = r.uint32();
          break;
        case 50:
          m.copied = CopyPosition.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.ChangesRequest');
    return m;
  },
};

export interface CopyPosition {
  name: string;
  isStandby: boolean;
  revision: number;
  timeMs: number;
  isShortOfSpace: boolean;
}

/** CopyPosition as input to the encoder: omitted fields have their zero value. */
export interface CopyPositionInit {
  name?: string | undefined;
  isStandby?: boolean | undefined;
  revision?: number | undefined;
  timeMs?: number | undefined;
  isShortOfSpace?: boolean | undefined;
}

export const CopyPosition: Codec<CopyPosition, CopyPositionInit> = {
  name: 'hexkeep.changes.v1.CopyPosition',
  fields: { name: 'string', isStandby: 'bool', revision: 'number', timeMs: 'number', isShortOfSpace: 'bool' },
  empty(): CopyPosition {
    return { name: '', isStandby: false, revision: 0, timeMs: 0, isShortOfSpace: false };
  },
  encodeTo(m: CopyPositionInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.isStandby === true) w.uint32(16).bool(m.isStandby);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(32), m.timeMs);
    if (m.isShortOfSpace === true) w.uint32(40).bool(m.isShortOfSpace);
    return w;
  },
  encode(m: CopyPositionInit): Uint8Array {
    return encodeMessage(m, CopyPosition.encodeTo);
  },
  decode(bytes: Uint8Array): CopyPosition {
    return CopyPosition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): CopyPosition {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.CopyPosition');
    const m = CopyPosition.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 16:
          m.isStandby = r.bool();
          break;
        case 24:
          m.revision = readUint64(r);
          break;
        case 32:
          m.timeMs = readUint64(r);
          break;
        case 40:
          m.isShortOfSpace = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.CopyPosition');
    return m;
  },
};

export interface HoldTable {
  positions: CopyPosition[];
  overdueRevision: number;
}

/** HoldTable as input to the encoder: omitted fields have their zero value. */
export interface HoldTableInit {
  positions?: readonly CopyPositionInit[] | undefined;
  overdueRevision?: number | undefined;
}

export const HoldTable: Codec<HoldTable, HoldTableInit> = {
  name: 'hexkeep.changes.v1.HoldTable',
  fields: { positions: [() => CopyPosition], overdueRevision: 'number' },
  empty(): HoldTable {
    return { positions: [], overdueRevision: 0 };
  },
  encodeTo(m: HoldTableInit, w: Writer): Writer {
    if (m.positions !== undefined) for (const v of m.positions) CopyPosition.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.overdueRevision !== undefined && m.overdueRevision !== 0) writeNumber(w.uint32(16), m.overdueRevision);
    return w;
  },
  encode(m: HoldTableInit): Uint8Array {
    return encodeMessage(m, HoldTable.encodeTo);
  },
  decode(bytes: Uint8Array): HoldTable {
    return HoldTable.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): HoldTable {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.HoldTable');
    const m = HoldTable.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.positions.push(CopyPosition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 16:
          m.overdueRevision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.HoldTable');
    return m;
  },
};

export interface RecordsRequest {
  clusterId: bigint;
  positions: RecordPosition[];
}

/** RecordsRequest as input to the encoder: omitted fields have their zero value. */
export interface RecordsRequestInit {
  clusterId?: bigint | undefined;
  positions?: readonly RecordPositionInit[] | undefined;
}

export const RecordsRequest: Codec<RecordsRequest, RecordsRequestInit> = {
  name: 'hexkeep.changes.v1.RecordsRequest',
  fields: { clusterId: 'bigint', positions: [() => RecordPosition] },
  empty(): RecordsRequest {
    return { clusterId: 0n, positions: [] };
  },
  encodeTo(m: RecordsRequestInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.positions !== undefined) for (const v of m.positions) RecordPosition.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: RecordsRequestInit): Uint8Array {
    return encodeMessage(m, RecordsRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RecordsRequest {
    return RecordsRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecordsRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.RecordsRequest');
    const m = RecordsRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 18:
          m.positions.push(RecordPosition.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.RecordsRequest');
    return m;
  },
};

export interface RecordsResponse {
  pages: RecordPage[];
}

/** RecordsResponse as input to the encoder: omitted fields have their zero value. */
export interface RecordsResponseInit {
  pages?: readonly RecordPageInit[] | undefined;
}

export const RecordsResponse: Codec<RecordsResponse, RecordsResponseInit> = {
  name: 'hexkeep.changes.v1.RecordsResponse',
  fields: { pages: [() => RecordPage] },
  empty(): RecordsResponse {
    return { pages: [] };
  },
  encodeTo(m: RecordsResponseInit, w: Writer): Writer {
    if (m.pages !== undefined) for (const v of m.pages) RecordPage.encodeTo(v, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: RecordsResponseInit): Uint8Array {
    return encodeMessage(m, RecordsResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RecordsResponse {
    return RecordsResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecordsResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.RecordsResponse');
    const m = RecordsResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.pages.push(RecordPage.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.RecordsResponse');
    return m;
  },
};

export interface RecordPosition {
  group: number;
  term: number;
  index: number;
}

/** RecordPosition as input to the encoder: omitted fields have their zero value. */
export interface RecordPositionInit {
  group?: number | undefined;
  term?: number | undefined;
  index?: number | undefined;
}

export const RecordPosition: Codec<RecordPosition, RecordPositionInit> = {
  name: 'hexkeep.changes.v1.RecordPosition',
  fields: { group: 'number', term: 'number', index: 'number' },
  empty(): RecordPosition {
    return { group: 0, term: 0, index: 0 };
  },
  encodeTo(m: RecordPositionInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(16), m.term);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(24), m.index);
    return w;
  },
  encode(m: RecordPositionInit): Uint8Array {
    return encodeMessage(m, RecordPosition.encodeTo);
  },
  decode(bytes: Uint8Array): RecordPosition {
    return RecordPosition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecordPosition {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.RecordPosition');
    const m = RecordPosition.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 16:
          m.term = readUint64(r);
          break;
        case 24:
          m.index = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.RecordPosition');
    return m;
  },
};

export interface RecordPage {
  records: DecidedAnswer[];
  next: RecordPosition | undefined;
  isLast: boolean;
}

/** RecordPage as input to the encoder: omitted fields have their zero value. */
export interface RecordPageInit {
  records?: readonly DecidedAnswerInit[] | undefined;
  next?: RecordPositionInit | undefined;
  isLast?: boolean | undefined;
}

export const RecordPage: Codec<RecordPage, RecordPageInit> = {
  name: 'hexkeep.changes.v1.RecordPage',
  fields: { records: [() => DecidedAnswer], next: () => RecordPosition, isLast: 'bool' },
  empty(): RecordPage {
    return { records: [], next: undefined, isLast: false };
  },
  encodeTo(m: RecordPageInit, w: Writer): Writer {
    if (m.records !== undefined) for (const v of m.records) DecidedAnswer.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.next !== undefined) RecordPosition.encodeTo(m.next, w.uint32(18).fork()).ldelim();
    if (m.isLast === true) w.uint32(24).bool(m.isLast);
    return w;
  },
  encode(m: RecordPageInit): Uint8Array {
    return encodeMessage(m, RecordPage.encodeTo);
  },
  decode(bytes: Uint8Array): RecordPage {
    return RecordPage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecordPage {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.RecordPage');
    const m = RecordPage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.records.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.next = RecordPosition.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.isLast = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.RecordPage');
    return m;
  },
};

export interface ChangesStatus {
  clusterId: bigint;
  incarnationId: bigint;
  revision: number;
  reloadedRevision: number;
  recoveredRevision: number;
  encryptionKey: string;
}

/** ChangesStatus as input to the encoder: omitted fields have their zero value. */
export interface ChangesStatusInit {
  clusterId?: bigint | undefined;
  incarnationId?: bigint | undefined;
  revision?: number | undefined;
  reloadedRevision?: number | undefined;
  recoveredRevision?: number | undefined;
  encryptionKey?: string | undefined;
}

export const ChangesStatus: Codec<ChangesStatus, ChangesStatusInit> = {
  name: 'hexkeep.changes.v1.ChangesStatus',
  fields: { clusterId: 'bigint', incarnationId: 'bigint', revision: 'number', reloadedRevision: 'number', recoveredRevision: 'number', encryptionKey: 'string' },
  empty(): ChangesStatus {
    return { clusterId: 0n, incarnationId: 0n, revision: 0, reloadedRevision: 0, recoveredRevision: 0, encryptionKey: '' };
  },
  encodeTo(m: ChangesStatusInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(16).uint64(fromUnsigned(m.incarnationId));
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.reloadedRevision !== undefined && m.reloadedRevision !== 0) writeNumber(w.uint32(32), m.reloadedRevision);
    if (m.recoveredRevision !== undefined && m.recoveredRevision !== 0) writeNumber(w.uint32(40), m.recoveredRevision);
    if (m.encryptionKey !== undefined && m.encryptionKey.length > 0) w.uint32(162).string(m.encryptionKey);
    return w;
  },
  encode(m: ChangesStatusInit): Uint8Array {
    return encodeMessage(m, ChangesStatus.encodeTo);
  },
  decode(bytes: Uint8Array): ChangesStatus {
    return ChangesStatus.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ChangesStatus {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.ChangesStatus');
    const m = ChangesStatus.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 16:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 24:
          m.revision = readUint64(r);
          break;
        case 32:
          m.reloadedRevision = readUint64(r);
          break;
        case 40:
          m.recoveredRevision = readUint64(r);
          break;
        case 162:
          m.encryptionKey = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,20]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.ChangesStatus');
    return m;
  },
};

export interface ChangesFragment {
  data: Uint8Array;
  last: boolean;
}

/** ChangesFragment as input to the encoder: omitted fields have their zero value. */
export interface ChangesFragmentInit {
  data?: Uint8Array | undefined;
  last?: boolean | undefined;
}

export const ChangesFragment: Codec<ChangesFragment, ChangesFragmentInit> = {
  name: 'hexkeep.changes.v1.ChangesFragment',
  fields: { data: 'bytes', last: 'bool' },
  empty(): ChangesFragment {
    return { data: EMPTY, last: false };
  },
  encodeTo(m: ChangesFragmentInit, w: Writer): Writer {
    if (m.data !== undefined && m.data.length > 0) w.uint32(10).bytes(m.data);
    if (m.last === true) w.uint32(16).bool(m.last);
    return w;
  },
  encode(m: ChangesFragmentInit): Uint8Array {
    return encodeMessage(m, ChangesFragment.encodeTo);
  },
  decode(bytes: Uint8Array): ChangesFragment {
    return ChangesFragment.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ChangesFragment {
    if (end > r.len) throw new RangeError('truncated hexkeep.changes.v1.ChangesFragment');
    const m = ChangesFragment.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.data = r.bytes();
          break;
        case 16:
          m.last = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.changes.v1.ChangesFragment');
    return m;
  },
};

/** Methods of hexkeep.changes.v1.Changes. */
export const ChangesService = {
  status: {
    path: '/hexkeep.changes.v1.Changes/Status',
    request: ChangesRequest,
    response: ChangesStatus,
    requestStream: false,
    responseStream: false,
  },
  base: {
    path: '/hexkeep.changes.v1.Changes/Base',
    request: ChangesRequest,
    response: ChangesFragment,
    requestStream: false,
    responseStream: true,
  },
  follow: {
    path: '/hexkeep.changes.v1.Changes/Follow',
    request: ChangesRequest,
    response: ChangesFragment,
    requestStream: false,
    responseStream: true,
  },
  records: {
    path: '/hexkeep.changes.v1.Changes/Records',
    request: RecordsRequest,
    response: RecordsResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
