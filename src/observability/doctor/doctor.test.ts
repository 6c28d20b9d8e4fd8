import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  Absence,
  type AbsentMember,
  GroupReport,
  type LinkQualityInit,
  MemberReport,
  type MemberReportInit,
  type SampleInit,
  Severity,
  type StoreReportInit,
} from '../../../proto/gen/diagnostics.js';
import { CHECKS, diagnose } from './doctor.js';
import type { Evidence, StoredUsage } from './evidence.js';
import { needsStoredUsage } from './storage-checks.js';

const MiB = 2 ** 20;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const NOW_MS = 1_800_000_000_000;
const b = (text: string): Buffer => Buffer.from(text, 'latin1');

interface Scene {
  readonly size?: number;
  readonly absent?: Readonly<Record<number, Absence>>;
  /** By member number; 0 is for all. */
  readonly report?: Readonly<Record<number, MemberReportInit>>;
  readonly recent?: Readonly<Record<number, SampleInit>>;
  readonly store?: StoreReportInit;
  /** Round trips in milliseconds, by `from-to` or `a=b`. -1 is disconnected. */
  readonly links?: Readonly<Record<string, number>>;
  readonly stored?: StoredUsage;
  /** For how long the disconnected peers have been down. */
  readonly downMs?: number;
}

const group = (more: Partial<GroupReport> = {}): GroupReport => ({
  ...GroupReport.empty(),
  group: 1,
  isHere: true,
  leaderMemberId: 1n,
  appliedIndex: 50_000,
  voters: [1n, 2n, 3n],
  ...more,
});

function evidenceOf(scene: Scene): Evidence {
  const { size = 3, absent = {}, report = {}, recent = {}, store, links = {}, stored, downMs = 40_000 } = scene;
  const numbers = Array.from({ length: size }, (_, i) => i + 1);
  const peerOf = (from: number, to: number) => {
    const isDown = absent[to] === Absence.DISCONNECTED || absent[to] === Absence.NOT_STARTED;
    const ms = links[`${from}-${to}`] ?? links[`${from}=${to}`] ?? links[`${to}=${from}`] ?? (isDown ? -1 : 1);
    return {
      memberId: BigInt(to),
      isConnected: ms >= 0,
      roundTripMicros: Math.max(0, 1_000 * ms),
      downMs: ms < 0 ? downMs : 0,
    };
  };
  const reportOf = (n: number): MemberReportInit => ({
    memberId: BigInt(n),
    name: `n${n}`,
    version: '1.0.0',
    timeMs: NOW_MS,
    uptimeMs: DAY_MS,
    groups: [group({ voters: numbers.map(BigInt) })],
    peers: numbers.filter((other) => other !== n).map((other) => peerOf(n, other)),
    recent: { durationMs: 10_000, syncs: 100, syncP50Micros: 2_000, syncP99Micros: 8_000, ...recent[0], ...recent[n] },
    store: { quotaBytes: 100 * MiB, sizeBytes: MiB, inUseBytes: store?.sizeBytes ?? MiB, ...store },
    ...report[0],
    ...report[n],
  });
  return {
    collector: 'n1',
    startMs: NOW_MS - 10,
    endMs: NOW_MS + 10,
    reports: numbers.filter((n) => !(n in absent)).map((n) => MemberReport.decode(MemberReport.encode(reportOf(n)))),
    absent: Object.entries(absent).map(
      ([n, reason]): AbsentMember => ({ memberId: BigInt(n), name: `n${n}`, reason, error: 'broken' }),
    ),
    stored,
  };
}

