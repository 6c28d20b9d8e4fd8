// Generated from proto/diagnostics.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromUnsigned, Reader, readUint64, skipField, toUnsigned, type Writer, writeNumber } from '../wire.js';

export const Absence = {
  DISCONNECTED: 0,
  NO_RESPONSE: 1,
  OLDER_VERSION: 2,
  NOT_STARTED: 3,
  FAILED: 4,
} as const;
export type Absence = (typeof Absence)[keyof typeof Absence];

export const Severity = {
  NOTE: 0,
  WARNING: 1,
  CRITICAL: 2,
} as const;
export type Severity = (typeof Severity)[keyof typeof Severity];

export const EventKind = {
  ELECTION: 0,
  MEMBERSHIP: 1,
  CONNECTION: 2,
  KEY_MOVE: 3,
  ALARM: 4,
  COMPACTION: 5,
} as const;
export type EventKind = (typeof EventKind)[keyof typeof EventKind];

export interface AbsentMember {
  memberId: bigint;
  name: string;
  reason: Absence;
  error: string;
}

/** AbsentMember as input to the encoder: omitted fields have their zero value. */
export interface AbsentMemberInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  reason?: Absence | undefined;
  error?: string | undefined;
}

export const AbsentMember: Codec<AbsentMember, AbsentMemberInit> = {
  name: 'hexkeep.diagnostics.v1.AbsentMember',
  fields: { memberId: 'bigint', name: 'string', reason: Absence, error: 'string' },
  empty(): AbsentMember {
    return { memberId: 0n, name: '', reason: 0, error: '' };
  },
  encodeTo(m: AbsentMemberInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.reason !== undefined && m.reason !== 0) w.uint32(24).int32(m.reason);
    if (m.error !== undefined && m.error.length > 0) w.uint32(34).string(m.error);
    return w;
  },
  encode(m: AbsentMemberInit): Uint8Array {
    return encodeMessage(m, AbsentMember.encodeTo);
  },
  decode(bytes: Uint8Array): AbsentMember {
    return AbsentMember.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AbsentMember {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.AbsentMember');
    const m = AbsentMember.empty();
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
          m.reason = r.int32() as Absence;
          break;
        case 34:
          m.error = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.AbsentMember');
    return m;
  },
};

export interface DoctorRequest {
}

/** DoctorRequest as input to the encoder: omitted fields have their zero value. */
export interface DoctorRequestInit {
}

export const DoctorRequest: Codec<DoctorRequest, DoctorRequestInit> = {
  name: 'hexkeep.diagnostics.v1.DoctorRequest',
  fields: {  },
  empty(): DoctorRequest {
    return {  };
  },
  encodeTo(_m: DoctorRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: DoctorRequestInit): Uint8Array {
    return encodeMessage(m, DoctorRequest.encodeTo);
  },
  decode(bytes: Uint8Array): DoctorRequest {
    return DoctorRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): DoctorRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.DoctorRequest');
    const m = DoctorRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.DoctorRequest');
    return m;
  },
};

export interface DoctorResponse {
  findings: Finding[];
  checks: string[];
  members: number;
  membersResponding: number;
  failuresTolerated: number;
  timeMs: number;
  lacksUsage: boolean;
}

/** DoctorResponse as input to the encoder: omitted fields have their zero value. */
export interface DoctorResponseInit {
  findings?: readonly FindingInit[] | undefined;
  checks?: readonly string[] | undefined;
  members?: number | undefined;
  membersResponding?: number | undefined;
  failuresTolerated?: number | undefined;
  timeMs?: number | undefined;
  lacksUsage?: boolean | undefined;
}

export const DoctorResponse: Codec<DoctorResponse, DoctorResponseInit> = {
  name: 'hexkeep.diagnostics.v1.DoctorResponse',
  fields: { findings: [() => Finding], checks: ['string'], members: 'number', membersResponding: 'number', failuresTolerated: 'number', timeMs: 'number', lacksUsage: 'bool' },
  empty(): DoctorResponse {
    return { findings: [], checks: [], members: 0, membersResponding: 0, failuresTolerated: 0, timeMs: 0, lacksUsage: false };
  },
  encodeTo(m: DoctorResponseInit, w: Writer): Writer {
    if (m.findings !== undefined) for (const v of m.findings) Finding.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.checks !== undefined) for (const v of m.checks) w.uint32(18).string(v);
    if (m.members !== undefined && m.members !== 0) w.uint32(24).uint32(m.members);
    if (m.membersResponding !== undefined && m.membersResponding !== 0) w.uint32(32).uint32(m.membersResponding);
    if (m.failuresTolerated !== undefined && m.failuresTolerated !== 0) w.uint32(40).uint32(m.failuresTolerated);
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(48), m.timeMs);
    if (m.lacksUsage === true) w.uint32(56).bool(m.lacksUsage);
    return w;
  },
  encode(m: DoctorResponseInit): Uint8Array {
    return encodeMessage(m, DoctorResponse.encodeTo);
  },
  decode(bytes: Uint8Array): DoctorResponse {
    return DoctorResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): DoctorResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.DoctorResponse');
    const m = DoctorResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.findings.push(Finding.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.checks.push(r.string());
          break;
        case 24:
          m.members = r.uint32();
          break;
        case 32:
          m.membersResponding = r.uint32();
          break;
        case 40:
          m.failuresTolerated = r.uint32();
          break;
        case 48:
          m.timeMs = readUint64(r);
          break;
        case 56:
          m.lacksUsage = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.DoctorResponse');
    return m;
  },
};

export interface Finding {
  check: string;
  severity: Severity;
  summary: string;
  cause: string;
  action: string;
  members: string[];
  memberIds: bigint[];
}

/** Finding as input to the encoder: omitted fields have their zero value. */
export interface FindingInit {
  check?: string | undefined;
  severity?: Severity | undefined;
  summary?: string | undefined;
  cause?: string | undefined;
  action?: string | undefined;
  members?: readonly string[] | undefined;
  memberIds?: readonly bigint[] | undefined;
}

