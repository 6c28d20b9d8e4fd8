// Segments of a log as files.

import { closeSync, constants, fdatasync, openSync, readSync, write, writeSync } from 'node:fs';
import { open, readdir, rename, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { startTimer } from '../../timer.js';
import type { Workload } from '../ports.js';
import type { SegmentFile, SegmentFolder } from '../segments.js';
import { LoopWrites } from './loop-writes.js';
import { syncFolder } from './sync.js';

const MiB = 1024 * 1024;
const NAME = /^(\d+)\.segment$/;
const UNFINISHED = '.new';
/** A disk takes some ms to discard a segment's blocks. With this a log shrinks by 160 MiB a second. */
const REST_AFTER_REMOVAL_MS = 50;

type Done = (error: Error | undefined) => void;

export class RealSegmentFolder implements SegmentFolder {
  readonly path: string;
  readonly lengthMin = MiB;
  readonly lengthMax = 8 * MiB;
  readonly #sync: boolean;
  readonly #loop: LoopWrites;
  #last = 0;

  constructor(path: string, sync: boolean, workload: Workload = { busy: 0 }) {
    this.path = path;
    this.#sync = sync;
    this.#loop = new LoopWrites(workload);
  }

  async open(): Promise<SegmentFile[]> {
    const files: SegmentFile[] = [];
    for (const name of await readdir(this.path)) {
      const path = join(this.path, name);
      if (name.endsWith(`.segment${UNFINISHED}`)) await unlink(path);
      const [, number] = NAME.exec(name) ?? [];
      if (number === undefined) continue;
      this.#last = Math.max(this.#last, Number(number));
      files.push(new RealSegment(path, (await stat(path)).size, this.#sync, this.#loop));
    }
    return files;
  }

  async create(length: number, isAwaited: () => boolean = () => true): Promise<SegmentFile> {
    const path = join(this.path, `${String(++this.#last).padStart(6, '0')}.segment`);
    try {
      await this.#fill(path + UNFINISHED, length, isAwaited);
      await rename(path + UNFINISHED, path);
    } catch (error) {
      // On a full disk it would take the room that the next attempt needs.
      await unlink(path + UNFINISHED).catch(() => {});
      throw error;
    }
    if (this.#sync) await syncFolder(this.path);
    return new RealSegment(path, length, this.#sync, this.#loop);
  }

  /**
   * Zeros, not only room: else a write would also have to say which blocks hold something by now. While the log is written they
   * go to the disk piece by piece, since its writes wait behind all that the disk has been given.
   */
  async #fill(path: string, length: number, isAwaited: () => boolean): Promise<void> {
    const file = await open(path, 'w', 0o600);
    try {
      const zeros = Buffer.alloc(Math.min(length, MiB));
      for (let at = 0; at < length; ) {
        at += (await file.write(zeros, 0, Math.min(zeros.length, length - at), at)).bytesWritten;
        if (this.#sync && (at === length || !isAwaited())) await file.sync();
      }
    } finally {
      await file.close();
    }
  }
}

function writeAll(file: number, at: number, data: Uint8Array, done: Done): void {
  write(file, data, 0, data.length, at, (error, written) => {
    if (error !== null) done(error);
    else if (written < data.length) writeAll(file, at + written, data.subarray(written), done);
    else done(undefined);
  });
}

function writeAllNow(file: number, at: number, data: Uint8Array): Error | undefined {
  try {
    for (let written = 0; written < data.length; )
      written += writeSync(file, data, written, data.length - written, at + written);
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

class RealSegment implements SegmentFile {
  readonly path: string;
  readonly length: number;
  readonly #sync: boolean;
  readonly #loop: LoopWrites;
  readonly #file: number;
  /** The same file, whose writes return when the disk has them: one call where there were two. */
  readonly #synced: number | undefined;
  /** Written without sync. */
  #isBehind = false;

  constructor(path: string, length: number, sync: boolean, loop: LoopWrites) {
    this.path = path;
    this.length = length;
    this.#sync = sync;
    this.#loop = loop;
    this.#file = openSync(path, constants.O_RDWR);
    // Not on Windows.
    const { O_DSYNC } = constants as Partial<typeof constants>;
    if (sync && O_DSYNC !== undefined) this.#synced = openSync(path, constants.O_RDWR | O_DSYNC);
  }

  read(at: number, bytes: number): Buffer {
    const buffer = Buffer.allocUnsafeSlow(bytes);
    let read = 0;
    while (read < bytes) {
      const more = readSync(this.#file, buffer, read, bytes - read, at + read);
      if (more === 0) return buffer.fill(0, read);
      read += more;
    }
    return buffer;
  }

  write(at: number, data: Uint8Array, sync: boolean, done: Done): void {
    if (sync && this.#sync && !this.#isBehind && this.#synced !== undefined) {
      this.#writeThrough(this.#synced, at, data, done);
      return;
    }
    this.#isBehind = true;
    writeAll(this.#file, at, data, (error) => {
      if (error === undefined && sync && this.#sync) this.#flush(done);
      else done(error);
    });
  }

  /** What the turn of the event loop has answered and sent leaves before the loop waits for the disk. */
  #writeThrough(file: number, at: number, data: Uint8Array, done: Done): void {
    const loop = this.#loop;
    if (loop.isTimeFor(data.length)) setImmediate(() => done(loop.run(() => writeAllNow(file, at, data))));
    else writeAll(file, at, data, loop.watch(done));
  }

  #flush(done: Done): void {
    fdatasync(this.#file, (error) => {
      if (error === null) this.#isBehind = false;
      done(error ?? undefined);
    });
  }

  sync(): Promise<void> {
    if (!this.#sync) return Promise.resolve();
    return new Promise((resolve, reject) => this.#flush((error) => (error === undefined ? resolve() : reject(error))));
  }

  async remove(): Promise<void> {
    await this.close();
    await unlink(this.path);
    // Else the file system collects what is removed, and tells the disk of all at once. Nothing depends on it.
    if (this.#sync) await syncFolder(dirname(this.path)).catch(() => {});
    await new Promise<void>((resolve) => startTimer(REST_AFTER_REMOVAL_MS, resolve).unref());
  }

  close(): Promise<void> {
    closeSync(this.#file);
    if (this.#synced !== undefined) closeSync(this.#synced);
    return Promise.resolve();
  }
}
