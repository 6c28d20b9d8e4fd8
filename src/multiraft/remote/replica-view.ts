// Access to this node's replica of a group across an `await`.
//
// A group keeps one store for the life of the process. When the replica moves to another member that store is emptied, and it
// may be filled again later. Code that checks something, waits and then reads `group.store` can therefore read an empty or an
// older state. A view cannot: it belongs to one replica, and every access fails once that replica is gone.

import { errors } from '../../errors.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { GroupHandle, LeaderHandler } from '../group-handle.js';

type Replica = Pick<GroupHandle, 'store' | 'isHere' | 'leadership'>;

/**
 * What a replica must have applied. A replica that moved to this node after a response from the leader can be behind
 * that response.
 */
export interface Applied {
  readonly index?: number;
  readonly revision?: number;
  /** The minimum routing table, as returned by `rankOf`. */
  readonly routingRank?: number;
}

/** A leader serves its own state until it has transferred leadership, even if its replica is about to move. */
const isServing = (group: Replica): boolean => group.isHere || group.leadership.isLeader;

/** Invariant: the state seen through a view never moves backwards. */
export class ReplicaView {
  readonly #group: Replica;
  readonly #generation: number;

  private constructor(group: Replica) {
    this.#group = group;
    this.#generation = group.store.generation;
  }

  /** Undefined if this node has no replica, or its replica has not reached `applied`. */
  static of(group: Replica, applied?: Applied): ReplicaView | undefined {
    if (!isServing(group)) return undefined;
    if (applied !== undefined && !hasApplied(group.store, applied)) return undefined;
    return new ReplicaView(group);
  }

  get isGone(): boolean {
    return this.#group.store.generation !== this.#generation || !isServing(this.#group);
  }

  /** Throws replicaGone. Do not keep the result across an `await`: access it again, or use `read`. */
  get store(): MvccStore {
    this.check();
    return this.#group.store;
  }

  /** Throws replicaGone. */
  check(): void {
    if (this.isGone) throw errors.replicaGone();
  }

  /**
   * Runs an asynchronous read. Rejects with replicaGone if the replica was removed before the read ended, whatever its
   * outcome.
   */
  async read<T>(read: (store: MvccStore) => T | Promise<T>): Promise<T> {
    try {
      return await read(this.store);
    } finally {
      this.check();
    }
  }
}

function hasApplied(store: MvccStore, { index, revision, routingRank }: Applied): boolean {
  if (index !== undefined && store.appliedIndex < index) return false;
  if (revision !== undefined && store.revision < revision) return false;
  return routingRank === undefined || rankOf(store.routing.table) >= routingRank;
}

/** Reads the local replica. Uses `remote` instead if there is no view, or if the replica is removed during the read. */
export async function localOrRemote<T>(
  view: ReplicaView | undefined,
  local: (store: MvccStore) => T | Promise<T>,
  remote: () => Promise<T>,
): Promise<T> {
  if (view === undefined) return remote();
  try {
    return await view.read(local);
  } catch (error) {
    if (!errors.replicaGone.is(error)) throw error;
    return remote();
  }
}

/**
 * Runs a read at the leader. Rejects with leaderChanged if the replica is absent or removed meanwhile, so the caller
 * tries the next leader. `view` lets several steps of one read use the same replica.
 */
export const atLeader = <T>(group: Replica, read: () => T | Promise<T>, view = ReplicaView.of(group)): Promise<T> =>
  localOrRemote(view, read, () => Promise.reject(errors.leaderChanged()));

/** Wraps a whole handler in `atLeader`. */
export const fromOneReplica =
  (group: Replica, handler: LeaderHandler): LeaderHandler =>
  (body) =>
    atLeader(group, () => handler(body));
