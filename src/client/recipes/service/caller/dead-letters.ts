// What an operator does with the sends and timers of a cell: list them, and requeue or discard those that have failed.

import { type RequestOpInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { afterEffect } from '../../../../errors.js';
import { check, checkOptions, nonEmptyText } from '../../../base/arguments.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { sharingTimeout } from '../../../base/serial.js';
import { type CallOptions, callOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import { type GroupAccess, resourceId } from '../../ownership/context.js';
import { commitOnce } from '../../shared/commits.js';
import { textAfter, utf8 } from '../../shared/reader.js';
import { entriesUnder } from '../../shared/space.js';
import { wakeCell } from '../idle.js';
import { type CellKeys, keysOf } from '../stored/results.js';
import { callNameOf, decodeSend, encodeSend, type StoredSend } from '../stored/sends.js';

/** A request takes no more dead letters beyond this size. The default limit of a request is 1.5 MiB. */
const REQUEST_BYTES_MAX = 512 * 1024;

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

const isDead = ({ record }: StoredSend): boolean => record.failed === true;

/** A failure rewrites the key, so only its creation says when the send was made. */
const byCreation = (a: StoredSend, b: StoredSend): number =>
  a.kv.createRevision - b.kv.createRevision || (a.record.order ?? 0) - (b.record.order ?? 0);

function statusOf({ owner }: CellKeys, send: StoredSend): SendStatus {
  const { input, dueMs, failures = 0, error } = send.record;
  const liveState = failures > 0 ? 'retrying' : 'pending';
  return {
    id: textAfter(`${owner}/`, send.kv.key),
    kind: send.kind,
    state: isDead(send) ? 'failed' : liveState,
    method: utf8(callNameOf(send)).split('/', 1)[0] as string,
    input,
    dueMs: isDead(send) ? undefined : dueMs,
    failures,
    error: typeof error === 'string' ? error : undefined,
  };
}

/** The send with all its attempts. It has been due before, so it runs at once. */
function requeued({ record }: StoredSend): Uint8Array {
  const { failed: _failed, failures: _failures, error: _error, dueMs: _dueMs, ...fresh } = record;
  return encodeSend(fresh);
}

/** The comparison protects a newer timer of the same name, and a send that somebody else has requeued. */
function remedyOp(remedy: Remedy, send: StoredSend): RequestOpInit {
  const { key, modRevision } = send.kv;
  const write = remedy === 'requeue' ? op.put(key, requeued(send)) : op.delete(key);
  return { requestTxn: { compare: [when.modRevision(key, '=', modRevision)], success: [write] } };
}

/** Divides the sends into those of one request each. */
function* portionsOf(sends: readonly StoredSend[]): Generator<StoredSend[]> {
  let portion: StoredSend[] = [];
  let bytes = 0;
  for (const send of sends) {
    const size = 2 * send.kv.key.length + send.kv.value.length;
    if (portion.length === NESTED_PER_TXN_MAX || (portion.length > 0 && bytes + size > REQUEST_BYTES_MAX)) {
      yield portion;
      portion = [];
      bytes = 0;
    }
    portion.push(send);
    bytes += size;
  }
  if (portion.length > 0) yield portion;
}

/** The stored sends and timers of one cell, for one call of the program. It needs no owner. */
export class CellSends {
  readonly #access: GroupAccess;
  readonly #keys: CellKeys;
  readonly #options: CallOptions;
  readonly #prefixes: readonly (readonly [StoredSend['kind'], string])[];

  constructor(access: GroupAccess, cell: string, options: CallOptions) {
    check('cell', cell, resourceId);
    checkOptions(options, callOptions);
    this.#access = access;
    this.#keys = keysOf(access.layout, cell);
    this.#options = options;
    this.#prefixes = [
      ['send', this.#keys.sends],
      ['timer', this.#keys.timers],
    ];
  }

  async *list(): AsyncGenerator<SendStatus> {
    for await (const send of this.#stored()) yield statusOf(this.#keys, send);
  }

  async *deadLetters(): AsyncGenerator<SendStatus> {
    for await (const send of this.#stored()) if (isDead(send)) yield statusOf(this.#keys, send);
  }

  /** Resolves to false if `id` is not that of a dead letter. */
  async applyTo(id: string, remedy: Remedy): Promise<boolean> {
    check('id', id, nonEmptyText);
    const key = `${this.#keys.owner}/${id}`;
    const [kind, prefix] = this.#prefixes.find(([, one]) => key.startsWith(one)) ?? [];
    if (kind === undefined || prefix === undefined) return false;
    const remaining = sharingTimeout(this.#access.connection.environment, this.#options);
    const kv = await this.#access.kv.get(key, this.#options);
    const send = kv && decodeSend(kind, kv, Buffer.byteLength(prefix));
    return send !== undefined && isDead(send) && (await this.#commit(remedy, [send], remaining())) === 1;
  }

  /** Resolves to the number of dead letters. It lists them first, so it ends even if the requeued ones fail again at once. */
  async applyToAll(remedy: Remedy): Promise<number> {
    const dead: StoredSend[] = [];
    for await (const send of this.#stored()) if (isDead(send)) dead.push(send);
    // Those of one request get one revision, and the owner then runs them by `order`.
    const ordered = dead.sort(byCreation).map((send, order) => ({ ...send, record: { ...send.record, order } }));
    let count = 0;
    try {
      for (const portion of portionsOf(ordered)) count += await this.#commit(remedy, portion, this.#options);
    } catch (error) {
      const done = remedy === 'requeue' ? 'requeued' : 'discarded';
      throw count === 0 ? error : afterEffect(error, `${count} of ${dead.length} dead letters were ${done}`);
    }
    return count;
  }

  async *#stored(): AsyncGenerator<StoredSend> {
    for (const [kind, prefix] of this.#prefixes)
      for await (const kv of entriesUnder(this.#access.kv, prefix, this.#options))
        yield decodeSend(kind, kv, Buffer.byteLength(prefix));
  }

  /** Resolves to the number of `sends` that had not changed. */
  async #commit(remedy: Remedy, sends: readonly StoredSend[], options: CallOptions): Promise<number> {
    const { connection } = this.#access;
    const success = sends.map((send) => remedyOp(remedy, send));
    // A cell with a dead letter is in its group, unless a user has removed it.
    if (remedy === 'requeue') await wakeCell(this.#access, this.#keys.cell, options);
    // A requeued send replaces a larger value, and its method may be what frees space.
    const { responses } = await commitOnce(connection, { success, reserve: SpaceReserve.FULL_RESERVE }, options);
    return sends.filter((_, i) => responses[i]?.responseTxn?.succeeded === true).length;
  }
}
