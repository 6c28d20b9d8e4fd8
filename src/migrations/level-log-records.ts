// The keys and checksummed records of the log in the LevelDB format of releases before 0.1.0.
//   [group u32][0x00]              hard state
//   [group u32][0x01]              snapshot point
//   [group u32][0x02][index u64]   log entry
// Every value starts with a CRC-32 over its key and the rest of the value, which detects damaged and misplaced records.

import { crc32 } from '../checksum.js';
import { CorruptionError, DAMAGE_REMEDY } from '../errors.js';
import type { Entry, EntryType, HardState } from '../raft/raft-types.js';
import { fromPointText } from '../storage/point-text.js';
import type { LogPoint } from '../storage/storage-types.js';

const HARD_STATE = 0;
const SNAPSHOT = 1;
const ENTRY_HEAD_BYTES = 4 + 8 + 1;

function indexOfKey(key: Uint8Array): number {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.byteLength);
  return bytes.readUInt32BE(5) * 2 ** 32 + bytes.readUInt32BE(9);
}

/** Decodes the group and the kind of a record from its key. */
export function kindOfKey(key: Uint8Array): { readonly group: number; readonly kind: 'hardState' | 'point' | 'entry' } {
  const group = Buffer.from(key.buffer, key.byteOffset, key.byteLength).readUInt32BE(0);
  return { group, kind: key[4] === HARD_STATE ? 'hardState' : key[4] === SNAPSHOT ? 'point' : 'entry' };
}

function unseal(path: string, what: string, key: Uint8Array, value: Uint8Array, bytesMin: number): Buffer {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  if (bytes.length < bytesMin || bytes.readUInt32LE(0) !== crc32(bytes.subarray(4), crc32(key))) {
    throw new CorruptionError(path, -1, `${what} is damaged (checksum does not match)`, DAMAGE_REMEDY);
  }
  return bytes;
}

export function decodeEntry(path: string, key: Uint8Array, value: Uint8Array): Entry {
  const index = indexOfKey(key);
  const bytes = unseal(path, `log entry ${index}`, key, value, ENTRY_HEAD_BYTES);
  return {
    index,
    term: bytes.readDoubleLE(4),
    type: bytes[12] as EntryType,
    data: bytes.subarray(ENTRY_HEAD_BYTES),
  };
}

export function decodeHardState(path: string, key: Uint8Array, value: Uint8Array): HardState {
  const bytes = unseal(path, 'the hard state', key, value, 28);
  return { term: bytes.readDoubleLE(4), commit: bytes.readDoubleLE(12), vote: bytes.readBigUInt64LE(20) };
}

export const decodeSnapshotPoint = (path: string, key: Uint8Array, value: Uint8Array): LogPoint =>
  fromPointText(unseal(path, 'the snapshot point', key, value, 4).toString('utf8', 4));
