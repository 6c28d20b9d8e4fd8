// Verifies the checksums of a LevelDB table file (LevelDB's doc/table_format.md). LevelDB checks them only with
// `verify_checksums` or `paranoid_checks`, and classic-level sets neither.

import { close, fstat, openSync, read } from 'node:fs';
import { open } from 'node:fs/promises';
import { promisify } from 'node:util';
import { uncompressSync } from 'snappy';
import { crc32c } from '../../checksum.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import { noteReadError } from '../os/unreadable-files.js';
import { masked } from './log-format.js';
import { KEY_TAIL_BYTES, varint } from './manifest.js';

export const FOOTER_BYTES = 48;
const TABLE_MAGIC = Buffer.from('57fb808b247547db', 'hex');
export const TRAILER_BYTES = 5;
/** Bytes of data blocks that are read and verified in one event-loop tick, unless a single block is larger. */
export const READ_BYTES: number = 512 * 1024;

/** The part of a `FileHandle` that verification uses. */
export interface OpenTable {
  readonly fd: number;
  stat(): Promise<{ readonly size: number }>;
  read(out: Buffer, at: number, length: number, position: number): Promise<{ readonly bytesRead: number }>;
  close(): Promise<void>;
}

const [statFile, readAt, closeFile] = [promisify(fstat), promisify(read), promisify(close)];

/** Returns undefined if the file cannot be opened. */
export function openTableSync(file: string): OpenTable | undefined {
  try {
    const fd = openSync(file, 'r');
    return { fd, stat: () => statFile(fd), read: (...span) => readAt(fd, ...span), close: () => closeFile(fd) };
  } catch {
    return undefined;
  }
}

export function damaged(file: string, offset: number, what: string): CorruptionError {
  return new CorruptionError(file, offset, what, DAMAGE_REMEDY);
}

/** Settles as `read` does, and notes its error. */
export const readable = <T>(file: string, read: Promise<T>): Promise<T> =>
  read.catch((error: unknown) => Promise.reject(noteReadError(file, error)));

/** `size`: the length that the manifest records. Rejects with CorruptionError, or with the error of opening the file. */
export async function verifyTable(file: string, size: number): Promise<void> {
  const handle = await readable(file, open(file, 'r'));
  await verifyOpenTable(handle, file, size).finally(() => handle.close());
}

export async function checkLength(handle: OpenTable, file: string, size: number): Promise<void> {
  const found = (await handle.stat()).size;
  if (found !== size || size < FOOTER_BYTES) {
    throw damaged(file, Math.min(found, size), `the table has ${found} bytes, but ${size} were written`);
  }
}

/** Like `verifyTable`, for an open file, which may have been unlinked since. */
export async function verifyOpenTable(handle: OpenTable, file: string, size: number): Promise<void> {
  await checkLength(handle, file, size);
  const read = async (start: number, end: number): Promise<Buffer> => {
    if (end > size) throw damaged(file, start, 'a block lies beyond the end of the table');
    const out = Buffer.allocUnsafe(end - start);
    const { bytesRead } = await readable(file, handle.read(out, 0, out.length, start));
    if (bytesRead !== out.length) throw damaged(file, start, 'the table is truncated');
    return out;
  };
  const steps = verification(file, size);
  for (let step = steps.next(); !step.done;) step = steps.next(await read(...step.value));
}

/** Verifies a whole table. It yields the spans that it needs, and uses their bytes only until the next step. */
export function* verification(file: string, size: number): Generator<[start: number, end: number], void, Buffer> {
  // The meta-index lists the Bloom filter, which is verified too: a damaged filter would hide existing keys.
  for (const index of indexesIn(file, size, yield [size - FOOTER_BYTES, size])) {
    const stored = yield [index.offset, endOf(index)];
    for (const run of runsOf(listedIn(file, index.offset, block(file, index.offset, stored)))) {
      verifyRun(file, run, yield [run.start, run.end]);
    }
  }
}

export function verifyRun(file: string, run: Run, bytes: Buffer): void {
  for (const one of run.blocks)
    verify(file, one.offset, bytes.subarray(one.offset - run.start, endOf(one) - run.start));
}

/**
 * Locates the meta-index block and the index block. The footer has no checksum, but a wrong position fails the block's
 * checksum.
 */
