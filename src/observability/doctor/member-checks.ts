// Checks of the members: which ones run, whether they form a quorum, and whether they are alike.

import { Absence, type AbsentMember, type GroupReport, Severity } from '../../../proto/gen/diagnostics.js';
import { type Check, type Evidence, highest, isRunning, type Problem, settingOf, stallOf } from './evidence.js';
import { brokenLinks } from './link-checks.js';
import { countText, durationText, groupText, listText, namesText } from './wording.js';

/** More than the catch-up entries that a leader retains by default, so the member may need a snapshot. */
const ENTRIES_BEHIND_MAX = 10_000;
/** A rolling restart of five members can cause four. */
const ELECTIONS_MAX = 4;
const CLOCK_SKEW_MS_MAX = 1_000;
/** Each member applies its own value of these, so behaviour would change with the leader. */
const SHARED_SETTINGS = [
  'heartbeat-interval',
  'election-timeout',
  'auto-compaction',
  'compact-before-quota',
  'max-request-bytes',
  'max-txn-ops',
];
const GROUPS_NAMED_MAX = 4;
/** A member that has been down for less may be restarting, perhaps with its machine. */
const RESTART_MS_MAX = 5 * 60_000;
const RESTART = 'Read its log. Unless it is repairing its state, start it again or fix its network.';

/** The newest view of each group. */
function groupsOf({ reports }: Evidence): GroupReport[] {
  const newest = new Map<number, GroupReport>();
  for (const view of reports.flatMap(({ groups }) => groups)) {
    if (view.appliedIndex >= (newest.get(view.group)?.appliedIndex ?? 0)) newest.set(view.group, view);
  }
  return [...newest.values()].filter(({ voters }) => voters.length > 0).sort((a, b) => a.group - b.group);
}

/** A member with a stalled disk runs, but acknowledges no entries. It counts as down, as it does in the metric. */
const acceptsEntries = (evidence: Evidence, memberId: bigint): boolean =>
  isRunning(evidence, memberId) &&
  !evidence.reports.some((report) => report.memberId === memberId && stallOf(report) !== undefined);

/** Voters that are up, beyond the quorum; negative if the quorum is lost. */
function spareVoters(evidence: Evidence, { voters, votersOutgoing }: GroupReport, isUp = isRunning): number {
  const spare = (ids: readonly bigint[]): number =>
    ids.filter((id) => isUp(evidence, id)).length - (Math.floor(ids.length / 2) + 1);
  return votersOutgoing.length === 0 ? spare(voters) : Math.min(spare(voters), spare(votersOutgoing));
}

/** As in the metric, a voter cannot count on a peer to which its link is broken. The worst view decides. */
export function failuresTolerated(evidence: Evidence): number {
  const cuts = new Set(brokenLinks(evidence).map(({ ends: [a, b] }) => `${a.memberId} ${b.memberId}`));
  const isCut = (a: bigint, b: bigint): boolean => cuts.has(`${a} ${b}`) || cuts.has(`${b} ${a}`);
  const spare = groupsOf(evidence).flatMap((group) =>
    group.voters.map((voter) =>
      spareVoters(evidence, group, (_, id) => acceptsEntries(evidence, id) && !isCut(voter, id)),
    ),
  );
  return spare.length === 0 ? 0 : Math.max(0, Math.min(...spare));
}

function groupsText(evidence: Evidence, groups: readonly GroupReport[]): string {
  if (groups.length === groupsOf(evidence).length) return 'the cluster';
  if (groups.length > GROUPS_NAMED_MAX) return `${groups.length} Raft groups`;
  return listText(groups.map(({ group }) => groupText(group)));
}

function downVoters(evidence: Evidence, groups: readonly GroupReport[], isUp = isRunning) {
  const voters = new Set(groups.flatMap((group) => [...group.voters, ...group.votersOutgoing]));
  const members = [...evidence.reports, ...evidence.absent];
  return members.filter(({ memberId }) => voters.has(memberId) && !isUp(evidence, memberId));
}

export const quorumLost: Check = (evidence) => {
  const lost = groupsOf(evidence).filter((group) => spareVoters(evidence, group) < 0);
  if (lost.length === 0) return [];
  const members = downVoters(evidence, lost);
  return [
    {
      severity: Severity.CRITICAL,
      summary: `There is no quorum for ${groupsText(evidence, lost)}: writes and linearizable reads fail.`,
      cause: `${evidence.collector} cannot reach ${namesText(members)}.`,
      action: `Start the missing members. If they are running, ${evidence.collector} is cut off from them: run kvctl doctor with their endpoints. If they are lost for good, follow docs/guide/runbooks.md#the-quorum-is-lost.`,
      members,
    },
  ];
};

