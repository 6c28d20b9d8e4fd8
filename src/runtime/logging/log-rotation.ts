// Rotation of a log file by size, with the settings and file names of lumberjack, the library that etcd uses:
// `kvd.log` becomes `kvd-2025-01-31T23-59-59.999.log`, optionally followed by `.gz`.

import { createReadStream, createWriteStream, existsSync, renameSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { join, type ParsedPath, parse, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

export interface LogRotation {
  /** A file is rotated before a line would take it beyond this size. */
  readonly bytesMax: number;
  /** Number of rotated files to keep; 0 keeps all. */
  readonly backupsMax: number;
  /** Rotated files older than this are removed; 0 keeps all. */
  readonly ageMsMax: number;
  /** File names have the local time instead of UTC. */
  readonly localTime: boolean;
  readonly compress: boolean;
}

const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3})$/;

/** The rotated files of one log file. */
export class LogBackups {
  readonly #path: string;
  readonly #parts: ParsedPath;
  readonly #rotation: LogRotation;
  readonly #onError: (error: Error) => void;
  #lastMs = 0;
  /** Cleanups run one at a time. Never rejects. */
  #cleaning: Promise<void> = Promise.resolve();

  constructor(path: string, rotation: LogRotation, onError: (error: Error) => void) {
    this.#path = resolve(path);
    this.#parts = parse(this.#path);
    this.#rotation = rotation;
    this.#onError = onError;
  }

  /** Renames the log file, if it still exists, to a name that no backup has. Throws the system's error. */
  rotate(): void {
    if (!existsSync(this.#path)) return;
    let ms = Math.max(Date.now(), this.#lastMs + 1);
    while (existsSync(this.#nameAt(ms)) || existsSync(`${this.#nameAt(ms)}.gz`)) ms++;
    this.#lastMs = ms;
    renameSync(this.#path, this.#nameAt(ms));
  }

  /** Removes and compresses backups in the background. */
  clean(): void {
    this.#cleaning = this.#cleaning.then(() => this.#clean()).catch(this.#onError);
  }

  #nameAt(ms: number): string {
    const offsetMs = this.#rotation.localTime ? new Date(ms).getTimezoneOffset() * 60_000 : 0;
    const timestamp = new Date(ms - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
    const { dir, name, ext } = this.#parts;
    return join(dir, `${name}-${timestamp}${ext}`);
  }

  /** Returns the timestamp in a backup's file name, or NaN if the file is not a backup of this log. */
  #timeOf(file: string): number {
    const { name, ext } = this.#parts;
    if (!file.startsWith(`${name}-`) || !file.endsWith(ext)) return Number.NaN;
    const match = TIMESTAMP.exec(file.slice(name.length + 1, file.length - ext.length));
    return match === null ? Number.NaN : Date.parse(match.slice(1).join(':') + (this.#rotation.localTime ? '' : 'Z'));
  }

  async #clean(): Promise<void> {
    const { backupsMax, ageMsMax, compress } = this.#rotation;
    const { dir } = this.#parts;
    const files = new Set(await readdir(dir));
    // A backup and its compressed copy count as one.
    const backups = [...new Set([...files].map((file) => file.replace(/\.gz$/, '')))]
      .map((file) => ({ file, ms: this.#timeOf(file) }))
      .filter(({ ms }) => !Number.isNaN(ms))
      .sort((a, b) => b.ms - a.ms);
    const kept: string[] = [];
    // Removal comes first, because compression needs space.
    for (const [newer, { file, ms }] of backups.entries()) {
      if ((backupsMax > 0 && newer >= backupsMax) || (ageMsMax > 0 && Date.now() - ms > ageMsMax)) {
        for (const suffix of ['', '.gz']) await rm(join(dir, file + suffix), { force: true });
      } else if (compress && files.has(file)) kept.push(join(dir, file));
    }
    for (const path of kept) {
      // The original is removed last, so the next cleanup repeats a compression that a crash interrupted.
      const { mode } = await stat(path);
      await pipeline(createReadStream(path), createGzip(), createWriteStream(`${path}.gz`, { mode, flush: true }));
      await rm(path);
    }
  }
}