const { DISCONNECTED: DOWN } = Absence;
const SEVERITIES = { [Severity.NOTE]: 'note', [Severity.WARNING]: 'warning', [Severity.CRITICAL]: 'critical' };
const usage = (liveMiB: number, historyMiB: number, prefix?: string): StoredUsage => {
  const total = { prefix: b(''), keys: 1_000, liveBytes: liveMiB * MiB, historyBytes: historyMiB * MiB };
  return {
    total,
    largest: prefix === undefined ? undefined : { ...total, prefix: b(prefix), liveBytes: 0.9 * total.liveBytes },
  };
};
const reader = {
  user: 'batch',
  address: '10.0.0.9:41000',
  key: b('jobs/'),
  rangeEnd: b('jobs0'),
  ranges: 40,
  bytes: 320 * MiB,
  largestBytes: 8 * MiB,
};
const watcher = {
  address: '10.0.0.7:5000',
  key: b('cells/'),
  rangeEnd: b('cells0'),
  revisionsBehind: 1_200,
  isBlocked: true,
  slowMs: 9_000,
};
const slow = (ms: number) => ({
  member: 'n1',
  method: 'KV/Put',
  address: 'a:1',
  key: b('k'),
  durationMicros: 1_000 * ms,
  stages: [
    { name: 'queue', durationMicros: 100 * ms },
    { name: 'logSync', durationMicros: 900 * ms },
  ],
});
const backup = { isActive: true, lagMs: 500, lastFullMs: NOW_MS - HOUR_MS, fullIntervalMs: 6 * HOUR_MS };
const repaired = (ageMs: number, cause: string, completed = 1): Scene => ({
  report: { 2: { repair: { completed, completedMs: NOW_MS - ageMs, cause, oldStatePath: 'state/damaged' } } },
});
const linkOf3To2 = (quality: LinkQualityInit): Scene => ({
  report: { 3: { peers: [{ memberId: 2n, isConnected: true, quality }] } },
});
const expiring = (ms: number): Scene => ({
  report: { 2: { certificates: [{ use: 'peer', expiresMs: NOW_MS + ms }] } },
});
const setting = (name: string, value: string): MemberReportInit => ({ settings: [{ name, value }] });
const STALLED = { diskStall: 'writes to the state do not complete' };
const disk = (freeMiB: number, sizeMiB: number, more: MemberReportInit = {}): Scene => ({
  report: { 3: { disks: [{ directory: 'data', availableBytes: freeMiB * MiB, sizeBytes: sizeMiB * MiB }], ...more } },
});
const needs = [{ partition: 1, memberId: 2n, lacksDisk: true, lackingBytes: MiB }];
const needing = (memberIds: bigint[]): Scene => ({ report: { 1: { growth: { spaceNeeds: [{ memberIds, needs }] } } } });

