// Generated from proto/standby.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromUnsigned, Reader, readUint64, skipField, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { Event, type EventInit } from './kv.js';

export const SwitchoverStep = {
  NONE: 0,
  PROBE: 1,
  CHECK: 2,
  PAUSE: 3,
  HAND_OVER: 4,
  RESUME: 5,
  SKIP: 10,
} as const;
export type SwitchoverStep = (typeof SwitchoverStep)[keyof typeof SwitchoverStep];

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
  epoch: number;
  obstacle: string;
  warning: string;
  savesBeforeRejoin: boolean;
  conflict: string;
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
  epoch?: number | undefined;
  obstacle?: string | undefined;
  warning?: string | undefined;
  savesBeforeRejoin?: boolean | undefined;
  conflict?: string | undefined;
}

export const StandbyStatus: Codec<StandbyStatus, StandbyStatusInit> = {
  name: 'hexkeep.standby.v1.StandbyStatus',
  fields: { state: 'string', clusterId: 'bigint', sourceUrls: ['string'], revision: 'number', sourceRevision: 'number', lagMs: 'number', problem: 'string', canFenceSource: 'bool', canSwitchOver: 'bool', epoch: 'number', obstacle: 'string', warning: 'string', savesBeforeRejoin: 'bool', conflict: 'string' },
  empty(): StandbyStatus {
    return { state: '', clusterId: 0n, sourceUrls: [], revision: 0, sourceRevision: 0, lagMs: 0, problem: '', canFenceSource: false, canSwitchOver: false, epoch: 0, obstacle: '', warning: '', savesBeforeRejoin: false, conflict: '' };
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
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(80), m.epoch);
    if (m.obstacle !== undefined && m.obstacle.length > 0) w.uint32(90).string(m.obstacle);
    if (m.warning !== undefined && m.warning.length > 0) w.uint32(98).string(m.warning);
    if (m.savesBeforeRejoin === true) w.uint32(160).bool(m.savesBeforeRejoin);
    if (m.conflict !== undefined && m.conflict.length > 0) w.uint32(106).string(m.conflict);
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
        case 80:
          m.epoch = readUint64(r);
          break;
        case 90:
          m.obstacle = r.string();
          break;
        case 98:
          m.warning = r.string();
          break;
        case 160:
          m.savesBeforeRejoin = r.bool();
          break;
        case 106:
          m.conflict = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,20,13]);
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
  requireSwap: boolean;
  maxPauseMs: number;
  detach: boolean;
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
  requireSwap?: boolean | undefined;
  maxPauseMs?: number | undefined;
  detach?: boolean | undefined;
}

export const StandbyPromoteRequest: Codec<StandbyPromoteRequest, StandbyPromoteRequestInit> = {
  name: 'hexkeep.standby.v1.StandbyPromoteRequest',
  fields: { force: 'bool', bumpRevision: 'number', markCompacted: 'bool', quietMs: 'number', timeoutMs: 'number', fenceSource: 'bool', bumpByClock: 'bool', switchover: 'bool', requireSwap: 'bool', maxPauseMs: 'number', detach: 'bool' },
  empty(): StandbyPromoteRequest {
    return { force: false, bumpRevision: 0, markCompacted: false, quietMs: 0, timeoutMs: 0, fenceSource: false, bumpByClock: false, switchover: false, requireSwap: false, maxPauseMs: 0, detach: false };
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
    if (m.requireSwap === true) w.uint32(72).bool(m.requireSwap);
    if (m.maxPauseMs !== undefined && m.maxPauseMs !== 0) w.uint32(80).uint32(m.maxPauseMs);
    if (m.detach === true) w.uint32(88).bool(m.detach);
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
        case 72:
          m.requireSwap = r.bool();
          break;
        case 80:
          m.maxPauseMs = r.uint32();
          break;
        case 88:
          m.detach = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11]);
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
  epoch: number;
  swapped: boolean;
  pauseMs: number;
  source: string;
}

