// Stores the sends of a process, outside any method.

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
import { commitOnce } from '../../shared/commits.js';
import { utf8 } from '../../shared/reader.js';
import type { Addressed } from '../deploy/routes.js';
import { areOfOneInput, hashOfInput, isOfOtherInput } from '../stored/input-hash.js';
import type { CellKeys } from '../stored/keys.js';
import { LaneBatcher } from '../stored/lane-batcher.js';
import { isFailure, withFields } from '../stored/results.js';
import { encodeNewSend } from '../stored/sends.js';
import { stampOf } from '../stored/stamps.js';
import type { Calling } from './caller.js';
import type { ServiceCallOptions } from './request.js';

/** Sends do not expire, so a cell without an owner would otherwise collect them until the store is full. */
const WAITING_SENDS_MAX = 10_000;
/** Counting costs the server as much as there are sends, so only one of so many counts those of its cell. */
const SENDS_PER_COUNT = 128;
const RECOUNT_MS = 1_000;
/** A send with an older revision in its stamp would pass the backlog that other processes have stored since. */
const REVISION_AGE_MS_MAX = 1_000;

interface Item {
  readonly keys: CellKeys;
  readonly method: string;
  readonly value: Uint8Array;
  /** Set if the program has chosen an ID. */
  readonly chosen: { readonly id: string; readonly inputHash: string } | undefined;
  /** That of the stored error of an earlier call with the ID, which does not stop the send. It is 0 without one. */
  readonly errorRevision: number;
}

/** The item was not stored, because its ID has a send, or another result than it has expected. */
interface Mismatch {
  readonly result: KeyValue | undefined;
  /** That of a send that waits, or is a dead letter. */
  readonly marker: KeyValue | undefined;
}

function storeOp({ keys, method, value, chosen, errorRevision }: Item, stamp: string): RequestOpInit {
  const key = `${keys.sends}${stamp}/${method}`;
  if (chosen === undefined) return { requestPut: { key: Buffer.from(key), value } };
  const [result, marker] = [keys.result(method, chosen.id), `${keys.ids}${method}/${chosen.id}`];
  return {
    requestTxn: {
      compare: [when.modRevision(result, '=', errorRevision), when.missing(marker)],
      success: [op.put(`${key}/${chosen.id}`, value), op.put(marker, chosen.inputHash)],
      failure: [op.get(result), op.get(marker)],
    },
  };
}

const countOps = (keys: CellKeys): RequestOpInit[] =>
  [keys.sends, keys.retries, `${keys.dead}sends/`].map((prefix) => op.prefix(prefix, { countOnly: true }));

export class Sender {
  readonly #calling: Calling;
  readonly #batcher: LaneBatcher<Item, Mismatch | undefined>;
  /** The cells that had too many sends when they were last counted, and the latest count. */
  readonly #full = new Map<string, { readonly atMs: number; readonly isFull: Promise<boolean> }>();
  /** The two parts of a stamp. Neither falls, not even after a restore. */
  #revision = 0;
  #sequence = 0;
  /** When the store has last told this process its revision. */
  #revisionMs = Number.NEGATIVE_INFINITY;

  constructor(calling: Calling) {
    this.#calling = calling;
    const store = (items: readonly Item[], options: CallOptions) => this.#store(items, options);
    this.#batcher = new LaneBatcher(calling, store, NESTED_PER_TXN_MAX, calling);
  }

