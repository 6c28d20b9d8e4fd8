// Generated from proto/snapshot.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, encodeMessage, fromSigned, fromUnsigned, Reader, readInt64, readUint64, skipField, toSigned, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { EventType, KeyValue, type KeyValueInit } from './kv.js';
import { UserTable, type UserTableInit } from './users.js';
import { LimitTable, type LimitTableInit } from './limits.js';
import { SlotRun, type SlotRunInit } from './hexkeep.js';

export interface SnapshotBlock {
  head: SnapshotHead | undefined;
  leases: SnapshotLease[];
  events: SnapshotChange[];
}

/** SnapshotBlock as input to the encoder: omitted fields have their zero value. */
export interface SnapshotBlockInit {
  head?: SnapshotHeadInit | undefined;
  leases?: readonly SnapshotLeaseInit[] | undefined;
  events?: readonly SnapshotChangeInit[] | undefined;
}

export const SnapshotBlock: Codec<SnapshotBlock, SnapshotBlockInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotBlock',
  fields: { head: () => SnapshotHead, leases: [() => SnapshotLease], events: [() => SnapshotChange] },
  empty(): SnapshotBlock {
    return { head: undefined, leases: [], events: [] };
  },
  encodeTo(m: SnapshotBlockInit, w: Writer): Writer {
    if (m.head !== undefined) SnapshotHead.encodeTo(m.head, w.uint32(10).fork()).ldelim();
    if (m.leases !== undefined) for (const v of m.leases) SnapshotLease.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.events !== undefined) for (const v of m.events) SnapshotChange.encodeTo(v, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: SnapshotBlockInit): Uint8Array {
    return encodeMessage(m, SnapshotBlock.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotBlock {
    return SnapshotBlock.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotBlock {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotBlock');
    const m = SnapshotBlock.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.head = SnapshotHead.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.leases.push(SnapshotLease.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.events.push(SnapshotChange.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotBlock');
    return m;
  },
};

export interface SnapshotChange {
  type: EventType;
  kv: KeyValue | undefined;
  sub: number;
  came: number;
}

/** SnapshotChange as input to the encoder: omitted fields have their zero value. */
export interface SnapshotChangeInit {
  type?: EventType | undefined;
  kv?: KeyValueInit | undefined;
  sub?: number | undefined;
  came?: number | undefined;
}

export const SnapshotChange: Codec<SnapshotChange, SnapshotChangeInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotChange',
  fields: { type: EventType, kv: () => KeyValue, sub: 'number', came: 'number' },
  empty(): SnapshotChange {
    return { type: 0, kv: undefined, sub: 0, came: 0 };
  },
  encodeTo(m: SnapshotChangeInit, w: Writer): Writer {
    if (m.type !== undefined && m.type !== 0) w.uint32(8).int32(m.type);
    if (m.kv !== undefined) KeyValue.encodeTo(m.kv, w.uint32(18).fork()).ldelim();
    if (m.sub !== undefined && m.sub !== 0) w.uint32(24).uint32(m.sub);
    if (m.came !== undefined && m.came !== 0) writeNumber(w.uint32(32), m.came);
    return w;
  },
  encode(m: SnapshotChangeInit): Uint8Array {
    return encodeMessage(m, SnapshotChange.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotChange {
    return SnapshotChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotChange');
    const m = SnapshotChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.type = r.int32() as EventType;
          break;
        case 18:
          m.kv = KeyValue.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.sub = r.uint32();
          break;
        case 32:
          m.came = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotChange');
    return m;
  },
};

export interface SnapshotHead {
  revision: number;
  compactRevision: number;
  removedRevision: number;
  clusterId: bigint;
  memberId: bigint;
  partitions: number;
  serverVersion: string;
  unconfirmed: boolean;
  users: UserTable | undefined;
  grows: boolean;
  limits: LimitTable | undefined;
  routing: SnapshotRouting | undefined;
  timeMs: number;
  sizes: PartitionSize[];
  quotaBytes: number;
  epoch: number;
  pairClusterIds: bigint[];
  primaryUrlHashes: number[];
  abandoned: AbandonedRange[];
  missing: MissingPartition[];
  completeRevision: number;
}

/** SnapshotHead as input to the encoder: omitted fields have their zero value. */
export interface SnapshotHeadInit {
  revision?: number | undefined;
  compactRevision?: number | undefined;
  removedRevision?: number | undefined;
  clusterId?: bigint | undefined;
  memberId?: bigint | undefined;
  partitions?: number | undefined;
  serverVersion?: string | undefined;
  unconfirmed?: boolean | undefined;
  users?: UserTableInit | undefined;
  grows?: boolean | undefined;
  limits?: LimitTableInit | undefined;
  routing?: SnapshotRoutingInit | undefined;
  timeMs?: number | undefined;
  sizes?: readonly PartitionSizeInit[] | undefined;
  quotaBytes?: number | undefined;
  epoch?: number | undefined;
  pairClusterIds?: readonly bigint[] | undefined;
  primaryUrlHashes?: readonly number[] | undefined;
  abandoned?: readonly AbandonedRangeInit[] | undefined;
  missing?: readonly MissingPartitionInit[] | undefined;
  completeRevision?: number | undefined;
}

export const SnapshotHead: Codec<SnapshotHead, SnapshotHeadInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotHead',
  fields: { revision: 'number', compactRevision: 'number', removedRevision: 'number', clusterId: 'bigint', memberId: 'bigint', partitions: 'number', serverVersion: 'string', unconfirmed: 'bool', users: () => UserTable, grows: 'bool', limits: () => LimitTable, routing: () => SnapshotRouting, timeMs: 'number', sizes: [() => PartitionSize], quotaBytes: 'number', epoch: 'number', pairClusterIds: ['bigint'], primaryUrlHashes: ['number'], abandoned: [() => AbandonedRange], missing: [() => MissingPartition], completeRevision: 'number' },
  empty(): SnapshotHead {
    return { revision: 0, compactRevision: 0, removedRevision: 0, clusterId: 0n, memberId: 0n, partitions: 0, serverVersion: '', unconfirmed: false, users: undefined, grows: false, limits: undefined, routing: undefined, timeMs: 0, sizes: [], quotaBytes: 0, epoch: 0, pairClusterIds: [], primaryUrlHashes: [], abandoned: [], missing: [], completeRevision: 0 };
  },
  encodeTo(m: SnapshotHeadInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(16), m.compactRevision);
    if (m.removedRevision !== undefined && m.removedRevision !== 0) writeNumber(w.uint32(24), m.removedRevision);
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(32).uint64(fromUnsigned(m.clusterId));
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(40).uint64(fromUnsigned(m.memberId));
    if (m.partitions !== undefined && m.partitions !== 0) w.uint32(48).uint32(m.partitions);
    if (m.serverVersion !== undefined && m.serverVersion.length > 0) w.uint32(58).string(m.serverVersion);
    if (m.unconfirmed === true) w.uint32(64).bool(m.unconfirmed);
    if (m.users !== undefined) UserTable.encodeTo(m.users, w.uint32(74).fork()).ldelim();
    if (m.grows === true) w.uint32(80).bool(m.grows);
    if (m.limits !== undefined) LimitTable.encodeTo(m.limits, w.uint32(90).fork()).ldelim();
    if (m.routing !== undefined) SnapshotRouting.encodeTo(m.routing, w.uint32(98).fork()).ldelim();
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(104), m.timeMs);
    if (m.sizes !== undefined) for (const v of m.sizes) PartitionSize.encodeTo(v, w.uint32(114).fork()).ldelim();
    if (m.quotaBytes !== undefined && m.quotaBytes !== 0) writeNumber(w.uint32(120), m.quotaBytes);
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(128), m.epoch);
    if (m.pairClusterIds !== undefined && m.pairClusterIds.length > 0) {
      w.uint32(138).fork();
      for (const v of m.pairClusterIds) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.primaryUrlHashes !== undefined && m.primaryUrlHashes.length > 0) {
      w.uint32(146).fork();
      for (const v of m.primaryUrlHashes) w.uint32(v);
      w.ldelim();
    }
    if (m.abandoned !== undefined) for (const v of m.abandoned) AbandonedRange.encodeTo(v, w.uint32(162).fork()).ldelim();
    if (m.missing !== undefined) for (const v of m.missing) MissingPartition.encodeTo(v, w.uint32(170).fork()).ldelim();
    if (m.completeRevision !== undefined && m.completeRevision !== 0) writeNumber(w.uint32(200), m.completeRevision);
    return w;
  },
  encode(m: SnapshotHeadInit): Uint8Array {
    return encodeMessage(m, SnapshotHead.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotHead {
    return SnapshotHead.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotHead {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotHead');
    const m = SnapshotHead.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 16:
          m.compactRevision = readInt64(r);
          break;
        case 24:
          m.removedRevision = readUint64(r);
          break;
        case 32:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 40:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 48:
          m.partitions = r.uint32();
          break;
        case 58:
          m.serverVersion = r.string();
          break;
        case 64:
          m.unconfirmed = r.bool();
          break;
        case 74:
          m.users = UserTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 80:
          m.grows = r.bool();
          break;
        case 90:
          m.limits = LimitTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 98:
          m.routing = SnapshotRouting.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 104:
          m.timeMs = readUint64(r);
          break;
        case 114:
          m.sizes.push(PartitionSize.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 120:
          m.quotaBytes = readInt64(r);
          break;
        case 128:
          m.epoch = readUint64(r);
          break;
        case 136:
          m.pairClusterIds.push(toUnsigned(r.uint64()));
          break;
        case 138: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.pairClusterIds.push(toUnsigned(r.uint64()));
          break;
        }
        case 144:
          m.primaryUrlHashes.push(r.uint32());
          break;
        case 146: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.primaryUrlHashes.push(r.uint32());
          break;
        }
        case 162:
          m.abandoned.push(AbandonedRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 170:
          m.missing.push(MissingPartition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 200:
          m.completeRevision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,20,21,25]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotHead');
    return m;
  },
};

export interface PartitionSize {
  partition: number;
  bytes: number;
}

/** PartitionSize as input to the encoder: omitted fields have their zero value. */
export interface PartitionSizeInit {
  partition?: number | undefined;
  bytes?: number | undefined;
}

export const PartitionSize: Codec<PartitionSize, PartitionSizeInit> = {
  name: 'hexkeep.snapshot.v1.PartitionSize',
  fields: { partition: 'number', bytes: 'number' },
  empty(): PartitionSize {
    return { partition: 0, bytes: 0 };
  },
  encodeTo(m: PartitionSizeInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.bytes !== undefined && m.bytes !== 0) writeNumber(w.uint32(16), m.bytes);
    return w;
  },
  encode(m: PartitionSizeInit): Uint8Array {
    return encodeMessage(m, PartitionSize.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionSize {
    return PartitionSize.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionSize {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.PartitionSize');
    const m = PartitionSize.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.bytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.PartitionSize');
    return m;
  },
};

export interface MissingPartition {
  partition: number;
  after: number;
  prefixes: Uint8Array[];
}

/** MissingPartition as input to the encoder: omitted fields have their zero value. */
export interface MissingPartitionInit {
  partition?: number | undefined;
  after?: number | undefined;
  prefixes?: readonly Uint8Array[] | undefined;
}

export const MissingPartition: Codec<MissingPartition, MissingPartitionInit> = {
  name: 'hexkeep.snapshot.v1.MissingPartition',
  fields: { partition: 'number', after: 'number', prefixes: ['bytes'] },
  empty(): MissingPartition {
    return { partition: 0, after: 0, prefixes: [] };
  },
  encodeTo(m: MissingPartitionInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.after !== undefined && m.after !== 0) writeNumber(w.uint32(16), m.after);
    if (m.prefixes !== undefined) for (const v of m.prefixes) w.uint32(26).bytes(v);
    return w;
  },
  encode(m: MissingPartitionInit): Uint8Array {
    return encodeMessage(m, MissingPartition.encodeTo);
  },
  decode(bytes: Uint8Array): MissingPartition {
    return MissingPartition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MissingPartition {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.MissingPartition');
    const m = MissingPartition.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.after = readUint64(r);
          break;
        case 26:
          m.prefixes.push(r.bytes());
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.MissingPartition');
    return m;
  },
};

export interface AbandonedRange {
  after: number;
  until: number;
}

/** AbandonedRange as input to the encoder: omitted fields have their zero value. */
export interface AbandonedRangeInit {
  after?: number | undefined;
  until?: number | undefined;
}

export const AbandonedRange: Codec<AbandonedRange, AbandonedRangeInit> = {
  name: 'hexkeep.snapshot.v1.AbandonedRange',
  fields: { after: 'number', until: 'number' },
  empty(): AbandonedRange {
    return { after: 0, until: 0 };
  },
  encodeTo(m: AbandonedRangeInit, w: Writer): Writer {
    if (m.after !== undefined && m.after !== 0) writeNumber(w.uint32(8), m.after);
    if (m.until !== undefined && m.until !== 0) writeNumber(w.uint32(16), m.until);
    return w;
  },
  encode(m: AbandonedRangeInit): Uint8Array {
    return encodeMessage(m, AbandonedRange.encodeTo);
  },
  decode(bytes: Uint8Array): AbandonedRange {
    return AbandonedRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AbandonedRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.AbandonedRange');
    const m = AbandonedRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.after = readUint64(r);
          break;
        case 16:
          m.until = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.AbandonedRange');
    return m;
  },
};

export interface SnapshotRouting {
  rules: string[];
  placement: SnapshotPlacement[];
  slots: SlotRun[];
  replicationFactor: number;
  leaseRanges: SnapshotLeaseRange[];
  sequencerRegion: string;
  members: SnapshotMember[];
}

/** SnapshotRouting as input to the encoder: omitted fields have their zero value. */
export interface SnapshotRoutingInit {
  rules?: readonly string[] | undefined;
  placement?: readonly SnapshotPlacementInit[] | undefined;
  slots?: readonly SlotRunInit[] | undefined;
  replicationFactor?: number | undefined;
  leaseRanges?: readonly SnapshotLeaseRangeInit[] | undefined;
  sequencerRegion?: string | undefined;
  members?: readonly SnapshotMemberInit[] | undefined;
}

export const SnapshotRouting: Codec<SnapshotRouting, SnapshotRoutingInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotRouting',
  fields: { rules: ['string'], placement: [() => SnapshotPlacement], slots: [() => SlotRun], replicationFactor: 'number', leaseRanges: [() => SnapshotLeaseRange], sequencerRegion: 'string', members: [() => SnapshotMember] },
  empty(): SnapshotRouting {
    return { rules: [], placement: [], slots: [], replicationFactor: 0, leaseRanges: [], sequencerRegion: '', members: [] };
  },
  encodeTo(m: SnapshotRoutingInit, w: Writer): Writer {
    if (m.rules !== undefined) for (const v of m.rules) w.uint32(10).string(v);
    if (m.placement !== undefined) for (const v of m.placement) SnapshotPlacement.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.slots !== undefined) for (const v of m.slots) SlotRun.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.replicationFactor !== undefined && m.replicationFactor !== 0) w.uint32(32).uint32(m.replicationFactor);
    if (m.leaseRanges !== undefined) for (const v of m.leaseRanges) SnapshotLeaseRange.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.sequencerRegion !== undefined && m.sequencerRegion.length > 0) w.uint32(50).string(m.sequencerRegion);
    if (m.members !== undefined) for (const v of m.members) SnapshotMember.encodeTo(v, w.uint32(58).fork()).ldelim();
    return w;
  },
  encode(m: SnapshotRoutingInit): Uint8Array {
    return encodeMessage(m, SnapshotRouting.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotRouting {
    return SnapshotRouting.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotRouting {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotRouting');
    const m = SnapshotRouting.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.rules.push(r.string());
          break;
        case 18:
          m.placement.push(SnapshotPlacement.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.slots.push(SlotRun.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.replicationFactor = r.uint32();
          break;
        case 42:
          m.leaseRanges.push(SnapshotLeaseRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.sequencerRegion = r.string();
          break;
        case 58:
          m.members.push(SnapshotMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotRouting');
    return m;
  },
};

export interface SnapshotLeaseRange {
  prefix: number;
  partition: number;
}

/** SnapshotLeaseRange as input to the encoder: omitted fields have their zero value. */
export interface SnapshotLeaseRangeInit {
  prefix?: number | undefined;
  partition?: number | undefined;
}

export const SnapshotLeaseRange: Codec<SnapshotLeaseRange, SnapshotLeaseRangeInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotLeaseRange',
  fields: { prefix: 'number', partition: 'number' },
  empty(): SnapshotLeaseRange {
    return { prefix: 0, partition: 0 };
  },
  encodeTo(m: SnapshotLeaseRangeInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix !== 0) w.uint32(8).uint32(m.prefix);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(16).uint32(m.partition);
    return w;
  },
  encode(m: SnapshotLeaseRangeInit): Uint8Array {
    return encodeMessage(m, SnapshotLeaseRange.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotLeaseRange {
    return SnapshotLeaseRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotLeaseRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotLeaseRange');
    const m = SnapshotLeaseRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.prefix = r.uint32();
          break;
        case 16:
          m.partition = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotLeaseRange');
    return m;
  },
};

export interface SnapshotMember {
  name: string;
  zone: string;
  region: string;
}

/** SnapshotMember as input to the encoder: omitted fields have their zero value. */
export interface SnapshotMemberInit {
  name?: string | undefined;
  zone?: string | undefined;
  region?: string | undefined;
}

export const SnapshotMember: Codec<SnapshotMember, SnapshotMemberInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotMember',
  fields: { name: 'string', zone: 'string', region: 'string' },
  empty(): SnapshotMember {
    return { name: '', zone: '', region: '' };
  },
  encodeTo(m: SnapshotMemberInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.zone !== undefined && m.zone.length > 0) w.uint32(18).string(m.zone);
    if (m.region !== undefined && m.region.length > 0) w.uint32(26).string(m.region);
    return w;
  },
  encode(m: SnapshotMemberInit): Uint8Array {
    return encodeMessage(m, SnapshotMember.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotMember {
    return SnapshotMember.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotMember {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotMember');
    const m = SnapshotMember.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.zone = r.string();
          break;
        case 26:
          m.region = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotMember');
    return m;
  },
};

export interface SnapshotPlacement {
  prefixes: Uint8Array[];
  regions: string[];
  leaderRegion: string;
  partition: number;
}

/** SnapshotPlacement as input to the encoder: omitted fields have their zero value. */
export interface SnapshotPlacementInit {
  prefixes?: readonly Uint8Array[] | undefined;
  regions?: readonly string[] | undefined;
  leaderRegion?: string | undefined;
  partition?: number | undefined;
}

export const SnapshotPlacement: Codec<SnapshotPlacement, SnapshotPlacementInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotPlacement',
  fields: { prefixes: ['bytes'], regions: ['string'], leaderRegion: 'string', partition: 'number' },
  empty(): SnapshotPlacement {
    return { prefixes: [], regions: [], leaderRegion: '', partition: 0 };
  },
  encodeTo(m: SnapshotPlacementInit, w: Writer): Writer {
    if (m.prefixes !== undefined) for (const v of m.prefixes) w.uint32(10).bytes(v);
    if (m.regions !== undefined) for (const v of m.regions) w.uint32(18).string(v);
    if (m.leaderRegion !== undefined && m.leaderRegion.length > 0) w.uint32(26).string(m.leaderRegion);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(32).uint32(m.partition);
    return w;
  },
  encode(m: SnapshotPlacementInit): Uint8Array {
    return encodeMessage(m, SnapshotPlacement.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotPlacement {
    return SnapshotPlacement.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotPlacement {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotPlacement');
    const m = SnapshotPlacement.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefixes.push(r.bytes());
          break;
        case 18:
          m.regions.push(r.string());
          break;
        case 26:
          m.leaderRegion = r.string();
          break;
        case 32:
          m.partition = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotPlacement');
    return m;
  },
};

export interface SnapshotLease {
  ID: bigint;
  ttl: number;
  ending: boolean;
  owner: string;
  ownerRevision: number;
  ttlMs: number;
}

/** SnapshotLease as input to the encoder: omitted fields have their zero value. */
export interface SnapshotLeaseInit {
  ID?: bigint | undefined;
  ttl?: number | undefined;
  ending?: boolean | undefined;
  owner?: string | undefined;
  ownerRevision?: number | undefined;
  ttlMs?: number | undefined;
}

export const SnapshotLease: Codec<SnapshotLease, SnapshotLeaseInit> = {
  name: 'hexkeep.snapshot.v1.SnapshotLease',
  fields: { ID: 'bigint', ttl: 'number', ending: 'bool', owner: 'string', ownerRevision: 'number', ttlMs: 'number' },
  empty(): SnapshotLease {
    return { ID: 0n, ttl: 0, ending: false, owner: '', ownerRevision: 0, ttlMs: 0 };
  },
  encodeTo(m: SnapshotLeaseInit, w: Writer): Writer {
    if (m.ID !== undefined && m.ID !== 0n) w.uint32(8).int64(fromSigned(m.ID));
    if (m.ttl !== undefined && m.ttl !== 0) writeNumber(w.uint32(16), m.ttl);
    if (m.ending === true) w.uint32(24).bool(m.ending);
    if (m.owner !== undefined && m.owner.length > 0) w.uint32(34).string(m.owner);
    if (m.ownerRevision !== undefined && m.ownerRevision !== 0) writeNumber(w.uint32(40), m.ownerRevision);
    if (m.ttlMs !== undefined && m.ttlMs !== 0) writeNumber(w.uint32(48), m.ttlMs);
    return w;
  },
  encode(m: SnapshotLeaseInit): Uint8Array {
    return encodeMessage(m, SnapshotLease.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotLease {
    return SnapshotLease.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotLease {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.SnapshotLease');
    const m = SnapshotLease.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.ID = toSigned(r.int64());
          break;
        case 16:
          m.ttl = readInt64(r);
          break;
        case 24:
          m.ending = r.bool();
          break;
        case 34:
          m.owner = r.string();
          break;
        case 40:
          m.ownerRevision = readUint64(r);
          break;
        case 48:
          m.ttlMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.SnapshotLease');
    return m;
  },
};

export interface ReadPart {
  revision: number;
  cursor: number;
  onlyRenews: boolean;
}

/** ReadPart as input to the encoder: omitted fields have their zero value. */
export interface ReadPartInit {
  revision?: number | undefined;
  cursor?: number | undefined;
  onlyRenews?: boolean | undefined;
}

export const ReadPart: Codec<ReadPart, ReadPartInit> = {
  name: 'hexkeep.snapshot.v1.ReadPart',
  fields: { revision: 'number', cursor: 'number', onlyRenews: 'bool' },
  empty(): ReadPart {
    return { revision: 0, cursor: 0, onlyRenews: false };
  },
  encodeTo(m: ReadPartInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.cursor !== undefined && m.cursor !== 0) writeNumber(w.uint32(16), m.cursor);
    if (m.onlyRenews === true) w.uint32(24).bool(m.onlyRenews);
    return w;
  },
  encode(m: ReadPartInit): Uint8Array {
    return encodeMessage(m, ReadPart.encodeTo);
  },
  decode(bytes: Uint8Array): ReadPart {
    return ReadPart.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReadPart {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.ReadPart');
    const m = ReadPart.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 16:
          m.cursor = readUint64(r);
          break;
        case 24:
          m.onlyRenews = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.ReadPart');
    return m;
  },
};

export interface PartBlock {
  block: SnapshotBlock | undefined;
  cursor: number;
  memberId: bigint;
}

/** PartBlock as input to the encoder: omitted fields have their zero value. */
export interface PartBlockInit {
  block?: SnapshotBlockInit | undefined;
  cursor?: number | undefined;
  memberId?: bigint | undefined;
}

export const PartBlock: Codec<PartBlock, PartBlockInit> = {
  name: 'hexkeep.snapshot.v1.PartBlock',
  fields: { block: () => SnapshotBlock, cursor: 'number', memberId: 'bigint' },
  empty(): PartBlock {
    return { block: undefined, cursor: 0, memberId: 0n };
  },
  encodeTo(m: PartBlockInit, w: Writer): Writer {
    if (m.block !== undefined) SnapshotBlock.encodeTo(m.block, w.uint32(10).fork()).ldelim();
    if (m.cursor !== undefined && m.cursor !== 0) writeNumber(w.uint32(16), m.cursor);
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(24).uint64(fromUnsigned(m.memberId));
    return w;
  },
  encode(m: PartBlockInit): Uint8Array {
    return encodeMessage(m, PartBlock.encodeTo);
  },
  decode(bytes: Uint8Array): PartBlock {
    return PartBlock.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartBlock {
    if (end > r.len) throw new RangeError('truncated hexkeep.snapshot.v1.PartBlock');
    const m = PartBlock.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.block = SnapshotBlock.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.cursor = readUint64(r);
          break;
        case 24:
          m.memberId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.snapshot.v1.PartBlock');
    return m;
  },
};
