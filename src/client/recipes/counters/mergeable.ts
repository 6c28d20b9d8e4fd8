// A PN-counter: each process counts locally and stores its own cumulative tally, and the value is the sum of all tallies.

import { unpooled } from '../../../../proto/buffers.js';
import { KVService, type TxnRequestInit } from '../../../../proto/gen/rpc.js';
import { afterEffect, clientErrors } from '../../../errors.js';
import { check, refuseOptions, wholeNumber } from '../../base/arguments.js';
import { reporterOf } from '../../base/callbacks.js';
import { TXN_OPERATIONS_MAX } from '../../base/limits.js';
import { quoted, type Sync, SyncTracker } from '../../base/sync.js';
import { hadNoEffect, pause } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import { admitDirectWrite } from '../../connection/direct-writes.js';
import { op, when } from '../../kv/txn.js';
import {
  encodeTally,
  isZero,
  keyOf,
  minus,
  newId,
  plus,
  type StoredTally,
  Tallies,
  type Tally,
  ZERO,
} from './tallies.js';

export interface MergeableCounterOptions {
  /** The pause between two exchanges with the store. Default: 1,000. */
  readonly syncMs?: number;
  /**
   * Another process's key is merged into the base key once it has not changed for this long. Default: 600,000.
   *
   * If that process lost the response to its last write, and stays cut off while 256 more keys are merged, that write
   * may count twice.
   */
  readonly foldAfterMs?: number;
  /** Called when an exchange in the background fails. The counter keeps counting and retries. Default: a process warning. */
  readonly onError?: (error: unknown) => void;
}

const SYNC_MS = 1_000;
const FOLD_AFTER_MS = 600_000;
const FOLDED_AT_ONCE_MAX = TXN_OPERATIONS_MAX / 4;

/**
 * A counter that keeps counting while the store is unreachable. All processes converge to the same value. Additions
 * that were not stored yet are lost if the process crashes.
 *
 * Each exchange reads one key for each process, which suits up to a few hundred of them.
 */
export class MergeableCounter implements AsyncDisposable {
  readonly #connection: Connection;
  readonly #prefix: Uint8Array;
  readonly #closing = new AbortController();
  readonly #onClosed: () => void;
  readonly #state = new SyncTracker(() => `the mergeable counter ${quoted(this.#prefix)}`);
  /** This process's key as of the last read. Any process may fold it into the base. */
  #entry: StoredTally | undefined;
  /** Whether a write of this process may have changed the key since `#entry` was read, or still may. */
  #mayHaveWritten = false;
  /** All additions that belong in `#entry`, whether they are stored or not. */
  #local: Tally = ZERO;
  /** The stored sum as of the same read as `#entry`. */
  #stored: Tally = ZERO;
  /** When this process first saw the current version of each key, by mod revision and ID. */
  #seenAtMs = new Map<string, number>();
  /** The latest exchange. One runs at a time, and all callers share the one that has not started yet. */
  #running: Promise<unknown> = Promise.resolve();
  #waiting: Promise<Tallies> | undefined;

  /** @internal */
  constructor(connection: Connection, prefix: Uint8Array, options: MergeableCounterOptions, onClosed: () => void) {
    this.#connection = connection;
    this.#prefix = unpooled(prefix);
    this.#onClosed = onClosed;
    void this.#syncRegularly(options);
  }

  /** The sum that was last read from the store, plus this process's additions since. */
  get value(): number {
    const { up, down } = plus(this.#stored, this.#unstored);
    return Number(up - down);
  }

  /** Stale from a failed exchange with the store until the next successful one. */
  get sync(): Sync {
    return this.#state;
  }

  get #unstored(): Tally {
    return minus(this.#local, this.#entry?.tally ?? ZERO);
  }

  /** Adds `delta`, which may be negative, without a request. Throws CANCELLED after `close`. */
  add(delta: number): void {
    check('delta', delta, wholeNumber);
    if (this.#closing.signal.aborted || this.#connection.closed) throw clientErrors.counterClosed();
    admitDirectWrite();
    this.#local = plus(this.#local, delta < 0 ? { up: 0n, down: BigInt(-delta) } : { up: BigInt(delta), down: 0n });
  }

  /**
   * Stores all earlier additions, reads those of the other processes, and returns the new `value`. If it rejects, the
   * additions are kept and stored later.
   */
  async flush(): Promise<number> {
    await this.#store();
    return this.value;
  }

  /** Stores all additions and removes this process's key. If it rejects, calling it again tries again. */
  async close(): Promise<void> {
    this.abandon();
    const tallies = await this.#store();
    // If this fails, the additions are stored nonetheless, and another process folds the key later.
    if (this.#entry !== undefined) await this.#send(tallies.fold([this.#entry], false)).catch(() => {});
  }

  /** Stops without a request. Additions that were not stored are lost. */
  abandon(): void {
    this.#state.set('closed');
    this.#closing.abort();
    this.#onClosed();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #syncRegularly(options: MergeableCounterOptions): Promise<void> {
    const { syncMs = SYNC_MS, foldAfterMs = FOLD_AFTER_MS, onError } = options;
    const { signal } = this.#closing;
    const report = reporterOf(this.#state.resource, onError);
    while (!signal.aborted && !this.#connection.closed) {
      try {
        await this.#foldIdle(await this.#sync(), foldAfterMs);
        this.#state.set('current');
      } catch (error) {
        this.#state.set('stale', error);
        if (!signal.aborted) report(error);
      }
      await pause(this.#connection.environment, syncMs, signal).catch(() => {});
    }
  }

  #store(): Promise<Tallies> {
    return this.#sync().catch((error: unknown) => {
      throw this.#mayHaveWritten ? afterEffect(error, 'the additions may have been stored') : error;
    });
  }

  #sync(): Promise<Tallies> {
    if (this.#waiting !== undefined) return this.#waiting;
    const next = this.#running.then(() => {
      this.#waiting = undefined;
      return this.#exchange();
    });
    this.#waiting = next;
    this.#running = next.catch(() => {});
    return next;
  }

