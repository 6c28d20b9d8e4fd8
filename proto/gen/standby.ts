// Generated from proto/standby.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, encodeMessage, fromUnsigned, Reader, readUint64, skipField, toUnsigned, type Writer, writeNumber } from '../wire.js';

export interface StandbyStatusRequest {
}

/** StandbyStatusRequest as input to the encoder: omitted fields have their zero value. */
export interface StandbyStatusRequestInit {
}

export const StandbyStatusRequest: Codec<StandbyStatusRequest, StandbyStatusRequestInit> = {
  name: 'hexkeep.standby.v1.StandbyStatusRequest',
  fields: {  },
  empty(): StandbyStatusRequest {
    return {  };
  },
  encodeTo(_m: StandbyStatusRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: StandbyStatusRequestInit): Uint8Array {
    return encodeMessage(m, StandbyStatusRequest.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyStatusRequest {
    return StandbyStatusRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyStatusRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.StandbyStatusRequest');
    const m = StandbyStatusRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyStatusRequest');
    return m;
  },
};

export interface StandbyStatus {
  state: string;
  clusterId: bigint;
  sourceUrls: string[];
  revision: number;
  sourceRevision: number;
  lagMs: number;
  problem: string;
  canFenceSource: boolean;
  canSwitchOver: boolean;
}

/** StandbyStatus as input to the encoder: omitted fields have their zero value. */
export interface StandbyStatusInit {
  state?: string | undefined;
  clusterId?: bigint | undefined;
  sourceUrls?: readonly string[] | undefined;
  revision?: number | undefined;
  sourceRevision?: number | undefined;
  lagMs?: number | undefined;
  problem?: string | undefined;
  canFenceSource?: boolean | undefined;
  canSwitchOver?: boolean | undefined;
}

export const StandbyStatus: Codec<StandbyStatus, StandbyStatusInit> = {
  name: 'hexkeep.standby.v1.StandbyStatus',
  fields: { state: 'string', clusterId: 'bigint', sourceUrls: ['string'], revision: 'number', sourceRevision: 'number', lagMs: 'number', problem: 'string', canFenceSource: 'bool', canSwitchOver: 'bool' },
  empty(): StandbyStatus {
    return { state: '', clusterId: 0n, sourceUrls: [], revision: 0, sourceRevision: 0, lagMs: 0, problem: '', canFenceSource: false, canSwitchOver: false };
  },
  encodeTo(m: StandbyStatusInit, w: Writer): Writer {
    if (m.state !== undefined && m.state.length > 0) w.uint32(10).string(m.state);
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(16).uint64(fromUnsigned(m.clusterId));
    if (m.sourceUrls !== undefined) for (const v of m.sourceUrls) w.uint32(26).string(v);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(32), m.revision);
    if (m.sourceRevision !== undefined && m.sourceRevision !== 0) writeNumber(w.uint32(40), m.sourceRevision);
    if (m.lagMs !== undefined && m.lagMs !== 0) writeNumber(w.uint32(48), m.lagMs);
    if (m.problem !== undefined && m.problem.length > 0) w.uint32(58).string(m.problem);
    if (m.canFenceSource === true) w.uint32(64).bool(m.canFenceSource);
    if (m.canSwitchOver === true) w.uint32(72).bool(m.canSwitchOver);
    return w;
  },
  encode(m: StandbyStatusInit): Uint8Array {
    return encodeMessage(m, StandbyStatus.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyStatus {
    return StandbyStatus.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyStatus {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.StandbyStatus');
    const m = StandbyStatus.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.state = r.string();
          break;
        case 16:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 26:
          m.sourceUrls.push(r.string());
          break;
        case 32:
          m.revision = readUint64(r);
          break;
        case 40:
          m.sourceRevision = readUint64(r);
          break;
        case 48:
          m.lagMs = readUint64(r);
          break;
        case 58:
          m.problem = r.string();
          break;
        case 64:
          m.canFenceSource = r.bool();
          break;
        case 72:
          m.canSwitchOver = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyStatus');
    return m;
  },
};

export interface StandbyPromoteRequest {
  force: boolean;
  bumpRevision: number;
  markCompacted: boolean;
  quietMs: number;
  timeoutMs: number;
  fenceSource: boolean;
  bumpByClock: boolean;
  switchover: boolean;
}

/** StandbyPromoteRequest as input to the encoder: omitted fields have their zero value. */
export interface StandbyPromoteRequestInit {
  force?: boolean | undefined;
  bumpRevision?: number | undefined;
  markCompacted?: boolean | undefined;
  quietMs?: number | undefined;
  timeoutMs?: number | undefined;
  fenceSource?: boolean | undefined;
  bumpByClock?: boolean | undefined;
  switchover?: boolean | undefined;
}

export const StandbyPromoteRequest: Codec<StandbyPromoteRequest, StandbyPromoteRequestInit> = {
  name: 'hexkeep.standby.v1.StandbyPromoteRequest',
  fields: { force: 'bool', bumpRevision: 'number', markCompacted: 'bool', quietMs: 'number', timeoutMs: 'number', fenceSource: 'bool', bumpByClock: 'bool', switchover: 'bool' },
  empty(): StandbyPromoteRequest {
    return { force: false, bumpRevision: 0, markCompacted: false, quietMs: 0, timeoutMs: 0, fenceSource: false, bumpByClock: false, switchover: false };
  },
  encodeTo(m: StandbyPromoteRequestInit, w: Writer): Writer {
    if (m.force === true) w.uint32(8).bool(m.force);
    if (m.bumpRevision !== undefined && m.bumpRevision !== 0) writeNumber(w.uint32(16), m.bumpRevision);
    if (m.markCompacted === true) w.uint32(24).bool(m.markCompacted);
    if (m.quietMs !== undefined && m.quietMs !== 0) w.uint32(32).uint32(m.quietMs);
    if (m.timeoutMs !== undefined && m.timeoutMs !== 0) w.uint32(40).uint32(m.timeoutMs);
    if (m.fenceSource === true) w.uint32(48).bool(m.fenceSource);
    if (m.bumpByClock === true) w.uint32(56).bool(m.bumpByClock);
    if (m.switchover === true) w.uint32(64).bool(m.switchover);
    return w;
  },
  encode(m: StandbyPromoteRequestInit): Uint8Array {
    return encodeMessage(m, StandbyPromoteRequest.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyPromoteRequest {
    return StandbyPromoteRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyPromoteRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.StandbyPromoteRequest');
    const m = StandbyPromoteRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.force = r.bool();
          break;
        case 16:
          m.bumpRevision = readUint64(r);
          break;
        case 24:
          m.markCompacted = r.bool();
          break;
        case 32:
          m.quietMs = r.uint32();
          break;
        case 40:
          m.timeoutMs = r.uint32();
          break;
        case 48:
          m.fenceSource = r.bool();
          break;
        case 56:
          m.bumpByClock = r.bool();
          break;
        case 64:
          m.switchover = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyPromoteRequest');
    return m;
  },
};

export interface StandbyPromoteResponse {
  alreadyPromoted: boolean;
  revision: number;
  warning: string;
}

/** StandbyPromoteResponse as input to the encoder: omitted fields have their zero value. */
export interface StandbyPromoteResponseInit {
  alreadyPromoted?: boolean | undefined;
  revision?: number | undefined;
  warning?: string | undefined;
}

export const StandbyPromoteResponse: Codec<StandbyPromoteResponse, StandbyPromoteResponseInit> = {
  name: 'hexkeep.standby.v1.StandbyPromoteResponse',
  fields: { alreadyPromoted: 'bool', revision: 'number', warning: 'string' },
  empty(): StandbyPromoteResponse {
    return { alreadyPromoted: false, revision: 0, warning: '' };
  },
  encodeTo(m: StandbyPromoteResponseInit, w: Writer): Writer {
    if (m.alreadyPromoted === true) w.uint32(8).bool(m.alreadyPromoted);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.warning !== undefined && m.warning.length > 0) w.uint32(26).string(m.warning);
    return w;
  },
  encode(m: StandbyPromoteResponseInit): Uint8Array {
    return encodeMessage(m, StandbyPromoteResponse.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyPromoteResponse {
    return StandbyPromoteResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyPromoteResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.StandbyPromoteResponse');
    const m = StandbyPromoteResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.alreadyPromoted = r.bool();
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 26:
          m.warning = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyPromoteResponse');
    return m;
  },
};

export interface StandbyCall {
  promote: StandbyPromoteRequest | undefined;
}

/** StandbyCall as input to the encoder: omitted fields have their zero value. */
export interface StandbyCallInit {
  promote?: StandbyPromoteRequestInit | undefined;
}

export const StandbyCall: Codec<StandbyCall, StandbyCallInit> = {
  name: 'hexkeep.standby.v1.StandbyCall',
  fields: { promote: () => StandbyPromoteRequest },
  empty(): StandbyCall {
    return { promote: undefined };
  },
  encodeTo(m: StandbyCallInit, w: Writer): Writer {
    if (m.promote !== undefined) StandbyPromoteRequest.encodeTo(m.promote, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: StandbyCallInit): Uint8Array {
    return encodeMessage(m, StandbyCall.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyCall {
    return StandbyCall.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyCall {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.StandbyCall');
    const m = StandbyCall.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.promote = StandbyPromoteRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyCall');
    return m;
  },
};

export interface FailoverState {
  epoch: number;
}

/** FailoverState as input to the encoder: omitted fields have their zero value. */
export interface FailoverStateInit {
  epoch?: number | undefined;
}

export const FailoverState: Codec<FailoverState, FailoverStateInit> = {
  name: 'hexkeep.standby.v1.FailoverState',
  fields: { epoch: 'number' },
  empty(): FailoverState {
    return { epoch: 0 };
  },
  encodeTo(m: FailoverStateInit, w: Writer): Writer {
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(8), m.epoch);
    return w;
  },
  encode(m: FailoverStateInit): Uint8Array {
    return encodeMessage(m, FailoverState.encodeTo);
  },
  decode(bytes: Uint8Array): FailoverState {
    return FailoverState.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): FailoverState {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.FailoverState');
    const m = FailoverState.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.epoch = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.FailoverState');
    return m;
  },
};

/** Methods of hexkeep.standby.v1.Standby. */
export const StandbyService = {
  status: {
    path: '/hexkeep.standby.v1.Standby/Status',
    request: StandbyStatusRequest,
    response: StandbyStatus,
    requestStream: false,
    responseStream: false,
  },
  promote: {
    path: '/hexkeep.standby.v1.Standby/Promote',
    request: StandbyPromoteRequest,
    response: StandbyPromoteResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
