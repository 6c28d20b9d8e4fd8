// Runs on the system group's leader and creates the Raft group of a partition that is about to get its first keys.

import { type PartitionRegions, Placement } from '../../../proto/gen/placement.js';
import type { Caller } from '../../../proto/gen/users.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { checkPlanFits } from '../space/shortfalls.js';
import type { PartitionGroups } from './partition-groups.js';
import type { PlacementDriver } from './placement-driver.js';

export interface GroupCreatorOptions {
  readonly system: Pick<GroupHandle, 'store'>;
  readonly existing: Pick<PartitionGroups, 'has'>;
  readonly driver: Pick<PlacementDriver, 'foundersFor' | 'view'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'logger'>;
  readonly isConnected: (id: NodeId) => boolean;
  /** Triggers immediate reconciliation with the placement table on this member. */
  readonly kick: () => void;
}

export class GroupCreator {
  readonly #options: GroupCreatorOptions;

  constructor(options: GroupCreatorOptions) {
    this.#options = options;
  }

  has(partition: number): boolean {
    return this.#options.existing.has(partition);
  }

  foundersFor(partition: number): readonly NodeId[] {
    return this.#options.driver.foundersFor(partition);
  }

  /** Throws RpcError if the partition has no group and none can be created now, or if it does not fit into its new regions. */
  check(partition: number, restriction?: PartitionRegions): void {
    if (!this.has(partition)) this.#checkedFounders(partition, restriction);
    else if (restriction !== undefined) {
      const view = this.#options.driver.view();
      const regions = new Map([...(view.table.regions ?? []), [partition, restriction]]);
      checkPlanFits({ ...view, table: { ...view.table, regions } }, (missing) => missing.partition === partition);
    }
  }

  /** Resolves when the partition has a group, which may still have to elect its leader. Rejects with RpcError. */
  async create(partition: number, term: LeaderTerm): Promise<void> {
    if (this.has(partition)) return;
    const founders = this.#checkedFounders(partition);
    const entry = Placement.encode({ created: [{ partition, founders: [...founders] }] });
    await term.log(CommandKind.place, entry, limits.requestTimeoutMs);
    const { runtime, kick } = this.#options;
    runtime.logger.info({ partition, voters: founders.map((id) => id.toString(16)) }, 'created a Raft group');
    kick();
  }

  /**
   * Sets the regions of a partition. If it has no group yet, the same entry creates it there, so that it never has a
   * replica elsewhere (L1). Rejects with RpcError.
   */
  async restrict(restriction: PartitionRegions, term: LeaderTerm, caller?: Caller): Promise<void> {
    const { partition } = restriction;
    const created = this.has(partition) ? [] : [{ partition, founders: this.#checkedFounders(partition, restriction) }];
    const entry = withCaller(Placement.encode({ created, regions: [restriction] }), caller);
    // No timeout: the next change must not be planned while this entry may still be applied.
    await term.log(CommandKind.place, entry, Number.POSITIVE_INFINITY);
    const { runtime, kick } = this.#options;
    runtime.logger.info({ ...restriction }, 'changed the regions of a partition');
    kick();
  }

  #checkedFounders(partition: number, restriction?: PartitionRegions): readonly NodeId[] {
    const { self, isConnected } = this.#options;
    const founders = this.#options.driver.foundersFor(partition, restriction);
    const running = founders.filter((id) => id === self || isConnected(id));
    if (2 * running.length <= founders.length) throw errors.unhealthy();
    return founders;
  }
}
