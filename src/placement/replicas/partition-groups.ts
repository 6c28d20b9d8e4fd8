// Which partitions have a Raft group. With a fixed number of partitions, all do. With `--partitions auto`, only the first one has a
// group from the start; every other group is created when its partition first gets keys (rules M13 to M15 of docs/design/rules.md).

import type { RoutingTable } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { RoutingView } from '../routing/routing-view.js';

/**
 * The Raft term at which a created group begins. Releases before 0.1.0 kept an idle group for every partition, whose
 * terms stay far below this value. A replica's term therefore shows whether it belongs to the created group.
 * [compat:data]
 */
export const CREATION_TERM = 1_000_000;

/** Reports which partitions have a group, according to this member's applied state of the system group. */
export class PartitionGroups {
  readonly #system: Pick<GroupHandle, 'store'>;
  readonly #partitions: number;
  readonly #grows: boolean;
  #holders: { readonly table: RoutingTable; readonly partitions: readonly number[] } | undefined;

  constructor(system: Pick<GroupHandle, 'store'>, partitions: number, grows: boolean) {
    this.#system = system;
    this.#partitions = partitions;
    this.#grows = grows;
  }

  has(partition: number): boolean {
    if (!this.#grows || partition === FIRST_PARTITION) return true;
    // Releases before 0.1.0 did not record group creation, so a group also exists if its partition has keys or old
    // revisions of moved keys. [compat:data]
    return this.#system.store.placement.founders.has(partition) || this.#holdersEver().includes(partition);
  }

  /** Filters `groups` to those that exist. */
  among<T extends { readonly id: number }>(groups: readonly T[]): T[] {
    return groups.filter(({ id }) => this.has(id));
  }

  #holdersEver(): readonly number[] {
    const { table } = this.#system.store.routing;
    if (!table.hasMoved) return [];
    if (this.#holders?.table !== table) {
      this.#holders = { table, partitions: new RoutingView(this.#partitions, table).holdersSince(0) };
    }
    return this.#holders.partitions;
  }
}
