// Implements DiskLog on segment files that are reused.

import { CorruptionError, DAMAGE_REMEDY, errors, InvariantViolation, invariant } from '../../errors.js';
import type { DiskLog } from '../../runtime/ports.js';
import { batchAt, bytesOf, encodeBatch } from './batch.js';
import { checkLengths, type Found, findBatches } from './recovery.js';
import type { Segment, SegmentFile, SegmentFolder } from './segments.js';

const FIRST_BUFFER_BYTES = 64 * 1024;
/** A write buffer larger than this is freed after its write. */
const KEPT_BUFFER_BYTES = 4 * 1024 * 1024;
/** Maximum number of free segments that are kept for reuse. */
const FREE_MAX = 2;

type Done = (error: Error | undefined) => void;

/** `life` is a random 32-bit number that identifies this opening of the log. */
export async function openSegmentLog(
  folder: SegmentFolder,
  life: number,
  replay: (data: Uint8Array, batch: number) => void,
): Promise<DiskLog> {
  const files = await folder.open();
  try {
    const found = findBatches(folder.path, files, replay);
    if (folder.hasDurableLengths === true) checkLengths(files, folder.lengthMin);
    if (folder.cachesFailedWrites === true) await rewriteTail(found);
    // The previous process may have left writes that are only in the page cache.
    await found.segments.at(-1)?.file.sync();
    return new SegmentLog(folder, life, found);
  } catch (error) {
    await Promise.all(files.map((file) => file.close()));
    throw error;
  }
}

/** Writes the batches again that are not known to be durable. They are all in the last segment. */
function rewriteTail({ segments, durable, checksum }: Found): Promise<void> {
  const last = segments.at(-1);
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
  for (let at = 0; at < copy.length; ) {
    const batch = batchAt(copy, at);
    if (typeof batch === 'string' || (at > 0 && batch.previous !== checksum)) return undefined;
    checksum = batch.checksum;
    at += batch.bytes;
  }
  return checksum;
}

class SegmentLog implements DiskLog {
  readonly path: string;
  readonly segments: Segment[];
  readonly #folder: SegmentFolder;
  readonly #life: number;
  /** Segments that hold no needed batches and can be reused. */
  readonly #free: SegmentFile[];
  #isShrinking = false;
  /**
   * Set from `retire` until its `done` is called. `files` are the retired files that still exist, which are never
   * reused; it is undefined until the next batch.
   */
  #retiring: { readonly done: Done; files: Set<SegmentFile> | undefined } | undefined;
  /** Segments that `retire` has excluded from reuse, which hold no needed batches and await removal. */
  readonly #toRemove: SegmentFile[] = [];
  /**
   * Released segments that cannot be reused yet, because the release is not durable and a power failure could undo it.
   */
  #released: Segment[] = [];
  /** The next segment. It is prepared once the current one is half full. */
  #spare: Promise<SegmentFile> | undefined;
  /** Whether a batch is waiting for a new segment. */
  #isSwitching = false;
  /** Reports progress to the batch that is waiting for a new segment. */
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

  constructor(folder: SegmentFolder, life: number, { segments, free, last, checksum, needed }: Found) {
    this.path = folder.path;
    this.#folder = folder;
    this.#life = life;
    this.segments = segments;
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
    const segment = this.#mustRetire ? undefined : this.segments.at(-1);
    if (segment !== undefined && segment.bytes + bytes <= segment.file.length) this.#write(segment, data, sync, done);
    else this.#switch(bytes, onStep).then((next) => this.#write(next, data, sync, done), this.#fail(done));
  }

