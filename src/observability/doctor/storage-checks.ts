// Checks of what runs out or grows old: the quota, disk space, history, backups and certificates.

import { type MemberReport, Severity, type StoreReport } from '../../../proto/gen/diagnostics.js';
import { isSwitchoverMark, tiedGroupOf, WHOLE_CLUSTER } from '../../mvcc/apply/corrupt-alarm.js';
import {
  type Check,
  type Evidence,
  hasFullDisk,
  highest,
  memberOf,
  type Problem,
  settingOf,
  stallOf,
} from './evidence.js';
import { bytesText, countText, durationText, keyText, namesText, percentText } from './wording.js';

const MiB = 2 ** 20;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const QUOTA_SHARE_WARNING = 0.8;
const QUOTA_SHARE_CRITICAL = 0.95;
/** Below this share of the quota, neither growth nor history is worth a finding. */
const QUOTA_SHARE_NOTABLE = 0.25;
const NOTABLE_BYTES = 512 * MiB;
const FULL_WITHIN_MS = 4 * HOUR_MS;
const GROWTH_OBSERVED_MS_MIN = 300_000;
const EARLY_COMPACTION_REPORTED_MS = HOUR_MS;
const DISK_FREE_SHARE_MIN = 0.1;
/** A large disk with more than this free is not short of space, whatever its share. */
const DISK_FREE_BYTES_ENOUGH = 4_096 * MiB;
const DISK_FREE_BYTES_CRITICAL = 256 * MiB;
const BACKUP_LAG_MS_WARNING = 60_000;
const BACKUP_LAG_MS_CRITICAL = HOUR_MS;
/** As long as the alert HexkeepBackupDiverged fires. */
const DIVERGENCE_REPORTED_MS = HOUR_MS;
/** As long as the alert HexkeepBackupGap fires. */
const GAP_WARNING_MS = HOUR_MS;
/** As long as the alert HexkeepStateRepaired fires. */
const REPAIR_WARNING_MS = HOUR_MS;
const REPAIR_REPORTED_MS = 7 * DAY_MS;
const CERTIFICATE_MS_WARNING = 30 * DAY_MS;
const CERTIFICATE_MS_CRITICAL = 7 * DAY_MS;

/** A compaction frees the quota by itself. A defragmentation does not change the size that counts against it. */
const COMPACT = 'Run "kvctl compaction <revision>".';
const SHORTEN_HISTORY = `${COMPACT} Set --compact-before-quota, or a shorter --auto-compaction-retention.`;

const quotaShare = (store: StoreReport | undefined): number =>
  store === undefined || store.quotaBytes === 0 ? 0 : store.sizeBytes / store.quotaBytes;
const fullestStore = (reports: readonly MemberReport[]): StoreReport | undefined =>
  highest(reports, ({ store }) => store?.sizeBytes ?? 0)?.store;

const isBoundedBySize = (reports: readonly MemberReport[]): boolean =>
  reports.every((report) => settingOf(report, 'compact-before-quota') === 'true');

/** Whether a check may need `Evidence.stored`, which can be expensive to compute. */
export function needsStoredUsage(reports: readonly MemberReport[]): boolean {
  const store = fullestStore(reports);
  return quotaShare(store) >= QUOTA_SHARE_NOTABLE || (store?.sizeBytes ?? 0) >= NOTABLE_BYTES;
}

/** Says what takes the space, and how to free it. */
function explainSpace({ stored, reports }: Evidence, store: StoreReport): Pick<Problem, 'cause' | 'action'> {
  const raise = 'or raise --quota-backend-bytes.';
  const mayBeHistory = !isBoundedBySize(reports);
  if (mayBeHistory && stored === undefined && store.inUseBytes < store.sizeBytes / 2) {
    const cause = `Only ${bytesText(store.inUseBytes)} are current data; the rest is history that has not been compacted.`;
    return { cause, action: SHORTEN_HISTORY };
  }
  if (stored === undefined) {
    const action = `"kvctl du" shows what takes the space. Delete keys and compact, ${raise}`;
    return {
      cause: `It holds ${countText(store.keys, 'key')}. The scan for the largest prefixes has not finished.`,
      action,
    };
  }
  const { total, largest } = stored;
  const { keys, liveBytes, historyBytes } = largest ?? total;
  const share = (liveBytes + historyBytes) / Math.max(1, total.liveBytes + total.historyBytes);
  const subject =
    largest === undefined
      ? 'No prefix stands out; the store has'
      : `The prefix ${keyText(largest.prefix)} takes ${percentText(share)} of it:`;
  const cause = `${subject} ${bytesText(liveBytes)} in ${countText(keys, 'key')}, and ${bytesText(historyBytes)} of history.`;
  if (mayBeHistory && historyBytes > liveBytes) return { cause, action: SHORTEN_HISTORY };
  return {
    cause,
    action: `Delete keys that are not needed and compact, ${raise} "kvctl limit set" gives a prefix its own quota.`,
  };
}

