// Sets and removes placement rules, on the system group's leader. A rule is two entries: the placement table restricts
// a partition to the rule's regions, and then a routing change moves the prefix into that partition.

import type { PlacedPrefix, PlacementSetRequest } from '../../../proto/gen/hexkeep.js';
import type { PartitionRegions } from '../../../proto/gen/placement.js';
import type { RoutingEditedInit, RoutingTable, SlotMove } from '../../../proto/gen/routing.js';
import type { Caller } from '../../../proto/gen/users.js';
import { Code, errors } from '../../errors.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import type { PlacementView } from '../../mvcc/tables/registry.js';
import type { LogFields } from '../../runtime/ports.js';
import { checkKeysCanMove } from '../migration/move-obstacles.js';
import type { GroupCreator } from '../replicas/group-creator.js';
import { RoutingView } from '../routing/routing-view.js';
import { checkMoveFits, type MoveSpaceOptions } from '../space/move-space.js';
import { changedPrefixes, findPrefix } from './placed-prefixes.js';
import { type PlacementPlan, planPlacement, quoted, refuse } from './placement-plan.js';

export interface PlacementChangesOptions extends MoveSpaceOptions {
  readonly creator?: Pick<GroupCreator, 'has' | 'check' | 'create' | 'restrict'> | undefined;
}

/** What placement rules need from the driver of routing changes. */
export interface RoutingSteps {
  /** Runs `work` when no other routing change is being started. */
  exclusively(work: () => Promise<void>): Promise<void>;
  /** Hands revision assignment to the sequencer, if that has not happened yet. Resolves to the table after it. */
  settle(): Promise<RoutingTable>;
  /** Logs `pending` as the successor of `before`, and starts moving its keys. `what` describes it in the log. */
  start(
    before: RoutingTable,
    pending: RoutingTable,
    caller: Caller | undefined,
    what: LogFields,
  ): Promise<RoutingEditedInit>;
}

/** Throws RpcError if a split or merge involves the partition of a placement rule. */
export function checkSlotMove({ from, to }: SlotMove, { regions }: Pick<PlacementView, 'regions'>): void {
  const partition = [from, to].find((one) => regions.has(one));
  if (partition !== undefined)
    refuse(Code.failedPrecondition, `partition ${partition} belongs to placement rules and cannot be split or merged`);
}

/** Lasts for one term. `set` and `remove` must run exclusively. */
export class PlacementChanges {
  readonly #options: PlacementChangesOptions;
  readonly #store: GroupHandle['store'];
  readonly #term: LeaderTerm;
  readonly #steps: RoutingSteps;

  constructor(options: PlacementChangesOptions, term: LeaderTerm, steps: RoutingSteps) {
    this.#options = options;
    this.#store = options.system.store;
    this.#term = term;
    this.#steps = steps;
  }

  /** Idempotent. Resolves when the keys have begun to move. */
  async set(request: PlacementSetRequest, caller: Caller | undefined): Promise<RoutingEditedInit> {
    const { creator } = this.#options;
    const { table } = this.#store.routing;
    if (creator === undefined || table.leaseHomes === 0)
      refuse(Code.failedPrecondition, 'placement rules need a cluster that was created with --partitions auto');
    const before = table.pending ? table.nextPlaced : table.placed;
    const { restriction, isNew, placed } = this.#plan(request, before);
    const movesKeys = placed.length > before.length;
    if (!isNew && !movesKeys) return { table };
    this.#checkIdle(restriction.partition);
    creator.check(restriction.partition, restriction);
    const settled = await this.#steps.settle();
    try {
      if (isNew) await creator.restrict(restriction, this.#term, caller);
      return movesKeys ? await this.#move(settled, placed, caller) : { table: settled };
    } finally {
      this.wake();
    }
  }

  remove(prefix: Uint8Array, caller: Caller | undefined): Promise<RoutingEditedInit> {
    const { table } = this.#store.routing;
    const rule = findPrefix([...table.placed, ...table.nextPlaced], prefix);
    if (rule === undefined) refuse(Code.notFound, `there is no placement rule for ${quoted(prefix)}`);
    if (table.pending && findPrefix(table.nextPlaced, prefix) === undefined) return Promise.resolve({ table });
    this.#checkIdle(rule.partition);
    return this.#move(
      table,
      table.placed.filter((one) => one !== rule),
      caller,
    );
  }

  /** Gives a standby's partitions their groups and regions, before it routes keys to them. */
  async prepare(partitions: readonly PartitionRegions[]): Promise<void> {
    if (!this.#store.standby.isReadOnly) throw errors.stalePlan();
    const { creator } = this.#options;
    for (const one of partitions) {
      if (one.regions.length > 0 || creator?.has(one.partition)) await creator?.restrict(one, this.#term);
      else await creator?.create(one.partition, this.#term);
    }
  }

  #plan(request: PlacementSetRequest, placed: readonly PlacedPrefix[]): PlacementPlan {
    const { groups, creator } = this.#options;
    const { routing, memberTable: members, placement } = this.#store;
    const { owners } = new RoutingView(groups.length, routing.table);
    const empty = groups.map(({ id }) => id).filter((id) => !owners.includes(id));
    // A new group starts in the regions, whereas the replicas of an existing one must move there first.
    const free = [...empty.filter((id) => creator?.has(id) === false), ...empty];
    return planPlacement(request, { placed, members, placement, free });
  }

  #checkIdle(partition: number): void {
    const { routing } = this.#store;
    if (routing.table.moving) throw errors.keysMoving();
    if (routing.table.pending) throw errors.leaderChanged();
    const { slotOwners } = new RoutingView(this.#options.groups.length, routing.table).slots;
    checkKeysCanMove(this.#options, [...slotOwners, partition]);
  }

  async #move(table: RoutingTable, nextPlaced: PlacedPrefix[], caller: Caller | undefined): Promise<RoutingEditedInit> {
    const { version, rules: next, slots: nextSlots } = table;
    const pending = { ...table, version: version + 1, pending: true, moving: true, next, nextSlots, nextPlaced };
    const prefixes = changedPrefixes(table.placed, nextPlaced).map(({ prefix }) => Buffer.from(prefix).toString());
    await checkMoveFits(this.#options, pending);
    return this.#steps.start(table, pending, caller, { prefixes });
  }

  /**
   * Lifts the restriction of partitions that no rule uses, because its last rule was removed or never began. Call when
   * the term begins and after each change of the routing table.
   */
  wake(): void {
    // A standby restricts a partition before it has the rule, and lifts restrictions itself.
    if (this.#unused.length === 0 || this.#store.standby.isReadOnly) return;
    const release = async (): Promise<void> => {
      for (const partition of this.#unused)
        await this.#options.creator?.restrict({ partition, regions: [], leaderRegion: '' }, this.#term);
    };
    // After a failure, the next routing change or the next leader retries.
    this.#steps.exclusively(release).catch(() => {});
  }

  get #unused(): number[] {
    const { placed, nextPlaced } = this.#store.routing.table;
    const used = new Set([...placed, ...nextPlaced].map(({ partition }) => partition));
    return [...this.#store.placement.regions.keys()].filter((partition) => !used.has(partition));
  }
}