export const Finding: Codec<Finding, FindingInit> = {
  name: 'hexkeep.diagnostics.v1.Finding',
  fields: { check: 'string', severity: Severity, summary: 'string', cause: 'string', action: 'string', members: ['string'], memberIds: ['bigint'] },
  empty(): Finding {
    return { check: '', severity: 0, summary: '', cause: '', action: '', members: [], memberIds: [] };
  },
  encodeTo(m: FindingInit, w: Writer): Writer {
    if (m.check !== undefined && m.check.length > 0) w.uint32(10).string(m.check);
    if (m.severity !== undefined && m.severity !== 0) w.uint32(16).int32(m.severity);
    if (m.summary !== undefined && m.summary.length > 0) w.uint32(26).string(m.summary);
    if (m.cause !== undefined && m.cause.length > 0) w.uint32(34).string(m.cause);
    if (m.action !== undefined && m.action.length > 0) w.uint32(42).string(m.action);
    if (m.members !== undefined) for (const v of m.members) w.uint32(50).string(v);
    if (m.memberIds !== undefined && m.memberIds.length > 0) {
      w.uint32(58).fork();
      for (const v of m.memberIds) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    return w;
  },
  encode(m: FindingInit): Uint8Array {
    return encodeMessage(m, Finding.encodeTo);
  },
  decode(bytes: Uint8Array): Finding {
    return Finding.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Finding {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.Finding');
    const m = Finding.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.check = r.string();
          break;
        case 16:
          m.severity = r.int32() as Severity;
          break;
        case 26:
          m.summary = r.string();
          break;
        case 34:
          m.cause = r.string();
          break;
        case 42:
          m.action = r.string();
          break;
        case 50:
          m.members.push(r.string());
          break;
        case 56:
          m.memberIds.push(toUnsigned(r.uint64()));
          break;
        case 58: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.memberIds.push(toUnsigned(r.uint64()));
          break;
        }
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.Finding');
    return m;
  },
};

export interface ReportRequest {
}

/** ReportRequest as input to the encoder: omitted fields have their zero value. */
export interface ReportRequestInit {
}

export const ReportRequest: Codec<ReportRequest, ReportRequestInit> = {
  name: 'hexkeep.diagnostics.v1.ReportRequest',
  fields: {  },
  empty(): ReportRequest {
    return {  };
  },
  encodeTo(_m: ReportRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: ReportRequestInit): Uint8Array {
    return encodeMessage(m, ReportRequest.encodeTo);
  },
  decode(bytes: Uint8Array): ReportRequest {
    return ReportRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReportRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.ReportRequest');
    const m = ReportRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.ReportRequest');
    return m;
  },
};

export interface ReportResponse {
  reports: MemberReport[];
  absent: AbsentMember[];
}

/** ReportResponse as input to the encoder: omitted fields have their zero value. */
export interface ReportResponseInit {
  reports?: readonly MemberReportInit[] | undefined;
  absent?: readonly AbsentMemberInit[] | undefined;
}

export const ReportResponse: Codec<ReportResponse, ReportResponseInit> = {
  name: 'hexkeep.diagnostics.v1.ReportResponse',
  fields: { reports: [() => MemberReport], absent: [() => AbsentMember] },
  empty(): ReportResponse {
    return { reports: [], absent: [] };
  },
  encodeTo(m: ReportResponseInit, w: Writer): Writer {
    if (m.reports !== undefined) for (const v of m.reports) MemberReport.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.absent !== undefined) for (const v of m.absent) AbsentMember.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: ReportResponseInit): Uint8Array {
    return encodeMessage(m, ReportResponse.encodeTo);
  },
  decode(bytes: Uint8Array): ReportResponse {
    return ReportResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ReportResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.ReportResponse');
    const m = ReportResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.reports.push(MemberReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.absent.push(AbsentMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.ReportResponse');
    return m;
  },
};

export interface MemberReport {
  memberId: bigint;
  name: string;
  version: string;
  timeMs: number;
  uptimeMs: number;
  isLearner: boolean;
  settings: Setting[];
  recent: Sample | undefined;
  peers: PeerReport[];
  groups: GroupReport[];
  store: StoreReport | undefined;
  alarms: AlarmReport[];
  slowWatchers: SlowWatcher[];
  backup: BackupReport | undefined;
  certificates: CertificateReport[];
  slowRequests: SlowRequest[];
  readers: RangeReader[];
  elections: number;
  disks: DiskReport[];
  syncPendingMs: number;
  clusterVersion: number;
  newestClusterVersion: number;
  diskStall: string;
  isDiskFull: boolean;
  conversionProblem: string;
  repair: RepairReport | undefined;
  typicalSyncMs: number;
  standby: StandbyReport | undefined;
  growth: GrowthReport | undefined;
  refusedFiles: RefusedFile[];
}

/** MemberReport as input to the encoder: omitted fields have their zero value. */
export interface MemberReportInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  version?: string | undefined;
  timeMs?: number | undefined;
  uptimeMs?: number | undefined;
  isLearner?: boolean | undefined;
  settings?: readonly SettingInit[] | undefined;
  recent?: SampleInit | undefined;
  peers?: readonly PeerReportInit[] | undefined;
  groups?: readonly GroupReportInit[] | undefined;
  store?: StoreReportInit | undefined;
  alarms?: readonly AlarmReportInit[] | undefined;
  slowWatchers?: readonly SlowWatcherInit[] | undefined;
  backup?: BackupReportInit | undefined;
  certificates?: readonly CertificateReportInit[] | undefined;
  slowRequests?: readonly SlowRequestInit[] | undefined;
  readers?: readonly RangeReaderInit[] | undefined;
  elections?: number | undefined;
  disks?: readonly DiskReportInit[] | undefined;
  syncPendingMs?: number | undefined;
  clusterVersion?: number | undefined;
  newestClusterVersion?: number | undefined;
  diskStall?: string | undefined;
  isDiskFull?: boolean | undefined;
  conversionProblem?: string | undefined;
  repair?: RepairReportInit | undefined;
  typicalSyncMs?: number | undefined;
  standby?: StandbyReportInit | undefined;
  growth?: GrowthReportInit | undefined;
  refusedFiles?: readonly RefusedFileInit[] | undefined;
}

export const MemberReport: Codec<MemberReport, MemberReportInit> = {
  name: 'hexkeep.diagnostics.v1.MemberReport',
  fields: { memberId: 'bigint', name: 'string', version: 'string', timeMs: 'number', uptimeMs: 'number', isLearner: 'bool', settings: [() => Setting], recent: () => Sample, peers: [() => PeerReport], groups: [() => GroupReport], store: () => StoreReport, alarms: [() => AlarmReport], slowWatchers: [() => SlowWatcher], backup: () => BackupReport, certificates: [() => CertificateReport], slowRequests: [() => SlowRequest], readers: [() => RangeReader], elections: 'number', disks: [() => DiskReport], syncPendingMs: 'number', clusterVersion: 'number', newestClusterVersion: 'number', diskStall: 'string', isDiskFull: 'bool', conversionProblem: 'string', repair: () => RepairReport, typicalSyncMs: 'number', standby: () => StandbyReport, growth: () => GrowthReport, refusedFiles: [() => RefusedFile] },
  empty(): MemberReport {
    return { memberId: 0n, name: '', version: '', timeMs: 0, uptimeMs: 0, isLearner: false, settings: [], recent: undefined, peers: [], groups: [], store: undefined, alarms: [], slowWatchers: [], backup: undefined, certificates: [], slowRequests: [], readers: [], elections: 0, disks: [], syncPendingMs: 0, clusterVersion: 0, newestClusterVersion: 0, diskStall: '', isDiskFull: false, conversionProblem: '', repair: undefined, typicalSyncMs: 0, standby: undefined, growth: undefined, refusedFiles: [] };
  },
  encodeTo(m: MemberReportInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.version !== undefined && m.version.length > 0) w.uint32(26).string(m.version);
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(32), m.timeMs);
    if (m.uptimeMs !== undefined && m.uptimeMs !== 0) writeNumber(w.uint32(40), m.uptimeMs);
    if (m.isLearner === true) w.uint32(48).bool(m.isLearner);
    if (m.settings !== undefined) for (const v of m.settings) Setting.encodeTo(v, w.uint32(58).fork()).ldelim();
    if (m.recent !== undefined) Sample.encodeTo(m.recent, w.uint32(66).fork()).ldelim();
    if (m.peers !== undefined) for (const v of m.peers) PeerReport.encodeTo(v, w.uint32(74).fork()).ldelim();
    if (m.groups !== undefined) for (const v of m.groups) GroupReport.encodeTo(v, w.uint32(82).fork()).ldelim();
    if (m.store !== undefined) StoreReport.encodeTo(m.store, w.uint32(90).fork()).ldelim();
    if (m.alarms !== undefined) for (const v of m.alarms) AlarmReport.encodeTo(v, w.uint32(98).fork()).ldelim();
    if (m.slowWatchers !== undefined) for (const v of m.slowWatchers) SlowWatcher.encodeTo(v, w.uint32(106).fork()).ldelim();
    if (m.backup !== undefined) BackupReport.encodeTo(m.backup, w.uint32(114).fork()).ldelim();
    if (m.certificates !== undefined) for (const v of m.certificates) CertificateReport.encodeTo(v, w.uint32(122).fork()).ldelim();
    if (m.slowRequests !== undefined) for (const v of m.slowRequests) SlowRequest.encodeTo(v, w.uint32(130).fork()).ldelim();
    if (m.readers !== undefined) for (const v of m.readers) RangeReader.encodeTo(v, w.uint32(138).fork()).ldelim();
    if (m.elections !== undefined && m.elections !== 0) w.uint32(144).uint32(m.elections);
    if (m.disks !== undefined) for (const v of m.disks) DiskReport.encodeTo(v, w.uint32(154).fork()).ldelim();
    if (m.syncPendingMs !== undefined && m.syncPendingMs !== 0) writeNumber(w.uint32(160), m.syncPendingMs);
    if (m.clusterVersion !== undefined && m.clusterVersion !== 0) w.uint32(240).uint32(m.clusterVersion);
    if (m.newestClusterVersion !== undefined && m.newestClusterVersion !== 0) w.uint32(248).uint32(m.newestClusterVersion);
    if (m.diskStall !== undefined && m.diskStall.length > 0) w.uint32(258).string(m.diskStall);
    if (m.isDiskFull === true) w.uint32(264).bool(m.isDiskFull);
    if (m.conversionProblem !== undefined && m.conversionProblem.length > 0) w.uint32(322).string(m.conversionProblem);
    if (m.repair !== undefined) RepairReport.encodeTo(m.repair, w.uint32(330).fork()).ldelim();
    if (m.typicalSyncMs !== undefined && m.typicalSyncMs !== 0) w.uint32(400).uint32(m.typicalSyncMs);
    if (m.standby !== undefined) StandbyReport.encodeTo(m.standby, w.uint32(474).fork()).ldelim();
    if (m.growth !== undefined) GrowthReport.encodeTo(m.growth, w.uint32(482).fork()).ldelim();
    if (m.refusedFiles !== undefined) for (const v of m.refusedFiles) RefusedFile.encodeTo(v, w.uint32(602).fork()).ldelim();
    return w;
  },
  encode(m: MemberReportInit): Uint8Array {
    return encodeMessage(m, MemberReport.encodeTo);
  },
  decode(bytes: Uint8Array): MemberReport {
    return MemberReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.MemberReport');
    const m = MemberReport.empty();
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
          m.version = r.string();
          break;
        case 32:
          m.timeMs = readUint64(r);
          break;
        case 40:
          m.uptimeMs = readUint64(r);
          break;
        case 48:
          m.isLearner = r.bool();
          break;
        case 58:
          m.settings.push(Setting.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 66:
          m.recent = Sample.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 74:
          m.peers.push(PeerReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 82:
          m.groups.push(GroupReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 90:
          m.store = StoreReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 98:
          m.alarms.push(AlarmReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 106:
          m.slowWatchers.push(SlowWatcher.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 114:
          m.backup = BackupReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 122:
          m.certificates.push(CertificateReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 130:
          m.slowRequests.push(SlowRequest.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 138:
          m.readers.push(RangeReader.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 144:
          m.elections = r.uint32();
          break;
        case 154:
          m.disks.push(DiskReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 160:
          m.syncPendingMs = readUint64(r);
          break;
        case 240:
          m.clusterVersion = r.uint32();
          break;
        case 248:
          m.newestClusterVersion = r.uint32();
          break;
        case 258:
          m.diskStall = r.string();
          break;
        case 264:
          m.isDiskFull = r.bool();
          break;
        case 322:
          m.conversionProblem = r.string();
          break;
        case 330:
          m.repair = RepairReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 400:
          m.typicalSyncMs = r.uint32();
          break;
        case 474:
          m.standby = StandbyReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 482:
          m.growth = GrowthReport.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 602:
          m.refusedFiles.push(RefusedFile.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,30,31,32,33,40,41,50,59,60,75]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.MemberReport');
    return m;
  },
};

export interface StandbyReport {
  problem: string;
  obstacle: string;
  conflict: string;
}

/** StandbyReport as input to the encoder: omitted fields have their zero value. */
export interface StandbyReportInit {
  problem?: string | undefined;
  obstacle?: string | undefined;
  conflict?: string | undefined;
}

export const StandbyReport: Codec<StandbyReport, StandbyReportInit> = {
  name: 'hexkeep.diagnostics.v1.StandbyReport',
  fields: { problem: 'string', obstacle: 'string', conflict: 'string' },
  empty(): StandbyReport {
    return { problem: '', obstacle: '', conflict: '' };
  },
  encodeTo(m: StandbyReportInit, w: Writer): Writer {
    if (m.problem !== undefined && m.problem.length > 0) w.uint32(10).string(m.problem);
    if (m.obstacle !== undefined && m.obstacle.length > 0) w.uint32(18).string(m.obstacle);
    if (m.conflict !== undefined && m.conflict.length > 0) w.uint32(26).string(m.conflict);
    return w;
  },
  encode(m: StandbyReportInit): Uint8Array {
    return encodeMessage(m, StandbyReport.encodeTo);
  },
  decode(bytes: Uint8Array): StandbyReport {
    return StandbyReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StandbyReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.StandbyReport');
    const m = StandbyReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.problem = r.string();
          break;
        case 18:
          m.obstacle = r.string();
          break;
        case 26:
          m.conflict = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.StandbyReport');
    return m;
  },
};

export interface GrowthReport {
  replicationFactor: number;
  splitsAutomatically: boolean;
  indivisible: IndivisiblePartition[];
  crossPartitionWritesPerSecond: number;
  spaceNeeds: SpaceNeeds[];
}

/** GrowthReport as input to the encoder: omitted fields have their zero value. */
export interface GrowthReportInit {
  replicationFactor?: number | undefined;
  splitsAutomatically?: boolean | undefined;
  indivisible?: readonly IndivisiblePartitionInit[] | undefined;
  crossPartitionWritesPerSecond?: number | undefined;
  spaceNeeds?: readonly SpaceNeedsInit[] | undefined;
}

export const GrowthReport: Codec<GrowthReport, GrowthReportInit> = {
  name: 'hexkeep.diagnostics.v1.GrowthReport',
  fields: { replicationFactor: 'number', splitsAutomatically: 'bool', indivisible: [() => IndivisiblePartition], crossPartitionWritesPerSecond: 'number', spaceNeeds: [() => SpaceNeeds] },
  empty(): GrowthReport {
    return { replicationFactor: 0, splitsAutomatically: false, indivisible: [], crossPartitionWritesPerSecond: 0, spaceNeeds: [] };
  },
  encodeTo(m: GrowthReportInit, w: Writer): Writer {
    if (m.replicationFactor !== undefined && m.replicationFactor !== 0) w.uint32(8).uint32(m.replicationFactor);
    if (m.splitsAutomatically === true) w.uint32(16).bool(m.splitsAutomatically);
    if (m.indivisible !== undefined) for (const v of m.indivisible) IndivisiblePartition.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.crossPartitionWritesPerSecond !== undefined && m.crossPartitionWritesPerSecond !== 0) writeNumber(w.uint32(32), m.crossPartitionWritesPerSecond);
    if (m.spaceNeeds !== undefined) for (const v of m.spaceNeeds) SpaceNeeds.encodeTo(v, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: GrowthReportInit): Uint8Array {
    return encodeMessage(m, GrowthReport.encodeTo);
  },
  decode(bytes: Uint8Array): GrowthReport {
    return GrowthReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): GrowthReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.GrowthReport');
    const m = GrowthReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.replicationFactor = r.uint32();
          break;
        case 16:
          m.splitsAutomatically = r.bool();
          break;
        case 26:
          m.indivisible.push(IndivisiblePartition.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.crossPartitionWritesPerSecond = readUint64(r);
          break;
        case 42:
          m.spaceNeeds.push(SpaceNeeds.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.GrowthReport');
    return m;
  },
};

export interface SpaceNeeds {
  memberIds: bigint[];
  zone: string;
  needs: SpaceNeed[];
}

/** SpaceNeeds as input to the encoder: omitted fields have their zero value. */
export interface SpaceNeedsInit {
  memberIds?: readonly bigint[] | undefined;
  zone?: string | undefined;
  needs?: readonly SpaceNeedInit[] | undefined;
}

export const SpaceNeeds: Codec<SpaceNeeds, SpaceNeedsInit> = {
  name: 'hexkeep.diagnostics.v1.SpaceNeeds',
  fields: { memberIds: ['bigint'], zone: 'string', needs: [() => SpaceNeed] },
  empty(): SpaceNeeds {
    return { memberIds: [], zone: '', needs: [] };
  },
  encodeTo(m: SpaceNeedsInit, w: Writer): Writer {
    if (m.memberIds !== undefined && m.memberIds.length > 0) {
      w.uint32(10).fork();
      for (const v of m.memberIds) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.zone !== undefined && m.zone.length > 0) w.uint32(18).string(m.zone);
    if (m.needs !== undefined) for (const v of m.needs) SpaceNeed.encodeTo(v, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: SpaceNeedsInit): Uint8Array {
    return encodeMessage(m, SpaceNeeds.encodeTo);
  },
  decode(bytes: Uint8Array): SpaceNeeds {
    return SpaceNeeds.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SpaceNeeds {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SpaceNeeds');
    const m = SpaceNeeds.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberIds.push(toUnsigned(r.uint64()));
          break;
        case 10: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.memberIds.push(toUnsigned(r.uint64()));
          break;
        }
        case 18:
          m.zone = r.string();
          break;
        case 26:
          m.needs.push(SpaceNeed.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SpaceNeeds');
    return m;
  },
};

export interface SpaceNeed {
  partition: number;
  bytes: number;
  memberId: bigint;
  lacksDisk: boolean;
  lackingBytes: number;
}

/** SpaceNeed as input to the encoder: omitted fields have their zero value. */
export interface SpaceNeedInit {
  partition?: number | undefined;
  bytes?: number | undefined;
  memberId?: bigint | undefined;
  lacksDisk?: boolean | undefined;
  lackingBytes?: number | undefined;
}

export const SpaceNeed: Codec<SpaceNeed, SpaceNeedInit> = {
  name: 'hexkeep.diagnostics.v1.SpaceNeed',
  fields: { partition: 'number', bytes: 'number', memberId: 'bigint', lacksDisk: 'bool', lackingBytes: 'number' },
  empty(): SpaceNeed {
    return { partition: 0, bytes: 0, memberId: 0n, lacksDisk: false, lackingBytes: 0 };
  },
  encodeTo(m: SpaceNeedInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.bytes !== undefined && m.bytes !== 0) writeNumber(w.uint32(16), m.bytes);
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(24).uint64(fromUnsigned(m.memberId));
    if (m.lacksDisk === true) w.uint32(32).bool(m.lacksDisk);
    if (m.lackingBytes !== undefined && m.lackingBytes !== 0) writeNumber(w.uint32(40), m.lackingBytes);
    return w;
  },
  encode(m: SpaceNeedInit): Uint8Array {
    return encodeMessage(m, SpaceNeed.encodeTo);
  },
  decode(bytes: Uint8Array): SpaceNeed {
    return SpaceNeed.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SpaceNeed {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SpaceNeed');
    const m = SpaceNeed.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.bytes = readUint64(r);
          break;
        case 24:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 32:
          m.lacksDisk = r.bool();
          break;
        case 40:
          m.lackingBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SpaceNeed');
    return m;
  },
};

export interface IndivisiblePartition {
  partition: number;
  isLarge: boolean;
  reason: string;
}

/** IndivisiblePartition as input to the encoder: omitted fields have their zero value. */
export interface IndivisiblePartitionInit {
  partition?: number | undefined;
  isLarge?: boolean | undefined;
  reason?: string | undefined;
}

export const IndivisiblePartition: Codec<IndivisiblePartition, IndivisiblePartitionInit> = {
  name: 'hexkeep.diagnostics.v1.IndivisiblePartition',
  fields: { partition: 'number', isLarge: 'bool', reason: 'string' },
  empty(): IndivisiblePartition {
    return { partition: 0, isLarge: false, reason: '' };
  },
  encodeTo(m: IndivisiblePartitionInit, w: Writer): Writer {
    if (m.partition !== undefined && m.partition !== 0) w.uint32(8).uint32(m.partition);
    if (m.isLarge === true) w.uint32(16).bool(m.isLarge);
    if (m.reason !== undefined && m.reason.length > 0) w.uint32(26).string(m.reason);
    return w;
  },
  encode(m: IndivisiblePartitionInit): Uint8Array {
    return encodeMessage(m, IndivisiblePartition.encodeTo);
  },
  decode(bytes: Uint8Array): IndivisiblePartition {
    return IndivisiblePartition.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): IndivisiblePartition {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.IndivisiblePartition');
    const m = IndivisiblePartition.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.partition = r.uint32();
          break;
        case 16:
          m.isLarge = r.bool();
          break;
        case 26:
          m.reason = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.IndivisiblePartition');
    return m;
  },
};

export interface RepairReport {
  completed: number;
  completedMs: number;
  cause: string;
  oldStatePath: string;
}

/** RepairReport as input to the encoder: omitted fields have their zero value. */
export interface RepairReportInit {
  completed?: number | undefined;
  completedMs?: number | undefined;
  cause?: string | undefined;
  oldStatePath?: string | undefined;
}

export const RepairReport: Codec<RepairReport, RepairReportInit> = {
  name: 'hexkeep.diagnostics.v1.RepairReport',
  fields: { completed: 'number', completedMs: 'number', cause: 'string', oldStatePath: 'string' },
  empty(): RepairReport {
    return { completed: 0, completedMs: 0, cause: '', oldStatePath: '' };
  },
  encodeTo(m: RepairReportInit, w: Writer): Writer {
    if (m.completed !== undefined && m.completed !== 0) w.uint32(8).uint32(m.completed);
    if (m.completedMs !== undefined && m.completedMs !== 0) writeNumber(w.uint32(16), m.completedMs);
    if (m.cause !== undefined && m.cause.length > 0) w.uint32(26).string(m.cause);
    if (m.oldStatePath !== undefined && m.oldStatePath.length > 0) w.uint32(34).string(m.oldStatePath);
    return w;
  },
  encode(m: RepairReportInit): Uint8Array {
    return encodeMessage(m, RepairReport.encodeTo);
  },
  decode(bytes: Uint8Array): RepairReport {
    return RepairReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RepairReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.RepairReport');
    const m = RepairReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.completed = r.uint32();
          break;
        case 16:
          m.completedMs = readUint64(r);
          break;
        case 26:
          m.cause = r.string();
          break;
        case 34:
          m.oldStatePath = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.RepairReport');
    return m;
  },
};

export interface Setting {
  name: string;
  value: string;
}

/** Setting as input to the encoder: omitted fields have their zero value. */
export interface SettingInit {
  name?: string | undefined;
  value?: string | undefined;
}

export const Setting: Codec<Setting, SettingInit> = {
  name: 'hexkeep.diagnostics.v1.Setting',
  fields: { name: 'string', value: 'string' },
  empty(): Setting {
    return { name: '', value: '' };
  },
  encodeTo(m: SettingInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.value !== undefined && m.value.length > 0) w.uint32(18).string(m.value);
    return w;
  },
  encode(m: SettingInit): Uint8Array {
    return encodeMessage(m, Setting.encodeTo);
  },
  decode(bytes: Uint8Array): Setting {
    return Setting.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Setting {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.Setting');
    const m = Setting.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.value = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.Setting');
    return m;
  },
};

export interface PeerReport {
  memberId: bigint;
  isConnected: boolean;
  roundTripMicros: number;
  downMs: number;
  quality: LinkQuality | undefined;
}

/** PeerReport as input to the encoder: omitted fields have their zero value. */
export interface PeerReportInit {
  memberId?: bigint | undefined;
  isConnected?: boolean | undefined;
  roundTripMicros?: number | undefined;
  downMs?: number | undefined;
  quality?: LinkQualityInit | undefined;
}

export const PeerReport: Codec<PeerReport, PeerReportInit> = {
  name: 'hexkeep.diagnostics.v1.PeerReport',
  fields: { memberId: 'bigint', isConnected: 'bool', roundTripMicros: 'number', downMs: 'number', quality: () => LinkQuality },
  empty(): PeerReport {
    return { memberId: 0n, isConnected: false, roundTripMicros: 0, downMs: 0, quality: undefined };
  },
  encodeTo(m: PeerReportInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.isConnected === true) w.uint32(16).bool(m.isConnected);
    if (m.roundTripMicros !== undefined && m.roundTripMicros !== 0) writeNumber(w.uint32(24), m.roundTripMicros);
    if (m.downMs !== undefined && m.downMs !== 0) writeNumber(w.uint32(32), m.downMs);
    if (m.quality !== undefined) LinkQuality.encodeTo(m.quality, w.uint32(42).fork()).ldelim();
    return w;
  },
  encode(m: PeerReportInit): Uint8Array {
    return encodeMessage(m, PeerReport.encodeTo);
  },
  decode(bytes: Uint8Array): PeerReport {
    return PeerReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PeerReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.PeerReport');
    const m = PeerReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 16:
          m.isConnected = r.bool();
          break;
        case 24:
          m.roundTripMicros = readUint64(r);
          break;
        case 32:
          m.downMs = readUint64(r);
          break;
        case 42:
          m.quality = LinkQuality.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.PeerReport');
    return m;
  },
};

export interface LinkQuality {
  interruptions: number;
  queuedBytes: number;
  dialError: string;
  isUnproven: boolean;
}

/** LinkQuality as input to the encoder: omitted fields have their zero value. */
export interface LinkQualityInit {
  interruptions?: number | undefined;
  queuedBytes?: number | undefined;
  dialError?: string | undefined;
  isUnproven?: boolean | undefined;
}

export const LinkQuality: Codec<LinkQuality, LinkQualityInit> = {
  name: 'hexkeep.diagnostics.v1.LinkQuality',
  fields: { interruptions: 'number', queuedBytes: 'number', dialError: 'string', isUnproven: 'bool' },
  empty(): LinkQuality {
    return { interruptions: 0, queuedBytes: 0, dialError: '', isUnproven: false };
  },
  encodeTo(m: LinkQualityInit, w: Writer): Writer {
    if (m.interruptions !== undefined && m.interruptions !== 0) w.uint32(8).uint32(m.interruptions);
    if (m.queuedBytes !== undefined && m.queuedBytes !== 0) writeNumber(w.uint32(16), m.queuedBytes);
    if (m.dialError !== undefined && m.dialError.length > 0) w.uint32(26).string(m.dialError);
    if (m.isUnproven === true) w.uint32(32).bool(m.isUnproven);
    return w;
  },
  encode(m: LinkQualityInit): Uint8Array {
    return encodeMessage(m, LinkQuality.encodeTo);
  },
  decode(bytes: Uint8Array): LinkQuality {
    return LinkQuality.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LinkQuality {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.LinkQuality');
    const m = LinkQuality.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.interruptions = r.uint32();
          break;
        case 16:
          m.queuedBytes = readUint64(r);
          break;
        case 26:
          m.dialError = r.string();
          break;
        case 32:
          m.isUnproven = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.LinkQuality');
    return m;
  },
};

export interface GroupReport {
  group: number;
  leaderMemberId: bigint;
  term: number;
  commitIndex: number;
  appliedIndex: number;
  voters: bigint[];
  votersOutgoing: bigint[];
  isHere: boolean;
}

/** GroupReport as input to the encoder: omitted fields have their zero value. */
export interface GroupReportInit {
  group?: number | undefined;
  leaderMemberId?: bigint | undefined;
  term?: number | undefined;
  commitIndex?: number | undefined;
  appliedIndex?: number | undefined;
  voters?: readonly bigint[] | undefined;
  votersOutgoing?: readonly bigint[] | undefined;
  isHere?: boolean | undefined;
}

export const GroupReport: Codec<GroupReport, GroupReportInit> = {
  name: 'hexkeep.diagnostics.v1.GroupReport',
  fields: { group: 'number', leaderMemberId: 'bigint', term: 'number', commitIndex: 'number', appliedIndex: 'number', voters: ['bigint'], votersOutgoing: ['bigint'], isHere: 'bool' },
  empty(): GroupReport {
    return { group: 0, leaderMemberId: 0n, term: 0, commitIndex: 0, appliedIndex: 0, voters: [], votersOutgoing: [], isHere: false };
  },
  encodeTo(m: GroupReportInit, w: Writer): Writer {
    if (m.group !== undefined && m.group !== 0) w.uint32(8).uint32(m.group);
    if (m.leaderMemberId !== undefined && m.leaderMemberId !== 0n) w.uint32(16).uint64(fromUnsigned(m.leaderMemberId));
    if (m.term !== undefined && m.term !== 0) writeNumber(w.uint32(24), m.term);
    if (m.commitIndex !== undefined && m.commitIndex !== 0) writeNumber(w.uint32(32), m.commitIndex);
    if (m.appliedIndex !== undefined && m.appliedIndex !== 0) writeNumber(w.uint32(40), m.appliedIndex);
    if (m.voters !== undefined && m.voters.length > 0) {
      w.uint32(50).fork();
      for (const v of m.voters) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.votersOutgoing !== undefined && m.votersOutgoing.length > 0) {
      w.uint32(58).fork();
      for (const v of m.votersOutgoing) w.uint64(fromUnsigned(v));
      w.ldelim();
    }
    if (m.isHere === true) w.uint32(64).bool(m.isHere);
    return w;
  },
  encode(m: GroupReportInit): Uint8Array {
    return encodeMessage(m, GroupReport.encodeTo);
  },
  decode(bytes: Uint8Array): GroupReport {
    return GroupReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): GroupReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.GroupReport');
    const m = GroupReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.group = r.uint32();
          break;
        case 16:
          m.leaderMemberId = toUnsigned(r.uint64());
          break;
        case 24:
          m.term = readUint64(r);
          break;
        case 32:
          m.commitIndex = readUint64(r);
          break;
        case 40:
          m.appliedIndex = readUint64(r);
          break;
        case 48:
          m.voters.push(toUnsigned(r.uint64()));
          break;
        case 50: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.voters.push(toUnsigned(r.uint64()));
          break;
        }
        case 56:
          m.votersOutgoing.push(toUnsigned(r.uint64()));
          break;
        case 58: {
          const stop = r.uint32() + r.pos;
          while (r.pos < stop) m.votersOutgoing.push(toUnsigned(r.uint64()));
          break;
        }
        case 64:
          m.isHere = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.GroupReport');
    return m;
  },
};

export interface StoreReport {
  sizeBytes: number;
  inUseBytes: number;
  quotaBytes: number;
  keys: number;
  revision: number;
  compactRevision: number;
  hasAutoCompaction: boolean;
  growthBytes: number;
  growthMs: number;
  movedBytes: number;
  earlyCompactions: number;
  earlyCompactionAgeMs: number;
  holds: CompactionHold[];
}

/** StoreReport as input to the encoder: omitted fields have their zero value. */
export interface StoreReportInit {
  sizeBytes?: number | undefined;
  inUseBytes?: number | undefined;
  quotaBytes?: number | undefined;
  keys?: number | undefined;
  revision?: number | undefined;
  compactRevision?: number | undefined;
  hasAutoCompaction?: boolean | undefined;
  growthBytes?: number | undefined;
  growthMs?: number | undefined;
  movedBytes?: number | undefined;
  earlyCompactions?: number | undefined;
  earlyCompactionAgeMs?: number | undefined;
  holds?: readonly CompactionHoldInit[] | undefined;
}

export const StoreReport: Codec<StoreReport, StoreReportInit> = {
  name: 'hexkeep.diagnostics.v1.StoreReport',
  fields: { sizeBytes: 'number', inUseBytes: 'number', quotaBytes: 'number', keys: 'number', revision: 'number', compactRevision: 'number', hasAutoCompaction: 'bool', growthBytes: 'number', growthMs: 'number', movedBytes: 'number', earlyCompactions: 'number', earlyCompactionAgeMs: 'number', holds: [() => CompactionHold] },
  empty(): StoreReport {
    return { sizeBytes: 0, inUseBytes: 0, quotaBytes: 0, keys: 0, revision: 0, compactRevision: 0, hasAutoCompaction: false, growthBytes: 0, growthMs: 0, movedBytes: 0, earlyCompactions: 0, earlyCompactionAgeMs: 0, holds: [] };
  },
  encodeTo(m: StoreReportInit, w: Writer): Writer {
    if (m.sizeBytes !== undefined && m.sizeBytes !== 0) writeNumber(w.uint32(8), m.sizeBytes);
    if (m.inUseBytes !== undefined && m.inUseBytes !== 0) writeNumber(w.uint32(16), m.inUseBytes);
    if (m.quotaBytes !== undefined && m.quotaBytes !== 0) writeNumber(w.uint32(24), m.quotaBytes);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(32), m.keys);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(40), m.revision);
    if (m.compactRevision !== undefined && m.compactRevision !== 0) writeNumber(w.uint32(48), m.compactRevision);
    if (m.hasAutoCompaction === true) w.uint32(56).bool(m.hasAutoCompaction);
    if (m.growthBytes !== undefined && m.growthBytes !== 0) writeNumber(w.uint32(64), m.growthBytes);
    if (m.growthMs !== undefined && m.growthMs !== 0) writeNumber(w.uint32(72), m.growthMs);
    if (m.movedBytes !== undefined && m.movedBytes !== 0) writeNumber(w.uint32(80), m.movedBytes);
    if (m.earlyCompactions !== undefined && m.earlyCompactions !== 0) writeNumber(w.uint32(88), m.earlyCompactions);
    if (m.earlyCompactionAgeMs !== undefined && m.earlyCompactionAgeMs !== 0) writeNumber(w.uint32(96), m.earlyCompactionAgeMs);
    if (m.holds !== undefined) for (const v of m.holds) CompactionHold.encodeTo(v, w.uint32(106).fork()).ldelim();
    return w;
  },
  encode(m: StoreReportInit): Uint8Array {
    return encodeMessage(m, StoreReport.encodeTo);
  },
  decode(bytes: Uint8Array): StoreReport {
    return StoreReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): StoreReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.StoreReport');
    const m = StoreReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.sizeBytes = readUint64(r);
          break;
        case 16:
          m.inUseBytes = readUint64(r);
          break;
        case 24:
          m.quotaBytes = readUint64(r);
          break;
        case 32:
          m.keys = readUint64(r);
          break;
        case 40:
          m.revision = readUint64(r);
          break;
        case 48:
          m.compactRevision = readUint64(r);
          break;
        case 56:
          m.hasAutoCompaction = r.bool();
          break;
        case 64:
          m.growthBytes = readUint64(r);
          break;
        case 72:
          m.growthMs = readUint64(r);
          break;
        case 80:
          m.movedBytes = readUint64(r);
          break;
        case 88:
          m.earlyCompactions = readUint64(r);
          break;
        case 96:
          m.earlyCompactionAgeMs = readUint64(r);
          break;
        case 106:
          m.holds.push(CompactionHold.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.StoreReport');
    return m;
  },
};

export interface CompactionHold {
  holder: string;
  revision: number;
  ageMs: number;
}

/** CompactionHold as input to the encoder: omitted fields have their zero value. */
export interface CompactionHoldInit {
  holder?: string | undefined;
  revision?: number | undefined;
  ageMs?: number | undefined;
}

export const CompactionHold: Codec<CompactionHold, CompactionHoldInit> = {
  name: 'hexkeep.diagnostics.v1.CompactionHold',
  fields: { holder: 'string', revision: 'number', ageMs: 'number' },
  empty(): CompactionHold {
    return { holder: '', revision: 0, ageMs: 0 };
  },
  encodeTo(m: CompactionHoldInit, w: Writer): Writer {
    if (m.holder !== undefined && m.holder.length > 0) w.uint32(10).string(m.holder);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.ageMs !== undefined && m.ageMs !== 0) writeNumber(w.uint32(24), m.ageMs);
    return w;
  },
  encode(m: CompactionHoldInit): Uint8Array {
    return encodeMessage(m, CompactionHold.encodeTo);
  },
  decode(bytes: Uint8Array): CompactionHold {
    return CompactionHold.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): CompactionHold {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.CompactionHold');
    const m = CompactionHold.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.holder = r.string();
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 24:
          m.ageMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.CompactionHold');
    return m;
  },
};

export interface DiskReport {
  directory: string;
  availableBytes: number;
  sizeBytes: number;
}

/** DiskReport as input to the encoder: omitted fields have their zero value. */
export interface DiskReportInit {
  directory?: string | undefined;
  availableBytes?: number | undefined;
  sizeBytes?: number | undefined;
}

export const DiskReport: Codec<DiskReport, DiskReportInit> = {
  name: 'hexkeep.diagnostics.v1.DiskReport',
  fields: { directory: 'string', availableBytes: 'number', sizeBytes: 'number' },
  empty(): DiskReport {
    return { directory: '', availableBytes: 0, sizeBytes: 0 };
  },
  encodeTo(m: DiskReportInit, w: Writer): Writer {
    if (m.directory !== undefined && m.directory.length > 0) w.uint32(10).string(m.directory);
    if (m.availableBytes !== undefined && m.availableBytes !== 0) writeNumber(w.uint32(16), m.availableBytes);
    if (m.sizeBytes !== undefined && m.sizeBytes !== 0) writeNumber(w.uint32(24), m.sizeBytes);
    return w;
  },
  encode(m: DiskReportInit): Uint8Array {
    return encodeMessage(m, DiskReport.encodeTo);
  },
  decode(bytes: Uint8Array): DiskReport {
    return DiskReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): DiskReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.DiskReport');
    const m = DiskReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.directory = r.string();
          break;
        case 16:
          m.availableBytes = readUint64(r);
          break;
        case 24:
          m.sizeBytes = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.DiskReport');
    return m;
  },
};

export interface AlarmReport {
  memberId: bigint;
  alarm: string;
}

/** AlarmReport as input to the encoder: omitted fields have their zero value. */
export interface AlarmReportInit {
  memberId?: bigint | undefined;
  alarm?: string | undefined;
}

export const AlarmReport: Codec<AlarmReport, AlarmReportInit> = {
  name: 'hexkeep.diagnostics.v1.AlarmReport',
  fields: { memberId: 'bigint', alarm: 'string' },
  empty(): AlarmReport {
    return { memberId: 0n, alarm: '' };
  },
  encodeTo(m: AlarmReportInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.alarm !== undefined && m.alarm.length > 0) w.uint32(18).string(m.alarm);
    return w;
  },
  encode(m: AlarmReportInit): Uint8Array {
    return encodeMessage(m, AlarmReport.encodeTo);
  },
  decode(bytes: Uint8Array): AlarmReport {
    return AlarmReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AlarmReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.AlarmReport');
    const m = AlarmReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.alarm = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.AlarmReport');
    return m;
  },
};

export interface SlowWatcher {
  user: string;
  address: string;
  key: Uint8Array;
  rangeEnd: Uint8Array;
  revisionsBehind: number;
  isBlocked: boolean;
  slowMs: number;
}

/** SlowWatcher as input to the encoder: omitted fields have their zero value. */
export interface SlowWatcherInit {
  user?: string | undefined;
  address?: string | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  revisionsBehind?: number | undefined;
  isBlocked?: boolean | undefined;
  slowMs?: number | undefined;
}

export const SlowWatcher: Codec<SlowWatcher, SlowWatcherInit> = {
  name: 'hexkeep.diagnostics.v1.SlowWatcher',
  fields: { user: 'string', address: 'string', key: 'bytes', rangeEnd: 'bytes', revisionsBehind: 'number', isBlocked: 'bool', slowMs: 'number' },
  empty(): SlowWatcher {
    return { user: '', address: '', key: EMPTY, rangeEnd: EMPTY, revisionsBehind: 0, isBlocked: false, slowMs: 0 };
  },
  encodeTo(m: SlowWatcherInit, w: Writer): Writer {
    if (m.user !== undefined && m.user.length > 0) w.uint32(10).string(m.user);
    if (m.address !== undefined && m.address.length > 0) w.uint32(18).string(m.address);
    if (m.key !== undefined && m.key.length > 0) w.uint32(26).bytes(m.key);
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(34).bytes(m.rangeEnd);
    if (m.revisionsBehind !== undefined && m.revisionsBehind !== 0) writeNumber(w.uint32(40), m.revisionsBehind);
    if (m.isBlocked === true) w.uint32(48).bool(m.isBlocked);
    if (m.slowMs !== undefined && m.slowMs !== 0) writeNumber(w.uint32(56), m.slowMs);
    return w;
  },
  encode(m: SlowWatcherInit): Uint8Array {
    return encodeMessage(m, SlowWatcher.encodeTo);
  },
  decode(bytes: Uint8Array): SlowWatcher {
    return SlowWatcher.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SlowWatcher {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SlowWatcher');
    const m = SlowWatcher.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.user = r.string();
          break;
        case 18:
          m.address = r.string();
          break;
        case 26:
          m.key = r.bytes();
          break;
        case 34:
          m.rangeEnd = r.bytes();
          break;
        case 40:
          m.revisionsBehind = readUint64(r);
          break;
        case 48:
          m.isBlocked = r.bool();
          break;
        case 56:
          m.slowMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SlowWatcher');
    return m;
  },
};

export interface BackupReport {
  isActive: boolean;
  lagMs: number;
  lastFullMs: number;
  failures: number;
  fullIntervalMs: number;
  lastDivergenceMs: number;
  lastGapMs: number;
  lastGapAfter: number;
  interruptedAfter: number;
  key: string;
  neededKeys: string[];
  lackedKeys: string[];
}

/** BackupReport as input to the encoder: omitted fields have their zero value. */
export interface BackupReportInit {
  isActive?: boolean | undefined;
  lagMs?: number | undefined;
  lastFullMs?: number | undefined;
  failures?: number | undefined;
  fullIntervalMs?: number | undefined;
  lastDivergenceMs?: number | undefined;
  lastGapMs?: number | undefined;
  lastGapAfter?: number | undefined;
  interruptedAfter?: number | undefined;
  key?: string | undefined;
  neededKeys?: readonly string[] | undefined;
  lackedKeys?: readonly string[] | undefined;
}

export const BackupReport: Codec<BackupReport, BackupReportInit> = {
  name: 'hexkeep.diagnostics.v1.BackupReport',
  fields: { isActive: 'bool', lagMs: 'number', lastFullMs: 'number', failures: 'number', fullIntervalMs: 'number', lastDivergenceMs: 'number', lastGapMs: 'number', lastGapAfter: 'number', interruptedAfter: 'number', key: 'string', neededKeys: ['string'], lackedKeys: ['string'] },
  empty(): BackupReport {
    return { isActive: false, lagMs: 0, lastFullMs: 0, failures: 0, fullIntervalMs: 0, lastDivergenceMs: 0, lastGapMs: 0, lastGapAfter: 0, interruptedAfter: 0, key: '', neededKeys: [], lackedKeys: [] };
  },
  encodeTo(m: BackupReportInit, w: Writer): Writer {
    if (m.isActive === true) w.uint32(8).bool(m.isActive);
    if (m.lagMs !== undefined && m.lagMs !== 0) writeNumber(w.uint32(16), m.lagMs);
    if (m.lastFullMs !== undefined && m.lastFullMs !== 0) writeNumber(w.uint32(24), m.lastFullMs);
    if (m.failures !== undefined && m.failures !== 0) writeNumber(w.uint32(32), m.failures);
    if (m.fullIntervalMs !== undefined && m.fullIntervalMs !== 0) writeNumber(w.uint32(40), m.fullIntervalMs);
    if (m.lastDivergenceMs !== undefined && m.lastDivergenceMs !== 0) writeNumber(w.uint32(48), m.lastDivergenceMs);
    if (m.lastGapMs !== undefined && m.lastGapMs !== 0) writeNumber(w.uint32(56), m.lastGapMs);
    if (m.lastGapAfter !== undefined && m.lastGapAfter !== 0) writeNumber(w.uint32(64), m.lastGapAfter);
    if (m.interruptedAfter !== undefined && m.interruptedAfter !== 0) writeNumber(w.uint32(72), m.interruptedAfter);
    if (m.key !== undefined && m.key.length > 0) w.uint32(162).string(m.key);
    if (m.neededKeys !== undefined) for (const v of m.neededKeys) w.uint32(170).string(v);
    if (m.lackedKeys !== undefined) for (const v of m.lackedKeys) w.uint32(178).string(v);
    return w;
  },
  encode(m: BackupReportInit): Uint8Array {
    return encodeMessage(m, BackupReport.encodeTo);
  },
  decode(bytes: Uint8Array): BackupReport {
    return BackupReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): BackupReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.BackupReport');
    const m = BackupReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.isActive = r.bool();
          break;
        case 16:
          m.lagMs = readUint64(r);
          break;
        case 24:
          m.lastFullMs = readUint64(r);
          break;
        case 32:
          m.failures = readUint64(r);
          break;
        case 40:
          m.fullIntervalMs = readUint64(r);
          break;
        case 48:
          m.lastDivergenceMs = readUint64(r);
          break;
        case 56:
          m.lastGapMs = readUint64(r);
          break;
        case 64:
          m.lastGapAfter = readUint64(r);
          break;
        case 72:
          m.interruptedAfter = readUint64(r);
          break;
        case 162:
          m.key = r.string();
          break;
        case 170:
          m.neededKeys.push(r.string());
          break;
        case 178:
          m.lackedKeys.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,20,21,22]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.BackupReport');
    return m;
  },
};

export interface CertificateReport {
  use: string;
  expiresMs: number;
  file: string;
}

/** CertificateReport as input to the encoder: omitted fields have their zero value. */
export interface CertificateReportInit {
  use?: string | undefined;
  expiresMs?: number | undefined;
  file?: string | undefined;
}

export const CertificateReport: Codec<CertificateReport, CertificateReportInit> = {
  name: 'hexkeep.diagnostics.v1.CertificateReport',
  fields: { use: 'string', expiresMs: 'number', file: 'string' },
  empty(): CertificateReport {
    return { use: '', expiresMs: 0, file: '' };
  },
  encodeTo(m: CertificateReportInit, w: Writer): Writer {
    if (m.use !== undefined && m.use.length > 0) w.uint32(10).string(m.use);
    if (m.expiresMs !== undefined && m.expiresMs !== 0) writeNumber(w.uint32(16), m.expiresMs);
    if (m.file !== undefined && m.file.length > 0) w.uint32(26).string(m.file);
    return w;
  },
  encode(m: CertificateReportInit): Uint8Array {
    return encodeMessage(m, CertificateReport.encodeTo);
  },
  decode(bytes: Uint8Array): CertificateReport {
    return CertificateReport.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): CertificateReport {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.CertificateReport');
    const m = CertificateReport.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.use = r.string();
          break;
        case 16:
          m.expiresMs = readUint64(r);
          break;
        case 26:
          m.file = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.CertificateReport');
    return m;
  },
};

export interface RefusedFile {
  use: string;
  file: string;
  reason: string;
  isUsable: boolean;
}

/** RefusedFile as input to the encoder: omitted fields have their zero value. */
export interface RefusedFileInit {
  use?: string | undefined;
  file?: string | undefined;
  reason?: string | undefined;
  isUsable?: boolean | undefined;
}

export const RefusedFile: Codec<RefusedFile, RefusedFileInit> = {
  name: 'hexkeep.diagnostics.v1.RefusedFile',
  fields: { use: 'string', file: 'string', reason: 'string', isUsable: 'bool' },
  empty(): RefusedFile {
    return { use: '', file: '', reason: '', isUsable: false };
  },
  encodeTo(m: RefusedFileInit, w: Writer): Writer {
    if (m.use !== undefined && m.use.length > 0) w.uint32(10).string(m.use);
    if (m.file !== undefined && m.file.length > 0) w.uint32(18).string(m.file);
    if (m.reason !== undefined && m.reason.length > 0) w.uint32(26).string(m.reason);
    if (m.isUsable === true) w.uint32(32).bool(m.isUsable);
    return w;
  },
  encode(m: RefusedFileInit): Uint8Array {
    return encodeMessage(m, RefusedFile.encodeTo);
  },
  decode(bytes: Uint8Array): RefusedFile {
    return RefusedFile.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RefusedFile {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.RefusedFile');
    const m = RefusedFile.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.use = r.string();
          break;
        case 18:
          m.file = r.string();
          break;
        case 26:
          m.reason = r.string();
          break;
        case 32:
          m.isUsable = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.RefusedFile');
    return m;
  },
};

export interface RangeReader {
  user: string;
  key: Uint8Array;
  rangeEnd: Uint8Array;
  ranges: number;
  bytes: number;
  largestBytes: number;
  address: string;
}

/** RangeReader as input to the encoder: omitted fields have their zero value. */
export interface RangeReaderInit {
  user?: string | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  ranges?: number | undefined;
  bytes?: number | undefined;
  largestBytes?: number | undefined;
  address?: string | undefined;
}

export const RangeReader: Codec<RangeReader, RangeReaderInit> = {
  name: 'hexkeep.diagnostics.v1.RangeReader',
  fields: { user: 'string', key: 'bytes', rangeEnd: 'bytes', ranges: 'number', bytes: 'number', largestBytes: 'number', address: 'string' },
  empty(): RangeReader {
    return { user: '', key: EMPTY, rangeEnd: EMPTY, ranges: 0, bytes: 0, largestBytes: 0, address: '' };
  },
  encodeTo(m: RangeReaderInit, w: Writer): Writer {
    if (m.user !== undefined && m.user.length > 0) w.uint32(10).string(m.user);
    if (m.key !== undefined && m.key.length > 0) w.uint32(18).bytes(m.key);
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(26).bytes(m.rangeEnd);
    if (m.ranges !== undefined && m.ranges !== 0) writeNumber(w.uint32(32), m.ranges);
    if (m.bytes !== undefined && m.bytes !== 0) writeNumber(w.uint32(40), m.bytes);
    if (m.largestBytes !== undefined && m.largestBytes !== 0) writeNumber(w.uint32(48), m.largestBytes);
    if (m.address !== undefined && m.address.length > 0) w.uint32(58).string(m.address);
    return w;
  },
  encode(m: RangeReaderInit): Uint8Array {
    return encodeMessage(m, RangeReader.encodeTo);
  },
  decode(bytes: Uint8Array): RangeReader {
    return RangeReader.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): RangeReader {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.RangeReader');
    const m = RangeReader.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.user = r.string();
          break;
        case 18:
          m.key = r.bytes();
          break;
        case 26:
          m.rangeEnd = r.bytes();
          break;
        case 32:
          m.ranges = readUint64(r);
          break;
        case 40:
          m.bytes = readUint64(r);
          break;
        case 48:
          m.largestBytes = readUint64(r);
          break;
        case 58:
          m.address = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.RangeReader');
    return m;
  },
};

export interface OverviewRequest {
}

/** OverviewRequest as input to the encoder: omitted fields have their zero value. */
export interface OverviewRequestInit {
}

export const OverviewRequest: Codec<OverviewRequest, OverviewRequestInit> = {
  name: 'hexkeep.diagnostics.v1.OverviewRequest',
  fields: {  },
  empty(): OverviewRequest {
    return {  };
  },
  encodeTo(_m: OverviewRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: OverviewRequestInit): Uint8Array {
    return encodeMessage(m, OverviewRequest.encodeTo);
  },
  decode(bytes: Uint8Array): OverviewRequest {
    return OverviewRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): OverviewRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.OverviewRequest');
    const m = OverviewRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.OverviewRequest');
    return m;
  },
};

export interface OverviewResponse {
  memberId: bigint;
  version: string;
  peers: PeerReport[];
  failuresTolerated: number;
  quotaBytes: number;
  isAuthEnabled: boolean;
  user: string;
  isRoot: boolean;
  timeMs: number;
}

/** OverviewResponse as input to the encoder: omitted fields have their zero value. */
export interface OverviewResponseInit {
  memberId?: bigint | undefined;
  version?: string | undefined;
  peers?: readonly PeerReportInit[] | undefined;
  failuresTolerated?: number | undefined;
  quotaBytes?: number | undefined;
  isAuthEnabled?: boolean | undefined;
  user?: string | undefined;
  isRoot?: boolean | undefined;
  timeMs?: number | undefined;
}

export const OverviewResponse: Codec<OverviewResponse, OverviewResponseInit> = {
  name: 'hexkeep.diagnostics.v1.OverviewResponse',
  fields: { memberId: 'bigint', version: 'string', peers: [() => PeerReport], failuresTolerated: 'number', quotaBytes: 'number', isAuthEnabled: 'bool', user: 'string', isRoot: 'bool', timeMs: 'number' },
  empty(): OverviewResponse {
    return { memberId: 0n, version: '', peers: [], failuresTolerated: 0, quotaBytes: 0, isAuthEnabled: false, user: '', isRoot: false, timeMs: 0 };
  },
  encodeTo(m: OverviewResponseInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.version !== undefined && m.version.length > 0) w.uint32(18).string(m.version);
    if (m.peers !== undefined) for (const v of m.peers) PeerReport.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.failuresTolerated !== undefined && m.failuresTolerated !== 0) w.uint32(32).uint32(m.failuresTolerated);
    if (m.quotaBytes !== undefined && m.quotaBytes !== 0) writeNumber(w.uint32(40), m.quotaBytes);
    if (m.isAuthEnabled === true) w.uint32(48).bool(m.isAuthEnabled);
    if (m.user !== undefined && m.user.length > 0) w.uint32(58).string(m.user);
    if (m.isRoot === true) w.uint32(64).bool(m.isRoot);
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(72), m.timeMs);
    return w;
  },
  encode(m: OverviewResponseInit): Uint8Array {
    return encodeMessage(m, OverviewResponse.encodeTo);
  },
  decode(bytes: Uint8Array): OverviewResponse {
    return OverviewResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): OverviewResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.OverviewResponse');
    const m = OverviewResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 18:
          m.version = r.string();
          break;
        case 26:
          m.peers.push(PeerReport.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 32:
          m.failuresTolerated = r.uint32();
          break;
        case 40:
          m.quotaBytes = readUint64(r);
          break;
        case 48:
          m.isAuthEnabled = r.bool();
          break;
        case 58:
          m.user = r.string();
          break;
        case 64:
          m.isRoot = r.bool();
          break;
        case 72:
          m.timeMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.OverviewResponse');
    return m;
  },
};

