// Reads standard input: scripts, passwords and values, whichever editor or shell wrote them.

import { isUtf8 } from 'node:buffer';
import { readSync } from 'node:fs';
import { decodeTextFile, detectEncoding, hasBomOrUtf16 } from '../../../src/text-file.js';
import { startTimer } from '../../../src/timer.js';
import { refuse } from '../exit.js';
import { fromBytes, fromUtf8, type Warn } from '../text.js';

/** The byte-order marks of UTF-8, UTF-16LE and UTF-16BE, as byte strings. */
const UTF8_BOM = '\xef\xbb\xbf';
const BOMS = [UTF8_BOM, '\xff\xfe', '\xfe\xff'];
const NEWLINE = 0x0a;
const CHUNK_BYTES = 65_536;
const RETRY_MS = 10;

/** Reads into `buffer`, and returns how many bytes it has read: 0 at the end, or if standard input is closed. Throws ExitError. */
function readSome(buffer: Buffer): number {
  for (;;) {
    try {
      return readSync(0, buffer);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === 'EOF' || code === 'EBADF') return 0;
      if (code !== 'EAGAIN') refuse(`standard input cannot be read: ${message}`);
      // Another process has made the pipe non-blocking, and its writer is slow.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
}

/** Returns all of standard input. Throws ExitError. */
export function readStdin(): Buffer {
  const chunks: Buffer[] = [];
  const buffer = Buffer.alloc(CHUNK_BYTES);
  for (let size = readSome(buffer); size > 0; size = readSome(buffer))
    chunks.push(Buffer.copyBytesFrom(buffer, 0, size));
  return Buffer.concat(chunks);
}

/** Returns the next line of standard input as text, or undefined at its end. Later lines stay unread, for `txn`. */
export function readStdinLine(): string | undefined {
  const bytes: number[] = [];
  const byte = Buffer.alloc(1);
  while (bytes.at(-1) !== NEWLINE && readSome(byte) === 1) bytes.push(...byte);
  // In UTF-16LE, a zero byte follows the newline.
  if (detectEncoding(Buffer.from(bytes)) === 'utf-16le' && readSome(byte) === 1) bytes.push(...byte);
  return bytes.length === 0 ? undefined : decodeTextFile(Buffer.from(bytes)).replace(/\r?\n$/, '');
}

/** Returns a value as a byte string. Values may be binary, so a byte-order mark is reported and never removed. */
export function parseValue(bytes: Uint8Array, warn: Warn): string {
  const value = fromBytes(bytes);
  const bom = BOMS.find((each) => value.startsWith(each));
  if (bom !== undefined) {
    const encoding = bom === UTF8_BOM ? 'UTF-8' : 'UTF-16';
    warn(`the value starts with a ${encoding} byte-order mark; it is stored byte for byte, as in etcdctl`);
  }
  return value;
}

/**
 * Returns the password in a file, which must be one word: etcdctl takes only the first, so the whole text would be
 * another password than the same script has set there. Throws ExitError. Messages never quote the input.
 */
export function parsePassword(bytes: Uint8Array, warn: Warn): string {
  const text = decodeTextFile(bytes);
  const isValid = detectEncoding(bytes) === 'utf-8' ? isUtf8(bytes) : !/[\0\ufffd]/.test(text);
  if (!isValid) refuse('the password on standard input is not valid UTF-8 or UTF-16; save the file as UTF-8');
  const [, password = '', rest = ''] = /^[^\S\r\n]*(\S*)(.*)$/s.exec(text) ?? [];
  if (password === '')
    refuse('the first line of standard input has no password; "user add --no-password" creates a user without one');
  // Some scripts repeat the password, as for the prompt.
  const [restOfLine = '', ...lines] = rest.split('\n').map((line) => line.trim());
  if (restOfLine !== '' || lines.some((line) => line !== '' && line !== password))
    refuse(
      'the text after the first word of standard input would be ignored: for a password with spaces, leave out --interactive=false and write it on two lines',
    );
  if (hasBomOrUtf16(bytes)) warn('standard input has a byte-order mark or is UTF-16; the password is its decoded text');
  return password;
}

/** Converts a stream of text to byte strings without a byte-order mark. UTF-16 becomes UTF-8; other bytes pass unchanged. */
async function* decodeChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let head = Buffer.alloc(0);
  let decode: ((chunk: Uint8Array) => string) | undefined;
  for await (const chunk of chunks) {
    if (decode !== undefined) {
      yield decode(chunk);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    const start = fromBytes(head);
    // Wait only for the rest of a byte-order mark: a single newline typed at a prompt must be delivered at once.
    if (BOMS.some((bom) => bom.length > start.length && bom.startsWith(start))) continue;
    const encoding = detectEncoding(head);
    const decoder = new TextDecoder(encoding);
    decode = encoding === 'utf-8' ? fromBytes : (bytes) => fromUtf8(decoder.decode(bytes, { stream: true }));
    yield start.startsWith(UTF8_BOM) ? start.slice(UTF8_BOM.length) : decode(head);
  }
}

/** Delivers the lines of a script as byte strings, as they arrive. */
export class LineReader {
  readonly #chunks: AsyncIterator<string, void>;
  #unread = '';

  constructor(chunks: AsyncIterable<Uint8Array> = process.stdin) {
    this.#chunks = decodeChunks(chunks);
  }

  /** Whether more than white space follows the lines that were read. It waits up to `waitMs` for the end of the input. */
  async hasMoreText(waitMs: number): Promise<boolean> {
    const late = Promise.withResolvers<undefined>();
    const timer = startTimer(waitMs, () => late.resolve(undefined));
    try {
      for (let text = this.#unread; !/[^ \t-\r]/.test(text);) {
        const chunk = await Promise.race([this.#chunks.next(), late.promise]);
        if (chunk === undefined || chunk.done === true) return false;
        text = chunk.value;
      }
      return true;
    } finally {
      timer.cancel();
    }
  }

  /** Returns a line without its newline, or undefined at the end of input. Text after the last newline is no line. */
  async next(): Promise<string | undefined> {
    let end = this.#unread.indexOf('\n');
    while (end < 0) {
      const chunk = await this.#chunks.next();
      if (chunk.done === true) return undefined;
      const inChunk = chunk.value.indexOf('\n');
      if (inChunk >= 0) end = this.#unread.length + inChunk;
      this.#unread += chunk.value;
    }
    const line = this.#unread.slice(0, end);
    this.#unread = this.#unread.slice(end + 1);
    return line;
  }
}
