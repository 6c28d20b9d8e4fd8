// What an operator does with the sends and timers of a cell: list them, and requeue or discard those that have failed.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { type RequestOpInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { afterEffect } from '../../../../errors.js';
import { check, checkOptions, nonEmptyText } from '../../../base/arguments.js';
import { wallMs } from '../../../base/environment.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { uniqueId } from '../../../base/random.js';
import { sharingTimeout } from '../../../base/serial.js';
import { type CallOptions, callOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import { type GroupAccess, resourceId } from '../../ownership/context.js';
import { commitOnce } from '../../shared/commits.js';
import { textAfter } from '../../shared/reader.js';
import { entriesUnder } from '../../shared/space.js';
import type { UpgradeGate } from '../migration/upgrade.js';
import { type CellKeys, keysOf, splitName } from '../stored/keys.js';
import { decodeSend, encodeSend, parseSendKey, type SendKind, type SendRecord } from '../stored/sends.js';

/** A request takes no more dead letters beyond this size. The default limit of a request is 1.5 MiB. */
const REQUEST_BYTES_MAX = 512 * 1024;
/** The operations on one dead letter name it this often. */
const KEYS_PER_LETTER = 4;
const KINDS: readonly SendKind[] = ['send', 'timer'];

/** A send or a timer that has not taken effect. */
export interface SendStatus {
  /** Identifies it in its cell: `sends/METHOD/ID` or `timers/NAME`. */
  readonly id: string;
  readonly kind: 'send' | 'timer';
  /** One that is `failed` has no attempts left. It is a dead letter, and stays until it is requeued or discarded. */
  readonly state: 'pending' | 'retrying' | 'failed';
  /** Empty for a timer whose stored value is malformed. */
  readonly method: string;
  readonly input: unknown;
  /** The time of its next attempt, in milliseconds since 1970. Undefined if it runs as soon as possible, or has failed. */
  readonly dueMs: number | undefined;
  /** The number of failed attempts. */
  readonly failures: number;
  /** Why the last attempt failed. */
  readonly error: string | undefined;
}

type Remedy = 'requeue' | 'discard';

/** A stored send or timer. */
interface Entry {
  readonly kind: SendKind;
  /** `METHOD/ID` for a send, and the name of a timer. */
  readonly name: string;
  readonly kv: KeyValue;
  readonly record: SendRecord;
}

/** What is kept of a dead letter until its turn. All their inputs together may not fit in memory. */
interface Listed {
  readonly kind: SendKind;
  readonly name: string;
  readonly modRevision: number;
  readonly bytes: number;
  readonly made: string;
  readonly order: number;
}

function listed({ kind, name, kv, record }: Entry): Listed {
  const bytes = KEYS_PER_LETTER * kv.key.length + kv.value.length;
  const made = typeof record.made === 'string' ? record.made : '';
  return { kind, name, modRevision: kv.modRevision, bytes, made, order: record.order ?? 0 };
}

const oldestFirst = (a: Listed, b: Listed): number =>
  Number(a.made > b.made) - Number(a.made < b.made) || a.modRevision - b.modRevision || a.order - b.order;

function statusOf({ kind, name, record }: Entry, isDead: boolean): SendStatus {
  const { input, dueMs, failures = 0, error } = record;
  const liveState = failures > 0 ? 'retrying' : 'pending';
  const timerMethod = typeof record.method === 'string' ? record.method : '';
  return {
    id: `${kind}s/${name}`,
    kind,
    state: isDead ? 'failed' : liveState,
    method: kind === 'send' ? splitName(name)[0] : timerMethod,
    input,
    // A send without failures has a due time only because it was requeued.
    dueMs: isDead || (kind === 'send' && failures === 0) ? undefined : dueMs,
    failures,
    error: typeof error === 'string' ? error : undefined,
  };
}

/** Divides the dead letters into those of one request each. */
function* portionsOf(letters: readonly Listed[]): Generator<Listed[]> {
  let portion: Listed[] = [];
  let bytes = 0;
  for (const letter of letters) {
    if (portion.length === NESTED_PER_TXN_MAX || (portion.length > 0 && bytes + letter.bytes > REQUEST_BYTES_MAX)) {
      yield portion;
      portion = [];
      bytes = 0;
    }
    portion.push(letter);
    bytes += letter.bytes;
  }
  if (portion.length > 0) yield portion;
}

/** The stored sends and timers of one cell, for one call of the program. It needs no owner. */
export class CellSends {
  readonly #access: GroupAccess & { readonly upgrade: UpgradeGate };
  readonly #keys: CellKeys;
  readonly #options: CallOptions;
  /** The due time of the dead letters that were requeued last. It never falls, because the owner sorts by it. */
  #dueMs = 0;

  constructor(access: GroupAccess & { readonly upgrade: UpgradeGate }, cell: string, options: CallOptions) {
    check('cell', cell, resourceId);
    checkOptions(options, callOptions);
    this.#access = access;
    this.#keys = keysOf(access.layout, cell);
    this.#options = options;
  }

  /** It reads the folders in the order in which failures move a key, so it may list one twice, but misses none for that reason. */
  async *list(kinds: readonly SendKind[] = KINDS): AsyncGenerator<SendStatus> {
    await this.#access.upgrade.pass(this.#options);
    for (const kind of kinds) {
      if (kind === 'send')
        for await (const entry of this.#under(kind, this.#keys.sends)) {
          const { method, id } = parseSendKey(entry.name);
          yield statusOf({ ...entry, name: `${method}/${id}` }, false);
        }
      for await (const entry of this.#under(kind, this.#scheduled(kind))) yield statusOf(entry, false);
      for await (const entry of this.#under(kind, this.#dead(kind))) yield statusOf(entry, true);
    }
  }

  async *deadLetters(): AsyncGenerator<SendStatus> {
    for await (const entry of this.#deadEntries()) yield statusOf(entry, true);
  }

  /** Resolves to false if `id` is not that of a dead letter. */
  async applyTo(id: string, remedy: Remedy): Promise<boolean> {
    check('id', id, nonEmptyText);
    const [folder, name] = splitName(id);
    const kind = KINDS.find((one) => folder === `${one}s`);
    if (kind === undefined || name === '') return false;
    const remaining = sharingTimeout(this.#access.connection.environment, this.#options);
    await this.#access.upgrade.pass(this.#options);
    const kv = await this.#access.kv.get(this.#dead(kind) + name, remaining());
    if (kv === undefined) return false;
    const entry = { kind, name, kv, record: decodeSend(kind, kv.value) };
    const count =
      remedy === 'requeue'
        ? await this.#requeue([entry], remaining())
        : await this.#discard([listed(entry)], remaining());
    return count === 1;
  }

  /** Resolves to the number of dead letters. It lists them first, so it ends even if the requeued ones fail again at once. */
  async applyToAll(remedy: Remedy): Promise<number> {
    const dead = await Array.fromAsync(this.#deadEntries(), listed);
    let count = 0;
    try {
      for (const portion of portionsOf(dead.sort(oldestFirst)))
        count +=
          remedy === 'requeue'
            ? await this.#requeue(await this.#readUnchanged(portion), this.#options)
            : await this.#discard(portion, this.#options);
    } catch (error) {
      const done = remedy === 'requeue' ? 'requeued' : 'discarded';
      throw count === 0 ? error : afterEffect(error, `${count} of ${dead.length} dead letters were ${done}`);
    }
    return count;
  }

  /** The prefix of those that wait for their due time. */
  #scheduled(kind: SendKind): string {
    return kind === 'send' ? this.#keys.retries : this.#keys.timers;
  }

  #dead(kind: SendKind): string {
    return `${this.#keys.dead}${kind}s/`;
  }

  async *#under(kind: SendKind, prefix: string): AsyncGenerator<Entry> {
    for await (const kv of entriesUnder(this.#access.kv, prefix, this.#options))
      yield { kind, name: textAfter(prefix, kv.key), kv, record: decodeSend(kind, kv.value) };
  }

  async *#deadEntries(): AsyncGenerator<Entry> {
    await this.#access.upgrade.pass(this.#options);
    for (const kind of KINDS) yield* this.#under(kind, this.#dead(kind));
  }

  /** Reads the values of those dead letters that have not changed since they were listed. */
  async #readUnchanged(letters: readonly Listed[]): Promise<Entry[]> {
    const reads = letters.map(({ kind, name }) => op.get(this.#dead(kind) + name));
    const { responses } = await this.#access.kv
      .txn()
      .do(...reads)
      .commit(this.#options);
    return letters.flatMap(({ kind, name, modRevision }, i) => {
      const kv = responses[i]?.responseRange?.kvs[0];
      return kv?.modRevision === modRevision ? { kind, name, kv, record: decodeSend(kind, kv.value) } : [];
    });
  }

  /** The comparisons protect a newer timer of the same name, and a dead letter that somebody else has requeued. */
  async #requeue(letters: readonly Entry[], options: CallOptions): Promise<number> {
    if (letters.length === 0) return 0;
    const { environment } = this.#access.connection;
    this.#dueMs = Math.max(this.#dueMs, Math.floor(wallMs(environment)));
    // Those of one request get one revision and one due time, and the owner then runs them by `order`.
    const moves = letters.map(({ kind, name, kv, record }, order): RequestOpInit => {
      const key = this.#scheduled(kind) + name;
      const value = encodeSend({ ...record, failures: undefined, error: undefined, dueMs: this.#dueMs, order });
      const compare = [when.modRevision(kv.key, '=', kv.modRevision), when.missing(key)];
      return { requestTxn: { compare, success: [op.delete(kv.key), op.put(key, value)] } };
    });
    const wakeUp = op.put(this.#keys.due(this.#dueMs, uniqueId(environment)), '');
    return await this.#commit([...moves, wakeUp], options);
  }

  /** The ID of a discarded send may be used again. */
  #discard(letters: readonly Listed[], options: CallOptions): Promise<number> {
    const deletions = letters.map(({ kind, name, modRevision }): RequestOpInit => {
      const key = this.#dead(kind) + name;
      const success = kind === 'send' ? [op.delete(key), op.delete(this.#keys.ids + name)] : [op.delete(key)];
      return { requestTxn: { compare: [when.modRevision(key, '=', modRevision)], success } };
    });
    return this.#commit(deletions, options);
  }

  /** Resolves to the number of nested transactions that have succeeded. */
  async #commit(success: RequestOpInit[], options: CallOptions): Promise<number> {
    // The method of a requeued send may be what frees space.
    const request = { success, reserve: SpaceReserve.FULL_RESERVE };
    const { responses } = await commitOnce(this.#access.connection, request, options);
    return responses.filter(({ responseTxn }) => responseTxn?.succeeded === true).length;
  }
}
