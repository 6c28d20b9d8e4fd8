// Generated from proto/placement.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, encodeMessage, fromUnsigned, Reader, readUint64, skipField, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { Member, type MemberInit } from './rpc.js';
import { RecoveredPartition, RecoveryMember, RecoveryPhase, RestoredKeys, type RecoveredPartitionInit, type RecoveryMemberInit, type RestoredKeysInit } from './hexkeep.js';
import { RoutingStamp, RoutingTable, type RoutingStampInit, type RoutingTableInit } from './routing.js';
import { ConfState, type ConfStateInit } from './peer.js';

export const FactorSource = {
  UNRECORDED: 0,
  MEMBERS: 1,
  OPERATOR: 2,
  RESTORED: 3,
} as const;
export type FactorSource = (typeof FactorSource)[keyof typeof FactorSource];

export interface MemberChange {
  action: number;
  member: Member | undefined;
  zone: string;
  learnersMax: number;
  incarnationId: bigint;
  located: MemberRecord | undefined;
}

/** MemberChange as input to the encoder: omitted fields have their zero value. */
export interface MemberChangeInit {
  action?: number | undefined;
  member?: MemberInit | undefined;
  zone?: string | undefined;
  learnersMax?: number | undefined;
  incarnationId?: bigint | undefined;
  located?: MemberRecordInit | undefined;
}

export const MemberChange: Codec<MemberChange, MemberChangeInit> = {
  name: 'hexkeep.placement.v1.MemberChange',
  fields: { action: 'number', member: () => Member, zone: 'string', learnersMax: 'number', incarnationId: 'bigint', located: () => MemberRecord },
  empty(): MemberChange {
    return { action: 0, member: undefined, zone: '', learnersMax: 0, incarnationId: 0n, located: undefined };
  },
  encodeTo(m: MemberChangeInit, w: Writer): Writer {
    if (m.action !== undefined && m.action !== 0) w.uint32(8).uint32(m.action);
    if (m.member !== undefined) Member.encodeTo(m.member, w.uint32(18).fork()).ldelim();
    if (m.zone !== undefined && m.zone.length > 0) w.uint32(26).string(m.zone);
    if (m.learnersMax !== undefined && m.learnersMax !== 0) w.uint32(32).uint32(m.learnersMax);
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(40).uint64(fromUnsigned(m.incarnationId));
    if (m.located !== undefined) MemberRecord.encodeTo(m.located, w.uint32(82).fork()).ldelim();
    return w;
  },
  encode(m: MemberChangeInit): Uint8Array {
    return encodeMessage(m, MemberChange.encodeTo);
  },
  decode(bytes: Uint8Array): MemberChange {
    return MemberChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.MemberChange');
    const m = MemberChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.action = r.uint32();
          break;
        case 18:
          m.member = Member.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.zone = r.string();
          break;
        case 32:
          m.learnersMax = r.uint32();
          break;
        case 40:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 82:
          m.located = MemberRecord.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,10]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.MemberChange');
    return m;
  },
};

export interface MemberRecord {
  memberId: bigint;
  leaving: boolean;
  zone: string;
  region: string;
}

/** MemberRecord as input to the encoder: omitted fields have their zero value. */
export interface MemberRecordInit {
  memberId?: bigint | undefined;
  leaving?: boolean | undefined;
  zone?: string | undefined;
  region?: string | undefined;
}

export const MemberRecord: Codec<MemberRecord, MemberRecordInit> = {
  name: 'hexkeep.placement.v1.MemberRecord',
  fields: { memberId: 'bigint', leaving: 'bool', zone: 'string', region: 'string' },
  empty(): MemberRecord {
    return { memberId: 0n, leaving: false, zone: '', region: '' };
  },
  encodeTo(m: MemberRecordInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.leaving === true) w.uint32(16).bool(m.leaving);
    if (m.zone !== undefined && m.zone.length > 0) w.uint32(26).string(m.zone);
    if (m.region !== undefined && m.region.length > 0) w.uint32(82).string(m.region);
    return w;
  },
  encode(m: MemberRecordInit): Uint8Array {
    return encodeMessage(m, MemberRecord.encodeTo);
  },
  decode(bytes: Uint8Array): MemberRecord {
    return MemberRecord.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberRecord {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.MemberRecord');
    const m = MemberRecord.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 16:
          m.leaving = r.bool();
          break;
        case 26:
          m.zone = r.string();
          break;
        case 82:
          m.region = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,10]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.MemberRecord');
    return m;
  },
};

