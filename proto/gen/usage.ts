// Generated from proto/usage.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readUint64, skipField, type Writer, writeNumber } from '../wire.js';
import { ResponseHeader, type ResponseHeaderInit } from './rpc.js';

export const StoredOrder = {
  TOTAL_BYTES: 0,
  KEYS: 1,
  LIVE_BYTES: 2,
  HISTORY_BYTES: 3,
} as const;
export type StoredOrder = (typeof StoredOrder)[keyof typeof StoredOrder];

export const TrafficOrder = {
  LOAD: 0,
  READS: 1,
  WRITES: 2,
  SENT_BYTES: 3,
  WRITTEN_BYTES: 4,
  WATCHES: 5,
} as const;
export type TrafficOrder = (typeof TrafficOrder)[keyof typeof TrafficOrder];

export const CallerKind = {
  ADDRESS: 0,
  USER: 1,
  CERTIFICATE: 2,
} as const;
export type CallerKind = (typeof CallerKind)[keyof typeof CallerKind];

export interface StoredRequest {
  prefix: Uint8Array;
  depth: number;
  limit: number;
  order: StoredOrder;
  separator: Uint8Array;
  refresh: boolean;
  waitMs: number;
}

/** StoredRequest as input to the encoder: omitted fields have their zero value. */
export interface StoredRequestInit {
  prefix?: Uint8Array | undefined;
  depth?: number | undefined;
  limit?: number | undefined;
  order?: StoredOrder | undefined;
  separator?: Uint8Array | undefined;
  refresh?: boolean | undefined;
  waitMs?: number | undefined;
}

export const StoredRequest: Codec<StoredRequest, StoredRequestInit> = {
  name: 'hexkeep.usage.v1.StoredRequest',
  fields: { prefix: 'bytes', depth: 'number', limit: 'number', order: StoredOrder, separator: 'bytes', refresh: 'bool', waitMs: 'number' },
  empty(): StoredRequest {
    return { prefix: EMPTY, depth: 0, limit: 0, order: 0, separator: EMPTY, refresh: false, waitMs: 0 };
  },
  encodeTo(m: StoredRequestInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.depth !== undefined && m.depth !== 0) w.uint32(16).uint32(m.depth);
    if (m.limit !== undefined && m.limit !== 0) w.uint32(24).uint32(m.limit);
    if (m.order !== undefined && m.order !== 0) w.uint32(32).int32(m.order);
    if (m.separator !== undefined && m.separator.length > 0) w.uint32(42).bytes(m.separator);
    if (m.refresh === true) w.uint32(48).bool(m.refresh);
    if (m.waitMs !== undefined && m.waitMs !== 0) w.uint32(56).uint32(m.waitMs);
    return w;
  },
  encode(m: StoredRequestInit): Uint8Array {
    return encodeMessage(m, StoredRequest.encodeTo);
  },
  decode(bytes: Uint8Array): StoredRequest {
    return StoredRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StoredRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.StoredRequest');
    const m = StoredRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.depth = r.uint32();
          break;
        case 24:
          m.limit = r.uint32();
          break;
        case 32:
          m.order = r.int32() as StoredOrder;
          break;
        case 42:
          m.separator = r.bytes();
          break;
        case 48:
          m.refresh = r.bool();
          break;
        case 56:
          m.waitMs = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.StoredRequest');
    return m;
  },
};

export interface StoredResponse {
  header: ResponseHeader | undefined;
  root: StoredPrefix | undefined;
  groups: StoredPrefix[];
  ageMs: number;
  missingPartitions: number[];
  pending: boolean;
  progressPercent: number;
}

/** StoredResponse as input to the encoder: omitted fields have their zero value. */
export interface StoredResponseInit {
  header?: ResponseHeaderInit | undefined;
  root?: StoredPrefixInit | undefined;
  groups?: readonly StoredPrefixInit[] | undefined;
  ageMs?: number | undefined;
  missingPartitions?: readonly number[] | undefined;
  pending?: boolean | undefined;
  progressPercent?: number | undefined;
}

