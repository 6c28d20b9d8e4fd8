import { tmpdir } from 'node:os';
import { deserialize, serialize } from 'node:v8';
import { RandomAccessFile } from '../../../../../src/disk/random-access-file.js';

/** Loads a value that a spool has stored. */
export type Stored<T> = () => Promise<T>;

/** Keeps values in an encrypted temporary file, so that memory does not grow with the prefix. */
export class Spool {
  #file: RandomAccessFile | undefined;

  /** Wait for one call before the next. */
  async store<T>(value: T): Promise<Stored<T>> {
    this.#file ??= await RandomAccessFile.temporary(tmpdir(), 'the temporary file of kvctl');
    const file = this.#file;
    const position = file.size;
    await file.append(serialize(value));
    return Spool.#loader(file, position, file.size - position);
  }

  /** A separate function, so that the closure cannot keep the value in memory. */
  static #loader<T>(file: RandomAccessFile, position: number, bytes: number): Stored<T> {
    return async () => deserialize(await file.read(position, bytes));
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}
