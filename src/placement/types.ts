import type { GroupHandle } from '../multiraft/types.js';
import type { RoutingView } from './routing-view.js';

/** Where keys lie by one table of routing rules. */
export interface Routes {
  /** H8, by partition: how far others were closed on this node when it learnt that this one is to own keys. */
  readonly ownsSince: ReadonlyMap<number, number>;
  readonly view: Pick<RoutingView, 'rank' | 'slots' | 'next' | 'table' | 'pastUntil' | 'owners' | 'heldUntil'>;
  /** The group that owns `key`, by what this node knows: while keys move, readers ask more than that one. */
  forKey(key: Uint8Array): GroupHandle;
  /** The same, for putting it there. Throws misrouted while it belongs nowhere, until a pending change is decided. */
  forPut(key: Uint8Array): GroupHandle;
  /** As `forRange`, for a write, which each group refuses where it does not hold the keys. */
  forWrite(key: Uint8Array, rangeEnd: Uint8Array): readonly GroupHandle[];
  /**
   * The groups that may hold keys of [key, rangeEnd), with etcd's meaning of an empty and a `\0` rangeEnd, or held
   * them since `revision` (0, the default: now). By ascending ID.
   */
  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly GroupHandle[];
  /** H8: the groups that may hold any key, or held one since `revision`. */
  holdersSince(revision: number): readonly GroupHandle[];
}

/** Which groups hold which keys, by the newest rules that this node knows. */
export interface Router extends Pick<Routes, 'forKey'> {
  /** Another object whenever the rules have changed. */
  readonly routes: Routes;
  /**
   * H5: whether what was asked of groups by `routes`, and answered, may be relied on: none of them, here or elsewhere,
   * has answered by newer rules.
   */
  isCurrent(routes: Routes): boolean;
  /** After every step of a change that a group of this node has applied. */
  onChange(fn: () => void): void;
  /** The home group of a lease. */
  forLease(id: bigint): GroupHandle;
  /** The groups of the partitions, by number. */
  readonly groups: readonly GroupHandle[];
  /** Those that may hold keys, leases and history. In a cluster that grows others are in reserve. */
  readonly inUse: readonly GroupHandle[];
  /** The group that holds membership, alarms and the sequencer: with one partition, that partition's. */
  readonly system: GroupHandle;
  /** The group that stands for the cluster, to clients that know of one only: the system group, or the only one in use. */
  readonly main: GroupHandle;
}
