import { describe, expect, it } from 'vitest';
import { limits } from '../../limits.js';
import { type ClusterLoad, nextGrowth, type PartitionLoad } from './growth-planner.js';

const asleep = (number: number, ...voters: bigint[]): PartitionLoad => ({
  ...{ number, slots: 0, leader: voters[0] ?? 0n, voters },
  ...{ writes: 0, sizeBytes: 0 },
});
const partition = (number: number, voters: bigint[], more: Partial<PartitionLoad> = {}): PartitionLoad => ({
  ...asleep(number, ...voters),
  slots: 8_192,
  writes: 1_000,
  ...more,
});
const cluster = (
  members: number,
  busy: Record<number, number>,
  partitions: PartitionLoad[],
  quotaBytes = 0,
): ClusterLoad => ({
  members: Array.from({ length: members }, (_, i) => BigInt(i + 1)),
  busy: new Map(Object.entries(busy).map(([id, share]) => [BigInt(id), share])),
  replicationFactor: 3,
  partitions,
  quotaBytes,
});
const first = partition(1, [1n, 2n, 3n]);

describe('automatic splits and merges', () => {
  it.each<[string, ClusterLoad, string]>([
    ['does not split on three members', cluster(3, { 1: 1 }, [first, asleep(2, 1n, 2n, 3n)]), 'nothing'],
    [
      'does not split for a member that is about to get a replica',
      { ...cluster(4, { 1: 0.9 }, [first, asleep(2, 2n, 3n, 4n)]), replicationFactor: 5 },
      'nothing',
    ],
    ['does not split under low load', cluster(6, { 1: 0.3 }, [first, asleep(2, 2n, 3n, 4n)]), 'nothing'],
    [
      'splits when the leader is busy and another member is idle',
      cluster(6, { 1: 0.9 }, [first, asleep(2, 2n, 3n, 4n)]),
      'split 1 2',
    ],
    [
      'does not split when the leader is busy with other work',
      cluster(6, { 1: 0.9 }, [partition(1, [1n, 2n, 3n], { writes: 20 }), asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    [
      'does not split when all members are busy',
      cluster(6, { 1: 0.9, 4: 0.8, 5: 0.8, 6: 0.8 }, [first, asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    ['does not split without an empty partition', cluster(6, { 1: 0.9 }, [first]), 'nothing'],
    [
      'splits into the partition with the least busy voters',
      cluster(6, { 1: 0.9, 2: 0.2 }, [first, asleep(2, 1n, 2n, 3n), asleep(3, 4n, 5n, 6n)]),
      'split 1 3',
    ],
    [
      'does not move keys to members that are down',
      cluster(6, { 1: 0.9 }, [first, asleep(2, 4n, 5n, 7n), asleep(3, 1n, 2n, 4n)]),
      'split 1 3',
    ],
    [
      'splits the partition with the most writes on a busy leader',
      cluster(9, { 1: 0.9 }, [
        partition(1, [1n, 2n, 3n], { writes: 10 }),
        partition(2, [1n, 2n, 3n]),
        asleep(3, 4n, 5n, 6n),
      ]),
      'split 2 3',
    ],
    [
      'splits a large partition',
      cluster(4, { 1: 0.1 }, [
        partition(1, [1n, 2n, 3n], { sizeBytes: limits.partitionSplitBytes }),
        asleep(2, 2n, 3n, 4n),
      ]),
      'split 1 2',
    ],
    [
      'skips targets whose members lack space because they also hold the source',
      cluster(
        6,
        { 1: 0.9 },
        [{ ...first, sizeBytes: 70 }, asleep(2, 2n, 3n, 4n), asleep(3, 3n, 4n, 5n), asleep(4, 4n, 5n, 6n)],
        100,
      ),
      'split 1 4',
    ],
    [
      'does not split if no target has space',
      cluster(6, { 1: 0.9 }, [{ ...first, sizeBytes: 70 }, asleep(2, 2n, 3n, 4n)], 100),
      'nothing',
    ],
    [
      'does not merge idle partitions if a member lacks space for both copies',
      cluster(
        6,
        {},
        [partition(1, [1n], { writes: 1, sizeBytes: 50 }), partition(2, [1n], { writes: 1, sizeBytes: 30 })],
        100,
      ),
      'nothing',
    ],
    [
      'does not split a single slot',
      cluster(6, { 1: 0.9 }, [{ ...first, slots: 1 }, asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    [
      'does not split a partition whose keys cannot be divided',
      cluster(6, { 1: 0.9 }, [{ ...first, isWhole: true }, asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    [
      'merges two nearly idle partitions',
      cluster(6, {}, [partition(1, [1n], { writes: 1 }), partition(2, [2n], { writes: 1 }), partition(3, [3n])]),
      'merge 2 1',
    ],
    [
      'does not merge idle partitions so large that they would soon be split again',
      cluster(6, {}, [
        partition(1, [1n], { writes: 1, sizeBytes: limits.partitionSplitBytes / 8 }),
        partition(2, [2n], { writes: 1, sizeBytes: 1 }),
      ]),
      'nothing',
    ],
    [
      'does not merge idle partitions if the target lacks space',
      cluster(
        6,
        {},
        [
          partition(1, [1n], { writes: 1, sizeBytes: 10 }),
          partition(2, [2n], { writes: 0, sizeBytes: 20 }),
          partition(3, [1n], { sizeBytes: 65 }),
        ],
        100,
      ),
      'nothing',
    ],
    ['does not merge active partitions', cluster(6, {}, [first, partition(2, [4n, 5n, 6n])]), 'nothing'],
  ])('%s', (_, load, expected) => {
    const step = nextGrowth(load);
    expect(step === undefined ? 'nothing' : `${step.kind} ${step.from} ${step.to}`).toBe(expected);
  });

  it.each([
    [5, 1, 10],
    [5, 2, 15],
    [3, 1, 6],
    [3, 2, 9],
  ])('with %i replicas and %i partitions, splits for load from %i members', (replicationFactor, inUse, members) => {
    const used = Array.from({ length: inUse }, (_, i) => partition(i + 1, [1n, 2n, 3n]));
    const stepWith = (count: number): string | undefined =>
      nextGrowth({ ...cluster(count, { 1: 0.9 }, [...used, asleep(9, 3n, 4n, 5n)]), replicationFactor })?.kind;
    expect([stepWith(members - 1), stepWith(members)]).toEqual([undefined, 'split']);
  });
});