export interface SamplesRequest {
  sinceMs: number;
}

/** SamplesRequest as input to the encoder: omitted fields have their zero value. */
export interface SamplesRequestInit {
  sinceMs?: number | undefined;
}

export const SamplesRequest: Codec<SamplesRequest, SamplesRequestInit> = {
  name: 'hexkeep.diagnostics.v1.SamplesRequest',
  fields: { sinceMs: 'number' },
  empty(): SamplesRequest {
    return { sinceMs: 0 };
  },
  encodeTo(m: SamplesRequestInit, w: Writer): Writer {
    if (m.sinceMs !== undefined && m.sinceMs !== 0) writeNumber(w.uint32(8), m.sinceMs);
    return w;
  },
  encode(m: SamplesRequestInit): Uint8Array {
    return encodeMessage(m, SamplesRequest.encodeTo);
  },
  decode(bytes: Uint8Array): SamplesRequest {
    return SamplesRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SamplesRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SamplesRequest');
    const m = SamplesRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.sinceMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SamplesRequest');
    return m;
  },
};

export interface SamplesResponse {
  members: MemberSamples[];
  absent: AbsentMember[];
  intervalMs: number;
}

/** SamplesResponse as input to the encoder: omitted fields have their zero value. */
export interface SamplesResponseInit {
  members?: readonly MemberSamplesInit[] | undefined;
  absent?: readonly AbsentMemberInit[] | undefined;
  intervalMs?: number | undefined;
}

