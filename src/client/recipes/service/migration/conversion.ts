// Turns old keys and their values into the operations that move them to their lanes. It sends nothing. [compat:data]
//
// The transaction that runs these operations compares the revisions of the old keys. A new key may exist already, because
// programs of both releases can write while no worker runs, and old callers can repeat an ID. Each conversion says which one stays.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { CompareInit, RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { keyOfName, textOfName } from '../../../base/bytes.js';
import { op, when } from '../../../kv/txn.js';
import type { Layout } from '../../ownership/layout.js';
import { hashOfInput } from '../stored/input-hash.js';
import { type CellKeys, keysOf, splitName } from '../stored/keys.js';
import { isFailure } from '../stored/results.js';
import { decodeSend, encodeSend, type SendRecord } from '../stored/sends.js';
import { MOVED, stampOf } from '../stored/stamps.js';
import { type OldKey, oldResultKey } from './old-keys.js';

/** The largest sequence that fits in a stamp. */
const ORDER_MAX = 36 ** 8 - 1;

/**
 * The old result of a call that has moved. Its caller would replace a stored error that it has not been waiting for, and at its deadline
 * report that the call had no effect. It never replaces a value that is no JSON object, and rejects with DATA_LOSS instead.
 */
const MOVED_CALL = Buffer.from(JSON.stringify('the outcome is unknown, because an upgrade has moved the call'));

interface OldRecord extends SendRecord {
  /** The program has chosen the ID. */
  readonly keepsResult?: true;
  /** It is a dead letter. */
  readonly failed?: true;
}

/** An old key with its present value. */
export interface Entry extends OldKey {
  readonly kv: KeyValue;
  /** Empty unless it is a send or a timer. */
  readonly record: OldRecord;
}

export const entryOf = (old: OldKey, kv: KeyValue): Entry => ({
  ...old,
  kv,
  record: old.kind === 'send' || old.kind === 'timer' ? decodeSend(old.kind, kv.value) : {},
});

/** What the conversions of one transaction share. */
export interface Converting {
  readonly layout: Layout;
  readonly wallMs: number;
  /** It differs between transactions. */
  readonly uniqueId: string;
  /** The lease of `MOVED_CALL`. Only calls need it. */
  readonly resultLease: bigint;
}

const onlyIf = (compare: CompareInit[], ...success: RequestOpInit[]): RequestOpInit => ({
  requestTxn: { compare, success },
});

const put = (key: string | Uint8Array, value: string | Uint8Array, { lease }: KeyValue): RequestOpInit =>
  op.put(key, value, lease === 0n ? {} : { lease });

const under = (prefix: string, { name }: OldKey): Buffer => Buffer.concat([Buffer.from(prefix), keyOfName(name)]);

const methodAndId = ({ name }: OldKey): [method: string, id: string] => splitName(textOfName(name));

/** The later of two writes stays. */
const unlessNewer = (key: string | Uint8Array, { kv }: Entry): RequestOpInit =>
  onlyIf([when.modRevision(key, '<', kv.modRevision)], put(key, kv.value, kv));

/** The stamp of something that was stored at `revision`. */
const stampAt = (revision: number, { order = 0 }: SendRecord): string =>
  stampOf(revision, Math.min(Math.max(0, Math.floor(order)), ORDER_MAX), MOVED);

function moveCall({ layout, resultLease }: Converting, keys: CellKeys, entry: Entry): RequestOpInit[] {
  const [method, id] = methodAndId(entry);
  const [call, oldResult] = [under(keys.calls, entry), oldResultKey(layout, entry)];
  return [
    onlyIf([when.missing(call), when.missing(keys.result(method, id))], put(call, entry.kv.value, entry.kv)),
    onlyIf([when.missing(oldResult)], op.put(oldResult, MOVED_CALL, { lease: resultLease })),
  ];
}

/** Undefined for a dead letter, and for a send that waits for its first attempt. A requeued timer had no due time. */
function dueMsOf({ wallMs }: Converting, { kind, record }: Entry): number | undefined {
  if (record.failed === true) return undefined;
  const dueMs = record.dueMs ?? (kind === 'timer' ? wallMs : undefined);
  return dueMs && Math.ceil(dueMs);
}

