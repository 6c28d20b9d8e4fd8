// Generated from proto/remote.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromSigned, fromUnsigned, Reader, readInt64, readUint64, skipField, toSigned, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { ConfState, PeerTrace, type ConfStateInit, type PeerTraceInit } from './peer.js';
import { DeleteRangeResponse, PutResponse, RangeRequest, TxnResponse, type DeleteRangeResponseInit, type PutResponseInit, type RangeRequestInit, type TxnResponseInit } from './rpc.js';
import { Event, KeyValue, type EventInit, type KeyValueInit } from './kv.js';

export interface Submit {
  kind: number;
  payload: Uint8Array;
  waitMs: number;
  fence: number;
  trace: PeerTrace | undefined;
}

/** Submit as input to the encoder: omitted fields have their zero value. */
export interface SubmitInit {
  kind?: number | undefined;
  payload?: Uint8Array | undefined;
  waitMs?: number | undefined;
  fence?: number | undefined;
  trace?: PeerTraceInit | undefined;
}

export const Submit: Codec<Submit, SubmitInit> = {
  name: 'hexkeep.remote.v1.Submit',
  fields: { kind: 'number', payload: 'bytes', waitMs: 'number', fence: 'number', trace: () => PeerTrace },
  empty(): Submit {
    return { kind: 0, payload: EMPTY, waitMs: 0, fence: 0, trace: undefined };
  },
  encodeTo(m: SubmitInit, w: Writer): Writer {
    if (m.kind !== undefined && m.kind !== 0) w.uint32(8).uint32(m.kind);
    if (m.payload !== undefined && m.payload.length > 0) w.uint32(18).bytes(m.payload);
    if (m.waitMs !== undefined && m.waitMs !== 0) writeNumber(w.uint32(24), m.waitMs);
    if (m.fence !== undefined && m.fence !== 0) writeNumber(w.uint32(32), m.fence);
    if (m.trace !== undefined) PeerTrace.encodeTo(m.trace, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: SubmitInit): Uint8Array {
    return encodeMessage(m, Submit.encodeTo);
  },
  decode(bytes: Uint8Array): Submit {
    return Submit.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Submit {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.Submit');
    const m = Submit.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.kind = r.uint32();
          break;
        case 18:
          m.payload = r.bytes();
          break;
        case 24:
          m.waitMs = readUint64(r);
          break;
        case 32:
          m.fence = readUint64(r);
          break;
        case 42:
          m.trace = PeerTrace.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.Submit');
    return m;
  },
};

export interface Submitted {
  index: number;
  term: number;
  revision: number;
  code: number;
  error: string;
  put: PutResponse | undefined;
  deleteRange: DeleteRangeResponse | undefined;
  txn: TxnResponse | undefined;
  granted: LeaseGranted | undefined;
  ending: LeaseEnding | undefined;
  compact: boolean;
  revoked: boolean;
}

/** Submitted as input to the encoder: omitted fields have their zero value. */
export interface SubmittedInit {
  index?: number | undefined;
  term?: number | undefined;
  revision?: number | undefined;
  code?: number | undefined;
  error?: string | undefined;
  put?: PutResponseInit | undefined;
  deleteRange?: DeleteRangeResponseInit | undefined;
  txn?: TxnResponseInit | undefined;
  granted?: LeaseGrantedInit | undefined;
  ending?: LeaseEndingInit | undefined;
  compact?: boolean | undefined;
  revoked?: boolean | undefined;
}

export const Submitted: Codec<Submitted, SubmittedInit> = {
  name: 'hexkeep.remote.v1.Submitted',
  fields: { index: 'number', term: 'number', revision: 'number', code: 'number', error: 'string', put: () => PutResponse, deleteRange: () => DeleteRangeResponse, txn: () => TxnResponse, granted: () => LeaseGranted, ending: () => LeaseEnding, compact: 'bool', revoked: 'bool' },
  empty(): Submitted {
    return { index: 0, term: 0, revision: 0, code: 0, error: '', put: undefined, deleteRange: undefined, txn: undefined, granted: undefined, ending: undefined, compact: false, revoked: false };
  },
  encodeTo(m: SubmittedInit, w: Writer): Writer {
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(8), m.index);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(16), m.term);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.code !== undefined && m.code !== 0) w.uint32(32).uint32(m.code);
    if (m.error !== undefined && m.error.length > 0) w.uint32(42).string(m.error);
    if (m.put !== undefined) PutResponse.encodeTo(m.put, w.uint32(50).fork()).ldelim();
    if (m.deleteRange !== undefined) DeleteRangeResponse.encodeTo(m.deleteRange, w.uint32(58).fork()).ldelim();
    if (m.txn !== undefined) TxnResponse.encodeTo(m.txn, w.uint32(66).fork()).ldelim();
    if (m.granted !== undefined) LeaseGranted.encodeTo(m.granted, w.uint32(74).fork()).ldelim();
    if (m.ending !== undefined) LeaseEnding.encodeTo(m.ending, w.uint32(82).fork()).ldelim();
    if (m.compact === true) w.uint32(88).bool(m.compact);
    if (m.revoked === true) w.uint32(96).bool(m.revoked);
    return w;
  },
  encode(m: SubmittedInit): Uint8Array {
    return encodeMessage(m, Submitted.encodeTo);
  },
  decode(bytes: Uint8Array): Submitted {
    return Submitted.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Submitted {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.Submitted');
    const m = Submitted.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.index = readUint64(r);
          break;
        case 16:
          m.term = readUint64(r);
          break;
        case 24:
          m.revision = readUint64(r);
          break;
        case 32:
          m.code = r.uint32();
          break;
        case 42:
          m.error = r.string();
          break;
        case 50:
          m.put = PutResponse.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 58:
          m.deleteRange = DeleteRangeResponse.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 66:
          m.txn = TxnResponse.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.granted = LeaseGranted.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 82:
          m.ending = LeaseEnding.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 88:
          m.compact = r.bool();
          break;
        case 96:
          m.revoked = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.Submitted');
    return m;
  },
};

export interface SubmitMany {
  commands: Submit[];
}

/** SubmitMany as input to the encoder: omitted fields have their zero value. */
export interface SubmitManyInit {
  commands?: readonly SubmitInit[] | undefined;
}