export const SamplesResponse: Codec<SamplesResponse, SamplesResponseInit> = {
  name: 'hexkeep.diagnostics.v1.SamplesResponse',
  fields: { members: [() => MemberSamples], absent: [() => AbsentMember], intervalMs: 'number' },
  empty(): SamplesResponse {
    return { members: [], absent: [], intervalMs: 0 };
  },
  encodeTo(m: SamplesResponseInit, w: Writer): Writer {
    if (m.members !== undefined) for (const v of m.members) MemberSamples.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.absent !== undefined) for (const v of m.absent) AbsentMember.encodeTo(v, w.uint32(18).fork()).ldelim();
    if (m.intervalMs !== undefined && m.intervalMs !== 0) writeNumber(w.uint32(24), m.intervalMs);
    return w;
  },
  encode(m: SamplesResponseInit): Uint8Array {
    return encodeMessage(m, SamplesResponse.encodeTo);
  },
  decode(bytes: Uint8Array): SamplesResponse {
    return SamplesResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SamplesResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SamplesResponse');
    const m = SamplesResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.members.push(MemberSamples.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.absent.push(AbsentMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 24:
          m.intervalMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SamplesResponse');
    return m;
  },
};

export interface MemberSamples {
  memberId: bigint;
  name: string;
  samples: Sample[];
}

/** MemberSamples as input to the encoder: omitted fields have their zero value. */
export interface MemberSamplesInit {
  memberId?: bigint | undefined;
  name?: string | undefined;
  samples?: readonly SampleInit[] | undefined;
}

export const MemberSamples: Codec<MemberSamples, MemberSamplesInit> = {
  name: 'hexkeep.diagnostics.v1.MemberSamples',
  fields: { memberId: 'bigint', name: 'string', samples: [() => Sample] },
  empty(): MemberSamples {
    return { memberId: 0n, name: '', samples: [] };
  },
  encodeTo(m: MemberSamplesInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    if (m.samples !== undefined) for (const v of m.samples) Sample.encodeTo(v, w.uint32(26).fork()).ldelim();
    return w;
  },
  encode(m: MemberSamplesInit): Uint8Array {
    return encodeMessage(m, MemberSamples.encodeTo);
  },
  decode(bytes: Uint8Array): MemberSamples {
    return MemberSamples.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): MemberSamples {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.MemberSamples');
    const m = MemberSamples.empty();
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
          m.samples.push(Sample.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.MemberSamples');
    return m;
  },
};

export interface Sample {
  timeMs: number;
  durationMs: number;
  reads: number;
  writes: number;
  failures: number;
  readP50Micros: number;
  readP99Micros: number;
  writeP50Micros: number;
  writeP99Micros: number;
  syncs: number;
  syncP50Micros: number;
  syncP99Micros: number;
  loopDelayP99Micros: number;
  loopDelayP50Micros: number;
  busyPercent: number;
  memoryBytes: number;
  sizeBytes: number;
  inUseBytes: number;
  keys: number;
  revision: number;
  watchers: number;
  slowWatchers: number;
  leases: number;
  quotaBytes: number;
  peerRoundTripMicros: number;
}

/** Sample as input to the encoder: omitted fields have their zero value. */
export interface SampleInit {
  timeMs?: number | undefined;
  durationMs?: number | undefined;
  reads?: number | undefined;
  writes?: number | undefined;
  failures?: number | undefined;
  readP50Micros?: number | undefined;
  readP99Micros?: number | undefined;
  writeP50Micros?: number | undefined;
  writeP99Micros?: number | undefined;
  syncs?: number | undefined;
  syncP50Micros?: number | undefined;
  syncP99Micros?: number | undefined;
  loopDelayP99Micros?: number | undefined;
  loopDelayP50Micros?: number | undefined;
  busyPercent?: number | undefined;
  memoryBytes?: number | undefined;
  sizeBytes?: number | undefined;
  inUseBytes?: number | undefined;
  keys?: number | undefined;
  revision?: number | undefined;
  watchers?: number | undefined;
  slowWatchers?: number | undefined;
  leases?: number | undefined;
  quotaBytes?: number | undefined;
  peerRoundTripMicros?: number | undefined;
}

export const Sample: Codec<Sample, SampleInit> = {
  name: 'hexkeep.diagnostics.v1.Sample',
  fields: { timeMs: 'number', durationMs: 'number', reads: 'number', writes: 'number', failures: 'number', readP50Micros: 'number', readP99Micros: 'number', writeP50Micros: 'number', writeP99Micros: 'number', syncs: 'number', syncP50Micros: 'number', syncP99Micros: 'number', loopDelayP99Micros: 'number', loopDelayP50Micros: 'number', busyPercent: 'number', memoryBytes: 'number', sizeBytes: 'number', inUseBytes: 'number', keys: 'number', revision: 'number', watchers: 'number', slowWatchers: 'number', leases: 'number', quotaBytes: 'number', peerRoundTripMicros: 'number' },
  empty(): Sample {
    return { timeMs: 0, durationMs: 0, reads: 0, writes: 0, failures: 0, readP50Micros: 0, readP99Micros: 0, writeP50Micros: 0, writeP99Micros: 0, syncs: 0, syncP50Micros: 0, syncP99Micros: 0, loopDelayP99Micros: 0, loopDelayP50Micros: 0, busyPercent: 0, memoryBytes: 0, sizeBytes: 0, inUseBytes: 0, keys: 0, revision: 0, watchers: 0, slowWatchers: 0, leases: 0, quotaBytes: 0, peerRoundTripMicros: 0 };
  },
  encodeTo(m: SampleInit, w: Writer): Writer {
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(8), m.timeMs);
    if (m.durationMs !== undefined && m.durationMs !== 0) writeNumber(w.uint32(16), m.durationMs);
    if (m.reads !== undefined && m.reads !== 0) writeNumber(w.uint32(24), m.reads);
    if (m.writes !== undefined && m.writes !== 0) writeNumber(w.uint32(32), m.writes);
    if (m.failures !== undefined && m.failures !== 0) writeNumber(w.uint32(40), m.failures);
    if (m.readP50Micros !== undefined && m.readP50Micros !== 0) writeNumber(w.uint32(48), m.readP50Micros);
    if (m.readP99Micros !== undefined && m.readP99Micros !== 0) writeNumber(w.uint32(56), m.readP99Micros);
    if (m.writeP50Micros !== undefined && m.writeP50Micros !== 0) writeNumber(w.uint32(64), m.writeP50Micros);
    if (m.writeP99Micros !== undefined && m.writeP99Micros !== 0) writeNumber(w.uint32(72), m.writeP99Micros);
    if (m.syncs !== undefined && m.syncs !== 0) writeNumber(w.uint32(80), m.syncs);
    if (m.syncP50Micros !== undefined && m.syncP50Micros !== 0) writeNumber(w.uint32(88), m.syncP50Micros);
    if (m.syncP99Micros !== undefined && m.syncP99Micros !== 0) writeNumber(w.uint32(96), m.syncP99Micros);
    if (m.loopDelayP99Micros !== undefined && m.loopDelayP99Micros !== 0) writeNumber(w.uint32(104), m.loopDelayP99Micros);
    if (m.loopDelayP50Micros !== undefined && m.loopDelayP50Micros !== 0) writeNumber(w.uint32(200), m.loopDelayP50Micros);
    if (m.busyPercent !== undefined && m.busyPercent !== 0) w.uint32(112).uint32(m.busyPercent);
    if (m.memoryBytes !== undefined && m.memoryBytes !== 0) writeNumber(w.uint32(120), m.memoryBytes);
    if (m.sizeBytes !== undefined && m.sizeBytes !== 0) writeNumber(w.uint32(128), m.sizeBytes);
    if (m.inUseBytes !== undefined && m.inUseBytes !== 0) writeNumber(w.uint32(136), m.inUseBytes);
    if (m.keys !== undefined && m.keys !== 0) writeNumber(w.uint32(144), m.keys);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(152), m.revision);
    if (m.watchers !== undefined && m.watchers !== 0) writeNumber(w.uint32(160), m.watchers);
    if (m.slowWatchers !== undefined && m.slowWatchers !== 0) writeNumber(w.uint32(168), m.slowWatchers);
    if (m.leases !== undefined && m.leases !== 0) w.uint32(176).uint32(m.leases);
    if (m.quotaBytes !== undefined && m.quotaBytes !== 0) writeNumber(w.uint32(184), m.quotaBytes);
    if (m.peerRoundTripMicros !== undefined && m.peerRoundTripMicros !== 0) writeNumber(w.uint32(192), m.peerRoundTripMicros);
    return w;
  },
  encode(m: SampleInit): Uint8Array {
    return encodeMessage(m, Sample.encodeTo);
  },
  decode(bytes: Uint8Array): Sample {
    return Sample.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Sample {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.Sample');
    const m = Sample.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.timeMs = readUint64(r);
          break;
        case 16:
          m.durationMs = readUint64(r);
          break;
        case 24:
          m.reads = readUint64(r);
          break;
        case 32:
          m.writes = readUint64(r);
          break;
        case 40:
          m.failures = readUint64(r);
          break;
        case 48:
          m.readP50Micros = readUint64(r);
          break;
        case 56:
          m.readP99Micros = readUint64(r);
          break;
        case 64:
          m.writeP50Micros = readUint64(r);
          break;
        case 72:
          m.writeP99Micros = readUint64(r);
          break;
        case 80:
          m.syncs = readUint64(r);
          break;
        case 88:
          m.syncP50Micros = readUint64(r);
          break;
        case 96:
          m.syncP99Micros = readUint64(r);
          break;
        case 104:
          m.loopDelayP99Micros = readUint64(r);
          break;
        case 200:
          m.loopDelayP50Micros = readUint64(r);
          break;
        case 112:
          m.busyPercent = r.uint32();
          break;
        case 120:
          m.memoryBytes = readUint64(r);
          break;
        case 128:
          m.sizeBytes = readUint64(r);
          break;
        case 136:
          m.inUseBytes = readUint64(r);
          break;
        case 144:
          m.keys = readUint64(r);
          break;
        case 152:
          m.revision = readUint64(r);
          break;
        case 160:
          m.watchers = readUint64(r);
          break;
        case 168:
          m.slowWatchers = readUint64(r);
          break;
        case 176:
          m.leases = r.uint32();
          break;
        case 184:
          m.quotaBytes = readUint64(r);
          break;
        case 192:
          m.peerRoundTripMicros = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12,13,25,14,15,16,17,18,19,20,21,22,23,24]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.Sample');
    return m;
  },
};