/** The scene; all its findings as `severity check members`; text that they must contain. */
const CASES: readonly (readonly [string, Scene, string[], string?])[] = [
  ['a healthy cluster', {}, []],
  ['a hot key', { report: { 2: { growth: { indivisible: [{ reason: 'key a' }] } } } }, ['note scale-limit'], 'key a'],
  ['a waiting repair', needing([]), ['warning replica-space'], 'n2 needs 1 MiB more disk space'],
  ['no space for a repair', needing([3n]), ['warning repair-space'], 'the loss of n3'],
  ['a single member', { size: 1 }, ['note failure-tolerance']],
  ['two members', { size: 2 }, ['warning failure-tolerance'], 'It has 2 voters'],
  [
    'one of three down',
    { absent: { 3: DOWN } },
    ['warning member-down n3', 'warning failure-tolerance n3'],
    'for at least 40 s',
  ],
  ['one of five down', { size: 5, absent: { 3: DOWN } }, ['warning member-down n3']],
  [
    'a hung member with open connections',
    { size: 5, absent: { 2: Absence.NO_RESPONSE } },
    ['warning member-down n2'],
    'n2 does not respond',
  ],
  [
    'a member that never started',
    { size: 5, absent: { 5: Absence.NOT_STARTED } },
    ['warning member-down n5'],
    'has never started',
  ],
  ['a member whose report fails', { absent: { 2: Absence.FAILED } }, ['warning member-down n2'], 'broken'],
  [
    'a learner that is down',
    { size: 4, absent: { 4: DOWN }, report: { 0: { groups: [group()] } } },
    ['warning member-down n4'],
  ],
  [
    'two of three down',
    { absent: { 2: DOWN, 3: DOWN } },
    ['critical quorum-lost n2 n3', 'warning member-down n2', 'warning member-down n3'],
  ],
  [
    'one partition without a quorum',
    {
      size: 5,
      absent: { 4: DOWN, 5: DOWN },
      report: { 0: { groups: [group(), group({ group: 2, voters: [3n, 4n, 5n], isHere: false })] } },
    },
    ['critical quorum-lost n4 n5', 'warning member-down n4', 'warning member-down n5'],
    'no quorum for partition 2',
  ],
  [
    'a joint configuration whose old half is at risk',
    { size: 4, absent: { 4: DOWN }, report: { 0: { groups: [group({ votersOutgoing: [1n, 2n, 4n] })] } } },
    ['warning member-down n4', 'warning failure-tolerance n4'],
  ],
  ['no leader', { report: { 0: { groups: [group({ leaderMemberId: 0n })] } } }, ['critical no-leader']],
  ['one member that knows no leader', { report: { 2: { groups: [group({ leaderMemberId: 0n })] } } }, []],
  ['a cut between two other members', { links: { '2=3': -1 } }, ['warning broken-link n2 n3']],
  [
    'a member that only the collector cannot reach',
    { absent: { 3: DOWN }, links: { '2=3': 1 } },
    ['warning broken-link n1 n3'],
  ],
  ['slow link', { links: { '2=3': 200 } }, ['warning slow-link n2 n3'], 'takes 200 ms. Other links take at most 1 ms'],
  [
    'a slow link beside longer round trips to a busy member',
    { recent: { 1: { loopDelayP50Micros: 300_000 } }, links: { '1=2': 300, '2=3': 200 } },
    ['warning slow-link n2 n3', 'warning busy-member n1'],
    'takes 200 ms. Look for congestion',
  ],
  ['all links of one member slow', { links: { '1=3': 200, '2=3': 220 } }, ['warning slow-link n3']],
  ['a congested link', linkOf3To2({ queuedBytes: 3 * MiB }), ['warning slow-link n2 n3'], '3 MiB are waiting'],
  ['three resets', linkOf3To2({ interruptions: 3 }), ['warning unstable-link n2 n3'], '3 times'],
  ['two resets and a short queue', linkOf3To2({ interruptions: 2, queuedBytes: MiB / 4 }), []],
  ['a link that one end cannot dial', linkOf3To2({ dialError: 'refused' }), ['warning one-way-link n3 n2'], 'refused'],
  [
    'a member that cannot prove itself',
    {
      report: {
        2: { peers: [{ memberId: 3n, quality: { isUnproven: true } }] },
        3: { peers: [{ memberId: 2n }] },
      },
    },
    ['warning broken-link n2 n3'],
    'cannot prove that it is a member',
  ],
  ['a link that only one end finds slow', { links: { '2-3': 200 } }, []],
  [
    'a long link with a long heartbeat',
    { links: { '2=3': 200 }, report: { 0: setting('heartbeat-interval', '300 ms') } },
    [],
  ],
  [
    'a slow disk',
    { recent: { 2: { syncP50Micros: 150_000, syncP99Micros: 200_000 } } },
    ['warning slow-disk n2'],
    '2 ms on n1 and 2 ms on n3',
  ],
  ['a disk with long pauses', { recent: { 2: { syncP99Micros: 900_000 } } }, ['warning slow-disk n2']],
  [
    'a few very slow syncs after many fast ones',
    { report: { 2: { typicalSyncMs: 1_500 } } },
    ['warning slow-disk n2'],
    'takes about 1.5 s',
  ],
  ['one slow sync', { recent: { 2: { syncs: 1, syncP50Micros: 150_000 } } }, []],
  [
    'a stalled disk',
    { report: { 1: { syncPendingMs: 8_000 } } },
    ['critical slow-disk n1', 'warning failure-tolerance n1'],
    'began 8 s ago',
  ],
  [
    'a stalled state in one of five',
    { size: 5, report: { 2: STALLED } },
    ['critical slow-disk n2'],
    'Writes to the state do not complete.',
  ],
  ['a stalled quorum', { report: { 2: STALLED, 3: STALLED } }, ['critical slow-disk n2', 'critical slow-disk n3']],
  [
    'a starved member, whose disk and links only seem slow',
    { recent: { 2: { loopDelayP50Micros: 80_000, syncP50Micros: 160_000 } }, links: { '1=2': 160, '2=3': 160 } },
    ['warning busy-member n2'],
    'does not get enough CPU',
  ],
  [
    'an overloaded member',
    { recent: { 1: { busyPercent: 99, writes: 200_000 } } },
    ['warning busy-member n1'],
    '20000 writes a second',
  ],
  [
    'huge ranges, which keep the member busy',
    { recent: { 2: { busyPercent: 99 } }, report: { 2: { readers: [reader] } } },
    ['warning large-ranges n2'],
    'User "batch" at 10.0.0.9:41000 keeps reading huge ranges from n2. In about a minute it received 320 MiB in 40 responses. The largest had 8 MiB, for the prefix "jobs/"',
  ],
  ['one huge list at startup', { report: { 2: { readers: [{ ...reader, ranges: 1 }] } } }, []],
  [
    'a stalled watcher',
    { report: { 3: { slowWatchers: [watcher] } } },
    ['warning slow-watcher n3'],
    '10.0.0.7:5000 does not keep up with its watch of the prefix "cells/"',
  ],
  ['a watcher that is catching up', { report: { 3: { slowWatchers: [{ ...watcher, slowMs: 1_000 }] } } }, []],
  [
    'a slow request',
    { report: { 1: { slowRequests: [slow(400)] } } },
    ['note slow-requests'],
    '90% of their time in the stage "logSync"',
  ],
  [
    'many very slow requests',
    { report: { 0: { slowRequests: [slow(1_200), slow(2_300)] } } },
    ['warning slow-requests'],
    'took 2.3 s',
  ],
  ['a lagging replica', { report: { 3: { groups: [group({ appliedIndex: 100 })] } } }, ['warning lagging-member n3']],
  ['a member without that replica', { report: { 3: { groups: [group({ appliedIndex: 0, isHere: false })] } } }, []],
  ['a rolling restart', { report: { 0: { elections: 3 } } }, []],
  ['frequent elections', { report: { 2: { elections: 9 } } }, ['warning frequent-elections']],
  [
    'a prefix that fills the store',
    { store: { sizeBytes: 85 * MiB }, stored: usage(80, 0, 'logs/app/') },
    ['warning quota'],
    'The prefix "logs/app/" takes 90%',
  ],
  ['a full store of unknown usage', { store: { sizeBytes: 97 * MiB } }, ['critical quota'], 'kvctl du'],
  [
    'a store full of history, before the scan has finished',
    { store: { sizeBytes: 85 * MiB, inUseBytes: MiB } },
    ['warning quota'],
    'the rest is history that has not been compacted',
  ],
  ['a large store without a quota', { store: { sizeBytes: 900 * MiB, quotaBytes: 0 } }, []],
  [
    'fast growth',
    { store: { sizeBytes: 40 * MiB, growthBytes: 20 * MiB, growthMs: HOUR_MS / 2 } },
    ['warning quota'],
    'full in 90 minutes',
  ],
  ['slow growth', { store: { sizeBytes: 40 * MiB, growthBytes: MiB, growthMs: HOUR_MS / 2 } }, []],
  [
    'fast growth of history that is bounded by size',
    {
      report: { 0: { settings: [{ name: 'compact-before-quota', value: 'true' }] } },
      store: { sizeBytes: 70 * MiB, inUseBytes: 5 * MiB, growthBytes: 20 * MiB, growthMs: HOUR_MS / 2 },
    },
    [],
  ],
  [
    'a recent early compaction',
    { store: { hasAutoCompaction: true, earlyCompactions: 3, earlyCompactionAgeMs: HOUR_MS / 2 } },
    ['note compaction'],
    '30 minutes ago',
  ],
  [
    'a compaction that waits for a backup',
    { store: { hasAutoCompaction: true, holds: [{ holder: 'backup /mnt/b', revision: 7, ageMs: 3 * HOUR_MS }] } },
    ['warning compaction'],
    'up to revision 7, and last made progress 3 hours ago',
  ],
  [
    'an old early compaction',
    { store: { hasAutoCompaction: true, earlyCompactions: 3, earlyCompactionAgeMs: DAY_MS } },
    [],
  ],
  [
    'history without compaction',
    { store: { sizeBytes: 50 * MiB }, stored: usage(5, 45) },
    ['warning compaction'],
    'never been compacted',
  ],
  [
    'history with automatic compaction',
    { store: { sizeBytes: 50 * MiB, hasAutoCompaction: true }, stored: usage(5, 45) },
    [],
  ],
  [
    'NOSPACE',
    { report: { 0: { alarms: [1n, 2n].map((memberId) => ({ memberId, alarm: 'NOSPACE' })) } } },
    ['critical alarm'],
  ],
  ['CORRUPT', { report: { 0: { alarms: [{ memberId: 2n, alarm: 'CORRUPT' }] } } }, ['critical alarm n2']],
  ['little disk space', disk(900, 20_000), ['warning disk-space n3']],
  ['no disk space', disk(10, 20_000), ['critical disk-space n3']],
  ['a full disk', disk(0, 20_000), ['critical disk-space n3'], 'The disk of n3 is full.'],
  [
    'a full disk with some space left',
    disk(22, 120, { isDiskFull: true }),
    ['critical disk-space n3'],
    'kvctl compaction',
  ],
  ['no inodes', disk(9_000, 20_000, { isDiskFull: true }), ['critical disk-space n3'], 'df -i'],
  [
    'a full disk whose reserve is used up',
    disk(2, 20_000, { ...STALLED, isDiskFull: true, syncPendingMs: 8_000 }),
    ['critical disk-space n3', 'warning failure-tolerance n3'],
    'so it accepts no log entries',
  ],
  ['a small share of a huge disk', disk(50_000, 1_000_000), []],
  ['a current backup', { report: { 0: { backup: {} }, 2: { backup } } }, []],
  [
    'an old backup',
    { report: { 2: { backup: { ...backup, lagMs: 3 * HOUR_MS, failures: 7 } } } },
    ['critical backup n2'],
    '3 hours old',
  ],
  [
    'an old full snapshot',
    { report: { 2: { backup: { ...backup, lastFullMs: NOW_MS - 3 * DAY_MS } } } },
    ['warning backup n2'],
    '3 days old',
  ],
  [
    'a first full snapshot in progress',
    { report: { 2: { uptimeMs: 9_000, backup: { ...backup, lastFullMs: 0 } } } },
    [],
  ],
  [
    'a rollback that a former backup writer found',
    { report: { 1: { backup: { lastDivergenceMs: NOW_MS - HOUR_MS / 2 } }, 2: { backup } } },
    ['warning backup-diverged n1'],
    '30 minutes ago',
  ],
  [
    'a gap that a former backup writer met',
    { report: { 1: { backup: { lastGapMs: NOW_MS - HOUR_MS / 2, lastGapAfter: 7 } }, 2: { backup } } },
    ['warning backup-gap n1'],
    'after revision 7, and ended 30 minutes ago',
  ],
  [
    'an old gap that the target still has',
    { report: { 2: { backup: { ...backup, lastGapMs: NOW_MS - DAY_MS } } } },
    ['note backup-gap n2'],
  ],
  ['an old gap of a former writer', { report: { 1: { backup: { lastGapMs: NOW_MS - DAY_MS } }, 2: { backup } } }, []],
  [
    'a backup that has become encrypted',
    { report: { 2: { backup: { ...backup, key: 'a1', neededKeys: ['', 'a1'] } } } },
    ['note backup-key'],
    'encrypted with the key a1',
  ],
  [
    'an encrypted backup beside a writer of the previous release',
    { report: { 1: { backup }, 2: { backup: { ...backup, key: 'a1', neededKeys: ['a1'] } } } },
    ['note backup-key'],
    'encrypted with the key a1',
  ],
  [
    'a backup that needs a retired key',
    { report: { 2: { backup: { ...backup, key: 'b2', neededKeys: ['a1', 'b2'], lackedKeys: ['a1'] } } } },
    ['warning backup-key n2'],
    'need the key a1',
  ],
  [
    'backup writers with different keys',
    { report: { 1: { backup: { key: 'a1' } }, 2: { backup: { ...backup, key: 'b2' } } } },
    ['warning backup-key n1 n2'],
    'n1 with a1; n2 with b2',
  ],
  ['a cut-off standby', { report: { 2: { standby: { problem: 'no route' } } } }, ['warning standby'], 'no route'],
  ['a full standby', { report: { 2: { standby: { obstacle: 'n1 is full' } } } }, ['critical standby'], 'n1 is full'],
  [
    'a rollback two hours ago',
    { report: { 2: { backup: { ...backup, lastDivergenceMs: NOW_MS - 2 * HOUR_MS } } } },
    [],
  ],
  ['a recent repair', repaired(HOUR_MS, 'state/5.ldb'), ['warning state-repair n2'], 'damage in state/5.ldb.'],
  ['a third repair', repaired(2 * HOUR_MS, 'state/5.ldb', 3), ['note state-repair n2'], '3 repairs in total'],
  ['a repaired divergence', repaired(7 * DAY_MS, 'diverged'), ['note state-repair n2'], 'state/damaged, and report'],
  ['a repair over a week ago', repaired(8 * DAY_MS, 'diverged'), []],
  ['no backup writer', { report: { 0: { backup: {} } } }, ['warning backup']],
  ['a certificate for another year', expiring(365 * DAY_MS), []],
  [
    'a certificate for 20 days',
    expiring(20 * DAY_MS),
    ['warning certificate n2'],
    'peer certificate of n2 expires in 20 days',
  ],
  [
    'a renewed certificate that is not loaded',
    {
      report: { 2: { refusedFiles: [{ use: 'peer', file: 'p.pem', reason: 'it lacks clientAuth', isUsable: true }] } },
    },
    ['warning certificate n2'],
    'n2 has not loaded the changed file p.pem',
  ],
  ['an expired certificate', expiring(-3 * HOUR_MS), ['critical certificate n2'], 'expired 3 hours ago'],
  [
    'two versions',
    { report: { 3: { version: '1.1.0' } } },
    ['warning version-skew'],
    '1.0.0 on n1 and n2; 1.1.0 on n3. Upgrade the remaining members.',
  ],
  [
    'an unfinished upgrade',
    { report: { 0: { clusterVersion: 5, newestClusterVersion: 6 } } },
    ['note version-skew'],
    'The upgrade to 1.0.0 is not finished. The cluster is at version 5 of 6, so members can still be rolled back. Run "kvctl upgrade finish"',
  ],
  [
    'a finished upgrade that only one member has applied',
    { report: { 0: { clusterVersion: 5, newestClusterVersion: 6 }, 2: { clusterVersion: 6 } } },
    [],
  ],
  [
    'an unfinished upgrade with two versions',
    { report: { 0: { clusterVersion: 5, newestClusterVersion: 6 }, 3: { version: '0.9.0', newestClusterVersion: 5 } } },
    ['warning version-skew'],
    'Upgrade the remaining members, then run "kvctl upgrade finish".',
  ],
  [
    'different timeouts',
    { report: { 0: setting('election-timeout', '1000 ms'), 3: setting('election-timeout', '5000 ms') } },
    ['warning settings-skew'],
  ],
  ['a clock that is ahead', { report: { 2: { timeMs: NOW_MS + 30_000 } } }, ['warning clock-skew n2'], '30 s ahead'],
  ['no fsync', { report: { 1: setting('unsafe-no-fsync', 'true') } }, ['note no-fsync n1']],
  [
    'several problems, the most severe first',
    { report: { ...expiring(HOUR_MS).report, 1: setting('unsafe-no-fsync', 'true') }, links: { '1=2': 300 } },
    ['critical certificate n2', 'warning slow-link n1 n2', 'note no-fsync n1'],
  ],
];

