// Leader election: the oldest candidate for a name is the leader.

import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import { KVService, type ResponseHeader } from '../../../proto/gen/rpc.js';
import { clientErrors, errors } from '../../errors.js';
import { candidatePrefix, exclusive, type Watched } from '../../lock-queue/candidate.js';
import { explainForeignKey, isForeignKey } from '../../lock-queue/foreign-key.js';
import { type ObservedStore, observe, type Sighting } from '../../lock-queue/observe.js';
import { foundBy, write } from '../../lock-queue/place.js';
import { signal as abortSignal, callback, checkOptions } from '../base/arguments.js';
import { type Bytes, keptBytes, toBytes } from '../base/bytes.js';
import { withCallerStack } from '../base/caller-stack.js';
import { Serial, sharingTimeout } from '../base/serial.js';
import { quoted, reportSync, type SyncOptions } from '../base/sync.js';
import { persistently } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import { when } from '../kv/txn.js';
import type { Session } from '../lease/session.js';
import type { Watches, WatchOptions } from '../watch/watch.js';
import { WatchCompactedError } from '../watch/watcher.js';
import { BlockingKeys } from './blocked.js';
import { type AcquiredCandidate, asCanceled, type Candidates } from './candidates.js';
import { checkWaiter, Held, patiently, type WaitOptions, waitOptions } from './held.js';

/** Throws FAILED_PRECONDITION if `kv`, the oldest key under `prefix`, is not a candidate's. Its value would name a wrong leader. */
function checkCandidate(prefix: Uint8Array, kv: KeyValue): void {
  if (isForeignKey(prefix, kv)) throw clientErrors.foreignKey(explainForeignKey(prefix, kv.key));
}

export class Elections {
  readonly #connection: Connection;
  readonly #candidates: Candidates;
  readonly #watches: Watches;

  /** @internal */
  constructor(connection: Connection, candidates: Candidates, watches: Watches) {
    this.#connection = connection;
    this.#candidates = candidates;
    this.#watches = watches;
  }

  /**
   * Waits until this session is the leader of `name`, with `value` visible to observers. Rejects, and withdraws the
   * candidate, in the same cases as `Locks.acquire`.
   */
  async campaign(name: Bytes, value: Bytes, session: Session, options: WaitOptions = {}): Promise<Leadership> {
    checkWaiter(session, options, waitOptions);
    const candidacy = {
      name: keptBytes(name, 'name'),
      value: keptBytes(value, 'value'),
      session,
      admission: exclusive,
    };
    return patiently(this.#connection.environment, session, options, async (signal) => {
      const entry = await this.#candidates.enter(candidacy, signal, options);
      const leadership = new Leadership(this.#connection, this.#candidates, entry, session);
      // A key that this lease left behind, for example through another client, may have a different value.
      if (entry.isOld) await this.#proclaimFirst(leadership, value, signal);
      return leadership;
    });
  }

  /**
   * Resigns if the value cannot be written: the caller never receives this leadership, so it would block all others.
   */
  async #proclaimFirst(leadership: Leadership, value: Bytes, signal: AbortSignal): Promise<void> {
    try {
      await persistently(this.#connection.environment, signal, (call) => leadership.proclaim(value, call));
    } catch (error) {
      await leadership.resign().catch(() => {}); // A failed resignation is retried in the background.
      throw signal.aborted ? asCanceled(signal.reason) : error;
    }
  }

  /**
   * The current leader's key, whose `createRevision` is the fencing token, or undefined if there is no leader. Rejects with
   * FAILED_PRECONDITION if the oldest key under `<name>/` is not a candidate for that name, such as a key without a lease or a
   * candidate for `<name>/eu`. It blocks all candidates.
   */
  async leader(name: Bytes, options: CallOptions = {}): Promise<KeyValue | undefined> {
    checkOptions(options, callOptions);
    const bytes = toBytes(name, 'name');
    const prefix = candidatePrefix(bytes);
    const { kv } = await this.#candidates.first(bytes, options);
    if (kv !== undefined) checkCandidate(prefix, kv);
    return kv;
  }

