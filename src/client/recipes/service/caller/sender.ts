// Stores the sends of a process, outside any method. Each request also adds the sends' cells to the group: see idle.ts.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { RequestOpInit, ResponseOp } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { waitForShared } from '../../../base/cancellation.js';
import { withChosenId } from '../../../base/chosen-ids.js';
import type { CallMetadata } from '../../../base/environment.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { uniqueId } from '../../../base/random.js';
import { sharingTimeout } from '../../../base/serial.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitOnce } from '../../shared/commits.js';
import { CellBatcher } from '../stored/lane-batcher.js';
import { hashOfInput, isOfOtherInput } from '../stored/input-hash.js';
import { type CellKeys, isFailure, withFields } from '../stored/results.js';
import type { ServiceCallOptions } from './request.js';
import { encodeNewSend } from '../stored/sends.js';
import type { Waking } from '../sends/waking.js';

/** Sends do not expire, so a cell without an owner would otherwise collect them until the store is full. */
const WAITING_SENDS_MAX = 10_000;
/** Counting costs the server as much as there are sends, so only one of so many counts those of its cell. */
const SENDS_PER_COUNT = 32;
const RECOUNT_MS = 1_000;

interface Item {
  readonly keys: CellKeys;
  readonly method: string;
  readonly value: Uint8Array;
  readonly id: string | undefined;
  /** Set with `id`. */
  readonly inputHash: string | undefined;
  /** That of the stored error of an earlier call with the ID, which does not stop the send. It is 0 without one. */
  readonly errorRevision: number;
}

/** The item was not stored, because its ID has a send, or another result than it has expected. */
interface Mismatch {
  readonly result: KeyValue | undefined;
  /** It waits, or is a dead letter. */
  readonly send: KeyValue | undefined;
}

function storeOp({ keys, method, value, id, errorRevision }: Item, storedId: string): RequestOpInit {
  const name = `${method}/${storedId}`;
  const put = op.put(keys.sends + name, value);
  if (id === undefined) return put;
  const compare = [when.modRevision(keys.results + name, '=', errorRevision), when.missing(keys.sends + name)];
  return { requestTxn: { compare, success: [put], failure: [op.get(keys.results + name), op.get(keys.sends + name)] } };
}

const countOp = ({ sends }: CellKeys): RequestOpInit => op.prefix(sends, { countOnly: true });

export class Sender {
  readonly #access: GroupAccess;
  readonly #waking: Waking;
  readonly #batcher: CellBatcher<Item, Mismatch | undefined>;
  /** The cells that had too many sends when they were last counted, and the latest count. */
  readonly #full = new Map<string, { readonly atMs: number; readonly isFull: Promise<boolean> }>();
  #nextOrder = 0;

  constructor(access: GroupAccess, waking: Waking) {
    this.#access = access;
    this.#waking = waking;
    const store = (items: readonly Item[], options: CallOptions) => this.#store(items, options);
    this.#batcher = new CellBatcher(access, store, NESTED_PER_TXN_MAX);
  }

  /** Resolves when the send is stored, or when an earlier one with its ID and input exists or has succeeded. */
  send(
    keys: CellKeys,
    method: string,
    input: unknown,
    { id, ...options }: ServiceCallOptions,
    trace: CallMetadata,
  ): Promise<void> {
    const json = encodeNewSend({
      input,
      order: this.#nextOrder++,
      keepsResult: id === undefined ? id : true,
      ...trace,
    });
    const inputHash = id === undefined ? undefined : hashOfInput(json);
    const value = inputHash === undefined ? json : withFields(json, { inputHash });
    return withChosenId(id, this.#deliver({ keys, method, value, id, inputHash, errorRevision: 0 }, options));
  }

  async #deliver(item: Item, options: CallOptions): Promise<void> {
    const { environment } = this.#access.connection;
    const { cell } = item.keys;
    const remaining = sharingTimeout(environment, options);
    const counting = this.#isFull(item.keys);
    if (counting !== undefined && (await waitForShared(environment, counting, options, 'the store did not respond')))
      throw serviceErrors.tooManySends(cell, WAITING_SENDS_MAX);
    const store = (one: Item): Promise<Mismatch | undefined> =>
      this.#batcher.add(cell, one, remaining()).catch((error: unknown) => {
        if (!this.#waking.recoversFrom(error, [{ layout: this.#access.layout, cell }])) throw error;
        return this.#batcher.add(cell, one, remaining());
      });
    let mismatch = await store(item);
    while (mismatch !== undefined) {
      const { result, send } = mismatch;
      const reused = (): Error => serviceErrors.idReused(`${item.method}/${item.id}`, cell);
      if (result !== undefined && !isFailure(result.value)) {
        if (isOfOtherInput(result.value, item.inputHash)) throw reused();
        return;
      }
      if (send !== undefined) {
        if (hashOfInput(send.value) !== item.inputHash) throw reused();
        return;
      }
      mismatch = await store({ ...item, errorRevision: result?.modRevision ?? 0 });
    }
  }

  /** Undefined if the cell is not known to be full. */
  #isFull(keys: CellKeys): Promise<boolean> | undefined {
    const latest = this.#full.get(keys.cell);
    if (latest === undefined) return undefined;
    const { connection, kv } = this.#access;
    const atMs = connection.environment.nowMs();
    if (atMs - latest.atMs < RECOUNT_MS) return latest.isFull;
    const isFull = kv
      .txn()
      .do(countOp(keys))
      .commit()
      .then(({ responses }) => this.#counted(keys, responses[0]));
    this.#full.set(keys.cell, { atMs, isFull });
    return isFull;
  }

  /** Returns whether the cell is full. */
  #counted({ cell }: CellKeys, response: ResponseOp | undefined): boolean {
    const isFull = (response?.responseRange?.count ?? 0) >= WAITING_SENDS_MAX;
    const atMs = this.#access.connection.environment.nowMs();
    if (isFull) this.#full.set(cell, { atMs, isFull: Promise.resolve(true) });
    else this.#full.delete(cell);
    return isFull;
  }

  async #store(items: readonly Item[], options: CallOptions): Promise<(Mismatch | undefined)[]> {
    const { connection, layout } = this.#access;
    const { environment } = connection;
    const success = items.map((item) => storeOp(item, item.id ?? uniqueId(environment)));
    const remaining = sharingTimeout(environment, options);
    const targets = Array.from(new Set(items.map(({ keys }) => keys.cell)), (cell) => ({ layout, cell }));
    success.push(...(await this.#waking.prepare(targets, remaining())));
    const counted = items[Math.floor(environment.random() * Math.max(items.length, SENDS_PER_COUNT))];
    if (counted !== undefined) success.push(countOp(counted.keys));
    const { responses } = await commitOnce(connection, { success }, remaining());
    if (counted !== undefined) this.#counted(counted.keys, responses.at(-1));
    return items.map((_, i) => {
      const nested = responses[i]?.responseTxn;
      if (nested?.succeeded !== false) return undefined;
      const [result, send] = nested.responses.map(({ responseRange }) => responseRange?.kvs[0]);
      return { result, send };
    });
  }
}
