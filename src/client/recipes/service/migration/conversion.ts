// Turns old keys and their values into the operations that move them to their lanes. It sends nothing. [compat:data]
//
// The transaction that runs these operations compares the revisions of the old keys. A new key may exist already, because
// programs of both releases can write while no worker runs, and old callers can repeat an ID. Each conversion says which one stays.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { CompareInit, RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { keyOfName, prefixEnd, textOfName } from '../../../base/bytes.js';
import { op, when } from '../../../kv/txn.js';
import type { Layout } from '../../ownership/layout.js';
import { hashOfInput } from '../stored/input-hash.js';
import { type CellKeys, keysOf, splitName } from '../stored/keys.js';
import { isFailure, START_OF_FAILURE } from '../stored/results.js';
import { decodeSend, encodeSend, type SendRecord } from '../stored/sends.js';
import { MOVED, stampOf } from '../stored/stamps.js';
import { copyOf } from './copied-calls.js';
import { isValue, type OldKey } from './old-keys.js';

/** The largest sequence that fits in a stamp. */
const ORDER_MAX = 36 ** 8 - 1;

/**
 * It replaces each value at its old key, where a query or a collection of 0.6.0 would otherwise find nothing. It is no JSON, so they
 * throw InvalidValueError. That error quotes so short a text in full.
 */
const TOMBSTONE = Buffer.from('upgrade this program');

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
  readonly leavesTombstones: boolean;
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

/**
 * A new caller that has withdrawn the ID since the call was stored has been told that it had no effect. So a later error ends the
 * original, as it ends a new call. An old caller that still waits stores its call again.
 */
function copyCall(keys: CellKeys, entry: Entry): RequestOpInit {
  const { kv } = entry;
  const [key, result] = [under(keys.calls, entry), keys.result(...methodAndId(entry))];
  const hasFailedSince = [
    when.modRevision(result, '>', kv.modRevision),
    when.value(result, '>', START_OF_FAILURE),
    when.value(result, '<', prefixEnd(START_OF_FAILURE)),
  ];
  const copy = onlyIf([when.missing(key)], put(key, copyOf(kv), kv));
  return { requestTxn: { compare: hasFailedSince, success: [op.delete(kv.key)], failure: [copy] } };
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

/** A key of `state` without an ID marks deletions for the calls that are running. */
export const hasValue = (entry: Entry): boolean =>
  isValue(entry) && entry.name.indexOf('/') < entry.name.length - 1 && !TOMBSTONE.equals(entry.kv.value);

/** Calls and results stay, because their old callers may still use them. They expire with their leases. */
function oldKeyOf(entry: Entry): RequestOpInit[] {
  const { kind, kv } = entry;
  if (kind === 'call' || kind === 'result') return [];
  return [hasValue(entry) ? put(kv.key, TOMBSTONE, kv) : op.delete(kv.key)];
}

/** A value that an old program has put after the migration. If its new key is missing, a new program may have deleted it since, so it stays. */
function moveLateValue({ layout }: Converting, entry: Entry): RequestOpInit {
  const key = under(keysOf(layout, entry.cell)[entry.kind === 'state' ? 'state' : 'stored'], entry);
  return onlyIf([when.exists(key)], unlessNewer(key, entry), op.delete(entry.kv.key));
}

function newKeysOf(converting: Converting, entry: Entry, order: number): RequestOpInit[] {
  const keys = keysOf(converting.layout, entry.cell);
  const { kv, record } = entry;
  switch (entry.kind) {
    case 'owner':
      return [];
    case 'attempts':
      return [unlessNewer(keys.attempts, entry)];
    case 'call':
      return [copyCall(keys, entry)];
    case 'send':
      return [moveSend(converting, keys, entry, order)];
    case 'state':
    case 'stored':
      return hasValue(entry) ? [unlessNewer(under(keys[entry.kind], entry), entry)] : [];
    case 'timer': {
      const key = under(record.failed === true ? `${keys.dead}timers/` : keys.timers, entry);
      return [put(key, newValueOf(converting, entry, order), kv)];
    }
    case 'result':
      return [unlessNewer(keys.result(...methodAndId(entry)), entry)];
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

/** An error does not use up its ID, so only the old callers need it. */
export const needsMove = (entry: Entry, leavesTombstones: boolean): boolean =>
  entry.kind === 'result'
    ? !isFailure(entry.kv.value)
    : !(leavesTombstones && isValue(entry) && TOMBSTONE.equals(entry.kv.value));

/** Returns one operation for each entry, and each cell's earliest due time. `earlier` has those of the previous transaction. */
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
    if (!converting.leavesTombstones && hasValue(entry)) return moveLateValue(converting, entry);
    const success = [...newKeysOf(converting, entry, order), ...oldKeyOf(entry)];
    const dueMs = unwoken.get(entry.cell);
    if (dueMs !== undefined && unwoken.delete(entry.cell)) success.push(wakeUp(converting, entry.cell, dueMs));
    return { requestTxn: { success } };
  });
  return { ops, earliest };
}