  async #exchange(): Promise<Tallies> {
    const read = op.prefix(this.#prefix);
    while (!isZero(this.#unstored)) {
      const entry = this.#entry;
      const id = entry?.id ?? newId(this.#connection.environment);
      const key = keyOf(this.#prefix, id);
      // A key is created empty. A delayed request can create it again after it was folded, and must then add nothing.
      const write = op.put(key, encodeTally(entry === undefined ? ZERO : this.#local));
      const compare = [when.modRevision(key, '=', entry?.modRevision ?? 0)];
      const onWrite = (): void => {
        this.#mayHaveWritten = entry !== undefined;
      };
      const { succeeded, tallies } = await this.#send({ compare, success: [write, read], failure: [read] }, onWrite);
      if (succeeded) onWrite();
      if (entry === undefined) this.#entry = tallies.entries.get(id);
      this.#merge(tallies);
      if (succeeded && entry !== undefined) return tallies;
    }
    const { tallies } = await this.#send({ success: [read] });
    this.#merge(tallies);
    return tallies;
  }

  /** Every write is conditional on a mod revision and so idempotent. It is retried like a read, on etcd too. */
  async #send(request: TxnRequestInit, onUncertain?: () => void): Promise<{ succeeded: boolean; tallies: Tallies }> {
    const { succeeded, responses } = await this.#connection
      .unary(KVService.txn, request, 'read', {}, onUncertain)
      .catch((error: unknown) => {
        if (!hadNoEffect(error)) onUncertain?.();
        throw error;
      });
    return { succeeded, tallies: new Tallies(this.#prefix, responses.at(-1)?.responseRange?.kvs ?? []) };
  }

  #merge(tallies: Tallies): void {
    this.#stored = tallies.sum;
    const known = this.#entry;
    if (known === undefined) return;
    const found = tallies.entries.get(known.id);
    if (found?.modRevision === known.modRevision && found.createRevision === known.createRevision) return;
    const mayBeOwn = this.#mayHaveWritten;
    this.#mayHaveWritten = false;
    // Clones of one memory snapshot have the same key. The first to write keeps it, and the others create new ones.
    const isKept =
      found?.createRevision === known.createRevision && (mayBeOwn || found.modRevision < known.modRevision);
    this.#entry = isKept ? found : undefined;
    if (isKept) return;
    // If the key was folded after a write whose response was lost, the base says how much it took.
    this.#local = minus(this.#local, mayBeOwn ? (tallies.folded.get(known.id) ?? known.tally) : known.tally);
  }

  /** Removes the keys of processes that have crashed. A process that is merely idle or cut off creates a new key. */
  async #foldIdle(tallies: Tallies, foldAfterMs: number): Promise<void> {
    const nowMs = this.#connection.environment.nowMs();
    const seenAtMs = new Map<string, number>();
    const idle: StoredTally[] = [];
    for (const entry of tallies.entries.values()) {
      const version = `${entry.modRevision} ${entry.id}`;
      const sinceMs = this.#seenAtMs.get(version) ?? nowMs;
      seenAtMs.set(version, sinceMs);
      if (entry.id !== this.#entry?.id && nowMs - sinceMs >= foldAfterMs) idle.push(entry);
    }
    this.#seenAtMs = seenAtMs;
    if (idle.length > 0) await this.#send(tallies.fold(idle.slice(0, FOLDED_AT_ONCE_MAX), true));
  }
}

refuseOptions(MergeableCounter.prototype, ['add', 'flush']);