  /** Resolves when the send is stored, or when an earlier one with its ID and input exists or has succeeded. */
  send(
    keys: CellKeys,
    { method, aliases, input }: Addressed,
    { id, ...options }: ServiceCallOptions,
    trace: CallMetadata,
  ): Promise<void> {
    const json = encodeNewSend({ input, aliases, ...trace });
    const chosen = id === undefined ? undefined : { id, inputHash: hashOfInput(json) };
    const value = chosen === undefined ? json : withFields(json, { inputHash: chosen.inputHash });
    return withChosenId(id, this.#deliver({ keys, method, value, chosen, errorRevision: 0 }, options));
  }

  async #deliver(item: Item, options: CallOptions): Promise<void> {
    const { connection, upgrade } = this.#calling;
    const { environment } = connection;
    const { keys, method, chosen } = item;
    const remaining = sharingTimeout(environment, options);
    const passing = upgrade.pass(options);
    if (passing !== undefined) {
      await passing;
      this.#learn(upgrade.revision);
    }
    const counting = this.#isFull(keys);
    if (counting !== undefined && (await waitForShared(environment, counting, options, 'the store did not respond')))
      throw serviceErrors.tooManySends(keys.cell, WAITING_SENDS_MAX);
    let mismatch = await this.#batcher.add(keys.lane, item, remaining());
    while (mismatch !== undefined) {
      const { result, marker } = mismatch;
      const reused = (): Error => serviceErrors.idReused(`${method}/${chosen?.id}`, keys.cell);
      if (result !== undefined && !isFailure(result.value)) {
        if (isOfOtherInput(result.value, chosen?.inputHash)) throw reused();
        return;
      }
      if (marker !== undefined) {
        if (!areOfOneInput(utf8(marker.value), chosen?.inputHash)) throw reused();
        return;
      }
      mismatch = await this.#batcher.add(keys.lane, { ...item, errorRevision: result?.modRevision ?? 0 }, remaining());
    }
  }

  /** Undefined if the cell is not known to be full. */
  #isFull(keys: CellKeys): Promise<boolean> | undefined {
    const latest = this.#full.get(keys.cell);
    if (latest === undefined) return undefined;
    const { connection, kv } = this.#calling;
    const atMs = connection.environment.nowMs();
    if (atMs - latest.atMs < RECOUNT_MS) return latest.isFull;
    const isFull = kv
      .txn()
      .do(...countOps(keys))
      .commit()
      .then(({ responses }) => this.#counted(keys, responses));
    this.#full.set(keys.cell, { atMs, isFull });
    return isFull;
  }

  /** Returns whether the cell is full. */
  #counted({ cell }: CellKeys, counts: readonly ResponseOp[]): boolean {
    const isFull = counts.reduce((sum, { responseRange }) => sum + (responseRange?.count ?? 0), 0) >= WAITING_SENDS_MAX;
    const atMs = this.#calling.connection.environment.nowMs();
    if (isFull) this.#full.set(cell, { atMs, isFull: Promise.resolve(true) });
    else this.#full.delete(cell);
    return isFull;
  }

  #learn(revision = 0): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#revisionMs = this.#calling.connection.environment.nowMs();
  }

  async #store(items: readonly Item[], options: CallOptions): Promise<(Mismatch | undefined)[]> {
    const { connection, kv } = this.#calling;
    const { environment } = connection;
    const remaining = sharingTimeout(environment, options);
    if (environment.nowMs() - this.#revisionMs > REVISION_AGE_MS_MAX) {
      const read = kv.txn().do(op.get((items[0] as Item).keys.lane.owner, { keysOnly: true }));
      this.#learn((await read.commit(options)).header?.revision);
    }
    const counted = items[Math.floor(environment.random() * Math.max(items.length, SENDS_PER_COUNT))];
    // After the puts, the counts would make the server sort those.
    const success = counted === undefined ? [] : countOps(counted.keys);
    const counts = success.length;
    for (const item of items)
      success.push(storeOp(item, stampOf(this.#revision, this.#sequence++, uniqueId(environment))));
    const { responses, header } = await commitOnce(connection, { success }, { ...remaining(), isRaw: true });
    this.#learn(header?.revision);
    if (counted !== undefined) this.#counted(counted.keys, responses.slice(0, counts));
    return items.map((_, i) => {
      const nested = responses[counts + i]?.responseTxn;
      if (nested?.succeeded !== false) return undefined;
      const [result, marker] = nested.responses.map(({ responseRange }) => responseRange?.kvs[0]);
      return { result, marker };
    });
  }
}
