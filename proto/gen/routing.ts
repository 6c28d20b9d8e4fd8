// Generated from proto/routing.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readUint64, skipField, type Writer, writeNumber } from '../wire.js';
import { PlacedPrefix, PlacementRemoveRequest, PlacementSetRequest, RoutingRule, SlotRun, type PlacedPrefixInit, type PlacementRemoveRequestInit, type PlacementSetRequestInit, type RoutingRuleInit, type SlotRunInit } from './hexkeep.js';

export interface RoutingTable {
  version: number;
  pending: boolean;
  rules: RoutingRule[];
  next: RoutingRule[];
  past: RoutingPast[];
  first: RoutingRule[];
  slots: SlotRun[];
  nextSlots: SlotRun[];
  moving: boolean;
  step: number;
  moved: Uint8Array;
  keysMoved: number;
  hasMoved: boolean;
  holdersKnown: boolean;
  plannedOn: RoutingStamp | undefined;
  throttled: boolean;
  numbering: number;
  leaseHomes: number;
  leaseRanges: LeaseRange[];
  placed: PlacedPrefix[];
  nextPlaced: PlacedPrefix[];
}

/** RoutingTable as input to the encoder: omitted fields have their zero value. */
export interface RoutingTableInit {
  version?: number | undefined;
  pending?: boolean | undefined;
  rules?: readonly RoutingRuleInit[] | undefined;
  next?: readonly RoutingRuleInit[] | undefined;
  past?: readonly RoutingPastInit[] | undefined;
  first?: readonly RoutingRuleInit[] | undefined;
  slots?: readonly SlotRunInit[] | undefined;
  nextSlots?: readonly SlotRunInit[] | undefined;
  moving?: boolean | undefined;
  step?: number | undefined;
  moved?: Uint8Array | undefined;
  keysMoved?: number | undefined;
  hasMoved?: boolean | undefined;
  holdersKnown?: boolean | undefined;
  plannedOn?: RoutingStampInit | undefined;
  throttled?: boolean | undefined;
  numbering?: number | undefined;
  leaseHomes?: number | undefined;
  leaseRanges?: readonly LeaseRangeInit[] | undefined;
  placed?: readonly PlacedPrefixInit[] | undefined;
  nextPlaced?: readonly PlacedPrefixInit[] | undefined;
}