export interface EventsRequest {
  sinceMs: number;
}

/** EventsRequest as input to the encoder: omitted fields have their zero value. */
export interface EventsRequestInit {
  sinceMs?: number | undefined;
}

export const EventsRequest: Codec<EventsRequest, EventsRequestInit> = {
  name: 'hexkeep.diagnostics.v1.EventsRequest',
  fields: { sinceMs: 'number' },
  empty(): EventsRequest {
    return { sinceMs: 0 };
  },
  encodeTo(m: EventsRequestInit, w: Writer): Writer {
    if (m.sinceMs !== undefined && m.sinceMs !== 0) writeNumber(w.uint32(8), m.sinceMs);
    return w;
  },
  encode(m: EventsRequestInit): Uint8Array {
    return encodeMessage(m, EventsRequest.encodeTo);
  },
  decode(bytes: Uint8Array): EventsRequest {
    return EventsRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): EventsRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.EventsRequest');
    const m = EventsRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.sinceMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.EventsRequest');
    return m;
  },
};

export interface EventsResponse {
  events: ClusterEvent[];
  absent: AbsentMember[];
}

/** EventsResponse as input to the encoder: omitted fields have their zero value. */
export interface EventsResponseInit {
  events?: readonly ClusterEventInit[] | undefined;
  absent?: readonly AbsentMemberInit[] | undefined;
}

