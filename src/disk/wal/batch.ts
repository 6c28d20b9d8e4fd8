import { crc32 } from '../../checksum.js';
// The on-disk format of a log batch. It lets recovery distinguish a complete batch, a batch torn by a power failure, a
// batch that was damaged later, and stale bytes from an earlier use of the log file.
//
// A batch starts at a sector boundary. Disks write each sector atomically, but in any order. So each sector ends with a
// stamp that identifies its batch, and the bytes that the stamps displace are appended after the data.
//
// | offset | header field |
// | --- | --- |
// | 0 | checksum (CRC-32) of everything that follows, including the data |
// | 4 | checksum of the rest of the header |
// | 8 | batch number |
// | 16 | the last batch that was durable when this one was written |
// | 24 | the oldest batch that was still needed at that time |
// | 32 | checksum of the previous batch |
// | 36 | life: a random number that is chosen each time the log is opened |
// | 40 | length of the data |

export const SECTOR_BYTES = 512;
const HEAD_BYTES = 48;
const HEAD_BEGINS = 8;
const SECTOR_WORDS = SECTOR_BYTES / 4;
const DATA_WORDS = SECTOR_WORDS - 1;

export interface BatchHeader {
  readonly number: number;
  /** The last batch that was on stable storage when this one was written. */
  readonly durable: number;
  /** The oldest batch that was still needed when this one was written. */
  readonly needed: number;
  /** Checksum of the previous batch. */
  readonly previous: number;
  readonly life: number;
}

export interface Batch extends BatchHeader {
  readonly checksum: number;
  readonly data: Buffer;
  /** Bytes that the batch occupies in the log file. */
  readonly bytes: number;
}

const wordsOf = (dataBytes: number): number => (HEAD_BYTES + dataBytes + 3) >>> 2;

/** Bytes that a batch with `dataBytes` of data occupies in a log file. */
export const bytesOf = (dataBytes: number): number => Math.ceil(wordsOf(dataBytes) / DATA_WORDS) * SECTOR_BYTES;

const stampOf = (number: number, life: number): number => (Math.imul(number, 0x9e3779b1) ^ life) >>> 0;

/**
 * Whether a sector ends with the expected stamp (the word that identifies its batch). Tolerates one flipped bit, so
 * that a damaged stamp is not mistaken for a torn write.
 */
function isStamp(found: number, stamp: number): boolean {
  const other = found ^ stamp;
  return (other & (other - 1)) === 0;
}

const wordsAt = (buffer: Buffer, at: number, bytes: number): Uint32Array =>
  new Uint32Array(buffer.buffer, buffer.byteOffset + at, bytes >>> 2);

/** Writes the batch to the start of `out`, which must be large enough, and returns its checksum. */
export function encodeBatch(out: Buffer, head: BatchHeader, data: Uint8Array): number {
  const end = HEAD_BYTES + data.length;
  out.writeDoubleLE(head.number, 8);
  out.writeDoubleLE(head.durable, 16);
  out.writeDoubleLE(head.needed, 24);
  out.writeUInt32LE(head.previous, 32);
  out.writeUInt32LE(head.life, 36);
  out.writeUInt32LE(data.length, 40);
  out.writeUInt32LE(0, 44);
  out.set(data, HEAD_BYTES);
  out.writeUInt32LE(crc32(out.subarray(HEAD_BEGINS, HEAD_BYTES)), 4);
  const checksum = crc32(out.subarray(4, end));
  out.writeUInt32LE(checksum, 0);
  const words = wordsAt(out, 0, bytesOf(data.length));
  out.fill(0, end, words.length * 4);
  stamp(words, wordsOf(data.length), stampOf(head.number, head.life));
  return checksum;
}

/**
 * Writes `value`, which identifies the batch, into the last word of each sector, and moves the displaced words to the
 * end of the data.
 */
function stamp(words: Uint32Array, dataWords: number, value: number): void {
  let free = dataWords;
  for (let last = SECTOR_WORDS - 1; last < words.length; last += SECTOR_WORDS) {
    if (last < dataWords) {
      if (free % SECTOR_WORDS === SECTOR_WORDS - 1) free++;
      words[free++] = words[last] as number;
    }
    words[last] = value;
  }
}

/** Reverses `stamp`: moves the displaced words back. */
function unstamp(words: Uint32Array, dataWords: number): void {
  let free = dataWords;
  for (let last = SECTOR_WORDS - 1; last < dataWords; last += SECTOR_WORDS) {
    if (free % SECTOR_WORDS === SECTOR_WORDS - 1) free++;
    words[last] = words[free++] as number;
  }
}

function hasAllStamps(words: Uint32Array, value: number): boolean {
  for (let last = SECTOR_WORDS - 1; last < words.length; last += SECTOR_WORDS) {
    if (!isStamp(words[last] as number, value)) return false;
  }
  return true;
}

/** The batch header at offset `at`, or undefined if there is no valid one. */
export function headAt(logFile: Buffer, at: number): BatchHeader | undefined {
  if (at + SECTOR_BYTES > logFile.length) return undefined;
  if (logFile.readUInt32LE(at + 4) !== crc32(logFile.subarray(at + HEAD_BEGINS, at + HEAD_BYTES))) return undefined;
  const head = {
    number: logFile.readDoubleLE(at + 8),
    durable: logFile.readDoubleLE(at + 16),
    needed: logFile.readDoubleLE(at + 24),
    previous: logFile.readUInt32LE(at + 32),
    life: logFile.readUInt32LE(at + 36),
  };
  // User data cannot imitate a header, because the last word of a sector always holds the batch's stamp and never user
  // data.
  const stamp = logFile.readUInt32LE(at + SECTOR_BYTES - 4);
  return head.number > 0 && isStamp(stamp, stampOf(head.number, head.life)) ? head : undefined;
}

/**
 * `none`: there is no valid header. `torn`: part of the batch was never written. `damaged`: the batch was written
 * completely and has changed since.
 */
export type Unreadable = 'none' | 'torn' | 'damaged';

/** The batch at offset `at`, or the reason why it is unreadable. The batch's data shares the memory of `logFile`. */
export function batchAt(logFile: Buffer, at: number): Batch | Unreadable {
  const head = headAt(logFile, at);
  if (head === undefined) return 'none';
  const length = logFile.readUInt32LE(at + 40);
  const bytes = bytesOf(length);
  if (at + bytes > logFile.length) return 'damaged';
  const words = wordsAt(logFile, at, bytes);
  if (!hasAllStamps(words, stampOf(head.number, head.life))) return 'torn';
  unstamp(words, wordsOf(length));
  const end = at + HEAD_BYTES + length;
  const checksum = logFile.readUInt32LE(at);
  if (checksum !== crc32(logFile.subarray(at + 4, end))) return 'damaged';
  return { ...head, checksum, data: logFile.subarray(at + HEAD_BYTES, end), bytes };
}

/** Whether offset `at` holds a damaged header of batch `number`, whose predecessor has the checksum `previous`. */
export function isDamagedHeader(logFile: Buffer, at: number, number: number, previous: number): boolean {
  if (at + SECTOR_BYTES > logFile.length || headAt(logFile, at) !== undefined) return false;
  const life = logFile.readUInt32LE(at + 36);
  const signs = [
    logFile.readDoubleLE(at + 8) === number,
    logFile.readUInt32LE(at + 32) === previous,
    isStamp(logFile.readUInt32LE(at + SECTOR_BYTES - 4), stampOf(number, life)),
  ];
  // Sectors are written atomically, so a header that was written and then damaged still matches at least two of these
  // signs.
  return signs.filter((sign) => sign).length >= 2;
}