export const noLeader: Check = (evidence) => {
  const views = evidence.reports.flatMap(({ groups }) => groups);
  const isLed = (id: number): boolean => views.some((view) => view.group === id && view.leaderMemberId !== 0n);
  const hasReportingVoter = ({ voters }: GroupReport): boolean =>
    evidence.reports.some(({ memberId }) => voters.includes(memberId));
  const leaderless = groupsOf(evidence).filter(
    (group) => spareVoters(evidence, group) >= 0 && hasReportingVoter(group) && !isLed(group.group),
  );
  if (leaderless.length === 0) return [];
  return [
    {
      severity: Severity.CRITICAL,
      summary: `There is no leader for ${groupsText(evidence, leaderless)}.`,
      cause: 'A quorum of members is running, but they have not elected one.',
      action:
        'An election takes about a second, so run this again. If it persists, check the links and disks of the members.',
    },
  ];
};

/** A replacement discards the member's data, so it is advised only if the member stays away and no quorum needs it. */
function adviceForDown(evidence: Evidence, { name, memberId }: AbsentMember, downMs: number): string {
  const lost = groupsOf(evidence).filter((group) => spareVoters(evidence, group) < 0);
  const needing = lost.filter(({ voters, votersOutgoing }) => [...voters, ...votersOutgoing].includes(memberId));
  if (needing.length > 0)
    return `${RESTART} Keep its data directory, because ${groupsText(evidence, needing)} cannot regain a quorum from empty members.`;
  if (downMs < RESTART_MS_MAX)
    return 'If it is being restarted or upgraded, wait for it. Otherwise read its log, which says why it stopped or cannot connect.';
  // Removing a member needs a quorum.
  if (lost.length > 0) return RESTART;
  const replace = evidence.reports.some((report) => settingOf(report, 'automatic-membership') === 'true')
    ? 'start it with the same settings and an empty data directory, and it joins again by itself'
    : `run "kvctl member remove ${name}" and add a new member`;
  return `${RESTART} Only if its data is lost, ${replace}.`;
}

function describeAbsence(evidence: Evidence, member: AbsentMember): Omit<Problem, 'severity'> {
  const { name, reason, memberId } = member;
  if (reason === Absence.NOT_STARTED) {
    return {
      summary: `Member ${name} was added but has never started.`,
      cause: 'It has not published its name, and no member is connected to it.',
      action: `Start it with --initial-cluster-state=existing, or run: kvctl member remove ${name}`,
    };
  }
  if (reason === Absence.NO_RESPONSE) {
    return {
      summary: `Member ${name} does not respond.`,
      cause: `${evidence.collector} was connected to it, but its report did not arrive in time.`,
      action: 'Check whether its process is stopped, swapping or short of CPU, and whether its network drops packets.',
    };
  }
  const views = evidence.reports.flatMap(({ peers }) => peers.filter((peer) => peer.memberId === memberId));
  const downMs = Math.max(0, ...views.map((peer) => peer.downMs));
  return {
    summary: `Member ${name} is down.`,
    cause: `No member that responded is connected to it${downMs > 0 ? `, for at least ${durationText(downMs)}` : ''}.`,
    action: adviceForDown(evidence, member, downMs),
  };
}

export const memberDown: Check = (evidence) =>
  evidence.absent.flatMap((member): Problem[] => {
    const common = { severity: Severity.WARNING, members: [member] };
    if (!isRunning(evidence, member.memberId)) return [{ ...common, ...describeAbsence(evidence, member) }];
    if (member.reason !== Absence.FAILED) return [];
    const summary = `Member ${member.name} is running but could not be checked.`;
    return [{ ...common, summary, cause: `It responded with: ${member.error}`, action: 'Read its log.' }];
  });

export const failureTolerance: Check = (evidence) => {
  const groups = groupsOf(evidence);
  if (groups.some((group) => spareVoters(evidence, group, acceptsEntries) < 0)) return [];
  const atRisk = groups.filter((group) => spareVoters(evidence, group, acceptsEntries) === 0);
  if (atRisk.length === 0) return [];
  const members = downVoters(evidence, atRisk, acceptsEntries);
  const subject = groupsText(evidence, atRisk);
  if (members.length > 0) {
    return [
      {
        severity: Severity.WARNING,
        summary: `One more failure would cost ${subject} its quorum.`,
        cause: `Without ${namesText(members)}, every remaining voter is needed.`,
        action: `Do not restart another member before ${namesText(members)} ${members.length === 1 ? 'is' : 'are'} back or replaced.`,
        members,
      },
    ];
  }
  const voters = Math.max(...atRisk.map((group) => group.voters.length));
  const memberCount = evidence.reports.length + evidence.absent.length;
  return [
    {
      // A single member is a deliberate choice, whereas two are less available than one.
      severity: memberCount === 1 ? Severity.NOTE : Severity.WARNING,
      summary: `No member failure is tolerated by ${subject}.`,
      cause: `It has ${countText(voters, 'voter')}, and tolerating one failure takes three.`,
      action: 'For production, run three or five voting members and a replication factor of at least three.',
    },
  ];
};

