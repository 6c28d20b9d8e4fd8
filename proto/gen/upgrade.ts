// Generated from proto/upgrade.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, encodeMessage, fromUnsigned, Reader, readUint64, skipField, toUnsigned, type Writer, writeNumber } from '../wire.js';

export interface UpgradeStatusRequest {
}

/** UpgradeStatusRequest as input to the encoder: omitted fields have their zero value. */
export interface UpgradeStatusRequestInit {
}

export const UpgradeStatusRequest: Codec<UpgradeStatusRequest, UpgradeStatusRequestInit> = {
  name: 'hexkeep.upgrade.v1.UpgradeStatusRequest',
  fields: {  },
  empty(): UpgradeStatusRequest {
    return {  };
  },
  encodeTo(_m: UpgradeStatusRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: UpgradeStatusRequestInit): Uint8Array {
    return encodeMessage(m, UpgradeStatusRequest.encodeTo);
  },
  decode(bytes: Uint8Array): UpgradeStatusRequest {
    return UpgradeStatusRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UpgradeStatusRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.upgrade.v1.UpgradeStatusRequest');
    const m = UpgradeStatusRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.upgrade.v1.UpgradeStatusRequest');
    return m;
  },
};

export interface UpgradeFinishRequest {
}

/** UpgradeFinishRequest as input to the encoder: omitted fields have their zero value. */
export interface UpgradeFinishRequestInit {
}

export const UpgradeFinishRequest: Codec<UpgradeFinishRequest, UpgradeFinishRequestInit> = {
  name: 'hexkeep.upgrade.v1.UpgradeFinishRequest',
  fields: {  },
  empty(): UpgradeFinishRequest {
    return {  };
  },
  encodeTo(_m: UpgradeFinishRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: UpgradeFinishRequestInit): Uint8Array {
    return encodeMessage(m, UpgradeFinishRequest.encodeTo);
  },
  decode(bytes: Uint8Array): UpgradeFinishRequest {
    return UpgradeFinishRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UpgradeFinishRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.upgrade.v1.UpgradeFinishRequest');
    const m = UpgradeFinishRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.upgrade.v1.UpgradeFinishRequest');
    return m;
  },
};

export interface UpgradeStatus {
  clusterVersion: number;
  newestClusterVersion: number;
  members: MemberRelease[];
  obstacle: string;
  finishesAutomatically: boolean;
  finishesInMs: number;
  hasLeader: boolean;
}

/** UpgradeStatus as input to the encoder: omitted fields have their zero value. */
export interface UpgradeStatusInit {
  clusterVersion?: number | undefined;
  newestClusterVersion?: number | undefined;
  members?: readonly MemberReleaseInit[] | undefined;
  obstacle?: string | undefined;
  finishesAutomatically?: boolean | undefined;
  finishesInMs?: number | undefined;
  hasLeader?: boolean | undefined;
}

export const UpgradeStatus: Codec<UpgradeStatus, UpgradeStatusInit> = {
  name: 'hexkeep.upgrade.v1.UpgradeStatus',
  fields: { clusterVersion: 'number', newestClusterVersion: 'number', members: [() => MemberRelease], obstacle: 'string', finishesAutomatically: 'bool', finishesInMs: 'number', hasLeader: 'bool' },
  empty(): UpgradeStatus {
    return { clusterVersion: 0, newestClusterVersion: 0, members: [], obstacle: '', finishesAutomatically: false, finishesInMs: 0, hasLeader: false };
  },
  encodeTo(m: UpgradeStatusInit, w: Writer): Writer {
    if (m.clusterVersion !== undefined && m.clusterVersion !== 0) w.uint32(8).uint32(m.clusterVersion);
    if (m.newestClusterVersion !== undefined && m.newestClusterVersion !== 0) w.uint32(16).uint32(m.newestClusterVersion);
    if (m.members !== undefined) for (const v of m.members) MemberRelease.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.obstacle !== undefined && m.obstacle.length > 0) w.uint32(34).string(m.obstacle);
    if (m.finishesAutomatically === true) w.uint32(40).bool(m.finishesAutomatically);
    if (m.finishesInMs !== undefined && m.finishesInMs !== 0) writeNumber(w.uint32(48), m.finishesInMs);
    if (m.hasLeader === true) w.uint32(56).bool(m.hasLeader);
    return w;
  },
  encode(m: UpgradeStatusInit): Uint8Array {
    return encodeMessage(m, UpgradeStatus.encodeTo);
  },
  decode(bytes: Uint8Array): UpgradeStatus {
    return UpgradeStatus.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UpgradeStatus {
    if (end > r.len) throw new RangeError('truncated hexkeep.upgrade.v1.UpgradeStatus');
    const m = UpgradeStatus.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterVersion = r.uint32();
          break;
        case 16:
          m.newestClusterVersion = r.uint32();
          break;
        case 26:
          m.members.push(MemberRelease.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 34:
          m.obstacle = r.string();
          break;
        case 40:
          m.finishesAutomatically = r.bool();
          break;
        case 48:
          m.finishesInMs = readUint64(r);
          break;
        case 56:
          m.hasLeader = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.upgrade.v1.UpgradeStatus');
    return m;
  },
};

export interface MemberRelease {
  memberId: bigint;
  name: string;
  connected: boolean;
  release: string;
  newestClusterVersion: number;
  conversion: ConversionStatus | undefined;
}

/** MemberRelease as input to the encoder: omitted fields have their zero value. */
export interface MemberReleaseInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  connected?: boolean | undefined;
  release?: string | undefined;
  newestClusterVersion?: number | undefined;
  conversion?: ConversionStatusInit | undefined;
}

