// An encrypted file that is read and written sequentially.
//   magic     16 bytes
//   name      fingerprint of the key, 16 characters
//   pieces    length u32, then the piece, encrypted with its number as associated data
//   end       an empty piece whose associated data marks the end and holds the number of pieces
// A reader ignores what follows the end.

import { ConfigError, CorruptionError } from '../../errors.js';
import type { Random } from '../../runtime/ports.js';
import { nameOfKey } from './data-keys.js';
import { Sealer } from './sealer.js';

const MAGIC = Buffer.from('HEXKEEP SEALED 1', 'latin1');
const NAME_BYTES = 16;
export const HEAD_BYTES = MAGIC.length + NAME_BYTES;
const PIECE_BYTES_MAX = 1024 * 1024;
const REMEDY = 'Copy the file again from where it was saved, or use another one.';

/** None of the given keys opens a file. */
export class MissingKeyError extends ConfigError {}

/** The name of the key that a file needs, from its first HEAD_BYTES. Undefined if the file is not encrypted. */
export const keyNameIn = (start: Buffer): string | undefined =>
  start.subarray(0, MAGIC.length).equals(MAGIC) ? start.toString('latin1', MAGIC.length, HEAD_BYTES) : undefined;

/** Like `keyNameIn`. It consumes the first pieces. */
export const keyNameOfFile = async (pieces: AsyncIterable<Uint8Array>): Promise<string | undefined> =>
  keyNameIn(await new Reader(pieces).take(HEAD_BYTES));

const sealerOf = (secret: Uint8Array, random: Random, path: string): Sealer => {
  const key = { id: 0, secret };
  return new Sealer({ current: key, find: () => key }, random, 'file', path);
};
const associatedDataOf = (number: number, isEnd: boolean): Buffer =>
  Buffer.from(`${isEnd ? 'end' : 'piece'} ${number}`);

function framed(sealed: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32LE(sealed.length);
  return Buffer.concat([length, sealed]);
}

export async function* sealFile(
  pieces: AsyncIterable<Uint8Array>,
  key: Uint8Array,
  random: Random,
): AsyncGenerator<Uint8Array> {
  const sealer = sealerOf(key, random, '');
  yield Buffer.concat([MAGIC, Buffer.from(nameOfKey(key), 'latin1')]);
  let number = 0;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length; at += PIECE_BYTES_MAX) {
      yield framed(sealer.seal(associatedDataOf(number++, false), [piece.subarray(at, at + PIECE_BYTES_MAX)]));
    }
  }
  yield framed(sealer.seal(associatedDataOf(number, true), []));
}

/**
 * Decrypts a file. An unencrypted file passes through unchanged. `onOpened` gets the name of its key, if it has one. Throws
 * MissingKeyError without the right key, and CorruptionError if the file is damaged.
 */
export async function* openFile(
  path: string,
  pieces: AsyncIterable<Uint8Array>,
  keys: readonly Uint8Array[] | undefined,
  random: Random,
  onOpened: (keyName: string | undefined) => void = () => {},
): AsyncGenerator<Uint8Array> {
  const file = new Reader(pieces);
  const head = await file.take(HEAD_BYTES);
  const name = keyNameIn(head);
  if (name === undefined) {
    onOpened(undefined);
    yield head;
    yield* file.rest();
    return;
  }
  if (keys === undefined)
    throw new MissingKeyError(`${path} is encrypted with the key ${name}: give --encryption-key-file`);
  const key = keys.find((given) => nameOfKey(given) === name);
  if (key === undefined) {
    throw new MissingKeyError(
      `wrong encryption key: ${path} is encrypted with ${name}, but the provided key is ${keys.map(nameOfKey).join(', ')}`,
    );
  }
  onOpened(name);
  const sealer = sealerOf(key, random, path);
  for (let number = 0; ; number++) {
    const length = await file.take(4);
    const sealed = await file.take(length.length < 4 ? 0 : Math.min(length.readUInt32LE(), 2 * PIECE_BYTES_MAX));
    if (sealed.length === 0) throw new CorruptionError(path, -1, 'the file is truncated', REMEDY);
    const piece = sealer.find(associatedDataOf(number, false), sealed);
    if (piece === undefined) {
      if (sealer.find(associatedDataOf(number, true), sealed) !== undefined) return;
      throw new CorruptionError(path, -1, `piece ${number} is damaged (decryption failed)`, REMEDY);
    }
    yield piece;
  }
}

class Reader {
  readonly #pieces: AsyncIterator<Uint8Array>;
  #waiting: Buffer = Buffer.alloc(0);

  constructor(pieces: AsyncIterable<Uint8Array>) {
    this.#pieces = pieces[Symbol.asyncIterator]();
  }

  /** Returns the next `bytes` bytes, or fewer at the end of the file. */
  async take(bytes: number): Promise<Buffer> {
    while (this.#waiting.length < bytes) {
      const next = await this.#pieces.next();
      if (next.done === true) break;
      this.#waiting = Buffer.concat([this.#waiting, next.value]);
    }
    const taken = this.#waiting.subarray(0, bytes);
    this.#waiting = this.#waiting.subarray(bytes);
    return taken;
  }

  async *rest(): AsyncGenerator<Uint8Array> {
    yield this.#waiting;
    for (let next = await this.#pieces.next(); next.done !== true; next = await this.#pieces.next()) yield next.value;
  }
}