export const quota: Check = (evidence) => {
  const store = fullestStore(evidence.reports);
  const share = quotaShare(store);
  if (store === undefined || share < QUOTA_SHARE_NOTABLE) return [];
  // History that is bounded by size stops growing by itself.
  const mayFill = !isBoundedBySize(evidence.reports) || store.inUseBytes > store.quotaBytes / 2;
  const hasTrend = mayFill && store.growthBytes > 0 && store.growthMs >= GROWTH_OBSERVED_MS_MIN;
  const fullInMs = hasTrend ? ((store.quotaBytes - store.sizeBytes) * store.growthMs) / store.growthBytes : Infinity;
  if (share < QUOTA_SHARE_WARNING && fullInMs > FULL_WITHIN_MS) return [];
  const trend =
    fullInMs > 0 && fullInMs <= FULL_WITHIN_MS ? `, and will be full in ${durationText(fullInMs)} at this rate` : '';
  return [
    {
      severity: share >= QUOTA_SHARE_CRITICAL ? Severity.CRITICAL : Severity.WARNING,
      summary: `The store uses ${percentText(share)} of its quota of ${bytesText(store.quotaBytes)}${trend}.`,
      ...explainSpace(evidence, store),
    },
  ];
};

function earlyCompactions(reports: readonly MemberReport[]): Problem[] {
  const stores = reports.flatMap(({ store }) => (store !== undefined && store.earlyCompactions > 0 ? store : []));
  const last = highest(stores, ({ earlyCompactionAgeMs }) => -earlyCompactionAgeMs);
  if (last === undefined || last.earlyCompactionAgeMs > EARLY_COMPACTION_REPORTED_MS) return [];
  return [
    {
      severity: Severity.NOTE,
      summary: `History is compacted early, because it would fill the quota of ${bytesText(last.quotaBytes)}.`,
      cause: `That last happened ${durationText(last.earlyCompactionAgeMs)} ago. The history reaches from revision ${last.compactRevision} to ${last.revision}.`,
      action:
        'If reads of the past, or the outages of a backup or a standby, need more history, raise --quota-backend-bytes. "kvctl top" shows who writes most.',
    },
  ];
}

function heldCompactions(reports: readonly MemberReport[]): Problem[] {
  const holds = reports.flatMap(({ store }) => store?.holds ?? []);
  return [...Map.groupBy(holds, ({ holder }) => holder).values()].flatMap((all): Problem[] => {
    const newest = highest(all, ({ ageMs }) => -ageMs);
    if (newest === undefined) return [];
    const { holder, revision, ageMs } = newest;
    return [
      {
        severity: ageMs > BACKUP_LAG_MS_WARNING ? Severity.WARNING : Severity.NOTE,
        summary: `Automatic compaction waits for the ${holder}.`,
        cause: `It has copied the changes up to revision ${revision}, and last made progress ${durationText(ageMs)} ago. The later history stays while there is room for it, and for at most a week after that.`,
        action: `Make it copy again. If it was removed for good, run "kvctl compaction <revision>" with the current revision.`,
      },
    ];
  });
}