describe('diagnose', () => {
  it.each(CASES.map(([name, scene, expected, text = '']) => ({ name, scene, expected, text })))(
    '$name',
    ({ scene, expected, text }) => {
      const { findings } = diagnose(evidenceOf(scene));
      expect(
        findings.map(({ severity, check, members }) => [SEVERITIES[severity], check, ...members].join(' ')),
      ).toEqual(expected);
      const all = findings.map(({ summary, cause, action }) => `${summary} ${cause} ${action}`).join('\n');
      expect(all).toContain(text);
      expect(all).not.toMatch(/undefined|NaN|Infinity/);
    },
  );

  it.each([
    [{ size: 1 }, 0],
    [{}, 1],
    [{ size: 5 }, 2],
    [{ size: 5, absent: { 2: DOWN } }, 1],
    [{ absent: { 2: DOWN, 3: DOWN } }, 0],
    [{ absent: { 2: Absence.FAILED } }, 1],
    [{ links: { '2=3': -1 } }, 0],
    [{ absent: { 3: DOWN }, links: { '2=3': 1 } }, 0],
    [{ size: 5, links: { '2=3': -1 } }, 1],
    [{ report: { 2: STALLED } }, 0],
    [{ report: { 2: { syncPendingMs: 8_000 } } }, 0],
    [{ size: 5, report: { 2: STALLED } }, 1],
    [{ report: { 2: { isDiskFull: true } } }, 1],
  ] as [Scene, number][])('counts the failures tolerated in %j', (scene, expected) => {
    expect(diagnose(evidenceOf(scene)).failuresTolerated).toBe(expected);
  });

  it('says when the usage of a large store is missing', () => {
    const store = { sizeBytes: 85 * MiB };
    const scenes = [{}, { store }, { store, stored: usage(80, 0) }];
    expect(scenes.map((scene) => diagnose(evidenceOf(scene)).lacksUsage)).toEqual([false, true, false]);
  });

  it('needs the usage only of a large store', () => {
    const needs = (mib: number) => needsStoredUsage(evidenceOf({ store: { sizeBytes: mib * MiB } }).reports);
    expect([1, 30].map(needs)).toEqual([false, true]);
  });

  it.each(Object.keys(CHECKS))('has a case and a runbook entry for %s', (check) => {
    expect(CASES.flatMap(([, , expected]) => expected.map((line) => line.split(' ')[1]))).toContain(check);
    const guide = readFileSync(new URL('../../../docs/guide/runbooks.md', import.meta.url), 'utf8');
    expect(guide.match(/\bFindings?: .*/g)?.join()).toContain(`\`${check}\``);
  });
});