/** `order` is the position in the transaction, because the timers and retries in it get one revision. */
function newValueOf(converting: Converting, entry: Entry, order: number, inputHash?: string): Uint8Array {
  const { kv, record } = entry;
  const { keepsResult: _keepsResult, failed, ...kept } = record;
  if (record.malformed !== undefined && failed !== true) return kv.value;
  const hasFailed = failed === true || record.failures !== undefined;
  const made = hasFailed ? stampAt(kv.createRevision, record) : undefined;
  return encodeSend({ ...kept, order, inputHash, made, dueMs: dueMsOf(converting, entry) });
}

/** A send whose chosen ID is in use is a repetition, and is dropped. A generated ID stays in the key, without a hash. */
function moveSend(converting: Converting, keys: CellKeys, entry: Entry, order: number): RequestOpInit {
  const { kv, record } = entry;
  const inputHash = record.keepsResult === true ? hashOfInput(kv.value) : undefined;
  const waiting = record.dueMs === undefined ? `${keys.sends}${stampAt(kv.modRevision, record)}/` : keys.retries;
  const key = under(record.failed === true ? `${keys.dead}sends/` : waiting, entry);
  const write = put(key, newValueOf(converting, entry, order, inputHash), kv);
  if (inputHash === undefined) return write;
  const marker = under(keys.ids, entry);
  return onlyIf([when.missing(marker)], write, put(marker, inputHash, kv));
}

function newKeysOf(converting: Converting, entry: Entry, order: number): RequestOpInit[] {
  const keys = keysOf(converting.layout, entry.cell);
  const { kv, name, record } = entry;
  switch (entry.kind) {
    case 'owner':
      return [];
    case 'attempts':
      return [unlessNewer(keys.attempts, entry)];
    case 'call':
      return moveCall(converting, keys, entry);
    case 'send':
      return [moveSend(converting, keys, entry, order)];
    case 'state':
      // The key without an ID marks deletions for the calls that are running.
      return name.indexOf('/') === name.length - 1 ? [] : [unlessNewer(under(keys.state, entry), entry)];
    case 'timer': {
      const key = under(record.failed === true ? `${keys.dead}timers/` : keys.timers, entry);
      return [put(key, newValueOf(converting, entry, order), kv)];
    }
    case 'result':
      return [unlessNewer(keys.result(...methodAndId(entry)), entry)];
    case 'stored':
      return [unlessNewer(under(keys.stored, entry), entry)];
  }
}

/**
 * Gives the cell a wake-up at `dueMs` or earlier. If it has that very one, the put of `wake` still stops a commit of an owner that
 * moves it without knowing the new timers.
 */
function wakeUp({ layout, uniqueId }: Converting, cell: string, dueMs: number): RequestOpInit {
  const keys = keysOf(layout, cell);
  const [first, second] = [keys.due(dueMs), keys.due(dueMs, uniqueId)];
  const another = {
    compare: [when.value(keys.wake, '=', String(dueMs))],
    success: [op.put(keys.wake, String(dueMs))],
    failure: [op.put(second, '')],
  };
  const success = [op.put(keys.wake, String(dueMs)), op.put(first, '')];
  return { requestTxn: { compare: [when.missing(keys.wake)], success, failure: [{ requestTxn: another }] } };
}

/** An error does not use up its ID, so only the old callers need it. The same holds for `MOVED_CALL`. */
export const needsMove = ({ kind, kv }: Entry): boolean =>
  kind !== 'result' || !(isFailure(kv.value) || MOVED_CALL.equals(kv.value));

/**
 * Returns one operation for each entry, and each cell's earliest due time. `earlier` has those of the previous transaction.
 * A result is copied, because an old caller may not have read it yet. It expires with its lease.
 */
export function convert(
  converting: Converting,
  entries: readonly Entry[],
  earlier: ReadonlyMap<string, number>,
): { readonly ops: RequestOpInit[]; readonly earliest: ReadonlyMap<string, number> } {
  const earliest = new Map<string, number>();
  for (const entry of entries) {
    const [{ cell }, dueMs] = [entry, dueMsOf(converting, entry)];
    if (dueMs !== undefined) earliest.set(cell, Math.min(dueMs, earliest.get(cell) ?? earlier.get(cell) ?? dueMs));
  }
  const unwoken = new Map(earliest);
  const ops = entries.map((entry, order) => {
    const success = newKeysOf(converting, entry, order);
    if (entry.kind !== 'result') success.push(op.delete(entry.kv.key));
    const dueMs = unwoken.get(entry.cell);
    if (dueMs !== undefined && unwoken.delete(entry.cell)) success.push(wakeUp(converting, entry.cell, dueMs));
    return { requestTxn: { success } };
  });
  return { ops, earliest };
}
