// Partitions, their replicas and their slots.

import { num } from '../model/format.js';
import { cached, call } from './gateway.js';
import { status } from './status.js';

export const SLOTS = 16_384;

export interface Partition {
  /** 0 for the system group. */
  readonly number: number;
  readonly leader_member_id?: string;
  readonly term?: string;
  readonly voters?: readonly string[];
  readonly learners?: readonly string[];
  readonly keys?: string;
  readonly size_bytes?: string;
  readonly slots?: number;
}

export interface KeyMove {
  readonly from?: number;
  readonly to?: number;
  readonly all?: boolean;
  readonly keys_moved?: string;
}

export interface Partitions {
  /** The partitions that own slots or hold keys; the destination of a split holds keys before it owns slots. */
  readonly used: readonly Partition[];
  /** Undefined in a cluster with one partition, which is also its system group. */
  readonly system: Partition | undefined;
  readonly spare: number;
  readonly keyMove: KeyMove | undefined;
}

export async function fetchPartitions(): Promise<Partitions> {
  const response = await call<{ partitions?: readonly Partial<Partition>[]; key_move?: KeyMove }>(
    'hexkeep/partitions/list',
  );
  const all = (response.partitions ?? []).map((partition): Partition => ({ number: 0, ...partition }));
  const used = all.filter(({ number, slots, keys }) => number > 0 && num(slots) + num(keys) > 0);
  const system = all.find(({ number }) => number === 0);
  return { used, system, spare: all.length - used.length - (system === undefined ? 0 : 1), keyMove: response.key_move };
}

const isUp = (id: string): boolean => status().members.some((member) => member.id === id && member.state === 'up');

/** How many more voters the group can lose. Negative if it has no quorum. */
export const marginOf = ({ voters = [] }: Partition): number =>
  voters.filter(isUp).length - (Math.floor(voters.length / 2) + 1);

/** Undefined if there is none. An idle group remembers a dead leader until it is needed again. */
export const leaderOf = (partition: Partition): string | undefined => {
  const leader = partition.leader_member_id;
  return leader !== undefined && isUp(leader) && marginOf(partition) >= 0 ? leader : undefined;
};

const fetchRing = cached(60_000, () =>
  call<{ readonly members?: readonly { readonly member_id: string; readonly zone?: string }[] }>(
    'hexkeep/partitions/ring',
    {},
    2_000,
  ),
);
let zones: ReadonlyMap<string, string | undefined> = new Map();

/** Zones by member ID. They come from the system group's leader, so the last known ones are used without it. */
export async function fetchZones(): Promise<ReadonlyMap<string, string | undefined>> {
  const ring = status().hasLeader ? await fetchRing().catch(() => undefined) : undefined;
  if (ring?.members !== undefined) zones = new Map(ring.members.map(({ member_id, zone }) => [member_id, zone]));
  return zones;
}
