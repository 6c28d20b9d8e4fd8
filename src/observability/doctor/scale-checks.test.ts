import { expect, it } from 'vitest';
import { MemberReport, type MemberReportInit } from '../../../proto/gen/diagnostics.js';
import { scaleLimit } from './scale-checks.js';

const GiB = 2 ** 30;
const growth = { replicationFactor: 5, splitsAutomatically: true };
const BUSY = { recent: { busyPercent: 80, writes: 5_000, durationMs: 10_000 } };
const storing = (inUseBytes: number) => ({ store: { quotaBytes: GiB, sizeBytes: 0.875 * GiB, inUseBytes } });

function textsOf(size: number, first: MemberReportInit): string[] {
  const reports = Array.from({ length: size }, (_, i) => {
    const report = { memberId: BigInt(i + 1), name: `n${i + 1}`, groups: [{ group: 1, leaderMemberId: 1n }], growth };
    return MemberReport.decode(MemberReport.encode({ ...report, ...(i === 0 && first) }));
  });
  const problems = scaleLimit({ collector: 'n1', startMs: 0, endMs: 0, reports, absent: [] });
  return problems.map(({ summary, cause, action }) => `${summary} ${cause} ${action}`);
}

it.each<[string, number, MemberReportInit, RegExp[]]>([
  ['nothing', 6, {}, []],
  [
    'space',
    3,
    storing(GiB / 2),
    [/^Space.* 3 times, so 3 members can hold up to 1 GiB.* 10 would hold up to 2 GiB\.$/],
  ],
  ['space at one member', 1, storing(GiB / 2), [/ 1 time, so 1 member can hold up to 1 GiB/]],
  ['space with many members', 9, storing(GiB / 2), [/three replicas, the present members would hold up to 3 GiB/]],
  ['history', 6, storing(GiB / 8), []],
  ['moved keys', 6, { store: { quotaBytes: GiB, movedBytes: 1.875 * GiB } }, [/1.9 GiB of history on n1.* 2 GiB/]],
  ['nothing, despite some moved keys', 6, { store: { quotaBytes: GiB, movedBytes: 1.75 * GiB } }, []],
  ['a leader', 12, BUSY, [/n1 is 80% busy.* 15 would divide the writes over 3 partitions.* over 4 partitions/]],
  ['a leader that only reads', 6, { recent: { ...BUSY.recent, writes: 10 } }, []],
  ['a leader without splits', 6, { ...BUSY, growth: { replicationFactor: 5 } }, [/does not split partitions/]],
  ['transactions', 6, { ...BUSY, growth: { ...growth, crossPartitionWritesPerSecond: 50 } }, [/10% of the/, /leader/]],
])('explains a cluster that is limited by %s', (_, size, first, expected) => {
  expect(textsOf(size, first)).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
});
