// Parses LevelDB's log files: finds the intact records, and decides whether what follows them is due to a crash or to
// corruption.
// Format: LevelDB's doc/log_format.md. A record is a batch and begins with [sequence number u64][operations u32].

import { crc32c } from '../../checksum.js';

const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
export const BATCH_HEAD_BYTES = 12;
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
/** A sector that ends in this many zeros may have been left unwritten by a power failure. */
const BLANK_BYTES = 16;

const FULL = 1;
const FIRST = 2;
const MIDDLE = 3;
const LAST = 4;

export const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;

/** The bytes that append `record` to a log or a manifest of `fileBytes`. */
export function encodeRecord(record: Buffer, fileBytes: number): Buffer {
  let out = Buffer.alloc(0);
  for (let rest = record, isFirst = true; isFirst || rest.length > 0;) {
    const left = BLOCK_BYTES - ((fileBytes + out.length) % BLOCK_BYTES);
    if (left < HEADER_BYTES) {
      out = Buffer.concat([out, Buffer.alloc(left)]);
      continue;
    }
    const part = rest.subarray(0, left - HEADER_BYTES);
    rest = rest.subarray(part.length);
    const fragment = Buffer.concat([Buffer.alloc(HEADER_BYTES), part]);
    fragment.writeUInt16LE(part.length, 4);
    if (rest.length === 0) fragment[6] = isFirst ? FULL : LAST;
    else fragment[6] = isFirst ? FIRST : MIDDLE;
    fragment.writeUInt32LE(masked(crc32c(fragment.subarray(6))));
    out = Buffer.concat([out, fragment]);
    isFirst = false;
  }
  return out;
}

/**
 * An unused key whose deletion ends every synced batch. LevelDB appends nothing until a synced batch is on disk, so any
 * record after this mark proves that everything before the mark was durable.
 */
export const SYNC_MARK: Buffer = Buffer.from('hexkeep:synced');
/** The mark as it is encoded in a batch: deletion type, key length, key. */
const SYNCED = Buffer.concat([Buffer.from([0, SYNC_MARK.length]), SYNC_MARK]);

/**
 * `blank`: a sector of the record was not written. `damage`: no crash can explain the record. Undefined: there is no
 * fault, or a crash or a full disk cut the append short, in which case later records may follow.
 */
export type Fault = 'blank' | 'damage' | undefined;

export interface LogEnd {
  /** The offset up to which the records are intact and consecutive. */
  readonly end: number;
  /** The fault of the record that follows `end`. */
  readonly fault: Fault;
  /** The offset of the record fragment that has the fault. */
  readonly at: number;
}

export interface BatchLogEnd extends LogEnd {
  /** Sequence number of the first operation, or undefined if no record is intact. */
  readonly first: number | undefined;
  /** Sequence number of the next operation. */
  readonly next: number;
}

/**
 * Reads the records of a log or a manifest. `accept` receives the first bytes of each record, and can end the log
 * before that record by returning false.
 */
export function readRecords(data: Buffer, accept: (head: Buffer) => boolean = () => true): LogEnd {
  let end = 0;
  let head: Buffer | undefined;
  for (let at = 0; ;) {
    const left = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (left < HEADER_BYTES) {
      at += left;
      continue;
    }
    if (at + HEADER_BYTES > data.length) return { end, fault: undefined, at };
    if (!isIntact(data, at)) return { end, fault: faultAt(data, at), at };
    const type = data[at + 6];
    const next = endOf(data, at);
    const begins = type === FULL || type === FIRST;
    // An append that failed on a full disk leaves a fragment without the rest of its record.
    if (begins !== (head === undefined)) return { end, fault: undefined, at };
    const part = data.subarray(at + HEADER_BYTES, next);
    // If a record starts at the end of a block, its first fragment has few or no bytes.
    if (head === undefined) head = part;
    else if (head.length < BATCH_HEAD_BYTES) head = Buffer.concat([head, part]);
    at = next;
    if (type !== FULL && type !== LAST) continue;
    if (!accept(head)) return { end, fault: undefined, at: end };
    head = undefined;
    end = at;
  }
}

/**
 * Reads a log of batches up to the first gap in the sequence numbers. LevelDB itself would read past a gap, so a lost
 * page followed by surviving ones would drop writes from the middle.
 */