it.each(['data', 'log'])('finds a full %s disk beside another that has space', (full) => {
  const disks = ['data', 'log'].map((directory) => ({
    directory,
    availableBytes: (directory === full ? 100 : 9_000) * MiB,
    sizeBytes: 10_000 * MiB,
  }));
  expect(diagnose(evidenceOf({ report: { 3: { disks } } })).findings).toMatchObject([
    { severity: Severity.CRITICAL, members: ['n3'], cause: expect.stringContaining(`its ${full} directory`) },
  ]);
});

describe('the advice for a member that is down', () => {
  const automatic = { settings: [{ name: 'automatic-membership', value: 'true' }] };
  const KEEP = 'Keep its data directory, because';

  it.each<[string, Scene, string]>([
    ['is to wait during a restart', { downMs: 299_000 }, 'If it is being restarted or upgraded, wait for it.'],
    ['names the removal later', {}, 'Only if its data is lost, run "kvctl member remove n3" and add a new member.'],
    ['needs no removal with --join', { report: { 0: automatic } }, 'an empty data directory, and it joins again'],
    ['is to keep the data that a quorum needs', { absent: { 2: DOWN, 3: DOWN } }, `${KEEP} the cluster cannot`],
    [
      'is to keep the only replica of a partition, also at once',
      { downMs: 1_000, report: { 0: { groups: [group(), group({ group: 2, voters: [3n] })] } } },
      `${KEEP} partition 2 cannot`,
    ],
    [
      'names no removal while another member holds up a partition',
      { size: 5, absent: { 2: DOWN, 3: DOWN }, report: { 0: { groups: [group({ group: 2, voters: [2n] })] } } },
      'start it again or fix its network.',
    ],
  ])('%s', (_, scene, advice) => {
    const { findings } = diagnose(evidenceOf({ absent: { 3: DOWN }, downMs: 300_000, ...scene }));
    const { action } = findings.find(({ summary }) => summary === 'Member n3 is down.') ?? expect.fail('no finding');
    expect(action).toContain(advice);
    for (const risky of ['member remove', 'an empty data directory', KEEP])
      expect(action.includes(risky), risky).toBe(advice.includes(risky));
  });
});
