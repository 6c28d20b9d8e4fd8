// Generated from proto/time.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readUint64, skipField, type Writer, writeNumber } from '../wire.js';
import { ResponseHeader, type ResponseHeaderInit } from './rpc.js';

export interface RevisionAtRequest {
  timeMs: number;
}

/** RevisionAtRequest as input to the encoder: omitted fields have their zero value. */
export interface RevisionAtRequestInit {
  timeMs?: number | undefined;
}

export const RevisionAtRequest: Codec<RevisionAtRequest, RevisionAtRequestInit> = {
  name: 'hexkeep.time.v1.RevisionAtRequest',
  fields: { timeMs: 'number' },
  empty(): RevisionAtRequest {
    return { timeMs: 0 };
  },
  encodeTo(m: RevisionAtRequestInit, w: Writer): Writer {
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(8), m.timeMs);
    return w;
  },
  encode(m: RevisionAtRequestInit): Uint8Array {
    return encodeMessage(m, RevisionAtRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RevisionAtRequest {
    return RevisionAtRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RevisionAtRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.RevisionAtRequest');
    const m = RevisionAtRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.timeMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.RevisionAtRequest');
    return m;
  },
};

export interface RevisionAtResponse {
  header: ResponseHeader | undefined;
  revision: number;
  uncertaintyMs: number;
  oldestTimeMs: number;
  nowMs: number;
}

/** RevisionAtResponse as input to the encoder: omitted fields have their zero value. */
export interface RevisionAtResponseInit {
  header?: ResponseHeaderInit | undefined;
  revision?: number | undefined;
  uncertaintyMs?: number | undefined;
  oldestTimeMs?: number | undefined;
  nowMs?: number | undefined;
}

export const RevisionAtResponse: Codec<RevisionAtResponse, RevisionAtResponseInit> = {
  name: 'hexkeep.time.v1.RevisionAtResponse',
  fields: { header: () => ResponseHeader, revision: 'number', uncertaintyMs: 'number', oldestTimeMs: 'number', nowMs: 'number' },
  empty(): RevisionAtResponse {
    return { header: undefined, revision: 0, uncertaintyMs: 0, oldestTimeMs: 0, nowMs: 0 };
  },
  encodeTo(m: RevisionAtResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.uncertaintyMs !== undefined && m.uncertaintyMs !== 0) writeNumber(w.uint32(24), m.uncertaintyMs);
    if (m.oldestTimeMs !== undefined && m.oldestTimeMs !== 0) writeNumber(w.uint32(32), m.oldestTimeMs);
    if (m.nowMs !== undefined && m.nowMs !== 0) writeNumber(w.uint32(40), m.nowMs);
    return w;
  },
  encode(m: RevisionAtResponseInit): Uint8Array {
    return encodeMessage(m, RevisionAtResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RevisionAtResponse {
    return RevisionAtResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RevisionAtResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.RevisionAtResponse');
    const m = RevisionAtResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 24:
          m.uncertaintyMs = readUint64(r);
          break;
        case 32:
          m.oldestTimeMs = readUint64(r);
          break;
        case 40:
          m.nowMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.RevisionAtResponse');
    return m;
  },
};

export interface TimeOfRequest {
  revision: number;
}

/** TimeOfRequest as input to the encoder: omitted fields have their zero value. */
export interface TimeOfRequestInit {
  revision?: number | undefined;
}

export const TimeOfRequest: Codec<TimeOfRequest, TimeOfRequestInit> = {
  name: 'hexkeep.time.v1.TimeOfRequest',
  fields: { revision: 'number' },
  empty(): TimeOfRequest {
    return { revision: 0 };
  },
  encodeTo(m: TimeOfRequestInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    return w;
  },
  encode(m: TimeOfRequestInit): Uint8Array {
    return encodeMessage(m, TimeOfRequest.encodeTo);
  },
  decode(bytes: Uint8Array): TimeOfRequest {
    return TimeOfRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TimeOfRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.TimeOfRequest');
    const m = TimeOfRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.TimeOfRequest');
    return m;
  },
};

export interface TimeOfResponse {
  header: ResponseHeader | undefined;
  sample: TimeSample | undefined;
}

/** TimeOfResponse as input to the encoder: omitted fields have their zero value. */
export interface TimeOfResponseInit {
  header?: ResponseHeaderInit | undefined;
  sample?: TimeSampleInit | undefined;
}

export const TimeOfResponse: Codec<TimeOfResponse, TimeOfResponseInit> = {
  name: 'hexkeep.time.v1.TimeOfResponse',
  fields: { header: () => ResponseHeader, sample: () => TimeSample },
  empty(): TimeOfResponse {
    return { header: undefined, sample: undefined };
  },
  encodeTo(m: TimeOfResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.sample !== undefined) TimeSample.encodeTo(m.sample, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: TimeOfResponseInit): Uint8Array {
    return encodeMessage(m, TimeOfResponse.encodeTo);
  },
  decode(bytes: Uint8Array): TimeOfResponse {
    return TimeOfResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TimeOfResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.TimeOfResponse');
    const m = TimeOfResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.sample = TimeSample.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.TimeOfResponse');
    return m;
  },
};

export interface LastDeletionRequest {
  key: Uint8Array;
  revision: number;
}

/** LastDeletionRequest as input to the encoder: omitted fields have their zero value. */
export interface LastDeletionRequestInit {
  key?: Uint8Array | undefined;
  revision?: number | undefined;
}

export const LastDeletionRequest: Codec<LastDeletionRequest, LastDeletionRequestInit> = {
  name: 'hexkeep.time.v1.LastDeletionRequest',
  fields: { key: 'bytes', revision: 'number' },
  empty(): LastDeletionRequest {
    return { key: EMPTY, revision: 0 };
  },
  encodeTo(m: LastDeletionRequestInit, w: Writer): Writer {
    if (m.key !== undefined && m.key.length > 0) w.uint32(10).bytes(m.key);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    return w;
  },
  encode(m: LastDeletionRequestInit): Uint8Array {
    return encodeMessage(m, LastDeletionRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LastDeletionRequest {
    return LastDeletionRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LastDeletionRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.LastDeletionRequest');
    const m = LastDeletionRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.key = r.bytes();
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.LastDeletionRequest');
    return m;
  },
};

export interface LastDeletionResponse {
  revision: number;
}

/** LastDeletionResponse as input to the encoder: omitted fields have their zero value. */
export interface LastDeletionResponseInit {
  revision?: number | undefined;
}

export const LastDeletionResponse: Codec<LastDeletionResponse, LastDeletionResponseInit> = {
  name: 'hexkeep.time.v1.LastDeletionResponse',
  fields: { revision: 'number' },
  empty(): LastDeletionResponse {
    return { revision: 0 };
  },
  encodeTo(m: LastDeletionResponseInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    return w;
  },
  encode(m: LastDeletionResponseInit): Uint8Array {
    return encodeMessage(m, LastDeletionResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LastDeletionResponse {
    return LastDeletionResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LastDeletionResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.LastDeletionResponse');
    const m = LastDeletionResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.LastDeletionResponse');
    return m;
  },
};

export interface TimeSample {
  revision: number;
  earliestMs: number;
  latestMs: number;
}

/** TimeSample as input to the encoder: omitted fields have their zero value. */
export interface TimeSampleInit {
  revision?: number | undefined;
  earliestMs?: number | undefined;
  latestMs?: number | undefined;
}

export const TimeSample: Codec<TimeSample, TimeSampleInit> = {
  name: 'hexkeep.time.v1.TimeSample',
  fields: { revision: 'number', earliestMs: 'number', latestMs: 'number' },
  empty(): TimeSample {
    return { revision: 0, earliestMs: 0, latestMs: 0 };
  },
  encodeTo(m: TimeSampleInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.earliestMs !== undefined && m.earliestMs !== 0) writeNumber(w.uint32(16), m.earliestMs);
    if (m.latestMs !== undefined && m.latestMs !== 0) writeNumber(w.uint32(24), m.latestMs);
    return w;
  },
  encode(m: TimeSampleInit): Uint8Array {
    return encodeMessage(m, TimeSample.encodeTo);
  },
  decode(bytes: Uint8Array): TimeSample {
    return TimeSample.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TimeSample {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.TimeSample');
    const m = TimeSample.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 16:
          m.earliestMs = readUint64(r);
          break;
        case 24:
          m.latestMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.TimeSample');
    return m;
  },
};

export interface RecordTime {
  revision: number;
  earliestMs: number;
  latestMs: number;
  keepsLater: boolean;
}

/** RecordTime as input to the encoder: omitted fields have their zero value. */
export interface RecordTimeInit {
  revision?: number | undefined;
  earliestMs?: number | undefined;
  latestMs?: number | undefined;
  keepsLater?: boolean | undefined;
}

export const RecordTime: Codec<RecordTime, RecordTimeInit> = {
  name: 'hexkeep.time.v1.RecordTime',
  fields: { revision: 'number', earliestMs: 'number', latestMs: 'number', keepsLater: 'bool' },
  empty(): RecordTime {
    return { revision: 0, earliestMs: 0, latestMs: 0, keepsLater: false };
  },
  encodeTo(m: RecordTimeInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.earliestMs !== undefined && m.earliestMs !== 0) writeNumber(w.uint32(16), m.earliestMs);
    if (m.latestMs !== undefined && m.latestMs !== 0) writeNumber(w.uint32(24), m.latestMs);
    if (m.keepsLater === true) w.uint32(32).bool(m.keepsLater);
    return w;
  },
  encode(m: RecordTimeInit): Uint8Array {
    return encodeMessage(m, RecordTime.encodeTo);
  },
  decode(bytes: Uint8Array): RecordTime {
    return RecordTime.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RecordTime {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.RecordTime');
    const m = RecordTime.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 16:
          m.earliestMs = readUint64(r);
          break;
        case 24:
          m.latestMs = readUint64(r);
          break;
        case 32:
          m.keepsLater = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.RecordTime');
    return m;
  },
};

export interface TimeSamples {
  samples: TimeSample[];
}

/** TimeSamples as input to the encoder: omitted fields have their zero value. */
export interface TimeSamplesInit {
  samples?: readonly TimeSampleInit[] | undefined;
}

export const TimeSamples: Codec<TimeSamples, TimeSamplesInit> = {
  name: 'hexkeep.time.v1.TimeSamples',
  fields: { samples: [() => TimeSample] },
  empty(): TimeSamples {
    return { samples: [] };
  },
  encodeTo(m: TimeSamplesInit, w: Writer): Writer {
    if (m.samples !== undefined) for (const v of m.samples) TimeSample.encodeTo(v, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: TimeSamplesInit): Uint8Array {
    return encodeMessage(m, TimeSamples.encodeTo);
  },
  decode(bytes: Uint8Array): TimeSamples {
    return TimeSamples.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): TimeSamples {
    if (end > r.len) throw new RangeError('truncated hexkeep.time.v1.TimeSamples');
    const m = TimeSamples.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.samples.push(TimeSample.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.time.v1.TimeSamples');
    return m;
  },
};

/** Methods of hexkeep.time.v1.Time. */
export const TimeService = {
  revisionAt: {
    path: '/hexkeep.time.v1.Time/RevisionAt',
    request: RevisionAtRequest,
    response: RevisionAtResponse,
    requestStream: false,
    responseStream: false,
  },
  timeOf: {
    path: '/hexkeep.time.v1.Time/TimeOf',
    request: TimeOfRequest,
    response: TimeOfResponse,
    requestStream: false,
    responseStream: false,
  },
  lastDeletion: {
    path: '/hexkeep.time.v1.Time/LastDeletion',
    request: LastDeletionRequest,
    response: LastDeletionResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