export function readBatches(data: Buffer): BatchLogEnd {
  let first: number | undefined;
  let next = 0;
  const ended = readRecords(data, (head) => {
    if (head.length < BATCH_HEAD_BYTES) return false;
    const sequence = head.readUInt32LE(0) + head.readUInt32LE(4) * 2 ** 32;
    if (first !== undefined && sequence !== next) return false;
    first ??= sequence;
    next = sequence + head.readUInt32LE(8);
    return true;
  });
  return { ...ended, first, next };
}

/** Whether LevelDB would read anything after `end`: an intact record there, or any data from the next block on. */
export function hasReadableDataAfter(data: Buffer, end: number): boolean {
  return isIntact(data, end) || !isZeros(data.subarray(blockAfter(end)));
}

/**
 * Whether a later sync mark proves that the blank sector after `end` was once durable, so that no crash explains it.
 * `end` is where the intact records end.
 */
export function wasSynced(data: Buffer, end: number): boolean {
  const nextBlock = blockAfter(end);
  let isMarked = false;
  for (let at = end + 1; at + HEADER_BYTES <= data.length;) {
    if (!isIntact(data, at)) {
      // Every block starts with a record. At other offsets user data may look like one.
      at = at < nextBlock ? at + 1 : blockAfter(at);
      continue;
    }
    if (isMarked) return true;
    at = endOf(data, at);
    isMarked = data.subarray(at - SYNCED.length, at).equals(SYNCED);
  }
  return false;
}

/** The offset of the block after the one that contains `at`. */
const blockAfter = (at: number): number => at - (at % BLOCK_BYTES) + BLOCK_BYTES;

const endOf = (data: Buffer, at: number): number => at + HEADER_BYTES + data.readUInt16LE(at + 4);

/** Whether a record with a valid checksum starts at `at`. */
function isIntact(data: Buffer, at: number): boolean {
  if (at + HEADER_BYTES > data.length) return false;
  const type = data[at + 6] as number;
  if (type < FULL || type > LAST) return false;
  const next = endOf(data, at);
  if (next > data.length) return false;
  return masked(crc32c(data.subarray(at + 6, next))) === data.readUInt32LE(at);
}

/** Classifies the record at `at`, which is not intact. */
function faultAt(data: Buffer, at: number): Fault {
  const blockEnd = blockAfter(at);
  const claimed = endOf(data, at);
  const follower = intactAfter(data, at, blockEnd);
  // An intact record inside the claimed length means that the append was cut short, unless only the length field is
  // damaged.
  const isOver = follower !== undefined && follower < claimed;
  if (isOver && masked(crc32c(data.subarray(at + 6, follower))) !== data.readUInt32LE(at)) return undefined;
  if (hasBlankSector(data, at, Math.min(claimed, blockEnd, data.length))) return 'blank';
  return follower === undefined && claimed <= blockEnd && claimed > data.length ? undefined : 'damage';
}

/**
 * A file system extends a file before it writes the new data. So a sector that a power failure left unwritten reads as
 * zeros, entirely or from some offset to its end.
 */
function hasBlankSector(data: Buffer, from: number, to: number): boolean {
  for (let sector = from - (from % SECTOR_BYTES); sector < to; sector += SECTOR_BYTES) {
    const end = Math.min(sector + SECTOR_BYTES, data.length);
    if (isZeros(data.subarray(Math.max(from, sector, end - BLANK_BYTES), end))) return true;
  }
  // The zeros may begin in the last bytes of the fragment, and continue to the end of the file.
  return isZeros(data.subarray(to - 1)) && isZeros(data.subarray(-BLANK_BYTES));
}

const isZeros = (bytes: Buffer): boolean => bytes.every((byte) => byte === 0);

/** The offset of the first intact record between `at` and `to`. */
function intactAfter(data: Buffer, at: number, to: number): number | undefined {
  for (let next = at + 1; next < to && next + HEADER_BYTES <= data.length; next++)
    if (isIntact(data, next)) return next;
  return undefined;
}

/** Whether an intact record starts anywhere after `end`. */
export function hasIntactRecordAfter(data: Buffer, end: number): boolean {
  for (let at = end + 1; at + HEADER_BYTES <= data.length; at++) {
    if ((data[at + 6] as number) <= FIRST && isIntact(data, at)) return true;
  }
  return false;
}