export const MemberRelease: Codec<MemberRelease, MemberReleaseInit> = {
  name: 'hexkeep.upgrade.v1.MemberRelease',
  fields: { memberId: 'bigint', name: 'string', connected: 'bool', release: 'string', newestClusterVersion: 'number', conversion: () => ConversionStatus },
  empty(): MemberRelease {
    return { memberId: 0n, name: '', connected: false, release: '', newestClusterVersion: 0, conversion: undefined };
  },
  encodeTo(m: MemberReleaseInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.connected === true) w.uint32(24).bool(m.connected);
    if (m.release !== undefined && m.release.length > 0) w.uint32(34).string(m.release);
    if (m.newestClusterVersion !== undefined && m.newestClusterVersion !== 0) w.uint32(40).uint32(m.newestClusterVersion);
    if (m.conversion !== undefined) ConversionStatus.encodeTo(m.conversion, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: MemberReleaseInit): Uint8Array {
    return encodeMessage(m, MemberRelease.encodeTo);
  },
  decode(bytes: Uint8Array): MemberRelease {
    return MemberRelease.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberRelease {
    if (end > r.len) throw new RangeError('truncated hexkeep.upgrade.v1.MemberRelease');
    const m = MemberRelease.empty();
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
          m.connected = r.bool();
          break;
        case 34:
          m.release = r.string();
          break;
        case 40:
          m.newestClusterVersion = r.uint32();
          break;
        case 50:
          m.conversion = ConversionStatus.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.upgrade.v1.MemberRelease');
    return m;
  },
};

export interface ConversionStatus {
  isPending: boolean;
  isWaiting: boolean;
  isConverting: boolean;
  remainingBytes: number;
  problem: string;
}

/** ConversionStatus as input to the encoder: omitted fields have their zero value. */
export interface ConversionStatusInit {
  isPending?: boolean | undefined;
  isWaiting?: boolean | undefined;
  isConverting?: boolean | undefined;
  remainingBytes?: number | undefined;
  problem?: string | undefined;
}

export const ConversionStatus: Codec<ConversionStatus, ConversionStatusInit> = {
  name: 'hexkeep.upgrade.v1.ConversionStatus',
  fields: { isPending: 'bool', isWaiting: 'bool', isConverting: 'bool', remainingBytes: 'number', problem: 'string' },
  empty(): ConversionStatus {
    return { isPending: false, isWaiting: false, isConverting: false, remainingBytes: 0, problem: '' };
  },
  encodeTo(m: ConversionStatusInit, w: Writer): Writer {
    if (m.isPending === true) w.uint32(8).bool(m.isPending);
    if (m.isWaiting === true) w.uint32(16).bool(m.isWaiting);
    if (m.isConverting === true) w.uint32(24).bool(m.isConverting);
    if (m.remainingBytes !== undefined && m.remainingBytes !== 0) writeNumber(w.uint32(32), m.remainingBytes);
    if (m.problem !== undefined && m.problem.length > 0) w.uint32(42).string(m.problem);
    return w;
  },
  encode(m: ConversionStatusInit): Uint8Array {
    return encodeMessage(m, ConversionStatus.encodeTo);
  },
  decode(bytes: Uint8Array): ConversionStatus {
    return ConversionStatus.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ConversionStatus {
    if (end > r.len) throw new RangeError('truncated hexkeep.upgrade.v1.ConversionStatus');
    const m = ConversionStatus.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.isPending = r.bool();
          break;
        case 16:
          m.isWaiting = r.bool();
          break;
        case 24:
          m.isConverting = r.bool();
          break;
        case 32:
          m.remainingBytes = readUint64(r);
          break;
        case 42:
          m.problem = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.upgrade.v1.ConversionStatus');
    return m;
  },
};

export interface ClusterVersionChange {
  clusterVersion: number;
  incarnationId: bigint;
}

/** ClusterVersionChange as input to the encoder: omitted fields have their zero value. */
export interface ClusterVersionChangeInit {
  clusterVersion?: number | undefined;
  incarnationId?: bigint | undefined;
}

export const ClusterVersionChange: Codec<ClusterVersionChange, ClusterVersionChangeInit> = {
  name: 'hexkeep.upgrade.v1.ClusterVersionChange',
  fields: { clusterVersion: 'number', incarnationId: 'bigint' },
  empty(): ClusterVersionChange {
    return { clusterVersion: 0, incarnationId: 0n };
  },
  encodeTo(m: ClusterVersionChangeInit, w: Writer): Writer {
    if (m.clusterVersion !== undefined && m.clusterVersion !== 0) w.uint32(8).uint32(m.clusterVersion);
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(16).uint64(fromUnsigned(m.incarnationId));
    return w;
  },
  encode(m: ClusterVersionChangeInit): Uint8Array {
    return encodeMessage(m, ClusterVersionChange.encodeTo);
  },
  decode(bytes: Uint8Array): ClusterVersionChange {
    return ClusterVersionChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ClusterVersionChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.upgrade.v1.ClusterVersionChange');
    const m = ClusterVersionChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterVersion = r.uint32();
          break;
        case 16:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.upgrade.v1.ClusterVersionChange');
    return m;
  },
};

/** Methods of hexkeep.upgrade.v1.Upgrade. */
export const UpgradeService = {
  status: {
    path: '/hexkeep.upgrade.v1.Upgrade/Status',
    request: UpgradeStatusRequest,
    response: UpgradeStatus,
    requestStream: false,
    responseStream: false,
  },
  finish: {
    path: '/hexkeep.upgrade.v1.Upgrade/Finish',
    request: UpgradeFinishRequest,
    response: UpgradeStatus,
    requestStream: false,
    responseStream: false,
  },
} as const;
