// Keeps a cell in its group while it has sends or timers: see idle.ts.
//
// The transaction that stores one also adds the cell. The server refuses that if a placement rule keeps the cell apart from its group.
// Such a cell is first made permanent, like one that a user has added, and its transactions then need not add it.

import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { errors } from '../../../../errors.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { keepInGroup, wakeOp } from '../idle.js';

export class Waking {
  readonly #access: GroupAccess;
  /** The cells that need a request of their own. */
  readonly #apart = new Set<string>();

  constructor(access: GroupAccess) {
    this.#access = access;
  }

  /** Resolves to the operations for a transaction that stores sends or timers of `cells`. It usually sends no request. */
  async prepare(cells: ReadonlySet<string>, options: CallOptions): Promise<RequestOpInit[]> {
    const apart = [...cells].filter((cell) => this.#apart.has(cell));
    const others = [...cells].filter((cell) => !this.#apart.has(cell));
    // A user or a restore may have removed the cell since the last time.
    await Promise.all(apart.map((cell) => keepInGroup(this.#access, cell, options)));
    return others.map((cell) => wakeOp(this.#access.layout, cell));
  }

  /** Returns whether `error` may be the refusal of the operations for `cells`. Their next transaction then goes without them. */
  recoversFrom(error: unknown, cells: Iterable<string>): boolean {
    if (!errors.placedKeyAcrossPartitions.is(error)) return false;
    for (const cell of cells) this.#apart.add(cell);
    return true;
  }
}