  readonly #fail =
    (done: Done) =>
    (error: unknown): void => {
      this.#failure ??= error instanceof Error ? error : new InvariantViolation(String(error));
      done(this.#failure);
      this.#endRetiring(this.#failure);
    };

  #write(segment: Segment, data: Uint8Array, sync: boolean, done: Done): void {
    const bytes = bytesOf(data.length);
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(Math.max(bytes, 2 * this.#buffer.length));
    const number = this.next;
    const needed = this.#needed;
    const head = { number, durable: this.#durable, needed, previous: this.#checksum, life: this.#life };
    this.#checksum = encodeBatch(this.#buffer, head, data);
    this.#last = number;
    this.#recordedNeeded = needed;
    const at = segment.bytes;
    segment.offsets.push(at);
    segment.bytes += bytes;
    segment.file.write(at, this.#buffer.subarray(0, bytes), sync, (error) => {
      if (error !== undefined) return this.#fail(done)(error);
      if (this.#buffer.length > KEPT_BUFFER_BYTES) this.#buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES);
      if (sync) this.#markDurable(number, needed);
      if (segment.bytes * 2 > segment.file.length) this.#prepare(0);
      done(undefined);
    });
  }

  #markDurable(batch: number, needed: number): void {
    this.#durable = batch;
    if (needed !== this.#durablyNeeded) this.#setFree(needed);
    // This also removes surplus segments that the previous process left.
    const isDue = this.#free.length > FREE_MAX || this.#retiring !== undefined;
    if (isDue && !this.#isShrinking) this.#shrink().catch(this.#fail(() => {}));
  }

  #setFree(needed: number): void {
    this.#durablyNeeded = needed;
    const isFree = ({ first, offsets }: Segment): boolean => first + offsets.length <= needed;
    for (const { file } of this.#released.filter(isFree)) {
      (this.#retiring?.files?.has(file) === true ? this.#toRemove : this.#free).push(file);
    }
    this.#released = this.#released.filter((segment) => !isFree(segment));
    this.#free.sort((a, b) => b.length - a.length);
  }

  /**
   * Removes surplus segments one at a time, because discarding hundreds of MiB at once stalls disk writes. A free
   * segment can still be reused until it is removed.
   */
  async #shrink(): Promise<void> {
    this.#isShrinking = true;
    while (this.#toRemove.length > 0 || this.#free.length > FREE_MAX) {
      const file = (this.#toRemove.pop() ?? this.#free.pop()) as SegmentFile;
      await file.remove();
      this.#retiring?.files?.delete(file);
    }
    this.#isShrinking = false;
    if (this.#retiring?.files?.size === 0) this.#endRetiring(undefined);
  }

  retire(done: Done): void {
    invariant(this.#retiring === undefined, 'concurrent retirement of log segments');
    if (this.#failure !== undefined) return done(this.#failure);
    this.#retiring = { done, files: undefined };
  }

  get #mustRetire(): boolean {
    return this.#retiring !== undefined && this.#retiring.files === undefined;
  }

  /**
   * Marks all segment files for removal instead of reuse. That includes the free ones and the spare, because they still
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
   * Starts a new segment. The previous one is synced first, so any write to a segment proves that all earlier segments
   * are durable.
   */
  async #switch(bytes: number, onStep: (() => void) | undefined): Promise<Segment> {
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
    const segment = { file, first: this.next, offsets: [], bytes: 0 };
    this.segments.push(segment);
    this.#isSwitching = false;
    onStep?.();
    return segment;
  }

  readonly #isAwaited = (): boolean => {
    if (this.#isSwitching) this.#onStep?.();
    return this.#isSwitching;
  };

  #prepare(bytes: number): void {
    this.#spare ??= this.#take(bytes);
    this.#spare.catch(() => {});
  }

  /** Returns a free segment that is large enough, or creates one. */
  async #take(bytes: number): Promise<SegmentFile> {
    const { lengthMin, lengthMax } = this.#folder;
    const used = this.segments.reduce((sum, { file }) => sum + file.length, 0);
    const length = Math.max(bytes, Math.min(lengthMax, Math.max(lengthMin, used)));
    const at = this.#free.findIndex((file) => file.length >= Math.max(bytes, length / 2));
    return at < 0 ? this.#folder.create(length, this.#isAwaited, bytes) : (this.#free.splice(at, 1)[0] as SegmentFile);
  }

  read(batch: number): Uint8Array {
    const segment = this.segments.findLast(({ first }) => first <= batch);
    const at = segment?.offsets[batch - segment.first];
    if (segment === undefined || at === undefined) throw new InvariantViolation(`batch ${batch} is not in the log`);
    const end = segment.offsets[batch - segment.first + 1] ?? segment.bytes;
    const found = batchAt(segment.file.read(at, end - at), 0);
    if (typeof found === 'string' || found.number !== batch) {
      throw new CorruptionError(segment.file.path, at, `batch ${batch} of the log is damaged`, DAMAGE_REMEDY);
    }
    return found.data;
  }

  release(batch: number): void {
    this.#needed = Math.max(this.#needed, batch);
    while (this.segments.length > 1 && (this.segments[1] as Segment).first <= this.#needed) {
      this.#released.push(this.segments.shift() as Segment);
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
