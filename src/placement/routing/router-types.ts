import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { RoutingView } from './routing-view.js';

/** Maps keys to groups according to one routing table. */
export interface Routes {
  /**
   * By partition: the revision at which this node learned that the partition will own keys (H8). It is the highest
   * revision up to which a local replica of another key-owning partition had applied all its writes.
   */
  readonly ownsSince: ReadonlyMap<number, number>;
  readonly view: Pick<
    RoutingView,
    'rank' | 'slots' | 'next' | 'table' | 'pastUntil' | 'owners' | 'placedOwners' | 'heldUntil' | 'confinedTo'
  >;
  /** The group that owns `key`, as far as this node knows. During a key move, reads must query more than this group. */
  forKey(key: Uint8Array): GroupHandle;
  /**
   * The group that accepts a put of `key`. Throws misrouted if the key has no owner until a pending routing change is
   * committed or dropped.
   */
  forPut(key: Uint8Array): GroupHandle;
  /** Like `forRange`, but for a write. A group that does not hold the keys rejects the write. */
  forWrite(key: Uint8Array, rangeEnd: Uint8Array): readonly GroupHandle[];
  /**
   * The groups that may hold keys of [key, rangeEnd), with etcd's meaning of an empty and a `\0` rangeEnd, or held
   * them since `revision` (0, the default: now). By ascending ID.
   */
  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly GroupHandle[];
  /** The groups that may store any key now, or stored one at some time since `revision` (H8). */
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
  /** The group that stores the lease and tracks its deadline. */
  forLease(id: bigint): GroupHandle;
  /** The groups of the partitions, by number. */
  readonly groups: readonly GroupHandle[];
  /**
   * The groups that may store keys, leases or old revisions. With `--partitions auto`, the others are unused until a
   * split.
   */
  readonly inUse: readonly GroupHandle[];
  /** The group that holds membership, alarms and the sequencer. With one partition, it is that partition's group. */
  readonly system: GroupHandle;
  /**
   * The group reported to clients that assume a single Raft group: the only partition in use, or else the system group.
   */
  readonly main: GroupHandle;
}
