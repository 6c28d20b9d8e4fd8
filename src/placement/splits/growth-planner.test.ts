import { expect, it } from 'vitest';
import type { ClusterLoad, PartitionLoad } from './cluster-load.js';
import { nextGrowth } from './growth-planner.js';

const empty = (number: number, ...voters: bigint[]): PartitionLoad => ({
  ...{ number, slots: 0, leader: voters[0] ?? 0n, voters },
  ...{ writes: 0, countedBytes: 0, liveBytes: 0, copiesBytes: 0 },
});
const owner = (number: number, voters: bigint[], more: Partial<PartitionLoad> = {}): PartitionLoad => ({
  ...empty(number, ...voters),
  slots: 8_192,
  writes: 1_000,
  liveBytes: more.countedBytes ?? 0,
  ...more,
});

/** Three replicas, a quota of 100 bytes, and a busy first member. */
const cluster = (members: number, partitions: PartitionLoad[], more: Partial<ClusterLoad> = {}): ClusterLoad => ({
  members: Array.from({ length: members }, (_, i) => BigInt(i + 1)),
  isAnyMemberDown: false,
  busy: new Map([[1n, 0.9]]),
  replicationFactor: 3,
  partitions,
  partitionsMax: 24,
  replicasPerMember: (count) => Math.ceil((count * Math.min(3, members)) / members),
  quotaBytes: 100,
  hasSpaceAlarm: false,
  ...more,
});

const [LOW, HIGH] = [
  [1n, 2n, 3n],
  [4n, 5n, 6n],
];
const [FIRST, SPARE] = [owner(1, LOW), empty(2, ...HIGH)];
const CALM = { busy: new Map() };
const ALARM = { ...CALM, hasSpaceAlarm: true };
const sized = (first: number, second: number, more: Partial<PartitionLoad> = {}): PartitionLoad[] => [
  owner(1, LOW, { countedBytes: first, ...more }),
  owner(2, HIGH, { countedBytes: second, ...more }),
];
const large = (more: Partial<PartitionLoad>): PartitionLoad[] => [owner(1, LOW, { countedBytes: 70, ...more }), SPARE];

it.each<[string, ClusterLoad, string]>([
  ['a busy leader', cluster(6, [FIRST, SPARE]), 'split 1 2 load'],
  ['too few members for a second partition', cluster(5, [FIRST, empty(2, 3n, 4n, 5n)]), 'nothing'],
  ['a calm leader', cluster(6, [FIRST, SPARE], CALM), 'nothing'],
  ['a leader that is busy with other work', cluster(6, [{ ...FIRST, writes: 20 }, SPARE]), 'nothing'],
  ['no empty partition', cluster(6, [FIRST]), 'nothing'],
  ['a target on other members', cluster(6, [FIRST, empty(2, 3n, 4n, 5n), empty(3, ...HIGH)]), 'split 1 3 load'],
  ['a target with a member that is down', cluster(6, [FIRST, empty(2, 4n, 5n, 7n)]), 'nothing'],
  ['a single slot', cluster(6, [{ ...FIRST, slots: 1 }, SPARE]), 'nothing'],
  ['keys that cannot be divided', cluster(6, [{ ...FIRST, pausedFor: ['load'] }, SPARE]), 'nothing'],
  ['uneven load', cluster(6, [FIRST, owner(2, HIGH, { writes: 500 })]), 'rebalance 1 2 load'],
  ['nearly even load', cluster(6, [FIRST, owner(2, HIGH, { writes: 800 })]), 'nothing'],

  ['a large partition', cluster(6, large({}), CALM), 'split 1 2 space'],
  ['a larger quota', cluster(6, large({}), { ...CALM, quotaBytes: 200 }), 'nothing'],
  ['no quota', cluster(6, large({ countedBytes: 2 ** 31 }), { ...CALM, quotaBytes: 0 }), 'split 1 2 space'],
  ['much history', cluster(6, large({ liveBytes: 20 }), CALM), 'nothing'],
  ['much history near the quota', cluster(6, large({ countedBytes: 95, liveBytes: 20 }), CALM), 'split 1 2 space'],
  ['copies that would count', cluster(6, large({ copiesBytes: 200 }), CALM), 'nothing'],
  ['uneven data', cluster(6, sized(70, 30), CALM), 'rebalance 1 2 space'],
  ['uneven data with much space', cluster(6, sized(50, 20), CALM), 'nothing'],

  ['NOSPACE and new members', cluster(6, large({ countedBytes: 100 }), ALARM), 'split 1 2 space'],
  ['NOSPACE after the data was spread', cluster(6, sized(50, 50), ALARM), 'nothing'],
  ['NOSPACE on full members', cluster(6, sized(99, 99), ALARM), 'nothing'],
  ['NOSPACE that an operator has raised', cluster(6, sized(5, 5), ALARM), 'nothing'],
  ['NOSPACE with one partition', cluster(6, large({ countedBytes: 10 }), { hasSpaceAlarm: true }), 'nothing'],

  ['idle partitions', cluster(6, sized(5, 5, { writes: 1 })), 'merge 2 1'],
  ['idle partitions with much data', cluster(6, sized(20, 20, { writes: 1 })), 'nothing'],
  [
    'idle partitions while a member is down',
    cluster(6, sized(5, 5, { writes: 1 }), { isAnyMemberDown: true }),
    'nothing',
  ],
  ['active partitions on their own members', cluster(6, sized(5, 5)), 'nothing'],
  ['active partitions that share members', cluster(5, sized(5, 5, { voters: LOW })), 'merge 2 1'],
  ['full partitions on all members', cluster(3, sized(50, 45, { voters: LOW })), 'merge 2 1'],
  ['a merge whose copies would count', cluster(3, sized(50, 45, { voters: LOW, copiesBytes: 90 })), 'nothing'],
])('with %s, plans the right step', (_, load, expected) => {
  const { kind = 'nothing', from, to, goal } = (nextGrowth(load) ?? {}) as Record<string, unknown>;
  expect([kind, from, to, goal].join(' ').trim()).toBe(expected);
});
