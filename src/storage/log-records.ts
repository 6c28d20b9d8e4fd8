// A log batch is a sequence of records, each of one group. Batches have checksums, so records need none.
//
// | offset | field |
// | --- | --- |
// | 0 | kind |
// | 1 | group |
// | 5 | length of the body, which starts at offset 9 |

import { limits } from '../limits.js';
import type { Entry, EntryType, HardState } from '../raft/raft-types.js';
import { fromPointText, toPointText } from './point-text.js';
import type { LogPoint } from './storage-types.js';

export const RecordKind = {
  /** Consecutive entries of one term. They replace all existing entries from their first index on. */
  entries: 0,
  /** Entries that the cleaner has rewritten. Unlike `entries`, they do not truncate later entries. */
  moved: 1,
  hardState: 2,
  /** A snapshot point: entries up to its index are no longer needed. */
  point: 3,
  /** A snapshot point that empties the log, which continues after it. */
  restart: 4,
  owner: 5,
} as const;
export type RecordKind = (typeof RecordKind)[keyof typeof RecordKind];

/**
 * Says whether this log or the LevelDB of a release before 0.1.0 is authoritative; see src/migrations/level-log.ts. [compat:data]
 */
export const Owner = { begins: 0, whole: 1, left: 2 } as const;
export type Owner = (typeof Owner)[keyof typeof Owner];

export interface LogRecord {
  readonly kind: RecordKind;
  readonly group: number;
  readonly body: Buffer;
}

export interface Run {
  readonly first: number;
  readonly last: number;
  readonly term: number;
}

const HEAD_BYTES = 9;
const RUN_HEAD_BYTES = 20;
const ENTRY_HEAD_BYTES = 5;
const HARD_STATE_BYTES = 24;

/** Builds a batch in a buffer that is reused for the next batch. */
export class RecordWriter {
  #buffer = Buffer.allocUnsafeSlow(limits.logBufferFirstBytes);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  get data(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  reset(): void {
    this.#length = 0;
    if (this.#buffer.length > limits.logBufferKeptBytes)
      this.#buffer = Buffer.allocUnsafeSlow(limits.logBufferFirstBytes);
  }

  /** Writes a record header, and returns the offset of the body. */
  #begin(kind: RecordKind, group: number, bytes: number): number {
    const at = this.#length;
    const end = at + HEAD_BYTES + bytes;
    if (end > this.#buffer.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(2 * this.#buffer.length, end));
      this.#buffer.copy(larger, 0, 0, at);
      this.#buffer = larger;
    }
    this.#buffer[at] = kind;
    this.#buffer.writeUInt32LE(group, at + 1);
    this.#buffer.writeUInt32LE(bytes, at + 5);
    this.#length = end;
    return at + HEAD_BYTES;
  }

  /** Writes a record with an already encoded body. Like the methods below, it returns the number of bytes written. */
  copy(kind: RecordKind, group: number, body: Uint8Array): number {
    const at = this.#begin(kind, group, body.length);
    this.#buffer.set(body, at);
    return HEAD_BYTES + body.length;
  }

  /** Writes elements [from, to) of `entries`, which must have the same term. */
  entries(group: number, entries: readonly Entry[], from: number, to: number, kind: RecordKind): number {
    let bytes = RUN_HEAD_BYTES;
    for (let i = from; i < to; i++) bytes += ENTRY_HEAD_BYTES + (entries[i] as Entry).data.length;
    let at = this.#begin(kind, group, bytes);
    const buffer = this.#buffer;
    const { index, term } = entries[from] as Entry;
    buffer.writeDoubleLE(index, at);
    buffer.writeDoubleLE(term, at + 8);
    buffer.writeUInt32LE(to - from, at + 16);
    at += RUN_HEAD_BYTES;
    for (let i = from; i < to; i++) {
      const { type, data } = entries[i] as Entry;
      buffer.writeUInt32LE(data.length, at);
      buffer[at + 4] = type;
      buffer.set(data, at + ENTRY_HEAD_BYTES);
      at += ENTRY_HEAD_BYTES + data.length;
    }
    return HEAD_BYTES + bytes;
  }

  hardState(group: number, { term, commit, vote }: HardState): number {
    const at = this.#begin(RecordKind.hardState, group, HARD_STATE_BYTES);
    this.#buffer.writeDoubleLE(term, at);
    this.#buffer.writeDoubleLE(commit, at + 8);
    this.#buffer.writeBigUInt64LE(vote, at + 16);
    return HEAD_BYTES + HARD_STATE_BYTES;
  }

  /**
   * Writes a record that says whether this log or the LevelDB of a release before 0.1.0 is authoritative. It applies to
   * the whole log instead of one group. [compat:data]
   */
  owner(owner: Owner): void {
    this.copy(RecordKind.owner, 0, Buffer.from([owner]));
  }

  point(group: number, point: LogPoint, kind: RecordKind): number {
    return this.copy(kind, group, Buffer.from(toPointText(point)));
  }
}

export const ownerOf = ({ body }: LogRecord): Owner => body[0] as Owner;

export function* recordsOf(data: Uint8Array): Generator<LogRecord> {
  const buffer = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  for (let at = 0; at < buffer.length;) {
    const end = at + HEAD_BYTES + buffer.readUInt32LE(at + 5);
    yield {
      kind: buffer[at] as RecordKind,
      group: buffer.readUInt32LE(at + 1),
      body: buffer.subarray(at + HEAD_BYTES, end),
    };
    at = end;
  }
}

export const recordBytes = ({ body }: LogRecord): number => HEAD_BYTES + body.length;

export function runOf({ body }: LogRecord): Run {
  const first = body.readDoubleLE(0);
  return { first, last: first + body.readUInt32LE(16) - 1, term: body.readDoubleLE(8) };
}

/** Decodes those entries from `from` to `to` that the record holds. Their data shares the record's memory. */
function entriesOf(record: LogRecord, from: number, to: number): Entry[] {
  const { body } = record;
  const { first, last, term } = runOf(record);
  const out: Entry[] = [];
  let at = RUN_HEAD_BYTES;
  for (let index = first; index <= Math.min(last, to); index++) {
    const begin = at + ENTRY_HEAD_BYTES;
    const end = begin + body.readUInt32LE(at);
    if (index >= from) out.push({ index, term, type: body[at + 4] as EntryType, data: body.subarray(begin, end) });
    at = end;
  }
  return out;
}

export const hardStateOf = ({ body }: LogRecord): HardState => ({
  term: body.readDoubleLE(0),
  commit: body.readDoubleLE(8),
  vote: body.readBigUInt64LE(16),
});

export const pointOf = ({ body }: LogRecord): LogPoint => fromPointText(body.toString());

/**
 * Returns consecutive entries of a group from a batch, starting at `from` and ending at `to` at the latest; none if the
 * batch does not hold `from`. A later record in the batch replaces the entries of an earlier one from its first index
 * on.
 */
export function entriesIn(data: Uint8Array, group: number, from: number, to: number): Entry[] {
  let found: LogRecord | undefined;
  let end = to;
  for (const record of recordsOf(data)) {
    if (record.group !== group || record.kind > RecordKind.moved) continue;
    const { first, last } = runOf(record);
    if (first <= from && from <= last) {
      found = record;
      end = to;
    } else if (record.kind === RecordKind.entries && first > from) end = Math.min(end, first - 1);
  }
  return found === undefined ? [] : entriesOf(found, from, end);
}
