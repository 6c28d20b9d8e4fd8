// Generated from proto/standby_log.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromSigned, fromUnsigned, Reader, readUint64, skipField, toSigned, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { FailoverState, type FailoverStateInit } from './standby.js';
import { AbandonedRange, type AbandonedRangeInit } from './snapshot.js';
import { TxnName, type TxnNameInit } from './txn.js';
import { RoutingTable, type RoutingTableInit } from './routing.js';
import { PartitionRegions, type PartitionRegionsInit } from './placement.js';

export interface StandbyRole {
  number: number;
  since: number;
  phase: number;
  revision: number;
  compactRevision: number;
  removedRevision: number;
  sourceClusterId: bigint;
  sourceIncarnationId: bigint;
  succession: Uint8Array;
  failover: FailoverState | undefined;
  isDraining: boolean;
  bound: number;
  delivery: StandbyDelivery | undefined;
  abandoned: AbandonedRange | undefined;
}

/** StandbyRole as input to the encoder: omitted fields have their zero value. */
export interface StandbyRoleInit {
  number?: number | undefined;
  since?: number | undefined;
  phase?: number | undefined;
  revision?: number | undefined;
  compactRevision?: number | undefined;
  removedRevision?: number | undefined;
  sourceClusterId?: bigint | undefined;
  sourceIncarnationId?: bigint | undefined;
  succession?: Uint8Array | undefined;
  failover?: FailoverStateInit | undefined;
  isDraining?: boolean | undefined;
  bound?: number | undefined;
  delivery?: StandbyDeliveryInit | undefined;
  abandoned?: AbandonedRangeInit | undefined;
}