export const compaction: Check = ({ reports, stored }) => {
  if (reports.some((report) => report.store?.hasAutoCompaction))
    return [...heldCompactions(reports), ...earlyCompactions(reports)];
  const store = fullestStore(reports);
  if (store === undefined || stored === undefined) return [];
  const { liveBytes, historyBytes } = stored.total;
  if (historyBytes <= liveBytes) return [];
  const last =
    store.compactRevision > 0
      ? `was last compacted at revision ${store.compactRevision} of ${store.revision}`
      : 'has never been compacted';
  return [
    {
      severity: Severity.WARNING,
      summary: 'Most of the store is history, and automatic compaction is off.',
      cause: `It has ${bytesText(historyBytes)} of history for ${bytesText(liveBytes)} of current data, and ${last}.`,
      action: `${COMPACT} Start the members with --auto-compaction-retention=1h and --compact-before-quota, unless a client such as Kubernetes compacts.`,
    },
  ];
};

export const alarms: Check = (evidence) => {
  // A member that lags may still have an alarm that was cleared.
  const active = highest(evidence.reports, ({ store }) => store?.revision ?? 0)?.alarms ?? [];
  return [...new Set(active.map(({ alarm }) => alarm))].map((alarm): Problem => {
    const members = active.filter((each) => each.alarm === alarm).map(({ memberId }) => memberOf(evidence, memberId));
    if (alarm === 'NOSPACE') {
      const full = members.filter(({ memberId }) => memberId !== WHOLE_CLUSTER);
      return {
        severity: Severity.CRITICAL,
        summary: 'The NOSPACE alarm is active: writes that add data are refused.',
        cause: `The store${full.length > 0 ? ` of ${namesText(full)}` : ''} has reached its quota, or an operator has raised the alarm.`,
        action: 'Free space. If the alarm does not end by itself, run "kvctl alarm disarm".',
      };
    }
    if (active.some((each) => each.alarm === alarm && isSwitchoverMark(each.memberId))) {
      return {
        severity: Severity.WARNING,
        summary: 'This cluster has been switched over to its standby, and refuses its clients.',
        cause:
          '"kvctl standby switchover" has stopped it with two alarms, as it does below cluster version 9. No data is damaged.',
        action:
          'If "kvctl standby status" at the standby shows "promoted", stop this cluster and do not disarm the alarms. Otherwise run the switchover again.',
      };
    }
    if (active.some((each) => each.alarm === alarm && each.memberId === WHOLE_CLUSTER)) {
      return {
        severity: Severity.CRITICAL,
        summary: 'The CORRUPT alarm is active for the whole cluster: writes are refused.',
        cause:
          'A standby has fenced this cluster to take over from it, or an operator has raised the alarm. An alarm from before an upgrade can also mean that replicas differ.',
        action:
          'If a standby was promoted, point the clients at it. Otherwise replace any member whose data the logs report as different, then run "kvctl alarm disarm".',
      };
    }
    const tied = active.flatMap(({ memberId }) => tiedGroupOf(memberId) ?? []);
    if (tied.length > 0) {
      return {
        severity: Severity.CRITICAL,
        summary: `The CORRUPT alarm is active for group ${tied.join(', ')}: writes to its keys are refused.`,
        cause: 'Its replicas differ, and none has a majority.',
        action:
          'Start the members that are down. The alarm ends when a majority agrees. If it stays, follow the runbook.',
      };
    }
    return {
      severity: Severity.CRITICAL,
      summary: `The ${alarm} alarm is active for ${namesText(members)}.`,
      cause: 'Its data differs from that of the other replicas.',
      action:
        'The member repairs itself from its peers and disarms the alarm. If its log says that it cannot, keep a copy of its data directory, replace the member, and then run "kvctl alarm disarm".',
      members,
    };
  });
};

export const diskSpace: Check = ({ reports }) =>
  reports.flatMap((report) => {
    const disk = highest(report.disks, ({ availableBytes }) => -availableBytes);
    const space =
      disk === undefined
        ? 'It reports a lack of space or inodes.'
        : `The file system of its ${disk.directory} directory has ${bytesText(disk.availableBytes)} free of ${bytesText(disk.sizeBytes)}.`;
    if (hasFullDisk(report)) {
      const effect = stallOf(report) === undefined ? '' : ' Its writes do not complete, so it accepts no log entries.';
      return {
        severity: Severity.CRITICAL,
        summary: `The disk of ${report.name} is full.`,
        cause: `${space}${effect}`,
        action:
          'Free space or enlarge the volume. If the store fills it, delete keys, and run "kvctl compaction" and "kvctl defrag". A disk counts as full with up to 100 MiB left; if "df" shows more, check the inodes with "df -i".',
        members: [report],
      };
    }
    if (disk === undefined) return [];
    const { availableBytes, sizeBytes } = disk;
    if (availableBytes >= Math.min(DISK_FREE_BYTES_ENOUGH, DISK_FREE_SHARE_MIN * sizeBytes)) return [];
    return {
      severity: availableBytes < DISK_FREE_BYTES_CRITICAL ? Severity.CRITICAL : Severity.WARNING,
      summary: `The disk of ${report.name} is almost full.`,
      cause: space,
      action: 'Free space or enlarge the volume. A member that cannot write falls behind.',
      members: [report],
    };
  });