export const laggingMember: Check = (evidence) => {
  const newest = new Map(groupsOf(evidence).map(({ group, appliedIndex }) => [group, appliedIndex]));
  const behind = ({ group, appliedIndex }: GroupReport): number => (newest.get(group) ?? 0) - appliedIndex;
  return evidence.reports.flatMap((report) => {
    const worst = highest(
      report.groups.filter(({ isHere }) => isHere),
      behind,
    );
    if (worst === undefined || behind(worst) <= ENTRIES_BEHIND_MAX) return [];
    return {
      severity: Severity.WARNING,
      summary: `Member ${report.name} is behind the others.`,
      cause: `Its replica of ${groupText(worst.group)} has applied ${behind(worst).toLocaleString('en-US')} fewer entries. It started ${durationText(report.uptimeMs)} ago.`,
      action: 'A member catches up after a restart. If the gap does not shrink, check its disk, CPU and links.',
      members: [report],
    };
  });
};

export const frequentElections: Check = ({ reports }) => {
  const elections = Math.max(...reports.map((report) => report.elections));
  if (elections <= ELECTIONS_MAX) return [];
  return [
    {
      severity: Severity.WARNING,
      summary: 'The leader changes often.',
      cause: `One Raft group has changed its leader ${elections} times in the last 15 minutes.`,
      action:
        'Unless members were restarted or leaders were moved, look for a slow disk, a slow link or a busy member, or raise --election-timeout.',
    },
  ];
};

/** Such as `1.2 on n1 and n2; 1.3 on n3`; undefined if all values are equal. */
function differences(values: readonly (readonly [member: string, value: string])[]): string | undefined {
  const names = new Map<string, string[]>();
  for (const [member, value] of values) names.set(value, [...(names.get(value) ?? []), member]);
  return names.size < 2 ? undefined : Array.from(names, ([value, who]) => `${value} on ${listText(who)}`).join('; ');
}

function unfinishedUpgrade(reports: Evidence['reports']): Problem[] {
  const current = highest(reports, ({ clusterVersion }) => clusterVersion);
  if (current === undefined || current.clusterVersion >= current.newestClusterVersion) return [];
  return [
    {
      severity: Severity.NOTE,
      summary: `The upgrade to ${current.version} is not finished.`,
      cause: `The cluster is at version ${current.clusterVersion} of ${current.newestClusterVersion}, so members can still be rolled back.`,
      action:
        'Run "kvctl upgrade finish" to enable the new features. "kvctl upgrade status" shows when that happens by itself.',
    },
  ];
}

export const versionSkew: Check = ({ reports }) => {
  const versions = differences(reports.map(({ name, version }) => [name, version] as const));
  if (versions === undefined) return unfinishedUpgrade(reports);
  const hasNewFeatures = reports.some((report) => report.clusterVersion < report.newestClusterVersion);
  const action = hasNewFeatures
    ? 'Upgrade the remaining members, then run "kvctl upgrade finish". Some features stay off until then.'
    : 'Upgrade the remaining members.';
  return [
    {
      severity: Severity.WARNING,
      summary: 'Members run different versions.',
      cause: `They run ${versions}.`,
      action,
      members: [],
    },
  ];
};

export const settingsSkew: Check = ({ reports }) =>
  SHARED_SETTINGS.flatMap((setting) => {
    const values = differences(reports.map((report) => [report.name, settingOf(report, setting)]));
    if (values === undefined) return [];
    const action = 'Give all members the same value, and restart them one at a time.';
    return { severity: Severity.WARNING, summary: `Members differ in ${setting}.`, cause: `It is ${values}.`, action };
  });

export const clockSkew: Check = ({ reports, collector, startMs, endMs }) =>
  reports.flatMap((report) => {
    // The report was made between the two times, so only the distance from that interval is certain.
    const skewMs = Math.max(report.timeMs - endMs, startMs - report.timeMs);
    if (skewMs <= CLOCK_SKEW_MS_MAX) return [];
    return {
      severity: Severity.WARNING,
      summary: `The clocks of ${report.name} and ${collector} differ.`,
      cause: `The clock of ${report.name} is ${durationText(skewMs)} ${report.timeMs > endMs ? 'ahead' : 'behind'}.`,
      action:
        'Synchronize them with NTP. Consistency does not depend on it, but tokens, certificates and restores to a time do.',
      members: [report],
    };
  });
