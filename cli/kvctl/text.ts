// kvctl keeps text in byte strings, with one character per byte (latin1). Keys and values thus pass through unchanged
// even if they are not valid UTF-8.

import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { escapeControlCharacters } from '../../src/terminal-text.js';

export const fromUtf8 = (text: string): string => Buffer.from(text, 'utf8').toString('latin1');
export const toBytes = (text: string): Buffer => Buffer.from(text, 'latin1');
export const fromBytes = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');

/** Formats bytes as `--hex` shows them. */
export const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex').replace(/../g, '\\x$&');

/** Decodes a byte string as UTF-8, for APIs that need ordinary text, such as paths and JSON names. */
export const toUtf8 = (text: string): string => toBytes(text).toString('utf8');

const REPLACEMENT = '\ufffd';

/** Returns the program's arguments as byte strings. On Linux this preserves bytes that are not valid UTF-8. */
export function rawArguments(argv: readonly string[]): string[] {
  if (argv.some((argument) => argument.includes(REPLACEMENT))) {
    try {
      const all = readFileSync('/proc/self/cmdline', 'latin1').split('\0').slice(0, -1);
      return argv.length === 0 ? [] : all.slice(-argv.length);
    } catch {
      // Only Linux exposes the raw arguments.
    }
  }
  return argv.map(fromUtf8);
}

/** A run of printable ASCII, a sequence with the shape of one UTF-8 character, or any single byte. */
const UTF8_PIECE = /[ -~]+|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|./gs;

/** Escapes control characters as `\uXXXX` and bytes that are not UTF-8 as `\xXX`. All other text is kept. Idempotent. */
export function escapeBytes(text: string): string {
  const bytes = toBytes(text);
  if (isUtf8(bytes)) return fromUtf8(escapeControlCharacters(bytes.toString()));
  return text.replace(UTF8_PIECE, (piece) => (isUtf8(toBytes(piece)) ? escapeBytes(piece) : hexOf(toBytes(piece))));
}

/** Escapes a key or name for use inside a line, so that on a terminal it cannot start a new line or column. */
export const inline = (text: string, stream: NodeJS.WriteStream = process.stdout): string =>
  stream.isTTY ? escapeBytes(text) : text;

/** Invariant: newline and tab are the only control characters that reach a terminal. A pipe or file gets the bytes unchanged. */
function writeTo(stream: NodeJS.WriteStream, text: string): void {
  stream.write(toBytes(stream.isTTY ? text.replace(/[^\n\t]+/g, escapeBytes) : text));
}

/** A pipe buffers only 64 KiB. Resolves when all output is written, which an exit would otherwise lose. */
export async function flushOutput(): Promise<void> {
  const unwritten = [process.stdout, process.stderr].filter((stream) => stream.writableLength > 0);
  await Promise.all(unwritten.map((stream) => new Promise((done) => stream.write('', done))));
}

export const write = (text: string): void => writeTo(process.stdout, text);
export const writeError = (text: string): void => writeTo(process.stderr, text);

/** Reports input that is accepted, but probably not read as its author meant it. `message` is a byte string. */
export type Warn = (message: string) => void;
export const warn: Warn = (message) => writeError(`Warning: ${message}\n`);
