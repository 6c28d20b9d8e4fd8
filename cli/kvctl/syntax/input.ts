// Reads standard input: scripts, passwords and values, whichever editor or shell wrote them.

import { readSync } from 'node:fs';
import { decodeText, markedEncoding, NOT_TEXT } from '../../../src/text-file.js';
import { startTimer } from '../../../src/timer.js';
import { refuse } from '../exit.js';
import { fromBytes, fromUtf8, type Warn } from '../text.js';

/** The size of UTF-8's byte-order mark, which is the longest. */
const MARK_BYTES = 3;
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

/** Decodes what was read from standard input. Throws ExitError. */
export const inputText = (bytes: Uint8Array): string => decodeText(bytes) ?? refuse(`standard input: ${NOT_TEXT}`);

/** The byte-order mark of UTF-16 that `readStdinLine` has taken from standard input. It applies to the rest, too. */
let takenMark: Buffer = Buffer.alloc(0);
const withMark = (bytes: Buffer): Buffer => (markedEncoding(bytes) ? bytes : Buffer.concat([takenMark, bytes]));

/** In UTF-16, other characters contain the byte of a newline too. */
function endsWithNewline(line: Buffer): boolean {
  const encoding = markedEncoding(line);
  if (encoding === undefined || encoding === 'utf-8') return line.at(-1) === NEWLINE;
  if (line.length % 2 !== 0) return false;
  const last = line.subarray(-2);
  return (encoding === 'utf-16le' ? last.readUInt16LE() : last.readUInt16BE()) === NEWLINE;
}

/**
 * Returns the next line of standard input as text, or undefined at its end. Later lines stay unread, for `txn`.
 * Throws ExitError.
 */
export function readStdinLine(): string | undefined {
  let bytes = Buffer.alloc(0);
  const byte = Buffer.alloc(1);
  while (!endsWithNewline(withMark(bytes)) && readSome(byte) === 1) bytes = Buffer.concat([bytes, byte]);
  if (bytes.length === 0) return undefined;
  const line = withMark(bytes);
  if (markedEncoding(line)?.startsWith('utf-16')) takenMark = line.subarray(0, 2);
  return inputText(line).replace(/\r?\n$/, '');
}

/** Returns a value as a byte string. Values may be binary, so a byte-order mark is reported and never removed. */
export function parseValue(bytes: Uint8Array, warn: Warn): string {
  const encoding = markedEncoding(bytes)
    ?.replace(/[lb]e$/, '')
    .toUpperCase();
  if (encoding !== undefined)
    warn(`the value starts with a ${encoding} byte-order mark; it is stored byte for byte, as in etcdctl`);
  return fromBytes(bytes);
}

/**
 * Returns the password in a file, which must be one word: etcdctl takes only the first, so the whole text would be
 * another password than the same script has set there. Throws ExitError. Messages never quote the input.
 */
export function parsePassword(bytes: Uint8Array, warn: Warn): string {
  const text = inputText(bytes);
  const [, password = '', rest = ''] = /^[^\S\r\n]*(\S*)(.*)$/s.exec(text) ?? [];
  if (password === '')
    refuse('the first line of standard input has no password; "user add --no-password" creates a user without one');
  // Some scripts repeat the password, as for the prompt.
  const [restOfLine = '', ...lines] = rest.split('\n').map((line) => line.trim());
  if (restOfLine !== '' || lines.some((line) => line !== '' && line !== password))
    refuse(
      'the text after the first word of standard input would be ignored: for a password with spaces, leave out --interactive=false and write it on two lines',
    );
  if (markedEncoding(bytes) !== undefined)
    warn('standard input has a byte-order mark or is UTF-16; the password is its decoded text');
  return password;
}

/** Returns the function that converts each chunk of a script that begins with `head`, and that throws ExitError. */
function converterFor(head: Buffer): (chunk: Uint8Array) => string {
  const encoding = markedEncoding(head);
  // A script without a mark may contain binary values, but it begins with a word or an empty line.
  if (encoding === undefined && head.subarray(0, 2).includes(0)) refuse(`standard input: ${NOT_TEXT}`);
  if (encoding === undefined || encoding === 'utf-8') return fromBytes;
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (chunk) => {
    try {
      return fromUtf8(decoder.decode(chunk, { stream: true }));
    } catch {
      return refuse(`standard input: ${NOT_TEXT}`);
    }
  };
}

/** Converts a stream of text to byte strings without a byte-order mark. UTF-16 becomes UTF-8; other bytes pass unchanged. */
async function* decodeChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let head: Buffer = Buffer.alloc(0);
  let convert: ((chunk: Uint8Array) => string) | undefined;
  for await (const chunk of chunks) {
    if (convert !== undefined) {
      yield convert(chunk);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    // A single newline typed at a prompt must be delivered at once.
    if (head.length < MARK_BYTES && !head.includes(NEWLINE)) continue;
    head = withMark(head);
    convert = converterFor(head);
    yield convert(markedEncoding(head) === 'utf-8' ? head.subarray(MARK_BYTES) : head);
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