/** StandbyPromoteResponse as input to the encoder: omitted fields have their zero value. */
export interface StandbyPromoteResponseInit {
  alreadyPromoted?: boolean | undefined;
  revision?: number | undefined;
  warning?: string | undefined;
  epoch?: number | undefined;
  swapped?: boolean | undefined;
  pauseMs?: number | undefined;
  source?: string | undefined;
}

export const StandbyPromoteResponse: Codec<StandbyPromoteResponse, StandbyPromoteResponseInit> = {
  name: 'hexkeep.standby.v1.StandbyPromoteResponse',
  fields: { alreadyPromoted: 'bool', revision: 'number', warning: 'string', epoch: 'number', swapped: 'bool', pauseMs: 'number', source: 'string' },
  empty(): StandbyPromoteResponse {
    return { alreadyPromoted: false, revision: 0, warning: '', epoch: 0, swapped: false, pauseMs: 0, source: '' };
  },
  encodeTo(m: StandbyPromoteResponseInit, w: Writer): Writer {
    if (m.alreadyPromoted === true) w.uint32(8).bool(m.alreadyPromoted);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.warning !== undefined && m.warning.length > 0) w.uint32(26).string(m.warning);
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(32), m.epoch);
    if (m.swapped === true) w.uint32(40).bool(m.swapped);
    if (m.pauseMs !== undefined && m.pauseMs !== 0) w.uint32(48).uint32(m.pauseMs);
    if (m.source !== undefined && m.source.length > 0) w.uint32(58).string(m.source);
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
        case 32:
          m.epoch = readUint64(r);
          break;
        case 40:
          m.swapped = r.bool();
          break;
        case 48:
          m.pauseMs = r.uint32();
          break;
        case 58:
          m.source = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyPromoteResponse');
    return m;
  },
};

export interface RejoinRequest {
  list: KeyCursor | undefined;
  saved: LostRevisions | undefined;
  sourceUrls: string[];
  force: boolean;
  savesSnapshot: boolean;
}

/** RejoinRequest as input to the encoder: omitted fields have their zero value. */
export interface RejoinRequestInit {
  list?: KeyCursorInit | undefined;
  saved?: LostRevisionsInit | undefined;
  sourceUrls?: readonly string[] | undefined;
  force?: boolean | undefined;
  savesSnapshot?: boolean | undefined;
}

export const RejoinRequest: Codec<RejoinRequest, RejoinRequestInit> = {
  name: 'hexkeep.standby.v1.RejoinRequest',
  fields: { list: () => KeyCursor, saved: () => LostRevisions, sourceUrls: ['string'], force: 'bool', savesSnapshot: 'bool' },
  empty(): RejoinRequest {
    return { list: undefined, saved: undefined, sourceUrls: [], force: false, savesSnapshot: false };
  },
  encodeTo(m: RejoinRequestInit, w: Writer): Writer {
    if (m.list !== undefined) KeyCursor.encodeTo(m.list, w.uint32(10).fork()).ldelim();
    if (m.saved !== undefined) LostRevisions.encodeTo(m.saved, w.uint32(18).fork()).ldelim();
    if (m.sourceUrls !== undefined) for (const v of m.sourceUrls) w.uint32(26).string(v);
    if (m.force === true) w.uint32(32).bool(m.force);
    if (m.savesSnapshot === true) w.uint32(40).bool(m.savesSnapshot);
    return w;
  },
  encode(m: RejoinRequestInit): Uint8Array {
    return encodeMessage(m, RejoinRequest.encodeTo);
  },
  decode(bytes: Uint8Array): RejoinRequest {
    return RejoinRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RejoinRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.RejoinRequest');
    const m = RejoinRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.list = KeyCursor.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.saved = LostRevisions.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.sourceUrls.push(r.string());
          break;
        case 32:
          m.force = r.bool();
          break;
        case 40:
          m.savesSnapshot = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.RejoinRequest');
    return m;
  },
};

export interface RejoinResponse {
  lost: LostRevisions | undefined;
  events: Event[];
  next: KeyCursor | undefined;
  isLoading: boolean;
  sourceUrls: string[];
}

