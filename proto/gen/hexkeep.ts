// Generated from proto/hexkeep.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromSigned, fromUnsigned, Reader, readInt64, readUint64, skipField, toSigned, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { ResponseHeader, SpaceReserve, type ResponseHeaderInit } from './rpc.js';
import { KeyValue, type KeyValueInit } from './kv.js';

export const RecoveryPhase = {
  PLANNED: 0,
  FENCED: 1,
  CHOSEN: 2,
  RECOVERED: 3,
} as const;
export type RecoveryPhase = (typeof RecoveryPhase)[keyof typeof RecoveryPhase];

export const PlacementState = {
  MOVING_KEYS: 0,
  MOVING_REPLICAS: 1,
  IN_EFFECT: 2,
  REMOVING: 3,
  UNREACHABLE: 4,
} as const;
export type PlacementState = (typeof PlacementState)[keyof typeof PlacementState];

export const LockKind = {
  EXCLUSIVE: 0,
  SHARED: 1,
  SEMAPHORE: 2,
} as const;
export type LockKind = (typeof LockKind)[keyof typeof LockKind];

export const Standing = {
  UNKNOWN: 0,
  UNPAIRED: 1,
  RESTORED: 2,
  PAIRED: 3,
  DETACHED: 4,
} as const;
export type Standing = (typeof Standing)[keyof typeof Standing];

export const LimitEach = {
  TOGETHER: 0,
  USER: 1,
  ADDRESS: 2,
} as const;
export type LimitEach = (typeof LimitEach)[keyof typeof LimitEach];

export interface PartitionListRequest {
}

/** PartitionListRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionListRequestInit {
}

export const PartitionListRequest: Codec<PartitionListRequest, PartitionListRequestInit> = {
  name: 'hexkeep.v1.PartitionListRequest',
  fields: {  },
  empty(): PartitionListRequest {
    return {  };
  },
  encodeTo(_m: PartitionListRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: PartitionListRequestInit): Uint8Array {
    return encodeMessage(m, PartitionListRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionListRequest {
    return PartitionListRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionListRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionListRequest');
    const m = PartitionListRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionListRequest');
    return m;
  },
};

export interface PartitionListResponse {
  header: ResponseHeader | undefined;
  partitions: Partition[];
  keyMove: KeyMove | undefined;
}

/** PartitionListResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionListResponseInit {
  header?: ResponseHeaderInit | undefined;
  partitions?: readonly PartitionInit[] | undefined;
  keyMove?: KeyMoveInit | undefined;
}

export const PartitionListResponse: Codec<PartitionListResponse, PartitionListResponseInit> = {
  name: 'hexkeep.v1.PartitionListResponse',
  fields: { header: () => ResponseHeader, partitions: [() => Partition], keyMove: () => KeyMove },
  empty(): PartitionListResponse {
    return { header: undefined, partitions: [], keyMove: undefined };
  },
  encodeTo(m: PartitionListResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.partitions !== undefined) for (const v of m.partitions) Partition.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.keyMove !== undefined) KeyMove.encodeTo(m.keyMove, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: PartitionListResponseInit): Uint8Array {
    return encodeMessage(m, PartitionListResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionListResponse {
    return PartitionListResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionListResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionListResponse');
    const m = PartitionListResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.partitions.push(Partition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.keyMove = KeyMove.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionListResponse');
    return m;
  },
};

export interface KeyMove {
  from: number;
  to: number;
  all: boolean;
  keysMoved: number;
}

/** KeyMove as input to the encoder: omitted fields have their zero value. */
export interface KeyMoveInit {
  from?: number | undefined;
  to?: number | undefined;
  all?: boolean | undefined;
  keysMoved?: number | undefined;
}

export const KeyMove: Codec<KeyMove, KeyMoveInit> = {
  name: 'hexkeep.v1.KeyMove',
  fields: { from: 'number', to: 'number', all: 'bool', keysMoved: 'number' },
  empty(): KeyMove {
    return { from: 0, to: 0, all: false, keysMoved: 0 };
  },
  encodeTo(m: KeyMoveInit, w: Writer): Writer {
    if (m.from !== undefined && m.from !== 0) w.uint32(8).uint32(m.from);
    if (m.to !== undefined && m.to !== 0) w.uint32(16).uint32(m.to);
    if (m.all === true) w.uint32(24).bool(m.all);
    if (m.keysMoved !== undefined && m.keysMoved !== 0) writeNumber(w.uint32(32), m.keysMoved);
    return w;
  },
  encode(m: KeyMoveInit): Uint8Array {
    return encodeMessage(m, KeyMove.encodeTo);
  },
  decode(bytes: Uint8Array): KeyMove {
    return KeyMove.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): KeyMove {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.KeyMove');
    const m = KeyMove.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.from = r.uint32();
          break;
        case 16:
          m.to = r.uint32();
          break;
        case 24:
          m.all = r.bool();
          break;
        case 32:
          m.keysMoved = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.KeyMove');
    return m;
  },
};

export interface Partition {
  number: number;
  leaderMemberId: bigint;
  term: number;
  appliedIndex: number;
  revision: number;
  keys: number;
  sizeBytes: number;
  voters: bigint[];
  learners: bigint[];
  slots: number;
  regions: string[];
}

/** Partition as input to the encoder: omitted fields have their zero value. */
export interface PartitionInit {
  number?: number | undefined;
  leaderMemberId?: bigint | undefined;
  term?: number | undefined;
  appliedIndex?: number | undefined;
  revision?: number | undefined;
  keys?: number | undefined;
  sizeBytes?: number | undefined;
  voters?: readonly bigint[] | undefined;
  learners?: readonly bigint[] | undefined;
  slots?: number | undefined;
  regions?: readonly string[] | undefined;
}

export const Partition: Codec<Partition, PartitionInit> = {
  name: 'hexkeep.v1.Partition',
  fields: { number: 'number', leaderMemberId: 'bigint', term: 'number', appliedIndex: 'number', revision: 'number', keys: 'number', sizeBytes: 'number', voters: ['bigint'], learners: ['bigint'], slots: 'number', regions: ['string'] },
  empty(): Partition {
    return { number: 0, leaderMemberId: 0n, term: 0, appliedIndex: 0, revision: 0, keys: 0, sizeBytes: 0, voters: [], learners: [], slots: 0, regions: [] };
  },
  encodeTo(m: PartitionInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) w.uint32(8).uint32(m.number);
    if (m.leaderMemberId !== undefined && m.leaderMemberId !== 0n) w.uint32(16).uint64(fromUnsigned(m.leaderMemberId));
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(24), m.term);
    if (m.appliedIndex !== undefined && m.appliedIndex !== 0) writeNumber(w.uint32(32), m.appliedIndex);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(40), m.revision);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(48), m.keys);
    if (m.sizeBytes !== undefined && m.sizeBytes !== 0) writeNumber(w.uint32(56), m.sizeBytes);
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(66).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.learners !== undefined && m.learners.length > 0) {
      w.uint32(74).fork();
      for (const v of m.learners) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.slots !== undefined && m.slots !== 0) w.uint32(80).uint32(m.slots);
    if (m.regions !== undefined) for (const v of m.regions) w.uint32(90).string(v);
    return w;
  },
  encode(m: PartitionInit): Uint8Array {
    return encodeMessage(m, Partition.encodeTo);
  },
  decode(bytes: Uint8Array): Partition {
    return Partition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Partition {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.Partition');
    const m = Partition.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = r.uint32();
          break;
        case 16:
          m.leaderMemberId = toUnsigned(r.uint64());
          break;
        case 24:
          m.term = readUint64(r);
          break;
        case 32:
          m.appliedIndex = readUint64(r);
          break;
        case 40:
          m.revision = readUint64(r);
          break;
        case 48:
          m.keys = readUint64(r);
          break;
        case 56:
          m.sizeBytes = readUint64(r);
          break;
        case 64:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 66: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 72:
          m.learners.push(toUnsigned(r.uint64()));
          break;
        case 74: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.learners.push(toUnsigned(r.uint64()));
          break;
        }
        case 80:
          m.slots = r.uint32();
          break;
        case 90:
          m.regions.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.Partition');
    return m;
  },
};

export interface LocateRequest {
  key: Uint8Array;
}

/** LocateRequest as input to the encoder: omitted fields have their zero value. */
export interface LocateRequestInit {
  key?: Uint8Array | undefined;
}

