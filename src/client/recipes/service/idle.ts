// How a cell joins its group with a call, and leaves it again when it is idle. Its state stays in the store.
//
// Invariant: a waiting call is not stranded. The owner removes a cell only while no call waits, and a caller looks for the cell
// only after its call waits. So the removal either fails, or comes before the look.
//
// Invariant: a cell with a send or a timer is in its group. Nobody waits for those, so the transaction that stores one also adds
// the cell, and the owner removes a cell only while it has none.

import { KVService, type RequestOpInit, SpaceReserve, type TxnRequestInit } from '../../../../proto/gen/rpc.js';
import { prefixEnd } from '../../base/bytes.js';
import { whenAborted } from '../../base/cancellation.js';
import type { ClientTimer } from '../../base/environment.js';
import { isTransient } from '../../base/timing.js';
import type { CallOptions } from '../../connection/options.js';
import { op, Txn, when } from '../../kv/txn.js';
import type { GroupAccess } from '../ownership/context.js';
import type { Layout } from '../ownership/layout.js';
import type { OwnedResource } from '../ownership/owned.js';
import type { CellKeys } from './protocol.js';

/** A cell leaves after this long without a call. */
export const CELL_IDLE_MS = 120_000;

/** The resource of a cell that a call has added. `group.add` and plain clients write another value, so their cells stay. */
const ADDED_BY_CALL = JSON.stringify({ weight: 1, zone: '', addedByCall: true });
const PERMANENT = JSON.stringify({ weight: 1, zone: '' });

function addition(layout: Layout, cell: string): TxnRequestInit {
  const key = layout.resource(cell);
  return { compare: [when.missing(key)], success: [op.put(key, ADDED_BY_CALL)] };
}

/** An operation that adds the cell to its group, unless it is there. A transaction may have only one for each cell. */
export const wakeOp = (layout: Layout, cell: string): RequestOpInit => ({ requestTxn: addition(layout, cell) });

/** Adds the cell to its group, unless it is there. */
export async function wakeCell(
  { connection, kv, layout }: GroupAccess,
  cell: string,
  options: CallOptions,
): Promise<void> {
  // A user may be allowed to call cells without being allowed to add any.
  if ((await kv.get(layout.resource(cell), options)) !== undefined) return;
  // A call that frees space must be able to reach its cell in a full store.
  const request = { ...addition(layout, cell), reserve: SpaceReserve.HALF_RESERVE };
  // It is safe to repeat, and so is retried like a read.
  await connection.unary(KVService.txn, request, 'read', options);
}

/** Adds the cell to its group so that it stays there, unless a user has done so. */
export async function keepInGroup({ kv, layout }: GroupAccess, cell: string, options: CallOptions): Promise<void> {
  const key = layout.resource(cell);
  const resource = await kv.getText(key, options);
  if (resource !== undefined && resource !== ADDED_BY_CALL) return;
  const success = [op.put(key, PERMANENT)];
  const replacement = op.txn({ compare: [when.value(key, '=', ADDED_BY_CALL)], success });
  await kv
    .txn()
    .if(when.missing(key))
    .do(...success)
    .else(replacement)
    .commit(options);
}

type Serving = GroupAccess & { readonly removesIdleCells: boolean };

/** Removes one cell from its group when it has been idle. */
export class IdleRemoval {
  readonly #serving: Serving;
  readonly #keys: CellKeys;
  readonly #resource: OwnedResource;
  #activeMs = 0;
  /** Undefined before the first activity, and from a removal that was not possible until the next one. */
  #timer: ClientTimer | undefined;
  #isStopped = false;

  constructor(serving: Serving, keys: CellKeys, resource: OwnedResource) {
    this.#serving = serving;
    this.#keys = keys;
    this.#resource = resource;
    this.#isStopped = !serving.removesIdleCells || resource.signal.aborted;
    whenAborted(resource.signal, () => this.stop());
    this.onActivity();
  }

  onActivity(): void {
    this.#activeMs = this.#serving.connection.environment.nowMs();
    if (this.#timer === undefined) this.#checkAfter(CELL_IDLE_MS);
  }

  /** The cell stays for the rest of this acquisition. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #checkAfter(delayMs: number): void {
    if (!this.#isStopped) this.#timer = this.#serving.connection.environment.after(delayMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const activeMs = this.#activeMs;
    const leftMs = activeMs + CELL_IDLE_MS - this.#serving.connection.environment.nowMs();
    if (leftMs > 0) return this.#checkAfter(leftMs);
    // A removed cell may be added again before its worker has been told to release it.
    const triesAgain = await this.#remove().catch(isTransient);
    if (triesAgain || this.#activeMs !== activeMs) this.#checkAfter(CELL_IDLE_MS);
    else this.#timer = undefined;
  }

  async #remove(): Promise<boolean> {
    const { kv, layout } = this.#serving;
    const { cell, calls, sends, timers } = this.#keys;
    const resourceKey = layout.resource(cell);
    const nothingWaits = [calls, sends, timers].map((prefix) => when.all(when.missing(prefix), prefixEnd(prefix)));
    const { succeeded } = await Txn.setReserve(kv.txn(), SpaceReserve.FULL_RESERVE)
      .if(this.#resource.guard(), when.value(resourceKey, '=', ADDED_BY_CALL), ...nothingWaits)
      .do(op.delete(resourceKey))
      .commit({ signal: this.#resource.signal });
    return succeeded;
  }
}
