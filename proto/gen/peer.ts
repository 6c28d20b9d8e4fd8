// Generated from proto/peer.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromUnsigned, Reader, readUint64, skipField, toUnsigned, type Writer, writeNumber } from '../wire.js';

export interface Frame {
  hello: Hello | undefined;
  raft: RaftMessage[];
  calls: PeerCall[];
  replies: PeerReply[];
  refused: string;
  heartbeats: number[];
  heartbeatAcks: number[];
  beat: Beat | undefined;
  query: MemberQuery | undefined;
  answer: MemberAnswer | undefined;
  lineage: PeerLineage | undefined;
  wallMs: number;
  chunk: SnapshotChunk | undefined;
  sequence: number;
  acknowledged: number;
  fragments: Fragment[];
  hearsNothing: boolean;
  closing: boolean;
  wantsAck: boolean;
  challenge: Challenge | undefined;
  proof: Proof | undefined;
}

/** Frame as input to the encoder: omitted fields have their zero value. */
export interface FrameInit {
  hello?: HelloInit | undefined;
  raft?: readonly RaftMessageInit[] | undefined;
  calls?: readonly PeerCallInit[] | undefined;
  replies?: readonly PeerReplyInit[] | undefined;
  refused?: string | undefined;
  heartbeats?: readonly number[] | undefined;
  heartbeatAcks?: readonly number[] | undefined;
  beat?: BeatInit | undefined;
  query?: MemberQueryInit | undefined;
  answer?: MemberAnswerInit | undefined;
  lineage?: PeerLineageInit | undefined;
  wallMs?: number | undefined;
  chunk?: SnapshotChunkInit | undefined;
  sequence?: number | undefined;
  acknowledged?: number | undefined;
  fragments?: readonly FragmentInit[] | undefined;
  hearsNothing?: boolean | undefined;
  closing?: boolean | undefined;
  wantsAck?: boolean | undefined;
  challenge?: ChallengeInit | undefined;
  proof?: ProofInit | undefined;
}