export const LocateRequest: Codec<LocateRequest, LocateRequestInit> = {
  name: 'hexkeep.v1.LocateRequest',
  fields: { key: 'bytes' },
  empty(): LocateRequest {
    return { key: EMPTY };
  },
  encodeTo(m: LocateRequestInit, w: Writer): Writer {
    if (m.key !== undefined && m.key.length > 0) w.uint32(10).bytes(m.key);
    return w;
  },
  encode(m: LocateRequestInit): Uint8Array {
    return encodeMessage(m, LocateRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LocateRequest {
    return LocateRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LocateRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LocateRequest');
    const m = LocateRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.key = r.bytes();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LocateRequest');
    return m;
  },
};

export interface LocateResponse {
  header: ResponseHeader | undefined;
  partition: number;
  slot: number;
  routingPart: Uint8Array;
  leaderMemberId: bigint;
  extent: Uint8Array;
  rule: RoutingRule | undefined;
}

/** LocateResponse as input to the encoder: omitted fields have their zero value. */
export interface LocateResponseInit {
  header?: ResponseHeaderInit | undefined;
  partition?: number | undefined;
  slot?: number | undefined;
  routingPart?: Uint8Array | undefined;
  leaderMemberId?: bigint | undefined;
  extent?: Uint8Array | undefined;
  rule?: RoutingRuleInit | undefined;
}

export const LocateResponse: Codec<LocateResponse, LocateResponseInit> = {
  name: 'hexkeep.v1.LocateResponse',
  fields: { header: () => ResponseHeader, partition: 'number', slot: 'number', routingPart: 'bytes', leaderMemberId: 'bigint', extent: 'bytes', rule: () => RoutingRule },
  empty(): LocateResponse {
    return { header: undefined, partition: 0, slot: 0, routingPart: EMPTY, leaderMemberId: 0n, extent: EMPTY, rule: undefined };
  },
  encodeTo(m: LocateResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.partition !== undefined && m.partition !== 0) w.uint32(16).uint32(m.partition);
    if (m.slot !== undefined && m.slot !== 0) w.uint32(24).uint32(m.slot);
    if (m.routingPart !== undefined && m.routingPart.length > 0) w.uint32(34).bytes(m.routingPart);
    if (m.leaderMemberId !== undefined && m.leaderMemberId !== 0n) w.uint32(40).uint64(fromUnsigned(m.leaderMemberId));
    if (m.extent !== undefined && m.extent.length > 0) w.uint32(50).bytes(m.extent);
    if (m.rule !== undefined) RoutingRule.encodeTo(m.rule, w.uint32(58).fork()).ldelim();
    return w;
  },
  encode(m: LocateResponseInit): Uint8Array {
    return encodeMessage(m, LocateResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LocateResponse {
    return LocateResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LocateResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LocateResponse');
    const m = LocateResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.partition = r.uint32();
          break;
        case 24:
          m.slot = r.uint32();
          break;
        case 34:
          m.routingPart = r.bytes();
          break;
        case 40:
          m.leaderMemberId = toUnsigned(r.uint64());
          break;
        case 50:
          m.extent = r.bytes();
          break;
        case 58:
          m.rule = RoutingRule.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LocateResponse');
    return m;
  },
};

export interface PartitionShowRequest {
  partition: number;
}

/** PartitionShowRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionShowRequestInit {
  partition?: number | undefined;
}

export const PartitionShowRequest: Codec<PartitionShowRequest, PartitionShowRequestInit> = {
  name: 'hexkeep.v1.PartitionShowRequest',
  fields: { partition: 'number' },
  empty(): PartitionShowRequest {
    return { partition: 0 };
  },
  encodeTo(m: PartitionShowRequestInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    return w;
  },
  encode(m: PartitionShowRequestInit): Uint8Array {
    return encodeMessage(m, PartitionShowRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionShowRequest {
    return PartitionShowRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionShowRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionShowRequest');
    const m = PartitionShowRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionShowRequest');
    return m;
  },
};

export interface PartitionShowResponse {
  header: ResponseHeader | undefined;
  partition: number;
  leaderMemberId: bigint;
  commitIndex: number;
  replicas: Replica[];
}

/** PartitionShowResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionShowResponseInit {
  header?: ResponseHeaderInit | undefined;
  partition?: number | undefined;
  leaderMemberId?: bigint | undefined;
  commitIndex?: number | undefined;
  replicas?: readonly ReplicaInit[] | undefined;
}

export const PartitionShowResponse: Codec<PartitionShowResponse, PartitionShowResponseInit> = {
  name: 'hexkeep.v1.PartitionShowResponse',
  fields: { header: () => ResponseHeader, partition: 'number', leaderMemberId: 'bigint', commitIndex: 'number', replicas: [() => Replica] },
  empty(): PartitionShowResponse {
    return { header: undefined, partition: 0, leaderMemberId: 0n, commitIndex: 0, replicas: [] };
  },
  encodeTo(m: PartitionShowResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.partition !== undefined && m.partition !== 0) w.uint32(16).uint32(m.partition);
    if (m.leaderMemberId !== undefined && m.leaderMemberId !== 0n) w.uint32(24).uint64(fromUnsigned(m.leaderMemberId));
    if (m.commitIndex !== undefined && m.commitIndex !== 0) writeNumber(w.uint32(32), m.commitIndex);
    if (m.replicas !== undefined) for (const v of m.replicas) Replica.encodeTo(v, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: PartitionShowResponseInit): Uint8Array {
    return encodeMessage(m, PartitionShowResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionShowResponse {
    return PartitionShowResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionShowResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionShowResponse');
    const m = PartitionShowResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.partition = r.uint32();
          break;
        case 24:
          m.leaderMemberId = toUnsigned(r.uint64());
          break;
        case 32:
          m.commitIndex = readUint64(r);
          break;
        case 42:
          m.replicas.push(Replica.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionShowResponse');
    return m;
  },
};

export interface Replica {
  memberId: bigint;
  name: string;
  zone: string;
  votes: boolean;
  wanted: boolean;
  matchIndex: number;
  active: boolean;
  region: string;
}

/** Replica as input to the encoder: omitted fields have their zero value. */
export interface ReplicaInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  zone?: string | undefined;
  votes?: boolean | undefined;
  wanted?: boolean | undefined;
  matchIndex?: number | undefined;
  active?: boolean | undefined;
  region?: string | undefined;
}

export const Replica: Codec<Replica, ReplicaInit> = {
  name: 'hexkeep.v1.Replica',
  fields: { memberId: 'bigint', name: 'string', zone: 'string', votes: 'bool', wanted: 'bool', matchIndex: 'number', active: 'bool', region: 'string' },
  empty(): Replica {
    return { memberId: 0n, name: '', zone: '', votes: false, wanted: false, matchIndex: 0, active: false, region: '' };
  },
  encodeTo(m: ReplicaInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.zone !== undefined && m.zone.length > 0) w.uint32(26).string(m.zone);
    if (m.votes === true) w.uint32(32).bool(m.votes);
    if (m.wanted === true) w.uint32(40).bool(m.wanted);
    if (m.matchIndex !== undefined && m.matchIndex !== 0) writeNumber(w.uint32(48), m.matchIndex);
    if (m.active === true) w.uint32(56).bool(m.active);
    if (m.region !== undefined && m.region.length > 0) w.uint32(66).string(m.region);
    return w;
  },
  encode(m: ReplicaInit): Uint8Array {
    return encodeMessage(m, Replica.encodeTo);
  },
  decode(bytes: Uint8Array): Replica {
    return Replica.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Replica {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.Replica');
    const m = Replica.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.name = r.string();
          break;
        case 26:
          m.zone = r.string();
          break;
        case 32:
          m.votes = r.bool();
          break;
        case 40:
          m.wanted = r.bool();
          break;
        case 48:
          m.matchIndex = readUint64(r);
          break;
        case 56:
          m.active = r.bool();
          break;
        case 66:
          m.region = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.Replica');
    return m;
  },
};

export interface PartitionRingRequest {
}

/** PartitionRingRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionRingRequestInit {
}

export const PartitionRingRequest: Codec<PartitionRingRequest, PartitionRingRequestInit> = {
  name: 'hexkeep.v1.PartitionRingRequest',
  fields: {  },
  empty(): PartitionRingRequest {
    return {  };
  },
  encodeTo(_m: PartitionRingRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: PartitionRingRequestInit): Uint8Array {
    return encodeMessage(m, PartitionRingRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionRingRequest {
    return PartitionRingRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionRingRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionRingRequest');
    const m = PartitionRingRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionRingRequest');
    return m;
  },
};

export interface PartitionRingResponse {
  header: ResponseHeader | undefined;
  replicationFactor: number;
  members: RingMember[];
  partitions: RingPartition[];
  keyMove: KeyMove | undefined;
}

/** PartitionRingResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionRingResponseInit {
  header?: ResponseHeaderInit | undefined;
  replicationFactor?: number | undefined;
  members?: readonly RingMemberInit[] | undefined;
  partitions?: readonly RingPartitionInit[] | undefined;
  keyMove?: KeyMoveInit | undefined;
}

export const PartitionRingResponse: Codec<PartitionRingResponse, PartitionRingResponseInit> = {
  name: 'hexkeep.v1.PartitionRingResponse',
  fields: { header: () => ResponseHeader, replicationFactor: 'number', members: [() => RingMember], partitions: [() => RingPartition], keyMove: () => KeyMove },
  empty(): PartitionRingResponse {
    return { header: undefined, replicationFactor: 0, members: [], partitions: [], keyMove: undefined };
  },
  encodeTo(m: PartitionRingResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.replicationFactor !== undefined && m.replicationFactor !== 0) w.uint32(16).uint32(m.replicationFactor);
    if (m.members !== undefined) for (const v of m.members) RingMember.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.partitions !== undefined) for (const v of m.partitions) RingPartition.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.keyMove !== undefined) KeyMove.encodeTo(m.keyMove, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: PartitionRingResponseInit): Uint8Array {
    return encodeMessage(m, PartitionRingResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionRingResponse {
    return PartitionRingResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionRingResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionRingResponse');
    const m = PartitionRingResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.replicationFactor = r.uint32();
          break;
        case 26:
          m.members.push(RingMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 34:
          m.partitions.push(RingPartition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.keyMove = KeyMove.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionRingResponse');
    return m;
  },
};

export interface RingMember {
  memberId: bigint;
  name: string;
  zone: string;
  replicas: number;
  leads: number;
  down: boolean;
  region: string;
}

/** RingMember as input to the encoder: omitted fields have their zero value. */
export interface RingMemberInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  zone?: string | undefined;
  replicas?: number | undefined;
  leads?: number | undefined;
  down?: boolean | undefined;
  region?: string | undefined;
}

export const RingMember: Codec<RingMember, RingMemberInit> = {
  name: 'hexkeep.v1.RingMember',
  fields: { memberId: 'bigint', name: 'string', zone: 'string', replicas: 'number', leads: 'number', down: 'bool', region: 'string' },
  empty(): RingMember {
    return { memberId: 0n, name: '', zone: '', replicas: 0, leads: 0, down: false, region: '' };
  },
  encodeTo(m: RingMemberInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.zone !== undefined && m.zone.length > 0) w.uint32(26).string(m.zone);
    if (m.replicas !== undefined && m.replicas !== 0) w.uint32(32).uint32(m.replicas);
    if (m.leads !== undefined && m.leads !== 0) w.uint32(40).uint32(m.leads);
    if (m.down === true) w.uint32(48).bool(m.down);
    if (m.region !== undefined && m.region.length > 0) w.uint32(58).string(m.region);
    return w;
  },
  encode(m: RingMemberInit): Uint8Array {
    return encodeMessage(m, RingMember.encodeTo);
  },
  decode(bytes: Uint8Array): RingMember {
    return RingMember.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RingMember {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RingMember');
    const m = RingMember.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.name = r.string();
          break;
        case 26:
          m.zone = r.string();
          break;
        case 32:
          m.replicas = r.uint32();
          break;
        case 40:
          m.leads = r.uint32();
          break;
        case 48:
          m.down = r.bool();
          break;
        case 58:
          m.region = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RingMember');
    return m;
  },
};

export interface RingPartition {
  number: number;
  position: number;
  leaderMemberId: bigint;
  voters: bigint[];
  wanted: bigint[];
  target: bigint[];
  slots: number;
}

/** RingPartition as input to the encoder: omitted fields have their zero value. */
export interface RingPartitionInit {
  number?: number | undefined;
  position?: number | undefined;
  leaderMemberId?: bigint | undefined;
  voters?: readonly bigint[] | undefined;
  wanted?: readonly bigint[] | undefined;
  target?: readonly bigint[] | undefined;
  slots?: number | undefined;
}

export const RingPartition: Codec<RingPartition, RingPartitionInit> = {
  name: 'hexkeep.v1.RingPartition',
  fields: { number: 'number', position: 'number', leaderMemberId: 'bigint', voters: ['bigint'], wanted: ['bigint'], target: ['bigint'], slots: 'number' },
  empty(): RingPartition {
    return { number: 0, position: 0, leaderMemberId: 0n, voters: [], wanted: [], target: [], slots: 0 };
  },
  encodeTo(m: RingPartitionInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) w.uint32(8).uint32(m.number);
    if (m.position !== undefined && m.position !== 0) w.uint32(16).uint32(m.position);
    if (m.leaderMemberId !== undefined && m.leaderMemberId !== 0n) w.uint32(24).uint64(fromUnsigned(m.leaderMemberId));
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(34).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.wanted !== undefined && m.wanted.length > 0) {
      w.uint32(42).fork();
      for (const v of m.wanted) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.target !== undefined && m.target.length > 0) {
      w.uint32(50).fork();
      for (const v of m.target) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.slots !== undefined && m.slots !== 0) w.uint32(56).uint32(m.slots);
    return w;
  },
  encode(m: RingPartitionInit): Uint8Array {
    return encodeMessage(m, RingPartition.encodeTo);
  },
  decode(bytes: Uint8Array): RingPartition {
    return RingPartition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RingPartition {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RingPartition');
    const m = RingPartition.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = r.uint32();
          break;
        case 16:
          m.position = r.uint32();
          break;
        case 24:
          m.leaderMemberId = toUnsigned(r.uint64());
          break;
        case 32:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 40:
          m.wanted.push(toUnsigned(r.uint64()));
          break;
        case 42: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.wanted.push(toUnsigned(r.uint64()));
          break;
        }
        case 48:
          m.target.push(toUnsigned(r.uint64()));
          break;
        case 50: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.target.push(toUnsigned(r.uint64()));
          break;
        }
        case 56:
          m.slots = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RingPartition');
    return m;
  },
};

export interface PartitionMoveRequest {
  partition: number;
  fromMember: bigint;
  toMember: bigint;
}

/** PartitionMoveRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionMoveRequestInit {
  partition?: number | undefined;
  fromMember?: bigint | undefined;
  toMember?: bigint | undefined;
}

export const PartitionMoveRequest: Codec<PartitionMoveRequest, PartitionMoveRequestInit> = {
  name: 'hexkeep.v1.PartitionMoveRequest',
  fields: { partition: 'number', fromMember: 'bigint', toMember: 'bigint' },
  empty(): PartitionMoveRequest {
    return { partition: 0, fromMember: 0n, toMember: 0n };
  },
  encodeTo(m: PartitionMoveRequestInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.fromMember !== undefined && m.fromMember !== 0n) w.uint32(16).uint64(fromUnsigned(m.fromMember));
    if (m.toMember !== undefined && m.toMember !== 0n) w.uint32(24).uint64(fromUnsigned(m.toMember));
    return w;
  },
  encode(m: PartitionMoveRequestInit): Uint8Array {
    return encodeMessage(m, PartitionMoveRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionMoveRequest {
    return PartitionMoveRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionMoveRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionMoveRequest');
    const m = PartitionMoveRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.fromMember = toUnsigned(r.uint64());
          break;
        case 24:
          m.toMember = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionMoveRequest');
    return m;
  },
};

export interface PartitionMoveResponse {
  header: ResponseHeader | undefined;
  wanted: bigint[];
}

/** PartitionMoveResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionMoveResponseInit {
  header?: ResponseHeaderInit | undefined;
  wanted?: readonly bigint[] | undefined;
}

export const PartitionMoveResponse: Codec<PartitionMoveResponse, PartitionMoveResponseInit> = {
  name: 'hexkeep.v1.PartitionMoveResponse',
  fields: { header: () => ResponseHeader, wanted: ['bigint'] },
  empty(): PartitionMoveResponse {
    return { header: undefined, wanted: [] };
  },
  encodeTo(m: PartitionMoveResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.wanted !== undefined && m.wanted.length > 0) {
      w.uint32(18).fork();
      for (const v of m.wanted) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    return w;
  },
  encode(m: PartitionMoveResponseInit): Uint8Array {
    return encodeMessage(m, PartitionMoveResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionMoveResponse {
    return PartitionMoveResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionMoveResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionMoveResponse');
    const m = PartitionMoveResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.wanted.push(toUnsigned(r.uint64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.wanted.push(toUnsigned(r.uint64()));
          break;
        }
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionMoveResponse');
    return m;
  },
};

export interface PartitionBalanceRequest {
  replicationFactor: number;
  followMembers: boolean;
}

/** PartitionBalanceRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionBalanceRequestInit {
  replicationFactor?: number | undefined;
  followMembers?: boolean | undefined;
}

export const PartitionBalanceRequest: Codec<PartitionBalanceRequest, PartitionBalanceRequestInit> = {
  name: 'hexkeep.v1.PartitionBalanceRequest',
  fields: { replicationFactor: 'number', followMembers: 'bool' },
  empty(): PartitionBalanceRequest {
    return { replicationFactor: 0, followMembers: false };
  },
  encodeTo(m: PartitionBalanceRequestInit, w: Writer): Writer {
    if (m.replicationFactor !== undefined && m.replicationFactor !== 0) w.uint32(8).uint32(m.replicationFactor);
    if (m.followMembers === true) w.uint32(16).bool(m.followMembers);
    return w;
  },
  encode(m: PartitionBalanceRequestInit): Uint8Array {
    return encodeMessage(m, PartitionBalanceRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionBalanceRequest {
    return PartitionBalanceRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionBalanceRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionBalanceRequest');
    const m = PartitionBalanceRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.replicationFactor = r.uint32();
          break;
        case 16:
          m.followMembers = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionBalanceRequest');
    return m;
  },
};

export interface PartitionBalanceResponse {
  header: ResponseHeader | undefined;
  replicationFactor: number;
  replicasToMove: number;
}

/** PartitionBalanceResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionBalanceResponseInit {
  header?: ResponseHeaderInit | undefined;
  replicationFactor?: number | undefined;
  replicasToMove?: number | undefined;
}

export const PartitionBalanceResponse: Codec<PartitionBalanceResponse, PartitionBalanceResponseInit> = {
  name: 'hexkeep.v1.PartitionBalanceResponse',
  fields: { header: () => ResponseHeader, replicationFactor: 'number', replicasToMove: 'number' },
  empty(): PartitionBalanceResponse {
    return { header: undefined, replicationFactor: 0, replicasToMove: 0 };
  },
  encodeTo(m: PartitionBalanceResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.replicationFactor !== undefined && m.replicationFactor !== 0) w.uint32(16).uint32(m.replicationFactor);
    if (m.replicasToMove !== undefined && m.replicasToMove !== 0) w.uint32(24).uint32(m.replicasToMove);
    return w;
  },
  encode(m: PartitionBalanceResponseInit): Uint8Array {
    return encodeMessage(m, PartitionBalanceResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionBalanceResponse {
    return PartitionBalanceResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionBalanceResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionBalanceResponse');
    const m = PartitionBalanceResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.replicationFactor = r.uint32();
          break;
        case 24:
          m.replicasToMove = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionBalanceResponse');
    return m;
  },
};

export interface PartitionRecoverRequest {
  lost: string[];
  confirm: string;
  restores: boolean;
  keys: RestoredKeys | undefined;
}

/** PartitionRecoverRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionRecoverRequestInit {
  lost?: readonly string[] | undefined;
  confirm?: string | undefined;
  restores?: boolean | undefined;
  keys?: RestoredKeysInit | undefined;
}

export const PartitionRecoverRequest: Codec<PartitionRecoverRequest, PartitionRecoverRequestInit> = {
  name: 'hexkeep.v1.PartitionRecoverRequest',
  fields: { lost: ['string'], confirm: 'string', restores: 'bool', keys: () => RestoredKeys },
  empty(): PartitionRecoverRequest {
    return { lost: [], confirm: '', restores: false, keys: undefined };
  },
  encodeTo(m: PartitionRecoverRequestInit, w: Writer): Writer {
    if (m.lost !== undefined) for (const v of m.lost) w.uint32(10).string(v);
    if (m.confirm !== undefined && m.confirm.length > 0) w.uint32(18).string(m.confirm);
    if (m.restores === true) w.uint32(24).bool(m.restores);
    if (m.keys !== undefined) RestoredKeys.encodeTo(m.keys, w.uint32(34).fork()).ldelim();
    return w;
  },
  encode(m: PartitionRecoverRequestInit): Uint8Array {
    return encodeMessage(m, PartitionRecoverRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionRecoverRequest {
    return PartitionRecoverRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionRecoverRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionRecoverRequest');
    const m = PartitionRecoverRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.lost.push(r.string());
          break;
        case 18:
          m.confirm = r.string();
          break;
        case 24:
          m.restores = r.bool();
          break;
        case 34:
          m.keys = RestoredKeys.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionRecoverRequest');
    return m;
  },
};

export interface RestoredKeys {
  partition: number;
  upload: number;
  page: number;
  kvs: KeyValue[];
  last: boolean;
}

/** RestoredKeys as input to the encoder: omitted fields have their zero value. */
export interface RestoredKeysInit {
  partition?: number | undefined;
  upload?: number | undefined;
  page?: number | undefined;
  kvs?: readonly KeyValueInit[] | undefined;
  last?: boolean | undefined;
}