/** RejoinResponse as input to the encoder: omitted fields have their zero value. */
export interface RejoinResponseInit {
  lost?: LostRevisionsInit | undefined;
  events?: readonly EventInit[] | undefined;
  next?: KeyCursorInit | undefined;
  isLoading?: boolean | undefined;
  sourceUrls?: readonly string[] | undefined;
}

export const RejoinResponse: Codec<RejoinResponse, RejoinResponseInit> = {
  name: 'hexkeep.standby.v1.RejoinResponse',
  fields: { lost: () => LostRevisions, events: [() => Event], next: () => KeyCursor, isLoading: 'bool', sourceUrls: ['string'] },
  empty(): RejoinResponse {
    return { lost: undefined, events: [], next: undefined, isLoading: false, sourceUrls: [] };
  },
  encodeTo(m: RejoinResponseInit, w: Writer): Writer {
    if (m.lost !== undefined) LostRevisions.encodeTo(m.lost, w.uint32(10).fork()).ldelim();
    if (m.events !== undefined) for (const v of m.events) Event.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.next !== undefined) KeyCursor.encodeTo(m.next, w.uint32(26).fork()).ldelim();
    if (m.isLoading === true) w.uint32(32).bool(m.isLoading);
    if (m.sourceUrls !== undefined) for (const v of m.sourceUrls) w.uint32(42).string(v);
    return w;
  },
  encode(m: RejoinResponseInit): Uint8Array {
    return encodeMessage(m, RejoinResponse.encodeTo);
  },
  decode(bytes: Uint8Array): RejoinResponse {
    return RejoinResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RejoinResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.RejoinResponse');
    const m = RejoinResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.lost = LostRevisions.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.events.push(Event.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.next = KeyCursor.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 32:
          m.isLoading = r.bool();
          break;
        case 42:
          m.sourceUrls.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.RejoinResponse');
    return m;
  },
};

export interface LostRevisions {
  after: number;
  upTo: number;
  compactRevision: number;
  role: number;
}

/** LostRevisions as input to the encoder: omitted fields have their zero value. */
export interface LostRevisionsInit {
  after?: number | undefined;
  upTo?: number | undefined;
  compactRevision?: number | undefined;
  role?: number | undefined;
}

export const LostRevisions: Codec<LostRevisions, LostRevisionsInit> = {
  name: 'hexkeep.standby.v1.LostRevisions',
  fields: { after: 'number', upTo: 'number', compactRevision: 'number', role: 'number' },
  empty(): LostRevisions {
    return { after: 0, upTo: 0, compactRevision: 0, role: 0 };
  },
  encodeTo(m: LostRevisionsInit, w: Writer): Writer {
    if (m.after !== undefined && m.after !== 0) writeNumber(w.uint32(8), m.after);
    if (m.upTo !== undefined && m.upTo !== 0) writeNumber(w.uint32(16), m.upTo);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(24), m.compactRevision);
    if (m.role !== undefined && m.role !== 0) writeNumber(w.uint32(32), m.role);
    return w;
  },
  encode(m: LostRevisionsInit): Uint8Array {
    return encodeMessage(m, LostRevisions.encodeTo);
  },
  decode(bytes: Uint8Array): LostRevisions {
    return LostRevisions.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LostRevisions {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.LostRevisions');
    const m = LostRevisions.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.after = readUint64(r);
          break;
        case 16:
          m.upTo = readUint64(r);
          break;
        case 24:
          m.compactRevision = readUint64(r);
          break;
        case 32:
          m.role = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.LostRevisions');
    return m;
  },
};

export interface KeyCursor {
  key: Uint8Array;
  limit: number;
}

/** KeyCursor as input to the encoder: omitted fields have their zero value. */
export interface KeyCursorInit {
  key?: Uint8Array | undefined;
  limit?: number | undefined;
}

