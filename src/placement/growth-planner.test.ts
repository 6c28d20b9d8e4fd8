import { describe, expect, it } from 'vitest';
import { limits } from '../limits.js';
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
    ['three members: two partitions would only cost', cluster(3, { 1: 1 }, [first, asleep(2, 1n, 2n, 3n)]), 'nothing'],
    [
      'a member that is still to get its replica',
      { ...cluster(4, { 1: 0.9 }, [first, asleep(2, 2n, 3n, 4n)]), replicationFactor: 5 },
      'nothing',
    ],
    ['a member more, and little to do', cluster(4, { 1: 0.3 }, [first, asleep(2, 2n, 3n, 4n)]), 'nothing'],
    [
      'a member that stands idle beside a busy one',
      cluster(4, { 1: 0.9 }, [first, asleep(2, 2n, 3n, 4n)]),
      'split 1 2',
    ],
    [
      'a leader that is busy with something else',
      cluster(4, { 1: 0.9 }, [partition(1, [1n, 2n, 3n], { writes: 20 }), asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    ['all are busy', cluster(4, { 1: 0.9, 4: 0.8 }, [first, asleep(2, 2n, 3n, 4n)]), 'nothing'],
    ['no partition is left to split into', cluster(4, { 1: 0.9 }, [first]), 'nothing'],
    [
      'the one with the idlest voters takes over',
      cluster(6, { 1: 0.9, 2: 0.2 }, [first, asleep(2, 1n, 2n, 3n), asleep(3, 4n, 5n, 6n)]),
      'split 1 3',
    ],
    [
      'nothing is given to members that are down',
      cluster(5, { 1: 0.9 }, [first, asleep(2, 4n, 5n, 6n), asleep(3, 1n, 2n, 4n)]),
      'split 1 3',
    ],
    [
      'the greater part of what the leader does',
      cluster(6, { 1: 0.9 }, [
        partition(1, [1n, 2n, 3n], { writes: 10 }),
        partition(2, [1n, 2n, 3n]),
        asleep(3, 4n, 5n, 6n),
      ]),
      'split 2 3',
    ],
    [
      'one that has become big',
      cluster(4, { 1: 0.1 }, [
        partition(1, [1n, 2n, 3n], { sizeBytes: limits.partitionSplitBytes }),
        asleep(2, 2n, 3n, 4n),
      ]),
      'split 1 2',
    ],
    [
      'what would move has room on nobody who holds the partition, too',
      cluster(
        6,
        { 1: 0.9 },
        [{ ...first, sizeBytes: 70 }, asleep(2, 2n, 3n, 4n), asleep(3, 3n, 4n, 5n), asleep(4, 4n, 5n, 6n)],
        100,
      ),
      'split 1 4',
    ],
    [
      'what would move has room nowhere',
      cluster(4, { 1: 0.9 }, [{ ...first, sizeBytes: 70 }, asleep(2, 2n, 3n, 4n)], 100),
      'nothing',
    ],
    [
      'two that have next to nothing to do, and no room for both',
      cluster(
        6,
        {},
        [partition(1, [1n], { writes: 1, sizeBytes: 50 }), partition(2, [1n], { writes: 1, sizeBytes: 30 })],
        100,
      ),
      'nothing',
    ],
    [
      'a single slot can not be split',
      cluster(4, { 1: 0.9 }, [{ ...first, slots: 1 }, asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    [
      'neither can one whose keys stay together',
      cluster(4, { 1: 0.9 }, [{ ...first, isWhole: true }, asleep(2, 2n, 3n, 4n)]),
      'nothing',
    ],
    [
      'two that have next to nothing to do',
      cluster(6, {}, [partition(1, [1n], { writes: 1 }), partition(2, [2n], { writes: 1 }), partition(3, [3n])]),
      'merge 2 1',
    ],
    [
      'two that have next to nothing to do, and so much in them that they would soon be split again',
      cluster(6, {}, [
        partition(1, [1n], { writes: 1, sizeBytes: limits.partitionSplitBytes / 8 }),
        partition(2, [2n], { writes: 1, sizeBytes: 1 }),
      ]),
      'nothing',
    ],
    [
      'two that have next to nothing to do, and no room where the keys would go',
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
    ['two that are still at work', cluster(6, {}, [first, partition(2, [4n, 5n, 6n])]), 'nothing'],
  ])('%s', (_, load, expected) => {
    const step = nextGrowth(load);
    expect(step === undefined ? 'nothing' : `${step.kind} ${step.from} ${step.to}`).toBe(expected);
  });
});
