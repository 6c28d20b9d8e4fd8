// What an operator does with the sends and timers of a cell: list, run or cancel them, and requeue or discard those that have failed.

import { type RequestOpInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { afterEffect } from '../../../../errors.js';
import { check, checkOptions, record as isObject, nonEmptyText } from '../../../base/arguments.js';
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
import { formsOf } from '../deploy/forms.js';
import { aliasesOf } from '../deploy/routes.js';
import type { UpgradeGate } from '../migration/upgrade.js';
import { itemsOf, type StoredWork, workOf } from '../stored/items.js';
import { type CellKeys, keysOf, splitName } from '../stored/keys.js';
import { encodeSend, parseSendKey, type SendKind } from '../stored/sends.js';
import type { TimerRepeat } from '../stored/timer-times.js';

/** A request takes no more dead letters beyond this size. The default limit of a request is 1.5 MiB. */
const REQUEST_BYTES_MAX = 512 * 1024;
/** The operations on one dead letter name it this often. */
const KEYS_PER_LETTER = 4;
const KINDS: readonly SendKind[] = ['send', 'timer'];

/** A send or a timer that has not taken effect. */
export interface SendStatus {
  readonly cell: string;
  /** Identifies it in its cell: `sends/METHOD/ID` or `timers/NAME`. */
  readonly id: string;
  readonly kind: 'send' | 'timer';
  /** One that is `failed` has no attempts left. It is a dead letter, and stays until it is requeued or discarded. */
  readonly state: 'pending' | 'retrying' | 'failed';
  /** Its newest name. It is empty for a timer whose stored value is malformed. */
  readonly method: string;
  /** In its newest shape. */
  readonly input: unknown;
  /** The time of its next attempt, in milliseconds since 1970. Undefined if it runs as soon as possible, or has failed. */
  readonly dueMs: number | undefined;
  /** Set for a timer that repeats. */
  readonly repeat?: TimerRepeat;
  /** The number of failed attempts. */
  readonly failures: number;
  /** Why the last attempt failed. */
  readonly error: string | undefined;
}

type Remedy = 'requeue' | 'discard';

/** What is kept of a dead letter until its turn. All their inputs together may not fit in memory. */
interface Listed {
  readonly kind: SendKind;
  readonly name: string;
  readonly modRevision: number;
  readonly bytes: number;
  readonly made: string;
  readonly order: number;
}

function listed({ kind, name, kv, record }: StoredWork): Listed {
  const bytes = KEYS_PER_LETTER * kv.key.length + kv.value.length;
  const made = typeof record.made === 'string' ? record.made : '';
  return { kind, name, modRevision: kv.modRevision, bytes, made, order: record.order ?? 0 };
}

const oldestFirst = (a: Listed, b: Listed): number =>
  Number(a.made > b.made) - Number(a.made < b.made) || a.modRevision - b.modRevision || a.order - b.order;

function statusOf({ keys, id, kind, state, method, record }: StoredWork): SendStatus {
  const { input, dueMs, repeat, failures = 0, error } = record;
  const liveState = failures > 0 || error !== undefined ? 'retrying' : 'pending';
  return {
    cell: keys.cell,
    id,
    kind,
    state: state === 'dead' ? 'failed' : liveState,
    method: aliasesOf(record).at(-1) ?? method,
    input: formsOf(input).at(-1)?.value,
    // A send without failures has a due time only because it was requeued.
    dueMs: state === 'dead' || (kind === 'send' && failures === 0) ? undefined : dueMs,
    ...(isObject.accepts(repeat) && { repeat: repeat as TimerRepeat }),
    failures,
    error: typeof error === 'string' ? error : undefined,
  };
}

export async function* allSends(access: GroupAccess, options: CallOptions): AsyncGenerator<SendStatus> {
  for await (const item of itemsOf(access, { hasValues: false }, options))
    if (item.kind !== 'value') yield statusOf(item);
}

/** Undefined if the text is no ID of a `SendStatus`. */
function parseId(id: string): { readonly kind: SendKind; readonly name: string } | undefined {
  check('id', id, nonEmptyText);
  const [folder, name] = splitName(id);
  const kind = KINDS.find((one) => folder === `${one}s`);
  return kind === undefined || name === '' ? undefined : { kind, name };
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
    for await (const work of this.work(kinds)) yield statusOf(work);
  }

  async *work(kinds: readonly SendKind[] = KINDS): AsyncGenerator<StoredWork> {
    await this.#access.upgrade.pass(this.#options);
    for (const kind of kinds) {
      for (const state of ['queued', 'scheduled', 'dead'] as const)
        if (state !== 'queued' || kind === 'send') yield* this.#under(kind, state);
    }
  }

  async *deadLetters(): AsyncGenerator<SendStatus> {
    for await (const work of this.#deadEntries()) yield statusOf(work);
  }

  /** Resolves to false if `id` is not that of a dead letter. */
  async applyTo(id: string, remedy: Remedy): Promise<boolean> {
    const parsed = parseId(id);
    if (parsed === undefined) return false;
    const { kind, name } = parsed;
    const remaining = sharingTimeout(this.#access.connection.environment, this.#options);
    await this.#access.upgrade.pass(this.#options);
    const kv = await this.#access.kv.get(this.#dead(kind) + name, remaining());
    if (kv === undefined) return false;
    const work = workOf(kind, this.#keys, 'dead', name, kv);
    const count =
      remedy === 'requeue'
        ? await this.#requeue([work], remaining())
        : await this.#discard([listed(work)], remaining());
    return count === 1;
  }

  /** A send that waits for its first attempt is due already. A dead letter gets all its attempts again. */
  runNow(id: string, known?: StoredWork): Promise<boolean> {
    return this.#change(id, known, async (work, options) => {
      if (work.state === 'dead') return (await this.#requeue([work], options)) === 1;
      const { environment } = this.#access.connection;
      const { kv, record } = work;
      const dueMs = Math.floor(wallMs(environment));
      if ((record.dueMs ?? 0) <= dueMs) return true;
      const success = [
        op.put(kv.key, encodeSend({ ...record, dueMs })),
        op.put(this.#keys.due(dueMs, uniqueId(environment)), ''),
      ];
      const compare = [when.modRevision(kv.key, '=', kv.modRevision)];
      return (await this.#commit([{ requestTxn: { compare, success } }], options)) === 1;
    });
  }

  /** The commit of a run compares the same key, so exactly one of the two succeeds. */
  cancel(id: string, known?: StoredWork): Promise<boolean> {
    return this.#change(id, known, async ({ kind, name, kv }, options) => {
      const success = [op.delete(kv.key), ...(kind === 'send' ? [op.delete(this.#keys.ids + name)] : [])];
      // The key of a timer may change faster than a request takes.
      const compare = [kind === 'timer' ? when.exists(kv.key) : when.modRevision(kv.key, '=', kv.modRevision)];
      return (await this.#commit([{ requestTxn: { compare, success } }], options)) === 1;
    });
  }

  /** `change` resolves to false if the key has changed since it was found. `known` saves the search. */
  async #change(
    id: string,
    known: StoredWork | undefined,
    change: (work: StoredWork, options: CallOptions) => Promise<boolean>,
  ): Promise<boolean> {
    const parsed = parseId(id);
    if (parsed === undefined) return false;
    const remaining = sharingTimeout(this.#access.connection.environment, this.#options);
    await this.#access.upgrade.pass(this.#options);
    if (known !== undefined && (await change(known, remaining()))) return true;
    for (;;) {
      const work = await this.#find(parsed.kind, parsed.name, remaining);
      if (work === undefined || (await change(work, remaining()))) return work !== undefined;
    }
  }

  /** It looks in the order in which failures move a send. A requeued one moves back, so the last two places share a request. */
  async #find(kind: SendKind, name: string, remaining: () => CallOptions): Promise<StoredWork | undefined> {
    const queued = kind === 'send' ? await this.#findQueued(name, remaining) : undefined;
    if (queued !== undefined) return queued;
    const reads = this.#access.kv.txn().do(op.get(this.#scheduled(kind) + name), op.get(this.#dead(kind) + name));
    const [live, dead] = (await reads.commit(remaining())).responses.map(({ responseRange }) => responseRange?.kvs[0]);
    const kv = live ?? dead;
    return kv && workOf(kind, this.#keys, kv === live ? 'scheduled' : 'dead', name, kv);
  }

  /** The key of a send begins with its stamp, which is its ID unless it has another. */
  async #findQueued(name: string, remaining: () => CallOptions): Promise<StoredWork | undefined> {
    const { kv: store } = this.#access;
    const { sends } = this.#keys;
    const [method, id] = splitName(name);
    const stamped = await store.get(`${sends}${id}/${method}`, remaining());
    if (stamped !== undefined) return workOf('send', this.#keys, 'queued', `${id}/${method}`, stamped);
    for await (const kv of store.scan(sends, { ...remaining(), keysOnly: true })) {
      const rest = textAfter(sends, kv.key);
      const found = parseSendKey(rest);
      if (found.method === method && found.id === id) return workOf('send', this.#keys, 'queued', rest, kv);
    }
    return undefined;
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

  async *#under(kind: SendKind, state: StoredWork['state']): AsyncGenerator<StoredWork> {
    const prefix = { queued: this.#keys.sends, scheduled: this.#scheduled(kind), dead: this.#dead(kind) }[state];
    for await (const kv of entriesUnder(this.#access.kv, prefix, this.#options))
      yield workOf(kind, this.#keys, state, textAfter(prefix, kv.key), kv);
  }

  async *#deadEntries(): AsyncGenerator<StoredWork> {
    await this.#access.upgrade.pass(this.#options);
    for (const kind of KINDS) yield* this.#under(kind, 'dead');
  }

  /** Reads the values of those dead letters that have not changed since they were listed. */
  async #readUnchanged(letters: readonly Listed[]): Promise<StoredWork[]> {
    const reads = letters.map(({ kind, name }) => op.get(this.#dead(kind) + name));
    const { responses } = await this.#access.kv
      .txn()
      .do(...reads)
      .commit(this.#options);
    return letters.flatMap(({ kind, name, modRevision }, i) => {
      const kv = responses[i]?.responseRange?.kvs[0];
      return kv?.modRevision === modRevision ? workOf(kind, this.#keys, 'dead', name, kv) : [];
    });
  }

  /** The comparisons protect a newer timer of the same name, and a dead letter that somebody else has requeued. */
  async #requeue(letters: readonly StoredWork[], options: CallOptions): Promise<number> {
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
