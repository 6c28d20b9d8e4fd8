// Text inside the program is byte strings: one character a byte (latin1). Keys and values need not be
// UTF-8, and so come through unchanged.

import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { escapeControlCharacters } from '../../src/terminal-text.js';

export const fromUtf8 = (text: string): string => Buffer.from(text, 'utf8').toString('latin1');
export const toBytes = (text: string): Buffer => Buffer.from(text, 'latin1');
export const fromBytes = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');

/** As `--hex` shows them. */
export const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex').replace(/../g, '\\x$&');

/** What the bytes mean, for those who take text: paths, and names in JSON. */
export const toUtf8 = (text: string): string => toBytes(text).toString('utf8');

const REPLACEMENT = '\ufffd';

/** The program's arguments as byte strings, also where they are not valid UTF-8 (Linux). */
export function rawArguments(argv: readonly string[]): string[] {
  if (argv.some((argument) => argument.includes(REPLACEMENT))) {
    try {
      const all = readFileSync('/proc/self/cmdline', 'latin1').split('\0').slice(0, -1);
      return argv.length === 0 ? [] : all.slice(-argv.length);
    } catch {
      // Elsewhere than on Linux there is no way to them.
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

/** For a key or a name inside a line of output: on a terminal it cannot start a new line or column either. */
export const inline = (text: string, stream: NodeJS.WriteStream = process.stdout): string =>
  stream.isTTY ? escapeBytes(text) : text;

/** Invariant: newline and tab are the only control characters that reach a terminal. A pipe or file gets the bytes unchanged. */
function writeTo(stream: NodeJS.WriteStream, text: string): void {
  stream.write(toBytes(stream.isTTY ? text.replace(/[^\n\t]+/g, escapeBytes) : text));
}

export const write = (text: string): void => writeTo(process.stdout, text);
export const writeError = (text: string): void => writeTo(process.stderr, text);

/** Reports input that is accepted, but probably not read as its author meant it. `message` is a byte string. */
export type Warn = (message: string) => void;
export const warn: Warn = (message) => writeError(`Warning: ${message}\n`);