export const backup: Check = ({ reports, absent }) => {
  const configured = reports.filter((report) => report.backup !== undefined);
  if (configured.length === 0) return [];
  const writer = configured.find((report) => report.backup?.isActive);
  if (writer?.backup === undefined) {
    // The writer may be a member that sent no report, and choosing one takes a moment after a start.
    if (absent.length > 0 || configured.every(({ uptimeMs }) => uptimeMs < BACKUP_LAG_MS_WARNING)) return [];
    const cause = `${namesText(configured)} could write it, but none does.`;
    const action = 'Set --backup-target on every member. Ignore this if "kvctl backup run" writes to the same target.';
    return [{ severity: Severity.WARNING, summary: 'No member is writing the backup.', cause, action }];
  }
  const { lagMs, lastFullMs, fullIntervalMs, failures } = writer.backup;
  const failed = failures === 0 ? '' : ` ${countText(failures, 'backup operation')} failed since it started.`;
  const action = `The log of ${writer.name} has the errors. Check the space, credentials and reachability of the target, then run "kvctl backup verify".`;
  const problems: Problem[] = [];
  if (lagMs > BACKUP_LAG_MS_WARNING) {
    const severity = lagMs > BACKUP_LAG_MS_CRITICAL ? Severity.CRITICAL : Severity.WARNING;
    const cause = `${writer.name} writes it, and later changes would be lost with the cluster.${failed}`;
    problems.push({ severity, summary: `The backup is ${durationText(lagMs)} old.`, cause, action, members: [writer] });
  }
  const fullAgeMs = lastFullMs === 0 ? writer.uptimeMs : writer.timeMs - lastFullMs;
  if (fullAgeMs > 2 * fullIntervalMs) {
    const summary =
      lastFullMs === 0
        ? 'The backup has no full snapshot.'
        : `The newest full snapshot of the backup is ${durationText(fullAgeMs)} old.`;
    const cause = `${writer.name} should write one every ${durationText(fullIntervalMs)}.${failed}`;
    problems.push({ severity: Severity.WARNING, summary, cause, action, members: [writer] });
  }
  return problems;
};

/** Whether the writer's copying has failed, and a compaction has removed the changes with which it must continue. */
const cannotResume = ({ backup, store }: MemberReport): boolean =>
  backup !== undefined && backup.interruptedAfter > 0 && backup.interruptedAfter + 1 < (store?.compactRevision ?? 0);

export const backupGap: Check = ({ reports }) => {
  const summary = 'The backup has a gap, whose revisions cannot be restored.';
  const writers = reports.filter(({ backup }) => backup?.isActive);
  const [writer] = writers;
  if (writer !== undefined && writers.every(cannotResume)) {
    const cause = `${writer.name} could not copy the changes after revision ${writer.backup?.interruptedAfter}, and they have been compacted.`;
    const action = `The log of ${writer.name} has the errors. Once it can write to the target, it continues from a new full snapshot.`;
    return [{ severity: Severity.WARNING, summary, cause, action, members: [writer] }];
  }
  const ageOf = ({ timeMs, backup }: MemberReport): number => Math.max(0, timeMs - (backup?.lastGapMs ?? 0));
  // Only a writer learns that retention has removed a gap.
  const knowing = reports.filter(
    (one) => one.backup?.lastGapMs && (one.backup.isActive || ageOf(one) <= GAP_WARNING_MS),
  );
  const newest = highest(knowing, (report) => -ageOf(report));
  if (newest === undefined) return [];
  return [
    {
      severity: ageOf(newest) > GAP_WARNING_MS ? Severity.NOTE : Severity.WARNING,
      summary,
      cause: `It begins after revision ${newest.backup?.lastGapAfter}, and ended ${durationText(ageOf(newest))} ago. Usually a compaction has passed the backup during an outage.`,
      action:
        'Check with "kvctl backup list" that the backup continues from a new full snapshot. Retention removes the gap.',
      members: [newest],
    },
  ];
};

