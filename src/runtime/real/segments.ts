// Segments of a log as files.

import { closeSync, constants, fdatasync, openSync, readSync, write, writeSync } from 'node:fs';
import { open, readdir, rename, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { invariant } from '../../errors.js';
import { startTimer } from '../../timer.js';
import type { Workload } from '../ports.js';
import type { SegmentFile, SegmentFolder } from '../segments.js';
import { LoopWrites } from './loop-writes.js';
import { isDsyncDurable, syncFolder } from './sync.js';

const MiB = 1024 * 1024;
const NAME = /^(\d+)\.segment$/;
const UNFINISHED = '.new';
/** A disk takes some ms to discard a segment's blocks. With this a log shrinks by 160 MiB a second. */
const REST_AFTER_REMOVAL_MS = 50;
/** Segments that are open at a time, each with one or two descriptors. A log may have thousands. */
const OPEN_SEGMENTS_MAX = 8;

export const isSegment = (name: string): boolean => NAME.test(name);

/** What the segments of one log share. */
interface Shared {
  readonly sync: boolean;
  readonly loop: LoopWrites;
  /** Segments that have descriptors, least recently used first. */
  readonly open: Set<RealSegment>;
}

type Done = (error: Error | undefined) => void;

export class RealSegmentFolder implements SegmentFolder {
  readonly path: string;
  readonly lengthMin = MiB;
  readonly lengthMax = 8 * MiB;
  readonly #sync: boolean;
  readonly #shared: Shared;
  #last = 0;

  constructor(path: string, sync: boolean, workload: Workload = { busy: 0 }) {
    this.path = path;
    this.#sync = sync;
    this.#shared = { sync, loop: new LoopWrites(workload), open: new Set() };
  }

  async open(): Promise<SegmentFile[]> {
    const files: SegmentFile[] = [];
    for (const name of await readdir(this.path)) {
      const path = join(this.path, name);
      if (name.endsWith(UNFINISHED) && isSegment(name.slice(0, -UNFINISHED.length))) await unlink(path);
      const [, number] = NAME.exec(name) ?? [];
      if (number === undefined) continue;
      this.#last = Math.max(this.#last, Number(number));
      files.push(new RealSegment(path, (await stat(path)).size, this.#shared));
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
    return new RealSegment(path, length, this.#shared);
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

/** Opens its file on demand, and gives the descriptors up when other segments need them. */
class RealSegment implements SegmentFile {
  readonly path: string;
  readonly length: number;
  readonly #sync: boolean;
  readonly #loop: LoopWrites;
  readonly #open: Set<RealSegment>;
  /** Each write through the descriptor `#synced` returns when the disk has it: one call where there were two. */
  readonly #usesDsync: boolean;
  #file: number | undefined;
  #synced: number | undefined;
  /** Written without sync. */
  #isBehind = false;
  /** Writes and syncs in flight. */
  #pending = 0;
  #isClosed = false;

  constructor(path: string, length: number, { sync, loop, open }: Shared) {
    this.path = path;
    this.length = length;
    this.#sync = sync;
    this.#loop = loop;
    this.#open = open;
    this.#usesDsync = sync && isDsyncDurable();
  }

  /** A descriptor stays open until its writes are synced: the kernel need not report a failed write to a later one. */
  get #isIdle(): boolean {
    return this.#pending === 0 && !(this.#sync && this.#isBehind);
  }

  #descriptor(isSynced: boolean): number {
    invariant(!this.#isClosed, 'a closed segment is used');
    this.#open.delete(this);
    for (const other of this.#open) {
      if (this.#open.size < OPEN_SEGMENTS_MAX) break;
      if (other.#isIdle) other.#closeDescriptors();
    }
    this.#open.add(this);
    if (isSynced) this.#synced ??= openSync(this.path, constants.O_RDWR | constants.O_DSYNC);
    else this.#file ??= openSync(this.path, constants.O_RDWR);
    return (isSynced ? this.#synced : this.#file) as number;
  }

  #closeDescriptors(): void {
    this.#open.delete(this);
    for (const file of [this.#file, this.#synced]) if (file !== undefined) closeSync(file);
    this.#file = undefined;
    this.#synced = undefined;
  }

  read(at: number, bytes: number): Buffer {
    const file = this.#descriptor(false);
    const buffer = Buffer.allocUnsafeSlow(bytes);
    let read = 0;
    while (read < bytes) {
      const more = readSync(file, buffer, read, bytes - read, at + read);
      if (more === 0) return buffer.fill(0, read);
      read += more;
    }
    return buffer;
  }

  write(at: number, data: Uint8Array, sync: boolean, done: Done): void {
    const isThrough = sync && this.#usesDsync && !this.#isBehind;
    let file: number;
    try {
      file = (isThrough ? this.#synced : this.#file) ?? this.#descriptor(isThrough);
    } catch (error) {
      return done(error as Error);
    }
    const ended = this.#track(done);
    if (isThrough) return this.#writeThrough(file, at, data, ended);
    this.#isBehind = true;
    writeAll(file, at, data, (error) => {
      if (error === undefined && sync && this.#sync) this.#flush(file, ended);
      else ended(error);
    });
  }

  /** Keeps the descriptors open until the returned function is called. */
  #track(done: Done): Done {
    this.#pending++;
    return (error) => {
      this.#pending--;
      done(error);
    };
  }

  /** What the turn of the event loop has answered and sent leaves before the loop waits for the disk. */
  #writeThrough(file: number, at: number, data: Uint8Array, done: Done): void {
    const loop = this.#loop;
    if (loop.isTimeFor(data.length)) setImmediate(() => done(loop.run(() => writeAllNow(file, at, data))));
    else writeAll(file, at, data, loop.watch(done));
  }

  #flush(file: number, done: Done): void {
    fdatasync(file, (error) => {
      if (error === null) this.#isBehind = false;
      done(error ?? undefined);
    });
  }

  sync(): Promise<void> {
    if (!this.#sync) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const file = this.#descriptor(false);
      const ended = this.#track((error) => (error === undefined ? resolve() : reject(error)));
      this.#flush(file, ended);
    });
  }

  async remove(): Promise<void> {
    await this.close();
    await unlink(this.path);
    // Else the file system collects what is removed, and tells the disk of all at once. Nothing depends on it.
    if (this.#sync) await syncFolder(dirname(this.path)).catch(() => {});
    await new Promise<void>((resolve) => startTimer(REST_AFTER_REMOVAL_MS, resolve).unref());
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#closeDescriptors();
    return Promise.resolve();
  }
}