export const EventsResponse: Codec<EventsResponse, EventsResponseInit> = {
  name: 'hexkeep.diagnostics.v1.EventsResponse',
  fields: { events: [() => ClusterEvent], absent: [() => AbsentMember] },
  empty(): EventsResponse {
    return { events: [], absent: [] };
  },
  encodeTo(m: EventsResponseInit, w: Writer): Writer {
    if (m.events !== undefined) for (const v of m.events) ClusterEvent.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.absent !== undefined) for (const v of m.absent) AbsentMember.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: EventsResponseInit): Uint8Array {
    return encodeMessage(m, EventsResponse.encodeTo);
  },
  decode(bytes: Uint8Array): EventsResponse {
    return EventsResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): EventsResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.EventsResponse');
    const m = EventsResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.events.push(ClusterEvent.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.absent.push(AbsentMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.EventsResponse');
    return m;
  },
};

export interface ClusterEvent {
  timeMs: number;
  kind: EventKind;
  severity: Severity;
  text: string;
  memberId: bigint;
  seenBy: string[];
}

/** ClusterEvent as input to the encoder: omitted fields have their zero value. */
export interface ClusterEventInit {
  timeMs?: number | undefined;
  kind?: EventKind | undefined;
  severity?: Severity | undefined;
  text?: string | undefined;
  memberId?: bigint | undefined;
  seenBy?: readonly string[] | undefined;
}

