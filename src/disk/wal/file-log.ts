// Implements DiskLog on log files that are reused.

import { CorruptionError, DAMAGE_REMEDY, errors, InvariantViolation, invariant } from '../../errors.js';
import type { DiskLog } from '../../runtime/ports.js';
import { batchAt, bytesOf, encodeBatch } from './batch.js';
import type { LogFile, LogFolder, UsedFile } from './log-files.js';
import { checkLengths, type Found, findBatches } from './recovery.js';

const FIRST_BUFFER_BYTES = 64 * 1024;
/** A write buffer larger than this is freed after its write. */
const KEPT_BUFFER_BYTES = 4 * 1024 * 1024;
/** Maximum number of free log files that are kept for reuse. */
const FREE_MAX = 2;

type Done = (error: Error | undefined) => void;

/** `life` is a random 32-bit number that identifies this opening of the log. */
export async function openFileLog(
  folder: LogFolder,
  life: number,
  replay: (data: Uint8Array, batch: number) => void,
): Promise<DiskLog> {
  const files = await folder.open();
  try {
    const found = findBatches(folder.path, files, replay);
    if (folder.hasDurableLengths === true) checkLengths(files, folder.lengthMin);
    if (folder.cachesFailedWrites === true) await rewriteTail(found);
    // The previous process may have left writes that are only in the page cache.
    await found.logFiles.at(-1)?.file.sync();
    return new FileLog(folder, life, found);
  } catch (error) {
    await Promise.all(files.map((file) => file.close()));
    throw error;
  }
}

/** Writes the batches again that are not known to be durable. They are all in the last log file. */
function rewriteTail({ logFiles, durable, checksum }: Found): Promise<void> {
  const last = logFiles.at(-1);
  const at = last?.offsets[Math.max(0, durable + 1 - last.first)];
  if (last === undefined || at === undefined) return Promise.resolve();
  const { file, bytes } = last;
  const tail = file.read(at, bytes - at);
  // Pages whose sync has failed count as clean, so the cache may have dropped them since the replay.
  if (lastChecksumOf(tail) !== checksum) {
    const problem = 'the end of the log changed while it was being opened, because an earlier write to it failed';
    throw new CorruptionError(file.path, at, problem, 'Start the member again.');
  }
  return new Promise((resolve, reject) =>
    file.write(at, tail, false, (error) => (error === undefined ? resolve() : reject(error))),
  );
}

/** The checksum of the last batch, which also covers its predecessors. Undefined unless `bytes` is a chain of intact batches. */
function lastChecksumOf(bytes: Buffer): number | undefined {
  // `batchAt` removes the stamps in place.
  const copy = Buffer.from(new Uint8Array(bytes).buffer);
  let checksum: number | undefined;
  for (let at = 0; at < copy.length;) {
    const batch = batchAt(copy, at);
    if (typeof batch === 'string' || (at > 0 && batch.previous !== checksum)) return undefined;
    checksum = batch.checksum;
    at += batch.bytes;
  }
  return checksum;
}

class FileLog implements DiskLog {
  readonly path: string;
  readonly segments: UsedFile[];
  readonly #folder: LogFolder;
  readonly #life: number;
  /** Log files that hold no needed batches and can be reused. */
  readonly #free: LogFile[];
  #isShrinking = false;
  /**
   * Set from `retire` until its `done` is called. `files` are the retired files that still exist, which are never
   * reused; it is undefined until the next batch.
   */
  #retiring: { readonly done: Done; files: Set<LogFile> | undefined } | undefined;
  /** Log files that `retire` has excluded from reuse, which hold no needed batches and await removal. */
  readonly #toRemove: LogFile[] = [];
  /**
   * Released log files that cannot be reused yet, because the release is not durable and a power failure could undo it.
   */
  #released: UsedFile[] = [];
  /** The next log file. It is prepared once the current one is half full. */
  #spare: Promise<LogFile> | undefined;
  /** Whether a batch is waiting for a new log file. */
  #isSwitching = false;
  /** Reports progress to the batch that is waiting for a new log file. */
  #onStep: (() => void) | undefined;
  #last: number;
  #checksum: number;
  #needed: number;
  /** The value of `#needed` that was recorded in the last batch. */
  #recordedNeeded: number;
  /** The last durable batch, and the oldest batch that it records as needed. */
  #durable: number;
  #durablyNeeded: number;
  #buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES);
  #failure: Error | undefined;

