// Moves old keys to their lanes. [compat:data]
//
// Invariant: each key is either old or new, because one transaction compares it, ends it and writes its new form. So any number of
// movers may run and crash at any time, and a request that is applied late changes nothing. They all move the keys in one order.

import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { Code, errors, isBeyondMemoryBudget, RpcError } from '../../../../errors.js';
import { keyOfName } from '../../../base/bytes.js';
import { wallMs } from '../../../base/environment.js';
import { uniqueId } from '../../../base/random.js';
import { isTransient, persistently } from '../../../base/timing.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitRepeatable } from '../../shared/commits.js';
import { utf8 } from '../../shared/reader.js';
import { convert, type Entry, entryOf, needsMove } from './conversion.js';
import type { OldKey, Send } from './old-keys.js';
import { areOfOneCommit, chunksOf, roundsOf } from './order.js';

/** Each key is a nested transaction, which may use what this leaves of the server's 128 operations. */
const KEYS_PER_TXN_MAX = 100;
const KEYS_PER_TXN_FIRST = 16;
/** A transaction takes no more keys beyond this size. It fits in the smallest reserve of a quota. */
const TXN_BYTES_MAX = 384 * 1024;
/** A key is named this often in a transaction, at most. */
const KEY_USES = 6;

const sizeOf = ({ kv }: Entry): number => KEY_USES * kv.key.length + kv.value.length;

type OnMoved = (keys: number, moved: readonly Entry[]) => Promise<void>;

export interface MoverOptions {
  /**
   * It is awaited after each transaction, with the number of keys that are newly done, and those of them that have needed a move.
   * It may throw to end the work.
   */
  readonly onMoved?: OnMoved;
  /** With false, the mover also deletes the tombstones that it finds. */
  readonly leavesTombstones?: boolean;
}

export class Mover {
  readonly #access: GroupAccess;
  readonly #signal: AbortSignal;
  readonly #onMoved: OnMoved;
  readonly #leavesTombstones: boolean;
  /** It follows the size of the values, which a listing does not tell. */
  #keysPerTxn = KEYS_PER_TXN_FIRST;
  /** The wake-ups of the previous transaction, by cell. */
  #earliest: ReadonlyMap<string, number> = new Map();

  constructor(
    access: GroupAccess,
    signal: AbortSignal,
    { onMoved = async () => {}, leavesTombstones = true }: MoverOptions = {},
  ) {
    this.#access = access;
    this.#signal = signal;
    this.#onMoved = onMoved;
    this.#leavesTombstones = leavesTombstones;
  }

  /** Repeats a request throughout an outage. */
  readonly send: Send = (request) => persistently(this.#access.connection.environment, this.#signal, request);

  /**
   * Moves the keys in `pages`, whose listing has begun after `revision`. It leaves the calls and sends that are newer, because
   * the listing may have missed older ones.
   */
  async move(pages: AsyncIterable<readonly OldKey[]>, revision: number): Promise<void> {
    const isToMove = ({ kind, modRevision }: OldKey): boolean =>
      kind === 'call' || kind === 'send' ? modRevision <= revision : kind !== 'owner';
    for await (const chunk of chunksOf(pages)) {
      for (const round of roundsOf(chunk.filter(isToMove))) await this.#moveRound(round);
    }
  }

  async #moveRound(round: readonly OldKey[]): Promise<void> {
    for (let start = 0, end = 0; start < round.length; start = end) {
      end = Math.min(start + this.#keysPerTxn, round.length);
      while (areOfOneCommit(round[end - 1] as OldKey, round[end])) end++;
      const found = await this.#read(round.slice(start, end));
      for (let entries = found; entries.length > 0;) {
        const portion = this.#portionOf(entries);
        const rest = entries.slice(portion.length);
        entries = (await this.#commit(portion)) ? rest : [...(await this.#read(portion)), ...rest];
        await this.#onMoved(0, []);
      }
      await this.#onMoved(end - start, found);
    }
  }

  /** Resolves to those of `keys` that still need a move, with the sends and timers of each commit in their order. */
  async #read(keys: readonly OldKey[]): Promise<Entry[]> {
    const entries: Entry[] = [];
    for (let at = 0; at < keys.length;) {
      const some = keys.slice(at, at + this.#keysPerTxn);
      const txn = this.#access.kv.txn().do(...some.map(({ key }) => op.get(keyOfName(key))));
      const response = await this.send((options) =>
        txn.commit(options).catch((error: unknown) => {
          if (!isBeyondMemoryBudget(error) || !this.#shrinksBelow(some.length)) throw error;
        }),
      );
      if (response === undefined) continue;
      for (const [i, old] of some.entries()) {
        const kv = response.responses[i]?.responseRange?.kvs[0];
        if (kv !== undefined) entries.push(entryOf(old, kv));
      }
      at += some.length;
    }
    const unmoved = entries.filter((entry) => needsMove(entry, this.#leavesTombstones));
    const commits = Map.groupBy(unmoved, ({ modRevision, cell }) => `${modRevision}/${cell}`);
    return [...commits.values()].flatMap((some) => some.sort((a, b) => (a.record.order ?? 0) - (b.record.order ?? 0)));
  }

  /** The first of `entries` that fit in a transaction. */
  #portionOf(entries: readonly Entry[]): Entry[] {
    let bytes = 0;
    const count = entries.findIndex((entry, i) => {
      bytes += sizeOf(entry);
      return i === this.#keysPerTxn || (i > 0 && bytes > TXN_BYTES_MAX);
    });
    if (count > 0) this.#keysPerTxn = count;
    return entries.slice(0, count < 0 ? undefined : count);
  }

  #shrinksBelow(keys: number): boolean {
    this.#keysPerTxn = Math.ceil(keys / 2);
    return keys > 1;
  }

  /** Resolves to false if the entries have to be read again. */
  async #commit(entries: readonly Entry[]): Promise<boolean> {
    const { connection, layout } = this.#access;
    const { environment } = connection;
    const leavesTombstones = this.#leavesTombstones;
    const converting = { layout, leavesTombstones, wallMs: wallMs(environment), uniqueId: uniqueId(environment) };
    const { ops, earliest } = convert(converting, entries, this.#earliest);
    const compare = entries.map(({ kv }) => when.modRevision(kv.key, '=', kv.modRevision));
    // The server counts the new keys against a quota without subtracting the old ones.
    const request = { compare, success: ops, reserve: SpaceReserve.HALF_RESERVE };
    try {
      const { succeeded } = await this.send(() => commitRepeatable(connection, request, this.#signal));
      this.#earliest = earliest;
      if (entries.length === this.#keysPerTxn) this.#keysPerTxn = Math.min(2 * entries.length, KEYS_PER_TXN_MAX);
      return succeeded;
    } catch (error) {
      if (this.#signal.aborted || isTransient(error) || !(error instanceof RpcError)) throw error;
      if (errors.leaseNotFound.is(error)) return false;
      const mayBeTooLarge = error.code === Code.resourceExhausted || error.code === Code.invalidArgument;
      if (mayBeTooLarge && this.#shrinksBelow(entries.length)) return false;
      if (errors.permissionDenied.is(error)) throw error;
      throw serviceErrors.keyNotMoved(utf8((entries[0] as Entry).kv.key), error);
    }
  }
}
