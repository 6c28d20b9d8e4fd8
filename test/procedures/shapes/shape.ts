// The shapes of cluster on which the procedures of the guides run.

import { MiB } from '../../../src/constants/units.js';

export interface Shape {
  readonly name: string;
  readonly members: number;
  /** The partitions that are split off before the data is written, including the first. */
  readonly partitions: number;
  readonly dataBytes: number;
  /** The size of each member's own volume. If undefined, members share the disk of the machine. */
  readonly volumeBytes?: number;
  /** Further flags for every member. */
  readonly flags?: readonly string[];
}

/** Members are assigned to the zones in turn. */
export const ZONES: readonly string[] = ['a', 'b', 'c'];
export const REPLICAS = 3;
export const REPLACE_AFTER_MS = 15_000;
/** A member keeps 16 MiB and an eighth of its volume free, so a smaller quota would not fit on the large shape's volumes. */
export const QUOTA_BYTES = 96 * MiB;

export const SMALL: Shape = { name: 'small shape', members: 3, partitions: 1, dataBytes: 2 * MiB };

/** The fewest members that keep their quorum when a partition loses its own. */
export const MEDIUM: Shape = { name: 'medium shape', members: 5, partitions: 3, dataBytes: 2 * MiB };

const LARGE_BYTES = Math.ceil((1.4 * QUOTA_BYTES) / MiB) * MiB;

/** The file system takes a part of each volume, which leaves less than the data needs. */
export const LARGE: Shape = {
  name: 'large shape',
  members: 7,
  partitions: 4,
  dataBytes: LARGE_BYTES,
  volumeBytes: LARGE_BYTES,
};

/** The replication factor is not a flag here, so restores and standbys must take it from their source. */
export const flagsOf = ({ flags = [] }: Shape, position: number): string[] => [
  `--zone=${ZONES[position % ZONES.length]}`,
  `--quota-backend-bytes=${QUOTA_BYTES}`,
  `--replace-after=${REPLACE_AFTER_MS}ms`,
  // Up to fourteen members share two cores and one disk.
  '--election-timeout=2500',
  '--heartbeat-interval=500',
  ...flags,
];