  constructor(folder: LogFolder, life: number, { logFiles, free, last, checksum, needed }: Found) {
    this.path = folder.path;
    this.#folder = folder;
    this.#life = life;
    this.segments = logFiles;
    this.#free = free;
    this.#last = last;
    this.#checksum = checksum;
    this.#needed = needed;
    this.#recordedNeeded = needed;
    this.#durable = last;
    this.#durablyNeeded = needed;
  }

  get next(): number {
    return this.#last + 1;
  }

  append(data: Uint8Array, sync: boolean, done: Done, onStep?: () => void): void {
    if (this.#failure !== undefined) return done(this.#failure);
    const bytes = bytesOf(data.length);
    const logFile = this.#mustRetire ? undefined : this.segments.at(-1);
    if (logFile !== undefined && logFile.bytes + bytes <= logFile.file.length) this.#write(logFile, data, sync, done);
    else this.#switch(bytes, onStep).then((next) => this.#write(next, data, sync, done), this.#fail(done));
  }

  readonly #fail =
    (done: Done) =>
    (error: unknown): void => {
      this.#failure ??= Error.isError(error) ? error : new InvariantViolation(String(error));
      done(this.#failure);
      this.#endRetiring(this.#failure);
    };

  #write(logFile: UsedFile, data: Uint8Array, sync: boolean, done: Done): void {
    const bytes = bytesOf(data.length);
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(Math.max(bytes, 2 * this.#buffer.length));
    const number = this.next;
    const needed = this.#needed;
    const head = { number, durable: this.#durable, needed, previous: this.#checksum, life: this.#life };
    this.#checksum = encodeBatch(this.#buffer, head, data);
    this.#last = number;
    this.#recordedNeeded = needed;
    const at = logFile.bytes;
    logFile.offsets.push(at);
    logFile.bytes += bytes;
    logFile.file.write(at, this.#buffer.subarray(0, bytes), sync, (error) => {
      if (error !== undefined) return this.#fail(done)(error);
      if (this.#buffer.length > KEPT_BUFFER_BYTES) this.#buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES);
      if (sync) this.#markDurable(number, needed);
      if (logFile.bytes * 2 > logFile.file.length) this.#prepare(0);
      done(undefined);
    });
  }

  #markDurable(batch: number, needed: number): void {
    this.#durable = batch;
    if (needed !== this.#durablyNeeded) this.#setFree(needed);
    // This also removes surplus log files that the previous process left.
    const isDue = this.#free.length > FREE_MAX || this.#retiring !== undefined;
    if (isDue && !this.#isShrinking) this.#shrink().catch(this.#fail(() => {}));
  }

  #setFree(needed: number): void {
    this.#durablyNeeded = needed;
    const isFree = ({ first, offsets }: UsedFile): boolean => first + offsets.length <= needed;
    for (const { file } of this.#released.filter(isFree)) {
      (this.#retiring?.files?.has(file) === true ? this.#toRemove : this.#free).push(file);
    }
    this.#released = this.#released.filter((logFile) => !isFree(logFile));
    this.#free.sort((a, b) => b.length - a.length);
  }

  /**
   * Removes surplus log files one at a time, because discarding hundreds of MiB at once stalls disk writes. A free
   * log file can still be reused until it is removed.
   */
  async #shrink(): Promise<void> {
    this.#isShrinking = true;
    while (this.#toRemove.length > 0 || this.#free.length > FREE_MAX) {
      const file = (this.#toRemove.pop() ?? this.#free.pop()) as LogFile;
      await file.remove();
      this.#retiring?.files?.delete(file);
    }
    this.#isShrinking = false;
    if (this.#retiring?.files?.size === 0) this.#endRetiring(undefined);
  }

  retire(done: Done): void {
    invariant(this.#retiring === undefined, 'concurrent retirement of log files');
    if (this.#failure !== undefined) return done(this.#failure);
    this.#retiring = { done, files: undefined };
  }

  get #mustRetire(): boolean {
    return this.#retiring !== undefined && this.#retiring.files === undefined;
  }

  /**
   * Marks all log files for removal instead of reuse. That includes the free ones and the spare, because they still
   * hold batches from their previous use.
   */
  async #retireAll(): Promise<void> {
    const spare = await this.#spare?.catch(() => undefined);
    this.#spare = undefined;
    this.#toRemove.push(...this.#free.splice(0), ...(spare === undefined ? [] : [spare]));
    const used = [...this.segments, ...this.#released].map(({ file }) => file);
    if (this.#retiring !== undefined) this.#retiring.files = new Set([...used, ...this.#toRemove]);
  }

  #endRetiring(error: Error | undefined): void {
    const retiring = this.#retiring;
    this.#retiring = undefined;
    retiring?.done(error);
  }

  /**
   * Starts a new log file. The previous one is synced first, so any write to a log file proves that all earlier log files
   * are durable.
   */
  async #switch(bytes: number, onStep: (() => void) | undefined): Promise<UsedFile> {
    this.#isSwitching = true;
    this.#onStep = onStep;
    const before = this.segments.at(-1);
    if (before !== undefined && this.#durable < this.#last) {
      await before.file.sync();
      onStep?.();
      this.#markDurable(this.#last, this.#recordedNeeded);
    }
    if (this.#mustRetire) await this.#retireAll();
    this.#prepare(bytes);
    // If preparing the spare failed on a full disk, retry below: there may be space by now.
    let file = await this.#spare?.catch(() => undefined);
    this.#spare = undefined;
    if (file === undefined || file.length < bytes) {
      if (file !== undefined) this.#free.push(file);
      onStep?.();
      file = await this.#take(bytes);
    }
    const logFile = { file, first: this.next, offsets: [], bytes: 0 };
    this.segments.push(logFile);
    this.#isSwitching = false;
    onStep?.();
    return logFile;
  }

  readonly #isAwaited = (): boolean => {
    if (this.#isSwitching) this.#onStep?.();
    return this.#isSwitching;
  };

  #prepare(bytes: number): void {
    this.#spare ??= this.#take(bytes);
    this.#spare.catch(() => {});
  }

  /** Returns a free log file that is large enough, or creates one. */
  async #take(bytes: number): Promise<LogFile> {
    const { lengthMin, lengthMax } = this.#folder;
    // A batch waits for the first file after a retirement, so that one is small.
    const kept = this.segments.filter(({ file }) => this.#retiring?.files?.has(file) !== true);
    const used = kept.reduce((sum, { file }) => sum + file.length, 0);
    const length = Math.max(bytes, Math.min(lengthMax, Math.max(lengthMin, used)));
    const at = this.#free.findIndex((file) => file.length >= Math.max(bytes, length / 2));
    return at < 0 ? this.#folder.create(length, this.#isAwaited, bytes) : (this.#free.splice(at, 1)[0] as LogFile);
  }

  read(batch: number): Uint8Array {
    const logFile = this.segments.findLast(({ first }) => first <= batch);
    const at = logFile?.offsets[batch - logFile.first];
    if (logFile === undefined || at === undefined) throw new InvariantViolation(`batch ${batch} is not in the log`);
    const end = logFile.offsets[batch - logFile.first + 1] ?? logFile.bytes;
    const found = batchAt(logFile.file.read(at, end - at), 0);
    if (typeof found === 'string' || found.number !== batch) {
      throw new CorruptionError(logFile.file.path, at, `batch ${batch} of the log is damaged`, DAMAGE_REMEDY);
    }
    return found.data;
  }

  release(batch: number): void {
    this.#needed = Math.max(this.#needed, batch);
    while (this.segments.length > 1 && (this.segments[1] as UsedFile).first <= this.#needed) {
      this.#released.push(this.segments.shift() as UsedFile);
    }
  }

  async close(): Promise<void> {
    this.#endRetiring(errors.stopped());
    const spare = await this.#spare?.catch(() => undefined);
    const files = [...this.segments, ...this.#released].map(({ file }) => file);
    // Empty the lists, so that `#shrink` stops removing files.
    const free = [...this.#free.splice(0), ...this.#toRemove.splice(0), ...(spare === undefined ? [] : [spare])];
    await Promise.all([...files, ...free].map((file) => file.close()));
  }
}