  /**
   * Yields the current leader if there is one, then each new leader and each value that a leader proclaims. Changes
   * that were compacted before they could be read are skipped. A key without a lease is not a leader: it is reported to
   * `onBlocked` and skipped. Throws FAILED_PRECONDITION if any other key that is not a candidate is the oldest, such as a
   * candidate for `<name>/eu`.
   */
  async *observe(
    name: Bytes,
    options: Pick<WaitOptions, 'signal' | 'onBlocked'> & SyncOptions = {},
  ): AsyncGenerator<KeyValue> {
    for await (const { kv } of this.observations(name, options)) yield kv;
  }

  /** Like `observe`, but includes the header of each response. */
  async *observations(
    name: Bytes,
    options: Pick<WaitOptions, 'signal' | 'onBlocked'> & SyncOptions = {},
  ): AsyncGenerator<{ readonly kv: KeyValue; readonly header: ResponseHeader | undefined }> {
    checkOptions(options, { signal: abortSignal, onBlocked: callback, onSync: callback });
    const bytes = toBytes(name, 'name');
    const { signal } = options;
    const store: ObservedStore<Observation> = {
      first: async () => {
        const { kv, revision, header } = await this.#candidates.first(bytes, signal && { signal });
        return kv === undefined ? revision : { kv, revision, header };
      },
      events: (range, startRevision) => this.#events(range, { startRevision, ...(signal !== undefined && { signal }) }),
    };
    const prefix = candidatePrefix(bytes);
    const blocking = new BlockingKeys(prefix, options.onBlocked);
    const end = reportSync(`the observer of ${quoted(bytes)}`, [this.#watches.sync], options);
    try {
      for await (const observation of observe(store, prefix, signal)) {
        if (observation.kv.lease === 0n) {
          blocking.inspect([observation.kv], true);
          continue;
        }
        checkCandidate(prefix, observation.kv);
        yield observation;
      }
    } catch (error) {
      if (signal?.aborted === true) return;
      end(error);
      throw withCallerStack(error);
    } finally {
      end();
    }
  }

  async *#events({ key, rangeEnd }: Watched, options: WatchOptions): AsyncGenerator<Observation | undefined> {
    const watch =
      rangeEnd === undefined ? this.#watches.key(key, options) : this.#watches.range(key, rangeEnd, options);
    try {
      for await (const { events, header } of watch) {
        for (const { type, kv } of events) {
          const isPut = type === EventType.PUT && kv !== undefined;
          yield isPut ? { kv, revision: kv.modRevision, header } : undefined;
        }
      }
    } catch (error) {
      if (!(error instanceof WatchCompactedError)) throw error;
    }
  }
}

interface Observation extends Sighting {
  readonly header: ResponseHeader | undefined;
}

export class Leadership extends Held {
  readonly #connection: Connection;
  readonly #proclamations: Serial;
  /** The key's mod revision as of the last response. */
  #modRevision = this.token;

  /** @internal */
  constructor(connection: Connection, candidates: Candidates, entry: AcquiredCandidate, session: Session) {
    super(candidates, entry, session);
    this.#proclamations = new Serial(connection.environment);
    this.#connection = connection;
  }

  /**
   * Changes the value that observers see. Overlapping calls take effect in order. Rejects with `election: not leader` if
   * the leadership is lost.
   */
  async proclaim(value: Bytes, options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    const request = write(this.key, this.token, toBytes(value, 'value'), this.lease);
    const remaining = sharingTimeout(this.#connection.environment, options);
    await this.#proclamations.run(options, async () => {
      for (;;) {
        // The comparison keeps a delayed attempt from undoing a later call, so the write can be retried like a read.
        const compare = [...(request.compare ?? []), when.modRevision(this.key, '=', this.#modRevision)];
        const response = await this.#connection.unary(KVService.txn, { ...request, compare }, 'read', remaining());
        if (response.succeeded) {
          this.#modRevision = response.header?.revision ?? 0;
          return;
        }
        const found = foundBy(response);
        // If the key is unchanged, the guard has failed because the cluster was restored.
        if (found?.createRevision !== this.token || found.modRevision === this.#modRevision)
          throw errors.electionNotLeader();
        this.#modRevision = found.modRevision;
      }
    });
  }

  /** Resigns, so that the next candidate becomes the leader. It does nothing if the leadership is already lost. */
  resign(options?: CallOptions): Promise<void> {
    return this.giveUp(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.resign();
  }
}
