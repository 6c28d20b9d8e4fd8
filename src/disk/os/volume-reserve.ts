// Space that a member sets aside on one file system, and gives up piece by piece when its writes need it. Releasing all
// of it at once would hand it to the program that has filled the disk.

import { randomBytes } from 'node:crypto';
import { mkdir, stat, statfs, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { MiB } from '../../constants/units.js';
import { limits } from '../../limits.js';
import { isFull } from '../../runtime/io-errors.js';
import { SerialQueue } from '../../runtime/serial.js';
import { pause } from '../../timer.js';
import { bytesUnder, namesIn, RESERVE_FOLDER } from './folders.js';
import { syncFolder } from './sync.js';

/** Left free beside each write, for the file system's metadata and LevelDB's manifest. */
const MARGIN_BYTES = MiB;
/** A start creates about a dozen files before it removes their predecessors. */
const MARGIN_INODES = 12;
/** Writes rely on a measurement for this long, so frequent writes share one. */
const MEASURED_FOR_MS = 50;
const RETRY_MS = 100;
/** LevelDB flushes its memtable, of up to this size, without asking for space. */
const FLUSH_BYTES_MAX = 16 * MiB;
/** The most that opening a LevelDB writes: it flushes up to two logs to tables. */
const RECOVERY_BYTES_MAX = 2 * FLUSH_BYTES_MAX;
/** ext4 counts up to this much as free that not even root can use. */
const UNUSABLE_BYTES_MAX = 16 * MiB;
/** Free space and reserve together, as a multiple of the wanted reserve, below which a shortage begins and ends. */
const SHORT_BELOW = { begins: 2, ends: 2.25 };

/** The free space with which a volume of this size has no shortage, even if the reserve grows to its maximum. */
export function freeBytesNeeded(sizeBytes: number): number {
  const wanted = Math.min(limits.diskReserveBytesMax, limits.diskReserveShareMax * sizeBytes);
  return FLUSH_BYTES_MAX + SHORT_BELOW.ends * wanted;
}

export type Measure = (
  path: string,
) => Promise<Record<'bsize' | 'blocks' | 'bfree' | 'bavail' | 'files' | 'ffree', number>>;

/** Root may also use the blocks that a file system keeps from other users. */
function freeBytesOf({ bsize, bfree, bavail }: Awaited<ReturnType<Measure>>): number {
  return Math.max(bavail * bsize, process.geteuid?.() === 0 ? bfree * bsize - UNUSABLE_BYTES_MAX : 0);
}

export class VolumeReserve {
  /** What the file system lacks, for the operator. Undefined if it has enough space and inodes. */
  shortage: string | undefined;
  /** While true, a write waits for space instead of failing. */
  waits = false;
  readonly #folder: string;
  readonly #reserve: string;
  readonly #statfs: Measure;
  /** The numbers that name the complete files of the reserve, in ascending order. */
  #files: number[] = [];
  /** The last measurement, less the writes that were admitted since. Infinite if the file system reports none. */
  #freeBytes = Number.POSITIVE_INFINITY;
  #freeInodes = Number.POSITIVE_INFINITY;
  #sizeBytes = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #usedBytes = 0;
  #hasWritten = false;
  readonly #writes = new SerialQueue();
  #queued = 0;
  #admittedBytes = 0;
  /** Creations that are being retried after ENOSPC. Btrfs and NFS can refuse them while they report free space. */
  #refused = 0;
  /** While releases are recent: `#ownBytes` before the first of them, and the time of the last. */
  #released: { readonly ownBytes: number; readonly atMs: number } | undefined;
  /** Whether another program has taken space since then. It would also take the space that is released for a start. */
  #isContested = false;

  private constructor(folder: string, measure: Measure) {
    this.#folder = folder;
    this.#reserve = join(folder, RESERVE_FOLDER);
    this.#statfs = measure;
  }

  /** Finds the reserve that an earlier run left in `folder`. Changes nothing. */
  static async open(folder: string, measure: Measure = statfs): Promise<VolumeReserve> {
    const volume = new VolumeReserve(folder, measure);
    const numbers = (await namesIn(volume.#reserve).catch(() => [])).filter((name) => /^\d+$/.test(name)).map(Number);
    for (const number of numbers.sort((a, b) => a - b)) {
      // A power failure may have cut unsynced files short. `refill` writes those again.
      const size = (await stat(volume.#pathOf(number)).catch(() => undefined))?.size;
      if (size === limits.diskReserveFileBytes) volume.#files.push(number);
    }
    // A start must not wait for a walk over all files. Only a release needs the exact figure, and measures it.
    await volume.#measureUse(limits.diskReserveBytesMax);
    await volume.#measure();
    return volume;
  }

  /** The most space that opening the member's stores needs. */
  get startBytes(): number {
    return Math.min(this.#usedBytes, RECOVERY_BYTES_MAX);
  }

  get coversStart(): boolean {
    return (
      !this.#isContested &&
      this.#freeBytes + this.#heldBytes >= this.startBytes + MARGIN_BYTES &&
      this.#freeInodes + this.#files.length >= MARGIN_INODES
    );
  }

  /** The size up to which a file fits as long as there is no shortage; 0 during one. */
  get newFileBytesMax(): number {
    if (this.shortage !== undefined) return 0;
    return (limits.diskReserveShareMax * this.#sizeBytes) / 2 || Number.POSITIVE_INFINITY;
  }

  /** Measures how much can be written without a shortage, even if the reserve grows to its maximum. */
  async spareBytes(): Promise<number> {
    await this.#measure();
    return Math.max(0, this.#freeBytes + this.#heldBytes - freeBytesNeeded(this.#sizeBytes));
  }

  get #heldBytes(): number {
    return this.#files.length * limits.diskReserveFileBytes;
  }

  /** The space that other programs leave to the member. Its own writes and releases do not change it. */
  get #ownBytes(): number {
    return this.#freeBytes + this.#heldBytes + this.#usedBytes;
  }

  get #wantedBytes(): number {
    const { diskReserveBytesMin: min, diskReserveBytesMax: max, diskReserveShareMax: share } = limits;
    return Math.min(Math.max(min, 2 * this.#usedBytes), max, share * this.#sizeBytes);
  }

  #pathOf(number: number): string {
    return join(this.#reserve, String(number));
  }

  async #measureUse(enoughBytes?: number): Promise<void> {
    this.#hasWritten = false;
    this.#usedBytes = await bytesUnder(this.#folder, enoughBytes);
  }

  async #measure(): Promise<void> {
    const found = await this.#statfs(this.#folder).catch(() => undefined);
    this.#measuredMs = performance.now();
    this.#sizeBytes = found === undefined ? 0 : found.blocks * found.bsize;
    this.#freeBytes = found?.blocks ? freeBytesOf(found) : Number.POSITIVE_INFINITY;
    // Btrfs and others allocate inodes on demand, and report none.
    this.#freeInodes = found?.files ? found.ffree : Number.POSITIVE_INFINITY;
    this.shortage = this.#findShortage();
  }

  #findShortage(): string | undefined {
    if (this.#freeInodes < limits.diskInodesMin) return `${this.#folder}: the file system is out of inodes`;
    const wanted = this.#wantedBytes;
    // On a small volume, LevelDB's next flush alone is larger than the reserve.
    const flush = Math.min(this.#admittedBytes, FLUSH_BYTES_MAX);
    const needed = flush + wanted * (this.shortage === undefined ? SHORT_BELOW.begins : SHORT_BELOW.ends);
    if (this.#refused === 0 && this.#freeBytes + Math.min(this.#heldBytes, wanted) >= needed) return undefined;
    return `${this.#folder}: the file system is out of space`;
  }

  /** Measures the free space, and grows the reserve as far as that leaves as much free. Calls must not overlap. */
  async refill(): Promise<void> {
    if (this.shortage === undefined || performance.now() - (this.#released?.atMs ?? 0) > limits.diskReleaseWatchedMs)
      this.#released = undefined;
    const mayGrow = this.#hasWritten && 2 * this.#usedBytes < limits.diskReserveBytesMax;
    if (mayGrow || this.#released !== undefined) await this.#measureUse();
    await this.#measure();
    const bytes = limits.diskReserveFileBytes;
    this.#isContested = this.#released !== undefined && this.#ownBytes <= this.#released.ownBytes - bytes;
    let data: Buffer | undefined;
    while (this.waits && this.#heldBytes < this.#wantedBytes && this.#hasSurplus(bytes)) {
      // Random, because zeros take no space on a file system that compresses.
      data ??= randomBytes(bytes);
      if (!(await this.#addFile(data))) return;
    }
  }

  #hasSurplus(bytes: number): boolean {
    const freeMin = Math.max(this.#wantedBytes, 2 * MARGIN_BYTES);
    return this.#queued === 0 && this.#freeBytes - bytes >= freeMin && this.#freeInodes > 2 * limits.diskInodesMin;
  }

  async #addFile(data: Buffer): Promise<boolean> {
    let number = 0;
    while (this.#files[number] === number) number++;
    try {
      await mkdir(this.#reserve, { mode: 0o700 }).catch(() => {});
      // The kernel would write all unsynced files at once, and log writes would wait behind them. The minimum reserve is
      // too small for that to matter, and is needed soonest.
      const flush = this.#heldBytes >= limits.diskReserveBytesMin;
      await writeFile(this.#pathOf(number), data, { mode: 0o600, flush });
    } catch {
      await unlink(this.#pathOf(number)).catch(() => {});
      return false;
    }
    this.#files = [...this.#files, number].sort((a, b) => a - b);
    // Another program may have filled the disk during a slow sync.
    await this.#measure();
    return true;
  }

  #fits(bytes: number): boolean {
    return this.#freeBytes >= bytes + MARGIN_BYTES && this.#freeInodes >= MARGIN_INODES;
  }

  /** Releases as much of the reserve as a write of `bytes` needs. Resolves to whether the write fits now. */
  async release(bytes: number): Promise<boolean> {
    await this.#measure();
    return this.#release(bytes);
  }

  /** Relies on the latest measurement. */
  async #release(bytes: number): Promise<boolean> {
    const isNeeded = (): boolean => !this.#fits(bytes) && this.#files.length > 0;
    if (isNeeded() && this.#released === undefined) await this.#measureUse();
    if (!isNeeded()) return this.#fits(bytes);
    this.#released = { ownBytes: this.#released?.ownBytes ?? this.#ownBytes, atMs: performance.now() };
    const forBytes = Math.ceil((bytes + MARGIN_BYTES - this.#freeBytes) / limits.diskReserveFileBytes);
    const released = this.#files.splice(-Math.max(forBytes, MARGIN_INODES - this.#freeInodes));
    for (const number of released) await unlink(this.#pathOf(number)).catch(() => {});
    // A journaling file system reuses the blocks only once their removal is committed.
    await syncFolder(this.#reserve).catch(() => {});
    await this.#measure();
    return this.#fits(bytes);
  }

  /** The space to keep free for a flush. It never comes from the second half of the reserve, which another program could take. */
  #headroom(earlierBytes: number): number {
    const half = this.#wantedBytes / 2;
    return Math.min(earlierBytes, FLUSH_BYTES_MAX, half, Math.max(0, this.#freeBytes + this.#heldBytes - half));
  }

  /** Also releases the headroom, but does not wait for that. */
  async #waitForSpace(bytes: number, earlierBytes: number): Promise<void> {
    for (; ; await pause(RETRY_MS)) {
      await this.#measure();
      await this.#release(bytes + this.#headroom(earlierBytes));
      if (this.#fits(bytes) || !this.waits) break;
    }
    this.#take(bytes);
  }

  #take(bytes: number): void {
    this.#freeBytes -= bytes;
    this.#hasWritten = true;
  }

  /** Starts a write that cannot be repeated, once there is space for it. Writes start in the order of the calls. */
  admit(bytes: number, write: () => Promise<void>): Promise<void> {
    // Any write may start a flush of those before it.
    const earlierBytes = this.#admittedBytes;
    const headroom = this.#headroom(earlierBytes);
    this.#admittedBytes += bytes;
    if (this.#queued === 0 && this.#fits(bytes + headroom) && performance.now() - this.#measuredMs < MEASURED_FOR_MS) {
      this.#take(bytes);
      return write();
    }
    this.#queued++;
    return this.#writes
      .run(() => this.#waitForSpace(bytes, earlierBytes))
      .then(() => {
        this.#queued--;
        return write();
      });
  }

  /** Runs `create` once there is space for it, and again if it meets a full disk. A shortage may change `bytesNow`. */
  async retry<T>(bytesNow: () => number, create: (bytes: number) => Promise<T>): Promise<T> {
    let refusals = 0;
    try {
      for (; ; await pause(RETRY_MS)) {
        await this.#measure();
        const bytes = bytesNow();
        if (!(await this.release(bytes)) && this.waits) continue;
        this.#take(bytes);
        try {
          return await create(bytes);
        } catch (error) {
          if (!isFull(error) || !this.waits) throw error;
          if (refusals++ === 0) this.#refused++;
        }
      }
    } finally {
      if (refusals > 0) this.#refused--;
    }
  }
}