export const RestoredKeys: Codec<RestoredKeys, RestoredKeysInit> = {
  name: 'hexkeep.v1.RestoredKeys',
  fields: { partition: 'number', upload: 'number', page: 'number', kvs: [() => KeyValue], last: 'bool' },
  empty(): RestoredKeys {
    return { partition: 0, upload: 0, page: 0, kvs: [], last: false };
  },
  encodeTo(m: RestoredKeysInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.upload !== undefined && m.upload !== 0) w.uint32(16).uint32(m.upload);
    if (m.page !== undefined && m.page !== 0) w.uint32(24).uint32(m.page);
    if (m.kvs !== undefined) for (const v of m.kvs) KeyValue.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.last === true) w.uint32(40).bool(m.last);
    return w;
  },
  encode(m: RestoredKeysInit): Uint8Array {
    return encodeMessage(m, RestoredKeys.encodeTo);
  },
  decode(bytes: Uint8Array): RestoredKeys {
    return RestoredKeys.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RestoredKeys {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RestoredKeys');
    const m = RestoredKeys.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.upload = r.uint32();
          break;
        case 24:
          m.page = r.uint32();
          break;
        case 34:
          m.kvs.push(KeyValue.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 40:
          m.last = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RestoredKeys');
    return m;
  },
};

export interface RecoveryMember {
  memberId: bigint;
  name: string;
}

/** RecoveryMember as input to the encoder: omitted fields have their zero value. */
export interface RecoveryMemberInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
}

export const RecoveryMember: Codec<RecoveryMember, RecoveryMemberInit> = {
  name: 'hexkeep.v1.RecoveryMember',
  fields: { memberId: 'bigint', name: 'string' },
  empty(): RecoveryMember {
    return { memberId: 0n, name: '' };
  },
  encodeTo(m: RecoveryMemberInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    return w;
  },
  encode(m: RecoveryMemberInit): Uint8Array {
    return encodeMessage(m, RecoveryMember.encodeTo);
  },
  decode(bytes: Uint8Array): RecoveryMember {
    return RecoveryMember.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecoveryMember {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RecoveryMember');
    const m = RecoveryMember.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RecoveryMember');
    return m;
  },
};

export interface SurvivingReplica {
  memberId: bigint;
  name: string;
  lastTerm: number;
  lastIndex: number;
  revision: number;
}

/** SurvivingReplica as input to the encoder: omitted fields have their zero value. */
export interface SurvivingReplicaInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  lastTerm?: number | undefined;
  lastIndex?: number | undefined;
  revision?: number | undefined;
}

export const SurvivingReplica: Codec<SurvivingReplica, SurvivingReplicaInit> = {
  name: 'hexkeep.v1.SurvivingReplica',
  fields: { memberId: 'bigint', name: 'string', lastTerm: 'number', lastIndex: 'number', revision: 'number' },
  empty(): SurvivingReplica {
    return { memberId: 0n, name: '', lastTerm: 0, lastIndex: 0, revision: 0 };
  },
  encodeTo(m: SurvivingReplicaInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.lastTerm !== undefined && m.lastTerm !== 0) writeNumber(w.uint32(24), m.lastTerm);
    if (m.lastIndex !== undefined && m.lastIndex !== 0) writeNumber(w.uint32(32), m.lastIndex);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(40), m.revision);
    return w;
  },
  encode(m: SurvivingReplicaInit): Uint8Array {
    return encodeMessage(m, SurvivingReplica.encodeTo);
  },
  decode(bytes: Uint8Array): SurvivingReplica {
    return SurvivingReplica.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SurvivingReplica {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.SurvivingReplica');
    const m = SurvivingReplica.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.name = r.string();
          break;
        case 24:
          m.lastTerm = readUint64(r);
          break;
        case 32:
          m.lastIndex = readUint64(r);
          break;
        case 40:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.SurvivingReplica');
    return m;
  },
};

export interface RecoveredPartition {
  partition: number;
  voters: bigint[];
  replicas: SurvivingReplica[];
  slots: number[];
  prefixes: Uint8Array[];
  founder: RecoveryMember | undefined;
  lostRegions: string[];
  restores: boolean;
  awaitsKeys: boolean;
}

/** RecoveredPartition as input to the encoder: omitted fields have their zero value. */
export interface RecoveredPartitionInit {
  partition?: number | undefined;
  voters?: readonly bigint[] | undefined;
  replicas?: readonly SurvivingReplicaInit[] | undefined;
  slots?: readonly number[] | undefined;
  prefixes?: readonly Uint8Array[] | undefined;
  founder?: RecoveryMemberInit | undefined;
  lostRegions?: readonly string[] | undefined;
  restores?: boolean | undefined;
  awaitsKeys?: boolean | undefined;
}

export const RecoveredPartition: Codec<RecoveredPartition, RecoveredPartitionInit> = {
  name: 'hexkeep.v1.RecoveredPartition',
  fields: { partition: 'number', voters: ['bigint'], replicas: [() => SurvivingReplica], slots: ['number'], prefixes: ['bytes'], founder: () => RecoveryMember, lostRegions: ['string'], restores: 'bool', awaitsKeys: 'bool' },
  empty(): RecoveredPartition {
    return { partition: 0, voters: [], replicas: [], slots: [], prefixes: [], founder: undefined, lostRegions: [], restores: false, awaitsKeys: false };
  },
  encodeTo(m: RecoveredPartitionInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(18).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.replicas !== undefined) for (const v of m.replicas) SurvivingReplica.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.slots !== undefined && m.slots.length > 0) {
      w.uint32(34).fork();
      for (const v of m.slots) w.uint32(v);
      w.ldelim();
    }
    if (m.prefixes !== undefined) for (const v of m.prefixes) w.uint32(42).bytes(v);
    if (m.founder !== undefined) RecoveryMember.encodeTo(m.founder, w.uint32(50).fork()).ldelim();
    if (m.lostRegions !== undefined) for (const v of m.lostRegions) w.uint32(58).string(v);
    if (m.restores === true) w.uint32(64).bool(m.restores);
    if (m.awaitsKeys === true) w.uint32(72).bool(m.awaitsKeys);
    return w;
  },
  encode(m: RecoveredPartitionInit): Uint8Array {
    return encodeMessage(m, RecoveredPartition.encodeTo);
  },
  decode(bytes: Uint8Array): RecoveredPartition {
    return RecoveredPartition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecoveredPartition {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RecoveredPartition');
    const m = RecoveredPartition.empty();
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
        case 26:
          m.replicas.push(SurvivingReplica.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.slots.push(r.uint32());
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.slots.push(r.uint32());
          break;
        }
        case 42:
          m.prefixes.push(r.bytes());
          break;
        case 50:
          m.founder = RecoveryMember.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 58:
          m.lostRegions.push(r.string());
          break;
        case 64:
          m.restores = r.bool();
          break;
        case 72:
          m.awaitsKeys = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RecoveredPartition');
    return m;
  },
};

export interface PartitionRecoverResponse {
  header: ResponseHeader | undefined;
  phase: RecoveryPhase;
  plan: string;
  lost: RecoveryMember[];
  partitions: RecoveredPartition[];
  revision: number;
  waitingFor: string;
  routing: Uint8Array;
  partitionCount: number;
}

/** PartitionRecoverResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionRecoverResponseInit {
  header?: ResponseHeaderInit | undefined;
  phase?: RecoveryPhase | undefined;
  plan?: string | undefined;
  lost?: readonly RecoveryMemberInit[] | undefined;
  partitions?: readonly RecoveredPartitionInit[] | undefined;
  revision?: number | undefined;
  waitingFor?: string | undefined;
  routing?: Uint8Array | undefined;
  partitionCount?: number | undefined;
}

export const PartitionRecoverResponse: Codec<PartitionRecoverResponse, PartitionRecoverResponseInit> = {
  name: 'hexkeep.v1.PartitionRecoverResponse',
  fields: { header: () => ResponseHeader, phase: RecoveryPhase, plan: 'string', lost: [() => RecoveryMember], partitions: [() => RecoveredPartition], revision: 'number', waitingFor: 'string', routing: 'bytes', partitionCount: 'number' },
  empty(): PartitionRecoverResponse {
    return { header: undefined, phase: 0, plan: '', lost: [], partitions: [], revision: 0, waitingFor: '', routing: EMPTY, partitionCount: 0 };
  },
  encodeTo(m: PartitionRecoverResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.phase !== undefined && m.phase !== 0) w.uint32(16).int32(m.phase);
    if (m.plan !== undefined && m.plan.length > 0) w.uint32(26).string(m.plan);
    if (m.lost !== undefined) for (const v of m.lost) RecoveryMember.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.partitions !== undefined) for (const v of m.partitions) RecoveredPartition.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(48), m.revision);
    if (m.waitingFor !== undefined && m.waitingFor.length > 0) w.uint32(58).string(m.waitingFor);
    if (m.routing !== undefined && m.routing.length > 0) w.uint32(66).bytes(m.routing);
    if (m.partitionCount !== undefined && m.partitionCount !== 0) w.uint32(72).uint32(m.partitionCount);
    return w;
  },
  encode(m: PartitionRecoverResponseInit): Uint8Array {
    return encodeMessage(m, PartitionRecoverResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionRecoverResponse {
    return PartitionRecoverResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionRecoverResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionRecoverResponse');
    const m = PartitionRecoverResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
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
          m.partitions.push(RecoveredPartition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 48:
          m.revision = readUint64(r);
          break;
        case 58:
          m.waitingFor = r.string();
          break;
        case 66:
          m.routing = r.bytes();
          break;
        case 72:
          m.partitionCount = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionRecoverResponse');
    return m;
  },
};

export interface PartitionSplitRequest {
  from: number;
  to: number;
  noWait: boolean;
}

/** PartitionSplitRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionSplitRequestInit {
  from?: number | undefined;
  to?: number | undefined;
  noWait?: boolean | undefined;
}

export const PartitionSplitRequest: Codec<PartitionSplitRequest, PartitionSplitRequestInit> = {
  name: 'hexkeep.v1.PartitionSplitRequest',
  fields: { from: 'number', to: 'number', noWait: 'bool' },
  empty(): PartitionSplitRequest {
    return { from: 0, to: 0, noWait: false };
  },
  encodeTo(m: PartitionSplitRequestInit, w: Writer): Writer {
    if (m.from !== undefined && m.from !== 0) w.uint32(8).uint32(m.from);
    if (m.to !== undefined && m.to !== 0) w.uint32(16).uint32(m.to);
    if (m.noWait === true) w.uint32(24).bool(m.noWait);
    return w;
  },
  encode(m: PartitionSplitRequestInit): Uint8Array {
    return encodeMessage(m, PartitionSplitRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionSplitRequest {
    return PartitionSplitRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionSplitRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionSplitRequest');
    const m = PartitionSplitRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.from = r.uint32();
          break;
        case 16:
          m.to = r.uint32();
          break;
        case 24:
          m.noWait = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionSplitRequest');
    return m;
  },
};

export interface PartitionSplitResponse {
  header: ResponseHeader | undefined;
  pending: boolean;
}

/** PartitionSplitResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionSplitResponseInit {
  header?: ResponseHeaderInit | undefined;
  pending?: boolean | undefined;
}

export const PartitionSplitResponse: Codec<PartitionSplitResponse, PartitionSplitResponseInit> = {
  name: 'hexkeep.v1.PartitionSplitResponse',
  fields: { header: () => ResponseHeader, pending: 'bool' },
  empty(): PartitionSplitResponse {
    return { header: undefined, pending: false };
  },
  encodeTo(m: PartitionSplitResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.pending === true) w.uint32(16).bool(m.pending);
    return w;
  },
  encode(m: PartitionSplitResponseInit): Uint8Array {
    return encodeMessage(m, PartitionSplitResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionSplitResponse {
    return PartitionSplitResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionSplitResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionSplitResponse');
    const m = PartitionSplitResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.pending = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionSplitResponse');
    return m;
  },
};

export interface PartitionMergeRequest {
  from: number;
  into: number;
  noWait: boolean;
}

/** PartitionMergeRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionMergeRequestInit {
  from?: number | undefined;
  into?: number | undefined;
  noWait?: boolean | undefined;
}

export const PartitionMergeRequest: Codec<PartitionMergeRequest, PartitionMergeRequestInit> = {
  name: 'hexkeep.v1.PartitionMergeRequest',
  fields: { from: 'number', into: 'number', noWait: 'bool' },
  empty(): PartitionMergeRequest {
    return { from: 0, into: 0, noWait: false };
  },
  encodeTo(m: PartitionMergeRequestInit, w: Writer): Writer {
    if (m.from !== undefined && m.from !== 0) w.uint32(8).uint32(m.from);
    if (m.into !== undefined && m.into !== 0) w.uint32(16).uint32(m.into);
    if (m.noWait === true) w.uint32(24).bool(m.noWait);
    return w;
  },
  encode(m: PartitionMergeRequestInit): Uint8Array {
    return encodeMessage(m, PartitionMergeRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionMergeRequest {
    return PartitionMergeRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionMergeRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionMergeRequest');
    const m = PartitionMergeRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.from = r.uint32();
          break;
        case 16:
          m.into = r.uint32();
          break;
        case 24:
          m.noWait = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionMergeRequest');
    return m;
  },
};

export interface PartitionMergeResponse {
  header: ResponseHeader | undefined;
  pending: boolean;
}

/** PartitionMergeResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionMergeResponseInit {
  header?: ResponseHeaderInit | undefined;
  pending?: boolean | undefined;
}

export const PartitionMergeResponse: Codec<PartitionMergeResponse, PartitionMergeResponseInit> = {
  name: 'hexkeep.v1.PartitionMergeResponse',
  fields: { header: () => ResponseHeader, pending: 'bool' },
  empty(): PartitionMergeResponse {
    return { header: undefined, pending: false };
  },
  encodeTo(m: PartitionMergeResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.pending === true) w.uint32(16).bool(m.pending);
    return w;
  },
  encode(m: PartitionMergeResponseInit): Uint8Array {
    return encodeMessage(m, PartitionMergeResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionMergeResponse {
    return PartitionMergeResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionMergeResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PartitionMergeResponse');
    const m = PartitionMergeResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.pending = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PartitionMergeResponse');
    return m;
  },
};

export interface RoutingRule {
  prefix: Uint8Array;
  segments: number;
}

/** RoutingRule as input to the encoder: omitted fields have their zero value. */
export interface RoutingRuleInit {
  prefix?: Uint8Array | undefined;
  segments?: number | undefined;
}

