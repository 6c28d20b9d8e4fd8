// Keeps a cell in its group while it has sends or timers: see idle.ts.
//
// The transaction that stores one also adds the cell. The server refuses that if a placement rule keeps the cell apart from its group.
// Such a cell is first made permanent, like one that a user has added, and its transactions then need not add it.

import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { errors } from '../../../../errors.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { Layout } from '../../ownership/layout.js';
import { keepInGroup, wakeOp } from '../idle.js';

/** Beyond this many cells that are apart, the least recently used one is forgotten. Its next transaction is refused once more. */
export const APART_CELLS_MAX = 100_000;

/** A cell of any group in the same namespace. */
export interface Target {
  readonly layout: Layout;
  readonly cell: string;
}

/** Identifies a target. */
export const resourceOf = ({ layout, cell }: Target): string => layout.resource(cell);

export class Waking {
  readonly #access: GroupAccess;
  /** The `resourceOf` each cell that needs a request of its own. The least recently used one comes first. */
  readonly #apart = new Set<string>();

  constructor(access: GroupAccess) {
    this.#access = access;
  }

  /** Resolves to the operations for a transaction that stores sends or timers of distinct `targets`. It usually sends no request. */
  async prepare(targets: readonly Target[], options: CallOptions): Promise<RequestOpInit[]> {
    const apart = targets.filter((target) => this.#apart.has(resourceOf(target)));
    const others = targets.filter((target) => !this.#apart.has(resourceOf(target)));
    this.#remember(apart);
    // A user or a restore may have removed the cell since the last time.
    await Promise.all(apart.map(({ layout, cell }) => keepInGroup({ ...this.#access, layout }, cell, options)));
    return others.map(({ layout, cell }) => wakeOp(layout, cell));
  }

  /** Returns whether `error` may be the refusal of the operations for `targets`. Their next transaction then goes without them. */
  recoversFrom(error: unknown, targets: readonly Target[]): boolean {
    if (!errors.placedKeyAcrossPartitions.is(error)) return false;
    this.#remember(targets);
    return true;
  }

  #remember(targets: readonly Target[]): void {
    for (const resource of targets.map(resourceOf)) {
      this.#apart.delete(resource);
      this.#apart.add(resource);
    }
    for (const resource of this.#apart) {
      if (this.#apart.size <= APART_CELLS_MAX) return;
      this.#apart.delete(resource);
    }
  }
}
