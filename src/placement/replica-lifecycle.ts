// Which partitions this node holds a copy of, and whether its services read that copy (rules M6 and M10 of
// docs/design/rules.md). The tables say who should hold one; the partition's leader puts that into effect.

import type { RoutingTable } from '../../proto/gen/routing.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/types.js';
import type { MemberTableView } from '../mvcc/member-table.js';
import type { PlacementView } from '../mvcc/registry.js';
import { firstTable } from '../mvcc/routing-record.js';
import { membersOf } from '../raft/conf-change.js';
import { NO_NODE, type NodeId } from '../raft/types.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import { CREATION_TERM, type PartitionGroups } from './partition-groups.js';
import { askStanding, confOf } from './standings.js';

/** A partition that may be held here or not. */
export interface MovableGroup extends GroupHandle {
  setElsewhere(members: readonly NodeId[] | undefined): void;
  /** See Group. */
  found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void>;
  connected(): void;
  /** Resolves when the replica here has everything that was acknowledged before the call. */
  catchUp(): Promise<void>;
  setDormant(dormant: boolean): Promise<void>;
  discard(): Promise<void>;
}

export interface ReplicaLifecycleOptions {
  /** Of the partitions. */
  readonly groups: readonly MovableGroup[];
  readonly system: GroupHandle;
  readonly existing: Pick<PartitionGroups, 'has'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly fail: (error: unknown) => void;
}

interface Seen {
  /** Being created, catching up, or going. */
  busy: boolean;
  /** M15: the replica is dormant, since the partition has no group or the replica does not belong to it yet. */
  isAbsent: boolean;
  /** The replica holds nothing from before the creation of the group. */
  isOfCreation: boolean;
  /** Since when the copy here is not wanted any more; undefined: it is. */
  unwantedMs: number | undefined;
}

/** Whether a member is to hold a copy of a partition. */
export function isPlacedIn(
  partition: number,
  id: NodeId,
  { members }: Pick<MemberTableView, 'members'>,
  { voters }: Pick<PlacementView, 'voters'>,
): boolean {
  // A learner that was added as one holds everything, as etcd's do.
  return members.get(id)?.isLearner === true || (voters.get(partition)?.includes(id) ?? true);
}

export class ReplicaLifecycle {
  readonly #options: ReplicaLifecycleOptions;
  readonly #seen = new Map<number, Seen>();
  #closed = false;

  constructor(options: ReplicaLifecycleOptions) {
    this.#options = options;
    for (const group of options.groups) {
      const seen = { busy: false, isAbsent: false, isOfCreation: false, unwantedMs: undefined };
      this.#seen.set(group.id, seen);
      // Before the first message or tick.
      if (!options.existing.has(group.id)) void this.#withdraw(group, seen);
      else this.#followCreation(group, seen);
    }
  }

  close(): void {
    this.#closed = true;
  }

  /** To be called again and again. */
  look(): void {
    for (const group of this.#options.groups) this.#lookAt(group, this.#seen.get(group.id) as Seen);
  }

  #lookAt(group: MovableGroup, seen: Seen): void {
    this.#followCreation(group, seen);
    if (seen.isAbsent) return;
    const { system, self } = this.#options;
    const { memberTable, placement } = system.store;
    const wanted = isPlacedIn(group.id, self, memberTable, placement);
    if (wanted) seen.unwantedMs = undefined;
    if (wanted && membersOf(group.store.confState).has(self)) {
      // The other founders of a new group may have been too late for the first pre-vote.
      if (seen.isOfCreation && group.leadership.leader === NO_NODE) group.connected();
      if (!group.isHere && !seen.busy) this.#while(seen, () => this.#arrive(group));
      return;
    }
    const holders = placement.voters.get(group.id) ?? [...memberTable.members.keys()];
    group.setElsewhere(holders.filter((id) => id !== self));
    if (!wanted) this.#leave(group, seen);
  }

  /** M15: a replica takes part only once this member has applied the creation of its group. */
  #followCreation(group: MovableGroup, seen: Seen): void {
    const { system, existing } = this.#options;
    if (seen.busy || !existing.has(group.id)) return;
    const founders = system.store.placement.founders.get(group.id);
    if (founders !== undefined && !seen.isOfCreation) {
      seen.isOfCreation = true;
      // A founder has this term on disk from the moment it has founded the group, so it never does that twice (M14).
      if (group.status().term < CREATION_TERM) return this.#while(seen, () => this.#create(group, seen, founders));
    }
    if (seen.isAbsent) this.#admit(group, seen);
  }

  async #create(group: MovableGroup, seen: Seen, founders: readonly NodeId[]): Promise<void> {
    await this.#withdraw(group, seen);
    // The idle group that an earlier release kept for this partition. It never held a key.
    if (group.store.confState.voters.length > 0 || group.status().lastIndex > 0) await group.discard();
    if (founders.includes(this.#options.self)) await group.found(CREATION_TERM, founders, firstTable([], true));
    this.#admit(group, seen);
  }

  #withdraw(group: MovableGroup, seen: Seen): Promise<void> {
    seen.isAbsent = true;
    group.setElsewhere([]);
    return group.setDormant(true);
  }

  #admit(group: MovableGroup, seen: Seen): void {
    seen.isAbsent = false;
    void group.setDormant(false);
  }

  #while(seen: Seen, work: () => Promise<void>): void {
    seen.busy = true;
    work()
      .catch((error) => {
        if (!this.#closed) this.#options.fail(error);
      })
      .finally(() => {
        seen.busy = false;
      });
  }

  /** Services read the copy only when it is not behind what they have told clients already. */
  async #arrive(group: MovableGroup): Promise<void> {
    const caughtUp = await group.catchUp().then(
      () => true,
      () => false,
    );
    const { system, self } = this.#options;
    const stays = isPlacedIn(group.id, self, system.store.memberTable, system.store.placement);
    if (caughtUp && stays && !this.#closed) group.setElsewhere(undefined);
  }

  #leave(group: MovableGroup, seen: Seen): void {
    const now = this.#options.runtime.clock.monotonicMs();
    seen.unwantedMs ??= now;
    if (seen.busy || group.leadership.isLeader || group.store.confState.voters.length === 0) return;
    if (now - seen.unwantedMs < limits.replicaKeepMs) return;
    // Not again at once, if the group still counts on it.
    seen.unwantedMs = now;
    this.#while(seen, () => this.#discard(group));
  }

  /**
   * M10: silent first, then asked, then gone. What the replica acknowledged before can not be taken for what it has when
   * the group counts on it anew: that is after the answer, and old messages have long arrived.
   */
  async #discard(group: MovableGroup): Promise<void> {
    const { timers, logger } = this.#options.runtime;
    if (await this.#counts(group)) return;
    // It may have been elected meanwhile, by those that did not know: a leader that fell silent would hand over to nobody.
    if (group.status().role === 'leader') return;
    await group.setDormant(true);
    await sleep(timers, limits.replicaDormantMs);
    if (!(await this.#counts(group)) && !group.isHere && !this.#closed) {
      await group.discard();
      logger.info({ group: group.id }, 'removed a copy that is held elsewhere now');
    }
    await group.setDormant(false);
  }

  /** Whether the group counts on the replica here. Taken for granted where nobody can tell. */
  async #counts(group: MovableGroup): Promise<boolean> {
    const standing = await askStanding(group, limits.standingAskMs).catch(() => undefined);
    return standing === undefined || membersOf(confOf(standing)).has(this.#options.self);
  }
}