export const Frame: Codec<Frame, FrameInit> = {
  name: 'hexkeep.peer.v1.Frame',
  fields: { hello: () => Hello, raft: [() => RaftMessage], calls: [() => PeerCall], replies: [() => PeerReply], refused: 'string', heartbeats: ['number'], heartbeatAcks: ['number'], beat: () => Beat, query: () => MemberQuery, answer: () => MemberAnswer, lineage: () => PeerLineage, wallMs: 'number', chunk: () => SnapshotChunk, sequence: 'number', acknowledged: 'number', fragments: [() => Fragment], hearsNothing: 'bool', closing: 'bool', wantsAck: 'bool', challenge: () => Challenge, proof: () => Proof },
  empty(): Frame {
    return { hello: undefined, raft: [], calls: [], replies: [], refused: '', heartbeats: [], heartbeatAcks: [], beat: undefined, query: undefined, answer: undefined, lineage: undefined, wallMs: 0, chunk: undefined, sequence: 0, acknowledged: 0, fragments: [], hearsNothing: false, closing: false, wantsAck: false, challenge: undefined, proof: undefined };
  },
  encodeTo(m: FrameInit, w: Writer): Writer {
    if (m.hello !== undefined) Hello.encodeTo(m.hello, w.uint32(10).fork()).ldelim();
    if (m.raft !== undefined) for (const v of m.raft) RaftMessage.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.calls !== undefined) for (const v of m.calls) PeerCall.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.replies !== undefined) for (const v of m.replies) PeerReply.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.refused !== undefined && m.refused.length > 0) w.uint32(42).string(m.refused);
    if (m.heartbeats !== undefined && m.heartbeats.length > 0) {
      w.uint32(50).fork();
      for (const v of m.heartbeats) writeNumber(w, v);
      w.ldelim();
    }
    if (m.heartbeatAcks !== undefined && m.heartbeatAcks.length > 0) {
      w.uint32(58).fork();
      for (const v of m.heartbeatAcks) writeNumber(w, v);
      w.ldelim();
    }
    if (m.beat !== undefined) Beat.encodeTo(m.beat, w.uint32(66).fork()).ldelim();
    if (m.query !== undefined) MemberQuery.encodeTo(m.query, w.uint32(74).fork()).ldelim();
    if (m.answer !== undefined) MemberAnswer.encodeTo(m.answer, w.uint32(82).fork()).ldelim();
    if (m.lineage !== undefined) PeerLineage.encodeTo(m.lineage, w.uint32(90).fork()).ldelim();
    if (m.wallMs !== undefined && m.wallMs !== 0) writeNumber(w.uint32(96), m.wallMs);
    if (m.chunk !== undefined) SnapshotChunk.encodeTo(m.chunk, w.uint32(106).fork()).ldelim();
    if (m.sequence !== undefined && m.sequence !== 0) writeNumber(w.uint32(112), m.sequence);
    if (m.acknowledged !== undefined && m.acknowledged !== 0) writeNumber(w.uint32(120), m.acknowledged);
    if (m.fragments !== undefined) for (const v of m.fragments) Fragment.encodeTo(v, w.uint32(130).fork()).ldelim();
    if (m.hearsNothing === true) w.uint32(136).bool(m.hearsNothing);
    if (m.closing === true) w.uint32(144).bool(m.closing);
    if (m.wantsAck === true) w.uint32(152).bool(m.wantsAck);
    if (m.challenge !== undefined) Challenge.encodeTo(m.challenge, w.uint32(162).fork()).ldelim();
    if (m.proof !== undefined) Proof.encodeTo(m.proof, w.uint32(170).fork()).ldelim();
    return w;
  },
  encode(m: FrameInit): Uint8Array {
    return encodeMessage(m, Frame.encodeTo);
  },
  decode(bytes: Uint8Array): Frame {
    return Frame.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Frame {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Frame');
    const m = Frame.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.hello = Hello.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.raft.push(RaftMessage.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 26:
          m.calls.push(PeerCall.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 34:
          m.replies.push(PeerReply.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.refused = r.string();
          break;
        case 48:
          m.heartbeats.push(readUint64(r));
          break;
        case 50: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.heartbeats.push(readUint64(r));
          break;
        }
        case 56:
          m.heartbeatAcks.push(readUint64(r));
          break;
        case 58: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.heartbeatAcks.push(readUint64(r));
          break;
        }
        case 66:
          m.beat = Beat.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.query = MemberQuery.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 82:
          m.answer = MemberAnswer.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 90:
          m.lineage = PeerLineage.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 96:
          m.wallMs = readUint64(r);
          break;
        case 106:
          m.chunk = SnapshotChunk.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 112:
          m.sequence = readUint64(r);
          break;
        case 120:
          m.acknowledged = readUint64(r);
          break;
        case 130:
          m.fragments.push(Fragment.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 136:
          m.hearsNothing = r.bool();
          break;
        case 144:
          m.closing = r.bool();
          break;
        case 152:
          m.wantsAck = r.bool();
          break;
        case 162:
          m.challenge = Challenge.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 170:
          m.proof = Proof.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Frame');
    return m;
  },
};

export interface Challenge {
  nonce: string;
}

/** Challenge as input to the encoder: omitted fields have their zero value. */
export interface ChallengeInit {
  nonce?: string | undefined;
}

export const Challenge: Codec<Challenge, ChallengeInit> = {
  name: 'hexkeep.peer.v1.Challenge',
  fields: { nonce: 'string' },
  empty(): Challenge {
    return { nonce: '' };
  },
  encodeTo(m: ChallengeInit, w: Writer): Writer {
    if (m.nonce !== undefined && m.nonce.length > 0) w.uint32(10).string(m.nonce);
    return w;
  },
  encode(m: ChallengeInit): Uint8Array {
    return encodeMessage(m, Challenge.encodeTo);
  },
  decode(bytes: Uint8Array): Challenge {
    return Challenge.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Challenge {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Challenge');
    const m = Challenge.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.nonce = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Challenge');
    return m;
  },
};

export interface Proof {
  signatures: Uint8Array[];
}

/** Proof as input to the encoder: omitted fields have their zero value. */
export interface ProofInit {
  signatures?: readonly Uint8Array[] | undefined;
}

export const Proof: Codec<Proof, ProofInit> = {
  name: 'hexkeep.peer.v1.Proof',
  fields: { signatures: ['bytes'] },
  empty(): Proof {
    return { signatures: [] };
  },
  encodeTo(m: ProofInit, w: Writer): Writer {
    if (m.signatures !== undefined) for (const v of m.signatures) w.uint32(10).bytes(v);
    return w;
  },
  encode(m: ProofInit): Uint8Array {
    return encodeMessage(m, Proof.encodeTo);
  },
  decode(bytes: Uint8Array): Proof {
    return Proof.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Proof {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Proof');
    const m = Proof.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.signatures.push(r.bytes());
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Proof');
    return m;
  },
};

export interface Fragment {
  flow: number;
  offset: number;
  size: number;
  data: Uint8Array;
}

/** Fragment as input to the encoder: omitted fields have their zero value. */
export interface FragmentInit {
  flow?: number | undefined;
  offset?: number | undefined;
  size?: number | undefined;
  data?: Uint8Array | undefined;
}

export const Fragment: Codec<Fragment, FragmentInit> = {
  name: 'hexkeep.peer.v1.Fragment',
  fields: { flow: 'number', offset: 'number', size: 'number', data: 'bytes' },
  empty(): Fragment {
    return { flow: 0, offset: 0, size: 0, data: EMPTY };
  },
  encodeTo(m: FragmentInit, w: Writer): Writer {
    if (m.flow !== undefined && m.flow !== 0) writeNumber(w.uint32(8), m.flow);
    if (m.offset !== undefined && m.offset !== 0) writeNumber(w.uint32(16), m.offset);
    if (m.size !== undefined && m.size !== 0) writeNumber(w.uint32(24), m.size);
    if (m.data !== undefined && m.data.length > 0) w.uint32(34).bytes(m.data);
    return w;
  },
  encode(m: FragmentInit): Uint8Array {
    return encodeMessage(m, Fragment.encodeTo);
  },
  decode(bytes: Uint8Array): Fragment {
    return Fragment.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Fragment {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Fragment');
    const m = Fragment.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.flow = readUint64(r);
          break;
        case 16:
          m.offset = readUint64(r);
          break;
        case 24:
          m.size = readUint64(r);
          break;
        case 34:
          m.data = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Fragment');
    return m;
  },
};

export interface PeerLineage {
  memberId: bigint;
  incarnationId: bigint;
  legacy: boolean;
  directories: MemberDirectory[];
  downgrade: Downgrade | undefined;
  blank: boolean;
  toMemberId: bigint;
  published: boolean;
  clusterVersion: number;
  acknowledged: Acknowledged[];
  voters: bigint[];
  oldestClusterVersion: number;
}

/** PeerLineage as input to the encoder: omitted fields have their zero value. */
export interface PeerLineageInit {
  memberId?: bigint | undefined;
  incarnationId?: bigint | undefined;
  legacy?: boolean | undefined;
  directories?: readonly MemberDirectoryInit[] | undefined;
  downgrade?: DowngradeInit | undefined;
  blank?: boolean | undefined;
  toMemberId?: bigint | undefined;
  published?: boolean | undefined;
  clusterVersion?: number | undefined;
  acknowledged?: readonly AcknowledgedInit[] | undefined;
  voters?: readonly bigint[] | undefined;
  oldestClusterVersion?: number | undefined;
}

export const PeerLineage: Codec<PeerLineage, PeerLineageInit> = {
  name: 'hexkeep.peer.v1.PeerLineage',
  fields: { memberId: 'bigint', incarnationId: 'bigint', legacy: 'bool', directories: [() => MemberDirectory], downgrade: () => Downgrade, blank: 'bool', toMemberId: 'bigint', published: 'bool', clusterVersion: 'number', acknowledged: [() => Acknowledged], voters: ['bigint'], oldestClusterVersion: 'number' },
  empty(): PeerLineage {
    return { memberId: 0n, incarnationId: 0n, legacy: false, directories: [], downgrade: undefined, blank: false, toMemberId: 0n, published: false, clusterVersion: 0, acknowledged: [], voters: [], oldestClusterVersion: 0 };
  },
  encodeTo(m: PeerLineageInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(16).uint64(fromUnsigned(m.incarnationId));
    if (m.legacy === true) w.uint32(24).bool(m.legacy);
    if (m.directories !== undefined) for (const v of m.directories) MemberDirectory.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.downgrade !== undefined) Downgrade.encodeTo(m.downgrade, w.uint32(42).fork()).ldelim();
    if (m.blank === true) w.uint32(48).bool(m.blank);
    if (m.toMemberId !== undefined && m.toMemberId !== 0n) w.uint32(64).uint64(fromUnsigned(m.toMemberId));
    if (m.published === true) w.uint32(72).bool(m.published);
    if (m.clusterVersion !== undefined && m.clusterVersion !== 0) w.uint32(80).uint32(m.clusterVersion);
    if (m.acknowledged !== undefined) for (const v of m.acknowledged) Acknowledged.encodeTo(v, w.uint32(90).fork()).ldelim();
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(98).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.oldestClusterVersion !== undefined && m.oldestClusterVersion !== 0) w.uint32(104).uint32(m.oldestClusterVersion);
    return w;
  },
  encode(m: PeerLineageInit): Uint8Array {
    return encodeMessage(m, PeerLineage.encodeTo);
  },
  decode(bytes: Uint8Array): PeerLineage {
    return PeerLineage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PeerLineage {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.PeerLineage');
    const m = PeerLineage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 16:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 24:
          m.legacy = r.bool();
          break;
        case 34:
          m.directories.push(MemberDirectory.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.downgrade = Downgrade.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 48:
          m.blank = r.bool();
          break;
        case 64:
          m.toMemberId = toUnsigned(r.uint64());
          break;
        case 72:
          m.published = r.bool();
          break;
        case 80:
          m.clusterVersion = r.uint32();
          break;
        case 90:
          m.acknowledged.push(Acknowledged.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 96:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 98: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 104:
          m.oldestClusterVersion = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,8,9,10,11,12,13]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.PeerLineage');
    return m;
  },
};

export interface Acknowledged {
  group: number;
  term: number;
  index: number;
}

/** Acknowledged as input to the encoder: omitted fields have their zero value. */
export interface AcknowledgedInit {
  group?: number | undefined;
  term?: number | undefined;
  index?: number | undefined;
}

export const Acknowledged: Codec<Acknowledged, AcknowledgedInit> = {
  name: 'hexkeep.peer.v1.Acknowledged',
  fields: { group: 'number', term: 'number', index: 'number' },
  empty(): Acknowledged {
    return { group: 0, term: 0, index: 0 };
  },
  encodeTo(m: AcknowledgedInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(16), m.term);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(24), m.index);
    return w;
  },
  encode(m: AcknowledgedInit): Uint8Array {
    return encodeMessage(m, Acknowledged.encodeTo);
  },
  decode(bytes: Uint8Array): Acknowledged {
    return Acknowledged.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Acknowledged {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Acknowledged');
    const m = Acknowledged.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 16:
          m.term = readUint64(r);
          break;
        case 24:
          m.index = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Acknowledged');
    return m;
  },
};

export interface MemberDirectory {
  memberId: bigint;
  directoryId: bigint;
}

/** MemberDirectory as input to the encoder: omitted fields have their zero value. */
export interface MemberDirectoryInit {
  memberId?: bigint | undefined;
  directoryId?: bigint | undefined;
}

export const MemberDirectory: Codec<MemberDirectory, MemberDirectoryInit> = {
  name: 'hexkeep.peer.v1.MemberDirectory',
  fields: { memberId: 'bigint', directoryId: 'bigint' },
  empty(): MemberDirectory {
    return { memberId: 0n, directoryId: 0n };
  },
  encodeTo(m: MemberDirectoryInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.directoryId !== undefined && m.directoryId !== 0n) w.uint32(16).uint64(fromUnsigned(m.directoryId));
    return w;
  },
  encode(m: MemberDirectoryInit): Uint8Array {
    return encodeMessage(m, MemberDirectory.encodeTo);
  },
  decode(bytes: Uint8Array): MemberDirectory {
    return MemberDirectory.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberDirectory {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.MemberDirectory');
    const m = MemberDirectory.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 16:
          m.directoryId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.MemberDirectory');
    return m;
  },
};

export interface Downgrade {
  incarnationId: bigint;
}

/** Downgrade as input to the encoder: omitted fields have their zero value. */
export interface DowngradeInit {
  incarnationId?: bigint | undefined;
}

export const Downgrade: Codec<Downgrade, DowngradeInit> = {
  name: 'hexkeep.peer.v1.Downgrade',
  fields: { incarnationId: 'bigint' },
  empty(): Downgrade {
    return { incarnationId: 0n };
  },
  encodeTo(m: DowngradeInit, w: Writer): Writer {
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(8).uint64(fromUnsigned(m.incarnationId));
    return w;
  },
  encode(m: DowngradeInit): Uint8Array {
    return encodeMessage(m, Downgrade.encodeTo);
  },
  decode(bytes: Uint8Array): Downgrade {
    return Downgrade.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Downgrade {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Downgrade');
    const m = Downgrade.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Downgrade');
    return m;
  },
};

export interface Beat {
  links: LinkReport | undefined;
  leading: number;
  leaving: boolean;
  leadsCount: number;
  leadsDigest: number;
  followsCount: number;
  followsDigest: number;
  busy: number;
  disk: number;
  congested: boolean;
  space: SpaceReport | undefined;
}

/** Beat as input to the encoder: omitted fields have their zero value. */
export interface BeatInit {
  links?: LinkReportInit | undefined;
  leading?: number | undefined;
  leaving?: boolean | undefined;
  leadsCount?: number | undefined;
  leadsDigest?: number | undefined;
  followsCount?: number | undefined;
  followsDigest?: number | undefined;
  busy?: number | undefined;
  disk?: number | undefined;
  congested?: boolean | undefined;
  space?: SpaceReportInit | undefined;
}

export const Beat: Codec<Beat, BeatInit> = {
  name: 'hexkeep.peer.v1.Beat',
  fields: { links: () => LinkReport, leading: 'number', leaving: 'bool', leadsCount: 'number', leadsDigest: 'number', followsCount: 'number', followsDigest: 'number', busy: 'number', disk: 'number', congested: 'bool', space: () => SpaceReport },
  empty(): Beat {
    return { links: undefined, leading: 0, leaving: false, leadsCount: 0, leadsDigest: 0, followsCount: 0, followsDigest: 0, busy: 0, disk: 0, congested: false, space: undefined };
  },
  encodeTo(m: BeatInit, w: Writer): Writer {
    if (m.links !== undefined) LinkReport.encodeTo(m.links, w.uint32(74).fork()).ldelim();
    if (m.leading !== undefined && m.leading !== 0) w.uint32(8).uint32(m.leading);
    if (m.leaving === true) w.uint32(16).bool(m.leaving);
    if (m.leadsCount !== undefined && m.leadsCount !== 0) w.uint32(24).uint32(m.leadsCount);
    if (m.leadsDigest !== undefined && m.leadsDigest !== 0) w.uint32(32).uint32(m.leadsDigest);
    if (m.followsCount !== undefined && m.followsCount !== 0) w.uint32(40).uint32(m.followsCount);
    if (m.followsDigest !== undefined && m.followsDigest !== 0) w.uint32(48).uint32(m.followsDigest);
    if (m.busy !== undefined && m.busy !== 0) w.uint32(56).uint32(m.busy);
    if (m.disk !== undefined && m.disk !== 0) w.uint32(64).uint32(m.disk);
    if (m.congested === true) w.uint32(80).bool(m.congested);
    if (m.space !== undefined) SpaceReport.encodeTo(m.space, w.uint32(90).fork()).ldelim();
    return w;
  },
  encode(m: BeatInit): Uint8Array {
    return encodeMessage(m, Beat.encodeTo);
  },
  decode(bytes: Uint8Array): Beat {
    return Beat.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Beat {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Beat');
    const m = Beat.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 74:
          m.links = LinkReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 8:
          m.leading = r.uint32();
          break;
        case 16:
          m.leaving = r.bool();
          break;
        case 24:
          m.leadsCount = r.uint32();
          break;
        case 32:
          m.leadsDigest = r.uint32();
          break;
        case 40:
          m.followsCount = r.uint32();
          break;
        case 48:
          m.followsDigest = r.uint32();
          break;
        case 56:
          m.busy = r.uint32();
          break;
        case 64:
          m.disk = r.uint32();
          break;
        case 80:
          m.congested = r.bool();
          break;
        case 90:
          m.space = SpaceReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [9,1,2,3,4,5,6,7,8,10,11]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Beat');
    return m;
  },
};

export interface SpaceReport {
  quotaBytes: number;
  volumeBytes: number;
  replicas: ReplicaSize[];
}

/** SpaceReport as input to the encoder: omitted fields have their zero value. */
export interface SpaceReportInit {
  quotaBytes?: number | undefined;
  volumeBytes?: number | undefined;
  replicas?: readonly ReplicaSizeInit[] | undefined;
}

export const SpaceReport: Codec<SpaceReport, SpaceReportInit> = {
  name: 'hexkeep.peer.v1.SpaceReport',
  fields: { quotaBytes: 'number', volumeBytes: 'number', replicas: [() => ReplicaSize] },
  empty(): SpaceReport {
    return { quotaBytes: 0, volumeBytes: 0, replicas: [] };
  },
  encodeTo(m: SpaceReportInit, w: Writer): Writer {
    if (m.quotaBytes !== undefined && m.quotaBytes !== 0) writeNumber(w.uint32(8), m.quotaBytes);
    if (m.volumeBytes !== undefined && m.volumeBytes !== 0) writeNumber(w.uint32(16), m.volumeBytes);
    if (m.replicas !== undefined) for (const v of m.replicas) ReplicaSize.encodeTo(v, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: SpaceReportInit): Uint8Array {
    return encodeMessage(m, SpaceReport.encodeTo);
  },
  decode(bytes: Uint8Array): SpaceReport {
    return SpaceReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SpaceReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.SpaceReport');
    const m = SpaceReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.quotaBytes = readUint64(r);
          break;
        case 16:
          m.volumeBytes = readUint64(r);
          break;
        case 26:
          m.replicas.push(ReplicaSize.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.SpaceReport');
    return m;
  },
};

export interface ReplicaSize {
  group: number;
  appliedIndex: number;
  countedBytes: number;
  copiesBytes: number;
}

/** ReplicaSize as input to the encoder: omitted fields have their zero value. */
export interface ReplicaSizeInit {
  group?: number | undefined;
  appliedIndex?: number | undefined;
  countedBytes?: number | undefined;
  copiesBytes?: number | undefined;
}

export const ReplicaSize: Codec<ReplicaSize, ReplicaSizeInit> = {
  name: 'hexkeep.peer.v1.ReplicaSize',
  fields: { group: 'number', appliedIndex: 'number', countedBytes: 'number', copiesBytes: 'number' },
  empty(): ReplicaSize {
    return { group: 0, appliedIndex: 0, countedBytes: 0, copiesBytes: 0 };
  },
  encodeTo(m: ReplicaSizeInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.appliedIndex !== undefined && m.appliedIndex !== 0) writeNumber(w.uint32(16), m.appliedIndex);
    if (m.countedBytes !== undefined && m.countedBytes !== 0) writeNumber(w.uint32(24), m.countedBytes);
    if (m.copiesBytes !== undefined && m.copiesBytes !== 0) writeNumber(w.uint32(32), m.copiesBytes);
    return w;
  },
  encode(m: ReplicaSizeInit): Uint8Array {
    return encodeMessage(m, ReplicaSize.encodeTo);
  },
  decode(bytes: Uint8Array): ReplicaSize {
    return ReplicaSize.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReplicaSize {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.ReplicaSize');
    const m = ReplicaSize.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 16:
          m.appliedIndex = readUint64(r);
          break;
        case 24:
          m.countedBytes = readUint64(r);
          break;
        case 32:
          m.copiesBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.ReplicaSize');
    return m;
  },
};

export interface LinkReport {
  unreached: bigint[];
  reached: bigint[];
  unreliable: bigint[];
  leads: number[];
}

/** LinkReport as input to the encoder: omitted fields have their zero value. */
export interface LinkReportInit {
  unreached?: readonly bigint[] | undefined;
  reached?: readonly bigint[] | undefined;
  unreliable?: readonly bigint[] | undefined;
  leads?: readonly number[] | undefined;
}

export const LinkReport: Codec<LinkReport, LinkReportInit> = {
  name: 'hexkeep.peer.v1.LinkReport',
  fields: { unreached: ['bigint'], reached: ['bigint'], unreliable: ['bigint'], leads: ['number'] },
  empty(): LinkReport {
    return { unreached: [], reached: [], unreliable: [], leads: [] };
  },
  encodeTo(m: LinkReportInit, w: Writer): Writer {
    if (m.unreached !== undefined && m.unreached.length > 0) {
      w.uint32(10).fork();
      for (const v of m.unreached) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.reached !== undefined && m.reached.length > 0) {
      w.uint32(18).fork();
      for (const v of m.reached) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.unreliable !== undefined && m.unreliable.length > 0) {
      w.uint32(26).fork();
      for (const v of m.unreliable) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.leads !== undefined && m.leads.length > 0) {
      w.uint32(34).fork();
      for (const v of m.leads) w.uint32(v);
      w.ldelim();
    }
    return w;
  },
  encode(m: LinkReportInit): Uint8Array {
    return encodeMessage(m, LinkReport.encodeTo);
  },
  decode(bytes: Uint8Array): LinkReport {
    return LinkReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LinkReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.LinkReport');
    const m = LinkReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.unreached.push(toUnsigned(r.uint64()));
          break;
        case 10: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.unreached.push(toUnsigned(r.uint64()));
          break;
        }
        case 16:
          m.reached.push(toUnsigned(r.uint64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.reached.push(toUnsigned(r.uint64()));
          break;
        }
        case 24:
          m.unreliable.push(toUnsigned(r.uint64()));
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.unreliable.push(toUnsigned(r.uint64()));
          break;
        }
        case 32:
          m.leads.push(r.uint32());
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.leads.push(r.uint32());
          break;
        }
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.LinkReport');
    return m;
  },
};

export interface MemberQuery {
  clusterId: bigint;
  memberId: bigint;
  peerUrls: string[];
  partitions: number;
  hasRoutingRules: boolean;
  routingRules: string[];
  knowsGrowing: boolean;
  join: SignedMessage | undefined;
  repair: RepairQuery | undefined;
  toMemberId: bigint;
  challenge: Challenge | undefined;
  loginRevision: number;
}

/** MemberQuery as input to the encoder: omitted fields have their zero value. */
export interface MemberQueryInit {
  clusterId?: bigint | undefined;
  memberId?: bigint | undefined;
  peerUrls?: readonly string[] | undefined;
  partitions?: number | undefined;
  hasRoutingRules?: boolean | undefined;
  routingRules?: readonly string[] | undefined;
  knowsGrowing?: boolean | undefined;
  join?: SignedMessageInit | undefined;
  repair?: RepairQueryInit | undefined;
  toMemberId?: bigint | undefined;
  challenge?: ChallengeInit | undefined;
  loginRevision?: number | undefined;
}

export const MemberQuery: Codec<MemberQuery, MemberQueryInit> = {
  name: 'hexkeep.peer.v1.MemberQuery',
  fields: { clusterId: 'bigint', memberId: 'bigint', peerUrls: ['string'], partitions: 'number', hasRoutingRules: 'bool', routingRules: ['string'], knowsGrowing: 'bool', join: () => SignedMessage, repair: () => RepairQuery, toMemberId: 'bigint', challenge: () => Challenge, loginRevision: 'number' },
  empty(): MemberQuery {
    return { clusterId: 0n, memberId: 0n, peerUrls: [], partitions: 0, hasRoutingRules: false, routingRules: [], knowsGrowing: false, join: undefined, repair: undefined, toMemberId: 0n, challenge: undefined, loginRevision: 0 };
  },
  encodeTo(m: MemberQueryInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(16).uint64(fromUnsigned(m.memberId));
    if (m.peerUrls !== undefined) for (const v of m.peerUrls) w.uint32(26).string(v);
    if (m.partitions !== undefined && m.partitions !== 0) w.uint32(32).uint32(m.partitions);
    if (m.hasRoutingRules === true) w.uint32(40).bool(m.hasRoutingRules);
    if (m.routingRules !== undefined) for (const v of m.routingRules) w.uint32(50).string(v);
    if (m.knowsGrowing === true) w.uint32(56).bool(m.knowsGrowing);
    if (m.join !== undefined) SignedMessage.encodeTo(m.join, w.uint32(66).fork()).ldelim();
    if (m.repair !== undefined) RepairQuery.encodeTo(m.repair, w.uint32(74).fork()).ldelim();
    if (m.toMemberId !== undefined && m.toMemberId !== 0n) w.uint32(80).uint64(fromUnsigned(m.toMemberId));
    if (m.challenge !== undefined) Challenge.encodeTo(m.challenge, w.uint32(90).fork()).ldelim();
    if (m.loginRevision !== undefined && m.loginRevision !== 0) writeNumber(w.uint32(96), m.loginRevision);
    return w;
  },
  encode(m: MemberQueryInit): Uint8Array {
    return encodeMessage(m, MemberQuery.encodeTo);
  },
  decode(bytes: Uint8Array): MemberQuery {
    return MemberQuery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberQuery {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.MemberQuery');
    const m = MemberQuery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 16:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 26:
          m.peerUrls.push(r.string());
          break;
        case 32:
          m.partitions = r.uint32();
          break;
        case 40:
          m.hasRoutingRules = r.bool();
          break;
        case 50:
          m.routingRules.push(r.string());
          break;
        case 56:
          m.knowsGrowing = r.bool();
          break;
        case 66:
          m.join = SignedMessage.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.repair = RepairQuery.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 80:
          m.toMemberId = toUnsigned(r.uint64());
          break;
        case 90:
          m.challenge = Challenge.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 96:
          m.loginRevision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.MemberQuery');
    return m;
  },
};

export interface RepairQuery {
  copies: boolean;
  group: number;
}

/** RepairQuery as input to the encoder: omitted fields have their zero value. */
export interface RepairQueryInit {
  copies?: boolean | undefined;
  group?: number | undefined;
}

export const RepairQuery: Codec<RepairQuery, RepairQueryInit> = {
  name: 'hexkeep.peer.v1.RepairQuery',
  fields: { copies: 'bool', group: 'number' },
  empty(): RepairQuery {
    return { copies: false, group: 0 };
  },
  encodeTo(m: RepairQueryInit, w: Writer): Writer {
    if (m.copies === true) w.uint32(8).bool(m.copies);
    if (m.group !== undefined && m.group !== 0) w.uint32(16).uint32(m.group);
    return w;
  },
  encode(m: RepairQueryInit): Uint8Array {
    return encodeMessage(m, RepairQuery.encodeTo);
  },
  decode(bytes: Uint8Array): RepairQuery {
    return RepairQuery.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RepairQuery {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.RepairQuery');
    const m = RepairQuery.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.copies = r.bool();
          break;
        case 16:
          m.group = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.RepairQuery');
    return m;
  },
};

export interface ReplicaOffer {
  group: number;
  index: number;
  term: number;
}

/** ReplicaOffer as input to the encoder: omitted fields have their zero value. */
export interface ReplicaOfferInit {
  group?: number | undefined;
  index?: number | undefined;
  term?: number | undefined;
}

export const ReplicaOffer: Codec<ReplicaOffer, ReplicaOfferInit> = {
  name: 'hexkeep.peer.v1.ReplicaOffer',
  fields: { group: 'number', index: 'number', term: 'number' },
  empty(): ReplicaOffer {
    return { group: 0, index: 0, term: 0 };
  },
  encodeTo(m: ReplicaOfferInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(16), m.index);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(24), m.term);
    return w;
  },
  encode(m: ReplicaOfferInit): Uint8Array {
    return encodeMessage(m, ReplicaOffer.encodeTo);
  },
  decode(bytes: Uint8Array): ReplicaOffer {
    return ReplicaOffer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReplicaOffer {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.ReplicaOffer');
    const m = ReplicaOffer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 16:
          m.index = readUint64(r);
          break;
        case 24:
          m.term = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.ReplicaOffer');
    return m;
  },
};

export interface MemberAnswer {
  refused: string;
  removed: boolean;
  clusterId: bigint;
  memberId: bigint;
  partitions: number;
  members: PeerMember[];
  grows: boolean;
  lineage: PeerLineage | undefined;
  join: SignedMessage | undefined;
  offers: ReplicaOffer[];
  dataFormat: number;
  confirms: boolean;
  loginRevision: number;
  isWaiting: boolean;
}

/** MemberAnswer as input to the encoder: omitted fields have their zero value. */
export interface MemberAnswerInit {
  refused?: string | undefined;
  removed?: boolean | undefined;
  clusterId?: bigint | undefined;
  memberId?: bigint | undefined;
  partitions?: number | undefined;
  members?: readonly PeerMemberInit[] | undefined;
  grows?: boolean | undefined;
  lineage?: PeerLineageInit | undefined;
  join?: SignedMessageInit | undefined;
  offers?: readonly ReplicaOfferInit[] | undefined;
  dataFormat?: number | undefined;
  confirms?: boolean | undefined;
  loginRevision?: number | undefined;
  isWaiting?: boolean | undefined;
}

export const MemberAnswer: Codec<MemberAnswer, MemberAnswerInit> = {
  name: 'hexkeep.peer.v1.MemberAnswer',
  fields: { refused: 'string', removed: 'bool', clusterId: 'bigint', memberId: 'bigint', partitions: 'number', members: [() => PeerMember], grows: 'bool', lineage: () => PeerLineage, join: () => SignedMessage, offers: [() => ReplicaOffer], dataFormat: 'number', confirms: 'bool', loginRevision: 'number', isWaiting: 'bool' },
  empty(): MemberAnswer {
    return { refused: '', removed: false, clusterId: 0n, memberId: 0n, partitions: 0, members: [], grows: false, lineage: undefined, join: undefined, offers: [], dataFormat: 0, confirms: false, loginRevision: 0, isWaiting: false };
  },
  encodeTo(m: MemberAnswerInit, w: Writer): Writer {
    if (m.refused !== undefined && m.refused.length > 0) w.uint32(10).string(m.refused);
    if (m.removed === true) w.uint32(16).bool(m.removed);
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(24).uint64(fromUnsigned(m.clusterId));
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(32).uint64(fromUnsigned(m.memberId));
    if (m.partitions !== undefined && m.partitions !== 0) w.uint32(40).uint32(m.partitions);
    if (m.members !== undefined) for (const v of m.members) PeerMember.encodeTo(v, w.uint32(50).fork()).ldelim();
    if (m.grows === true) w.uint32(56).bool(m.grows);
    if (m.lineage !== undefined) PeerLineage.encodeTo(m.lineage, w.uint32(66).fork()).ldelim();
    if (m.join !== undefined) SignedMessage.encodeTo(m.join, w.uint32(74).fork()).ldelim();
    if (m.offers !== undefined) for (const v of m.offers) ReplicaOffer.encodeTo(v, w.uint32(82).fork()).ldelim();
    if (m.dataFormat !== undefined && m.dataFormat !== 0) w.uint32(88).uint32(m.dataFormat);
    if (m.confirms === true) w.uint32(96).bool(m.confirms);
    if (m.loginRevision !== undefined && m.loginRevision !== 0) writeNumber(w.uint32(104), m.loginRevision);
    if (m.isWaiting === true) w.uint32(112).bool(m.isWaiting);
    return w;
  },
  encode(m: MemberAnswerInit): Uint8Array {
    return encodeMessage(m, MemberAnswer.encodeTo);
  },
  decode(bytes: Uint8Array): MemberAnswer {
    return MemberAnswer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberAnswer {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.MemberAnswer');
    const m = MemberAnswer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.refused = r.string();
          break;
        case 16:
          m.removed = r.bool();
          break;
        case 24:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 32:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 40:
          m.partitions = r.uint32();
          break;
        case 50:
          m.members.push(PeerMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 56:
          m.grows = r.bool();
          break;
        case 66:
          m.lineage = PeerLineage.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.join = SignedMessage.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 82:
          m.offers.push(ReplicaOffer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 88:
          m.dataFormat = r.uint32();
          break;
        case 96:
          m.confirms = r.bool();
          break;
        case 104:
          m.loginRevision = readUint64(r);
          break;
        case 112:
          m.isWaiting = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.MemberAnswer');
    return m;
  },
};

export interface SignedMessage {
  body: Uint8Array;
  signatures: Uint8Array[];
}

/** SignedMessage as input to the encoder: omitted fields have their zero value. */
export interface SignedMessageInit {
  body?: Uint8Array | undefined;
  signatures?: readonly Uint8Array[] | undefined;
}

export const SignedMessage: Codec<SignedMessage, SignedMessageInit> = {
  name: 'hexkeep.peer.v1.SignedMessage',
  fields: { body: 'bytes', signatures: ['bytes'] },
  empty(): SignedMessage {
    return { body: EMPTY, signatures: [] };
  },
  encodeTo(m: SignedMessageInit, w: Writer): Writer {
    if (m.body !== undefined && m.body.length > 0) w.uint32(10).bytes(m.body);
    if (m.signatures !== undefined) for (const v of m.signatures) w.uint32(18).bytes(v);
    return w;
  },
  encode(m: SignedMessageInit): Uint8Array {
    return encodeMessage(m, SignedMessage.encodeTo);
  },
  decode(bytes: Uint8Array): SignedMessage {
    return SignedMessage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SignedMessage {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.SignedMessage');
    const m = SignedMessage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.body = r.bytes();
          break;
        case 18:
          m.signatures.push(r.bytes());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.SignedMessage');
    return m;
  },
};

export interface JoinCandidate {
  memberId: bigint;
  name: string;
  peerUrls: string[];
  expected: number;
  clusterId: bigint;
  removed: bigint;
  replaces: boolean;
}

/** JoinCandidate as input to the encoder: omitted fields have their zero value. */
export interface JoinCandidateInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  peerUrls?: readonly string[] | undefined;
  expected?: number | undefined;
  clusterId?: bigint | undefined;
  removed?: bigint | undefined;
  replaces?: boolean | undefined;
}

export const JoinCandidate: Codec<JoinCandidate, JoinCandidateInit> = {
  name: 'hexkeep.peer.v1.JoinCandidate',
  fields: { memberId: 'bigint', name: 'string', peerUrls: ['string'], expected: 'number', clusterId: 'bigint', removed: 'bigint', replaces: 'bool' },
  empty(): JoinCandidate {
    return { memberId: 0n, name: '', peerUrls: [], expected: 0, clusterId: 0n, removed: 0n, replaces: false };
  },
  encodeTo(m: JoinCandidateInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.peerUrls !== undefined) for (const v of m.peerUrls) w.uint32(26).string(v);
    if (m.expected !== undefined && m.expected !== 0) w.uint32(32).uint32(m.expected);
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(40).uint64(fromUnsigned(m.clusterId));
    if (m.removed !== undefined && m.removed !== 0n) w.uint32(48).uint64(fromUnsigned(m.removed));
    if (m.replaces === true) w.uint32(56).bool(m.replaces);
    return w;
  },
  encode(m: JoinCandidateInit): Uint8Array {
    return encodeMessage(m, JoinCandidate.encodeTo);
  },
  decode(bytes: Uint8Array): JoinCandidate {
    return JoinCandidate.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): JoinCandidate {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.JoinCandidate');
    const m = JoinCandidate.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.name = r.string();
          break;
        case 26:
          m.peerUrls.push(r.string());
          break;
        case 32:
          m.expected = r.uint32();
          break;
        case 40:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 48:
          m.removed = toUnsigned(r.uint64());
          break;
        case 56:
          m.replaces = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.JoinCandidate');
    return m;
  },
};

export interface FoundingProposal {
  clusterId: bigint;
  members: PeerMember[];
}

/** FoundingProposal as input to the encoder: omitted fields have their zero value. */
export interface FoundingProposalInit {
  clusterId?: bigint | undefined;
  members?: readonly PeerMemberInit[] | undefined;
}

export const FoundingProposal: Codec<FoundingProposal, FoundingProposalInit> = {
  name: 'hexkeep.peer.v1.FoundingProposal',
  fields: { clusterId: 'bigint', members: [() => PeerMember] },
  empty(): FoundingProposal {
    return { clusterId: 0n, members: [] };
  },
  encodeTo(m: FoundingProposalInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.members !== undefined) for (const v of m.members) PeerMember.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: FoundingProposalInit): Uint8Array {
    return encodeMessage(m, FoundingProposal.encodeTo);
  },
  decode(bytes: Uint8Array): FoundingProposal {
    return FoundingProposal.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): FoundingProposal {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.FoundingProposal');
    const m = FoundingProposal.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 18:
          m.members.push(PeerMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.FoundingProposal');
    return m;
  },
};

export interface JoinRequest {
  nonce: string;
  candidate: JoinCandidate | undefined;
  proposal: FoundingProposal | undefined;
  memberId: bigint;
  member: JoinMember | undefined;
}

/** JoinRequest as input to the encoder: omitted fields have their zero value. */
export interface JoinRequestInit {
  nonce?: string | undefined;
  candidate?: JoinCandidateInit | undefined;
  proposal?: FoundingProposalInit | undefined;
  memberId?: bigint | undefined;
  member?: JoinMemberInit | undefined;
}

export const JoinRequest: Codec<JoinRequest, JoinRequestInit> = {
  name: 'hexkeep.peer.v1.JoinRequest',
  fields: { nonce: 'string', candidate: () => JoinCandidate, proposal: () => FoundingProposal, memberId: 'bigint', member: () => JoinMember },
  empty(): JoinRequest {
    return { nonce: '', candidate: undefined, proposal: undefined, memberId: 0n, member: undefined };
  },
  encodeTo(m: JoinRequestInit, w: Writer): Writer {
    if (m.nonce !== undefined && m.nonce.length > 0) w.uint32(10).string(m.nonce);
    if (m.candidate !== undefined) JoinCandidate.encodeTo(m.candidate, w.uint32(18).fork()).ldelim();
    if (m.proposal !== undefined) FoundingProposal.encodeTo(m.proposal, w.uint32(26).fork()).ldelim();
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(32).uint64(fromUnsigned(m.memberId));
    if (m.member !== undefined) JoinMember.encodeTo(m.member, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: JoinRequestInit): Uint8Array {
    return encodeMessage(m, JoinRequest.encodeTo);
  },
  decode(bytes: Uint8Array): JoinRequest {
    return JoinRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): JoinRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.JoinRequest');
    const m = JoinRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.nonce = r.string();
          break;
        case 18:
          m.candidate = JoinCandidate.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 26:
          m.proposal = FoundingProposal.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 32:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 42:
          m.member = JoinMember.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.JoinRequest');
    return m;
  },
};

export interface JoinResponse {
  candidate: JoinCandidate | undefined;
  proposal: FoundingProposal | undefined;
  knowsCluster: boolean;
  peerUrls: string[];
  member: JoinMember | undefined;
}

/** JoinResponse as input to the encoder: omitted fields have their zero value. */
export interface JoinResponseInit {
  candidate?: JoinCandidateInit | undefined;
  proposal?: FoundingProposalInit | undefined;
  knowsCluster?: boolean | undefined;
  peerUrls?: readonly string[] | undefined;
  member?: JoinMemberInit | undefined;
}

export const JoinResponse: Codec<JoinResponse, JoinResponseInit> = {
  name: 'hexkeep.peer.v1.JoinResponse',
  fields: { candidate: () => JoinCandidate, proposal: () => FoundingProposal, knowsCluster: 'bool', peerUrls: ['string'], member: () => JoinMember },
  empty(): JoinResponse {
    return { candidate: undefined, proposal: undefined, knowsCluster: false, peerUrls: [], member: undefined };
  },
  encodeTo(m: JoinResponseInit, w: Writer): Writer {
    if (m.candidate !== undefined) JoinCandidate.encodeTo(m.candidate, w.uint32(10).fork()).ldelim();
    if (m.proposal !== undefined) FoundingProposal.encodeTo(m.proposal, w.uint32(18).fork()).ldelim();
    if (m.knowsCluster === true) w.uint32(24).bool(m.knowsCluster);
    if (m.peerUrls !== undefined) for (const v of m.peerUrls) w.uint32(34).string(v);
    if (m.member !== undefined) JoinMember.encodeTo(m.member, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: JoinResponseInit): Uint8Array {
    return encodeMessage(m, JoinResponse.encodeTo);
  },
  decode(bytes: Uint8Array): JoinResponse {
    return JoinResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): JoinResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.JoinResponse');
    const m = JoinResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.candidate = JoinCandidate.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.proposal = FoundingProposal.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.knowsCluster = r.bool();
          break;
        case 34:
          m.peerUrls.push(r.string());
          break;
        case 42:
          m.member = JoinMember.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.JoinResponse');
    return m;
  },
};

export interface JoinMember {
  clusterId: bigint;
  incarnationId: bigint;
  memberId: bigint;
  partitions: number;
  grows: boolean;
  status: number;
  members: PeerMember[];
  reason: string;
  size: number;
  stopPhase: number;
  voters: bigint[];
  hasLeader: boolean;
}

/** JoinMember as input to the encoder: omitted fields have their zero value. */
export interface JoinMemberInit {
  clusterId?: bigint | undefined;
  incarnationId?: bigint | undefined;
  memberId?: bigint | undefined;
  partitions?: number | undefined;
  grows?: boolean | undefined;
  status?: number | undefined;
  members?: readonly PeerMemberInit[] | undefined;
  reason?: string | undefined;
  size?: number | undefined;
  stopPhase?: number | undefined;
  voters?: readonly bigint[] | undefined;
  hasLeader?: boolean | undefined;
}

export const JoinMember: Codec<JoinMember, JoinMemberInit> = {
  name: 'hexkeep.peer.v1.JoinMember',
  fields: { clusterId: 'bigint', incarnationId: 'bigint', memberId: 'bigint', partitions: 'number', grows: 'bool', status: 'number', members: [() => PeerMember], reason: 'string', size: 'number', stopPhase: 'number', voters: ['bigint'], hasLeader: 'bool' },
  empty(): JoinMember {
    return { clusterId: 0n, incarnationId: 0n, memberId: 0n, partitions: 0, grows: false, status: 0, members: [], reason: '', size: 0, stopPhase: 0, voters: [], hasLeader: false };
  },
  encodeTo(m: JoinMemberInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.incarnationId !== undefined && m.incarnationId !== 0n) w.uint32(16).uint64(fromUnsigned(m.incarnationId));
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(24).uint64(fromUnsigned(m.memberId));
    if (m.partitions !== undefined && m.partitions !== 0) w.uint32(32).uint32(m.partitions);
    if (m.grows === true) w.uint32(40).bool(m.grows);
    if (m.status !== undefined && m.status !== 0) w.uint32(48).uint32(m.status);
    if (m.members !== undefined) for (const v of m.members) PeerMember.encodeTo(v, w.uint32(58).fork()).ldelim();
    if (m.reason !== undefined && m.reason.length > 0) w.uint32(66).string(m.reason);
    if (m.size !== undefined && m.size !== 0) w.uint32(72).uint32(m.size);
    if (m.stopPhase !== undefined && m.stopPhase !== 0) w.uint32(80).uint32(m.stopPhase);
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(90).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.hasLeader === true) w.uint32(96).bool(m.hasLeader);
    return w;
  },
  encode(m: JoinMemberInit): Uint8Array {
    return encodeMessage(m, JoinMember.encodeTo);
  },
  decode(bytes: Uint8Array): JoinMember {
    return JoinMember.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): JoinMember {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.JoinMember');
    const m = JoinMember.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 16:
          m.incarnationId = toUnsigned(r.uint64());
          break;
        case 24:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 32:
          m.partitions = r.uint32();
          break;
        case 40:
          m.grows = r.bool();
          break;
        case 48:
          m.status = r.uint32();
          break;
        case 58:
          m.members.push(PeerMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 66:
          m.reason = r.string();
          break;
        case 72:
          m.size = r.uint32();
          break;
        case 80:
          m.stopPhase = r.uint32();
          break;
        case 88:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 90: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 96:
          m.hasLeader = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.JoinMember');
    return m;
  },
};

export interface PeerMember {
  memberId: bigint;
  peerUrls: string[];
}

/** PeerMember as input to the encoder: omitted fields have their zero value. */
export interface PeerMemberInit {
  memberId?: bigint | undefined;
  peerUrls?: readonly string[] | undefined;
}

export const PeerMember: Codec<PeerMember, PeerMemberInit> = {
  name: 'hexkeep.peer.v1.PeerMember',
  fields: { memberId: 'bigint', peerUrls: ['string'] },
  empty(): PeerMember {
    return { memberId: 0n, peerUrls: [] };
  },
  encodeTo(m: PeerMemberInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.peerUrls !== undefined) for (const v of m.peerUrls) w.uint32(18).string(v);
    return w;
  },
  encode(m: PeerMemberInit): Uint8Array {
    return encodeMessage(m, PeerMember.encodeTo);
  },
  decode(bytes: Uint8Array): PeerMember {
    return PeerMember.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PeerMember {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.PeerMember');
    const m = PeerMember.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.peerUrls.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.PeerMember');
    return m;
  },
};

export interface Hello {
  clusterId: bigint;
  memberId: bigint;
  toMemberId: bigint;
  protocolVersion: number;
  serverVersion: string;
  partitions: number;
  startedMs: number;
  logVersion: number;
  features: number;
  resumption: Resumption | undefined;
  uptimeMs: number;
  loginRevision: number;
  upgradeFinishAfterMs: number;
}

/** Hello as input to the encoder: omitted fields have their zero value. */
export interface HelloInit {
  clusterId?: bigint | undefined;
  memberId?: bigint | undefined;
  toMemberId?: bigint | undefined;
  protocolVersion?: number | undefined;
  serverVersion?: string | undefined;
  partitions?: number | undefined;
  startedMs?: number | undefined;
  logVersion?: number | undefined;
  features?: number | undefined;
  resumption?: ResumptionInit | undefined;
  uptimeMs?: number | undefined;
  loginRevision?: number | undefined;
  upgradeFinishAfterMs?: number | undefined;
}

export const Hello: Codec<Hello, HelloInit> = {
  name: 'hexkeep.peer.v1.Hello',
  fields: { clusterId: 'bigint', memberId: 'bigint', toMemberId: 'bigint', protocolVersion: 'number', serverVersion: 'string', partitions: 'number', startedMs: 'number', logVersion: 'number', features: 'number', resumption: () => Resumption, uptimeMs: 'number', loginRevision: 'number', upgradeFinishAfterMs: 'number' },
  empty(): Hello {
    return { clusterId: 0n, memberId: 0n, toMemberId: 0n, protocolVersion: 0, serverVersion: '', partitions: 0, startedMs: 0, logVersion: 0, features: 0, resumption: undefined, uptimeMs: 0, loginRevision: 0, upgradeFinishAfterMs: 0 };
  },
  encodeTo(m: HelloInit, w: Writer): Writer {
    if (m.clusterId !== undefined && m.clusterId !== 0n) w.uint32(8).uint64(fromUnsigned(m.clusterId));
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(16).uint64(fromUnsigned(m.memberId));
    if (m.toMemberId !== undefined && m.toMemberId !== 0n) w.uint32(24).uint64(fromUnsigned(m.toMemberId));
    if (m.protocolVersion !== undefined && m.protocolVersion !== 0) w.uint32(32).uint32(m.protocolVersion);
    if (m.serverVersion !== undefined && m.serverVersion.length > 0) w.uint32(42).string(m.serverVersion);
    if (m.partitions !== undefined && m.partitions !== 0) w.uint32(48).uint32(m.partitions);
    if (m.startedMs !== undefined && m.startedMs !== 0) writeNumber(w.uint32(56), m.startedMs);
    if (m.logVersion !== undefined && m.logVersion !== 0) w.uint32(64).uint32(m.logVersion);
    if (m.features !== undefined && m.features !== 0) w.uint32(72).uint32(m.features);
    if (m.resumption !== undefined) Resumption.encodeTo(m.resumption, w.uint32(82).fork()).ldelim();
    if (m.uptimeMs !== undefined && m.uptimeMs !== 0) writeNumber(w.uint32(88), m.uptimeMs);
    if (m.loginRevision !== undefined && m.loginRevision !== 0) writeNumber(w.uint32(96), m.loginRevision);
    if (m.upgradeFinishAfterMs !== undefined && m.upgradeFinishAfterMs !== 0) writeNumber(w.uint32(160), m.upgradeFinishAfterMs);
    return w;
  },
  encode(m: HelloInit): Uint8Array {
    return encodeMessage(m, Hello.encodeTo);
  },
  decode(bytes: Uint8Array): Hello {
    return Hello.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Hello {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Hello');
    const m = Hello.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.clusterId = toUnsigned(r.uint64());
          break;
        case 16:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 24:
          m.toMemberId = toUnsigned(r.uint64());
          break;
        case 32:
          m.protocolVersion = r.uint32();
          break;
        case 42:
          m.serverVersion = r.string();
          break;
        case 48:
          m.partitions = r.uint32();
          break;
        case 56:
          m.startedMs = readUint64(r);
          break;
        case 64:
          m.logVersion = r.uint32();
          break;
        case 72:
          m.features = r.uint32();
          break;
        case 82:
          m.resumption = Resumption.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 88:
          m.uptimeMs = readUint64(r);
          break;
        case 96:
          m.loginRevision = readUint64(r);
          break;
        case 160:
          m.upgradeFinishAfterMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,20]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Hello');
    return m;
  },
};

export interface Resumption {
  instanceId: number;
  handshake: number;
  stream: number;
}

/** Resumption as input to the encoder: omitted fields have their zero value. */
export interface ResumptionInit {
  instanceId?: number | undefined;
  handshake?: number | undefined;
  stream?: number | undefined;
}

export const Resumption: Codec<Resumption, ResumptionInit> = {
  name: 'hexkeep.peer.v1.Resumption',
  fields: { instanceId: 'number', handshake: 'number', stream: 'number' },
  empty(): Resumption {
    return { instanceId: 0, handshake: 0, stream: 0 };
  },
  encodeTo(m: ResumptionInit, w: Writer): Writer {
    if (m.instanceId !== undefined && m.instanceId !== 0) writeNumber(w.uint32(8), m.instanceId);
    if (m.handshake !== undefined && m.handshake !== 0) writeNumber(w.uint32(16), m.handshake);
    if (m.stream !== undefined && m.stream !== 0) writeNumber(w.uint32(24), m.stream);
    return w;
  },
  encode(m: ResumptionInit): Uint8Array {
    return encodeMessage(m, Resumption.encodeTo);
  },
  decode(bytes: Uint8Array): Resumption {
    return Resumption.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Resumption {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Resumption');
    const m = Resumption.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.instanceId = readUint64(r);
          break;
        case 16:
          m.handshake = readUint64(r);
          break;
        case 24:
          m.stream = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Resumption');
    return m;
  },
};

export interface LogEntry {
  term: number;
  index: number;
  type: number;
  data: Uint8Array;
}

/** LogEntry as input to the encoder: omitted fields have their zero value. */
export interface LogEntryInit {
  term?: number | undefined;
  index?: number | undefined;
  type?: number | undefined;
  data?: Uint8Array | undefined;
}

export const LogEntry: Codec<LogEntry, LogEntryInit> = {
  name: 'hexkeep.peer.v1.LogEntry',
  fields: { term: 'number', index: 'number', type: 'number', data: 'bytes' },
  empty(): LogEntry {
    return { term: 0, index: 0, type: 0, data: EMPTY };
  },
  encodeTo(m: LogEntryInit, w: Writer): Writer {
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(8), m.term);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(16), m.index);
    if (m.type !== undefined && m.type !== 0) w.uint32(24).uint32(m.type);
    if (m.data !== undefined && m.data.length > 0) w.uint32(34).bytes(m.data);
    return w;
  },
  encode(m: LogEntryInit): Uint8Array {
    return encodeMessage(m, LogEntry.encodeTo);
  },
  decode(bytes: Uint8Array): LogEntry {
    return LogEntry.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LogEntry {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.LogEntry');
    const m = LogEntry.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.term = readUint64(r);
          break;
        case 16:
          m.index = readUint64(r);
          break;
        case 24:
          m.type = r.uint32();
          break;
        case 34:
          m.data = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.LogEntry');
    return m;
  },
};

export interface RaftMessage {
  group: number;
  type: number;
  term: number;
  logTerm: number;
  index: number;
  commit: number;
  rejectHint: number;
  reject: boolean;
  force: boolean;
  context: number;
  entries: LogEntry[];
  snapshot: SnapshotMeta | undefined;
  traces: PeerTrace[];
}

/** RaftMessage as input to the encoder: omitted fields have their zero value. */
export interface RaftMessageInit {
  group?: number | undefined;
  type?: number | undefined;
  term?: number | undefined;
  logTerm?: number | undefined;
  index?: number | undefined;
  commit?: number | undefined;
  rejectHint?: number | undefined;
  reject?: boolean | undefined;
  force?: boolean | undefined;
  context?: number | undefined;
  entries?: readonly LogEntryInit[] | undefined;
  snapshot?: SnapshotMetaInit | undefined;
  traces?: readonly PeerTraceInit[] | undefined;
}

export const RaftMessage: Codec<RaftMessage, RaftMessageInit> = {
  name: 'hexkeep.peer.v1.RaftMessage',
  fields: { group: 'number', type: 'number', term: 'number', logTerm: 'number', index: 'number', commit: 'number', rejectHint: 'number', reject: 'bool', force: 'bool', context: 'number', entries: [() => LogEntry], snapshot: () => SnapshotMeta, traces: [() => PeerTrace] },
  empty(): RaftMessage {
    return { group: 0, type: 0, term: 0, logTerm: 0, index: 0, commit: 0, rejectHint: 0, reject: false, force: false, context: 0, entries: [], snapshot: undefined, traces: [] };
  },
  encodeTo(m: RaftMessageInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.type !== undefined && m.type !== 0) w.uint32(16).uint32(m.type);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(24), m.term);
    if (m.logTerm !== undefined && m.logTerm !== 0) writeNumber(w.uint32(32), m.logTerm);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(40), m.index);
    if (m.commit !== undefined && m.commit !== 0) writeNumber(w.uint32(48), m.commit);
    if (m.rejectHint !== undefined && m.rejectHint !== 0) writeNumber(w.uint32(56), m.rejectHint);
    if (m.reject === true) w.uint32(64).bool(m.reject);
    if (m.force === true) w.uint32(72).bool(m.force);
    if (m.context !== undefined && m.context !== 0) writeNumber(w.uint32(80), m.context);
    if (m.entries !== undefined) for (const v of m.entries) LogEntry.encodeTo(v, w.uint32(90).fork()).ldelim();
    if (m.snapshot !== undefined) SnapshotMeta.encodeTo(m.snapshot, w.uint32(98).fork()).ldelim();
    if (m.traces !== undefined) for (const v of m.traces) PeerTrace.encodeTo(v, w.uint32(106).fork()).ldelim();
    return w;
  },
  encode(m: RaftMessageInit): Uint8Array {
    return encodeMessage(m, RaftMessage.encodeTo);
  },
  decode(bytes: Uint8Array): RaftMessage {
    return RaftMessage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RaftMessage {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.RaftMessage');
    const m = RaftMessage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 16:
          m.type = r.uint32();
          break;
        case 24:
          m.term = readUint64(r);
          break;
        case 32:
          m.logTerm = readUint64(r);
          break;
        case 40:
          m.index = readUint64(r);
          break;
        case 48:
          m.commit = readUint64(r);
          break;
        case 56:
          m.rejectHint = readUint64(r);
          break;
        case 64:
          m.reject = r.bool();
          break;
        case 72:
          m.force = r.bool();
          break;
        case 80:
          m.context = readUint64(r);
          break;
        case 90:
          m.entries.push(LogEntry.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 98:
          m.snapshot = SnapshotMeta.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 106:
          m.traces.push(PeerTrace.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.RaftMessage');
    return m;
  },
};

export interface PeerTrace {
  position: number;
  traceparent: string;
  tracestate: string;
}

/** PeerTrace as input to the encoder: omitted fields have their zero value. */
export interface PeerTraceInit {
  position?: number | undefined;
  traceparent?: string | undefined;
  tracestate?: string | undefined;
}

export const PeerTrace: Codec<PeerTrace, PeerTraceInit> = {
  name: 'hexkeep.peer.v1.PeerTrace',
  fields: { position: 'number', traceparent: 'string', tracestate: 'string' },
  empty(): PeerTrace {
    return { position: 0, traceparent: '', tracestate: '' };
  },
  encodeTo(m: PeerTraceInit, w: Writer): Writer {
    if (m.position !== undefined && m.position !== 0) w.uint32(8).uint32(m.position);
    if (m.traceparent !== undefined && m.traceparent.length > 0) w.uint32(18).string(m.traceparent);
    if (m.tracestate !== undefined && m.tracestate.length > 0) w.uint32(26).string(m.tracestate);
    return w;
  },
  encode(m: PeerTraceInit): Uint8Array {
    return encodeMessage(m, PeerTrace.encodeTo);
  },
  decode(bytes: Uint8Array): PeerTrace {
    return PeerTrace.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PeerTrace {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.PeerTrace');
    const m = PeerTrace.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.position = r.uint32();
          break;
        case 18:
          m.traceparent = r.string();
          break;
        case 26:
          m.tracestate = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.PeerTrace');
    return m;
  },
};

export interface ConfState {
  voters: bigint[];
  learners: bigint[];
  votersOutgoing: bigint[];
  learnersNext: bigint[];
  autoLeave: boolean;
}

/** ConfState as input to the encoder: omitted fields have their zero value. */
export interface ConfStateInit {
  voters?: readonly bigint[] | undefined;
  learners?: readonly bigint[] | undefined;
  votersOutgoing?: readonly bigint[] | undefined;
  learnersNext?: readonly bigint[] | undefined;
  autoLeave?: boolean | undefined;
}

export const ConfState: Codec<ConfState, ConfStateInit> = {
  name: 'hexkeep.peer.v1.ConfState',
  fields: { voters: ['bigint'], learners: ['bigint'], votersOutgoing: ['bigint'], learnersNext: ['bigint'], autoLeave: 'bool' },
  empty(): ConfState {
    return { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  },
  encodeTo(m: ConfStateInit, w: Writer): Writer {
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(10).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.learners !== undefined && m.learners.length > 0) {
      w.uint32(18).fork();
      for (const v of m.learners) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.votersOutgoing !== undefined && m.votersOutgoing.length > 0) {
      w.uint32(26).fork();
      for (const v of m.votersOutgoing) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.learnersNext !== undefined && m.learnersNext.length > 0) {
      w.uint32(34).fork();
      for (const v of m.learnersNext) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.autoLeave === true) w.uint32(40).bool(m.autoLeave);
    return w;
  },
  encode(m: ConfStateInit): Uint8Array {
    return encodeMessage(m, ConfState.encodeTo);
  },
  decode(bytes: Uint8Array): ConfState {
    return ConfState.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ConfState {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.ConfState');
    const m = ConfState.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 10: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 16:
          m.learners.push(toUnsigned(r.uint64()));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.learners.push(toUnsigned(r.uint64()));
          break;
        }
        case 24:
          m.votersOutgoing.push(toUnsigned(r.uint64()));
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.votersOutgoing.push(toUnsigned(r.uint64()));
          break;
        }
        case 32:
          m.learnersNext.push(toUnsigned(r.uint64()));
          break;
        case 34: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.learnersNext.push(toUnsigned(r.uint64()));
          break;
        }
        case 40:
          m.autoLeave = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.ConfState');
    return m;
  },
};

export interface SnapshotMeta {
  index: number;
  term: number;
  confState: ConfState | undefined;
  id: number;
}

/** SnapshotMeta as input to the encoder: omitted fields have their zero value. */
export interface SnapshotMetaInit {
  index?: number | undefined;
  term?: number | undefined;
  confState?: ConfStateInit | undefined;
  id?: number | undefined;
}

export const SnapshotMeta: Codec<SnapshotMeta, SnapshotMetaInit> = {
  name: 'hexkeep.peer.v1.SnapshotMeta',
  fields: { index: 'number', term: 'number', confState: () => ConfState, id: 'number' },
  empty(): SnapshotMeta {
    return { index: 0, term: 0, confState: undefined, id: 0 };
  },
  encodeTo(m: SnapshotMetaInit, w: Writer): Writer {
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(8), m.index);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(16), m.term);
    if (m.confState !== undefined) ConfState.encodeTo(m.confState, w.uint32(26).fork()).ldelim();
    if (m.id !== undefined && m.id !== 0) writeNumber(w.uint32(32), m.id);
    return w;
  },
  encode(m: SnapshotMetaInit): Uint8Array {
    return encodeMessage(m, SnapshotMeta.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotMeta {
    return SnapshotMeta.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotMeta {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.SnapshotMeta');
    const m = SnapshotMeta.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.index = readUint64(r);
          break;
        case 16:
          m.term = readUint64(r);
          break;
        case 26:
          m.confState = ConfState.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 32:
          m.id = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.SnapshotMeta');
    return m;
  },
};

export interface SnapshotChunk {
  group: number;
  meta: SnapshotMeta | undefined;
  seq: number;
  last: boolean;
  crc32: number;
  data: Uint8Array;
  term: number;
}

/** SnapshotChunk as input to the encoder: omitted fields have their zero value. */
export interface SnapshotChunkInit {
  group?: number | undefined;
  meta?: SnapshotMetaInit | undefined;
  seq?: number | undefined;
  last?: boolean | undefined;
  crc32?: number | undefined;
  data?: Uint8Array | undefined;
  term?: number | undefined;
}

export const SnapshotChunk: Codec<SnapshotChunk, SnapshotChunkInit> = {
  name: 'hexkeep.peer.v1.SnapshotChunk',
  fields: { group: 'number', meta: () => SnapshotMeta, seq: 'number', last: 'bool', crc32: 'number', data: 'bytes', term: 'number' },
  empty(): SnapshotChunk {
    return { group: 0, meta: undefined, seq: 0, last: false, crc32: 0, data: EMPTY, term: 0 };
  },
  encodeTo(m: SnapshotChunkInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.meta !== undefined) SnapshotMeta.encodeTo(m.meta, w.uint32(18).fork()).ldelim();
    if (m.seq !== undefined && m.seq !== 0) w.uint32(24).uint32(m.seq);
    if (m.last === true) w.uint32(32).bool(m.last);
    if (m.crc32 !== undefined && m.crc32 !== 0) w.uint32(40).uint32(m.crc32);
    if (m.data !== undefined && m.data.length > 0) w.uint32(50).bytes(m.data);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(56), m.term);
    return w;
  },
  encode(m: SnapshotChunkInit): Uint8Array {
    return encodeMessage(m, SnapshotChunk.encodeTo);
  },
  decode(bytes: Uint8Array): SnapshotChunk {
    return SnapshotChunk.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SnapshotChunk {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.SnapshotChunk');
    const m = SnapshotChunk.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 18:
          m.meta = SnapshotMeta.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 24:
          m.seq = r.uint32();
          break;
        case 32:
          m.last = r.bool();
          break;
        case 40:
          m.crc32 = r.uint32();
          break;
        case 50:
          m.data = r.bytes();
          break;
        case 56:
          m.term = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.SnapshotChunk');
    return m;
  },
};

export interface PeerCall {
  id: number;
  group: number;
  method: number;
  term: number;
  body: Uint8Array;
  traces: PeerTrace[];
}

/** PeerCall as input to the encoder: omitted fields have their zero value. */
export interface PeerCallInit {
  id?: number | undefined;
  group?: number | undefined;
  method?: number | undefined;
  term?: number | undefined;
  body?: Uint8Array | undefined;
  traces?: readonly PeerTraceInit[] | undefined;
}

export const PeerCall: Codec<PeerCall, PeerCallInit> = {
  name: 'hexkeep.peer.v1.PeerCall',
  fields: { id: 'number', group: 'number', method: 'number', term: 'number', body: 'bytes', traces: [() => PeerTrace] },
  empty(): PeerCall {
    return { id: 0, group: 0, method: 0, term: 0, body: EMPTY, traces: [] };
  },
  encodeTo(m: PeerCallInit, w: Writer): Writer {
    if (m.id !== undefined && m.id !== 0) writeNumber(w.uint32(8), m.id);
    if (m.group !== undefined && m.group !== 0) w.uint32(16).uint32(m.group);
    if (m.method !== undefined && m.method !== 0) w.uint32(24).uint32(m.method);
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(32), m.term);
    if (m.body !== undefined && m.body.length > 0) w.uint32(42).bytes(m.body);
    if (m.traces !== undefined) for (const v of m.traces) PeerTrace.encodeTo(v, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: PeerCallInit): Uint8Array {
    return encodeMessage(m, PeerCall.encodeTo);
  },
  decode(bytes: Uint8Array): PeerCall {
    return PeerCall.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PeerCall {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.PeerCall');
    const m = PeerCall.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.id = readUint64(r);
          break;
        case 16:
          m.group = r.uint32();
          break;
        case 24:
          m.method = r.uint32();
          break;
        case 32:
          m.term = readUint64(r);
          break;
        case 42:
          m.body = r.bytes();
          break;
        case 50:
          m.traces.push(PeerTrace.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.PeerCall');
    return m;
  },
};

export interface Notice {
  known: number;
  claims: number[];
  led: number[];
}

/** Notice as input to the encoder: omitted fields have their zero value. */
export interface NoticeInit {
  known?: number | undefined;
  claims?: readonly number[] | undefined;
  led?: readonly number[] | undefined;
}

export const Notice: Codec<Notice, NoticeInit> = {
  name: 'hexkeep.peer.v1.Notice',
  fields: { known: 'number', claims: ['number'], led: ['number'] },
  empty(): Notice {
    return { known: 0, claims: [], led: [] };
  },
  encodeTo(m: NoticeInit, w: Writer): Writer {
    if (m.known !== undefined && m.known !== 0) writeNumber(w.uint32(8), m.known);
    if (m.claims !== undefined && m.claims.length > 0) {
      w.uint32(18).fork();
      for (const v of m.claims) writeNumber(w, v);
      w.ldelim();
    }
    if (m.led !== undefined && m.led.length > 0) {
      w.uint32(26).fork();
      for (const v of m.led) writeNumber(w, v);
      w.ldelim();
    }
    return w;
  },
  encode(m: NoticeInit): Uint8Array {
    return encodeMessage(m, Notice.encodeTo);
  },
  decode(bytes: Uint8Array): Notice {
    return Notice.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Notice {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.Notice');
    const m = Notice.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.known = readUint64(r);
          break;
        case 16:
          m.claims.push(readUint64(r));
          break;
        case 18: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.claims.push(readUint64(r));
          break;
        }
        case 24:
          m.led.push(readUint64(r));
          break;
        case 26: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.led.push(readUint64(r));
          break;
        }
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.Notice');
    return m;
  },
};

export interface NoticeAnswer {
  confirmed: number[];
}

/** NoticeAnswer as input to the encoder: omitted fields have their zero value. */
export interface NoticeAnswerInit {
  confirmed?: readonly number[] | undefined;
}

export const NoticeAnswer: Codec<NoticeAnswer, NoticeAnswerInit> = {
  name: 'hexkeep.peer.v1.NoticeAnswer',
  fields: { confirmed: ['number'] },
  empty(): NoticeAnswer {
    return { confirmed: [] };
  },
  encodeTo(m: NoticeAnswerInit, w: Writer): Writer {
    if (m.confirmed !== undefined && m.confirmed.length > 0) {
      w.uint32(10).fork();
      for (const v of m.confirmed) w.uint32(v);
      w.ldelim();
    }
    return w;
  },
  encode(m: NoticeAnswerInit): Uint8Array {
    return encodeMessage(m, NoticeAnswer.encodeTo);
  },
  decode(bytes: Uint8Array): NoticeAnswer {
    return NoticeAnswer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): NoticeAnswer {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.NoticeAnswer');
    const m = NoticeAnswer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.confirmed.push(r.uint32());
          break;
        case 10: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.confirmed.push(r.uint32());
          break;
        }
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.NoticeAnswer');
    return m;
  },
};

export interface PeerReply {
  id: number;
  code: number;
  error: string;
  body: Uint8Array;
  retryAfterMs: number;
}

/** PeerReply as input to the encoder: omitted fields have their zero value. */
export interface PeerReplyInit {
  id?: number | undefined;
  code?: number | undefined;
  error?: string | undefined;
  body?: Uint8Array | undefined;
  retryAfterMs?: number | undefined;
}

export const PeerReply: Codec<PeerReply, PeerReplyInit> = {
  name: 'hexkeep.peer.v1.PeerReply',
  fields: { id: 'number', code: 'number', error: 'string', body: 'bytes', retryAfterMs: 'number' },
  empty(): PeerReply {
    return { id: 0, code: 0, error: '', body: EMPTY, retryAfterMs: 0 };
  },
  encodeTo(m: PeerReplyInit, w: Writer): Writer {
    if (m.id !== undefined && m.id !== 0) writeNumber(w.uint32(8), m.id);
    if (m.code !== undefined && m.code !== 0) w.uint32(16).uint32(m.code);
    if (m.error !== undefined && m.error.length > 0) w.uint32(26).string(m.error);
    if (m.body !== undefined && m.body.length > 0) w.uint32(34).bytes(m.body);
    if (m.retryAfterMs !== undefined && m.retryAfterMs !== 0) writeNumber(w.uint32(40), m.retryAfterMs);
    return w;
  },
  encode(m: PeerReplyInit): Uint8Array {
    return encodeMessage(m, PeerReply.encodeTo);
  },
  decode(bytes: Uint8Array): PeerReply {
    return PeerReply.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PeerReply {
    if (end > r.len) throw new RangeError('truncated hexkeep.peer.v1.PeerReply');
    const m = PeerReply.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.id = readUint64(r);
          break;
        case 16:
          m.code = r.uint32();
          break;
        case 26:
          m.error = r.string();
          break;
        case 34:
          m.body = r.bytes();
          break;
        case 40:
          m.retryAfterMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.peer.v1.PeerReply');
    return m;
  },
};

/** Methods of hexkeep.peer.v1.Peer. */
export const PeerService = {
  exchange: {
    path: '/hexkeep.peer.v1.Peer/Exchange',
    request: Frame,
    response: Frame,
    requestStream: true,
    responseStream: true,
  },
} as const;
