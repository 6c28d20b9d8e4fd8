import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { RoutingView } from './routing-view.js';

/** Maps keys to groups according to one routing table. */
export interface Routes {
  /**
   * H8, by partition: the highest local closed revision of the other owners when this node learned that the partition
   * will own keys.
   */
  readonly ownsSince: ReadonlyMap<number, number>;
  readonly view: Pick<RoutingView, 'rank' | 'slots' | 'next' | 'table' | 'pastUntil' | 'owners' | 'heldUntil'>;
  /** The group that owns `key`, as far as this node knows. During a key move, reads must query more than this group. */
  forKey(key: Uint8Array): GroupHandle;
  /**
   * The group that accepts a put of `key`. Throws misrouted if the key has no owner until a pending change is decided.
   */
  forPut(key: Uint8Array): GroupHandle;
  /** Like `forRange`, but for a write. A group that does not hold the keys rejects the write. */
  forWrite(key: Uint8Array, rangeEnd: Uint8Array): readonly GroupHandle[];
  /**
   * The groups that may hold keys of [key, rangeEnd), with etcd's meaning of an empty and a `\0` rangeEnd, or held
   * them since `revision` (0, the default: now). By ascending ID.
   */
  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly GroupHandle[];
  /** H8: the groups that may hold any key, or held one since `revision`. */
  holdersSince(revision: number): readonly GroupHandle[];
}

/** Maps keys to groups according to the newest routing table that this node knows. */
export interface Router extends Pick<Routes, 'forKey'> {
  /** Replaced by a new object whenever the routing changes. */
  readonly routes: Routes;
  /**
   * H5: whether responses to requests that were routed by `routes` can be trusted, i.e. no local or remote group has
   * responded under a newer routing table.
   */
  isCurrent(routes: Routes): boolean;
  /** Calls `fn` whenever a local group applies a step of a routing change. */
  onChange(fn: () => void): void;
  /** The home group of a lease. */
  forLease(id: bigint): GroupHandle;
  /** The groups of the partitions, by number. */
  readonly groups: readonly GroupHandle[];
  /** The groups that may hold keys, leases or history. With `--partitions auto`, the others are in reserve. */
  readonly inUse: readonly GroupHandle[];
  /** The group that holds membership, alarms and the sequencer. With one partition, it is that partition's group. */
  readonly system: GroupHandle;
  /**
   * The group reported to clients that assume a single Raft group: the only partition in use, or else the system group.
   */
  readonly main: GroupHandle;
}
