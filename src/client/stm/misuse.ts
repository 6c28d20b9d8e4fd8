// Refuses mistakes in the function of an attempt: a missing await, a late write, a lost update, an ignored failure of a read.

import { Code, errors, RpcError } from '../../errors.js';
import { textOfName } from '../base/bytes.js';
import type { Connection } from '../connection/connection.js';
import type { CallOptions } from '../connection/options.js';
import { LostUpdates } from './lost-update.js';
import { PendingReads } from './pending-reads.js';
import type { ReadSet } from './read-set.js';
import type { WriteSet } from './write-set.js';

const LATE_WRITE =
  'the write is too late for the commit of its transaction or method, which has returned: is an await missing?';
const NOT_AWAITED =
  'the function of atomically returned before its reads and writes had finished, so its writes are not committed: is an await missing?';
const METHOD_NOT_AWAITED =
  'the method returned before its reads and writes had finished, so it has no effect: is an await missing?';
const ENDED = 'the attempt has ended: use it only inside the function of atomically';

const lostUpdate = (name: string): TypeError =>
  new TypeError(
    `the key ${JSON.stringify(textOfName(name))} was written since this task read it, and that write would be lost, so nothing is committed: await one update of a key before the next, or read it again through the transaction before writing it`,
  );

export const isDenied = (error: unknown): boolean => error instanceof RpcError && error.code === Code.permissionDenied;

/** The revision of the first read has been compacted, or the member that served a later read does not have it. */
export const isRevisionMissing = (error: unknown): boolean =>
  errors.compacted.is(error) || errors.futureRevision.is(error);

/** Whether the program has given the read up itself. */
const isOwnLimit = (error: unknown, { signal, timeoutMs }: CallOptions): boolean =>
  signal?.aborted === true ||
  (timeoutMs !== undefined && error instanceof RpcError && error.code === Code.deadlineExceeded);

/** Follows the calls of one attempt. Keys are given as their `nameOf`. */
export class MisuseDetector {
  #hasReturned = false;
  #hasEnded = false;
  #areWritesFixed = false;
  readonly #reads: ReadSet;
  readonly #writes: WriteSet;
  readonly #pending = new PendingReads();
  /** The errors of the keys that could not be read. */
  readonly #failedReads = new Map<string, unknown>();
  readonly #lostUpdates = new LostUpdates();
  /** The error of the first lost update. The function may have caught it. */
  #refusal: TypeError | undefined;
  /** A read has lost its snapshot, or has failed after the function returned. Either hides the writes that would have followed it. */
  #fatalRead: { readonly error: unknown } | undefined;
  /** The calls of `put`, `delete` and `include`. */
  #changes = 0;

  constructor(reads: ReadSet, writes: WriteSet) {
    this.#reads = reads;
    this.#writes = writes;
  }

  /** Whether a read has found that the attempt needs a later snapshot. */
  get hasLostSnapshot(): boolean {
    return isRevisionMissing(this.#fatalRead?.error);
  }

  /** Runs the attempt's function. Rejects if it has returned before its work was done. */
  async run<T>(environment: Pick<Connection['environment'], 'defer'>, action: () => Promise<T> | T): Promise<T> {
    try {
      const result = await this.#lostUpdates.run(action);
      this.#hasReturned = true;
      if (!this.#pending.isEmpty) await this.#refuseMissingAwait(environment);
      if (this.#fatalRead !== undefined) throw this.#fatalRead.error;
      return result;
    } finally {
      this.#hasEnded = true;
    }
  }

  /** The program reads a key. Call it before any `await`, and set `isInFlight` while the result is outstanding. */
  onRead(name: string): { isInFlight: boolean } {
    return this.#lostUpdates.onRead(name);
  }

  /** An iteration yields the value of a key. */
  onPass(name: string): void {
    this.#lostUpdates.onPass(name);
  }

  onReadFailed(name: string, error: unknown): void {
    // A user may be allowed to write a key that it cannot read.
    if (!isDenied(error)) this.#failedReads.set(name, error);
  }

  /** Returns the promise of a read for the program, whose missing `await` is then detected. `own` has the read's own limits. */
  asRead<T>(work: Promise<T>, own: CallOptions = {}): Promise<T> {
    work.catch((error: unknown) => {
      const isLate = this.#hasReturned && !isDenied(error) && !isOwnLimit(error, own);
      if (isLate || isRevisionMissing(error)) this.#fatalRead ??= { error };
    });
    return this.#pending.track(work);
  }

  /** Throws TypeError if the write is too late, or would lose another. */
  onWrite(name: string): void {
    if (this.#areWritesFixed) throw new TypeError(LATE_WRITE);
    this.#changes++;
    if (!this.#lostUpdates.admitsWrite(name)) this.refuseLostUpdate(name);
  }

  /** Throws TypeError, and prevents the commit. */
  refuseLostUpdate(name: string): never {
    this.#refusal ??= lostUpdate(name);
    throw this.#refusal;
  }

  /** Whether the program has read the key through this attempt. */
  hasRead(name: string): boolean {
    return this.#lostUpdates.hasRead(name);
  }

  /** Throws TypeError once the function has ended. */
  onInclude(): void {
    if (this.#hasEnded) throw new TypeError(ENDED);
    this.#changes++;
  }

  /** Refuses all further writes. Throws if those so far must not be committed. */
  fixWrites(): void {
    this.#areWritesFixed = true;
    if (this.#refusal !== undefined) throw this.#refusal;
    // A function that has caught the error may have taken the key for missing, and no comparison would protect it.
    for (const [name, error] of this.#failedReads)
      if (this.#writes.latest.has(name) && !this.#reads.has(name)) throw error;
  }

  /** A write may follow a read that has a callback, or that has just ended. To commit without it would not be atomic. */
  async #refuseMissingAwait(environment: Pick<Connection['environment'], 'defer'>): Promise<void> {
    const changes = this.#changes;
    const hasMissedAwait = this.#pending.hasMissedAwait();
    const { inFlight } = this.#pending;
    do {
      if (!hasMissedAwait) await Promise.allSettled(inFlight);
      await new Promise<void>((resolve) => environment.defer(resolve));
      if (hasMissedAwait || this.#changes !== changes)
        throw new TypeError(this.#writes.outer === undefined ? NOT_AWAITED : METHOD_NOT_AWAITED);
    } while (inFlight.size > 0);
  }
}
