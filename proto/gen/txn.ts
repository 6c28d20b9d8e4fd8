// Generated from proto/txn.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromSigned, Reader, readInt64, readUint64, skipField, toSigned, type Writer, writeNumber } from '../wire.js';
import { DecidedAnswer, WriteId, type DecidedAnswerInit, type WriteIdInit } from './answers.js';
import { RangeRequest, type RangeRequestInit } from './rpc.js';
import { KeyValue, type KeyValueInit } from './kv.js';
import { RoutingStamp, RoutingTable, type RoutingStampInit, type RoutingTableInit } from './routing.js';

export const TxnState = {
  ACTIVE: 0,
  COMMITTED: 1,
  ABORTED: 2,
} as const;
export type TxnState = (typeof TxnState)[keyof typeof TxnState];

export interface TxnName {
  term: number;
  number: number;
}

/** TxnName as input to the encoder: omitted fields have their zero value. */
export interface TxnNameInit {
  term?: number | undefined;
  number?: number | undefined;
}

export const TxnName: Codec<TxnName, TxnNameInit> = {
  name: 'hexkeep.txn.v1.TxnName',
  fields: { term: 'number', number: 'number' },
  empty(): TxnName {
    return { term: 0, number: 0 };
  },
  encodeTo(m: TxnNameInit, w: Writer): Writer {
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(16), m.term);
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(24), m.number);
    return w;
  },
  encode(m: TxnNameInit): Uint8Array {
    return encodeMessage(m, TxnName.encodeTo);
  },
  decode(bytes: Uint8Array): TxnName {
    return TxnName.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnName {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnName');
    const m = TxnName.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 16:
          m.term = readUint64(r);
          break;
        case 24:
          m.number = readUint64(r);
          break;
        default:
          skipField(r, tag, [2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnName');
    return m;
  },
};

export interface TxnChange {
  key: Uint8Array;
  value: Uint8Array;
  lease: bigint;
  deleted: boolean;
  sub: number;
  earlier: number;
  went: boolean;
  came: TxnCame | undefined;
  rangeEnd: Uint8Array;
}

/** TxnChange as input to the encoder: omitted fields have their zero value. */
export interface TxnChangeInit {
  key?: Uint8Array | undefined;
  value?: Uint8Array | undefined;
  lease?: bigint | undefined;
  deleted?: boolean | undefined;
  sub?: number | undefined;
  earlier?: number | undefined;
  went?: boolean | undefined;
  came?: TxnCameInit | undefined;
  rangeEnd?: Uint8Array | undefined;
}

export const TxnChange: Codec<TxnChange, TxnChangeInit> = {
  name: 'hexkeep.txn.v1.TxnChange',
  fields: { key: 'bytes', value: 'bytes', lease: 'bigint', deleted: 'bool', sub: 'number', earlier: 'number', went: 'bool', came: () => TxnCame, rangeEnd: 'bytes' },
  empty(): TxnChange {
    return { key: EMPTY, value: EMPTY, lease: 0n, deleted: false, sub: 0, earlier: 0, went: false, came: undefined, rangeEnd: EMPTY };
  },
  encodeTo(m: TxnChangeInit, w: Writer): Writer {
    if (m.key !== undefined && m.key.length > 0) w.uint32(10).bytes(m.key);
    if (m.value !== undefined && m.value.length > 0) w.uint32(18).bytes(m.value);
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(24).int64(fromSigned(m.lease));
    if (m.deleted === true) w.uint32(32).bool(m.deleted);
    if (m.sub !== undefined && m.sub !== 0) w.uint32(40).uint32(m.sub);
    if (m.earlier !== undefined && m.earlier !== 0) w.uint32(48).uint32(m.earlier);
    if (m.went === true) w.uint32(56).bool(m.went);
    if (m.came !== undefined) TxnCame.encodeTo(m.came, w.uint32(66).fork()).ldelim();
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(74).bytes(m.rangeEnd);
    return w;
  },
  encode(m: TxnChangeInit): Uint8Array {
    return encodeMessage(m, TxnChange.encodeTo);
  },
  decode(bytes: Uint8Array): TxnChange {
    return TxnChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnChange');
    const m = TxnChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.key = r.bytes();
          break;
        case 18:
          m.value = r.bytes();
          break;
        case 24:
          m.lease = toSigned(r.int64());
          break;
        case 32:
          m.deleted = r.bool();
          break;
        case 40:
          m.sub = r.uint32();
          break;
        case 48:
          m.earlier = r.uint32();
          break;
        case 56:
          m.went = r.bool();
          break;
        case 66:
          m.came = TxnCame.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.rangeEnd = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnChange');
    return m;
  },
};

export interface TxnCame {
  createRevision: number;
  modRevision: number;
  version: number;
  isLoose: boolean;
}

/** TxnCame as input to the encoder: omitted fields have their zero value. */
export interface TxnCameInit {
  createRevision?: number | undefined;
  modRevision?: number | undefined;
  version?: number | undefined;
  isLoose?: boolean | undefined;
}

export const TxnCame: Codec<TxnCame, TxnCameInit> = {
  name: 'hexkeep.txn.v1.TxnCame',
  fields: { createRevision: 'number', modRevision: 'number', version: 'number', isLoose: 'bool' },
  empty(): TxnCame {
    return { createRevision: 0, modRevision: 0, version: 0, isLoose: false };
  },
  encodeTo(m: TxnCameInit, w: Writer): Writer {
    if (m.createRevision !== undefined && m.createRevision !== 0) writeNumber(w.uint32(8), m.createRevision);
    if (m.modRevision !== undefined && m.modRevision !== 0) writeNumber(w.uint32(16), m.modRevision);
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(24), m.version);
    if (m.isLoose === true) w.uint32(32).bool(m.isLoose);
    return w;
  },
  encode(m: TxnCameInit): Uint8Array {
    return encodeMessage(m, TxnCame.encodeTo);
  },
  decode(bytes: Uint8Array): TxnCame {
    return TxnCame.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnCame {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnCame');
    const m = TxnCame.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.createRevision = readUint64(r);
          break;
        case 16:
          m.modRevision = readUint64(r);
          break;
        case 24:
          m.version = readUint64(r);
          break;
        case 32:
          m.isLoose = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnCame');
    return m;
  },
};

export interface TxnPart {
  group: number;
  changes: TxnChange[];
  selection?: TxnSelection | undefined;
}

/** TxnPart as input to the encoder: omitted fields have their zero value. */
export interface TxnPartInit {
  group?: number | undefined;
  changes?: readonly TxnChangeInit[] | undefined;
  selection?: TxnSelectionInit | undefined;
}

export const TxnPart: Codec<TxnPart, TxnPartInit> = {
  name: 'hexkeep.txn.v1.TxnPart',
  fields: { group: 'number', changes: [() => TxnChange], selection: () => TxnSelection },
  empty(): TxnPart {
    return { group: 0, changes: [], selection: undefined };
  },
  encodeTo(m: TxnPartInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.changes !== undefined) for (const v of m.changes) TxnChange.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.selection !== undefined) TxnSelection.encodeTo(m.selection, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: TxnPartInit): Uint8Array {
    return encodeMessage(m, TxnPart.encodeTo);
  },
  decode(bytes: Uint8Array): TxnPart {
    return TxnPart.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnPart {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnPart');
    const m = TxnPart.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 18:
          m.changes.push(TxnChange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.selection = TxnSelection.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnPart');
    return m;
  },
};

export interface TxnContents {
  changes: TxnChange[];
  records: DecidedAnswer[];
}

/** TxnContents as input to the encoder: omitted fields have their zero value. */
export interface TxnContentsInit {
  changes?: readonly TxnChangeInit[] | undefined;
  records?: readonly DecidedAnswerInit[] | undefined;
}

export const TxnContents: Codec<TxnContents, TxnContentsInit> = {
  name: 'hexkeep.txn.v1.TxnContents',
  fields: { changes: [() => TxnChange], records: [() => DecidedAnswer] },
  empty(): TxnContents {
    return { changes: [], records: [] };
  },
  encodeTo(m: TxnContentsInit, w: Writer): Writer {
    if (m.changes !== undefined) for (const v of m.changes) TxnChange.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.records !== undefined) for (const v of m.records) DecidedAnswer.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: TxnContentsInit): Uint8Array {
    return encodeMessage(m, TxnContents.encodeTo);
  },
  decode(bytes: Uint8Array): TxnContents {
    return TxnContents.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnContents {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnContents');
    const m = TxnContents.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.changes.push(TxnChange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.records.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnContents');
    return m;
  },
};

export interface TxnStaged {
  name: TxnName | undefined;
  contents: Uint8Array;
  isFinal: boolean;
}

/** TxnStaged as input to the encoder: omitted fields have their zero value. */
export interface TxnStagedInit {
  name?: TxnNameInit | undefined;
  contents?: Uint8Array | undefined;
  isFinal?: boolean | undefined;
}

export const TxnStaged: Codec<TxnStaged, TxnStagedInit> = {
  name: 'hexkeep.txn.v1.TxnStaged',
  fields: { name: () => TxnName, contents: 'bytes', isFinal: 'bool' },
  empty(): TxnStaged {
    return { name: undefined, contents: EMPTY, isFinal: false };
  },
  encodeTo(m: TxnStagedInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.contents !== undefined && m.contents.length > 0) w.uint32(18).bytes(m.contents);
    if (m.isFinal === true) w.uint32(24).bool(m.isFinal);
    return w;
  },
  encode(m: TxnStagedInit): Uint8Array {
    return encodeMessage(m, TxnStaged.encodeTo);
  },
  decode(bytes: Uint8Array): TxnStaged {
    return TxnStaged.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnStaged {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnStaged');
    const m = TxnStaged.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.contents = r.bytes();
          break;
        case 24:
          m.isFinal = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnStaged');
    return m;
  },
};

export interface TxnSelection {
  isFinal: boolean;
  candidates: number[];
}

/** TxnSelection as input to the encoder: omitted fields have their zero value. */
export interface TxnSelectionInit {
  isFinal?: boolean | undefined;
  candidates?: readonly number[] | undefined;
}

export const TxnSelection: Codec<TxnSelection, TxnSelectionInit> = {
  name: 'hexkeep.txn.v1.TxnSelection',
  fields: { isFinal: 'bool', candidates: ['number'] },
  empty(): TxnSelection {
    return { isFinal: false, candidates: [] };
  },
  encodeTo(m: TxnSelectionInit, w: Writer): Writer {
    if (m.isFinal === true) w.uint32(8).bool(m.isFinal);
    if (m.candidates !== undefined && m.candidates.length > 0) {
      w.uint32(18).fork();
      for (const v of m.candidates) w.uint32(v);
      w.ldelim();
    }
    return w;
  },
  encode(m: TxnSelectionInit): Uint8Array {
    return encodeMessage(m, TxnSelection.encodeTo);
  },
  decode(bytes: Uint8Array): TxnSelection {
    return TxnSelection.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnSelection {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnSelection');
    const m = TxnSelection.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.isFinal = r.bool();
          break;
        case 16:
          m.candidates.push(r.uint32());
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.candidates.push(r.uint32());
          break;
        }
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnSelection');
    return m;
  },
};

export interface TxnExecute {
  request: Uint8Array;
  groups: number[];
  waitMs: number;
  leases: Uint8Array;
  once: WriteId | undefined;
  routingRank: number;
  fence: number;
}

/** TxnExecute as input to the encoder: omitted fields have their zero value. */
export interface TxnExecuteInit {
  request?: Uint8Array | undefined;
  groups?: readonly number[] | undefined;
  waitMs?: number | undefined;
  leases?: Uint8Array | undefined;
  once?: WriteIdInit | undefined;
  routingRank?: number | undefined;
  fence?: number | undefined;
}

export const TxnExecute: Codec<TxnExecute, TxnExecuteInit> = {
  name: 'hexkeep.txn.v1.TxnExecute',
  fields: { request: 'bytes', groups: ['number'], waitMs: 'number', leases: 'bytes', once: () => WriteId, routingRank: 'number', fence: 'number' },
  empty(): TxnExecute {
    return { request: EMPTY, groups: [], waitMs: 0, leases: EMPTY, once: undefined, routingRank: 0, fence: 0 };
  },
  encodeTo(m: TxnExecuteInit, w: Writer): Writer {
    if (m.request !== undefined && m.request.length > 0) w.uint32(10).bytes(m.request);
    if (m.groups !== undefined && m.groups.length > 0) {
      w.uint32(18).fork();
      for (const v of m.groups) w.uint32(v);
      w.ldelim();
    }
    if (m.waitMs !== undefined && m.waitMs !== 0) writeNumber(w.uint32(24), m.waitMs);
    if (m.leases !== undefined && m.leases.length > 0) w.uint32(34).bytes(m.leases);
    if (m.once !== undefined) WriteId.encodeTo(m.once, w.uint32(42).fork()).ldelim();
    if (m.routingRank !== undefined && m.routingRank !== 0) writeNumber(w.uint32(48), m.routingRank);
    if (m.fence !== undefined && m.fence !== 0) writeNumber(w.uint32(56), m.fence);
    return w;
  },
  encode(m: TxnExecuteInit): Uint8Array {
    return encodeMessage(m, TxnExecute.encodeTo);
  },
  decode(bytes: Uint8Array): TxnExecute {
    return TxnExecute.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnExecute {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnExecute');
    const m = TxnExecute.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.request = r.bytes();
          break;
        case 16:
          m.groups.push(r.uint32());
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.groups.push(r.uint32());
          break;
        }
        case 24:
          m.waitMs = readUint64(r);
          break;
        case 34:
          m.leases = r.bytes();
          break;
        case 42:
          m.once = WriteId.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 48:
          m.routingRank = readUint64(r);
          break;
        case 56:
          m.fence = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnExecute');
    return m;
  },
};

export interface TxnAnswer {
  response: Uint8Array;
  revision: number;
}

/** TxnAnswer as input to the encoder: omitted fields have their zero value. */
export interface TxnAnswerInit {
  response?: Uint8Array | undefined;
  revision?: number | undefined;
}

export const TxnAnswer: Codec<TxnAnswer, TxnAnswerInit> = {
  name: 'hexkeep.txn.v1.TxnAnswer',
  fields: { response: 'bytes', revision: 'number' },
  empty(): TxnAnswer {
    return { response: EMPTY, revision: 0 };
  },
  encodeTo(m: TxnAnswerInit, w: Writer): Writer {
    if (m.response !== undefined && m.response.length > 0) w.uint32(10).bytes(m.response);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    return w;
  },
  encode(m: TxnAnswerInit): Uint8Array {
    return encodeMessage(m, TxnAnswer.encodeTo);
  },
  decode(bytes: Uint8Array): TxnAnswer {
    return TxnAnswer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnAnswer {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnAnswer');
    const m = TxnAnswer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.response = r.bytes();
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnAnswer');
    return m;
  },
};

export interface TxnPrepare {
  name: TxnName | undefined;
  waitMs: number;
  candidates: Uint8Array;
  read: Uint8Array;
}

/** TxnPrepare as input to the encoder: omitted fields have their zero value. */
export interface TxnPrepareInit {
  name?: TxnNameInit | undefined;
  waitMs?: number | undefined;
  candidates?: Uint8Array | undefined;
  read?: Uint8Array | undefined;
}

export const TxnPrepare: Codec<TxnPrepare, TxnPrepareInit> = {
  name: 'hexkeep.txn.v1.TxnPrepare',
  fields: { name: () => TxnName, waitMs: 'number', candidates: 'bytes', read: 'bytes' },
  empty(): TxnPrepare {
    return { name: undefined, waitMs: 0, candidates: EMPTY, read: EMPTY };
  },
  encodeTo(m: TxnPrepareInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.waitMs !== undefined && m.waitMs !== 0) writeNumber(w.uint32(16), m.waitMs);
    if (m.candidates !== undefined && m.candidates.length > 0) w.uint32(26).bytes(m.candidates);
    if (m.read !== undefined && m.read.length > 0) w.uint32(34).bytes(m.read);
    return w;
  },
  encode(m: TxnPrepareInit): Uint8Array {
    return encodeMessage(m, TxnPrepare.encodeTo);
  },
  decode(bytes: Uint8Array): TxnPrepare {
    return TxnPrepare.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnPrepare {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnPrepare');
    const m = TxnPrepare.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.waitMs = readUint64(r);
          break;
        case 26:
          m.candidates = r.bytes();
          break;
        case 34:
          m.read = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnPrepare');
    return m;
  },
};

export interface TxnPrepared {
  name: TxnName | undefined;
  index: number;
  frozen: Uint8Array;
}

/** TxnPrepared as input to the encoder: omitted fields have their zero value. */
export interface TxnPreparedInit {
  name?: TxnNameInit | undefined;
  index?: number | undefined;
  frozen?: Uint8Array | undefined;
}

export const TxnPrepared: Codec<TxnPrepared, TxnPreparedInit> = {
  name: 'hexkeep.txn.v1.TxnPrepared',
  fields: { name: () => TxnName, index: 'number', frozen: 'bytes' },
  empty(): TxnPrepared {
    return { name: undefined, index: 0, frozen: EMPTY };
  },
  encodeTo(m: TxnPreparedInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(16), m.index);
    if (m.frozen !== undefined && m.frozen.length > 0) w.uint32(26).bytes(m.frozen);
    return w;
  },
  encode(m: TxnPreparedInit): Uint8Array {
    return encodeMessage(m, TxnPrepared.encodeTo);
  },
  decode(bytes: Uint8Array): TxnPrepared {
    return TxnPrepared.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnPrepared {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnPrepared');
    const m = TxnPrepared.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.index = readUint64(r);
          break;
        case 26:
          m.frozen = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnPrepared');
    return m;
  },
};

export interface TxnRead {
  name: TxnName | undefined;
  keys: Uint8Array[];
  leases: bigint[];
  range: RangeRequest | undefined;
  at: number;
  writes: WriteId[];
  withoutValues: number;
  bytesMax: number;
}

/** TxnRead as input to the encoder: omitted fields have their zero value. */
export interface TxnReadInit {
  name?: TxnNameInit | undefined;
  keys?: readonly Uint8Array[] | undefined;
  leases?: readonly bigint[] | undefined;
  range?: RangeRequestInit | undefined;
  at?: number | undefined;
  writes?: readonly WriteIdInit[] | undefined;
  withoutValues?: number | undefined;
  bytesMax?: number | undefined;
}

export const TxnRead: Codec<TxnRead, TxnReadInit> = {
  name: 'hexkeep.txn.v1.TxnRead',
  fields: { name: () => TxnName, keys: ['bytes'], leases: ['bigint'], range: () => RangeRequest, at: 'number', writes: [() => WriteId], withoutValues: 'number', bytesMax: 'number' },
  empty(): TxnRead {
    return { name: undefined, keys: [], leases: [], range: undefined, at: 0, writes: [], withoutValues: 0, bytesMax: 0 };
  },
  encodeTo(m: TxnReadInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.keys !== undefined) for (const v of m.keys) w.uint32(18).bytes(v);
    if (m.leases !== undefined && m.leases.length > 0) {
      w.uint32(26).fork();
      for (const v of m.leases) w.int64(fromSigned(v));
      w.ldelim();
    }
    if (m.range !== undefined) RangeRequest.encodeTo(m.range, w.uint32(34).fork()).ldelim();
    if (m.at !== undefined && m.at !== 0) writeNumber(w.uint32(40), m.at);
    if (m.writes !== undefined) for (const v of m.writes) WriteId.encodeTo(v, w.uint32(50).fork()).ldelim();
    if (m.withoutValues !== undefined && m.withoutValues !== 0) w.uint32(56).uint32(m.withoutValues);
    if (m.bytesMax !== undefined && m.bytesMax !== 0) writeNumber(w.uint32(64), m.bytesMax);
    return w;
  },
  encode(m: TxnReadInit): Uint8Array {
    return encodeMessage(m, TxnRead.encodeTo);
  },
  decode(bytes: Uint8Array): TxnRead {
    return TxnRead.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnRead {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnRead');
    const m = TxnRead.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.keys.push(r.bytes());
          break;
        case 24:
          m.leases.push(toSigned(r.int64()));
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.leases.push(toSigned(r.int64()));
          break;
        }
        case 34:
          m.range = RangeRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 40:
          m.at = readUint64(r);
          break;
        case 50:
          m.writes.push(WriteId.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 56:
          m.withoutValues = r.uint32();
          break;
        case 64:
          m.bytesMax = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnRead');
    return m;
  },
};

export interface TxnFrozen {
  kvs: KeyValue[];
  leases: bigint[];
  revision: number;
  compactRevision: number;
  answers: DecidedAnswer[];
  count: number;
  unread: number;
}

/** TxnFrozen as input to the encoder: omitted fields have their zero value. */
export interface TxnFrozenInit {
  kvs?: readonly KeyValueInit[] | undefined;
  leases?: readonly bigint[] | undefined;
  revision?: number | undefined;
  compactRevision?: number | undefined;
  answers?: readonly DecidedAnswerInit[] | undefined;
  count?: number | undefined;
  unread?: number | undefined;
}

export const TxnFrozen: Codec<TxnFrozen, TxnFrozenInit> = {
  name: 'hexkeep.txn.v1.TxnFrozen',
  fields: { kvs: [() => KeyValue], leases: ['bigint'], revision: 'number', compactRevision: 'number', answers: [() => DecidedAnswer], count: 'number', unread: 'number' },
  empty(): TxnFrozen {
    return { kvs: [], leases: [], revision: 0, compactRevision: 0, answers: [], count: 0, unread: 0 };
  },
  encodeTo(m: TxnFrozenInit, w: Writer): Writer {
    if (m.kvs !== undefined) for (const v of m.kvs) KeyValue.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.leases !== undefined && m.leases.length > 0) {
      w.uint32(18).fork();
      for (const v of m.leases) w.int64(fromSigned(v));
      w.ldelim();
    }
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(32), m.compactRevision);
    if (m.answers !== undefined) for (const v of m.answers) DecidedAnswer.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.count !== undefined && m.count !== 0) writeNumber(w.uint32(48), m.count);
    if (m.unread !== undefined && m.unread !== 0) w.uint32(56).uint32(m.unread);
    return w;
  },
  encode(m: TxnFrozenInit): Uint8Array {
    return encodeMessage(m, TxnFrozen.encodeTo);
  },
  decode(bytes: Uint8Array): TxnFrozen {
    return TxnFrozen.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnFrozen {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnFrozen');
    const m = TxnFrozen.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.kvs.push(KeyValue.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 16:
          m.leases.push(toSigned(r.int64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.leases.push(toSigned(r.int64()));
          break;
        }
        case 24:
          m.revision = readUint64(r);
          break;
        case 32:
          m.compactRevision = readInt64(r);
          break;
        case 42:
          m.answers.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 48:
          m.count = readUint64(r);
          break;
        case 56:
          m.unread = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnFrozen');
    return m;
  },
};

export interface TxnQuery {
  name: TxnName | undefined;
  group: number;
}

/** TxnQuery as input to the encoder: omitted fields have their zero value. */
export interface TxnQueryInit {
  name?: TxnNameInit | undefined;
  group?: number | undefined;
}

export const TxnQuery: Codec<TxnQuery, TxnQueryInit> = {
  name: 'hexkeep.txn.v1.TxnQuery',
  fields: { name: () => TxnName, group: 'number' },
  empty(): TxnQuery {
    return { name: undefined, group: 0 };
  },
  encodeTo(m: TxnQueryInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.group !== undefined && m.group !== 0) w.uint32(16).uint32(m.group);
    return w;
  },
  encode(m: TxnQueryInit): Uint8Array {
    return encodeMessage(m, TxnQuery.encodeTo);
  },
  decode(bytes: Uint8Array): TxnQuery {
    return TxnQuery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnQuery {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnQuery');
    const m = TxnQuery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.group = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnQuery');
    return m;
  },
};

export interface TxnOutcome {
  name: TxnName | undefined;
  state: TxnState;
  revision: number;
  changes: TxnChange[];
  leases: Uint8Array;
  route: RoutingTable | undefined;
  copied: DecidedAnswer[];
  selection: TxnSelection | undefined;
  hasLeaseRevisions: boolean;
}

/** TxnOutcome as input to the encoder: omitted fields have their zero value. */
export interface TxnOutcomeInit {
  name?: TxnNameInit | undefined;
  state?: TxnState | undefined;
  revision?: number | undefined;
  changes?: readonly TxnChangeInit[] | undefined;
  leases?: Uint8Array | undefined;
  route?: RoutingTableInit | undefined;
  copied?: readonly DecidedAnswerInit[] | undefined;
  selection?: TxnSelectionInit | undefined;
  hasLeaseRevisions?: boolean | undefined;
}

export const TxnOutcome: Codec<TxnOutcome, TxnOutcomeInit> = {
  name: 'hexkeep.txn.v1.TxnOutcome',
  fields: { name: () => TxnName, state: TxnState, revision: 'number', changes: [() => TxnChange], leases: 'bytes', route: () => RoutingTable, copied: [() => DecidedAnswer], selection: () => TxnSelection, hasLeaseRevisions: 'bool' },
  empty(): TxnOutcome {
    return { name: undefined, state: 0, revision: 0, changes: [], leases: EMPTY, route: undefined, copied: [], selection: undefined, hasLeaseRevisions: false };
  },
  encodeTo(m: TxnOutcomeInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.state !== undefined && m.state !== 0) w.uint32(16).int32(m.state);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.changes !== undefined) for (const v of m.changes) TxnChange.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.leases !== undefined && m.leases.length > 0) w.uint32(42).bytes(m.leases);
    if (m.route !== undefined) RoutingTable.encodeTo(m.route, w.uint32(50).fork()).ldelim();
    if (m.copied !== undefined) for (const v of m.copied) DecidedAnswer.encodeTo(v, w.uint32(58).fork()).ldelim();
    if (m.selection !== undefined) TxnSelection.encodeTo(m.selection, w.uint32(82).fork()).ldelim();
    if (m.hasLeaseRevisions === true) w.uint32(88).bool(m.hasLeaseRevisions);
    return w;
  },
  encode(m: TxnOutcomeInit): Uint8Array {
    return encodeMessage(m, TxnOutcome.encodeTo);
  },
  decode(bytes: Uint8Array): TxnOutcome {
    return TxnOutcome.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnOutcome {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnOutcome');
    const m = TxnOutcome.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.state = r.int32() as TxnState;
          break;
        case 24:
          m.revision = readUint64(r);
          break;
        case 34:
          m.changes.push(TxnChange.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.leases = r.bytes();
          break;
        case 50:
          m.route = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 58:
          m.copied.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 82:
          m.selection = TxnSelection.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 88:
          m.hasLeaseRevisions = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,10,11]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnOutcome');
    return m;
  },
};

export interface TxnDecision {
  name: TxnName | undefined;
  revision: number;
  parts: TxnPart[];
  leases: Uint8Array;
  answers: DecidedAnswer[];
  route: RoutingTable | undefined;
  copied: DecidedAnswer[];
  plannedOn: RoutingStamp | undefined;
  fenceBelow: number;
  hasLeaseRevisions: boolean;
}

/** TxnDecision as input to the encoder: omitted fields have their zero value. */
export interface TxnDecisionInit {
  name?: TxnNameInit | undefined;
  revision?: number | undefined;
  parts?: readonly TxnPartInit[] | undefined;
  leases?: Uint8Array | undefined;
  answers?: readonly DecidedAnswerInit[] | undefined;
  route?: RoutingTableInit | undefined;
  copied?: readonly DecidedAnswerInit[] | undefined;
  plannedOn?: RoutingStampInit | undefined;
  fenceBelow?: number | undefined;
  hasLeaseRevisions?: boolean | undefined;
}

export const TxnDecision: Codec<TxnDecision, TxnDecisionInit> = {
  name: 'hexkeep.txn.v1.TxnDecision',
  fields: { name: () => TxnName, revision: 'number', parts: [() => TxnPart], leases: 'bytes', answers: [() => DecidedAnswer], route: () => RoutingTable, copied: [() => DecidedAnswer], plannedOn: () => RoutingStamp, fenceBelow: 'number', hasLeaseRevisions: 'bool' },
  empty(): TxnDecision {
    return { name: undefined, revision: 0, parts: [], leases: EMPTY, answers: [], route: undefined, copied: [], plannedOn: undefined, fenceBelow: 0, hasLeaseRevisions: false };
  },
  encodeTo(m: TxnDecisionInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.parts !== undefined) for (const v of m.parts) TxnPart.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.leases !== undefined && m.leases.length > 0) w.uint32(34).bytes(m.leases);
    if (m.answers !== undefined) for (const v of m.answers) DecidedAnswer.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.route !== undefined) RoutingTable.encodeTo(m.route, w.uint32(50).fork()).ldelim();
    if (m.copied !== undefined) for (const v of m.copied) DecidedAnswer.encodeTo(v, w.uint32(58).fork()).ldelim();
    if (m.plannedOn !== undefined) RoutingStamp.encodeTo(m.plannedOn, w.uint32(66).fork()).ldelim();
    if (m.fenceBelow !== undefined && m.fenceBelow !== 0) writeNumber(w.uint32(72), m.fenceBelow);
    if (m.hasLeaseRevisions === true) w.uint32(88).bool(m.hasLeaseRevisions);
    return w;
  },
  encode(m: TxnDecisionInit): Uint8Array {
    return encodeMessage(m, TxnDecision.encodeTo);
  },
  decode(bytes: Uint8Array): TxnDecision {
    return TxnDecision.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnDecision {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnDecision');
    const m = TxnDecision.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 26:
          m.parts.push(TxnPart.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 34:
          m.leases = r.bytes();
          break;
        case 42:
          m.answers.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.route = RoutingTable.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 58:
          m.copied.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 66:
          m.plannedOn = RoutingStamp.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 72:
          m.fenceBelow = readUint64(r);
          break;
        case 88:
          m.hasLeaseRevisions = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,11]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnDecision');
    return m;
  },
};

export interface TxnMove {
  name: TxnName | undefined;
  answersAfter: number;
  bytesMax: number;
  keysMax: number;
  plannedOn: RoutingStamp | undefined;
  answersTerm: number;
}

/** TxnMove as input to the encoder: omitted fields have their zero value. */
export interface TxnMoveInit {
  name?: TxnNameInit | undefined;
  answersAfter?: number | undefined;
  bytesMax?: number | undefined;
  keysMax?: number | undefined;
  plannedOn?: RoutingStampInit | undefined;
  answersTerm?: number | undefined;
}

export const TxnMove: Codec<TxnMove, TxnMoveInit> = {
  name: 'hexkeep.txn.v1.TxnMove',
  fields: { name: () => TxnName, answersAfter: 'number', bytesMax: 'number', keysMax: 'number', plannedOn: () => RoutingStamp, answersTerm: 'number' },
  empty(): TxnMove {
    return { name: undefined, answersAfter: 0, bytesMax: 0, keysMax: 0, plannedOn: undefined, answersTerm: 0 };
  },
  encodeTo(m: TxnMoveInit, w: Writer): Writer {
    if (m.name !== undefined) TxnName.encodeTo(m.name, w.uint32(10).fork()).ldelim();
    if (m.answersAfter !== undefined && m.answersAfter !== 0) writeNumber(w.uint32(16), m.answersAfter);
    if (m.bytesMax !== undefined && m.bytesMax !== 0) writeNumber(w.uint32(24), m.bytesMax);
    if (m.keysMax !== undefined && m.keysMax !== 0) w.uint32(32).uint32(m.keysMax);
    if (m.plannedOn !== undefined) RoutingStamp.encodeTo(m.plannedOn, w.uint32(42).fork()).ldelim();
    if (m.answersTerm !== undefined && m.answersTerm !== 0) writeNumber(w.uint32(48), m.answersTerm);
    return w;
  },
  encode(m: TxnMoveInit): Uint8Array {
    return encodeMessage(m, TxnMove.encodeTo);
  },
  decode(bytes: Uint8Array): TxnMove {
    return TxnMove.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnMove {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnMove');
    const m = TxnMove.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = TxnName.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.answersAfter = readUint64(r);
          break;
        case 24:
          m.bytesMax = readUint64(r);
          break;
        case 32:
          m.keysMax = r.uint32();
          break;
        case 42:
          m.plannedOn = RoutingStamp.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 48:
          m.answersTerm = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnMove');
    return m;
  },
};

export interface TxnLeaving {
  kv: KeyValue | undefined;
  to: number;
  isLoose: boolean;
}

/** TxnLeaving as input to the encoder: omitted fields have their zero value. */
export interface TxnLeavingInit {
  kv?: KeyValueInit | undefined;
  to?: number | undefined;
  isLoose?: boolean | undefined;
}

export const TxnLeaving: Codec<TxnLeaving, TxnLeavingInit> = {
  name: 'hexkeep.txn.v1.TxnLeaving',
  fields: { kv: () => KeyValue, to: 'number', isLoose: 'bool' },
  empty(): TxnLeaving {
    return { kv: undefined, to: 0, isLoose: false };
  },
  encodeTo(m: TxnLeavingInit, w: Writer): Writer {
    if (m.kv !== undefined) KeyValue.encodeTo(m.kv, w.uint32(10).fork()).ldelim();
    if (m.to !== undefined && m.to !== 0) w.uint32(16).uint32(m.to);
    if (m.isLoose === true) w.uint32(24).bool(m.isLoose);
    return w;
  },
  encode(m: TxnLeavingInit): Uint8Array {
    return encodeMessage(m, TxnLeaving.encodeTo);
  },
  decode(bytes: Uint8Array): TxnLeaving {
    return TxnLeaving.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnLeaving {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnLeaving');
    const m = TxnLeaving.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.kv = KeyValue.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.to = r.uint32();
          break;
        case 24:
          m.isLoose = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnLeaving');
    return m;
  },
};

export interface TxnMoving {
  keys: TxnLeaving[];
  isLast: boolean;
  end: Uint8Array;
  revision: number;
  answers: DecidedAnswer[];
  answersIndex: number;
  moreAnswers: boolean;
  isLarger: boolean;
  stamp: RoutingStamp | undefined;
  addedBytes: number;
  answersLeftBytes: number;
  isScanLimit: boolean;
}

/** TxnMoving as input to the encoder: omitted fields have their zero value. */
export interface TxnMovingInit {
  keys?: readonly TxnLeavingInit[] | undefined;
  isLast?: boolean | undefined;
  end?: Uint8Array | undefined;
  revision?: number | undefined;
  answers?: readonly DecidedAnswerInit[] | undefined;
  answersIndex?: number | undefined;
  moreAnswers?: boolean | undefined;
  isLarger?: boolean | undefined;
  stamp?: RoutingStampInit | undefined;
  addedBytes?: number | undefined;
  answersLeftBytes?: number | undefined;
  isScanLimit?: boolean | undefined;
}

export const TxnMoving: Codec<TxnMoving, TxnMovingInit> = {
  name: 'hexkeep.txn.v1.TxnMoving',
  fields: { keys: [() => TxnLeaving], isLast: 'bool', end: 'bytes', revision: 'number', answers: [() => DecidedAnswer], answersIndex: 'number', moreAnswers: 'bool', isLarger: 'bool', stamp: () => RoutingStamp, addedBytes: 'number', answersLeftBytes: 'number', isScanLimit: 'bool' },
  empty(): TxnMoving {
    return { keys: [], isLast: false, end: EMPTY, revision: 0, answers: [], answersIndex: 0, moreAnswers: false, isLarger: false, stamp: undefined, addedBytes: 0, answersLeftBytes: 0, isScanLimit: false };
  },
  encodeTo(m: TxnMovingInit, w: Writer): Writer {
    if (m.keys !== undefined) for (const v of m.keys) TxnLeaving.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.isLast === true) w.uint32(32).bool(m.isLast);
    if (m.end !== undefined && m.end.length > 0) w.uint32(42).bytes(m.end);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(48), m.revision);
    if (m.answers !== undefined) for (const v of m.answers) DecidedAnswer.encodeTo(v, w.uint32(58).fork()).ldelim();
    if (m.answersIndex !== undefined && m.answersIndex !== 0) writeNumber(w.uint32(64), m.answersIndex);
    if (m.moreAnswers === true) w.uint32(72).bool(m.moreAnswers);
    if (m.isLarger === true) w.uint32(80).bool(m.isLarger);
    if (m.stamp !== undefined) RoutingStamp.encodeTo(m.stamp, w.uint32(90).fork()).ldelim();
    if (m.addedBytes !== undefined && m.addedBytes !== 0) writeNumber(w.uint32(96), m.addedBytes);
    if (m.answersLeftBytes !== undefined && m.answersLeftBytes !== 0) writeNumber(w.uint32(104), m.answersLeftBytes);
    if (m.isScanLimit === true) w.uint32(112).bool(m.isScanLimit);
    return w;
  },
  encode(m: TxnMovingInit): Uint8Array {
    return encodeMessage(m, TxnMoving.encodeTo);
  },
  decode(bytes: Uint8Array): TxnMoving {
    return TxnMoving.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TxnMoving {
    if (end > r.len) throw new RangeError('truncated hexkeep.txn.v1.TxnMoving');
    const m = TxnMoving.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.keys.push(TxnLeaving.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.isLast = r.bool();
          break;
        case 42:
          m.end = r.bytes();
          break;
        case 48:
          m.revision = readUint64(r);
          break;
        case 58:
          m.answers.push(DecidedAnswer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 64:
          m.answersIndex = readUint64(r);
          break;
        case 72:
          m.moreAnswers = r.bool();
          break;
        case 80:
          m.isLarger = r.bool();
          break;
        case 90:
          m.stamp = RoutingStamp.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 96:
          m.addedBytes = readUint64(r);
          break;
        case 104:
          m.answersLeftBytes = readUint64(r);
          break;
        case 112:
          m.isScanLimit = r.bool();
          break;
        default:
          skipField(r, tag, [1,4,5,6,7,8,9,10,11,12,13,14]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.txn.v1.TxnMoving');
    return m;
  },
};