export const StoredResponse: Codec<StoredResponse, StoredResponseInit> = {
  name: 'hexkeep.usage.v1.StoredResponse',
  fields: { header: () => ResponseHeader, root: () => StoredPrefix, groups: [() => StoredPrefix], ageMs: 'number', missingPartitions: ['number'], pending: 'bool', progressPercent: 'number' },
  empty(): StoredResponse {
    return { header: undefined, root: undefined, groups: [], ageMs: 0, missingPartitions: [], pending: false, progressPercent: 0 };
  },
  encodeTo(m: StoredResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.root !== undefined) StoredPrefix.encodeTo(m.root, w.uint32(18).fork()).ldelim();
    if (m.groups !== undefined) for (const v of m.groups) StoredPrefix.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.ageMs !== undefined && m.ageMs !== 0) writeNumber(w.uint32(32), m.ageMs);
    if (m.missingPartitions !== undefined && m.missingPartitions.length > 0) {
      w.uint32(42).fork();
      for (const v of m.missingPartitions) w.uint32(v);
      w.ldelim();
    }
    if (m.pending === true) w.uint32(48).bool(m.pending);
    if (m.progressPercent !== undefined && m.progressPercent !== 0) w.uint32(56).uint32(m.progressPercent);
    return w;
  },
  encode(m: StoredResponseInit): Uint8Array {
    return encodeMessage(m, StoredResponse.encodeTo);
  },
  decode(bytes: Uint8Array): StoredResponse {
    return StoredResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StoredResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.StoredResponse');
    const m = StoredResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.root = StoredPrefix.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.groups.push(StoredPrefix.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.ageMs = readUint64(r);
          break;
        case 40:
          m.missingPartitions.push(r.uint32());
          break;
        case 42: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.missingPartitions.push(r.uint32());
          break;
        }
        case 48:
          m.pending = r.bool();
          break;
        case 56:
          m.progressPercent = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.StoredResponse');
    return m;
  },
};

export interface StoredSize {
  keys: number;
  liveBytes: number;
  historyBytes: number;
  totalBytes: number;
}

/** StoredSize as input to the encoder: omitted fields have their zero value. */
export interface StoredSizeInit {
  keys?: number | undefined;
  liveBytes?: number | undefined;
  historyBytes?: number | undefined;
  totalBytes?: number | undefined;
}

export const StoredSize: Codec<StoredSize, StoredSizeInit> = {
  name: 'hexkeep.usage.v1.StoredSize',
  fields: { keys: 'number', liveBytes: 'number', historyBytes: 'number', totalBytes: 'number' },
  empty(): StoredSize {
    return { keys: 0, liveBytes: 0, historyBytes: 0, totalBytes: 0 };
  },
  encodeTo(m: StoredSizeInit, w: Writer): Writer {
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(8), m.keys);
    if (m.liveBytes !== undefined && m.liveBytes !== 0) writeNumber(w.uint32(16), m.liveBytes);
    if (m.historyBytes !== undefined && m.historyBytes !== 0) writeNumber(w.uint32(24), m.historyBytes);
    if (m.totalBytes !== undefined && m.totalBytes !== 0) writeNumber(w.uint32(32), m.totalBytes);
    return w;
  },
  encode(m: StoredSizeInit): Uint8Array {
    return encodeMessage(m, StoredSize.encodeTo);
  },
  decode(bytes: Uint8Array): StoredSize {
    return StoredSize.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StoredSize {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.StoredSize');
    const m = StoredSize.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.keys = readUint64(r);
          break;
        case 16:
          m.liveBytes = readUint64(r);
          break;
        case 24:
          m.historyBytes = readUint64(r);
          break;
        case 32:
          m.totalBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.StoredSize');
    return m;
  },
};

export interface StoredPrefix {
  prefix: Uint8Array;
  size: StoredSize | undefined;
  errorBytes: number;
  isKey: boolean;
  children: StoredPrefix[];
  other: StoredSize | undefined;
}