export const KeyCursor: Codec<KeyCursor, KeyCursorInit> = {
  name: 'hexkeep.standby.v1.KeyCursor',
  fields: { key: 'bytes', limit: 'number' },
  empty(): KeyCursor {
    return { key: EMPTY, limit: 0 };
  },
  encodeTo(m: KeyCursorInit, w: Writer): Writer {
    if (m.key !== undefined && m.key.length > 0) w.uint32(10).bytes(m.key);
    if (m.limit !== undefined && m.limit !== 0) w.uint32(16).uint32(m.limit);
    return w;
  },
  encode(m: KeyCursorInit): Uint8Array {
    return encodeMessage(m, KeyCursor.encodeTo);
  },
  decode(bytes: Uint8Array): KeyCursor {
    return KeyCursor.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): KeyCursor {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.KeyCursor');
    const m = KeyCursor.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.key = r.bytes();
          break;
        case 16:
          m.limit = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.KeyCursor');
    return m;
  },
};

export interface StandbyCall {
  promote: StandbyPromoteRequest | undefined;
  exchange: ExchangeRequest | undefined;
  awaitCounterparts: boolean;
  rejoin: RejoinRequest | undefined;
}

/** StandbyCall as input to the encoder: omitted fields have their zero value. */
export interface StandbyCallInit {
  promote?: StandbyPromoteRequestInit | undefined;
  exchange?: ExchangeRequestInit | undefined;
  awaitCounterparts?: boolean | undefined;
  rejoin?: RejoinRequestInit | undefined;
}

export const StandbyCall: Codec<StandbyCall, StandbyCallInit> = {
  name: 'hexkeep.standby.v1.StandbyCall',
  fields: { promote: () => StandbyPromoteRequest, exchange: () => ExchangeRequest, awaitCounterparts: 'bool', rejoin: () => RejoinRequest },
  empty(): StandbyCall {
    return { promote: undefined, exchange: undefined, awaitCounterparts: false, rejoin: undefined };
  },
  encodeTo(m: StandbyCallInit, w: Writer): Writer {
    if (m.promote !== undefined) StandbyPromoteRequest.encodeTo(m.promote, w.uint32(10).fork()).ldelim();
    if (m.exchange !== undefined) ExchangeRequest.encodeTo(m.exchange, w.uint32(18).fork()).ldelim();
    if (m.awaitCounterparts === true) w.uint32(24).bool(m.awaitCounterparts);
    if (m.rejoin !== undefined) RejoinRequest.encodeTo(m.rejoin, w.uint32(82).fork()).ldelim();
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
        case 18:
          m.exchange = ExchangeRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.awaitCounterparts = r.bool();
          break;
        case 82:
          m.rejoin = RejoinRequest.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,10]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.StandbyCall');
    return m;
  },
};

export interface FailoverState {
  epoch: number;
  counterpart: Counterpart | undefined;
  standbys: Counterpart[];
  hasServed: boolean;
  superseded: boolean;
  forkRevision: number;
  lostHistories: number;
  pause: Pause | undefined;
  handedOver: boolean;
  detached: boolean;
  primaryUrlHashes: number[];
  reloads: boolean;
}

/** FailoverState as input to the encoder: omitted fields have their zero value. */
export interface FailoverStateInit {
  epoch?: number | undefined;
  counterpart?: CounterpartInit | undefined;
  standbys?: readonly CounterpartInit[] | undefined;
  hasServed?: boolean | undefined;
  superseded?: boolean | undefined;
  forkRevision?: number | undefined;
  lostHistories?: number | undefined;
  pause?: PauseInit | undefined;
  handedOver?: boolean | undefined;
  detached?: boolean | undefined;
  primaryUrlHashes?: readonly number[] | undefined;
  reloads?: boolean | undefined;
}

