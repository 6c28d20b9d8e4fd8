// Follows the manifest of an open LevelDB, which starts a new one only when it is opened.

import { closeSync, fstatSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { systemCodeOf } from '../../runtime/io-errors.js';
import { noteReadError } from '../os/unreadable-files.js';
import { readRecords } from './log-format.js';
import { applyEdit, emptyManifest, type ListedTable, records } from './manifest.js';
import { damaged } from './table-format.js';

const PROBE = Buffer.alloc(1);

const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? -1;
export const currentIn = (folder: string): string => join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim());

export class ManifestTail {
  readonly #file: string;
  readonly #fd: number;
  readonly #manifest = emptyManifest();
  /** The end of the last complete record. */
  #end = 0;

  constructor(folder: string) {
    this.#file = currentIn(folder);
    this.#fd = openSync(this.#file, 'r');
  }

  /** The length of the records that have been read. */
  get bytes(): number {
    return this.#end;
  }

  get tables(): ListedTable[] {
    return [...this.#manifest.tables.values()];
  }

  /** The oldest log that has records which are in no table. */
  get #log(): string {
    return join(dirname(this.#file), `${String(this.#manifest.log).padStart(6, '0')}.log`);
  }

  /** The length of the oldest log that has not been flushed, or -1 if it is missing. */
  get logBytes(): number {
    return sizeOf(this.#log);
  }

  /** Whether LevelDB has begun another manifest. This one is then complete. */
  isReplaced(): boolean {
    return currentIn(dirname(this.#file)) !== this.#file;
  }

  /** Throws CorruptionError unless the records that have been read are still intact. */
  verify(): void {
    const { end } = readRecords(readFileSync(this.#file));
    if (end < this.#end) throw damaged(this.#file, end, 'a record is damaged or missing');
  }

  /** The tables that were added since the last call, even if they were removed again. Throws CorruptionError. */
  added(): readonly ListedTable[] {
    const start = this.#end;
    const added: ListedTable[] = [];
    try {
      if (readSync(this.#fd, PROBE, 0, 1, start) === 0) return added;
      const data = Buffer.allocUnsafe(fstatSync(this.#fd).size - start);
      for (const [edit, end] of records(data.subarray(0, readSync(this.#fd, data, 0, data.length, start)), start)) {
        added.push(...applyEdit(edit, this.#manifest));
        this.#end = end;
      }
    } catch (error) {
      if (systemCodeOf(error) !== undefined) throw noteReadError(this.#file, error);
      throw damaged(this.#file, this.#end, `the manifest cannot be read (${(error as Error).message})`);
    }
    return added;
  }

  /** The first file besides the tables that the next start would find missing or truncated. */
  missingFile(): string | undefined {
    const [current, log] = [join(dirname(this.#file), 'CURRENT'), this.#log];
    // LevelDB extends the manifest before it deletes a log, so the log is checked first.
    const [logBytes, manifestBytes] = [sizeOf(log), sizeOf(this.#file)];
    if (manifestBytes < this.#end) return this.#file;
    if (logBytes < 0 && manifestBytes === this.#end) return log;
    return sizeOf(current) > 0 ? undefined : current;
  }

  lists(table: number): boolean {
    return this.#manifest.tables.has(table);
  }

  close(): void {
    closeSync(this.#fd);
  }
}
