// Turns the reports of the members into findings (docs/design/observability.md).

import type { DoctorResponse, Finding } from '../../../proto/gen/diagnostics.js';
import type { Check, Evidence } from './evidence.js';
import { backupKey } from './key-checks.js';
import { busyMember, largeRanges, slowDisk, slowRequests, slowWatchers } from './latency-checks.js';
import { brokenLink, oneWayLink, slowLink, unstableLink } from './link-checks.js';
import {
  clockSkew,
  failuresTolerated,
  failureTolerance,
  frequentElections,
  laggingMember,
  memberDown,
  noLeader,
  quorumLost,
  settingsSkew,
  versionSkew,
} from './member-checks.js';
import { scaleLimit } from './scale-checks.js';
import { repairSpace, replicaSpace } from './space-checks.js';
import { standby } from './standby-check.js';
import {
  alarms,
  backup,
  backupDiverged,
  backupGap,
  certificates,
  compaction,
  diskSpace,
  needsStoredUsage,
  noFsync,
  quota,
  stateRepair,
} from './storage-checks.js';

/** Causes come before their symptoms, and findings of equal severity keep this order. Scripts match on the names. */
export const CHECKS: Readonly<Record<string, Check>> = {
  'quorum-lost': quorumLost,
  'no-leader': noLeader,
  alarm: alarms,
  'member-down': memberDown,
  'replica-space': replicaSpace,
  'failure-tolerance': failureTolerance,
  'broken-link': brokenLink,
  'unstable-link': unstableLink,
  'one-way-link': oneWayLink,
  quota,
  compaction,
  'disk-space': diskSpace,
  'repair-space': repairSpace,
  'state-repair': stateRepair,
  'slow-disk': slowDisk,
  'slow-link': slowLink,
  'large-ranges': largeRanges,
  'busy-member': busyMember,
  'scale-limit': scaleLimit,
  'slow-watcher': slowWatchers,
  'lagging-member': laggingMember,
  'frequent-elections': frequentElections,
  'slow-requests': slowRequests,
  'backup-diverged': backupDiverged,
  backup,
  'backup-gap': backupGap,
  'backup-key': backupKey,
  standby,
  certificate: certificates,
  'version-skew': versionSkew,
  'settings-skew': settingsSkew,
  'clock-skew': clockSkew,
  'no-fsync': noFsync,
};

export function diagnose(evidence: Evidence): DoctorResponse {
  const findings = Object.entries(CHECKS).flatMap(([check, run]) =>
    run(evidence).map(
      ({ members = [], ...problem }): Finding => ({
        check,
        ...problem,
        members: members.map(({ name }) => name),
        memberIds: members.map(({ memberId }) => memberId),
      }),
    ),
  );
  return {
    findings: findings.sort((a, b) => b.severity - a.severity),
    checks: Object.keys(CHECKS),
    members: evidence.reports.length + evidence.absent.length,
    membersResponding: evidence.reports.length,
    failuresTolerated: failuresTolerated(evidence),
    timeMs: evidence.endMs,
    lacksUsage: evidence.stored === undefined && needsStoredUsage(evidence.reports),
  };
}