export const StandbyRole: Codec<StandbyRole, StandbyRoleInit> = {
  name: 'hexkeep.standby_log.v1.StandbyRole',
  fields: { number: 'number', since: 'number', phase: 'number', revision: 'number', compactRevision: 'number', removedRevision: 'number', sourceClusterId: 'bigint', sourceIncarnationId: 'bigint', succession: 'bytes', failover: () => FailoverState, isDraining: 'bool', bound: 'number', delivery: () => StandbyDelivery, abandoned: () => AbandonedRange },
  empty(): StandbyRole {
    return { number: 0, since: 0, phase: 0, revision: 0, compactRevision: 0, removedRevision: 0, sourceClusterId: 0n, sourceIncarnationId: 0n, succession: EMPTY, failover: undefined, isDraining: false, bound: 0, delivery: undefined, abandoned: undefined };
  },
  encodeTo(m: StandbyRoleInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(8), m.number);
    if (m.since !== undefined && m.since !== 0) writeNumber(w.uint32(16), m.since);
    if (m.phase !== undefined && m.phase !== 0) w.uint32(24).uint32(m.phase);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(32), m.revision);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(40), m.compactRevision);
    if (m.removedRevision !== undefined && m.removedRevision !== 0) writeNumber(w.uint32(48), m.removedRevision);
    if (m.sourceClusterId !== undefined && m.sourceClusterId !== 0n) w.uint32(56).uint64(fromUnsigned(m.sourceClusterId));
    if (m.sourceIncarnationId !== undefined && m.sourceIncarnationId !== 0n) w.uint32(64).uint64(fromUnsigned(m.sourceIncarnationId));
    if (m.succession !== undefined && m.succession.length > 0) w.uint32(74).bytes(m.succession);
    if (m.failover !== undefined) FailoverState.encodeTo(m.failover, w.uint32(82).fork()).ldelim();
    if (m.isDraining === true) w.uint32(88).bool(m.isDraining);
    if (m.bound !== undefined && m.bound !== 0) writeNumber(w.uint32(96), m.bound);
    if (m.delivery !== undefined) StandbyDelivery.encodeTo(m.delivery, w.uint32(106).fork()).ldelim();
    if (m.abandoned !== undefined) AbandonedRange.encodeTo(m.abandoned, w.uint32(114).fork()).ldelim();
    return w;
  },
  encode(m: StandbyRoleInit): Uint8Array {
    return encodeMessage(m, StandbyRole.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyRole {
    return StandbyRole.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyRole {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby_log.v1.StandbyRole');
    const m = StandbyRole.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = readUint64(r);
          break;
        case 16:
          m.since = readUint64(r);
          break;
        case 24:
          m.phase = r.uint32();
          break;
        case 32:
          m.revision = readUint64(r);
          break;
        case 40:
          m.compactRevision = readUint64(r);
          break;
        case 48:
          m.removedRevision = readUint64(r);
          break;
        case 56:
          m.sourceClusterId = toUnsigned(r.uint64());
          break;
        case 64:
          m.sourceIncarnationId = toUnsigned(r.uint64());
          break;
        case 74:
          m.succession = r.bytes();
          break;
        case 82:
          m.failover = FailoverState.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 88:
          m.isDraining = r.bool();
          break;
        case 96:
          m.bound = readUint64(r);
          break;
        case 106:
          m.delivery = StandbyDelivery.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 114:
          m.abandoned = AbandonedRange.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby_log.v1.StandbyRole');
    return m;
  },
};

export interface StandbyPart {
  name: TxnName | undefined;
  stubs: LeaseHolder[];
  registrations: LeaseHolder[];
  checksum: number;
  route: RoutingTable | undefined;
}

/** StandbyPart as input to the encoder: omitted fields have their zero value. */
export interface StandbyPartInit {
  name?: TxnNameInit | undefined;
  stubs?: readonly LeaseHolderInit[] | undefined;
  registrations?: readonly LeaseHolderInit[] | undefined;
  checksum?: number | undefined;
  route?: RoutingTableInit | undefined;
}

export const StandbyPart: Codec<StandbyPart, StandbyPartInit> = {
  name: 'hexkeep.standby_log.v1.StandbyPart',
  fields: { name: () => TxnName, stubs: [() => LeaseHolder], registrations: [() => LeaseHolder], checksum: 'number', route: () => RoutingTable },
  empty(): StandbyPart {
    return { name: undefined, stubs: [], registrations: [], checksum: 0, route: undefined };
  },
  encodeTo(m: StandbyPartInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(802).fork()).ldelim();
    if (m.stubs !== undefined) for (const v of m.stubs) LeaseHolder.encodeTo(v, w.uint32(810).fork()).ldelim();
    if (m.registrations !== undefined) for (const v of m.registrations) LeaseHolder.encodeTo(v, w.uint32(818).fork()).ldelim();
    if (m.checksum !== undefined && m.checksum !== 0) w.uint32(824).uint32(m.checksum);
    if (m.route !== undefined) RoutingTable.encodeTo(m.route, w.uint32(834).fork()).ldelim();
    return w;
  },
  encode(m: StandbyPartInit): Uint8Array {
    return encodeMessage(m, StandbyPart.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyPart {
    return StandbyPart.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyPart {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby_log.v1.StandbyPart');
    const m = StandbyPart.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 802:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 810:
          m.stubs.push(LeaseHolder.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 818:
          m.registrations.push(LeaseHolder.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 824:
          m.checksum = r.uint32();
          break;
        case 834:
          m.route = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [100,101,102,103,104]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby_log.v1.StandbyPart');
    return m;
  },
};

export interface LeaseHolder {
  lease: bigint;
  incarnation: number;
  partition: number;
}

/** LeaseHolder as input to the encoder: omitted fields have their zero value. */
export interface LeaseHolderInit {
  lease?: bigint | undefined;
  incarnation?: number | undefined;
  partition?: number | undefined;
}

export const LeaseHolder: Codec<LeaseHolder, LeaseHolderInit> = {
  name: 'hexkeep.standby_log.v1.LeaseHolder',
  fields: { lease: 'bigint', incarnation: 'number', partition: 'number' },
  empty(): LeaseHolder {
    return { lease: 0n, incarnation: 0, partition: 0 };
  },
  encodeTo(m: LeaseHolderInit, w: Writer): Writer {
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(8).int64(fromSigned(m.lease));
    if (m.incarnation !== undefined && m.incarnation !== 0) writeNumber(w.uint32(16), m.incarnation);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(24).uint32(m.partition);
    return w;
  },
  encode(m: LeaseHolderInit): Uint8Array {
    return encodeMessage(m, LeaseHolder.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseHolder {
    return LeaseHolder.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseHolder {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby_log.v1.LeaseHolder');
    const m = LeaseHolder.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.lease = toSigned(r.int64());
          break;
        case 16:
          m.incarnation = readUint64(r);
          break;
        case 24:
          m.partition = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby_log.v1.LeaseHolder');
    return m;
  },
};

export interface StandbyStage {
  name: TxnName | undefined;
  after: number;
  index: number;
  data: Uint8Array;
}

/** StandbyStage as input to the encoder: omitted fields have their zero value. */
export interface StandbyStageInit {
  name?: TxnNameInit | undefined;
  after?: number | undefined;
  index?: number | undefined;
  data?: Uint8Array | undefined;
}

export const StandbyStage: Codec<StandbyStage, StandbyStageInit> = {
  name: 'hexkeep.standby_log.v1.StandbyStage',
  fields: { name: () => TxnName, after: 'number', index: 'number', data: 'bytes' },
  empty(): StandbyStage {
    return { name: undefined, after: 0, index: 0, data: EMPTY };
  },
  encodeTo(m: StandbyStageInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.after !== undefined && m.after !== 0) writeNumber(w.uint32(16), m.after);
    if (m.index !== undefined && m.index !== 0) w.uint32(24).uint32(m.index);
    if (m.data !== undefined && m.data.length > 0) w.uint32(34).bytes(m.data);
    return w;
  },
  encode(m: StandbyStageInit): Uint8Array {
    return encodeMessage(m, StandbyStage.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyStage {
    return StandbyStage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyStage {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby_log.v1.StandbyStage');
    const m = StandbyStage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.after = readUint64(r);
          break;
        case 24:
          m.index = r.uint32();
          break;
        case 34:
          m.data = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby_log.v1.StandbyStage');
    return m;
  },
};

export interface StandbyDelivery {
  decided: TxnName | undefined;
  fence: TxnName | undefined;
  route: RoutingTable | undefined;
  compactRevision: number;
  revision: number;
}

/** StandbyDelivery as input to the encoder: omitted fields have their zero value. */
export interface StandbyDeliveryInit {
  decided?: TxnNameInit | undefined;
  fence?: TxnNameInit | undefined;
  route?: RoutingTableInit | undefined;
  compactRevision?: number | undefined;
  revision?: number | undefined;
}

export const StandbyDelivery: Codec<StandbyDelivery, StandbyDeliveryInit> = {
  name: 'hexkeep.standby_log.v1.StandbyDelivery',
  fields: { decided: () => TxnName, fence: () => TxnName, route: () => RoutingTable, compactRevision: 'number', revision: 'number' },
  empty(): StandbyDelivery {
    return { decided: undefined, fence: undefined, route: undefined, compactRevision: 0, revision: 0 };
  },
  encodeTo(m: StandbyDeliveryInit, w: Writer): Writer {
    if (m.decided !== undefined) TxnName.encodeTo(m.decided, w.uint32(10).fork()).ldelim();
    if (m.fence !== undefined) TxnName.encodeTo(m.fence, w.uint32(18).fork()).ldelim();
    if (m.route !== undefined) RoutingTable.encodeTo(m.route, w.uint32(26).fork()).ldelim();
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(32), m.compactRevision);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(40), m.revision);
    return w;
  },
  encode(m: StandbyDeliveryInit): Uint8Array {
    return encodeMessage(m, StandbyDelivery.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyDelivery {
    return StandbyDelivery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyDelivery {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby_log.v1.StandbyDelivery');
    const m = StandbyDelivery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.decided = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.fence = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.route = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 32:
          m.compactRevision = readUint64(r);
          break;
        case 40:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby_log.v1.StandbyDelivery');
    return m;
  },
};

export interface StandbyPartitions {
  partitions: PartitionRegions[];
}

/** StandbyPartitions as input to the encoder: omitted fields have their zero value. */
export interface StandbyPartitionsInit {
  partitions?: readonly PartitionRegionsInit[] | undefined;
}

export const StandbyPartitions: Codec<StandbyPartitions, StandbyPartitionsInit> = {
  name: 'hexkeep.standby_log.v1.StandbyPartitions',
  fields: { partitions: [() => PartitionRegions] },
  empty(): StandbyPartitions {
    return { partitions: [] };
  },
  encodeTo(m: StandbyPartitionsInit, w: Writer): Writer {
    if (m.partitions !== undefined) for (const v of m.partitions) PartitionRegions.encodeTo(v, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: StandbyPartitionsInit): Uint8Array {
    return encodeMessage(m, StandbyPartitions.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyPartitions {
    return StandbyPartitions.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyPartitions {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby_log.v1.StandbyPartitions');
    const m = StandbyPartitions.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.partitions.push(PartitionRegions.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby_log.v1.StandbyPartitions');
    return m;
  },
};