export const SubmitMany: Codec<SubmitMany, SubmitManyInit> = {
  name: 'hexkeep.remote.v1.SubmitMany',
  fields: { commands: [() => Submit] },
  empty(): SubmitMany {
    return { commands: [] };
  },
  encodeTo(m: SubmitManyInit, w: Writer): Writer {
    if (m.commands !== undefined) for (const v of m.commands) Submit.encodeTo(v, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: SubmitManyInit): Uint8Array {
    return encodeMessage(m, SubmitMany.encodeTo);
  },
  decode(bytes: Uint8Array): SubmitMany {
    return SubmitMany.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SubmitMany {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.SubmitMany');
    const m = SubmitMany.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.commands.push(Submit.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.SubmitMany');
    return m;
  },
};

export interface SubmittedMany {
  outcomes: SubmitOutcome[];
}

/** SubmittedMany as input to the encoder: omitted fields have their zero value. */
export interface SubmittedManyInit {
  outcomes?: readonly SubmitOutcomeInit[] | undefined;
}

export const SubmittedMany: Codec<SubmittedMany, SubmittedManyInit> = {
  name: 'hexkeep.remote.v1.SubmittedMany',
  fields: { outcomes: [() => SubmitOutcome] },
  empty(): SubmittedMany {
    return { outcomes: [] };
  },
  encodeTo(m: SubmittedManyInit, w: Writer): Writer {
    if (m.outcomes !== undefined) for (const v of m.outcomes) SubmitOutcome.encodeTo(v, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: SubmittedManyInit): Uint8Array {
    return encodeMessage(m, SubmittedMany.encodeTo);
  },
  decode(bytes: Uint8Array): SubmittedMany {
    return SubmittedMany.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SubmittedMany {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.SubmittedMany');
    const m = SubmittedMany.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.outcomes.push(SubmitOutcome.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.SubmittedMany');
    return m;
  },
};

export interface SubmitOutcome {
  applied: Submitted | undefined;
  code: number;
  error: string;
  retryAfterMs: number;
}

/** SubmitOutcome as input to the encoder: omitted fields have their zero value. */
export interface SubmitOutcomeInit {
  applied?: SubmittedInit | undefined;
  code?: number | undefined;
  error?: string | undefined;
  retryAfterMs?: number | undefined;
}

export const SubmitOutcome: Codec<SubmitOutcome, SubmitOutcomeInit> = {
  name: 'hexkeep.remote.v1.SubmitOutcome',
  fields: { applied: () => Submitted, code: 'number', error: 'string', retryAfterMs: 'number' },
  empty(): SubmitOutcome {
    return { applied: undefined, code: 0, error: '', retryAfterMs: 0 };
  },
  encodeTo(m: SubmitOutcomeInit, w: Writer): Writer {
    if (m.applied !== undefined) Submitted.encodeTo(m.applied, w.uint32(10).fork()).ldelim();
    if (m.code !== undefined && m.code !== 0) w.uint32(16).uint32(m.code);
    if (m.error !== undefined && m.error.length > 0) w.uint32(26).string(m.error);
    if (m.retryAfterMs !== undefined && m.retryAfterMs !== 0) writeNumber(w.uint32(32), m.retryAfterMs);
    return w;
  },
  encode(m: SubmitOutcomeInit): Uint8Array {
    return encodeMessage(m, SubmitOutcome.encodeTo);
  },
  decode(bytes: Uint8Array): SubmitOutcome {
    return SubmitOutcome.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SubmitOutcome {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.SubmitOutcome');
    const m = SubmitOutcome.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.applied = Submitted.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.code = r.uint32();
          break;
        case 26:
          m.error = r.string();
          break;
        case 32:
          m.retryAfterMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.SubmitOutcome');
    return m;
  },
};

export interface LeaseGranted {
  lease: bigint;
  ttlSeconds: number;
}

/** LeaseGranted as input to the encoder: omitted fields have their zero value. */
export interface LeaseGrantedInit {
  lease?: bigint | undefined;
  ttlSeconds?: number | undefined;
}

export const LeaseGranted: Codec<LeaseGranted, LeaseGrantedInit> = {
  name: 'hexkeep.remote.v1.LeaseGranted',
  fields: { lease: 'bigint', ttlSeconds: 'number' },
  empty(): LeaseGranted {
    return { lease: 0n, ttlSeconds: 0 };
  },
  encodeTo(m: LeaseGrantedInit, w: Writer): Writer {
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(8).int64(fromSigned(m.lease));
    if (m.ttlSeconds !== undefined && m.ttlSeconds !== 0) writeNumber(w.uint32(16), m.ttlSeconds);
    return w;
  },
  encode(m: LeaseGrantedInit): Uint8Array {
    return encodeMessage(m, LeaseGranted.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseGranted {
    return LeaseGranted.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseGranted {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.LeaseGranted');
    const m = LeaseGranted.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.lease = toSigned(r.int64());
          break;
        case 16:
          m.ttlSeconds = readInt64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.LeaseGranted');
    return m;
  },
};

export interface LeaseEnding {
  lease: bigint;
  incarnation: number;
}

/** LeaseEnding as input to the encoder: omitted fields have their zero value. */
export interface LeaseEndingInit {
  lease?: bigint | undefined;
  incarnation?: number | undefined;
}

export const LeaseEnding: Codec<LeaseEnding, LeaseEndingInit> = {
  name: 'hexkeep.remote.v1.LeaseEnding',
  fields: { lease: 'bigint', incarnation: 'number' },
  empty(): LeaseEnding {
    return { lease: 0n, incarnation: 0 };
  },
  encodeTo(m: LeaseEndingInit, w: Writer): Writer {
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(8).int64(fromSigned(m.lease));
    if (m.incarnation !== undefined && m.incarnation !== 0) writeNumber(w.uint32(16), m.incarnation);
    return w;
  },
  encode(m: LeaseEndingInit): Uint8Array {
    return encodeMessage(m, LeaseEnding.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseEnding {
    return LeaseEnding.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseEnding {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.LeaseEnding');
    const m = LeaseEnding.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.lease = toSigned(r.int64());
          break;
        case 16:
          m.incarnation = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.LeaseEnding');
    return m;
  },
};

export interface ReadRange {
  request: RangeRequest | undefined;
  at: number;
  known: number;
  cursor: number;
  abandons: boolean;
}

/** ReadRange as input to the encoder: omitted fields have their zero value. */
export interface ReadRangeInit {
  request?: RangeRequestInit | undefined;
  at?: number | undefined;
  known?: number | undefined;
  cursor?: number | undefined;
  abandons?: boolean | undefined;
}

export const ReadRange: Codec<ReadRange, ReadRangeInit> = {
  name: 'hexkeep.remote.v1.ReadRange',
  fields: { request: () => RangeRequest, at: 'number', known: 'number', cursor: 'number', abandons: 'bool' },
  empty(): ReadRange {
    return { request: undefined, at: 0, known: 0, cursor: 0, abandons: false };
  },
  encodeTo(m: ReadRangeInit, w: Writer): Writer {
    if (m.request !== undefined) RangeRequest.encodeTo(m.request, w.uint32(10).fork()).ldelim();
    if (m.at !== undefined && m.at !== 0) writeNumber(w.uint32(16), m.at);
    if (m.known !== undefined && m.known !== 0) writeNumber(w.uint32(24), m.known);
    if (m.cursor !== undefined && m.cursor !== 0) writeNumber(w.uint32(32), m.cursor);
    if (m.abandons === true) w.uint32(48).bool(m.abandons);
    return w;
  },
  encode(m: ReadRangeInit): Uint8Array {
    return encodeMessage(m, ReadRange.encodeTo);
  },
  decode(bytes: Uint8Array): ReadRange {
    return ReadRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReadRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.ReadRange');
    const m = ReadRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.request = RangeRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.at = readUint64(r);
          break;
        case 24:
          m.known = readUint64(r);
          break;
        case 32:
          m.cursor = readUint64(r);
          break;
        case 48:
          m.abandons = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.ReadRange');
    return m;
  },
};

export interface RangePart {
  revision: number;
  kvs: KeyValue[];
  count: number;
  more: boolean;
  cursor: number;
  rulesRank: number;
  memberId: bigint;
}

/** RangePart as input to the encoder: omitted fields have their zero value. */
export interface RangePartInit {
  revision?: number | undefined;
  kvs?: readonly KeyValueInit[] | undefined;
  count?: number | undefined;
  more?: boolean | undefined;
  cursor?: number | undefined;
  rulesRank?: number | undefined;
  memberId?: bigint | undefined;
}

export const RangePart: Codec<RangePart, RangePartInit> = {
  name: 'hexkeep.remote.v1.RangePart',
  fields: { revision: 'number', kvs: [() => KeyValue], count: 'number', more: 'bool', cursor: 'number', rulesRank: 'number', memberId: 'bigint' },
  empty(): RangePart {
    return { revision: 0, kvs: [], count: 0, more: false, cursor: 0, rulesRank: 0, memberId: 0n };
  },
  encodeTo(m: RangePartInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.kvs !== undefined) for (const v of m.kvs) KeyValue.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.count !== undefined && m.count !== 0) writeNumber(w.uint32(24), m.count);
    if (m.more === true) w.uint32(32).bool(m.more);
    if (m.cursor !== undefined && m.cursor !== 0) writeNumber(w.uint32(40), m.cursor);
    if (m.rulesRank !== undefined && m.rulesRank !== 0) writeNumber(w.uint32(48), m.rulesRank);
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(56).uint64(fromUnsigned(m.memberId));
    return w;
  },
  encode(m: RangePartInit): Uint8Array {
    return encodeMessage(m, RangePart.encodeTo);
  },
  decode(bytes: Uint8Array): RangePart {
    return RangePart.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RangePart {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.RangePart');
    const m = RangePart.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 18:
          m.kvs.push(KeyValue.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.count = readUint64(r);
          break;
        case 32:
          m.more = r.bool();
          break;
        case 40:
          m.cursor = readUint64(r);
          break;
        case 48:
          m.rulesRank = readUint64(r);
          break;
        case 56:
          m.memberId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.RangePart');
    return m;
  },
};

export interface ReadHistory {
  from: number;
  to: number;
  eventsMax: number;
  prevKv: boolean;
  omitsLarge: boolean;
  isPage: boolean;
  fromSub: number;
  ranges: WatchedRange[];
}

/** ReadHistory as input to the encoder: omitted fields have their zero value. */
export interface ReadHistoryInit {
  from?: number | undefined;
  to?: number | undefined;
  eventsMax?: number | undefined;
  prevKv?: boolean | undefined;
  omitsLarge?: boolean | undefined;
  isPage?: boolean | undefined;
  fromSub?: number | undefined;
  ranges?: readonly WatchedRangeInit[] | undefined;
}

export const ReadHistory: Codec<ReadHistory, ReadHistoryInit> = {
  name: 'hexkeep.remote.v1.ReadHistory',
  fields: { from: 'number', to: 'number', eventsMax: 'number', prevKv: 'bool', omitsLarge: 'bool', isPage: 'bool', fromSub: 'number', ranges: [() => WatchedRange] },
  empty(): ReadHistory {
    return { from: 0, to: 0, eventsMax: 0, prevKv: false, omitsLarge: false, isPage: false, fromSub: 0, ranges: [] };
  },
  encodeTo(m: ReadHistoryInit, w: Writer): Writer {
    if (m.from !== undefined && m.from !== 0) writeNumber(w.uint32(8), m.from);
    if (m.to !== undefined && m.to !== 0) writeNumber(w.uint32(16), m.to);
    if (m.eventsMax !== undefined && m.eventsMax !== 0) w.uint32(24).uint32(m.eventsMax);
    if (m.prevKv === true) w.uint32(32).bool(m.prevKv);
    if (m.omitsLarge === true) w.uint32(40).bool(m.omitsLarge);
    if (m.isPage === true) w.uint32(48).bool(m.isPage);
    if (m.fromSub !== undefined && m.fromSub !== 0) w.uint32(56).uint32(m.fromSub);
    if (m.ranges !== undefined) for (const v of m.ranges) WatchedRange.encodeTo(v, w.uint32(66).fork()).ldelim();
    return w;
  },
  encode(m: ReadHistoryInit): Uint8Array {
    return encodeMessage(m, ReadHistory.encodeTo);
  },
  decode(bytes: Uint8Array): ReadHistory {
    return ReadHistory.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReadHistory {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.ReadHistory');
    const m = ReadHistory.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.from = readUint64(r);
          break;
        case 16:
          m.to = readUint64(r);
          break;
        case 24:
          m.eventsMax = r.uint32();
          break;
        case 32:
          m.prevKv = r.bool();
          break;
        case 40:
          m.omitsLarge = r.bool();
          break;
        case 48:
          m.isPage = r.bool();
          break;
        case 56:
          m.fromSub = r.uint32();
          break;
        case 66:
          m.ranges.push(WatchedRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.ReadHistory');
    return m;
  },
};

export interface RevisionEvents {
  revision: number;
  events: Event[];
  subs: number[];
  isOmitted: boolean;
}

/** RevisionEvents as input to the encoder: omitted fields have their zero value. */
export interface RevisionEventsInit {
  revision?: number | undefined;
  events?: readonly EventInit[] | undefined;
  subs?: readonly number[] | undefined;
  isOmitted?: boolean | undefined;
}

export const RevisionEvents: Codec<RevisionEvents, RevisionEventsInit> = {
  name: 'hexkeep.remote.v1.RevisionEvents',
  fields: { revision: 'number', events: [() => Event], subs: ['number'], isOmitted: 'bool' },
  empty(): RevisionEvents {
    return { revision: 0, events: [], subs: [], isOmitted: false };
  },
  encodeTo(m: RevisionEventsInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.events !== undefined) for (const v of m.events) Event.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.subs !== undefined && m.subs.length > 0) {
      w.uint32(26).fork();
      for (const v of m.subs) w.uint32(v);
      w.ldelim();
    }
    if (m.isOmitted === true) w.uint32(32).bool(m.isOmitted);
    return w;
  },
  encode(m: RevisionEventsInit): Uint8Array {
    return encodeMessage(m, RevisionEvents.encodeTo);
  },
  decode(bytes: Uint8Array): RevisionEvents {
    return RevisionEvents.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RevisionEvents {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.RevisionEvents');
    const m = RevisionEvents.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 18:
          m.events.push(Event.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.subs.push(r.uint32());
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.subs.push(r.uint32());
          break;
        }
        case 32:
          m.isOmitted = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.RevisionEvents');
    return m;
  },
};

export interface History {
  revisions: RevisionEvents[];
  covered: number;
  nextSub: number;
}

/** History as input to the encoder: omitted fields have their zero value. */
export interface HistoryInit {
  revisions?: readonly RevisionEventsInit[] | undefined;
  covered?: number | undefined;
  nextSub?: number | undefined;
}

export const History: Codec<History, HistoryInit> = {
  name: 'hexkeep.remote.v1.History',
  fields: { revisions: [() => RevisionEvents], covered: 'number', nextSub: 'number' },
  empty(): History {
    return { revisions: [], covered: 0, nextSub: 0 };
  },
  encodeTo(m: HistoryInit, w: Writer): Writer {
    if (m.revisions !== undefined) for (const v of m.revisions) RevisionEvents.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.covered !== undefined && m.covered !== 0) writeNumber(w.uint32(16), m.covered);
    if (m.nextSub !== undefined && m.nextSub !== 0) w.uint32(24).uint32(m.nextSub);
    return w;
  },
  encode(m: HistoryInit): Uint8Array {
    return encodeMessage(m, History.encodeTo);
  },
  decode(bytes: Uint8Array): History {
    return History.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): History {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.History');
    const m = History.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.revisions.push(RevisionEvents.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 16:
          m.covered = readUint64(r);
          break;
        case 24:
          m.nextSub = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.History');
    return m;
  },
};

export interface Follow {
  feed: number;
  from: number;
  want: number;
  begin: boolean;
  omitsLarge: boolean;
  neededAfter: number;
}

/** Follow as input to the encoder: omitted fields have their zero value. */
export interface FollowInit {
  feed?: number | undefined;
  from?: number | undefined;
  want?: number | undefined;
  begin?: boolean | undefined;
  omitsLarge?: boolean | undefined;
  neededAfter?: number | undefined;
}

export const Follow: Codec<Follow, FollowInit> = {
  name: 'hexkeep.remote.v1.Follow',
  fields: { feed: 'number', from: 'number', want: 'number', begin: 'bool', omitsLarge: 'bool', neededAfter: 'number' },
  empty(): Follow {
    return { feed: 0, from: 0, want: 0, begin: false, omitsLarge: false, neededAfter: 0 };
  },
  encodeTo(m: FollowInit, w: Writer): Writer {
    if (m.feed !== undefined && m.feed !== 0) writeNumber(w.uint32(8), m.feed);
    if (m.from !== undefined && m.from !== 0) writeNumber(w.uint32(16), m.from);
    if (m.want !== undefined && m.want !== 0) writeNumber(w.uint32(24), m.want);
    if (m.begin === true) w.uint32(32).bool(m.begin);
    if (m.omitsLarge === true) w.uint32(40).bool(m.omitsLarge);
    if (m.neededAfter !== undefined && m.neededAfter !== 0) writeNumber(w.uint32(48), m.neededAfter);
    return w;
  },
  encode(m: FollowInit): Uint8Array {
    return encodeMessage(m, Follow.encodeTo);
  },
  decode(bytes: Uint8Array): Follow {
    return Follow.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Follow {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.Follow');
    const m = Follow.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.feed = readUint64(r);
          break;
        case 16:
          m.from = readUint64(r);
          break;
        case 24:
          m.want = readUint64(r);
          break;
        case 32:
          m.begin = r.bool();
          break;
        case 40:
          m.omitsLarge = r.bool();
          break;
        case 48:
          m.neededAfter = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.Follow');
    return m;
  },
};

export interface Followed {
  history: History | undefined;
  compactRevision: number;
  rulesRank: number;
}

/** Followed as input to the encoder: omitted fields have their zero value. */
export interface FollowedInit {
  history?: HistoryInit | undefined;
  compactRevision?: number | undefined;
  rulesRank?: number | undefined;
}

export const Followed: Codec<Followed, FollowedInit> = {
  name: 'hexkeep.remote.v1.Followed',
  fields: { history: () => History, compactRevision: 'number', rulesRank: 'number' },
  empty(): Followed {
    return { history: undefined, compactRevision: 0, rulesRank: 0 };
  },
  encodeTo(m: FollowedInit, w: Writer): Writer {
    if (m.history !== undefined) History.encodeTo(m.history, w.uint32(10).fork()).ldelim();
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(16), m.compactRevision);
    if (m.rulesRank !== undefined && m.rulesRank !== 0) writeNumber(w.uint32(24), m.rulesRank);
    return w;
  },
  encode(m: FollowedInit): Uint8Array {
    return encodeMessage(m, Followed.encodeTo);
  },
  decode(bytes: Uint8Array): Followed {
    return Followed.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Followed {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.Followed');
    const m = Followed.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.history = History.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.compactRevision = readUint64(r);
          break;
        case 24:
          m.rulesRank = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.Followed');
    return m;
  },
};

export interface WatchedRange {
  number: number;
  key: Uint8Array;
  rangeEnd: Uint8Array;
  prevKv: boolean;
  noPut: boolean;
  noDelete: boolean;
}

/** WatchedRange as input to the encoder: omitted fields have their zero value. */
export interface WatchedRangeInit {
  number?: number | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  prevKv?: boolean | undefined;
  noPut?: boolean | undefined;
  noDelete?: boolean | undefined;
}

export const WatchedRange: Codec<WatchedRange, WatchedRangeInit> = {
  name: 'hexkeep.remote.v1.WatchedRange',
  fields: { number: 'number', key: 'bytes', rangeEnd: 'bytes', prevKv: 'bool', noPut: 'bool', noDelete: 'bool' },
  empty(): WatchedRange {
    return { number: 0, key: EMPTY, rangeEnd: EMPTY, prevKv: false, noPut: false, noDelete: false };
  },
  encodeTo(m: WatchedRangeInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(8), m.number);
    if (m.key !== undefined && m.key.length > 0) w.uint32(18).bytes(m.key);
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(26).bytes(m.rangeEnd);
    if (m.prevKv === true) w.uint32(32).bool(m.prevKv);
    if (m.noPut === true) w.uint32(40).bool(m.noPut);
    if (m.noDelete === true) w.uint32(48).bool(m.noDelete);
    return w;
  },
  encode(m: WatchedRangeInit): Uint8Array {
    return encodeMessage(m, WatchedRange.encodeTo);
  },
  decode(bytes: Uint8Array): WatchedRange {
    return WatchedRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): WatchedRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.WatchedRange');
    const m = WatchedRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = readUint64(r);
          break;
        case 18:
          m.key = r.bytes();
          break;
        case 26:
          m.rangeEnd = r.bytes();
          break;
        case 32:
          m.prevKv = r.bool();
          break;
        case 40:
          m.noPut = r.bool();
          break;
        case 48:
          m.noDelete = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.WatchedRange');
    return m;
  },
};

export interface FilterChange {
  base: number;
  version: number;
  added: WatchedRange[];
  removedNumbers: number[];
}

/** FilterChange as input to the encoder: omitted fields have their zero value. */
export interface FilterChangeInit {
  base?: number | undefined;
  version?: number | undefined;
  added?: readonly WatchedRangeInit[] | undefined;
  removedNumbers?: readonly number[] | undefined;
}

export const FilterChange: Codec<FilterChange, FilterChangeInit> = {
  name: 'hexkeep.remote.v1.FilterChange',
  fields: { base: 'number', version: 'number', added: [() => WatchedRange], removedNumbers: ['number'] },
  empty(): FilterChange {
    return { base: 0, version: 0, added: [], removedNumbers: [] };
  },
  encodeTo(m: FilterChangeInit, w: Writer): Writer {
    if (m.base !== undefined && m.base !== 0) writeNumber(w.uint32(8), m.base);
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(16), m.version);
    if (m.added !== undefined) for (const v of m.added) WatchedRange.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.removedNumbers !== undefined && m.removedNumbers.length > 0) {
      w.uint32(34).fork();
      for (const v of m.removedNumbers) writeNumber(w, v);
      w.ldelim();
    }
    return w;
  },
  encode(m: FilterChangeInit): Uint8Array {
    return encodeMessage(m, FilterChange.encodeTo);
  },
  decode(bytes: Uint8Array): FilterChange {
    return FilterChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): FilterChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.FilterChange');
    const m = FilterChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.base = readUint64(r);
          break;
        case 16:
          m.version = readUint64(r);
          break;
        case 26:
          m.added.push(WatchedRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.removedNumbers.push(readUint64(r));
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.removedNumbers.push(readUint64(r));
          break;
        }
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.FilterChange');
    return m;
  },
};

export interface FollowRanges {
  follow: Follow | undefined;
  change: FilterChange | undefined;
  isAtFollower: boolean;
  acceptsFollower: boolean;
}

/** FollowRanges as input to the encoder: omitted fields have their zero value. */
export interface FollowRangesInit {
  follow?: FollowInit | undefined;
  change?: FilterChangeInit | undefined;
  isAtFollower?: boolean | undefined;
  acceptsFollower?: boolean | undefined;
}

export const FollowRanges: Codec<FollowRanges, FollowRangesInit> = {
  name: 'hexkeep.remote.v1.FollowRanges',
  fields: { follow: () => Follow, change: () => FilterChange, isAtFollower: 'bool', acceptsFollower: 'bool' },
  empty(): FollowRanges {
    return { follow: undefined, change: undefined, isAtFollower: false, acceptsFollower: false };
  },
  encodeTo(m: FollowRangesInit, w: Writer): Writer {
    if (m.follow !== undefined) Follow.encodeTo(m.follow, w.uint32(10).fork()).ldelim();
    if (m.change !== undefined) FilterChange.encodeTo(m.change, w.uint32(18).fork()).ldelim();
    if (m.isAtFollower === true) w.uint32(24).bool(m.isAtFollower);
    if (m.acceptsFollower === true) w.uint32(32).bool(m.acceptsFollower);
    return w;
  },
  encode(m: FollowRangesInit): Uint8Array {
    return encodeMessage(m, FollowRanges.encodeTo);
  },
  decode(bytes: Uint8Array): FollowRanges {
    return FollowRanges.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): FollowRanges {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.FollowRanges');
    const m = FollowRanges.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.follow = Follow.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.change = FilterChange.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.isAtFollower = r.bool();
          break;
        case 32:
          m.acceptsFollower = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.FollowRanges');
    return m;
  },
};

export interface FollowedRanges {
  followed: Followed | undefined;
  filteredUpTo: number;
  version: number;
  toMemberId: bigint;
}

/** FollowedRanges as input to the encoder: omitted fields have their zero value. */
export interface FollowedRangesInit {
  followed?: FollowedInit | undefined;
  filteredUpTo?: number | undefined;
  version?: number | undefined;
  toMemberId?: bigint | undefined;
}

export const FollowedRanges: Codec<FollowedRanges, FollowedRangesInit> = {
  name: 'hexkeep.remote.v1.FollowedRanges',
  fields: { followed: () => Followed, filteredUpTo: 'number', version: 'number', toMemberId: 'bigint' },
  empty(): FollowedRanges {
    return { followed: undefined, filteredUpTo: 0, version: 0, toMemberId: 0n };
  },
  encodeTo(m: FollowedRangesInit, w: Writer): Writer {
    if (m.followed !== undefined) Followed.encodeTo(m.followed, w.uint32(10).fork()).ldelim();
    if (m.filteredUpTo !== undefined && m.filteredUpTo !== 0) writeNumber(w.uint32(16), m.filteredUpTo);
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(24), m.version);
    if (m.toMemberId !== undefined && m.toMemberId !== 0n) w.uint32(32).uint64(fromUnsigned(m.toMemberId));
    return w;
  },
  encode(m: FollowedRangesInit): Uint8Array {
    return encodeMessage(m, FollowedRanges.encodeTo);
  },
  decode(bytes: Uint8Array): FollowedRanges {
    return FollowedRanges.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): FollowedRanges {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.FollowedRanges');
    const m = FollowedRanges.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.followed = Followed.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.filteredUpTo = readUint64(r);
          break;
        case 24:
          m.version = readUint64(r);
          break;
        case 32:
          m.toMemberId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.FollowedRanges');
    return m;
  },
};

export interface Gets {
  known: number;
  requests: Uint8Array[];
}

/** Gets as input to the encoder: omitted fields have their zero value. */
export interface GetsInit {
  known?: number | undefined;
  requests?: readonly Uint8Array[] | undefined;
}

export const Gets: Codec<Gets, GetsInit> = {
  name: 'hexkeep.remote.v1.Gets',
  fields: { known: 'number', requests: ['bytes'] },
  empty(): Gets {
    return { known: 0, requests: [] };
  },
  encodeTo(m: GetsInit, w: Writer): Writer {
    if (m.known !== undefined && m.known !== 0) writeNumber(w.uint32(8), m.known);
    if (m.requests !== undefined) for (const v of m.requests) w.uint32(18).bytes(v);
    return w;
  },
  encode(m: GetsInit): Uint8Array {
    return encodeMessage(m, Gets.encodeTo);
  },
  decode(bytes: Uint8Array): Gets {
    return Gets.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Gets {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.Gets');
    const m = Gets.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.known = readUint64(r);
          break;
        case 18:
          m.requests.push(r.bytes());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.Gets');
    return m;
  },
};

export interface GetResults {
  revision: number;
  rulesRank: number;
  memberIds: bigint[];
  responses: Uint8Array[];
}

/** GetResults as input to the encoder: omitted fields have their zero value. */
export interface GetResultsInit {
  revision?: number | undefined;
  rulesRank?: number | undefined;
  memberIds?: readonly bigint[] | undefined;
  responses?: readonly Uint8Array[] | undefined;
}

export const GetResults: Codec<GetResults, GetResultsInit> = {
  name: 'hexkeep.remote.v1.GetResults',
  fields: { revision: 'number', rulesRank: 'number', memberIds: ['bigint'], responses: ['bytes'] },
  empty(): GetResults {
    return { revision: 0, rulesRank: 0, memberIds: [], responses: [] };
  },
  encodeTo(m: GetResultsInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.rulesRank !== undefined && m.rulesRank !== 0) writeNumber(w.uint32(16), m.rulesRank);
    if (m.memberIds !== undefined && m.memberIds.length > 0) {
      w.uint32(26).fork();
      for (const v of m.memberIds) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.responses !== undefined) for (const v of m.responses) w.uint32(34).bytes(v);
    return w;
  },
  encode(m: GetResultsInit): Uint8Array {
    return encodeMessage(m, GetResults.encodeTo);
  },
  decode(bytes: Uint8Array): GetResults {
    return GetResults.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): GetResults {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.GetResults');
    const m = GetResults.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 16:
          m.rulesRank = readUint64(r);
          break;
        case 24:
          m.memberIds.push(toUnsigned(r.uint64()));
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.memberIds.push(toUnsigned(r.uint64()));
          break;
        }
        case 34:
          m.responses.push(r.bytes());
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.GetResults');
    return m;
  },
};

export interface StandingQuery {
  tablesIndex: number;
  unconfirmed: boolean;
}

/** StandingQuery as input to the encoder: omitted fields have their zero value. */
export interface StandingQueryInit {
  tablesIndex?: number | undefined;
  unconfirmed?: boolean | undefined;
}

export const StandingQuery: Codec<StandingQuery, StandingQueryInit> = {
  name: 'hexkeep.remote.v1.StandingQuery',
  fields: { tablesIndex: 'number', unconfirmed: 'bool' },
  empty(): StandingQuery {
    return { tablesIndex: 0, unconfirmed: false };
  },
  encodeTo(m: StandingQueryInit, w: Writer): Writer {
    if (m.tablesIndex !== undefined && m.tablesIndex !== 0) writeNumber(w.uint32(8), m.tablesIndex);
    if (m.unconfirmed === true) w.uint32(16).bool(m.unconfirmed);
    return w;
  },
  encode(m: StandingQueryInit): Uint8Array {
    return encodeMessage(m, StandingQuery.encodeTo);
  },
  decode(bytes: Uint8Array): StandingQuery {
    return StandingQuery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandingQuery {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.StandingQuery');
    const m = StandingQuery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.tablesIndex = readUint64(r);
          break;
        case 16:
          m.unconfirmed = r.bool();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.StandingQuery');
    return m;
  },
};

export interface Standing {
  configuration: ConfState | undefined;
  leaderMemberId: bigint;
  term: number;
  appliedIndex: number;
  revision: number;
  keys: number;
  sizeBytes: number;
  busy: number;
  liveBytes: number;
  copiesBytes: number;
}

/** Standing as input to the encoder: omitted fields have their zero value. */
export interface StandingInit {
  configuration?: ConfStateInit | undefined;
  leaderMemberId?: bigint | undefined;
  term?: number | undefined;
  appliedIndex?: number | undefined;
  revision?: number | undefined;
  keys?: number | undefined;
  sizeBytes?: number | undefined;
  busy?: number | undefined;
  liveBytes?: number | undefined;
  copiesBytes?: number | undefined;
}

export const Standing: Codec<Standing, StandingInit> = {
  name: 'hexkeep.remote.v1.Standing',
  fields: { configuration: () => ConfState, leaderMemberId: 'bigint', term: 'number', appliedIndex: 'number', revision: 'number', keys: 'number', sizeBytes: 'number', busy: 'number', liveBytes: 'number', copiesBytes: 'number' },
  empty(): Standing {
    return { configuration: undefined, leaderMemberId: 0n, term: 0, appliedIndex: 0, revision: 0, keys: 0, sizeBytes: 0, busy: 0, liveBytes: 0, copiesBytes: 0 };
  },
  encodeTo(m: StandingInit, w: Writer): Writer {
    if (m.configuration !== undefined) ConfState.encodeTo(m.configuration, w.uint32(10).fork()).ldelim();
    if (m.leaderMemberId !== undefined && m.leaderMemberId !== 0n) w.uint32(16).uint64(fromUnsigned(m.leaderMemberId));
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(24), m.term);
    if (m.appliedIndex !== undefined && m.appliedIndex !== 0) writeNumber(w.uint32(32), m.appliedIndex);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(40), m.revision);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(48), m.keys);
    if (m.sizeBytes !== undefined && m.sizeBytes !== 0) writeNumber(w.uint32(56), m.sizeBytes);
    if (m.busy !== undefined && m.busy !== 0) w.uint32(64).uint32(m.busy);
    if (m.liveBytes !== undefined && m.liveBytes !== 0) writeNumber(w.uint32(72), m.liveBytes);
    if (m.copiesBytes !== undefined && m.copiesBytes !== 0) writeNumber(w.uint32(80), m.copiesBytes);
    return w;
  },
  encode(m: StandingInit): Uint8Array {
    return encodeMessage(m, Standing.encodeTo);
  },
  decode(bytes: Uint8Array): Standing {
    return Standing.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Standing {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.Standing');
    const m = Standing.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.configuration = ConfState.decodeFrom(r, r.uint32() + r.pos);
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
          m.busy = r.uint32();
          break;
        case 72:
          m.liveBytes = readUint64(r);
          break;
        case 80:
          m.copiesBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.Standing');
    return m;
  },
};

export interface LeaseKeys {
  exists: boolean;
  incarnation: number;
  partitions: number[];
  keys: Uint8Array[];
  version: number;
  owner: string;
  ownerRevision: number;
  isElsewhere: boolean;
}

/** LeaseKeys as input to the encoder: omitted fields have their zero value. */
export interface LeaseKeysInit {
  exists?: boolean | undefined;
  incarnation?: number | undefined;
  partitions?: readonly number[] | undefined;
  keys?: readonly Uint8Array[] | undefined;
  version?: number | undefined;
  owner?: string | undefined;
  ownerRevision?: number | undefined;
  isElsewhere?: boolean | undefined;
}

export const LeaseKeys: Codec<LeaseKeys, LeaseKeysInit> = {
  name: 'hexkeep.remote.v1.LeaseKeys',
  fields: { exists: 'bool', incarnation: 'number', partitions: ['number'], keys: ['bytes'], version: 'number', owner: 'string', ownerRevision: 'number', isElsewhere: 'bool' },
  empty(): LeaseKeys {
    return { exists: false, incarnation: 0, partitions: [], keys: [], version: 0, owner: '', ownerRevision: 0, isElsewhere: false };
  },
  encodeTo(m: LeaseKeysInit, w: Writer): Writer {
    if (m.exists === true) w.uint32(8).bool(m.exists);
    if (m.incarnation !== undefined && m.incarnation !== 0) writeNumber(w.uint32(16), m.incarnation);
    if (m.partitions !== undefined && m.partitions.length > 0) {
      w.uint32(26).fork();
      for (const v of m.partitions) w.uint32(v);
      w.ldelim();
    }
    if (m.keys !== undefined) for (const v of m.keys) w.uint32(34).bytes(v);
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(40), m.version);
    if (m.owner !== undefined && m.owner.length > 0) w.uint32(50).string(m.owner);
    if (m.ownerRevision !== undefined && m.ownerRevision !== 0) writeNumber(w.uint32(56), m.ownerRevision);
    if (m.isElsewhere === true) w.uint32(64).bool(m.isElsewhere);
    return w;
  },
  encode(m: LeaseKeysInit): Uint8Array {
    return encodeMessage(m, LeaseKeys.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseKeys {
    return LeaseKeys.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseKeys {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.LeaseKeys');
    const m = LeaseKeys.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.exists = r.bool();
          break;
        case 16:
          m.incarnation = readUint64(r);
          break;
        case 24:
          m.partitions.push(r.uint32());
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.partitions.push(r.uint32());
          break;
        }
        case 34:
          m.keys.push(r.bytes());
          break;
        case 40:
          m.version = readUint64(r);
          break;
        case 50:
          m.owner = r.string();
          break;
        case 56:
          m.ownerRevision = readUint64(r);
          break;
        case 64:
          m.isElsewhere = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.LeaseKeys');
    return m;
  },
};

export interface PrefixUsageQuery {
  prefix: Uint8Array;
  isLinearizable: boolean;
  listsLeases: boolean;
}

/** PrefixUsageQuery as input to the encoder: omitted fields have their zero value. */
export interface PrefixUsageQueryInit {
  prefix?: Uint8Array | undefined;
  isLinearizable?: boolean | undefined;
  listsLeases?: boolean | undefined;
}

export const PrefixUsageQuery: Codec<PrefixUsageQuery, PrefixUsageQueryInit> = {
  name: 'hexkeep.remote.v1.PrefixUsageQuery',
  fields: { prefix: 'bytes', isLinearizable: 'bool', listsLeases: 'bool' },
  empty(): PrefixUsageQuery {
    return { prefix: EMPTY, isLinearizable: false, listsLeases: false };
  },
  encodeTo(m: PrefixUsageQueryInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.isLinearizable === true) w.uint32(16).bool(m.isLinearizable);
    if (m.listsLeases === true) w.uint32(24).bool(m.listsLeases);
    return w;
  },
  encode(m: PrefixUsageQueryInit): Uint8Array {
    return encodeMessage(m, PrefixUsageQuery.encodeTo);
  },
  decode(bytes: Uint8Array): PrefixUsageQuery {
    return PrefixUsageQuery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PrefixUsageQuery {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.PrefixUsageQuery');
    const m = PrefixUsageQuery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.isLinearizable = r.bool();
          break;
        case 24:
          m.listsLeases = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.PrefixUsageQuery');
    return m;
  },
};

export interface PrefixUsage {
  keys: number;
  sizeBytes: number;
  leaseCount: number;
  historyBytes: number;
  leaseIds: Uint8Array;
  member: HistorySpace | undefined;
}

/** PrefixUsage as input to the encoder: omitted fields have their zero value. */
export interface PrefixUsageInit {
  keys?: number | undefined;
  sizeBytes?: number | undefined;
  leaseCount?: number | undefined;
  historyBytes?: number | undefined;
  leaseIds?: Uint8Array | undefined;
  member?: HistorySpaceInit | undefined;
}

export const PrefixUsage: Codec<PrefixUsage, PrefixUsageInit> = {
  name: 'hexkeep.remote.v1.PrefixUsage',
  fields: { keys: 'number', sizeBytes: 'number', leaseCount: 'number', historyBytes: 'number', leaseIds: 'bytes', member: () => HistorySpace },
  empty(): PrefixUsage {
    return { keys: 0, sizeBytes: 0, leaseCount: 0, historyBytes: 0, leaseIds: EMPTY, member: undefined };
  },
  encodeTo(m: PrefixUsageInit, w: Writer): Writer {
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(8), m.keys);
    if (m.sizeBytes !== undefined && m.sizeBytes !== 0) writeNumber(w.uint32(16), m.sizeBytes);
    if (m.leaseCount !== undefined && m.leaseCount !== 0) writeNumber(w.uint32(24), m.leaseCount);
    if (m.historyBytes !== undefined && m.historyBytes !== 0) writeNumber(w.uint32(32), m.historyBytes);
    if (m.leaseIds !== undefined && m.leaseIds.length > 0) w.uint32(42).bytes(m.leaseIds);
    if (m.member !== undefined) HistorySpace.encodeTo(m.member, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: PrefixUsageInit): Uint8Array {
    return encodeMessage(m, PrefixUsage.encodeTo);
  },
  decode(bytes: Uint8Array): PrefixUsage {
    return PrefixUsage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PrefixUsage {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.PrefixUsage');
    const m = PrefixUsage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.keys = readUint64(r);
          break;
        case 16:
          m.sizeBytes = readUint64(r);
          break;
        case 24:
          m.leaseCount = readUint64(r);
          break;
        case 32:
          m.historyBytes = readUint64(r);
          break;
        case 42:
          m.leaseIds = r.bytes();
          break;
        case 50:
          m.member = HistorySpace.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.PrefixUsage');
    return m;
  },
};

export interface HistorySpace {
  usedBytes: number;
  freeBytes: number;
}

/** HistorySpace as input to the encoder: omitted fields have their zero value. */
export interface HistorySpaceInit {
  usedBytes?: number | undefined;
  freeBytes?: number | undefined;
}

export const HistorySpace: Codec<HistorySpace, HistorySpaceInit> = {
  name: 'hexkeep.remote.v1.HistorySpace',
  fields: { usedBytes: 'number', freeBytes: 'number' },
  empty(): HistorySpace {
    return { usedBytes: 0, freeBytes: 0 };
  },
  encodeTo(m: HistorySpaceInit, w: Writer): Writer {
    if (m.usedBytes !== undefined && m.usedBytes !== 0) writeNumber(w.uint32(8), m.usedBytes);
    if (m.freeBytes !== undefined && m.freeBytes !== 0) writeNumber(w.uint32(16), m.freeBytes);
    return w;
  },
  encode(m: HistorySpaceInit): Uint8Array {
    return encodeMessage(m, HistorySpace.encodeTo);
  },
  decode(bytes: Uint8Array): HistorySpace {
    return HistorySpace.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): HistorySpace {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.HistorySpace');
    const m = HistorySpace.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.usedBytes = readUint64(r);
          break;
        case 16:
          m.freeBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.HistorySpace');
    return m;
  },
};

export interface ValueSizesQuery {
  keys: Uint8Array[];
}

/** ValueSizesQuery as input to the encoder: omitted fields have their zero value. */
export interface ValueSizesQueryInit {
  keys?: readonly Uint8Array[] | undefined;
}

export const ValueSizesQuery: Codec<ValueSizesQuery, ValueSizesQueryInit> = {
  name: 'hexkeep.remote.v1.ValueSizesQuery',
  fields: { keys: ['bytes'] },
  empty(): ValueSizesQuery {
    return { keys: [] };
  },
  encodeTo(m: ValueSizesQueryInit, w: Writer): Writer {
    if (m.keys !== undefined) for (const v of m.keys) w.uint32(10).bytes(v);
    return w;
  },
  encode(m: ValueSizesQueryInit): Uint8Array {
    return encodeMessage(m, ValueSizesQuery.encodeTo);
  },
  decode(bytes: Uint8Array): ValueSizesQuery {
    return ValueSizesQuery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ValueSizesQuery {
    if (end > r.len) throw new RangeError('truncated hexkeep.remote.v1.ValueSizesQuery');
    const m = ValueSizesQuery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.keys.push(r.bytes());
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.remote.v1.ValueSizesQuery');
    return m;
  },
};
