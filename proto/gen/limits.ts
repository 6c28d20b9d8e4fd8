// Generated from proto/limits.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readUint64, skipField, type Writer, writeNumber } from '../wire.js';

export const AlarmOrigin = {
  UNRECORDED: 0,
  BY_MEMBER: 1,
  BY_OPERATOR: 2,
} as const;
export type AlarmOrigin = (typeof AlarmOrigin)[keyof typeof AlarmOrigin];

export interface LimitTable {
  revision: number;
  limits: NamedLimit[];
}

/** LimitTable as input to the encoder: omitted fields have their zero value. */
export interface LimitTableInit {
  revision?: number | undefined;
  limits?: readonly NamedLimitInit[] | undefined;
}

export const LimitTable: Codec<LimitTable, LimitTableInit> = {
  name: 'hexkeep.limits.v1.LimitTable',
  fields: { revision: 'number', limits: [() => NamedLimit] },
  empty(): LimitTable {
    return { revision: 0, limits: [] };
  },
  encodeTo(m: LimitTableInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.limits !== undefined) for (const v of m.limits) NamedLimit.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: LimitTableInit): Uint8Array {
    return encodeMessage(m, LimitTable.encodeTo);
  },
  decode(bytes: Uint8Array): LimitTable {
    return LimitTable.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitTable {
    if (end > r.len) throw new RangeError('truncated hexkeep.limits.v1.LimitTable');
    const m = LimitTable.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 18:
          m.limits.push(NamedLimit.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.limits.v1.LimitTable');
    return m;
  },
};

export interface NamedLimit {
  name: string;
  limit: Uint8Array;
}

/** NamedLimit as input to the encoder: omitted fields have their zero value. */
export interface NamedLimitInit {
  name?: string | undefined;
  limit?: Uint8Array | undefined;
}

export const NamedLimit: Codec<NamedLimit, NamedLimitInit> = {
  name: 'hexkeep.limits.v1.NamedLimit',
  fields: { name: 'string', limit: 'bytes' },
  empty(): NamedLimit {
    return { name: '', limit: EMPTY };
  },
  encodeTo(m: NamedLimitInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.limit !== undefined && m.limit.length > 0) w.uint32(18).bytes(m.limit);
    return w;
  },
  encode(m: NamedLimitInit): Uint8Array {
    return encodeMessage(m, NamedLimit.encodeTo);
  },
  decode(bytes: Uint8Array): NamedLimit {
    return NamedLimit.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): NamedLimit {
    if (end > r.len) throw new RangeError('truncated hexkeep.limits.v1.NamedLimit');
    const m = NamedLimit.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.limit = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.limits.v1.NamedLimit');
    return m;
  },
};

export interface LimitChange {
  name: string;
  limit: Uint8Array;
}

/** LimitChange as input to the encoder: omitted fields have their zero value. */
export interface LimitChangeInit {
  name?: string | undefined;
  limit?: Uint8Array | undefined;
}

export const LimitChange: Codec<LimitChange, LimitChangeInit> = {
  name: 'hexkeep.limits.v1.LimitChange',
  fields: { name: 'string', limit: 'bytes' },
  empty(): LimitChange {
    return { name: '', limit: EMPTY };
  },
  encodeTo(m: LimitChangeInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.limit !== undefined && m.limit.length > 0) w.uint32(18).bytes(m.limit);
    return w;
  },
  encode(m: LimitChangeInit): Uint8Array {
    return encodeMessage(m, LimitChange.encodeTo);
  },
  decode(bytes: Uint8Array): LimitChange {
    return LimitChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LimitChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.limits.v1.LimitChange');
    const m = LimitChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.limit = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.limits.v1.LimitChange');
    return m;
  },
};

export interface WithAlarmOrigin {
  origin: AlarmOrigin;
}

/** WithAlarmOrigin as input to the encoder: omitted fields have their zero value. */
export interface WithAlarmOriginInit {
  origin?: AlarmOrigin | undefined;
}

export const WithAlarmOrigin: Codec<WithAlarmOrigin, WithAlarmOriginInit> = {
  name: 'hexkeep.limits.v1.WithAlarmOrigin',
  fields: { origin: AlarmOrigin },
  empty(): WithAlarmOrigin {
    return { origin: 0 };
  },
  encodeTo(m: WithAlarmOriginInit, w: Writer): Writer {
    if (m.origin !== undefined && m.origin !== 0) w.uint32(8008).int32(m.origin);
    return w;
  },
  encode(m: WithAlarmOriginInit): Uint8Array {
    return encodeMessage(m, WithAlarmOrigin.encodeTo);
  },
  decode(bytes: Uint8Array): WithAlarmOrigin {
    return WithAlarmOrigin.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): WithAlarmOrigin {
    if (end > r.len) throw new RangeError('truncated hexkeep.limits.v1.WithAlarmOrigin');
    const m = WithAlarmOrigin.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8008:
          m.origin = r.int32() as AlarmOrigin;
          break;
        default:
          skipField(r, tag, [1001]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.limits.v1.WithAlarmOrigin');
    return m;
  },
};
