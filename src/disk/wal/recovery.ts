// Recovers a log when it is opened: finds the chain of consecutive batches from the oldest needed batch to the newest
// one.
//
// The last batch may be followed by a batch torn by a crash, or by stale data from an earlier use of the log file.
// Neither was acknowledged. Any evidence that a further batch had been durable means corruption.

import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import { type Batch, batchAt, headAt, isDamagedHeader, SECTOR_BYTES } from './batch.js';
import type { LogFile, UsedFile } from './log-files.js';

export interface Found {
  /** Oldest first. */
  readonly logFiles: UsedFile[];
  readonly free: LogFile[];
  /**
   * Number and checksum of the last batch, and the oldest batch that it records as needed. `last` is 0 for an empty
   * log.
   */
  readonly last: number;
  readonly checksum: number;
  readonly needed: number;
  /** The last batch that the log records as durable. */
  readonly durable: number;
}

type End = Pick<Batch, 'number' | 'checksum' | 'needed' | 'durable'>;

const EMPTY: End = { number: 0, checksum: 0, needed: 1, durable: 0 };

interface Content {
  readonly file: LogFile;
  readonly buffer: Buffer;
  readonly batches: readonly Batch[];
  /** The offset at which the batches end. */
  readonly bytes: number;
}

const follows = (batch: Batch, before: End): boolean =>
  batch.number === before.number + 1 && batch.previous === before.checksum;

function contentOf(file: LogFile, spare?: Buffer): Content {
  const buffer = file.read(0, file.length, spare);
  const batches: Batch[] = [];
  let bytes = 0;
  for (;;) {
    const batch = batchAt(buffer, bytes);
    const before = batches.at(-1);
    if (typeof batch === 'string' || (before !== undefined && !follows(batch, before))) break;
    batches.push(batch);
    bytes += batch.bytes;
  }
  return { file, buffer, batches, bytes };
}

/** Finds and replays the batches of a log. Throws CorruptionError if a needed batch is damaged or missing. */
export function findBatches(
  path: string,
  files: readonly LogFile[],
  replay: (data: Uint8Array, batch: number) => void,
): Found {
  const firstOf = new Map<LogFile, number>();
  for (const file of files) {
    const head = headAt(file.read(0, SECTOR_BYTES), 0);
    if (head !== undefined) firstOf.set(file, head.number);
  }
  const first = (file: LogFile): number => firstOf.get(file) ?? 0;
  const begun = [...firstOf.keys()].sort((a, b) => first(a) - first(b));
  const newest = lastOf(begun);
  const end = newest?.batches.at(-1) ?? EMPTY;
  const logFiles: UsedFile[] = [];
  let before: End | undefined;
  for (const content of newest === undefined ? [] : chainTo(newest, begun, (file) => first(file) <= end.needed)) {
    const { file, batches, bytes } = content;
    const [head] = batches;
    const isPart = head !== undefined && (before === undefined ? head.number <= end.needed : follows(head, before));
    if (isPart) {
      logFiles.push({ file, first: head.number, offsets: replayed(batches, replay), bytes });
      before = batches.at(-1);
    } else if (content === newest) {
      const next = before ?? { ...EMPTY, number: end.needed - 1 };
      const beginsWith = (other: LogFile): boolean =>
        first(other) === next.number + 1 ||
        isDamagedHeader(other.read(0, SECTOR_BYTES), 0, next.number + 1, next.checksum);
      const damaged = files.find(beginsWith);
      const last = logFiles.at(-1);
      throw damaged === undefined && last !== undefined
        ? damage(last.file.path, last.bytes, next)
        : damage(damaged?.path ?? path, damaged === undefined ? -1 : 0, next);
    }
    // Otherwise the log file is stale: a crash interrupted its use, or its batches are obsolete.
  }
  const used = new Set(logFiles.map(({ file }) => file));
  const free = files.filter((file) => !used.has(file));
  if (newest !== undefined) checkEnd(newest.file, newest.bytes, end);
  for (const file of free) checkEnd(file, 0, end);
  return { logFiles, free, last: end.number, checksum: end.checksum, needed: end.needed, durable: end.durable };
}

/**
 * Throws CorruptionError for a length that no log file is created with. The batches that a truncation has removed from the
 * last log file leave no other evidence.
 */
export function checkLengths(files: readonly LogFile[], lengthMin: number): void {
  const cut = files.find(({ length }) => length < lengthMin || length % SECTOR_BYTES !== 0);
  if (cut !== undefined) throw new CorruptionError(cut.path, cut.length, 'the log file is truncated', DAMAGE_REMEDY);
}

/** Pops files from the end of `files` until one holds a batch, and returns its content. */
function lastOf(files: LogFile[]): Content | undefined {
  for (let file = files.pop(); file !== undefined; file = files.pop()) {
    const content = contentOf(file);
    if (content.batches.length > 0) return content;
  }
  return undefined;
}

/**
 * Yields the log files from the newest one that satisfies `isFirst` up to `newest`. A content is valid until the next
 * one is read into the same memory, which spares a long log page faults and garbage collections.
 */
function* chainTo(newest: Content, older: readonly LogFile[], isFirst: (file: LogFile) => boolean) {
  if (!isFirst(newest.file)) {
    let at = older.findLastIndex(isFirst);
    while (at > 0 && contentOf(older[at] as LogFile).batches.length === 0) at--;
    let content: Content | undefined;
    for (const file of older.slice(Math.max(0, at))) {
      content = contentOf(file, content?.buffer);
      yield content;
    }
  }
  yield newest;
}

/** Replays the batches, and returns the offset of each. */
function replayed(batches: readonly Batch[], replay: (data: Uint8Array, batch: number) => void): number[] {
  let at = 0;
  return batches.map(({ data, number, bytes }) => {
    replay(data, number);
    at += bytes;
    return at - bytes;
  });
}

const damage = (file: string, at: number, before: Pick<End, 'number'>): CorruptionError =>
  new CorruptionError(file, at, `batch ${before.number + 1} of the log is damaged`, DAMAGE_REMEDY);

/** Throws CorruptionError if there is evidence that the batch after `end` had been durable. */
function checkEnd(file: LogFile, from: number, end: End): void {
  const next = end.number + 1;
  const logFile = file.read(0, file.length);
  const head = headAt(logFile, from);
  const isNext = head?.number === next && head.previous === end.checksum;
  if (isNext ? batchAt(logFile, from) === 'damaged' : isDamagedHeader(logFile, from, next, end.checksum)) {
    throw damage(file.path, from, end);
  }
  for (let at = from; at + SECTOR_BYTES <= logFile.length; at += SECTOR_BYTES) {
    const mayProve = logFile.readDoubleLE(at + 8) > next && logFile.readDoubleLE(at + 16) >= next;
    if (mayProve && headAt(logFile, at) !== undefined) throw damage(file.path, from, end);
  }
}
