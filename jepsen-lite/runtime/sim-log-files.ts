// Simulated log files in memory. After a power failure, any subset of the unsynced sectors may survive.

import { SECTOR_BYTES } from '../../src/disk/wal/batch.js';
import type { LogFile, LogFolder } from '../../src/disk/wal/log-files.js';
import type { WriteOutcome } from './disk-behaviour.js';

/** Small, so that log files are switched often. */
const LENGTH_MIN = 4 * 1024;
const LENGTH_MAX = 32 * 1024;

interface Write {
  readonly at: number;
  readonly data: Uint8Array;
}

/** A flipped bit that has not been overwritten yet. */
interface Flip {
  readonly at: number;
  readonly mask: number;
}

/** The on-disk content of a log file. It outlives the process that has it open. */
export class SimSegmentData {
  readonly #bytes: Buffer;
  /** The previous content of each sector that was written but not synced, by offset. */
  readonly #before = new Map<number, Buffer>();
  /** Writes in flight. */
  readonly #begun = new Set<Write>();
  #flips: Flip[] = [];
  /** The offset after the last sector ever written. */
  #end = 0;

  constructor(length: number) {
    this.#bytes = Buffer.alloc(length);
  }

  get length(): number {
    return this.#bytes.length;
  }

  get end(): number {
    return this.#end;
  }

  read(at: number, bytes: number): Buffer {
    const out = Buffer.allocUnsafeSlow(bytes);
    this.#bytes.copy(out, 0, at, at + bytes);
    return out;
  }

  /** A log file with the finished writes of this one, all of them durable. */
  copy(): SimSegmentData {
    const copy = new SimSegmentData(this.length);
    copy.#bytes.set(this.#bytes);
    copy.#end = this.#end;
    return copy;
  }

  begin(at: number, data: Uint8Array): Write {
    const write = { at, data };
    this.#begun.add(write);
    return write;
  }

  finish(write: Write, outcome: WriteOutcome): void {
    this.#begun.delete(write);
    if (outcome === 'lost') return;
    for (let at = 0; at < write.data.length; at += SECTOR_BYTES) this.#put(write, at);
  }

  #put({ at: begin, data }: Write, from: number): void {
    const at = begin + from;
    if (!this.#before.has(at)) this.#before.set(at, Buffer.from(this.#bytes.subarray(at, at + SECTOR_BYTES)));
    this.#replace(at, data.subarray(from, from + SECTOR_BYTES));
    this.#end = Math.max(this.#end, at + SECTOR_BYTES);
  }

  #replace(at: number, sector: Uint8Array): void {
    this.#bytes.set(sector, at);
    if (this.#flips.length > 0)
      this.#flips = this.#flips.filter((flip) => flip.at < at || flip.at >= at + SECTOR_BYTES);
  }

  sync(): void {
    this.#before.clear();
  }

  /** Simulates a power failure. `chance` decides for each unsynced sector whether it reached the disk. */
  failPower(chance: () => boolean): void {
    for (const [at, sector] of this.#before) if (!chance()) this.#replace(at, sector);
    for (const write of this.#begun) {
      // Skip the first sector, so a write in flight never survives completely: the simulation may have declared it
      // lost.
      for (let at = SECTOR_BYTES; at < write.data.length; at += SECTOR_BYTES) if (chance()) this.#put(write, at);
    }
    this.sync();
    this.endProcess();
  }

  endProcess(): void {
    this.#begun.clear();
  }

  /** Flips a bit. Returns a function that flips it back, unless the sector has been overwritten by then. */
  flip(at: number, mask: number): () => void {
    const flip = { at, mask };
    const toggle = (): void => {
      this.#bytes[at] = (this.#bytes[at] as number) ^ mask;
    };
    toggle();
    this.#flips.push(flip);
    return () => {
      if (!this.#flips.includes(flip)) return;
      this.#flips = this.#flips.filter((other) => other !== flip);
      toggle();
    };
  }
}

/** The timing and faults that the simulated disk applies to a log. */
export interface SimSegmentBehaviour {
  /** Whether the process that opened the log is still running. */
  isAlive(): boolean;
  /** Called with the bytes of each write when it begins. */
  onData?(data: Uint8Array): void;
  /**
   * Calls `done` when a write finishes, with the error for its caller. Never calls it after the process has crashed.
   */
  write(bytes: number, sync: boolean, done: (outcome: WriteOutcome, error: Error | undefined) => void): void;
  syncLog(): Promise<void>;
  /** The log file that a read of `right` actually gets: `right` itself, unless the read is misdirected. */
  misdirect(right: SimSegmentData): SimSegmentData;
}

export class SimLogFolder implements LogFolder {
  readonly path: string;
  readonly lengthMin = LENGTH_MIN;
  readonly lengthMax = LENGTH_MAX;
  readonly #files: Set<SimSegmentData>;
  readonly #behaviour: SimSegmentBehaviour;

  constructor(path: string, files: Set<SimSegmentData>, behaviour: SimSegmentBehaviour) {
    this.path = path;
    this.#files = files;
    this.#behaviour = behaviour;
  }

  get files(): LogFile[] {
    return [...this.#files].map((data) => this.#file(data));
  }

  open(): Promise<LogFile[]> {
    return Promise.resolve(this.files);
  }

  async create(length: number): Promise<LogFile> {
    await this.#sync();
    const data = new SimSegmentData(Math.ceil(length / SECTOR_BYTES) * SECTOR_BYTES);
    this.#files.add(data);
    return this.#file(data);
  }

  /** Never resolves after the process has crashed. */
  #sync(): Promise<void> {
    return this.#behaviour.isAlive() ? this.#behaviour.syncLog() : new Promise(() => {});
  }

  #file(data: SimSegmentData): LogFile {
    const behaviour = this.#behaviour;
    const sync = async (): Promise<void> => {
      await this.#sync();
      data.sync();
    };
    return {
      path: this.path,
      length: data.length,
      // Whole-file reads, which recovery uses, are never misdirected.
      read: (at, bytes) => (bytes === data.length ? data : behaviour.misdirect(data)).read(at, bytes),
      write: (at, bytes, isSynced, done) => {
        if (!behaviour.isAlive()) return;
        behaviour.onData?.(bytes);
        const write = data.begin(at, bytes);
        behaviour.write(bytes.length, isSynced, (outcome, error) => {
          data.finish(write, outcome);
          if (isSynced && error === undefined) data.sync();
          done(error);
        });
      },
      sync,
      remove: () => {
        if (behaviour.isAlive()) this.#files.delete(data);
        return Promise.resolve();
      },
      close: () => Promise.resolve(),
    };
  }
}
