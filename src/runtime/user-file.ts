// Reads the files that users write: configuration, passwords, tokens, keys and certificates. No other module reads
// them (test/architecture/user-files.test.ts), so all accept the same encodings and fail with the same messages.

import { closeSync, createReadStream, openSync, readSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { ConfigError } from '../errors.js';
import { invisibleEndOf } from '../terminal-text.js';
import { decodeText, NOT_TEXT } from '../text-file.js';

/** Far more than any such file has. A snapshot or /dev/urandom, named by mistake, must not fill the memory. */
const FILE_BYTES_MAX = 32 * 2 ** 20;
const READ_BYTES = 64 * 1024;

export class UserFile {
  /** What the file is for and its path, as messages begin: `--zone-file /etc/zone`. */
  readonly name: string;
  /** For formats that may be binary or have their own decoder: raw keys, PEM and DER. */
  readonly bytes: Buffer;

  constructor(name: string, bytes: Buffer) {
    this.name = name;
    this.bytes = bytes;
  }

  /** Returns the text without a byte-order mark, and with `\n` for every line ending. Throws ConfigError. */
  text(): string {
    const text = decodeText(this.bytes) ?? this.fail(NOT_TEXT);
    return text.replace(/\r\n?/g, '\n');
  }

  /** Returns a password or token, with any spaces that it has. Throws ConfigError if the line is empty. */
  firstLine(): string {
    return this.text().split('\n', 1)[0] || this.fail('its first line is empty');
  }

  /** Throws ConfigError. */
  json(): unknown {
    const text = this.text();
    try {
      return JSON.parse(text);
    } catch (error) {
      // The parser's message may quote the file, which may hold passwords.
      const position = /at position (\d+)/.exec((error as Error).message)?.[1];
      const line = position === undefined ? '' : ` in line ${text.slice(0, Number(position)).split('\n').length}`;
      this.fail(`it is not valid JSON${line}: use double quotes, and no comments or trailing commas`);
    }
  }

  /** Throws a ConfigError that names the file. */
  fail(problem: string): never {
    throw new ConfigError(`${this.name}: ${problem}`);
  }
}

function unreadable(what: string, path: string, error: unknown): ConfigError {
  const { code = '', message } = error as NodeJS.ErrnoException;
  const character = invisibleEndOf(path);
  const hint = character === undefined ? '' : `, and the path ends in ${character}: remove that character`;
  const missing = `there is no such file${isAbsolute(path) ? '' : ` in ${process.cwd()}`}${hint}`;
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: missing,
    ENOTDIR: missing,
    EACCES: 'permission denied',
    EISDIR: 'it is a directory, not a file',
  };
  return new ConfigError(`${what} ${path}: ${reasons[code] ?? message}`, { cause: error });
}

class Chunks {
  readonly all: Buffer[] = [];
  #bytes = 0;

  add(chunk: Buffer): void {
    this.all.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes > FILE_BYTES_MAX) throw new Error(`it is larger than ${FILE_BYTES_MAX / 2 ** 20} MiB`);
  }
}

/** `what` is the flag or the purpose of the file, for messages. `path` may be a pipe. Throws ConfigError. */
export function readUserFile(what: string, path: string): UserFile {
  const chunks = new Chunks();
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    for (let bytes = readSync(file, buffer); bytes > 0; bytes = readSync(file, buffer))
      chunks.add(Buffer.from(buffer.subarray(0, bytes)));
  } catch (error) {
    throw unreadable(what, path, error);
  } finally {
    if (file !== undefined) closeSync(file);
  }
  return new UserFile(`${what} ${path}`, Buffer.concat(chunks.all));
}

/** Like `readUserFile`, for a running member, which must not stall on a pipe that has no writer. */
export async function readUserFileAsync(what: string, path: string): Promise<UserFile> {
  const chunks = new Chunks();
  try {
    for await (const chunk of createReadStream(path)) chunks.add(chunk);
  } catch (error) {
    throw unreadable(what, path, error);
  }
  return new UserFile(`${what} ${path}`, Buffer.concat(chunks.all));
}
