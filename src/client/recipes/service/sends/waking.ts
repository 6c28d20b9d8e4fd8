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
  /** The cells that were made permanent, each with the binding in which that happened. A restore may undo it. */
  readonly #permanent = new Map<string, unknown>();

  constructor(access: GroupAccess) {
    this.#access = access;
  }

  #isPermanent(cell: string): boolean {
    return this.#permanent.has(cell) && this.#permanent.get(cell) === this.#access.connection.binding;
  }

  /** The operations for a transaction that stores sends or timers of `cells`. */
  opsFor(cells: ReadonlySet<string>): RequestOpInit[] {
    return [...cells].filter((cell) => !this.#isPermanent(cell)).map((cell) => wakeOp(this.#access.layout, cell));
  }

  /** Whether `error` may be the refusal of such an operation, which `makePermanent` avoids. */
  static mayHaveCaused(error: unknown): boolean {
    return errors.placedKeyAcrossPartitions.is(error);
  }

  async makePermanent(cell: string, options: CallOptions): Promise<void> {
    if (this.#isPermanent(cell)) return;
    const { binding } = this.#access.connection;
    await keepInGroup(this.#access, cell, options);
    this.#permanent.set(cell, binding);
  }
}