/** StoredPrefix as input to the encoder: omitted fields have their zero value. */
export interface StoredPrefixInit {
  prefix?: Uint8Array | undefined;
  size?: StoredSizeInit | undefined;
  errorBytes?: number | undefined;
  isKey?: boolean | undefined;
  children?: readonly StoredPrefixInit[] | undefined;
  other?: StoredSizeInit | undefined;
}

export const StoredPrefix: Codec<StoredPrefix, StoredPrefixInit> = {
  name: 'hexkeep.usage.v1.StoredPrefix',
  fields: { prefix: 'bytes', size: () => StoredSize, errorBytes: 'number', isKey: 'bool', children: [() => StoredPrefix], other: () => StoredSize },
  empty(): StoredPrefix {
    return { prefix: EMPTY, size: undefined, errorBytes: 0, isKey: false, children: [], other: undefined };
  },
  encodeTo(m: StoredPrefixInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.size !== undefined) StoredSize.encodeTo(m.size, w.uint32(18).fork()).ldelim();
    if (m.errorBytes !== undefined && m.errorBytes !== 0) writeNumber(w.uint32(24), m.errorBytes);
    if (m.isKey === true) w.uint32(32).bool(m.isKey);
    if (m.children !== undefined) for (const v of m.children) StoredPrefix.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.other !== undefined) StoredSize.encodeTo(m.other, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: StoredPrefixInit): Uint8Array {
    return encodeMessage(m, StoredPrefix.encodeTo);
  },
  decode(bytes: Uint8Array): StoredPrefix {
    return StoredPrefix.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StoredPrefix {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.StoredPrefix');
    const m = StoredPrefix.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 18:
          m.size = StoredSize.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.errorBytes = readUint64(r);
          break;
        case 32:
          m.isKey = r.bool();
          break;
        case 42:
          m.children.push(StoredPrefix.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.other = StoredSize.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.StoredPrefix');
    return m;
  },
};

export interface TrafficRequest {
  prefix: Uint8Array;
  depth: number;
  limit: number;
  order: TrafficOrder;
  separator: Uint8Array;
  windowMs: number;
}

/** TrafficRequest as input to the encoder: omitted fields have their zero value. */
export interface TrafficRequestInit {
  prefix?: Uint8Array | undefined;
  depth?: number | undefined;
  limit?: number | undefined;
  order?: TrafficOrder | undefined;
  separator?: Uint8Array | undefined;
  windowMs?: number | undefined;
}

export const TrafficRequest: Codec<TrafficRequest, TrafficRequestInit> = {
  name: 'hexkeep.usage.v1.TrafficRequest',
  fields: { prefix: 'bytes', depth: 'number', limit: 'number', order: TrafficOrder, separator: 'bytes', windowMs: 'number' },
  empty(): TrafficRequest {
    return { prefix: EMPTY, depth: 0, limit: 0, order: 0, separator: EMPTY, windowMs: 0 };
  },
  encodeTo(m: TrafficRequestInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.depth !== undefined && m.depth !== 0) w.uint32(16).uint32(m.depth);
    if (m.limit !== undefined && m.limit !== 0) w.uint32(24).uint32(m.limit);
    if (m.order !== undefined && m.order !== 0) w.uint32(32).int32(m.order);
    if (m.separator !== undefined && m.separator.length > 0) w.uint32(42).bytes(m.separator);
    if (m.windowMs !== undefined && m.windowMs !== 0) w.uint32(48).uint32(m.windowMs);
    return w;
  },
  encode(m: TrafficRequestInit): Uint8Array {
    return encodeMessage(m, TrafficRequest.encodeTo);
  },
  decode(bytes: Uint8Array): TrafficRequest {
    return TrafficRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TrafficRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.TrafficRequest');
    const m = TrafficRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 16:
          m.depth = r.uint32();
          break;
        case 24:
          m.limit = r.uint32();
          break;
        case 32:
          m.order = r.int32() as TrafficOrder;
          break;
        case 42:
          m.separator = r.bytes();
          break;
        case 48:
          m.windowMs = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.TrafficRequest');
    return m;
  },
};

