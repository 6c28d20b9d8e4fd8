// Generated from proto/divergence.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readInt64, readUint64, skipField, type Writer, writeNumber } from '../wire.js';

export interface StateHashRequest {
  format: number;
  index: number;
  revision: number;
  compactRevision: number;
  urgent: boolean;
}

/** StateHashRequest as input to the encoder: omitted fields have their zero value. */
export interface StateHashRequestInit {
  format?: number | undefined;
  index?: number | undefined;
  revision?: number | undefined;
  compactRevision?: number | undefined;
  urgent?: boolean | undefined;
}

export const StateHashRequest: Codec<StateHashRequest, StateHashRequestInit> = {
  name: 'hexkeep.divergence.v1.StateHashRequest',
  fields: { format: 'number', index: 'number', revision: 'number', compactRevision: 'number', urgent: 'bool' },
  empty(): StateHashRequest {
    return { format: 0, index: 0, revision: 0, compactRevision: 0, urgent: false };
  },
  encodeTo(m: StateHashRequestInit, w: Writer): Writer {
    if (m.format !== undefined && m.format !== 0) w.uint32(8).uint32(m.format);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(16), m.index);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(24), m.revision);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(32), m.compactRevision);
    if (m.urgent === true) w.uint32(40).bool(m.urgent);
    return w;
  },
  encode(m: StateHashRequestInit): Uint8Array {
    return encodeMessage(m, StateHashRequest.encodeTo);
  },
  decode(bytes: Uint8Array): StateHashRequest {
    return StateHashRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StateHashRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.divergence.v1.StateHashRequest');
    const m = StateHashRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.format = r.uint32();
          break;
        case 16:
          m.index = readUint64(r);
          break;
        case 24:
          m.revision = readInt64(r);
          break;
        case 32:
          m.compactRevision = readInt64(r);
          break;
        case 40:
          m.urgent = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.divergence.v1.StateHashRequest');
    return m;
  },
};

export interface StateHashResponse {
  keys: Uint8Array;
  history: Uint8Array;
  tables: Uint8Array;
  index: number;
  revision: number;
}

/** StateHashResponse as input to the encoder: omitted fields have their zero value. */
export interface StateHashResponseInit {
  keys?: Uint8Array | undefined;
  history?: Uint8Array | undefined;
  tables?: Uint8Array | undefined;
  index?: number | undefined;
  revision?: number | undefined;
}

export const StateHashResponse: Codec<StateHashResponse, StateHashResponseInit> = {
  name: 'hexkeep.divergence.v1.StateHashResponse',
  fields: { keys: 'bytes', history: 'bytes', tables: 'bytes', index: 'number', revision: 'number' },
  empty(): StateHashResponse {
    return { keys: EMPTY, history: EMPTY, tables: EMPTY, index: 0, revision: 0 };
  },
  encodeTo(m: StateHashResponseInit, w: Writer): Writer {
    if (m.keys !== undefined && m.keys.length > 0) w.uint32(10).bytes(m.keys);
    if (m.history !== undefined && m.history.length > 0) w.uint32(18).bytes(m.history);
    if (m.tables !== undefined && m.tables.length > 0) w.uint32(26).bytes(m.tables);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(32), m.index);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(40), m.revision);
    return w;
  },
  encode(m: StateHashResponseInit): Uint8Array {
    return encodeMessage(m, StateHashResponse.encodeTo);
  },
  decode(bytes: Uint8Array): StateHashResponse {
    return StateHashResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StateHashResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.divergence.v1.StateHashResponse');
    const m = StateHashResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.keys = r.bytes();
          break;
        case 18:
          m.history = r.bytes();
          break;
        case 26:
          m.tables = r.bytes();
          break;
        case 32:
          m.index = readUint64(r);
          break;
        case 40:
          m.revision = readInt64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.divergence.v1.StateHashResponse');
    return m;
  },
};