export const RoutingTable: Codec<RoutingTable, RoutingTableInit> = {
  name: 'hexkeep.routing.v1.RoutingTable',
  fields: { version: 'number', pending: 'bool', rules: [() => RoutingRule], next: [() => RoutingRule], past: [() => RoutingPast], first: [() => RoutingRule], slots: [() => SlotRun], nextSlots: [() => SlotRun], moving: 'bool', step: 'number', moved: 'bytes', keysMoved: 'number', hasMoved: 'bool', holdersKnown: 'bool', plannedOn: () => RoutingStamp, throttled: 'bool', numbering: 'number', leaseHomes: 'number', leaseRanges: [() => LeaseRange], placed: [() => PlacedPrefix], nextPlaced: [() => PlacedPrefix] },
  empty(): RoutingTable {
    return { version: 0, pending: false, rules: [], next: [], past: [], first: [], slots: [], nextSlots: [], moving: false, step: 0, moved: EMPTY, keysMoved: 0, hasMoved: false, holdersKnown: false, plannedOn: undefined, throttled: false, numbering: 0, leaseHomes: 0, leaseRanges: [], placed: [], nextPlaced: [] };
  },
  encodeTo(m: RoutingTableInit, w: Writer): Writer {
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(8), m.version);
    if (m.pending === true) w.uint32(16).bool(m.pending);
    if (m.rules !== undefined) for (const v of m.rules) RoutingRule.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.next !== undefined) for (const v of m.next) RoutingRule.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.past !== undefined) for (const v of m.past) RoutingPast.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.first !== undefined) for (const v of m.first) RoutingRule.encodeTo(v, w.uint32(50).fork()).ldelim();
    if (m.slots !== undefined) for (const v of m.slots) SlotRun.encodeTo(v, w.uint32(58).fork()).ldelim();
    if (m.nextSlots !== undefined) for (const v of m.nextSlots) SlotRun.encodeTo(v, w.uint32(66).fork()).ldelim();
    if (m.moving === true) w.uint32(72).bool(m.moving);
    if (m.step !== undefined && m.step !== 0) writeNumber(w.uint32(80), m.step);
    if (m.moved !== undefined && m.moved.length > 0) w.uint32(90).bytes(m.moved);
    if (m.keysMoved !== undefined && m.keysMoved !== 0) writeNumber(w.uint32(96), m.keysMoved);
    if (m.hasMoved === true) w.uint32(104).bool(m.hasMoved);
    if (m.holdersKnown === true) w.uint32(112).bool(m.holdersKnown);
    if (m.plannedOn !== undefined) RoutingStamp.encodeTo(m.plannedOn, w.uint32(122).fork()).ldelim();
    if (m.throttled === true) w.uint32(128).bool(m.throttled);
    if (m.numbering !== undefined && m.numbering !== 0) w.uint32(160).uint32(m.numbering);
    if (m.leaseHomes !== undefined && m.leaseHomes !== 0) w.uint32(168).uint32(m.leaseHomes);
    if (m.leaseRanges !== undefined) for (const v of m.leaseRanges) LeaseRange.encodeTo(v, w.uint32(178).fork()).ldelim();
    if (m.placed !== undefined) for (const v of m.placed) PlacedPrefix.encodeTo(v, w.uint32(186).fork()).ldelim();
    if (m.nextPlaced !== undefined) for (const v of m.nextPlaced) PlacedPrefix.encodeTo(v, w.uint32(194).fork()).ldelim();
    return w;
  },
  encode(m: RoutingTableInit): Uint8Array {
    return encodeMessage(m, RoutingTable.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingTable {
    return RoutingTable.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingTable {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingTable');
    const m = RoutingTable.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.version = readUint64(r);
          break;
        case 16:
          m.pending = r.bool();
          break;
        case 26:
          m.rules.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 34:
          m.next.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.past.push(RoutingPast.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.first.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 58:
          m.slots.push(SlotRun.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 66:
          m.nextSlots.push(SlotRun.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 72:
          m.moving = r.bool();
          break;
        case 80:
          m.step = readUint64(r);
          break;
        case 90:
          m.moved = r.bytes();
          break;
        case 96:
          m.keysMoved = readUint64(r);
          break;
        case 104:
          m.hasMoved = r.bool();
          break;
        case 112:
          m.holdersKnown = r.bool();
          break;
        case 122:
          m.plannedOn = RoutingStamp.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 128:
          m.throttled = r.bool();
          break;
        case 160:
          m.numbering = r.uint32();
          break;
        case 168:
          m.leaseHomes = r.uint32();
          break;
        case 178:
          m.leaseRanges.push(LeaseRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 186:
          m.placed.push(PlacedPrefix.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 194:
          m.nextPlaced.push(PlacedPrefix.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,20,21,22,23,24]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingTable');
    return m;
  },
};

export interface LeaseRange {
  prefix: number;
  partition: number;
  active: boolean;
}

/** LeaseRange as input to the encoder: omitted fields have their zero value. */
export interface LeaseRangeInit {
  prefix?: number | undefined;
  partition?: number | undefined;
  active?: boolean | undefined;
}

export const LeaseRange: Codec<LeaseRange, LeaseRangeInit> = {
  name: 'hexkeep.routing.v1.LeaseRange',
  fields: { prefix: 'number', partition: 'number', active: 'bool' },
  empty(): LeaseRange {
    return { prefix: 0, partition: 0, active: false };
  },
  encodeTo(m: LeaseRangeInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix !== 0) w.uint32(8).uint32(m.prefix);
    if (m.partition !== undefined && m.partition !== 0) w.uint32(16).uint32(m.partition);
    if (m.active === true) w.uint32(24).bool(m.active);
    return w;
  },
  encode(m: LeaseRangeInit): Uint8Array {
    return encodeMessage(m, LeaseRange.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseRange {
    return LeaseRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.LeaseRange');
    const m = LeaseRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.prefix = r.uint32();
          break;
        case 16:
          m.partition = r.uint32();
          break;
        case 24:
          m.active = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.LeaseRange');
    return m;
  },
};

export interface RoutingStamp {
  version: number;
  pending: boolean;
  step: number;
  term: number;
}

/** RoutingStamp as input to the encoder: omitted fields have their zero value. */
export interface RoutingStampInit {
  version?: number | undefined;
  pending?: boolean | undefined;
  step?: number | undefined;
  term?: number | undefined;
}

export const RoutingStamp: Codec<RoutingStamp, RoutingStampInit> = {
  name: 'hexkeep.routing.v1.RoutingStamp',
  fields: { version: 'number', pending: 'bool', step: 'number', term: 'number' },
  empty(): RoutingStamp {
    return { version: 0, pending: false, step: 0, term: 0 };
  },
  encodeTo(m: RoutingStampInit, w: Writer): Writer {
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(8), m.version);
    if (m.pending === true) w.uint32(16).bool(m.pending);
    if (m.step !== undefined && m.step !== 0) writeNumber(w.uint32(24), m.step);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(32), m.term);
    return w;
  },
  encode(m: RoutingStampInit): Uint8Array {
    return encodeMessage(m, RoutingStamp.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingStamp {
    return RoutingStamp.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingStamp {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingStamp');
    const m = RoutingStamp.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.version = readUint64(r);
          break;
        case 16:
          m.pending = r.bool();
          break;
        case 24:
          m.step = readUint64(r);
          break;
        case 32:
          m.term = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingStamp');
    return m;
  },
};

export interface RoutingPast {
  prefix: Uint8Array;
  until: number;
  slots: number[];
  partitions: number[];
}

/** RoutingPast as input to the encoder: omitted fields have their zero value. */
export interface RoutingPastInit {
  prefix?: Uint8Array | undefined;
  until?: number | undefined;
  slots?: readonly number[] | undefined;
  partitions?: readonly number[] | undefined;
}

export const RoutingPast: Codec<RoutingPast, RoutingPastInit> = {
  name: 'hexkeep.routing.v1.RoutingPast',
  fields: { prefix: 'bytes', until: 'number', slots: ['number'], partitions: ['number'] },
  empty(): RoutingPast {
    return { prefix: EMPTY, until: 0, slots: [], partitions: [] };
  },
  encodeTo(m: RoutingPastInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.until !== undefined && m.until !== 0) writeNumber(w.uint32(16), m.until);
    if (m.slots !== undefined && m.slots.length > 0) {
      w.uint32(26).fork();
      for (const v of m.slots) w.uint32(v);
      w.ldelim();
    }
    if (m.partitions !== undefined && m.partitions.length > 0) {
      w.uint32(34).fork();
      for (const v of m.partitions) w.uint32(v);
      w.ldelim();
    }
    return w;
  },
  encode(m: RoutingPastInit): Uint8Array {
    return encodeMessage(m, RoutingPast.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingPast {
    return RoutingPast.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingPast {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingPast');
    const m = RoutingPast.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.until = readUint64(r);
          break;
        case 24:
          m.slots.push(r.uint32());
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.slots.push(r.uint32());
          break;
        }
        case 32:
          m.partitions.push(r.uint32());
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.partitions.push(r.uint32());
          break;
        }
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingPast');
    return m;
  },
};

export interface RoutingFollow {
  table: RoutingTable | undefined;
  countsOnly: boolean;
  page: boolean;
  checksLeases: boolean;
}

/** RoutingFollow as input to the encoder: omitted fields have their zero value. */
export interface RoutingFollowInit {
  table?: RoutingTableInit | undefined;
  countsOnly?: boolean | undefined;
  page?: boolean | undefined;
  checksLeases?: boolean | undefined;
}

export const RoutingFollow: Codec<RoutingFollow, RoutingFollowInit> = {
  name: 'hexkeep.routing.v1.RoutingFollow',
  fields: { table: () => RoutingTable, countsOnly: 'bool', page: 'bool', checksLeases: 'bool' },
  empty(): RoutingFollow {
    return { table: undefined, countsOnly: false, page: false, checksLeases: false };
  },
  encodeTo(m: RoutingFollowInit, w: Writer): Writer {
    if (m.table !== undefined) RoutingTable.encodeTo(m.table, w.uint32(10).fork()).ldelim();
    if (m.countsOnly === true) w.uint32(16).bool(m.countsOnly);
    if (m.page === true) w.uint32(24).bool(m.page);
    if (m.checksLeases === true) w.uint32(32).bool(m.checksLeases);
    return w;
  },
  encode(m: RoutingFollowInit): Uint8Array {
    return encodeMessage(m, RoutingFollow.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingFollow {
    return RoutingFollow.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingFollow {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingFollow');
    const m = RoutingFollow.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.table = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.countsOnly = r.bool();
          break;
        case 24:
          m.page = r.bool();
          break;
        case 32:
          m.checksLeases = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingFollow');
    return m;
  },
};

export interface RoutingFollowed {
  keys: number;
  example: Uint8Array;
  revision: number;
  compactRevision: number;
  moreFrom: Uint8Array;
  stamp: RoutingStamp | undefined;
  leasePrefixes: number[];
  leaving: LeavingBytes[];
}

/** RoutingFollowed as input to the encoder: omitted fields have their zero value. */
export interface RoutingFollowedInit {
  keys?: number | undefined;
  example?: Uint8Array | undefined;
  revision?: number | undefined;
  compactRevision?: number | undefined;
  moreFrom?: Uint8Array | undefined;
  stamp?: RoutingStampInit | undefined;
  leasePrefixes?: readonly number[] | undefined;
  leaving?: readonly LeavingBytesInit[] | undefined;
}

export const RoutingFollowed: Codec<RoutingFollowed, RoutingFollowedInit> = {
  name: 'hexkeep.routing.v1.RoutingFollowed',
  fields: { keys: 'number', example: 'bytes', revision: 'number', compactRevision: 'number', moreFrom: 'bytes', stamp: () => RoutingStamp, leasePrefixes: ['number'], leaving: [() => LeavingBytes] },
  empty(): RoutingFollowed {
    return { keys: 0, example: EMPTY, revision: 0, compactRevision: 0, moreFrom: EMPTY, stamp: undefined, leasePrefixes: [], leaving: [] };
  },
  encodeTo(m: RoutingFollowedInit, w: Writer): Writer {
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(8), m.keys);
    if (m.example !== undefined && m.example.length > 0) w.uint32(18).bytes(m.example);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(32), m.compactRevision);
    if (m.moreFrom !== undefined && m.moreFrom.length > 0) w.uint32(42).bytes(m.moreFrom);
    if (m.stamp !== undefined) RoutingStamp.encodeTo(m.stamp, w.uint32(50).fork()).ldelim();
    if (m.leasePrefixes !== undefined && m.leasePrefixes.length > 0) {
      w.uint32(58).fork();
      for (const v of m.leasePrefixes) w.uint32(v);
      w.ldelim();
    }
    if (m.leaving !== undefined) for (const v of m.leaving) LeavingBytes.encodeTo(v, w.uint32(66).fork()).ldelim();
    return w;
  },
  encode(m: RoutingFollowedInit): Uint8Array {
    return encodeMessage(m, RoutingFollowed.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingFollowed {
    return RoutingFollowed.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingFollowed {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingFollowed');
    const m = RoutingFollowed.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.keys = readUint64(r);
          break;
        case 18:
          m.example = r.bytes();
          break;
        case 24:
          m.revision = readUint64(r);
          break;
        case 32:
          m.compactRevision = readUint64(r);
          break;
        case 42:
          m.moreFrom = r.bytes();
          break;
        case 50:
          m.stamp = RoutingStamp.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 56:
          m.leasePrefixes.push(r.uint32());
          break;
        case 58: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.leasePrefixes.push(r.uint32());
          break;
        }
        case 66:
          m.leaving.push(LeavingBytes.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingFollowed');
    return m;
  },
};

export interface LeavingBytes {
  to: number;
  bytes: number;
}

/** LeavingBytes as input to the encoder: omitted fields have their zero value. */
export interface LeavingBytesInit {
  to?: number | undefined;
  bytes?: number | undefined;
}

export const LeavingBytes: Codec<LeavingBytes, LeavingBytesInit> = {
  name: 'hexkeep.routing.v1.LeavingBytes',
  fields: { to: 'number', bytes: 'number' },
  empty(): LeavingBytes {
    return { to: 0, bytes: 0 };
  },
  encodeTo(m: LeavingBytesInit, w: Writer): Writer {
    if (m.to !== undefined && m.to !== 0) w.uint32(8).uint32(m.to);
    if (m.bytes !== undefined && m.bytes !== 0) writeNumber(w.uint32(16), m.bytes);
    return w;
  },
  encode(m: LeavingBytesInit): Uint8Array {
    return encodeMessage(m, LeavingBytes.encodeTo);
  },
  decode(bytes: Uint8Array): LeavingBytes {
    return LeavingBytes.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeavingBytes {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.LeavingBytes');
    const m = LeavingBytes.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.to = r.uint32();
          break;
        case 16:
          m.bytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.LeavingBytes');
    return m;
  },
};

export interface RoutingEdit {
  add: RoutingRule | undefined;
  remove: Uint8Array;
  first: boolean;
  rules: RoutingRule[];
  countsOnly: boolean;
  slots: SlotMove | undefined;
  plan: boolean;
  settle: boolean;
  place: PlacementSetRequest | undefined;
  unplace: PlacementRemoveRequest | undefined;
  isMeasured: boolean;
}

/** RoutingEdit as input to the encoder: omitted fields have their zero value. */
export interface RoutingEditInit {
  add?: RoutingRuleInit | undefined;
  remove?: Uint8Array | undefined;
  first?: boolean | undefined;
  rules?: readonly RoutingRuleInit[] | undefined;
  countsOnly?: boolean | undefined;
  slots?: SlotMoveInit | undefined;
  plan?: boolean | undefined;
  settle?: boolean | undefined;
  place?: PlacementSetRequestInit | undefined;
  unplace?: PlacementRemoveRequestInit | undefined;
  isMeasured?: boolean | undefined;
}

export const RoutingEdit: Codec<RoutingEdit, RoutingEditInit> = {
  name: 'hexkeep.routing.v1.RoutingEdit',
  fields: { add: () => RoutingRule, remove: 'bytes', first: 'bool', rules: [() => RoutingRule], countsOnly: 'bool', slots: () => SlotMove, plan: 'bool', settle: 'bool', place: () => PlacementSetRequest, unplace: () => PlacementRemoveRequest, isMeasured: 'bool' },
  empty(): RoutingEdit {
    return { add: undefined, remove: EMPTY, first: false, rules: [], countsOnly: false, slots: undefined, plan: false, settle: false, place: undefined, unplace: undefined, isMeasured: false };
  },
  encodeTo(m: RoutingEditInit, w: Writer): Writer {
    if (m.add !== undefined) RoutingRule.encodeTo(m.add, w.uint32(10).fork()).ldelim();
    if (m.remove !== undefined && m.remove.length > 0) w.uint32(18).bytes(m.remove);
    if (m.first === true) w.uint32(24).bool(m.first);
    if (m.rules !== undefined) for (const v of m.rules) RoutingRule.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.countsOnly === true) w.uint32(40).bool(m.countsOnly);
    if (m.slots !== undefined) SlotMove.encodeTo(m.slots, w.uint32(50).fork()).ldelim();
    if (m.plan === true) w.uint32(56).bool(m.plan);
    if (m.settle === true) w.uint32(160).bool(m.settle);
    if (m.place !== undefined) PlacementSetRequest.encodeTo(m.place, w.uint32(170).fork()).ldelim();
    if (m.unplace !== undefined) PlacementRemoveRequest.encodeTo(m.unplace, w.uint32(178).fork()).ldelim();
    if (m.isMeasured === true) w.uint32(240).bool(m.isMeasured);
    return w;
  },
  encode(m: RoutingEditInit): Uint8Array {
    return encodeMessage(m, RoutingEdit.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingEdit {
    return RoutingEdit.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingEdit {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingEdit');
    const m = RoutingEdit.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.add = RoutingRule.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.remove = r.bytes();
          break;
        case 24:
          m.first = r.bool();
          break;
        case 34:
          m.rules.push(RoutingRule.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 40:
          m.countsOnly = r.bool();
          break;
        case 50:
          m.slots = SlotMove.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 56:
          m.plan = r.bool();
          break;
        case 160:
          m.settle = r.bool();
          break;
        case 170:
          m.place = PlacementSetRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 178:
          m.unplace = PlacementRemoveRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 240:
          m.isMeasured = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,20,21,22,30]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingEdit');
    return m;
  },
};

export interface SlotMove {
  from: number;
  to: number;
  all: boolean;
  firstSlot: number;
  endSlot: number;
}

/** SlotMove as input to the encoder: omitted fields have their zero value. */
export interface SlotMoveInit {
  from?: number | undefined;
  to?: number | undefined;
  all?: boolean | undefined;
  firstSlot?: number | undefined;
  endSlot?: number | undefined;
}

export const SlotMove: Codec<SlotMove, SlotMoveInit> = {
  name: 'hexkeep.routing.v1.SlotMove',
  fields: { from: 'number', to: 'number', all: 'bool', firstSlot: 'number', endSlot: 'number' },
  empty(): SlotMove {
    return { from: 0, to: 0, all: false, firstSlot: 0, endSlot: 0 };
  },
  encodeTo(m: SlotMoveInit, w: Writer): Writer {
    if (m.from !== undefined && m.from !== 0) w.uint32(8).uint32(m.from);
    if (m.to !== undefined && m.to !== 0) w.uint32(16).uint32(m.to);
    if (m.all === true) w.uint32(24).bool(m.all);
    if (m.firstSlot !== undefined && m.firstSlot !== 0) w.uint32(32).uint32(m.firstSlot);
    if (m.endSlot !== undefined && m.endSlot !== 0) w.uint32(40).uint32(m.endSlot);
    return w;
  },
  encode(m: SlotMoveInit): Uint8Array {
    return encodeMessage(m, SlotMove.encodeTo);
  },
  decode(bytes: Uint8Array): SlotMove {
    return SlotMove.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SlotMove {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.SlotMove');
    const m = SlotMove.empty();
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
          m.firstSlot = r.uint32();
          break;
        case 40:
          m.endSlot = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.SlotMove');
    return m;
  },
};

export interface RoutingEdited {
  table: RoutingTable | undefined;
  keys: number;
  example: Uint8Array;
  canMove: boolean;
}

/** RoutingEdited as input to the encoder: omitted fields have their zero value. */
export interface RoutingEditedInit {
  table?: RoutingTableInit | undefined;
  keys?: number | undefined;
  example?: Uint8Array | undefined;
  canMove?: boolean | undefined;
}

export const RoutingEdited: Codec<RoutingEdited, RoutingEditedInit> = {
  name: 'hexkeep.routing.v1.RoutingEdited',
  fields: { table: () => RoutingTable, keys: 'number', example: 'bytes', canMove: 'bool' },
  empty(): RoutingEdited {
    return { table: undefined, keys: 0, example: EMPTY, canMove: false };
  },
  encodeTo(m: RoutingEditedInit, w: Writer): Writer {
    if (m.table !== undefined) RoutingTable.encodeTo(m.table, w.uint32(10).fork()).ldelim();
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(16), m.keys);
    if (m.example !== undefined && m.example.length > 0) w.uint32(26).bytes(m.example);
    if (m.canMove === true) w.uint32(32).bool(m.canMove);
    return w;
  },
  encode(m: RoutingEditedInit): Uint8Array {
    return encodeMessage(m, RoutingEdited.encodeTo);
  },
  decode(bytes: Uint8Array): RoutingEdited {
    return RoutingEdited.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RoutingEdited {
    if (end > r.len) throw new RangeError('truncated hexkeep.routing.v1.RoutingEdited');
    const m = RoutingEdited.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.table = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.keys = readUint64(r);
          break;
        case 26:
          m.example = r.bytes();
          break;
        case 32:
          m.canMove = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.routing.v1.RoutingEdited');
    return m;
  },
};