export const FailoverState: Codec<FailoverState, FailoverStateInit> = {
  name: 'hexkeep.standby.v1.FailoverState',
  fields: { epoch: 'number', counterpart: () => Counterpart, standbys: [() => Counterpart], hasServed: 'bool', superseded: 'bool', forkRevision: 'number', lostHistories: 'number', pause: () => Pause, handedOver: 'bool', detached: 'bool', primaryUrlHashes: ['number'], reloads: 'bool' },
  empty(): FailoverState {
    return { epoch: 0, counterpart: undefined, standbys: [], hasServed: false, superseded: false, forkRevision: 0, lostHistories: 0, pause: undefined, handedOver: false, detached: false, primaryUrlHashes: [], reloads: false };
  },
  encodeTo(m: FailoverStateInit, w: Writer): Writer {
    if (m.epoch !== undefined && m.epoch !== 0) writeNumber(w.uint32(8), m.epoch);
    if (m.counterpart !== undefined) Counterpart.encodeTo(m.counterpart, w.uint32(18).fork()).ldelim();
    if (m.standbys !== undefined) for (const v of m.standbys) Counterpart.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.hasServed === true) w.uint32(32).bool(m.hasServed);
    if (m.superseded === true) w.uint32(40).bool(m.superseded);
    if (m.forkRevision !== undefined && m.forkRevision !== 0) writeNumber(w.uint32(48), m.forkRevision);
    if (m.lostHistories !== undefined && m.lostHistories !== 0) w.uint32(56).uint32(m.lostHistories);
    if (m.pause !== undefined) Pause.encodeTo(m.pause, w.uint32(66).fork()).ldelim();
    if (m.handedOver === true) w.uint32(72).bool(m.handedOver);
    if (m.detached === true) w.uint32(80).bool(m.detached);
    if (m.primaryUrlHashes !== undefined && m.primaryUrlHashes.length > 0) {
      w.uint32(90).fork();
      for (const v of m.primaryUrlHashes) w.uint32(v);
      w.ldelim();
    }
    if (m.reloads === true) w.uint32(160).bool(m.reloads);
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
        case 18:
          m.counterpart = Counterpart.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.standbys.push(Counterpart.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.hasServed = r.bool();
          break;
        case 40:
          m.superseded = r.bool();
          break;
        case 48:
          m.forkRevision = readUint64(r);
          break;
        case 56:
          m.lostHistories = r.uint32();
          break;
        case 66:
          m.pause = Pause.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 72:
          m.handedOver = r.bool();
          break;
        case 80:
          m.detached = r.bool();
          break;
        case 88:
          m.primaryUrlHashes.push(r.uint32());
          break;
        case 90: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.primaryUrlHashes.push(r.uint32());
          break;
        }
        case 160:
          m.reloads = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,20]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.FailoverState');
    return m;
  },
};

export interface Counterpart {
  clusterId: bigint;
  incarnationId: bigint;
  urls: string[];
  regions: string[];
}

/** Counterpart as input to the encoder: omitted fields have their zero value. */
export interface CounterpartInit {
  clusterId?: bigint | undefined;
  incarnationId?: bigint | undefined;
  urls?: readonly string[] | undefined;
  regions?: readonly string[] | undefined;
}