export interface TrafficResponse {
  header: ResponseHeader | undefined;
  windowMs: number;
  total: TrafficCounts | undefined;
  callers: CallerTraffic[];
  prefixes: KeyTraffic[];
  hotKeys: KeyTraffic[];
  missingMembers: string[];
}

/** TrafficResponse as input to the encoder: omitted fields have their zero value. */
export interface TrafficResponseInit {
  header?: ResponseHeaderInit | undefined;
  windowMs?: number | undefined;
  total?: TrafficCountsInit | undefined;
  callers?: readonly CallerTrafficInit[] | undefined;
  prefixes?: readonly KeyTrafficInit[] | undefined;
  hotKeys?: readonly KeyTrafficInit[] | undefined;
  missingMembers?: readonly string[] | undefined;
}

export const TrafficResponse: Codec<TrafficResponse, TrafficResponseInit> = {
  name: 'hexkeep.usage.v1.TrafficResponse',
  fields: { header: () => ResponseHeader, windowMs: 'number', total: () => TrafficCounts, callers: [() => CallerTraffic], prefixes: [() => KeyTraffic], hotKeys: [() => KeyTraffic], missingMembers: ['string'] },
  empty(): TrafficResponse {
    return { header: undefined, windowMs: 0, total: undefined, callers: [], prefixes: [], hotKeys: [], missingMembers: [] };
  },
  encodeTo(m: TrafficResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.windowMs !== undefined && m.windowMs !== 0) writeNumber(w.uint32(16), m.windowMs);
    if (m.total !== undefined) TrafficCounts.encodeTo(m.total, w.uint32(26).fork()).ldelim();
    if (m.callers !== undefined) for (const v of m.callers) CallerTraffic.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.prefixes !== undefined) for (const v of m.prefixes) KeyTraffic.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.hotKeys !== undefined) for (const v of m.hotKeys) KeyTraffic.encodeTo(v, w.uint32(50).fork()).ldelim();
    if (m.missingMembers !== undefined) for (const v of m.missingMembers) w.uint32(58).string(v);
    return w;
  },
  encode(m: TrafficResponseInit): Uint8Array {
    return encodeMessage(m, TrafficResponse.encodeTo);
  },
  decode(bytes: Uint8Array): TrafficResponse {
    return TrafficResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TrafficResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.TrafficResponse');
    const m = TrafficResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.windowMs = readUint64(r);
          break;
        case 26:
          m.total = TrafficCounts.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 34:
          m.callers.push(CallerTraffic.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.prefixes.push(KeyTraffic.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 50:
          m.hotKeys.push(KeyTraffic.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 58:
          m.missingMembers.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.TrafficResponse');
    return m;
  },
};

export interface TrafficCounts {
  reads: number;
  writes: number;
  sentBytes: number;
  writtenBytes: number;
  watches: number;
  load: number;
  loadError: number;
  requestsError: number;
}

/** TrafficCounts as input to the encoder: omitted fields have their zero value. */
export interface TrafficCountsInit {
  reads?: number | undefined;
  writes?: number | undefined;
  sentBytes?: number | undefined;
  writtenBytes?: number | undefined;
  watches?: number | undefined;
  load?: number | undefined;
  loadError?: number | undefined;
  requestsError?: number | undefined;
}

export const TrafficCounts: Codec<TrafficCounts, TrafficCountsInit> = {
  name: 'hexkeep.usage.v1.TrafficCounts',
  fields: { reads: 'number', writes: 'number', sentBytes: 'number', writtenBytes: 'number', watches: 'number', load: 'number', loadError: 'number', requestsError: 'number' },
  empty(): TrafficCounts {
    return { reads: 0, writes: 0, sentBytes: 0, writtenBytes: 0, watches: 0, load: 0, loadError: 0, requestsError: 0 };
  },
  encodeTo(m: TrafficCountsInit, w: Writer): Writer {
    if (m.reads !== undefined && m.reads !== 0) writeNumber(w.uint32(8), m.reads);
    if (m.writes !== undefined && m.writes !== 0) writeNumber(w.uint32(16), m.writes);
    if (m.sentBytes !== undefined && m.sentBytes !== 0) writeNumber(w.uint32(24), m.sentBytes);
    if (m.writtenBytes !== undefined && m.writtenBytes !== 0) writeNumber(w.uint32(32), m.writtenBytes);
    if (m.watches !== undefined && m.watches !== 0) writeNumber(w.uint32(40), m.watches);
    if (m.load !== undefined && m.load !== 0) writeNumber(w.uint32(48), m.load);
    if (m.loadError !== undefined && m.loadError !== 0) writeNumber(w.uint32(56), m.loadError);
    if (m.requestsError !== undefined && m.requestsError !== 0) writeNumber(w.uint32(64), m.requestsError);
    return w;
  },
  encode(m: TrafficCountsInit): Uint8Array {
    return encodeMessage(m, TrafficCounts.encodeTo);
  },
  decode(bytes: Uint8Array): TrafficCounts {
    return TrafficCounts.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TrafficCounts {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.TrafficCounts');
    const m = TrafficCounts.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.reads = readUint64(r);
          break;
        case 16:
          m.writes = readUint64(r);
          break;
        case 24:
          m.sentBytes = readUint64(r);
          break;
        case 32:
          m.writtenBytes = readUint64(r);
          break;
        case 40:
          m.watches = readUint64(r);
          break;
        case 48:
          m.load = readUint64(r);
          break;
        case 56:
          m.loadError = readUint64(r);
          break;
        case 64:
          m.requestsError = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.TrafficCounts');
    return m;
  },
};

export interface CallerTraffic {
  name: string;
  kind: CallerKind;
  counts: TrafficCounts | undefined;
  address: string;
  prefix: Uint8Array;
}

/** CallerTraffic as input to the encoder: omitted fields have their zero value. */
export interface CallerTrafficInit {
  name?: string | undefined;
  kind?: CallerKind | undefined;
  counts?: TrafficCountsInit | undefined;
  address?: string | undefined;
  prefix?: Uint8Array | undefined;
}

export const CallerTraffic: Codec<CallerTraffic, CallerTrafficInit> = {
  name: 'hexkeep.usage.v1.CallerTraffic',
  fields: { name: 'string', kind: CallerKind, counts: () => TrafficCounts, address: 'string', prefix: 'bytes' },
  empty(): CallerTraffic {
    return { name: '', kind: 0, counts: undefined, address: '', prefix: EMPTY };
  },
  encodeTo(m: CallerTrafficInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.kind !== undefined && m.kind !== 0) w.uint32(16).int32(m.kind);
    if (m.counts !== undefined) TrafficCounts.encodeTo(m.counts, w.uint32(26).fork()).ldelim();
    if (m.address !== undefined && m.address.length > 0) w.uint32(34).string(m.address);
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(42).bytes(m.prefix);
    return w;
  },
  encode(m: CallerTrafficInit): Uint8Array {
    return encodeMessage(m, CallerTraffic.encodeTo);
  },
  decode(bytes: Uint8Array): CallerTraffic {
    return CallerTraffic.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): CallerTraffic {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.CallerTraffic');
    const m = CallerTraffic.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 16:
          m.kind = r.int32() as CallerKind;
          break;
        case 26:
          m.counts = TrafficCounts.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 34:
          m.address = r.string();
          break;
        case 42:
          m.prefix = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.CallerTraffic');
    return m;
  },
};

export interface KeyTraffic {
  key: Uint8Array;
  isPrefix: boolean;
  counts: TrafficCounts | undefined;
  caller: string;
}

/** KeyTraffic as input to the encoder: omitted fields have their zero value. */
export interface KeyTrafficInit {
  key?: Uint8Array | undefined;
  isPrefix?: boolean | undefined;
  counts?: TrafficCountsInit | undefined;
  caller?: string | undefined;
}

export const KeyTraffic: Codec<KeyTraffic, KeyTrafficInit> = {
  name: 'hexkeep.usage.v1.KeyTraffic',
  fields: { key: 'bytes', isPrefix: 'bool', counts: () => TrafficCounts, caller: 'string' },
  empty(): KeyTraffic {
    return { key: EMPTY, isPrefix: false, counts: undefined, caller: '' };
  },
  encodeTo(m: KeyTrafficInit, w: Writer): Writer {
    if (m.key !== undefined && m.key.length > 0) w.uint32(10).bytes(m.key);
    if (m.isPrefix === true) w.uint32(16).bool(m.isPrefix);
    if (m.counts !== undefined) TrafficCounts.encodeTo(m.counts, w.uint32(26).fork()).ldelim();
    if (m.caller !== undefined && m.caller.length > 0) w.uint32(34).string(m.caller);
    return w;
  },
  encode(m: KeyTrafficInit): Uint8Array {
    return encodeMessage(m, KeyTraffic.encodeTo);
  },
  decode(bytes: Uint8Array): KeyTraffic {
    return KeyTraffic.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): KeyTraffic {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.KeyTraffic');
    const m = KeyTraffic.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.key = r.bytes();
          break;
        case 16:
          m.isPrefix = r.bool();
          break;
        case 26:
          m.counts = TrafficCounts.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 34:
          m.caller = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.KeyTraffic');
    return m;
  },
};

export interface ReadableRange {
  start: Uint8Array;
  end: Uint8Array;
}

/** ReadableRange as input to the encoder: omitted fields have their zero value. */
export interface ReadableRangeInit {
  start?: Uint8Array | undefined;
  end?: Uint8Array | undefined;
}

export const ReadableRange: Codec<ReadableRange, ReadableRangeInit> = {
  name: 'hexkeep.usage.v1.ReadableRange',
  fields: { start: 'bytes', end: 'bytes' },
  empty(): ReadableRange {
    return { start: EMPTY, end: EMPTY };
  },
  encodeTo(m: ReadableRangeInit, w: Writer): Writer {
    if (m.start !== undefined && m.start.length > 0) w.uint32(10).bytes(m.start);
    if (m.end !== undefined && m.end.length > 0) w.uint32(18).bytes(m.end);
    return w;
  },
  encode(m: ReadableRangeInit): Uint8Array {
    return encodeMessage(m, ReadableRange.encodeTo);
  },
  decode(bytes: Uint8Array): ReadableRange {
    return ReadableRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReadableRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.ReadableRange');
    const m = ReadableRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.start = r.bytes();
          break;
        case 18:
          m.end = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.ReadableRange');
    return m;
  },
};

export interface UsageViewer {
  user: string;
  ranges: ReadableRange[];
}

/** UsageViewer as input to the encoder: omitted fields have their zero value. */
export interface UsageViewerInit {
  user?: string | undefined;
  ranges?: readonly ReadableRangeInit[] | undefined;
}

export const UsageViewer: Codec<UsageViewer, UsageViewerInit> = {
  name: 'hexkeep.usage.v1.UsageViewer',
  fields: { user: 'string', ranges: [() => ReadableRange] },
  empty(): UsageViewer {
    return { user: '', ranges: [] };
  },
  encodeTo(m: UsageViewerInit, w: Writer): Writer {
    if (m.user !== undefined && m.user.length > 0) w.uint32(10).string(m.user);
    if (m.ranges !== undefined) for (const v of m.ranges) ReadableRange.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: UsageViewerInit): Uint8Array {
    return encodeMessage(m, UsageViewer.encodeTo);
  },
  decode(bytes: Uint8Array): UsageViewer {
    return UsageViewer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UsageViewer {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.UsageViewer');
    const m = UsageViewer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.user = r.string();
          break;
        case 18:
          m.ranges.push(ReadableRange.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.UsageViewer');
    return m;
  },
};

export interface PartitionScanRequest {
  prefix: Uint8Array;
  separator: Uint8Array;
  viewer: UsageViewer | undefined;
  scan: string;
}

/** PartitionScanRequest as input to the encoder: omitted fields have their zero value. */
export interface PartitionScanRequestInit {
  prefix?: Uint8Array | undefined;
  separator?: Uint8Array | undefined;
  viewer?: UsageViewerInit | undefined;
  scan?: string | undefined;
}

export const PartitionScanRequest: Codec<PartitionScanRequest, PartitionScanRequestInit> = {
  name: 'hexkeep.usage.v1.PartitionScanRequest',
  fields: { prefix: 'bytes', separator: 'bytes', viewer: () => UsageViewer, scan: 'string' },
  empty(): PartitionScanRequest {
    return { prefix: EMPTY, separator: EMPTY, viewer: undefined, scan: '' };
  },
  encodeTo(m: PartitionScanRequestInit, w: Writer): Writer {
    if (m.prefix !== undefined && m.prefix.length > 0) w.uint32(10).bytes(m.prefix);
    if (m.separator !== undefined && m.separator.length > 0) w.uint32(18).bytes(m.separator);
    if (m.viewer !== undefined) UsageViewer.encodeTo(m.viewer, w.uint32(26).fork()).ldelim();
    if (m.scan !== undefined && m.scan.length > 0) w.uint32(34).string(m.scan);
    return w;
  },
  encode(m: PartitionScanRequestInit): Uint8Array {
    return encodeMessage(m, PartitionScanRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionScanRequest {
    return PartitionScanRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionScanRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.PartitionScanRequest');
    const m = PartitionScanRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.prefix = r.bytes();
          break;
        case 18:
          m.separator = r.bytes();
          break;
        case 26:
          m.viewer = UsageViewer.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 34:
          m.scan = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.PartitionScanRequest');
    return m;
  },
};

export interface PartitionScanResponse {
  root: PrefixNode | undefined;
  progressPercent: number;
}

/** PartitionScanResponse as input to the encoder: omitted fields have their zero value. */
export interface PartitionScanResponseInit {
  root?: PrefixNodeInit | undefined;
  progressPercent?: number | undefined;
}

export const PartitionScanResponse: Codec<PartitionScanResponse, PartitionScanResponseInit> = {
  name: 'hexkeep.usage.v1.PartitionScanResponse',
  fields: { root: () => PrefixNode, progressPercent: 'number' },
  empty(): PartitionScanResponse {
    return { root: undefined, progressPercent: 0 };
  },
  encodeTo(m: PartitionScanResponseInit, w: Writer): Writer {
    if (m.root !== undefined) PrefixNode.encodeTo(m.root, w.uint32(10).fork()).ldelim();
    if (m.progressPercent !== undefined && m.progressPercent !== 0) w.uint32(16).uint32(m.progressPercent);
    return w;
  },
  encode(m: PartitionScanResponseInit): Uint8Array {
    return encodeMessage(m, PartitionScanResponse.encodeTo);
  },
  decode(bytes: Uint8Array): PartitionScanResponse {
    return PartitionScanResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PartitionScanResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.PartitionScanResponse');
    const m = PartitionScanResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.root = PrefixNode.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.progressPercent = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.PartitionScanResponse');
    return m;
  },
};

export interface PrefixNode {
  segment: Uint8Array;
  isKey: boolean;
  keys: number;
  liveBytes: number;
  totalBytes: number;
  errorBytes: number;
  droppedBytesMax: number;
  children: PrefixNode[];
}

/** PrefixNode as input to the encoder: omitted fields have their zero value. */
export interface PrefixNodeInit {
  segment?: Uint8Array | undefined;
  isKey?: boolean | undefined;
  keys?: number | undefined;
  liveBytes?: number | undefined;
  totalBytes?: number | undefined;
  errorBytes?: number | undefined;
  droppedBytesMax?: number | undefined;
  children?: readonly PrefixNodeInit[] | undefined;
}

export const PrefixNode: Codec<PrefixNode, PrefixNodeInit> = {
  name: 'hexkeep.usage.v1.PrefixNode',
  fields: { segment: 'bytes', isKey: 'bool', keys: 'number', liveBytes: 'number', totalBytes: 'number', errorBytes: 'number', droppedBytesMax: 'number', children: [() => PrefixNode] },
  empty(): PrefixNode {
    return { segment: EMPTY, isKey: false, keys: 0, liveBytes: 0, totalBytes: 0, errorBytes: 0, droppedBytesMax: 0, children: [] };
  },
  encodeTo(m: PrefixNodeInit, w: Writer): Writer {
    if (m.segment !== undefined && m.segment.length > 0) w.uint32(10).bytes(m.segment);
    if (m.isKey === true) w.uint32(16).bool(m.isKey);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(24), m.keys);
    if (m.liveBytes !== undefined && m.liveBytes !== 0) writeNumber(w.uint32(32), m.liveBytes);
    if (m.totalBytes !== undefined && m.totalBytes !== 0) writeNumber(w.uint32(40), m.totalBytes);
    if (m.errorBytes !== undefined && m.errorBytes !== 0) writeNumber(w.uint32(48), m.errorBytes);
    if (m.droppedBytesMax !== undefined && m.droppedBytesMax !== 0) writeNumber(w.uint32(56), m.droppedBytesMax);
    if (m.children !== undefined) for (const v of m.children) PrefixNode.encodeTo(v, w.uint32(66).fork()).ldelim();
    return w;
  },
  encode(m: PrefixNodeInit): Uint8Array {
    return encodeMessage(m, PrefixNode.encodeTo);
  },
  decode(bytes: Uint8Array): PrefixNode {
    return PrefixNode.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PrefixNode {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.PrefixNode');
    const m = PrefixNode.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.segment = r.bytes();
          break;
        case 16:
          m.isKey = r.bool();
          break;
        case 24:
          m.keys = readUint64(r);
          break;
        case 32:
          m.liveBytes = readUint64(r);
          break;
        case 40:
          m.totalBytes = readUint64(r);
          break;
        case 48:
          m.errorBytes = readUint64(r);
          break;
        case 56:
          m.droppedBytesMax = readUint64(r);
          break;
        case 66:
          m.children.push(PrefixNode.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.PrefixNode');
    return m;
  },
};

export interface MemberTrafficRequest {
  request: TrafficRequest | undefined;
  viewer: UsageViewer | undefined;
}

/** MemberTrafficRequest as input to the encoder: omitted fields have their zero value. */
export interface MemberTrafficRequestInit {
  request?: TrafficRequestInit | undefined;
  viewer?: UsageViewerInit | undefined;
}

export const MemberTrafficRequest: Codec<MemberTrafficRequest, MemberTrafficRequestInit> = {
  name: 'hexkeep.usage.v1.MemberTrafficRequest',
  fields: { request: () => TrafficRequest, viewer: () => UsageViewer },
  empty(): MemberTrafficRequest {
    return { request: undefined, viewer: undefined };
  },
  encodeTo(m: MemberTrafficRequestInit, w: Writer): Writer {
    if (m.request !== undefined) TrafficRequest.encodeTo(m.request, w.uint32(10).fork()).ldelim();
    if (m.viewer !== undefined) UsageViewer.encodeTo(m.viewer, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: MemberTrafficRequestInit): Uint8Array {
    return encodeMessage(m, MemberTrafficRequest.encodeTo);
  },
  decode(bytes: Uint8Array): MemberTrafficRequest {
    return MemberTrafficRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberTrafficRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.usage.v1.MemberTrafficRequest');
    const m = MemberTrafficRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.request = TrafficRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.viewer = UsageViewer.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.usage.v1.MemberTrafficRequest');
    return m;
  },
};

/** Methods of hexkeep.usage.v1.Usage. */
export const UsageService = {
  stored: {
    path: '/hexkeep.usage.v1.Usage/Stored',
    request: StoredRequest,
    response: StoredResponse,
    requestStream: false,
    responseStream: false,
  },
  traffic: {
    path: '/hexkeep.usage.v1.Usage/Traffic',
    request: TrafficRequest,
    response: TrafficResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
