// History records, which list a key's old versions and tombstones: their encoding, and lookups for a single key.

import { asBuffer } from '../../bytes.js';
import { Scratch } from '../../storage/scratch.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { firstOf, type View } from './feed.js';
import { historyKey, POSITION_BYTES, readRevision, writeRevision } from './state-records.js';

function parseHistoryKey(record: Uint8Array): { key: Buffer; revision: number; sub: number } {
  const bytes = asBuffer(record);
  const end = bytes.length - 14;
  const key = Buffer.allocUnsafe(end - 1);
  let size = 0;
  for (let at = 1; at < end; at++) {
    key[size++] = bytes[at] as number;
    if (bytes[at] === 0) at++;
  }
  return { key: key.subarray(0, size), revision: readRevision(bytes, end + 2), sub: bytes.readUInt32BE(end + 10) };
}

export const HISTORY_TOMBSTONE = Buffer.from([1]);
const HISTORY_PUT = Buffer.from([0]);
const KEYS = new Scratch();

/**
 * Writes one history record for consecutive versions of a key. `places` holds their (revision, sub) pairs in order. All
 * versions but the first were overwritten before they were flushed.
 */
export function putHistoryRecord(batch: StateBatch, key: Uint8Array, places: readonly number[]): void {
  const [revision = 0, sub = 0] = places;
  let value = HISTORY_PUT;
  if (places.length > 2) {
    value = Buffer.allocUnsafe(1 + (places.length / 2 - 1) * POSITION_BYTES);
    value[0] = 0;
    for (let i = 2, at = 1; i < places.length; i += 2, at += POSITION_BYTES) {
      writeRevision(value, at, places[i] as number, places[i + 1] as number);
    }
  }
  batch.put(historyKey(key, revision, sub, KEYS), value);
}

/** A version that is no longer current, or a tombstone. */
export interface HistoryEntry {
  readonly key: Buffer;
  readonly revision: number;
  readonly sub: number;
  readonly tombstone: boolean;
}

/** Splits a history record into one record per version. */
export function splitHistoryRecord(entry: readonly [Uint8Array, Uint8Array]): (readonly [Uint8Array, Uint8Array])[] {
  if (entry[1].length === 1) return [entry];
  return decodeHistory(entry).map(({ key, revision, sub }) => [historyKey(key, revision, sub), HISTORY_PUT]);
}

/** Decodes only the first version that a history record lists. */
export function firstInHistory([record, value]: readonly [Uint8Array, Uint8Array]): HistoryEntry {
  const { key, revision, sub } = parseHistoryKey(record);
  return { key, revision, sub, tombstone: value[0] === 1 };
}

/** Decodes the versions that a history record lists, in order. There is at least one. */
export function decodeHistory([record, value]: readonly [Uint8Array, Uint8Array]): [HistoryEntry, ...HistoryEntry[]] {
  const first = firstInHistory([record, value]);
  const all: [HistoryEntry, ...HistoryEntry[]] = [first];
  const bytes = asBuffer(value);
  for (let at = 1; at < bytes.length; at += POSITION_BYTES) {
    const sub = bytes.readUInt32BE(at + 8);
    all.push({ key: first.key, revision: readRevision(bytes, at), sub, tombstone: false });
  }
  return all;
}

const historyBefore = (key: Uint8Array, revision: number, sub: number): { gte: Buffer; lt: Buffer } => ({
  gte: historyKey(key, 0, 0),
  lt: historyKey(key, revision, sub),
});

/**
 * The versions listed in the last history record of `key` that starts before (revision, sub); undefined if there is
 * none.
 */
export async function historyRecordBefore(
  view: View,
  key: Uint8Array,
  revision: number,
  sub: number,
): Promise<ReturnType<typeof decodeHistory> | undefined> {
  const entry = await firstOf(view, { ...historyBefore(key, revision, sub), reverse: true });
  return entry && decodeHistory(entry);
}
