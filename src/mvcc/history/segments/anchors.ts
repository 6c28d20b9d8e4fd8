// Anchors are the few changes of a key that LevelDB lists by key: its deletions, and every sixteenth version. A read at an
// old revision follows the links to previous changes from the first anchor after that revision, so it takes at most
// sixteen steps however often the key has changed, and finds keys that no longer exist.
//
//    V key', revision     [is a deletion u8][previous change], and for a mass deletion [its ID u32]

import { asBuffer } from '../../../bytes.js';
import { Scratch } from '../../../storage/scratch.js';
import type { StateBatch } from '../../../storage/storage-types.js';
import type { StatePair } from '../../format/feed.js';
import { type Change, historyKey, parseHistoryKey, Tag } from '../../format/state-records.js';
import type { ChangeRef, HistoryEntry, Position } from '../history-types.js';
import { REF_BYTES, readRef, writeRef } from './block.js';

export const VERSIONS_PER_ANCHOR = 16;
const ANCHOR_BYTES = 1 + REF_BYTES;
const KEYS = new Scratch();
const VALUES = new Scratch();

export const isAnchor = ({ type, kv }: Change): boolean => type === 'delete' || kv.version % VERSIONS_PER_ANCHOR === 0;

/** If a key has several anchors in one revision, the last one replaces the others. */
export function putAnchor(
  batch: StateBatch,
  key: Uint8Array,
  revision: number,
  isDeletion: boolean,
  previous: ChangeRef | undefined,
  deletionId?: number,
): void {
  const out = VALUES.take(deletionId === undefined ? ANCHOR_BYTES : ANCHOR_BYTES + 4);
  out[0] = Number(isDeletion);
  writeRef(out, 1, previous);
  if (deletionId !== undefined) out.writeUInt32LE(deletionId, ANCHOR_BYTES);
  batch.put(historyKey(Tag.anchor, key, revision, 0, KEYS), out);
}

export const deleteAnchor = (batch: StateBatch, { kv, revision }: Change & Position): void =>
  batch.del(historyKey(Tag.anchor, kv.key, revision, 0, KEYS));

export const deletionIdOf = ([, record]: StatePair): number | undefined =>
  record.length > ANCHOR_BYTES ? asBuffer(record).readUInt32LE(ANCHOR_BYTES) : undefined;

export function decodeAnchor([place, record]: StatePair): HistoryEntry {
  const { key, revision, sub } = parseHistoryKey(place);
  return { key, revision, sub, tombstone: record[0] === 1, previous: readRef(asBuffer(record), 1) };
}