export function indexesIn(file: string, size: number, footer: Buffer): [meta: Handle, index: Handle] {
  if (!footer.subarray(-TABLE_MAGIC.length).equals(TABLE_MAGIC)) {
    throw damaged(file, size - TABLE_MAGIC.length, 'the table does not end with the magic number');
  }
  try {
    const [metaIndex, next] = blockHandle(footer, 0);
    return [metaIndex, blockHandle(footer, next)[0]];
  } catch (error) {
    throw damaged(file, size - FOOTER_BYTES, `the footer of the table cannot be read (${(error as Error).message})`);
  }
}

export const endOf = ({ offset, size }: Handle): number => offset + size + TRAILER_BYTES;

/** Adjacent blocks that one read covers. */
interface Run {
  readonly start: number;
  end: number;
  readonly blocks: Handle[];
}

export function runsOf(blocks: readonly Handle[]): Run[] {
  const runs: Run[] = [];
  for (const one of blocks) {
    const run = runs.at(-1);
    if (run?.end === one.offset && endOf(one) - run.start <= READ_BYTES) {
      run.end = endOf(one);
      run.blocks.push(one);
    } else runs.push({ start: one.offset, end: endOf(one), blocks: [one] });
  }
  return runs;
}

export interface Handle {
  readonly offset: number;
  readonly size: number;
}

export function blockHandle(bytes: Buffer, start: number): [Handle, next: number] {
  const [offset, middle] = varint(bytes, start);
  const [size, next] = varint(bytes, middle);
  return [{ offset, size }, next];
}

/** `stored`: a block with its trailer [compression u8][masked CRC-32C u32]. */
export function verify(file: string, offset: number, stored: Buffer): void {
  const end = stored.length - 4;
  if (masked(crc32c(stored.subarray(0, end))) !== stored.readUInt32LE(end)) {
    throw damaged(file, offset, 'a block is damaged (checksum does not match)');
  }
}

/** Decodes a Snappy block. Throws RangeError if it is malformed, or decodes to more or fewer bytes than it declares. */
export function decompress(input: Buffer): Buffer {
  try {
    return uncompressSync(input, { asBuffer: true }) as Buffer;
  } catch (error) {
    throw new RangeError((error as Error).message, { cause: error });
  }
}

export function block(file: string, offset: number, stored: Buffer): Buffer {
  verify(file, offset, stored);
  const compressed = stored[stored.length - TRAILER_BYTES] === 1;
  const body = stored.subarray(0, -TRAILER_BYTES);
  return compressed ? decompress(body) : body;
}

/** The block locations that an index or meta-index block lists. Its keys are prefix-compressed, and are skipped. */
export function listedIn(file: string, offset: number, body: Buffer): Handle[] {
  try {
    const restarts = body.readUInt32LE(body.length - 4);
    const end = body.length - 4 - 4 * restarts;
    const handles: Handle[] = [];
    for (let at = 0; at < end;) {
      const [, a] = varint(body, at);
      const [keyBytes, b] = varint(body, a);
      const [valueBytes, c] = varint(body, b);
      const value = c + keyBytes;
      handles.push(blockHandle(body, value)[0]);
      at = value + valueBytes;
    }
    return handles;
  } catch (error) {
    throw damaged(file, offset, `the index of the table cannot be read (${(error as Error).message})`);
  }
}

export interface TableEntry {
  /** The key, in the form of `toName`. */
  readonly name: string;
  readonly isPut: boolean;
  /** The type and the sequence number, as LevelDB appends them to the key. */
  readonly tail: string;
  readonly value: Buffer;
}

/** The entries of an uncompressed block in their order: by key, and the newest version of a key first. */
export function entriesIn(body: Buffer): TableEntry[] {
  const entries = [];
  const end = body.length - 4 - 4 * body.readUInt32LE(body.length - 4);
  for (let at = 0, key = ''; at < end;) {
    const [shared, a] = varint(body, at);
    const [keyBytes, b] = varint(body, a);
    const [valueBytes, c] = varint(body, b);
    key = key.slice(0, shared) + body.toString('latin1', c, c + keyBytes);
    at = c + keyBytes + valueBytes;
    const [name, tail] = [key.slice(0, -KEY_TAIL_BYTES), key.slice(-KEY_TAIL_BYTES)];
    entries.push({ name, isPut: tail[0] !== '\0', tail, value: body.subarray(c + keyBytes, at) });
  }
  return entries;
}

export const sequenceOf = ({ tail }: TableEntry): bigint => Buffer.from(tail, 'latin1').readBigUInt64LE() >> 8n;