export const Counterpart: Codec<Counterpart, CounterpartInit> = {
  name: 'hexkeep.standby.v1.Counterpart',
  fields: { clusterId: 'bigint', incarnationId: 'bigint', urls: ['string'], regions: ['string'] },
  empty(): Counterpart {
    return { clusterId: 0n, incarnationId: 0n, urls: [], regions: [] };
  },
  encodeTo(m: CounterpartInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(16).uint64(fromUnsigned(m.incarnationId));
    if (m.urls !== undefined) for (const v of m.urls) w.uint32(26).string(v);
    if (m.regions !== undefined) for (const v of m.regions) w.uint32(34).string(v);
    return w;
  },
  encode(m: CounterpartInit): Uint8Array {
    return encodeMessage(m, Counterpart.encodeTo);
  },
  decode(bytes: Uint8Array): Counterpart {
    return Counterpart.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Counterpart {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.Counterpart');
    const m = Counterpart.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 16:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 26:
          m.urls.push(r.string());
          break;
        case 34:
          m.regions.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.Counterpart');
    return m;
  },
};

export interface Pause {
  pauseId: number;
  standby: Counterpart | undefined;
  startedMs: number;
  limitMs: number;
}

/** Pause as input to the encoder: omitted fields have their zero value. */
export interface PauseInit {
  pauseId?: number | undefined;
  standby?: CounterpartInit | undefined;
  startedMs?: number | undefined;
  limitMs?: number | undefined;
}

export const Pause: Codec<Pause, PauseInit> = {
  name: 'hexkeep.standby.v1.Pause',
  fields: { pauseId: 'number', standby: () => Counterpart, startedMs: 'number', limitMs: 'number' },
  empty(): Pause {
    return { pauseId: 0, standby: undefined, startedMs: 0, limitMs: 0 };
  },
  encodeTo(m: PauseInit, w: Writer): Writer {
    if (m.pauseId !== undefined && m.pauseId !== 0) writeNumber(w.uint32(8), m.pauseId);
    if (m.standby !== undefined) Counterpart.encodeTo(m.standby, w.uint32(18).fork()).ldelim();
    if (m.startedMs !== undefined && m.startedMs !== 0) writeNumber(w.uint32(24), m.startedMs);
    if (m.limitMs !== undefined && m.limitMs !== 0) w.uint32(32).uint32(m.limitMs);
    return w;
  },
  encode(m: PauseInit): Uint8Array {
    return encodeMessage(m, Pause.encodeTo);
  },
  decode(bytes: Uint8Array): Pause {
    return Pause.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Pause {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.Pause');
    const m = Pause.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.pauseId = readUint64(r);
          break;
        case 18:
          m.standby = Counterpart.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.startedMs = readUint64(r);
          break;
        case 32:
          m.limitMs = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.Pause');
    return m;
  },
};

export interface ClusterRole {
  cluster: Counterpart | undefined;
  state: FailoverState | undefined;
  isReadOnly: boolean;
  revision: number;
  clientIncarnationId: bigint;
  isLoading: boolean;
}

/** ClusterRole as input to the encoder: omitted fields have their zero value. */
export interface ClusterRoleInit {
  cluster?: CounterpartInit | undefined;
  state?: FailoverStateInit | undefined;
  isReadOnly?: boolean | undefined;
  revision?: number | undefined;
  clientIncarnationId?: bigint | undefined;
  isLoading?: boolean | undefined;
}

export const ClusterRole: Codec<ClusterRole, ClusterRoleInit> = {
  name: 'hexkeep.standby.v1.ClusterRole',
  fields: { cluster: () => Counterpart, state: () => FailoverState, isReadOnly: 'bool', revision: 'number', clientIncarnationId: 'bigint', isLoading: 'bool' },
  empty(): ClusterRole {
    return { cluster: undefined, state: undefined, isReadOnly: false, revision: 0, clientIncarnationId: 0n, isLoading: false };
  },
  encodeTo(m: ClusterRoleInit, w: Writer): Writer {
    if (m.cluster !== undefined) Counterpart.encodeTo(m.cluster, w.uint32(10).fork()).ldelim();
    if (m.state !== undefined) FailoverState.encodeTo(m.state, w.uint32(18).fork()).ldelim();
    if (m.isReadOnly === true) w.uint32(24).bool(m.isReadOnly);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(32), m.revision);
    if (m.clientIncarnationId !== undefined && m.clientIncarnationId !== 0n) w.uint32(40).uint64(fromUnsigned(m.clientIncarnationId));
    if (m.isLoading === true) w.uint32(48).bool(m.isLoading);
    return w;
  },
  encode(m: ClusterRoleInit): Uint8Array {
    return encodeMessage(m, ClusterRole.encodeTo);
  },
  decode(bytes: Uint8Array): ClusterRole {
    return ClusterRole.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ClusterRole {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.ClusterRole');
    const m = ClusterRole.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.cluster = Counterpart.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.state = FailoverState.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.isReadOnly = r.bool();
          break;
        case 32:
          m.revision = readUint64(r);
          break;
        case 40:
          m.clientIncarnationId = toUnsigned(r.uint64());
          break;
        case 48:
          m.isLoading = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.ClusterRole');
    return m;
  },
};

export interface ExchangeRequest {
  sender: ClusterRole | undefined;
  step: SwitchoverStep;
  pauseId: number;
  limitMs: number;
}

/** ExchangeRequest as input to the encoder: omitted fields have their zero value. */
export interface ExchangeRequestInit {
  sender?: ClusterRoleInit | undefined;
  step?: SwitchoverStep | undefined;
  pauseId?: number | undefined;
  limitMs?: number | undefined;
}

export const ExchangeRequest: Codec<ExchangeRequest, ExchangeRequestInit> = {
  name: 'hexkeep.standby.v1.ExchangeRequest',
  fields: { sender: () => ClusterRole, step: SwitchoverStep, pauseId: 'number', limitMs: 'number' },
  empty(): ExchangeRequest {
    return { sender: undefined, step: 0, pauseId: 0, limitMs: 0 };
  },
  encodeTo(m: ExchangeRequestInit, w: Writer): Writer {
    if (m.sender !== undefined) ClusterRole.encodeTo(m.sender, w.uint32(10).fork()).ldelim();
    if (m.step !== undefined && m.step !== 0) w.uint32(16).int32(m.step);
    if (m.pauseId !== undefined && m.pauseId !== 0) writeNumber(w.uint32(24), m.pauseId);
    if (m.limitMs !== undefined && m.limitMs !== 0) w.uint32(32).uint32(m.limitMs);
    return w;
  },
  encode(m: ExchangeRequestInit): Uint8Array {
    return encodeMessage(m, ExchangeRequest.encodeTo);
  },
  decode(bytes: Uint8Array): ExchangeRequest {
    return ExchangeRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ExchangeRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.ExchangeRequest');
    const m = ExchangeRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.sender = ClusterRole.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.step = r.int32() as SwitchoverStep;
          break;
        case 24:
          m.pauseId = readUint64(r);
          break;
        case 32:
          m.limitMs = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.ExchangeRequest');
    return m;
  },
};

export interface ExchangeResponse {
  role: ClusterRole | undefined;
  followProblem: string;
  isCopy: boolean;
}

/** ExchangeResponse as input to the encoder: omitted fields have their zero value. */
export interface ExchangeResponseInit {
  role?: ClusterRoleInit | undefined;
  followProblem?: string | undefined;
  isCopy?: boolean | undefined;
}

export const ExchangeResponse: Codec<ExchangeResponse, ExchangeResponseInit> = {
  name: 'hexkeep.standby.v1.ExchangeResponse',
  fields: { role: () => ClusterRole, followProblem: 'string', isCopy: 'bool' },
  empty(): ExchangeResponse {
    return { role: undefined, followProblem: '', isCopy: false };
  },
  encodeTo(m: ExchangeResponseInit, w: Writer): Writer {
    if (m.role !== undefined) ClusterRole.encodeTo(m.role, w.uint32(10).fork()).ldelim();
    if (m.followProblem !== undefined && m.followProblem.length > 0) w.uint32(18).string(m.followProblem);
    if (m.isCopy === true) w.uint32(24).bool(m.isCopy);
    return w;
  },
  encode(m: ExchangeResponseInit): Uint8Array {
    return encodeMessage(m, ExchangeResponse.encodeTo);
  },
  decode(bytes: Uint8Array): ExchangeResponse {
    return ExchangeResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ExchangeResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.standby.v1.ExchangeResponse');
    const m = ExchangeResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.role = ClusterRole.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.followProblem = r.string();
          break;
        case 24:
          m.isCopy = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.standby.v1.ExchangeResponse');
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
  exchange: {
    path: '/hexkeep.standby.v1.Standby/Exchange',
    request: ExchangeRequest,
    response: ExchangeResponse,
    requestStream: false,
    responseStream: false,
  },
  rejoin: {
    path: '/hexkeep.standby.v1.Standby/Rejoin',
    request: RejoinRequest,
    response: RejoinResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