export const ClusterEvent: Codec<ClusterEvent, ClusterEventInit> = {
  name: 'hexkeep.diagnostics.v1.ClusterEvent',
  fields: { timeMs: 'number', kind: EventKind, severity: Severity, text: 'string', memberId: 'bigint', seenBy: ['string'] },
  empty(): ClusterEvent {
    return { timeMs: 0, kind: 0, severity: 0, text: '', memberId: 0n, seenBy: [] };
  },
  encodeTo(m: ClusterEventInit, w: Writer): Writer {
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(8), m.timeMs);
    if (m.kind !== undefined && m.kind !== 0) w.uint32(16).int32(m.kind);
    if (m.severity !== undefined && m.severity !== 0) w.uint32(24).int32(m.severity);
    if (m.text !== undefined && m.text.length > 0) w.uint32(34).string(m.text);
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(40).uint64(fromUnsigned(m.memberId));
    if (m.seenBy !== undefined) for (const v of m.seenBy) w.uint32(50).string(v);
    return w;
  },
  encode(m: ClusterEventInit): Uint8Array {
    return encodeMessage(m, ClusterEvent.encodeTo);
  },
  decode(bytes: Uint8Array): ClusterEvent {
    return ClusterEvent.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ClusterEvent {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.ClusterEvent');
    const m = ClusterEvent.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.timeMs = readUint64(r);
          break;
        case 16:
          m.kind = r.int32() as EventKind;
          break;
        case 24:
          m.severity = r.int32() as Severity;
          break;
        case 34:
          m.text = r.string();
          break;
        case 40:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 50:
          m.seenBy.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.ClusterEvent');
    return m;
  },
};

export interface SlowRequestsRequest {
}

/** SlowRequestsRequest as input to the encoder: omitted fields have their zero value. */
export interface SlowRequestsRequestInit {
}

export const SlowRequestsRequest: Codec<SlowRequestsRequest, SlowRequestsRequestInit> = {
  name: 'hexkeep.diagnostics.v1.SlowRequestsRequest',
  fields: {  },
  empty(): SlowRequestsRequest {
    return {  };
  },
  encodeTo(_m: SlowRequestsRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: SlowRequestsRequestInit): Uint8Array {
    return encodeMessage(m, SlowRequestsRequest.encodeTo);
  },
  decode(bytes: Uint8Array): SlowRequestsRequest {
    return SlowRequestsRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SlowRequestsRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SlowRequestsRequest');
    const m = SlowRequestsRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SlowRequestsRequest');
    return m;
  },
};

export interface SlowRequestsResponse {
  requests: SlowRequest[];
  absent: AbsentMember[];
}

/** SlowRequestsResponse as input to the encoder: omitted fields have their zero value. */
export interface SlowRequestsResponseInit {
  requests?: readonly SlowRequestInit[] | undefined;
  absent?: readonly AbsentMemberInit[] | undefined;
}