/** The member that found it may no longer be the writer. */
export const backupDiverged: Check = ({ reports }) =>
  reports.flatMap((report) => {
    const foundMs = report.backup?.lastDivergenceMs ?? 0;
    const ageMs = Math.max(0, report.timeMs - foundMs);
    if (foundMs === 0 || ageMs > DIVERGENCE_REPORTED_MS) return [];
    return {
      severity: Severity.WARNING,
      summary: 'The cluster has gone back to an earlier state, and its backup has started a new history.',
      cause: `${durationText(ageMs)} ago, ${report.name} found that the cluster lacks changes that the backup holds. Usually its volumes were rolled back.`,
      action:
        'Revisions and fencing tokens are being issued again, so recover the cluster and restart the clients. "kvctl backup list" shows the older history, which has the lost changes.',
      members: [report],
    };
  });

const expiringCertificates: Check = ({ reports }) =>
  reports.flatMap((report) =>
    report.certificates.flatMap(({ use, file, expiresMs }) => {
      const leftMs = expiresMs - report.timeMs;
      if (leftMs > CERTIFICATE_MS_WARNING) return [];
      const when = leftMs > 0 ? `expires in ${durationText(leftMs)}` : `expired ${durationText(-leftMs)} ago`;
      return {
        severity: leftMs > CERTIFICATE_MS_CRITICAL ? Severity.WARNING : Severity.CRITICAL,
        summary: `The ${use} certificate of ${report.name} ${when}.`,
        cause: `It is in ${file}. New connections fail once it has expired.`,
        action: 'Replace the file and its key. The member loads them without a restart.',
        members: [report],
      };
    }),
  );

const refusedFiles: Check = ({ reports }) =>
  reports.flatMap((report) =>
    report.refusedFiles.map(({ file, reason, isUsable }) => ({
      severity: Severity.WARNING,
      summary: `${report.name} has not loaded the changed file ${file}.`,
      cause: `The previous version stays in use: ${reason}.`,
      action: `Correct the file before the member restarts, because ${isUsable ? 'a restart would load it' : 'it may not start with it'}. The member loads it as soon as it is acceptable.`,
      members: [report],
    })),
  );

export const certificates: Check = (evidence) => [...expiringCertificates(evidence), ...refusedFiles(evidence)];

export const noFsync: Check = ({ reports }) => {
  const members = reports.filter((report) => settingOf(report, 'unsafe-no-fsync') === 'true');
  if (members.length === 0) return [];
  return [
    {
      severity: Severity.NOTE,
      summary: 'Acknowledged writes can be lost in a power failure.',
      cause: `--unsafe-no-fsync is set on ${namesText(members)}.`,
      action: 'Remove the flag unless the data is disposable.',
      members,
    },
  ];
};

export const stateRepair: Check = ({ reports }) =>
  reports.flatMap((report) => {
    if (report.repair === undefined) return [];
    const { completed, completedMs, cause, oldStatePath } = report.repair;
    const ageMs = Math.max(0, report.timeMs - completedMs);
    if (ageMs > REPAIR_REPORTED_MS) return [];
    const hasDiverged = cause === 'diverged';
    const reason = hasDiverged ? 'Its data differed from that of the other replicas.' : `It found damage in ${cause}.`;
    return {
      severity: ageMs > REPAIR_WARNING_MS ? Severity.NOTE : Severity.WARNING,
      summary: `Member ${report.name} repaired its state from its peers ${durationText(ageMs)} ago.`,
      cause: completed > 1 ? `${reason} It has needed ${completed} repairs in total.` : reason,
      action: hasDiverged
        ? `Keep a copy of the old state in ${oldStatePath}, and report a bug.`
        : `Check its disk and memory (dmesg, SMART), and replace hardware that fails again. You may delete the old state in ${oldStatePath}.`,
      members: [report],
    };
  });
