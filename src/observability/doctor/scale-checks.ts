// The check of what limits a full or busy cluster, and of what more members or fewer replicas would give.

import { type MemberReport, Severity } from '../../../proto/gen/diagnostics.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { type Check, highest, type Problem } from './evidence.js';
import { bytesText, countText, percentText } from './wording.js';

const QUOTA_SHARE_LIMITING = 0.8;
const CROSS_PARTITION_SHARE_LIMITING = 0.05;
const FEWER_REPLICAS = 3;
/** Automatic moves become small, and then stop, once a member exempts less than this fraction of its quota in further copies. */
const EXEMPT_SHARE_LIMITING = 0.25;

interface Scale {
  readonly members: number;
  readonly replicas: number;
  readonly splitsAutomatically: boolean;
}

const note = (summary: string, cause: string, action: string): Problem => ({
  severity: Severity.NOTE,
  summary,
  cause,
  action,
});

const sumOf = (reports: readonly MemberReport[], value: (report: MemberReport) => number): number =>
  reports.reduce((sum, report) => sum + value(report), 0);

/** `outcome` says what a cluster with these members and replicas would have. */
function growthAdvice(scale: Scale, outcome: (members: number, replicas: number) => string): string {
  const { members, replicas, splitsAutomatically } = scale;
  const next = (Math.max(1, Math.floor(members / replicas)) + 1) * replicas;
  const fewer =
    replicas > FEWER_REPLICAS && members >= 2 * FEWER_REPLICAS
      ? ` With three replicas, the present members would ${outcome(members, FEWER_REPLICAS)}, but tolerate only one failure.`
      : '';
  const manual = splitsAutomatically ? '' : ' This cluster does not split partitions by itself.';
  return `Add members: ${next} would ${outcome(next, replicas)}.${fewer}${manual}`;
}

function spaceLimit(reports: readonly MemberReport[], scale: Scale): Problem[] {
  const store = highest(reports, (report) => report.store?.sizeBytes ?? 0)?.store;
  if (store === undefined || store.quotaBytes === 0 || store.sizeBytes < QUOTA_SHARE_LIMITING * store.quotaBytes)
    return [];
  // More members do not help against history, which the quota check reports.
  if (store.inUseBytes < store.sizeBytes / 2) return [];
  const holds = (members: number, replicas: number): string =>
    `hold up to ${bytesText(store.quotaBytes * Math.max(1, members / replicas))}`;
  const copies = Math.min(scale.members, scale.replicas);
  const cause = `Each key is stored ${countText(copies, 'time')}, so ${countText(scale.members, 'member')} can ${holds(scale.members, scale.replicas)}.`;
  return [note('Space limits the cluster.', cause, growthAdvice(scale, holds))];
}

function copiesLimit(reports: readonly MemberReport[], { splitsAutomatically }: Scale): Problem[] {
  const member = highest(reports, ({ store }) => store?.movedBytes ?? 0);
  const { movedBytes = 0, quotaBytes = 0 } = member?.store ?? {};
  const bytesMax = limits.movedCopiesQuotasMax * quotaBytes;
  if (member === undefined || !splitsAutomatically || quotaBytes === 0) return [];
  if (bytesMax - movedBytes >= EXEMPT_SHARE_LIMITING * quotaBytes) return [];
  return [
    {
      severity: Severity.WARNING,
      summary: 'The cluster cannot spread its data further until it is compacted.',
      cause: `Keys that have moved left ${bytesText(movedBytes)} of history on ${member.name}, and automatic moves stop at ${bytesText(bytesMax)}.`,
      action: 'Run "kvctl compaction <revision>" with the current revision. More members do not help until then.',
      members: [member],
    },
  ];
}

function leaderLimit(reports: readonly MemberReport[], scale: Scale): Problem[] {
  const leads = ({ memberId, groups }: MemberReport): boolean =>
    groups.some(
      ({ group, leaderMemberId }) => leaderMemberId === memberId && (group !== SYSTEM_GROUP || groups.length === 1),
    );
  const leader = highest(reports.filter(leads), ({ recent }) => recent?.busyPercent ?? 0);
  const busy = (leader?.recent?.busyPercent ?? 0) / 100;
  const writes = sumOf(reports, ({ recent }) =>
    recent ? (1_000 * recent.writes) / Math.max(1, recent.durationMs) : 0,
  );
  if (leader === undefined || busy < limits.partitionSplitBusy || writes < limits.partitionSplitWrites) return [];
  const carries = (members: number, replicas: number): string =>
    `divide the writes over ${countText(Math.max(1, Math.floor(members / replicas)), 'partition')}`;
  const cause = `${leader.name} is ${percentText(busy)} busy. A partition adds throughput only on ${countText(scale.replicas, 'member')} of its own, and the cluster has ${scale.members}.`;
  const problems: Problem[] = [
    { ...note('A busy leader limits the writes.', cause, growthAdvice(scale, carries)), members: [leader] },
  ];
  const crossing = sumOf(reports, ({ growth }) => growth?.crossPartitionWritesPerSecond ?? 0);
  if (crossing < CROSS_PARTITION_SHARE_LIMITING * writes) return problems;
  return [
    note(
      'Transactions across partitions limit the writes.',
      `${percentText(Math.min(1, crossing / writes))} of the writes span partitions, and delay the other writes of those partitions.`,
      'Give keys that change together the same hash tag. More members help little until then.',
    ),
    ...problems,
  ];
}

export const scaleLimit: Check = ({ reports, absent }) => {
  const growth = reports.find((report) => report.growth !== undefined)?.growth;
  if (growth === undefined) return [];
  const indivisible = reports
    .flatMap((report) => report.growth?.indivisible ?? [])
    .map(({ partition, isLarge, reason }) =>
      note(
        `Partition ${partition} is ${isLarge ? 'large' : 'busy'}, but cannot be divided.`,
        `The last attempt found that ${reason}.`,
        'More members will not relieve it. Spread its keys with "kvctl routing add", or change their layout.',
      ),
    );
  // With a single fixed partition, every member stores all keys.
  if (growth.replicationFactor === 0) return indivisible;
  const members = reports.filter(({ isLearner }) => !isLearner).length + absent.length;
  const scale = { members, replicas: growth.replicationFactor, splitsAutomatically: growth.splitsAutomatically };
  return [
    ...indivisible,
    ...copiesLimit(reports, scale),
    ...spaceLimit(reports, scale),
    ...leaderLimit(reports, scale),
  ];
};