export const SlowRequestsResponse: Codec<SlowRequestsResponse, SlowRequestsResponseInit> = {
  name: 'hexkeep.diagnostics.v1.SlowRequestsResponse',
  fields: { requests: [() => SlowRequest], absent: [() => AbsentMember] },
  empty(): SlowRequestsResponse {
    return { requests: [], absent: [] };
  },
  encodeTo(m: SlowRequestsResponseInit, w: Writer): Writer {
    if (m.requests !== undefined) for (const v of m.requests) SlowRequest.encodeTo(v, w.uint32(10).fork()).ldelim();
    if (m.absent !== undefined) for (const v of m.absent) AbsentMember.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: SlowRequestsResponseInit): Uint8Array {
    return encodeMessage(m, SlowRequestsResponse.encodeTo);
  },
  decode(bytes: Uint8Array): SlowRequestsResponse {
    return SlowRequestsResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SlowRequestsResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SlowRequestsResponse');
    const m = SlowRequestsResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.requests.push(SlowRequest.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 18:
          m.absent.push(AbsentMember.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SlowRequestsResponse');
    return m;
  },
};

export interface SlowRequest {
  timeMs: number;
  member: string;
  method: string;
  user: string;
  address: string;
  key: Uint8Array;
  rangeEnd: Uint8Array;
  requestBytes: number;
  responseBytes: number;
  durationMicros: number;
  stages: Stage[];
  error: string;
}

/** SlowRequest as input to the encoder: omitted fields have their zero value. */
export interface SlowRequestInit {
  timeMs?: number | undefined;
  member?: string | undefined;
  method?: string | undefined;
  user?: string | undefined;
  address?: string | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  requestBytes?: number | undefined;
  responseBytes?: number | undefined;
  durationMicros?: number | undefined;
  stages?: readonly StageInit[] | undefined;
  error?: string | undefined;
}

export const SlowRequest: Codec<SlowRequest, SlowRequestInit> = {
  name: 'hexkeep.diagnostics.v1.SlowRequest',
  fields: { timeMs: 'number', member: 'string', method: 'string', user: 'string', address: 'string', key: 'bytes', rangeEnd: 'bytes', requestBytes: 'number', responseBytes: 'number', durationMicros: 'number', stages: [() => Stage], error: 'string' },
  empty(): SlowRequest {
    return { timeMs: 0, member: '', method: '', user: '', address: '', key: EMPTY, rangeEnd: EMPTY, requestBytes: 0, responseBytes: 0, durationMicros: 0, stages: [], error: '' };
  },
  encodeTo(m: SlowRequestInit, w: Writer): Writer {
    if (m.timeMs !== undefined && m.timeMs !== 0) writeNumber(w.uint32(8), m.timeMs);
    if (m.member !== undefined && m.member.length > 0) w.uint32(18).string(m.member);
    if (m.method !== undefined && m.method.length > 0) w.uint32(26).string(m.method);
    if (m.user !== undefined && m.user.length > 0) w.uint32(34).string(m.user);
    if (m.address !== undefined && m.address.length > 0) w.uint32(42).string(m.address);
    if (m.key !== undefined && m.key.length > 0) w.uint32(50).bytes(m.key);
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(58).bytes(m.rangeEnd);
    if (m.requestBytes !== undefined && m.requestBytes !== 0) writeNumber(w.uint32(64), m.requestBytes);
    if (m.responseBytes !== undefined && m.responseBytes !== 0) writeNumber(w.uint32(72), m.responseBytes);
    if (m.durationMicros !== undefined && m.durationMicros !== 0) writeNumber(w.uint32(80), m.durationMicros);
    if (m.stages !== undefined) for (const v of m.stages) Stage.encodeTo(v, w.uint32(90).fork()).ldelim();
    if (m.error !== undefined && m.error.length > 0) w.uint32(98).string(m.error);
    return w;
  },
  encode(m: SlowRequestInit): Uint8Array {
    return encodeMessage(m, SlowRequest.encodeTo);
  },
  decode(bytes: Uint8Array): SlowRequest {
    return SlowRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): SlowRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.SlowRequest');
    const m = SlowRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.timeMs = readUint64(r);
          break;
        case 18:
          m.member = r.string();
          break;
        case 26:
          m.method = r.string();
          break;
        case 34:
          m.user = r.string();
          break;
        case 42:
          m.address = r.string();
          break;
        case 50:
          m.key = r.bytes();
          break;
        case 58:
          m.rangeEnd = r.bytes();
          break;
        case 64:
          m.requestBytes = readUint64(r);
          break;
        case 72:
          m.responseBytes = readUint64(r);
          break;
        case 80:
          m.durationMicros = readUint64(r);
          break;
        case 90:
          m.stages.push(Stage.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 98:
          m.error = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8,9,10,11,12]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.SlowRequest');
    return m;
  },
};

export interface Stage {
  name: string;
  durationMicros: number;
}

/** Stage as input to the encoder: omitted fields have their zero value. */
export interface StageInit {
  name?: string | undefined;
  durationMicros?: number | undefined;
}

export const Stage: Codec<Stage, StageInit> = {
  name: 'hexkeep.diagnostics.v1.Stage',
  fields: { name: 'string', durationMicros: 'number' },
  empty(): Stage {
    return { name: '', durationMicros: 0 };
  },
  encodeTo(m: StageInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.durationMicros !== undefined && m.durationMicros !== 0) writeNumber(w.uint32(16), m.durationMicros);
    return w;
  },
  encode(m: StageInit): Uint8Array {
    return encodeMessage(m, Stage.encodeTo);
  },
  decode(bytes: Uint8Array): Stage {
    return Stage.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Stage {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.Stage');
    const m = Stage.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 16:
          m.durationMicros = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.Stage');
    return m;
  },
};

export interface LogsRequest {
  memberId: bigint;
}

/** LogsRequest as input to the encoder: omitted fields have their zero value. */
export interface LogsRequestInit {
  memberId?: bigint | undefined;
}

export const LogsRequest: Codec<LogsRequest, LogsRequestInit> = {
  name: 'hexkeep.diagnostics.v1.LogsRequest',
  fields: { memberId: 'bigint' },
  empty(): LogsRequest {
    return { memberId: 0n };
  },
  encodeTo(m: LogsRequestInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    return w;
  },
  encode(m: LogsRequestInit): Uint8Array {
    return encodeMessage(m, LogsRequest.encodeTo);
  },
  decode(bytes: Uint8Array): LogsRequest {
    return LogsRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LogsRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.LogsRequest');
    const m = LogsRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.LogsRequest');
    return m;
  },
};

export interface LogsResponse {
  lines: string[];
  metrics: string;
}

/** LogsResponse as input to the encoder: omitted fields have their zero value. */
export interface LogsResponseInit {
  lines?: readonly string[] | undefined;
  metrics?: string | undefined;
}

export const LogsResponse: Codec<LogsResponse, LogsResponseInit> = {
  name: 'hexkeep.diagnostics.v1.LogsResponse',
  fields: { lines: ['string'], metrics: 'string' },
  empty(): LogsResponse {
    return { lines: [], metrics: '' };
  },
  encodeTo(m: LogsResponseInit, w: Writer): Writer {
    if (m.lines !== undefined) for (const v of m.lines) w.uint32(10).string(v);
    if (m.metrics !== undefined && m.metrics.length > 0) w.uint32(18).string(m.metrics);
    return w;
  },
  encode(m: LogsResponseInit): Uint8Array {
    return encodeMessage(m, LogsResponse.encodeTo);
  },
  decode(bytes: Uint8Array): LogsResponse {
    return LogsResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LogsResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.LogsResponse');
    const m = LogsResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.lines.push(r.string());
          break;
        case 18:
          m.metrics = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.LogsResponse');
    return m;
  },
};

export interface ProfileRequest {
  durationMs: number;
}

/** ProfileRequest as input to the encoder: omitted fields have their zero value. */
export interface ProfileRequestInit {
  durationMs?: number | undefined;
}

export const ProfileRequest: Codec<ProfileRequest, ProfileRequestInit> = {
  name: 'hexkeep.diagnostics.v1.ProfileRequest',
  fields: { durationMs: 'number' },
  empty(): ProfileRequest {
    return { durationMs: 0 };
  },
  encodeTo(m: ProfileRequestInit, w: Writer): Writer {
    if (m.durationMs !== undefined && m.durationMs !== 0) writeNumber(w.uint32(8), m.durationMs);
    return w;
  },
  encode(m: ProfileRequestInit): Uint8Array {
    return encodeMessage(m, ProfileRequest.encodeTo);
  },
  decode(bytes: Uint8Array): ProfileRequest {
    return ProfileRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ProfileRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.ProfileRequest');
    const m = ProfileRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.durationMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.ProfileRequest');
    return m;
  },
};

export interface ProfileResponse {
  profile: Uint8Array;
  name: string;
}

/** ProfileResponse as input to the encoder: omitted fields have their zero value. */
export interface ProfileResponseInit {
  profile?: Uint8Array | undefined;
  name?: string | undefined;
}

export const ProfileResponse: Codec<ProfileResponse, ProfileResponseInit> = {
  name: 'hexkeep.diagnostics.v1.ProfileResponse',
  fields: { profile: 'bytes', name: 'string' },
  empty(): ProfileResponse {
    return { profile: EMPTY, name: '' };
  },
  encodeTo(m: ProfileResponseInit, w: Writer): Writer {
    if (m.profile !== undefined && m.profile.length > 0) w.uint32(10).bytes(m.profile);
    if (m.name !== undefined && m.name.length > 0) w.uint32(18).string(m.name);
    return w;
  },
  encode(m: ProfileResponseInit): Uint8Array {
    return encodeMessage(m, ProfileResponse.encodeTo);
  },
  decode(bytes: Uint8Array): ProfileResponse {
    return ProfileResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): ProfileResponse {
    if (end > r.len) throw new RangeError('truncated hexkeep.diagnostics.v1.ProfileResponse');
    const m = ProfileResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.profile = r.bytes();
          break;
        case 18:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.diagnostics.v1.ProfileResponse');
    return m;
  },
};

/** Methods of hexkeep.diagnostics.v1.Diagnostics. */
export const DiagnosticsService = {
  doctor: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Doctor',
    request: DoctorRequest,
    response: DoctorResponse,
    requestStream: false,
    responseStream: false,
  },
  report: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Report',
    request: ReportRequest,
    response: ReportResponse,
    requestStream: false,
    responseStream: false,
  },
  overview: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Overview',
    request: OverviewRequest,
    response: OverviewResponse,
    requestStream: false,
    responseStream: false,
  },
  samples: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Samples',
    request: SamplesRequest,
    response: SamplesResponse,
    requestStream: false,
    responseStream: false,
  },
  events: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Events',
    request: EventsRequest,
    response: EventsResponse,
    requestStream: false,
    responseStream: false,
  },
  slowRequests: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/SlowRequests',
    request: SlowRequestsRequest,
    response: SlowRequestsResponse,
    requestStream: false,
    responseStream: false,
  },
  logs: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Logs',
    request: LogsRequest,
    response: LogsResponse,
    requestStream: false,
    responseStream: false,
  },
  profile: {
    path: '/hexkeep.diagnostics.v1.Diagnostics/Profile',
    request: ProfileRequest,
    response: ProfileResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