export interface MemberRecords {
  records: MemberRecord[];
  removed: bigint[];
  incarnationId: bigint;
}

/** MemberRecords as input to the encoder: omitted fields have their zero value. */
export interface MemberRecordsInit {
  records?: readonly MemberRecordInit[] | undefined;
  removed?: readonly bigint[] | undefined;
  incarnationId?: bigint | undefined;
}

export const MemberRecords: Codec<MemberRecords, MemberRecordsInit> = {
  name: 'hexkeep.placement.v1.MemberRecords',
  fields: { records: [() => MemberRecord], removed: ['bigint'], incarnationId: 'bigint' },
  empty(): MemberRecords {
    return { records: [], removed: [], incarnationId: 0n };
  },
  encodeTo(m: MemberRecordsInit, w: Writer): Writer {
    if (m.records !== undefined) for (const v of m.records) MemberRecord.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.removed !== undefined && m.removed.length > 0) {
      w.uint32(18).fork();
      for (const v of m.removed) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(24).uint64(fromUnsigned(m.incarnationId));
    return w;
  },
  encode(m: MemberRecordsInit): Uint8Array {
    return encodeMessage(m, MemberRecords.encodeTo);
  },
  decode(bytes: Uint8Array): MemberRecords {
    return MemberRecords.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberRecords {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.MemberRecords');
    const m = MemberRecords.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.records.push(MemberRecord.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 16:
          m.removed.push(toUnsigned(r.uint64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.removed.push(toUnsigned(r.uint64()));
          break;
        }
        case 24:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.MemberRecords');
    return m;
  },
};

export interface PartitionReplicas {
  partition: number;
  voters: bigint[];
  pinned: boolean;
}

/** PartitionReplicas as input to the encoder: omitted fields have their zero value. */
export interface PartitionReplicasInit {
  partition?: number | undefined;
  voters?: readonly bigint[] | undefined;
  pinned?: boolean | undefined;
}

export const PartitionReplicas: Codec<PartitionReplicas, PartitionReplicasInit> = {
  name: 'hexkeep.placement.v1.PartitionReplicas',
  fields: { partition: 'number', voters: ['bigint'], pinned: 'bool' },
  empty(): PartitionReplicas {
    return { partition: 0, voters: [], pinned: false };
  },
  encodeTo(m: PartitionReplicasInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(18).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.pinned === true) w.uint32(24).bool(m.pinned);
    return w;
  },
  encode(m: PartitionReplicasInit): Uint8Array {
    return encodeMessage(m, PartitionReplicas.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionReplicas {
    return PartitionReplicas.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionReplicas {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.PartitionReplicas');
    const m = PartitionReplicas.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 24:
          m.pinned = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.PartitionReplicas');
    return m;
  },
};

export interface GroupCreation {
  partition: number;
  founders: bigint[];
}

/** GroupCreation as input to the encoder: omitted fields have their zero value. */
export interface GroupCreationInit {
  partition?: number | undefined;
  founders?: readonly bigint[] | undefined;
}

export const GroupCreation: Codec<GroupCreation, GroupCreationInit> = {
  name: 'hexkeep.placement.v1.GroupCreation',
  fields: { partition: 'number', founders: ['bigint'] },
  empty(): GroupCreation {
    return { partition: 0, founders: [] };
  },
  encodeTo(m: GroupCreationInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.founders !== undefined && m.founders.length > 0) {
      w.uint32(18).fork();
      for (const v of m.founders) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    return w;
  },
  encode(m: GroupCreationInit): Uint8Array {
    return encodeMessage(m, GroupCreation.encodeTo);
  },
  decode(bytes: Uint8Array): GroupCreation {
    return GroupCreation.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): GroupCreation {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.GroupCreation');
    const m = GroupCreation.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.founders.push(toUnsigned(r.uint64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.founders.push(toUnsigned(r.uint64()));
          break;
        }
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.GroupCreation');
    return m;
  },
};

export interface PartitionRegions {
  partition: number;
  regions: string[];
  leaderRegion: string;
}

/** PartitionRegions as input to the encoder: omitted fields have their zero value. */
export interface PartitionRegionsInit {
  partition?: number | undefined;
  regions?: readonly string[] | undefined;
  leaderRegion?: string | undefined;
}

export const PartitionRegions: Codec<PartitionRegions, PartitionRegionsInit> = {
  name: 'hexkeep.placement.v1.PartitionRegions',
  fields: { partition: 'number', regions: ['string'], leaderRegion: 'string' },
  empty(): PartitionRegions {
    return { partition: 0, regions: [], leaderRegion: '' };
  },
  encodeTo(m: PartitionRegionsInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.regions !== undefined) for (const v of m.regions) w.uint32(18).string(v);
    if (m.leaderRegion !== undefined && m.leaderRegion.length > 0) w.uint32(26).string(m.leaderRegion);
    return w;
  },
  encode(m: PartitionRegionsInit): Uint8Array {
    return encodeMessage(m, PartitionRegions.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionRegions {
    return PartitionRegions.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionRegions {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.PartitionRegions');
    const m = PartitionRegions.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 18:
          m.regions.push(r.string());
          break;
        case 26:
          m.leaderRegion = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.PartitionRegions');
    return m;
  },
};

export interface Placement {
  replicationFactor: number;
  partitions: PartitionReplicas[];
  factorSource: FactorSource;
  created: GroupCreation[];
  recovery: Recovery | undefined;
  regions: PartitionRegions[];
  sequencerRegion: string | undefined;
}

/** Placement as input to the encoder: omitted fields have their zero value. */
export interface PlacementInit {
  replicationFactor?: number | undefined;
  partitions?: readonly PartitionReplicasInit[] | undefined;
  factorSource?: FactorSource | undefined;
  created?: readonly GroupCreationInit[] | undefined;
  recovery?: RecoveryInit | undefined;
  regions?: readonly PartitionRegionsInit[] | undefined;
  sequencerRegion?: string | undefined;
}

export const Placement: Codec<Placement, PlacementInit> = {
  name: 'hexkeep.placement.v1.Placement',
  fields: { replicationFactor: 'number', partitions: [() => PartitionReplicas], factorSource: FactorSource, created: [() => GroupCreation], recovery: () => Recovery, regions: [() => PartitionRegions], sequencerRegion: 'string' },
  empty(): Placement {
    return { replicationFactor: 0, partitions: [], factorSource: 0, created: [], recovery: undefined, regions: [], sequencerRegion: undefined };
  },
  encodeTo(m: PlacementInit, w: Writer): Writer {
    if (m.replicationFactor !== undefined && m.replicationFactor !== 0) w.uint32(8).uint32(m.replicationFactor);
    if (m.partitions !== undefined) for (const v of m.partitions) PartitionReplicas.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.factorSource !== undefined && m.factorSource !== 0) w.uint32(24).int32(m.factorSource);
    if (m.created !== undefined) for (const v of m.created) GroupCreation.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.recovery !== undefined) Recovery.encodeTo(m.recovery, w.uint32(42).fork()).ldelim();
    if (m.regions !== undefined) for (const v of m.regions) PartitionRegions.encodeTo(v, w.uint32(50).fork()).ldelim();
    if (m.sequencerRegion !== undefined) w.uint32(58).string(m.sequencerRegion);
    return w;
  },
  encode(m: PlacementInit): Uint8Array {
    return encodeMessage(m, Placement.encodeTo);
  },
  decode(bytes: Uint8Array): Placement {
    return Placement.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Placement {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.Placement');
    const m = Placement.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.replicationFactor = r.uint32();
          break;
        case 18:
          m.partitions.push(PartitionReplicas.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.factorSource = r.int32() as FactorSource;
          break;
        case 34:
          m.created.push(GroupCreation.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.recovery = Recovery.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 50:
          m.regions.push(PartitionRegions.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 58:
          m.sequencerRegion = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.Placement');
    return m;
  },
};

export interface Recovery {
  step: number;
  phase: RecoveryPhase;
  plan: string;
  lost: RecoveryMember[];
  survivors: RecoveryMember[];
  partitions: RecoveredPartition[];
  term: number;
  revision: number;
  plannedOn: RoutingStamp | undefined;
  count?: number | undefined;
}

/** Recovery as input to the encoder: omitted fields have their zero value. */
export interface RecoveryInit {
  step?: number | undefined;
  phase?: RecoveryPhase | undefined;
  plan?: string | undefined;
  lost?: readonly RecoveryMemberInit[] | undefined;
  survivors?: readonly RecoveryMemberInit[] | undefined;
  partitions?: readonly RecoveredPartitionInit[] | undefined;
  term?: number | undefined;
  revision?: number | undefined;
  plannedOn?: RoutingStampInit | undefined;
  count?: number | undefined;
}

export const Recovery: Codec<Recovery, RecoveryInit> = {
  name: 'hexkeep.placement.v1.Recovery',
  fields: { step: 'number', phase: RecoveryPhase, plan: 'string', lost: [() => RecoveryMember], survivors: [() => RecoveryMember], partitions: [() => RecoveredPartition], term: 'number', revision: 'number', plannedOn: () => RoutingStamp, count: 'number' },
  empty(): Recovery {
    return { step: 0, phase: 0, plan: '', lost: [], survivors: [], partitions: [], term: 0, revision: 0, plannedOn: undefined, count: undefined };
  },
  encodeTo(m: RecoveryInit, w: Writer): Writer {
    if (m.step !== undefined && m.step !== 0) writeNumber(w.uint32(8), m.step);
    if (m.phase !== undefined && m.phase !== 0) w.uint32(16).int32(m.phase);
    if (m.plan !== undefined && m.plan.length > 0) w.uint32(26).string(m.plan);
    if (m.lost !== undefined) for (const v of m.lost) RecoveryMember.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.survivors !== undefined) for (const v of m.survivors) RecoveryMember.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.partitions !== undefined) for (const v of m.partitions) RecoveredPartition.encodeTo(v, w.uint32(50).fork()).ldelim();
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(56), m.term);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(64), m.revision);
    if (m.plannedOn !== undefined) RoutingStamp.encodeTo(m.plannedOn, w.uint32(74).fork()).ldelim();
    if (m.count !== undefined) w.uint32(80).uint32(m.count);
    return w;
  },
  encode(m: RecoveryInit): Uint8Array {
    return encodeMessage(m, Recovery.encodeTo);
  },
  decode(bytes: Uint8Array): Recovery {
    return Recovery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Recovery {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.Recovery');
    const m = Recovery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.step = readUint64(r);
          break;
        case 16:
          m.phase = r.int32() as RecoveryPhase;
          break;
        case 26:
          m.plan = r.string();
          break;
        case 34:
          m.lost.push(RecoveryMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.survivors.push(RecoveryMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.partitions.push(RecoveredPartition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 56:
          m.term = readUint64(r);
          break;
        case 64:
          m.revision = readUint64(r);
          break;
        case 74:
          m.plannedOn = RoutingStamp.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 80:
          m.count = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.Recovery');
    return m;
  },
};

export interface RecoveryRequest {
  memberId: bigint;
  step: number;
  discard: boolean;
  keys: RestoredKeys | undefined;
  keysRevision: number;
}

/** RecoveryRequest as input to the encoder: omitted fields have their zero value. */
export interface RecoveryRequestInit {
  memberId?: bigint | undefined;
  step?: number | undefined;
  discard?: boolean | undefined;
  keys?: RestoredKeysInit | undefined;
  keysRevision?: number | undefined;
}

export const RecoveryRequest: Codec<RecoveryRequest, RecoveryRequestInit> = {
  name: 'hexkeep.placement.v1.RecoveryRequest',
  fields: { memberId: 'bigint', step: 'number', discard: 'bool', keys: () => RestoredKeys, keysRevision: 'number' },
  empty(): RecoveryRequest {
    return { memberId: 0n, step: 0, discard: false, keys: undefined, keysRevision: 0 };
  },
  encodeTo(m: RecoveryRequestInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.step !== undefined && m.step !== 0) writeNumber(w.uint32(16), m.step);
    if (m.discard === true) w.uint32(24).bool(m.discard);
    if (m.keys !== undefined) RestoredKeys.encodeTo(m.keys, w.uint32(34).fork()).ldelim();
    if (m.keysRevision !== undefined && m.keysRevision !== 0) writeNumber(w.uint32(40), m.keysRevision);
    return w;
  },
  encode(m: RecoveryRequestInit): Uint8Array {
    return encodeMessage(m, RecoveryRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RecoveryRequest {
    return RecoveryRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecoveryRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.RecoveryRequest');
    const m = RecoveryRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 16:
          m.step = readUint64(r);
          break;
        case 24:
          m.discard = r.bool();
          break;
        case 34:
          m.keys = RestoredKeys.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 40:
          m.keysRevision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.RecoveryRequest');
    return m;
  },
};

export interface ReplicaReport {
  partition: number;
  term: number;
  lastTerm: number;
  lastIndex: number;
  appliedIndex: number;
  revision: number;
  configuration: ConfState | undefined;
  routing: RoutingTable | undefined;
}

/** ReplicaReport as input to the encoder: omitted fields have their zero value. */
export interface ReplicaReportInit {
  partition?: number | undefined;
  term?: number | undefined;
  lastTerm?: number | undefined;
  lastIndex?: number | undefined;
  appliedIndex?: number | undefined;
  revision?: number | undefined;
  configuration?: ConfStateInit | undefined;
  routing?: RoutingTableInit | undefined;
}

export const ReplicaReport: Codec<ReplicaReport, ReplicaReportInit> = {
  name: 'hexkeep.placement.v1.ReplicaReport',
  fields: { partition: 'number', term: 'number', lastTerm: 'number', lastIndex: 'number', appliedIndex: 'number', revision: 'number', configuration: () => ConfState, routing: () => RoutingTable },
  empty(): ReplicaReport {
    return { partition: 0, term: 0, lastTerm: 0, lastIndex: 0, appliedIndex: 0, revision: 0, configuration: undefined, routing: undefined };
  },
  encodeTo(m: ReplicaReportInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(16), m.term);
    if (m.lastTerm !== undefined && m.lastTerm !== 0) writeNumber(w.uint32(24), m.lastTerm);
    if (m.lastIndex !== undefined && m.lastIndex !== 0) writeNumber(w.uint32(32), m.lastIndex);
    if (m.appliedIndex !== undefined && m.appliedIndex !== 0) writeNumber(w.uint32(40), m.appliedIndex);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(48), m.revision);
    if (m.configuration !== undefined) ConfState.encodeTo(m.configuration, w.uint32(58).fork()).ldelim();
    if (m.routing !== undefined) RoutingTable.encodeTo(m.routing, w.uint32(66).fork()).ldelim();
    return w;
  },
  encode(m: ReplicaReportInit): Uint8Array {
    return encodeMessage(m, ReplicaReport.encodeTo);
  },
  decode(bytes: Uint8Array): ReplicaReport {
    return ReplicaReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReplicaReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.ReplicaReport');
    const m = ReplicaReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.term = readUint64(r);
          break;
        case 24:
          m.lastTerm = readUint64(r);
          break;
        case 32:
          m.lastIndex = readUint64(r);
          break;
        case 40:
          m.appliedIndex = readUint64(r);
          break;
        case 48:
          m.revision = readUint64(r);
          break;
        case 58:
          m.configuration = ConfState.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 66:
          m.routing = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.ReplicaReport');
    return m;
  },
};

export interface RecoveryReport {
  replicas: ReplicaReport[];
  revision: number;
  connected: RecoveryMember[];
}

/** RecoveryReport as input to the encoder: omitted fields have their zero value. */
export interface RecoveryReportInit {
  replicas?: readonly ReplicaReportInit[] | undefined;
  revision?: number | undefined;
  connected?: readonly RecoveryMemberInit[] | undefined;
}

export const RecoveryReport: Codec<RecoveryReport, RecoveryReportInit> = {
  name: 'hexkeep.placement.v1.RecoveryReport',
  fields: { replicas: [() => ReplicaReport], revision: 'number', connected: [() => RecoveryMember] },
  empty(): RecoveryReport {
    return { replicas: [], revision: 0, connected: [] };
  },
  encodeTo(m: RecoveryReportInit, w: Writer): Writer {
    if (m.replicas !== undefined) for (const v of m.replicas) ReplicaReport.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.connected !== undefined) for (const v of m.connected) RecoveryMember.encodeTo(v, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: RecoveryReportInit): Uint8Array {
    return encodeMessage(m, RecoveryReport.encodeTo);
  },
  decode(bytes: Uint8Array): RecoveryReport {
    return RecoveryReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecoveryReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.placement.v1.RecoveryReport');
    const m = RecoveryReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.replicas.push(ReplicaReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 26:
          m.connected.push(RecoveryMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.placement.v1.RecoveryReport');
    return m;
  },
};