export const RoutingRule: Codec<RoutingRule, RoutingRuleInit> = {
  name: 'hexkeep.v1.RoutingRule',
  fields: { prefix: 'bytes', segments: 'number' },
  empty(): RoutingRule {
    return { prefix: EMPTY, segments: 0 };
  },
  encodeTo(m: RoutingRuleInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.segments !== undefined && m.segments !== 0) w.uint32(16).uint32(m.segments);
    return w;
  },
  encode(m: RoutingRuleInit): Uint8Array {
    return encodeMessage(m, RoutingRule.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingRule {
    return RoutingRule.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingRule {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingRule');
    const m = RoutingRule.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.segments = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingRule');
    return m;
  },
};

export interface SlotRun {
  first: number;
  partition: number;
}

/** SlotRun as input to the encoder: omitted fields have their zero value. */
export interface SlotRunInit {
  first?: number | undefined;
  partition?: number | undefined;
}

export const SlotRun: Codec<SlotRun, SlotRunInit> = {
  name: 'hexkeep.v1.SlotRun',
  fields: { first: 'number', partition: 'number' },
  empty(): SlotRun {
    return { first: 0, partition: 0 };
  },
  encodeTo(m: SlotRunInit, w: Writer): Writer {
    if (m.first !== undefined && m.first !== 0) w.uint32(8).uint32(m.first);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(16).uint32(m.partition);
    return w;
  },
  encode(m: SlotRunInit): Uint8Array {
    return encodeMessage(m, SlotRun.encodeTo);
  },
  decode(bytes: Uint8Array): SlotRun {
    return SlotRun.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SlotRun {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.SlotRun');
    const m = SlotRun.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.first = r.uint32();
          break;
        case 16:
          m.partition = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.SlotRun');
    return m;
  },
};

export interface RoutingListRequest {
}

/** RoutingListRequest as input to the encoder: omitted fields have their zero value. */
export interface RoutingListRequestInit {
}

export const RoutingListRequest: Codec<RoutingListRequest, RoutingListRequestInit> = {
  name: 'hexkeep.v1.RoutingListRequest',
  fields: {  },
  empty(): RoutingListRequest {
    return {  };
  },
  encodeTo(_m: RoutingListRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: RoutingListRequestInit): Uint8Array {
    return encodeMessage(m, RoutingListRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingListRequest {
    return RoutingListRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingListRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingListRequest');
    const m = RoutingListRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingListRequest');
    return m;
  },
};

export interface RoutingListResponse {
  header: ResponseHeader | undefined;
  rules: RoutingRule[];
  version: number;
  pending: boolean;
  keysMoved: number;
}

/** RoutingListResponse as input to the encoder: omitted fields have their zero value. */
export interface RoutingListResponseInit {
  header?: ResponseHeaderInit | undefined;
  rules?: readonly RoutingRuleInit[] | undefined;
  version?: number | undefined;
  pending?: boolean | undefined;
  keysMoved?: number | undefined;
}

export const RoutingListResponse: Codec<RoutingListResponse, RoutingListResponseInit> = {
  name: 'hexkeep.v1.RoutingListResponse',
  fields: { header: () => ResponseHeader, rules: [() => RoutingRule], version: 'number', pending: 'bool', keysMoved: 'number' },
  empty(): RoutingListResponse {
    return { header: undefined, rules: [], version: 0, pending: false, keysMoved: 0 };
  },
  encodeTo(m: RoutingListResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.rules !== undefined) for (const v of m.rules) RoutingRule.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(24), m.version);
    if (m.pending === true) w.uint32(32).bool(m.pending);
    if (m.keysMoved !== undefined && m.keysMoved !== 0) writeNumber(w.uint32(40), m.keysMoved);
    return w;
  },
  encode(m: RoutingListResponseInit): Uint8Array {
    return encodeMessage(m, RoutingListResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingListResponse {
    return RoutingListResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingListResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingListResponse');
    const m = RoutingListResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.rules.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.version = readUint64(r);
          break;
        case 32:
          m.pending = r.bool();
          break;
        case 40:
          m.keysMoved = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingListResponse');
    return m;
  },
};

export interface RoutingCheckRequest {
  rule: RoutingRule | undefined;
}

/** RoutingCheckRequest as input to the encoder: omitted fields have their zero value. */
export interface RoutingCheckRequestInit {
  rule?: RoutingRuleInit | undefined;
}

export const RoutingCheckRequest: Codec<RoutingCheckRequest, RoutingCheckRequestInit> = {
  name: 'hexkeep.v1.RoutingCheckRequest',
  fields: { rule: () => RoutingRule },
  empty(): RoutingCheckRequest {
    return { rule: undefined };
  },
  encodeTo(m: RoutingCheckRequestInit, w: Writer): Writer {
    if (m.rule !== undefined) RoutingRule.encodeTo(m.rule, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: RoutingCheckRequestInit): Uint8Array {
    return encodeMessage(m, RoutingCheckRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingCheckRequest {
    return RoutingCheckRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingCheckRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingCheckRequest');
    const m = RoutingCheckRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.rule = RoutingRule.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingCheckRequest');
    return m;
  },
};

export interface RoutingCheckResponse {
  header: ResponseHeader | undefined;
  refused: string;
  keys: number;
  example: Uint8Array;
  more: boolean;
}

/** RoutingCheckResponse as input to the encoder: omitted fields have their zero value. */
export interface RoutingCheckResponseInit {
  header?: ResponseHeaderInit | undefined;
  refused?: string | undefined;
  keys?: number | undefined;
  example?: Uint8Array | undefined;
  more?: boolean | undefined;
}

export const RoutingCheckResponse: Codec<RoutingCheckResponse, RoutingCheckResponseInit> = {
  name: 'hexkeep.v1.RoutingCheckResponse',
  fields: { header: () => ResponseHeader, refused: 'string', keys: 'number', example: 'bytes', more: 'bool' },
  empty(): RoutingCheckResponse {
    return { header: undefined, refused: '', keys: 0, example: EMPTY, more: false };
  },
  encodeTo(m: RoutingCheckResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.refused !== undefined && m.refused.length > 0) w.uint32(18).string(m.refused);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(24), m.keys);
    if (m.example !== undefined && m.example.length > 0) w.uint32(34).bytes(m.example);
    if (m.more === true) w.uint32(40).bool(m.more);
    return w;
  },
  encode(m: RoutingCheckResponseInit): Uint8Array {
    return encodeMessage(m, RoutingCheckResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingCheckResponse {
    return RoutingCheckResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingCheckResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingCheckResponse');
    const m = RoutingCheckResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.refused = r.string();
          break;
        case 24:
          m.keys = readUint64(r);
          break;
        case 34:
          m.example = r.bytes();
          break;
        case 40:
          m.more = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingCheckResponse');
    return m;
  },
};

export interface RoutingAddRequest {
  rule: RoutingRule | undefined;
  noWait: boolean;
}

/** RoutingAddRequest as input to the encoder: omitted fields have their zero value. */
export interface RoutingAddRequestInit {
  rule?: RoutingRuleInit | undefined;
  noWait?: boolean | undefined;
}

export const RoutingAddRequest: Codec<RoutingAddRequest, RoutingAddRequestInit> = {
  name: 'hexkeep.v1.RoutingAddRequest',
  fields: { rule: () => RoutingRule, noWait: 'bool' },
  empty(): RoutingAddRequest {
    return { rule: undefined, noWait: false };
  },
  encodeTo(m: RoutingAddRequestInit, w: Writer): Writer {
    if (m.rule !== undefined) RoutingRule.encodeTo(m.rule, w.uint32(10).fork()).ldelim();
    if (m.noWait === true) w.uint32(16).bool(m.noWait);
    return w;
  },
  encode(m: RoutingAddRequestInit): Uint8Array {
    return encodeMessage(m, RoutingAddRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingAddRequest {
    return RoutingAddRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingAddRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingAddRequest');
    const m = RoutingAddRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.rule = RoutingRule.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.noWait = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingAddRequest');
    return m;
  },
};

export interface RoutingAddResponse {
  header: ResponseHeader | undefined;
  rules: RoutingRule[];
  pending: boolean;
}

/** RoutingAddResponse as input to the encoder: omitted fields have their zero value. */
export interface RoutingAddResponseInit {
  header?: ResponseHeaderInit | undefined;
  rules?: readonly RoutingRuleInit[] | undefined;
  pending?: boolean | undefined;
}

export const RoutingAddResponse: Codec<RoutingAddResponse, RoutingAddResponseInit> = {
  name: 'hexkeep.v1.RoutingAddResponse',
  fields: { header: () => ResponseHeader, rules: [() => RoutingRule], pending: 'bool' },
  empty(): RoutingAddResponse {
    return { header: undefined, rules: [], pending: false };
  },
  encodeTo(m: RoutingAddResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.rules !== undefined) for (const v of m.rules) RoutingRule.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.pending === true) w.uint32(24).bool(m.pending);
    return w;
  },
  encode(m: RoutingAddResponseInit): Uint8Array {
    return encodeMessage(m, RoutingAddResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingAddResponse {
    return RoutingAddResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingAddResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingAddResponse');
    const m = RoutingAddResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.rules.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.pending = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingAddResponse');
    return m;
  },
};

export interface RoutingRemoveRequest {
  prefix: Uint8Array;
  noWait: boolean;
}

/** RoutingRemoveRequest as input to the encoder: omitted fields have their zero value. */
export interface RoutingRemoveRequestInit {
  prefix?: Uint8Array | undefined;
  noWait?: boolean | undefined;
}

export const RoutingRemoveRequest: Codec<RoutingRemoveRequest, RoutingRemoveRequestInit> = {
  name: 'hexkeep.v1.RoutingRemoveRequest',
  fields: { prefix: 'bytes', noWait: 'bool' },
  empty(): RoutingRemoveRequest {
    return { prefix: EMPTY, noWait: false };
  },
  encodeTo(m: RoutingRemoveRequestInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.noWait === true) w.uint32(16).bool(m.noWait);
    return w;
  },
  encode(m: RoutingRemoveRequestInit): Uint8Array {
    return encodeMessage(m, RoutingRemoveRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingRemoveRequest {
    return RoutingRemoveRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingRemoveRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingRemoveRequest');
    const m = RoutingRemoveRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.noWait = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingRemoveRequest');
    return m;
  },
};

export interface RoutingRemoveResponse {
  header: ResponseHeader | undefined;
  rules: RoutingRule[];
  pending: boolean;
}

/** RoutingRemoveResponse as input to the encoder: omitted fields have their zero value. */
export interface RoutingRemoveResponseInit {
  header?: ResponseHeaderInit | undefined;
  rules?: readonly RoutingRuleInit[] | undefined;
  pending?: boolean | undefined;
}

export const RoutingRemoveResponse: Codec<RoutingRemoveResponse, RoutingRemoveResponseInit> = {
  name: 'hexkeep.v1.RoutingRemoveResponse',
  fields: { header: () => ResponseHeader, rules: [() => RoutingRule], pending: 'bool' },
  empty(): RoutingRemoveResponse {
    return { header: undefined, rules: [], pending: false };
  },
  encodeTo(m: RoutingRemoveResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.rules !== undefined) for (const v of m.rules) RoutingRule.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.pending === true) w.uint32(24).bool(m.pending);
    return w;
  },
  encode(m: RoutingRemoveResponseInit): Uint8Array {
    return encodeMessage(m, RoutingRemoveResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingRemoveResponse {
    return RoutingRemoveResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingRemoveResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutingRemoveResponse');
    const m = RoutingRemoveResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.rules.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.pending = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutingRemoveResponse');
    return m;
  },
};

export interface PlacedPrefix {
  prefix: Uint8Array;
  partition: number;
}

/** PlacedPrefix as input to the encoder: omitted fields have their zero value. */
export interface PlacedPrefixInit {
  prefix?: Uint8Array | undefined;
  partition?: number | undefined;
}

export const PlacedPrefix: Codec<PlacedPrefix, PlacedPrefixInit> = {
  name: 'hexkeep.v1.PlacedPrefix',
  fields: { prefix: 'bytes', partition: 'number' },
  empty(): PlacedPrefix {
    return { prefix: EMPTY, partition: 0 };
  },
  encodeTo(m: PlacedPrefixInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(16).uint32(m.partition);
    return w;
  },
  encode(m: PlacedPrefixInit): Uint8Array {
    return encodeMessage(m, PlacedPrefix.encodeTo);
  },
  decode(bytes: Uint8Array): PlacedPrefix {
    return PlacedPrefix.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacedPrefix {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacedPrefix');
    const m = PlacedPrefix.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.partition = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacedPrefix');
    return m;
  },
};

export interface PlacementRule {
  prefix: Uint8Array;
  regions: string[];
  leaderRegion: string;
  partition: number;
  state: PlacementState;
  replicas: PlacementReplica[];
}

/** PlacementRule as input to the encoder: omitted fields have their zero value. */
export interface PlacementRuleInit {
  prefix?: Uint8Array | undefined;
  regions?: readonly string[] | undefined;
  leaderRegion?: string | undefined;
  partition?: number | undefined;
  state?: PlacementState | undefined;
  replicas?: readonly PlacementReplicaInit[] | undefined;
}

export const PlacementRule: Codec<PlacementRule, PlacementRuleInit> = {
  name: 'hexkeep.v1.PlacementRule',
  fields: { prefix: 'bytes', regions: ['string'], leaderRegion: 'string', partition: 'number', state: PlacementState, replicas: [() => PlacementReplica] },
  empty(): PlacementRule {
    return { prefix: EMPTY, regions: [], leaderRegion: '', partition: 0, state: 0, replicas: [] };
  },
  encodeTo(m: PlacementRuleInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.regions !== undefined) for (const v of m.regions) w.uint32(18).string(v);
    if (m.leaderRegion !== undefined && m.leaderRegion.length > 0) w.uint32(26).string(m.leaderRegion);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(32).uint32(m.partition);
    if (m.state !== undefined && m.state !== 0) w.uint32(40).int32(m.state);
    if (m.replicas !== undefined) for (const v of m.replicas) PlacementReplica.encodeTo(v, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: PlacementRuleInit): Uint8Array {
    return encodeMessage(m, PlacementRule.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementRule {
    return PlacementRule.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementRule {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementRule');
    const m = PlacementRule.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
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
        case 40:
          m.state = r.int32() as PlacementState;
          break;
        case 50:
          m.replicas.push(PlacementReplica.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementRule');
    return m;
  },
};

export interface PlacementReplica {
  memberId: bigint;
  name: string;
  region: string;
  leads: boolean;
}

/** PlacementReplica as input to the encoder: omitted fields have their zero value. */
export interface PlacementReplicaInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  region?: string | undefined;
  leads?: boolean | undefined;
}

export const PlacementReplica: Codec<PlacementReplica, PlacementReplicaInit> = {
  name: 'hexkeep.v1.PlacementReplica',
  fields: { memberId: 'bigint', name: 'string', region: 'string', leads: 'bool' },
  empty(): PlacementReplica {
    return { memberId: 0n, name: '', region: '', leads: false };
  },
  encodeTo(m: PlacementReplicaInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.region !== undefined && m.region.length > 0) w.uint32(26).string(m.region);
    if (m.leads === true) w.uint32(32).bool(m.leads);
    return w;
  },
  encode(m: PlacementReplicaInit): Uint8Array {
    return encodeMessage(m, PlacementReplica.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementReplica {
    return PlacementReplica.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementReplica {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementReplica');
    const m = PlacementReplica.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.name = r.string();
          break;
        case 26:
          m.region = r.string();
          break;
        case 32:
          m.leads = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementReplica');
    return m;
  },
};

export interface PlacementListRequest {
}

/** PlacementListRequest as input to the encoder: omitted fields have their zero value. */
export interface PlacementListRequestInit {
}

export const PlacementListRequest: Codec<PlacementListRequest, PlacementListRequestInit> = {
  name: 'hexkeep.v1.PlacementListRequest',
  fields: {  },
  empty(): PlacementListRequest {
    return {  };
  },
  encodeTo(_m: PlacementListRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: PlacementListRequestInit): Uint8Array {
    return encodeMessage(m, PlacementListRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementListRequest {
    return PlacementListRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementListRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementListRequest');
    const m = PlacementListRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementListRequest');
    return m;
  },
};

export interface PlacementListResponse {
  header: ResponseHeader | undefined;
  rules: PlacementRule[];
  keysMoved: number;
  sequencerRegion: string;
  sequencer: PlacementReplica | undefined;
}

/** PlacementListResponse as input to the encoder: omitted fields have their zero value. */
export interface PlacementListResponseInit {
  header?: ResponseHeaderInit | undefined;
  rules?: readonly PlacementRuleInit[] | undefined;
  keysMoved?: number | undefined;
  sequencerRegion?: string | undefined;
  sequencer?: PlacementReplicaInit | undefined;
}

export const PlacementListResponse: Codec<PlacementListResponse, PlacementListResponseInit> = {
  name: 'hexkeep.v1.PlacementListResponse',
  fields: { header: () => ResponseHeader, rules: [() => PlacementRule], keysMoved: 'number', sequencerRegion: 'string', sequencer: () => PlacementReplica },
  empty(): PlacementListResponse {
    return { header: undefined, rules: [], keysMoved: 0, sequencerRegion: '', sequencer: undefined };
  },
  encodeTo(m: PlacementListResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.rules !== undefined) for (const v of m.rules) PlacementRule.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.keysMoved !== undefined && m.keysMoved !== 0) writeNumber(w.uint32(24), m.keysMoved);
    if (m.sequencerRegion !== undefined && m.sequencerRegion.length > 0) w.uint32(34).string(m.sequencerRegion);
    if (m.sequencer !== undefined) PlacementReplica.encodeTo(m.sequencer, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: PlacementListResponseInit): Uint8Array {
    return encodeMessage(m, PlacementListResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementListResponse {
    return PlacementListResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementListResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementListResponse');
    const m = PlacementListResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.rules.push(PlacementRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.keysMoved = readUint64(r);
          break;
        case 34:
          m.sequencerRegion = r.string();
          break;
        case 42:
          m.sequencer = PlacementReplica.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementListResponse');
    return m;
  },
};

export interface PinSequencerRequest {
  region: string;
}

/** PinSequencerRequest as input to the encoder: omitted fields have their zero value. */
export interface PinSequencerRequestInit {
  region?: string | undefined;
}

export const PinSequencerRequest: Codec<PinSequencerRequest, PinSequencerRequestInit> = {
  name: 'hexkeep.v1.PinSequencerRequest',
  fields: { region: 'string' },
  empty(): PinSequencerRequest {
    return { region: '' };
  },
  encodeTo(m: PinSequencerRequestInit, w: Writer): Writer {
    if (m.region !== undefined && m.region.length > 0) w.uint32(10).string(m.region);
    return w;
  },
  encode(m: PinSequencerRequestInit): Uint8Array {
    return encodeMessage(m, PinSequencerRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PinSequencerRequest {
    return PinSequencerRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PinSequencerRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PinSequencerRequest');
    const m = PinSequencerRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.region = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PinSequencerRequest');
    return m;
  },
};

export interface PinSequencerResponse {
  header: ResponseHeader | undefined;
}

/** PinSequencerResponse as input to the encoder: omitted fields have their zero value. */
export interface PinSequencerResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const PinSequencerResponse: Codec<PinSequencerResponse, PinSequencerResponseInit> = {
  name: 'hexkeep.v1.PinSequencerResponse',
  fields: { header: () => ResponseHeader },
  empty(): PinSequencerResponse {
    return { header: undefined };
  },
  encodeTo(m: PinSequencerResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: PinSequencerResponseInit): Uint8Array {
    return encodeMessage(m, PinSequencerResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PinSequencerResponse {
    return PinSequencerResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PinSequencerResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PinSequencerResponse');
    const m = PinSequencerResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PinSequencerResponse');
    return m;
  },
};

export interface PlacementSetRequest {
  prefixes: Uint8Array[];
  regions: string[];
  leaderRegion: string;
}

/** PlacementSetRequest as input to the encoder: omitted fields have their zero value. */
export interface PlacementSetRequestInit {
  prefixes?: readonly Uint8Array[] | undefined;
  regions?: readonly string[] | undefined;
  leaderRegion?: string | undefined;
}

export const PlacementSetRequest: Codec<PlacementSetRequest, PlacementSetRequestInit> = {
  name: 'hexkeep.v1.PlacementSetRequest',
  fields: { prefixes: ['bytes'], regions: ['string'], leaderRegion: 'string' },
  empty(): PlacementSetRequest {
    return { prefixes: [], regions: [], leaderRegion: '' };
  },
  encodeTo(m: PlacementSetRequestInit, w: Writer): Writer {
    if (m.prefixes !== undefined) for (const v of m.prefixes) w.uint32(10).bytes(v);
    if (m.regions !== undefined) for (const v of m.regions) w.uint32(18).string(v);
    if (m.leaderRegion !== undefined && m.leaderRegion.length > 0) w.uint32(26).string(m.leaderRegion);
    return w;
  },
  encode(m: PlacementSetRequestInit): Uint8Array {
    return encodeMessage(m, PlacementSetRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementSetRequest {
    return PlacementSetRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementSetRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementSetRequest');
    const m = PlacementSetRequest.empty();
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
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementSetRequest');
    return m;
  },
};

export interface PlacementSetResponse {
  header: ResponseHeader | undefined;
}

/** PlacementSetResponse as input to the encoder: omitted fields have their zero value. */
export interface PlacementSetResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const PlacementSetResponse: Codec<PlacementSetResponse, PlacementSetResponseInit> = {
  name: 'hexkeep.v1.PlacementSetResponse',
  fields: { header: () => ResponseHeader },
  empty(): PlacementSetResponse {
    return { header: undefined };
  },
  encodeTo(m: PlacementSetResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: PlacementSetResponseInit): Uint8Array {
    return encodeMessage(m, PlacementSetResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementSetResponse {
    return PlacementSetResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementSetResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementSetResponse');
    const m = PlacementSetResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementSetResponse');
    return m;
  },
};

export interface PlacementRemoveRequest {
  prefix: Uint8Array;
}

/** PlacementRemoveRequest as input to the encoder: omitted fields have their zero value. */
export interface PlacementRemoveRequestInit {
  prefix?: Uint8Array | undefined;
}

export const PlacementRemoveRequest: Codec<PlacementRemoveRequest, PlacementRemoveRequestInit> = {
  name: 'hexkeep.v1.PlacementRemoveRequest',
  fields: { prefix: 'bytes' },
  empty(): PlacementRemoveRequest {
    return { prefix: EMPTY };
  },
  encodeTo(m: PlacementRemoveRequestInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    return w;
  },
  encode(m: PlacementRemoveRequestInit): Uint8Array {
    return encodeMessage(m, PlacementRemoveRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementRemoveRequest {
    return PlacementRemoveRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementRemoveRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementRemoveRequest');
    const m = PlacementRemoveRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementRemoveRequest');
    return m;
  },
};

export interface PlacementRemoveResponse {
  header: ResponseHeader | undefined;
}

/** PlacementRemoveResponse as input to the encoder: omitted fields have their zero value. */
export interface PlacementRemoveResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const PlacementRemoveResponse: Codec<PlacementRemoveResponse, PlacementRemoveResponseInit> = {
  name: 'hexkeep.v1.PlacementRemoveResponse',
  fields: { header: () => ResponseHeader },
  empty(): PlacementRemoveResponse {
    return { header: undefined };
  },
  encodeTo(m: PlacementRemoveResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: PlacementRemoveResponseInit): Uint8Array {
    return encodeMessage(m, PlacementRemoveResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PlacementRemoveResponse {
    return PlacementRemoveResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PlacementRemoveResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PlacementRemoveResponse');
    const m = PlacementRemoveResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PlacementRemoveResponse');
    return m;
  },
};

export interface SessionGrantRequest {
  ttlMs: number;
  lease: bigint;
  reserve: SpaceReserve;
}

/** SessionGrantRequest as input to the encoder: omitted fields have their zero value. */
export interface SessionGrantRequestInit {
  ttlMs?: number | undefined;
  lease?: bigint | undefined;
  reserve?: SpaceReserve | undefined;
}

export const SessionGrantRequest: Codec<SessionGrantRequest, SessionGrantRequestInit> = {
  name: 'hexkeep.v1.SessionGrantRequest',
  fields: { ttlMs: 'number', lease: 'bigint', reserve: SpaceReserve },
  empty(): SessionGrantRequest {
    return { ttlMs: 0, lease: 0n, reserve: 0 };
  },
  encodeTo(m: SessionGrantRequestInit, w: Writer): Writer {
    if (m.ttlMs !== undefined && m.ttlMs !== 0) writeNumber(w.uint32(8), m.ttlMs);
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(16).int64(fromSigned(m.lease));
    if (m.reserve !== undefined && m.reserve !== 0) w.uint32(24).int32(m.reserve);
    return w;
  },
  encode(m: SessionGrantRequestInit): Uint8Array {
    return encodeMessage(m, SessionGrantRequest.encodeTo);
  },
  decode(bytes: Uint8Array): SessionGrantRequest {
    return SessionGrantRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SessionGrantRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.SessionGrantRequest');
    const m = SessionGrantRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.ttlMs = readUint64(r);
          break;
        case 16:
          m.lease = toSigned(r.int64());
          break;
        case 24:
          m.reserve = r.int32() as SpaceReserve;
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.SessionGrantRequest');
    return m;
  },
};

export interface SessionGrantResponse {
  header: ResponseHeader | undefined;
  lease: bigint;
  ttlMs: number;
}

/** SessionGrantResponse as input to the encoder: omitted fields have their zero value. */
export interface SessionGrantResponseInit {
  header?: ResponseHeaderInit | undefined;
  lease?: bigint | undefined;
  ttlMs?: number | undefined;
}

export const SessionGrantResponse: Codec<SessionGrantResponse, SessionGrantResponseInit> = {
  name: 'hexkeep.v1.SessionGrantResponse',
  fields: { header: () => ResponseHeader, lease: 'bigint', ttlMs: 'number' },
  empty(): SessionGrantResponse {
    return { header: undefined, lease: 0n, ttlMs: 0 };
  },
  encodeTo(m: SessionGrantResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(16).int64(fromSigned(m.lease));
    if (m.ttlMs !== undefined && m.ttlMs !== 0) writeNumber(w.uint32(24), m.ttlMs);
    return w;
  },
  encode(m: SessionGrantResponseInit): Uint8Array {
    return encodeMessage(m, SessionGrantResponse.encodeTo);
  },
  decode(bytes: Uint8Array): SessionGrantResponse {
    return SessionGrantResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SessionGrantResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.SessionGrantResponse');
    const m = SessionGrantResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.lease = toSigned(r.int64());
          break;
        case 24:
          m.ttlMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.SessionGrantResponse');
    return m;
  },
};

export interface SessionKeepRequest {
  lease: bigint;
  graceMs: number;
}

/** SessionKeepRequest as input to the encoder: omitted fields have their zero value. */
export interface SessionKeepRequestInit {
  lease?: bigint | undefined;
  graceMs?: number | undefined;
}

export const SessionKeepRequest: Codec<SessionKeepRequest, SessionKeepRequestInit> = {
  name: 'hexkeep.v1.SessionKeepRequest',
  fields: { lease: 'bigint', graceMs: 'number' },
  empty(): SessionKeepRequest {
    return { lease: 0n, graceMs: 0 };
  },
  encodeTo(m: SessionKeepRequestInit, w: Writer): Writer {
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(8).int64(fromSigned(m.lease));
    if (m.graceMs !== undefined && m.graceMs !== 0) writeNumber(w.uint32(16), m.graceMs);
    return w;
  },
  encode(m: SessionKeepRequestInit): Uint8Array {
    return encodeMessage(m, SessionKeepRequest.encodeTo);
  },
  decode(bytes: Uint8Array): SessionKeepRequest {
    return SessionKeepRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SessionKeepRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.SessionKeepRequest');
    const m = SessionKeepRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.lease = toSigned(r.int64());
          break;
        case 16:
          m.graceMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.SessionKeepRequest');
    return m;
  },
};

export interface SessionKeepResponse {
  lease: bigint;
  ttlMs: number;
}

/** SessionKeepResponse as input to the encoder: omitted fields have their zero value. */
export interface SessionKeepResponseInit {
  lease?: bigint | undefined;
  ttlMs?: number | undefined;
}

export const SessionKeepResponse: Codec<SessionKeepResponse, SessionKeepResponseInit> = {
  name: 'hexkeep.v1.SessionKeepResponse',
  fields: { lease: 'bigint', ttlMs: 'number' },
  empty(): SessionKeepResponse {
    return { lease: 0n, ttlMs: 0 };
  },
  encodeTo(m: SessionKeepResponseInit, w: Writer): Writer {
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(8).int64(fromSigned(m.lease));
    if (m.ttlMs !== undefined && m.ttlMs !== 0) writeNumber(w.uint32(16), m.ttlMs);
    return w;
  },
  encode(m: SessionKeepResponseInit): Uint8Array {
    return encodeMessage(m, SessionKeepResponse.encodeTo);
  },
  decode(bytes: Uint8Array): SessionKeepResponse {
    return SessionKeepResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SessionKeepResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.SessionKeepResponse');
    const m = SessionKeepResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.lease = toSigned(r.int64());
          break;
        case 16:
          m.ttlMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.SessionKeepResponse');
    return m;
  },
};

export interface LockAcquireRequest {
  name: Uint8Array;
  lease: bigint;
  kind: LockKind;
  permits: number;
  onlyTry: boolean;
}

/** LockAcquireRequest as input to the encoder: omitted fields have their zero value. */
export interface LockAcquireRequestInit {
  name?: Uint8Array | undefined;
  lease?: bigint | undefined;
  kind?: LockKind | undefined;
  permits?: number | undefined;
  onlyTry?: boolean | undefined;
}

export const LockAcquireRequest: Codec<LockAcquireRequest, LockAcquireRequestInit> = {
  name: 'hexkeep.v1.LockAcquireRequest',
  fields: { name: 'bytes', lease: 'bigint', kind: LockKind, permits: 'number', onlyTry: 'bool' },
  empty(): LockAcquireRequest {
    return { name: EMPTY, lease: 0n, kind: 0, permits: 0, onlyTry: false };
  },
  encodeTo(m: LockAcquireRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).bytes(m.name);
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(16).int64(fromSigned(m.lease));
    if (m.kind !== undefined && m.kind !== 0) w.uint32(24).int32(m.kind);
    if (m.permits !== undefined && m.permits !== 0) w.uint32(32).uint32(m.permits);
    if (m.onlyTry === true) w.uint32(40).bool(m.onlyTry);
    return w;
  },
  encode(m: LockAcquireRequestInit): Uint8Array {
    return encodeMessage(m, LockAcquireRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LockAcquireRequest {
    return LockAcquireRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LockAcquireRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LockAcquireRequest');
    const m = LockAcquireRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.bytes();
          break;
        case 16:
          m.lease = toSigned(r.int64());
          break;
        case 24:
          m.kind = r.int32() as LockKind;
          break;
        case 32:
          m.permits = r.uint32();
          break;
        case 40:
          m.onlyTry = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LockAcquireRequest');
    return m;
  },
};

export interface LockAcquireResponse {
  header: ResponseHeader | undefined;
  acquired: boolean;
  key: Uint8Array;
  token: number;
  lease: bigint;
}

/** LockAcquireResponse as input to the encoder: omitted fields have their zero value. */
export interface LockAcquireResponseInit {
  header?: ResponseHeaderInit | undefined;
  acquired?: boolean | undefined;
  key?: Uint8Array | undefined;
  token?: number | undefined;
  lease?: bigint | undefined;
}

export const LockAcquireResponse: Codec<LockAcquireResponse, LockAcquireResponseInit> = {
  name: 'hexkeep.v1.LockAcquireResponse',
  fields: { header: () => ResponseHeader, acquired: 'bool', key: 'bytes', token: 'number', lease: 'bigint' },
  empty(): LockAcquireResponse {
    return { header: undefined, acquired: false, key: EMPTY, token: 0, lease: 0n };
  },
  encodeTo(m: LockAcquireResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.acquired === true) w.uint32(16).bool(m.acquired);
    if (m.key !== undefined && m.key.length > 0) w.uint32(26).bytes(m.key);
    if (m.token !== undefined && m.token !== 0) writeNumber(w.uint32(32), m.token);
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(40).int64(fromSigned(m.lease));
    return w;
  },
  encode(m: LockAcquireResponseInit): Uint8Array {
    return encodeMessage(m, LockAcquireResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LockAcquireResponse {
    return LockAcquireResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LockAcquireResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LockAcquireResponse');
    const m = LockAcquireResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.acquired = r.bool();
          break;
        case 26:
          m.key = r.bytes();
          break;
        case 32:
          m.token = readInt64(r);
          break;
        case 40:
          m.lease = toSigned(r.int64());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LockAcquireResponse');
    return m;
  },
};

export interface LockReleaseRequest {
  key: Uint8Array;
  token: number;
}

/** LockReleaseRequest as input to the encoder: omitted fields have their zero value. */
export interface LockReleaseRequestInit {
  key?: Uint8Array | undefined;
  token?: number | undefined;
}

export const LockReleaseRequest: Codec<LockReleaseRequest, LockReleaseRequestInit> = {
  name: 'hexkeep.v1.LockReleaseRequest',
  fields: { key: 'bytes', token: 'number' },
  empty(): LockReleaseRequest {
    return { key: EMPTY, token: 0 };
  },
  encodeTo(m: LockReleaseRequestInit, w: Writer): Writer {
    if (m.key !== undefined && m.key.length > 0) w.uint32(10).bytes(m.key);
    if (m.token !== undefined && m.token !== 0) writeNumber(w.uint32(16), m.token);
    return w;
  },
  encode(m: LockReleaseRequestInit): Uint8Array {
    return encodeMessage(m, LockReleaseRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LockReleaseRequest {
    return LockReleaseRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LockReleaseRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LockReleaseRequest');
    const m = LockReleaseRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.key = r.bytes();
          break;
        case 16:
          m.token = readInt64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LockReleaseRequest');
    return m;
  },
};

export interface LockReleaseResponse {
  header: ResponseHeader | undefined;
}

/** LockReleaseResponse as input to the encoder: omitted fields have their zero value. */
export interface LockReleaseResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const LockReleaseResponse: Codec<LockReleaseResponse, LockReleaseResponseInit> = {
  name: 'hexkeep.v1.LockReleaseResponse',
  fields: { header: () => ResponseHeader },
  empty(): LockReleaseResponse {
    return { header: undefined };
  },
  encodeTo(m: LockReleaseResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: LockReleaseResponseInit): Uint8Array {
    return encodeMessage(m, LockReleaseResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LockReleaseResponse {
    return LockReleaseResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LockReleaseResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LockReleaseResponse');
    const m = LockReleaseResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LockReleaseResponse');
    return m;
  },
};

export interface DescribeRequest {
}

/** DescribeRequest as input to the encoder: omitted fields have their zero value. */
export interface DescribeRequestInit {
}

export const DescribeRequest: Codec<DescribeRequest, DescribeRequestInit> = {
  name: 'hexkeep.v1.DescribeRequest',
  fields: {  },
  empty(): DescribeRequest {
    return {  };
  },
  encodeTo(_m: DescribeRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: DescribeRequestInit): Uint8Array {
    return encodeMessage(m, DescribeRequest.encodeTo);
  },
  decode(bytes: Uint8Array): DescribeRequest {
    return DescribeRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): DescribeRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.DescribeRequest');
    const m = DescribeRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.DescribeRequest');
    return m;
  },
};

export interface DescribeResponse {
  version: string;
  capabilities: string[];
  region: string;
  promoted: boolean;
  clusterId: bigint;
  incarnationId: bigint;
  isStandby: boolean;
  sourceClusterId: bigint;
  sourceIncarnationId: bigint;
  epoch: number;
  followedClusterId: bigint;
  superseded: boolean;
  standing: Standing;
  urlHashes: number[];
  pairClusterIds: bigint[];
  pairUrlHashes: number[];
  restoredElsewhere: boolean;
}

/** DescribeResponse as input to the encoder: omitted fields have their zero value. */
export interface DescribeResponseInit {
  version?: string | undefined;
  capabilities?: readonly string[] | undefined;
  region?: string | undefined;
  promoted?: boolean | undefined;
  clusterId?: bigint | undefined;
  incarnationId?: bigint | undefined;
  isStandby?: boolean | undefined;
  sourceClusterId?: bigint | undefined;
  sourceIncarnationId?: bigint | undefined;
  epoch?: number | undefined;
  followedClusterId?: bigint | undefined;
  superseded?: boolean | undefined;
  standing?: Standing | undefined;
  urlHashes?: readonly number[] | undefined;
  pairClusterIds?: readonly bigint[] | undefined;
  pairUrlHashes?: readonly number[] | undefined;
  restoredElsewhere?: boolean | undefined;
}

export const DescribeResponse: Codec<DescribeResponse, DescribeResponseInit> = {
  name: 'hexkeep.v1.DescribeResponse',
  fields: { version: 'string', capabilities: ['string'], region: 'string', promoted: 'bool', clusterId: 'bigint', incarnationId: 'bigint', isStandby: 'bool', sourceClusterId: 'bigint', sourceIncarnationId: 'bigint', epoch: 'number', followedClusterId: 'bigint', superseded: 'bool', standing: Standing, urlHashes: ['number'], pairClusterIds: ['bigint'], pairUrlHashes: ['number'], restoredElsewhere: 'bool' },
  empty(): DescribeResponse {
    return { version: '', capabilities: [], region: '', promoted: false, clusterId: 0n, incarnationId: 0n, isStandby: false, sourceClusterId: 0n, sourceIncarnationId: 0n, epoch: 0, followedClusterId: 0n, superseded: false, standing: 0, urlHashes: [], pairClusterIds: [], pairUrlHashes: [], restoredElsewhere: false };
  },
  encodeTo(m: DescribeResponseInit, w: Writer): Writer {
    if (m.version !== undefined && m.version.length > 0) w.uint32(10).string(m.version);
    if (m.capabilities !== undefined) for (const v of m.capabilities) w.uint32(18).string(v);
    if (m.region !== undefined && m.region.length > 0) w.uint32(26).string(m.region);
    if (m.promoted === true) w.uint32(32).bool(m.promoted);
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(40).uint64(fromUnsigned(m.clusterId));
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(48).uint64(fromUnsigned(m.incarnationId));
    if (m.isStandby === true) w.uint32(56).bool(m.isStandby);
    if (m.sourceClusterId !== undefined && m.sourceClusterId !== 0n) w.uint32(64).uint64(fromUnsigned(m.sourceClusterId));
    if (m.sourceIncarnationId !== undefined && m.sourceIncarnationId !== 0n) w.uint32(72).uint64(fromUnsigned(m.sourceIncarnationId));
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(80), m.epoch);
    if (m.followedClusterId !== undefined && m.followedClusterId !== 0n) w.uint32(88).uint64(fromUnsigned(m.followedClusterId));
    if (m.superseded === true) w.uint32(96).bool(m.superseded);
    if (m.standing !== undefined && m.standing !== 0) w.uint32(104).int32(m.standing);
    if (m.urlHashes !== undefined && m.urlHashes.length > 0) {
      w.uint32(114).fork();
      for (const v of m.urlHashes) w.uint32(v);
      w.ldelim();
    }
    if (m.pairClusterIds !== undefined && m.pairClusterIds.length > 0) {
      w.uint32(122).fork();
      for (const v of m.pairClusterIds) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.pairUrlHashes !== undefined && m.pairUrlHashes.length > 0) {
      w.uint32(130).fork();
      for (const v of m.pairUrlHashes) w.uint32(v);
      w.ldelim();
    }
    if (m.restoredElsewhere === true) w.uint32(136).bool(m.restoredElsewhere);
    return w;
  },
  encode(m: DescribeResponseInit): Uint8Array {
    return encodeMessage(m, DescribeResponse.encodeTo);
  },
  decode(bytes: Uint8Array): DescribeResponse {
    return DescribeResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): DescribeResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.DescribeResponse');
    const m = DescribeResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.version = r.string();
          break;
        case 18:
          m.capabilities.push(r.string());
          break;
        case 26:
          m.region = r.string();
          break;
        case 32:
          m.promoted = r.bool();
          break;
        case 40:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 48:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 56:
          m.isStandby = r.bool();
          break;
        case 64:
          m.sourceClusterId = toUnsigned(r.uint64());
          break;
        case 72:
          m.sourceIncarnationId = toUnsigned(r.uint64());
          break;
        case 80:
          m.epoch = readUint64(r);
          break;
        case 88:
          m.followedClusterId = toUnsigned(r.uint64());
          break;
        case 96:
          m.superseded = r.bool();
          break;
        case 104:
          m.standing = r.int32() as Standing;
          break;
        case 112:
          m.urlHashes.push(r.uint32());
          break;
        case 114: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.urlHashes.push(r.uint32());
          break;
        }
        case 120:
          m.pairClusterIds.push(toUnsigned(r.uint64()));
          break;
        case 122: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.pairClusterIds.push(toUnsigned(r.uint64()));
          break;
        }
        case 128:
          m.pairUrlHashes.push(r.uint32());
          break;
        case 130: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.pairUrlHashes.push(r.uint32());
          break;
        }
        case 136:
          m.restoredElsewhere = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.DescribeResponse');
    return m;
  },
};

export interface RoutesRequest {
}

/** RoutesRequest as input to the encoder: omitted fields have their zero value. */
export interface RoutesRequestInit {
}

export const RoutesRequest: Codec<RoutesRequest, RoutesRequestInit> = {
  name: 'hexkeep.v1.RoutesRequest',
  fields: {  },
  empty(): RoutesRequest {
    return {  };
  },
  encodeTo(_m: RoutesRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: RoutesRequestInit): Uint8Array {
    return encodeMessage(m, RoutesRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RoutesRequest {
    return RoutesRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutesRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutesRequest');
    const m = RoutesRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutesRequest');
    return m;
  },
};

export interface RoutesResponse {
  partitions: number;
  rules: RoutingRule[];
  rulesVersion: number;
  leads: number[];
  replicas: number[];
  slots: SlotRun[];
  placed: PlacedPrefix[];
}

/** RoutesResponse as input to the encoder: omitted fields have their zero value. */
export interface RoutesResponseInit {
  partitions?: number | undefined;
  rules?: readonly RoutingRuleInit[] | undefined;
  rulesVersion?: number | undefined;
  leads?: readonly number[] | undefined;
  replicas?: readonly number[] | undefined;
  slots?: readonly SlotRunInit[] | undefined;
  placed?: readonly PlacedPrefixInit[] | undefined;
}

export const RoutesResponse: Codec<RoutesResponse, RoutesResponseInit> = {
  name: 'hexkeep.v1.RoutesResponse',
  fields: { partitions: 'number', rules: [() => RoutingRule], rulesVersion: 'number', leads: ['number'], replicas: ['number'], slots: [() => SlotRun], placed: [() => PlacedPrefix] },
  empty(): RoutesResponse {
    return { partitions: 0, rules: [], rulesVersion: 0, leads: [], replicas: [], slots: [], placed: [] };
  },
  encodeTo(m: RoutesResponseInit, w: Writer): Writer {
    if (m.partitions !== undefined && m.partitions !== 0) w.uint32(8).uint32(m.partitions);
    if (m.rules !== undefined) for (const v of m.rules) RoutingRule.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.rulesVersion !== undefined && m.rulesVersion !== 0) writeNumber(w.uint32(24), m.rulesVersion);
    if (m.leads !== undefined && m.leads.length > 0) {
      w.uint32(34).fork();
      for (const v of m.leads) w.uint32(v);
      w.ldelim();
    }
    if (m.replicas !== undefined && m.replicas.length > 0) {
      w.uint32(82).fork();
      for (const v of m.replicas) w.uint32(v);
      w.ldelim();
    }
    if (m.slots !== undefined) for (const v of m.slots) SlotRun.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.placed !== undefined) for (const v of m.placed) PlacedPrefix.encodeTo(v, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: RoutesResponseInit): Uint8Array {
    return encodeMessage(m, RoutesResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RoutesResponse {
    return RoutesResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutesResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.RoutesResponse');
    const m = RoutesResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partitions = r.uint32();
          break;
        case 18:
          m.rules.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.rulesVersion = readUint64(r);
          break;
        case 32:
          m.leads.push(r.uint32());
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.leads.push(r.uint32());
          break;
        }
        case 80:
          m.replicas.push(r.uint32());
          break;
        case 82: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.replicas.push(r.uint32());
          break;
        }
        case 42:
          m.slots.push(SlotRun.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.placed.push(PlacedPrefix.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,10,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.RoutesResponse');
    return m;
  },
};

export interface PipelineRequest {
  calls: PipelinedCall[];
  cancelled: number[];
}

/** PipelineRequest as input to the encoder: omitted fields have their zero value. */
export interface PipelineRequestInit {
  calls?: readonly PipelinedCallInit[] | undefined;
  cancelled?: readonly number[] | undefined;
}

export const PipelineRequest: Codec<PipelineRequest, PipelineRequestInit> = {
  name: 'hexkeep.v1.PipelineRequest',
  fields: { calls: [() => PipelinedCall], cancelled: ['number'] },
  empty(): PipelineRequest {
    return { calls: [], cancelled: [] };
  },
  encodeTo(m: PipelineRequestInit, w: Writer): Writer {
    if (m.calls !== undefined) for (const v of m.calls) PipelinedCall.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.cancelled !== undefined && m.cancelled.length > 0) {
      w.uint32(18).fork();
      for (const v of m.cancelled) writeNumber(w, v);
      w.ldelim();
    }
    return w;
  },
  encode(m: PipelineRequestInit): Uint8Array {
    return encodeMessage(m, PipelineRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PipelineRequest {
    return PipelineRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PipelineRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PipelineRequest');
    const m = PipelineRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.calls.push(PipelinedCall.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 16:
          m.cancelled.push(readUint64(r));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.cancelled.push(readUint64(r));
          break;
        }
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PipelineRequest');
    return m;
  },
};

export interface PipelinedCall {
  number: number;
  method: string;
  request: Uint8Array;
  timeoutMs: number;
  metadata: PipelinedMetadata[];
}

/** PipelinedCall as input to the encoder: omitted fields have their zero value. */
export interface PipelinedCallInit {
  number?: number | undefined;
  method?: string | undefined;
  request?: Uint8Array | undefined;
  timeoutMs?: number | undefined;
  metadata?: readonly PipelinedMetadataInit[] | undefined;
}

export const PipelinedCall: Codec<PipelinedCall, PipelinedCallInit> = {
  name: 'hexkeep.v1.PipelinedCall',
  fields: { number: 'number', method: 'string', request: 'bytes', timeoutMs: 'number', metadata: [() => PipelinedMetadata] },
  empty(): PipelinedCall {
    return { number: 0, method: '', request: EMPTY, timeoutMs: 0, metadata: [] };
  },
  encodeTo(m: PipelinedCallInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(8), m.number);
    if (m.method !== undefined && m.method.length > 0) w.uint32(18).string(m.method);
    if (m.request !== undefined && m.request.length > 0) w.uint32(26).bytes(m.request);
    if (m.timeoutMs !== undefined && m.timeoutMs !== 0) w.uint32(32).uint32(m.timeoutMs);
    if (m.metadata !== undefined) for (const v of m.metadata) PipelinedMetadata.encodeTo(v, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: PipelinedCallInit): Uint8Array {
    return encodeMessage(m, PipelinedCall.encodeTo);
  },
  decode(bytes: Uint8Array): PipelinedCall {
    return PipelinedCall.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PipelinedCall {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PipelinedCall');
    const m = PipelinedCall.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = readUint64(r);
          break;
        case 18:
          m.method = r.string();
          break;
        case 26:
          m.request = r.bytes();
          break;
        case 32:
          m.timeoutMs = r.uint32();
          break;
        case 42:
          m.metadata.push(PipelinedMetadata.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PipelinedCall');
    return m;
  },
};

export interface PipelinedMetadata {
  name: string;
  value: string;
}

/** PipelinedMetadata as input to the encoder: omitted fields have their zero value. */
export interface PipelinedMetadataInit {
  name?: string | undefined;
  value?: string | undefined;
}

export const PipelinedMetadata: Codec<PipelinedMetadata, PipelinedMetadataInit> = {
  name: 'hexkeep.v1.PipelinedMetadata',
  fields: { name: 'string', value: 'string' },
  empty(): PipelinedMetadata {
    return { name: '', value: '' };
  },
  encodeTo(m: PipelinedMetadataInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.value !== undefined && m.value.length > 0) w.uint32(18).string(m.value);
    return w;
  },
  encode(m: PipelinedMetadataInit): Uint8Array {
    return encodeMessage(m, PipelinedMetadata.encodeTo);
  },
  decode(bytes: Uint8Array): PipelinedMetadata {
    return PipelinedMetadata.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PipelinedMetadata {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PipelinedMetadata');
    const m = PipelinedMetadata.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.value = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PipelinedMetadata');
    return m;
  },
};

export interface PipelineResponse {
  answers: PipelinedAnswer[];
}

/** PipelineResponse as input to the encoder: omitted fields have their zero value. */
export interface PipelineResponseInit {
  answers?: readonly PipelinedAnswerInit[] | undefined;
}

export const PipelineResponse: Codec<PipelineResponse, PipelineResponseInit> = {
  name: 'hexkeep.v1.PipelineResponse',
  fields: { answers: [() => PipelinedAnswer] },
  empty(): PipelineResponse {
    return { answers: [] };
  },
  encodeTo(m: PipelineResponseInit, w: Writer): Writer {
    if (m.answers !== undefined) for (const v of m.answers) PipelinedAnswer.encodeTo(v, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: PipelineResponseInit): Uint8Array {
    return encodeMessage(m, PipelineResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PipelineResponse {
    return PipelineResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PipelineResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PipelineResponse');
    const m = PipelineResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.answers.push(PipelinedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PipelineResponse');
    return m;
  },
};

export interface PipelinedAnswer {
  number: number;
  response: Uint8Array;
  code: number;
  error: string;
  retryAfterMs: number;
}

/** PipelinedAnswer as input to the encoder: omitted fields have their zero value. */
export interface PipelinedAnswerInit {
  number?: number | undefined;
  response?: Uint8Array | undefined;
  code?: number | undefined;
  error?: string | undefined;
  retryAfterMs?: number | undefined;
}

export const PipelinedAnswer: Codec<PipelinedAnswer, PipelinedAnswerInit> = {
  name: 'hexkeep.v1.PipelinedAnswer',
  fields: { number: 'number', response: 'bytes', code: 'number', error: 'string', retryAfterMs: 'number' },
  empty(): PipelinedAnswer {
    return { number: 0, response: EMPTY, code: 0, error: '', retryAfterMs: 0 };
  },
  encodeTo(m: PipelinedAnswerInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(8), m.number);
    if (m.response !== undefined && m.response.length > 0) w.uint32(18).bytes(m.response);
    if (m.code !== undefined && m.code !== 0) w.uint32(24).uint32(m.code);
    if (m.error !== undefined && m.error.length > 0) w.uint32(34).string(m.error);
    if (m.retryAfterMs !== undefined && m.retryAfterMs !== 0) writeNumber(w.uint32(40), m.retryAfterMs);
    return w;
  },
  encode(m: PipelinedAnswerInit): Uint8Array {
    return encodeMessage(m, PipelinedAnswer.encodeTo);
  },
  decode(bytes: Uint8Array): PipelinedAnswer {
    return PipelinedAnswer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PipelinedAnswer {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.PipelinedAnswer');
    const m = PipelinedAnswer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = readUint64(r);
          break;
        case 18:
          m.response = r.bytes();
          break;
        case 24:
          m.code = r.uint32();
          break;
        case 34:
          m.error = r.string();
          break;
        case 40:
          m.retryAfterMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.PipelinedAnswer');
    return m;
  },
};

export interface Limit {
  name: string;
  user: string;
  address: string;
  verb: string;
  prefix: Uint8Array;
  each: LimitEach;
  rate: number;
  burst: number;
  keys: number;
  bytes: number;
  leasesMax: number;
  watches: number;
  historyBytes: number;
}

/** Limit as input to the encoder: omitted fields have their zero value. */
export interface LimitInit {
  name?: string | undefined;
  user?: string | undefined;
  address?: string | undefined;
  verb?: string | undefined;
  prefix?: Uint8Array | undefined;
  each?: LimitEach | undefined;
  rate?: number | undefined;
  burst?: number | undefined;
  keys?: number | undefined;
  bytes?: number | undefined;
  leasesMax?: number | undefined;
  watches?: number | undefined;
  historyBytes?: number | undefined;
}

export const Limit: Codec<Limit, LimitInit> = {
  name: 'hexkeep.v1.Limit',
  fields: { name: 'string', user: 'string', address: 'string', verb: 'string', prefix: 'bytes', each: LimitEach, rate: 'number', burst: 'number', keys: 'number', bytes: 'number', leasesMax: 'number', watches: 'number', historyBytes: 'number' },
  empty(): Limit {
    return { name: '', user: '', address: '', verb: '', prefix: EMPTY, each: 0, rate: 0, burst: 0, keys: 0, bytes: 0, leasesMax: 0, watches: 0, historyBytes: 0 };
  },
  encodeTo(m: LimitInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.user !== undefined && m.user.length > 0) w.uint32(18).string(m.user);
    if (m.address !== undefined && m.address.length > 0) w.uint32(26).string(m.address);
    if (m.verb !== undefined && m.verb.length > 0) w.uint32(34).string(m.verb);
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(42).bytes(m.prefix);
    if (m.each !== undefined && m.each !== 0) w.uint32(48).int32(m.each);
    if (m.rate !== undefined && m.rate !== 0) w.uint32(56).uint32(m.rate);
    if (m.burst !== undefined && m.burst !== 0) w.uint32(64).uint32(m.burst);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(72), m.keys);
    if (m.bytes !== undefined && m.bytes !== 0) writeNumber(w.uint32(80), m.bytes);
    if (m.leasesMax !== undefined && m.leasesMax !== 0) writeNumber(w.uint32(88), m.leasesMax);
    if (m.watches !== undefined && m.watches !== 0) writeNumber(w.uint32(96), m.watches);
    if (m.historyBytes !== undefined && m.historyBytes !== 0) writeNumber(w.uint32(104), m.historyBytes);
    return w;
  },
  encode(m: LimitInit): Uint8Array {
    return encodeMessage(m, Limit.encodeTo);
  },
  decode(bytes: Uint8Array): Limit {
    return Limit.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Limit {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.Limit');
    const m = Limit.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.user = r.string();
          break;
        case 26:
          m.address = r.string();
          break;
        case 34:
          m.verb = r.string();
          break;
        case 42:
          m.prefix = r.bytes();
          break;
        case 48:
          m.each = r.int32() as LimitEach;
          break;
        case 56:
          m.rate = r.uint32();
          break;
        case 64:
          m.burst = r.uint32();
          break;
        case 72:
          m.keys = readUint64(r);
          break;
        case 80:
          m.bytes = readUint64(r);
          break;
        case 88:
          m.leasesMax = readUint64(r);
          break;
        case 96:
          m.watches = readUint64(r);
          break;
        case 104:
          m.historyBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.Limit');
    return m;
  },
};

export interface LimitUsage {
  name: string;
  keys: number;
  bytes: number;
  leaseCount: number;
  watches: number;
  historyBytes: number;
  refused: number;
  incomplete: boolean;
}

/** LimitUsage as input to the encoder: omitted fields have their zero value. */
export interface LimitUsageInit {
  name?: string | undefined;
  keys?: number | undefined;
  bytes?: number | undefined;
  leaseCount?: number | undefined;
  watches?: number | undefined;
  historyBytes?: number | undefined;
  refused?: number | undefined;
  incomplete?: boolean | undefined;
}

export const LimitUsage: Codec<LimitUsage, LimitUsageInit> = {
  name: 'hexkeep.v1.LimitUsage',
  fields: { name: 'string', keys: 'number', bytes: 'number', leaseCount: 'number', watches: 'number', historyBytes: 'number', refused: 'number', incomplete: 'bool' },
  empty(): LimitUsage {
    return { name: '', keys: 0, bytes: 0, leaseCount: 0, watches: 0, historyBytes: 0, refused: 0, incomplete: false };
  },
  encodeTo(m: LimitUsageInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(16), m.keys);
    if (m.bytes !== undefined && m.bytes !== 0) writeNumber(w.uint32(24), m.bytes);
    if (m.leaseCount !== undefined && m.leaseCount !== 0) writeNumber(w.uint32(32), m.leaseCount);
    if (m.watches !== undefined && m.watches !== 0) writeNumber(w.uint32(40), m.watches);
    if (m.historyBytes !== undefined && m.historyBytes !== 0) writeNumber(w.uint32(48), m.historyBytes);
    if (m.refused !== undefined && m.refused !== 0) writeNumber(w.uint32(56), m.refused);
    if (m.incomplete === true) w.uint32(64).bool(m.incomplete);
    return w;
  },
  encode(m: LimitUsageInit): Uint8Array {
    return encodeMessage(m, LimitUsage.encodeTo);
  },
  decode(bytes: Uint8Array): LimitUsage {
    return LimitUsage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitUsage {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitUsage');
    const m = LimitUsage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 16:
          m.keys = readUint64(r);
          break;
        case 24:
          m.bytes = readUint64(r);
          break;
        case 32:
          m.leaseCount = readUint64(r);
          break;
        case 40:
          m.watches = readUint64(r);
          break;
        case 48:
          m.historyBytes = readUint64(r);
          break;
        case 56:
          m.refused = readUint64(r);
          break;
        case 64:
          m.incomplete = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitUsage');
    return m;
  },
};

export interface LimitSetRequest {
  limit: Limit | undefined;
}

/** LimitSetRequest as input to the encoder: omitted fields have their zero value. */
export interface LimitSetRequestInit {
  limit?: LimitInit | undefined;
}

export const LimitSetRequest: Codec<LimitSetRequest, LimitSetRequestInit> = {
  name: 'hexkeep.v1.LimitSetRequest',
  fields: { limit: () => Limit },
  empty(): LimitSetRequest {
    return { limit: undefined };
  },
  encodeTo(m: LimitSetRequestInit, w: Writer): Writer {
    if (m.limit !== undefined) Limit.encodeTo(m.limit, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: LimitSetRequestInit): Uint8Array {
    return encodeMessage(m, LimitSetRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LimitSetRequest {
    return LimitSetRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitSetRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitSetRequest');
    const m = LimitSetRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.limit = Limit.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitSetRequest');
    return m;
  },
};

export interface LimitSetResponse {
  header: ResponseHeader | undefined;
}

/** LimitSetResponse as input to the encoder: omitted fields have their zero value. */
export interface LimitSetResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const LimitSetResponse: Codec<LimitSetResponse, LimitSetResponseInit> = {
  name: 'hexkeep.v1.LimitSetResponse',
  fields: { header: () => ResponseHeader },
  empty(): LimitSetResponse {
    return { header: undefined };
  },
  encodeTo(m: LimitSetResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: LimitSetResponseInit): Uint8Array {
    return encodeMessage(m, LimitSetResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LimitSetResponse {
    return LimitSetResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitSetResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitSetResponse');
    const m = LimitSetResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitSetResponse');
    return m;
  },
};

export interface LimitGetRequest {
  name: string;
}

/** LimitGetRequest as input to the encoder: omitted fields have their zero value. */
export interface LimitGetRequestInit {
  name?: string | undefined;
}

export const LimitGetRequest: Codec<LimitGetRequest, LimitGetRequestInit> = {
  name: 'hexkeep.v1.LimitGetRequest',
  fields: { name: 'string' },
  empty(): LimitGetRequest {
    return { name: '' };
  },
  encodeTo(m: LimitGetRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    return w;
  },
  encode(m: LimitGetRequestInit): Uint8Array {
    return encodeMessage(m, LimitGetRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LimitGetRequest {
    return LimitGetRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitGetRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitGetRequest');
    const m = LimitGetRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitGetRequest');
    return m;
  },
};

export interface LimitGetResponse {
  header: ResponseHeader | undefined;
  limit: Limit | undefined;
  usage: LimitUsage | undefined;
}

/** LimitGetResponse as input to the encoder: omitted fields have their zero value. */
export interface LimitGetResponseInit {
  header?: ResponseHeaderInit | undefined;
  limit?: LimitInit | undefined;
  usage?: LimitUsageInit | undefined;
}

export const LimitGetResponse: Codec<LimitGetResponse, LimitGetResponseInit> = {
  name: 'hexkeep.v1.LimitGetResponse',
  fields: { header: () => ResponseHeader, limit: () => Limit, usage: () => LimitUsage },
  empty(): LimitGetResponse {
    return { header: undefined, limit: undefined, usage: undefined };
  },
  encodeTo(m: LimitGetResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.limit !== undefined) Limit.encodeTo(m.limit, w.uint32(18).fork()).ldelim();
    if (m.usage !== undefined) LimitUsage.encodeTo(m.usage, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: LimitGetResponseInit): Uint8Array {
    return encodeMessage(m, LimitGetResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LimitGetResponse {
    return LimitGetResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitGetResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitGetResponse');
    const m = LimitGetResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.limit = Limit.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.usage = LimitUsage.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitGetResponse');
    return m;
  },
};

export interface LimitListRequest {
}

/** LimitListRequest as input to the encoder: omitted fields have their zero value. */
export interface LimitListRequestInit {
}

export const LimitListRequest: Codec<LimitListRequest, LimitListRequestInit> = {
  name: 'hexkeep.v1.LimitListRequest',
  fields: {  },
  empty(): LimitListRequest {
    return {  };
  },
  encodeTo(_m: LimitListRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: LimitListRequestInit): Uint8Array {
    return encodeMessage(m, LimitListRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LimitListRequest {
    return LimitListRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitListRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitListRequest');
    const m = LimitListRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitListRequest');
    return m;
  },
};

export interface LimitListResponse {
  header: ResponseHeader | undefined;
  limits: Limit[];
  usage: LimitUsage[];
}

/** LimitListResponse as input to the encoder: omitted fields have their zero value. */
export interface LimitListResponseInit {
  header?: ResponseHeaderInit | undefined;
  limits?: readonly LimitInit[] | undefined;
  usage?: readonly LimitUsageInit[] | undefined;
}

export const LimitListResponse: Codec<LimitListResponse, LimitListResponseInit> = {
  name: 'hexkeep.v1.LimitListResponse',
  fields: { header: () => ResponseHeader, limits: [() => Limit], usage: [() => LimitUsage] },
  empty(): LimitListResponse {
    return { header: undefined, limits: [], usage: [] };
  },
  encodeTo(m: LimitListResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.limits !== undefined) for (const v of m.limits) Limit.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.usage !== undefined) for (const v of m.usage) LimitUsage.encodeTo(v, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: LimitListResponseInit): Uint8Array {
    return encodeMessage(m, LimitListResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LimitListResponse {
    return LimitListResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitListResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitListResponse');
    const m = LimitListResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.limits.push(Limit.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.usage.push(LimitUsage.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitListResponse');
    return m;
  },
};

export interface LimitDeleteRequest {
  name: string;
}

/** LimitDeleteRequest as input to the encoder: omitted fields have their zero value. */
export interface LimitDeleteRequestInit {
  name?: string | undefined;
}

export const LimitDeleteRequest: Codec<LimitDeleteRequest, LimitDeleteRequestInit> = {
  name: 'hexkeep.v1.LimitDeleteRequest',
  fields: { name: 'string' },
  empty(): LimitDeleteRequest {
    return { name: '' };
  },
  encodeTo(m: LimitDeleteRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    return w;
  },
  encode(m: LimitDeleteRequestInit): Uint8Array {
    return encodeMessage(m, LimitDeleteRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LimitDeleteRequest {
    return LimitDeleteRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitDeleteRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitDeleteRequest');
    const m = LimitDeleteRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitDeleteRequest');
    return m;
  },
};

export interface LimitDeleteResponse {
  header: ResponseHeader | undefined;
}

/** LimitDeleteResponse as input to the encoder: omitted fields have their zero value. */
export interface LimitDeleteResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const LimitDeleteResponse: Codec<LimitDeleteResponse, LimitDeleteResponseInit> = {
  name: 'hexkeep.v1.LimitDeleteResponse',
  fields: { header: () => ResponseHeader },
  empty(): LimitDeleteResponse {
    return { header: undefined };
  },
  encodeTo(m: LimitDeleteResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: LimitDeleteResponseInit): Uint8Array {
    return encodeMessage(m, LimitDeleteResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LimitDeleteResponse {
    return LimitDeleteResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitDeleteResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.v1.LimitDeleteResponse');
    const m = LimitDeleteResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.v1.LimitDeleteResponse');
    return m;
  },
};

/** Methods of hexkeep.v1.Partitions. */
export const PartitionsService = {
  list: {
    path: '/hexkeep.v1.Partitions/List',
    request: PartitionListRequest,
    response: PartitionListResponse,
    requestStream: false,
    responseStream: false,
  },
  locate: {
    path: '/hexkeep.v1.Partitions/Locate',
    request: LocateRequest,
    response: LocateResponse,
    requestStream: false,
    responseStream: false,
  },
  show: {
    path: '/hexkeep.v1.Partitions/Show',
    request: PartitionShowRequest,
    response: PartitionShowResponse,
    requestStream: false,
    responseStream: false,
  },
  ring: {
    path: '/hexkeep.v1.Partitions/Ring',
    request: PartitionRingRequest,
    response: PartitionRingResponse,
    requestStream: false,
    responseStream: false,
  },
  move: {
    path: '/hexkeep.v1.Partitions/Move',
    request: PartitionMoveRequest,
    response: PartitionMoveResponse,
    requestStream: false,
    responseStream: false,
  },
  balance: {
    path: '/hexkeep.v1.Partitions/Balance',
    request: PartitionBalanceRequest,
    response: PartitionBalanceResponse,
    requestStream: false,
    responseStream: false,
  },
  split: {
    path: '/hexkeep.v1.Partitions/Split',
    request: PartitionSplitRequest,
    response: PartitionSplitResponse,
    requestStream: false,
    responseStream: false,
  },
  merge: {
    path: '/hexkeep.v1.Partitions/Merge',
    request: PartitionMergeRequest,
    response: PartitionMergeResponse,
    requestStream: false,
    responseStream: false,
  },
  recover: {
    path: '/hexkeep.v1.Partitions/Recover',
    request: PartitionRecoverRequest,
    response: PartitionRecoverResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;

/** Methods of hexkeep.v1.Routing. */
export const RoutingService = {
  list: {
    path: '/hexkeep.v1.Routing/List',
    request: RoutingListRequest,
    response: RoutingListResponse,
    requestStream: false,
    responseStream: false,
  },
  check: {
    path: '/hexkeep.v1.Routing/Check',
    request: RoutingCheckRequest,
    response: RoutingCheckResponse,
    requestStream: false,
    responseStream: false,
  },
  add: {
    path: '/hexkeep.v1.Routing/Add',
    request: RoutingAddRequest,
    response: RoutingAddResponse,
    requestStream: false,
    responseStream: false,
  },
  remove: {
    path: '/hexkeep.v1.Routing/Remove',
    request: RoutingRemoveRequest,
    response: RoutingRemoveResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;

/** Methods of hexkeep.v1.Placement. */
export const PlacementService = {
  list: {
    path: '/hexkeep.v1.Placement/List',
    request: PlacementListRequest,
    response: PlacementListResponse,
    requestStream: false,
    responseStream: false,
  },
  set: {
    path: '/hexkeep.v1.Placement/Set',
    request: PlacementSetRequest,
    response: PlacementSetResponse,
    requestStream: false,
    responseStream: false,
  },
  remove: {
    path: '/hexkeep.v1.Placement/Remove',
    request: PlacementRemoveRequest,
    response: PlacementRemoveResponse,
    requestStream: false,
    responseStream: false,
  },
  pinSequencer: {
    path: '/hexkeep.v1.Placement/PinSequencer',
    request: PinSequencerRequest,
    response: PinSequencerResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;

/** Methods of hexkeep.v1.Sessions. */
export const SessionsService = {
  grant: {
    path: '/hexkeep.v1.Sessions/Grant',
    request: SessionGrantRequest,
    response: SessionGrantResponse,
    requestStream: false,
    responseStream: false,
  },
  keep: {
    path: '/hexkeep.v1.Sessions/Keep',
    request: SessionKeepRequest,
    response: SessionKeepResponse,
    requestStream: true,
    responseStream: true,
  },
} as const;

/** Methods of hexkeep.v1.Locks. */
export const LocksService = {
  acquire: {
    path: '/hexkeep.v1.Locks/Acquire',
    request: LockAcquireRequest,
    response: LockAcquireResponse,
    requestStream: false,
    responseStream: false,
  },
  release: {
    path: '/hexkeep.v1.Locks/Release',
    request: LockReleaseRequest,
    response: LockReleaseResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;

/** Methods of hexkeep.v1.Server. */
export const ServerService = {
  describe: {
    path: '/hexkeep.v1.Server/Describe',
    request: DescribeRequest,
    response: DescribeResponse,
    requestStream: false,
    responseStream: false,
  },
  routes: {
    path: '/hexkeep.v1.Server/Routes',
    request: RoutesRequest,
    response: RoutesResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;

/** Methods of hexkeep.v1.Pipeline. */
export const PipelineService = {
  run: {
    path: '/hexkeep.v1.Pipeline/Run',
    request: PipelineRequest,
    response: PipelineResponse,
    requestStream: true,
    responseStream: true,
  },
} as const;

/** Methods of hexkeep.v1.Limits. */
export const LimitsService = {
  set: {
    path: '/hexkeep.v1.Limits/Set',
    request: LimitSetRequest,
    response: LimitSetResponse,
    requestStream: false,
    responseStream: false,
  },
  get: {
    path: '/hexkeep.v1.Limits/Get',
    request: LimitGetRequest,
    response: LimitGetResponse,
    requestStream: false,
    responseStream: false,
  },
  list: {
    path: '/hexkeep.v1.Limits/List',
    request: LimitListRequest,
    response: LimitListResponse,
    requestStream: false,
    responseStream: false,
  },
  delete: {
    path: '/hexkeep.v1.Limits/Delete',
    request: LimitDeleteRequest,
    response: LimitDeleteResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
