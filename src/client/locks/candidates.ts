// The client side of the queue of candidates (see queue/): sessions join it, wait for their turn, and leave it.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  KVService,
  type RangeRequestInit,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  type SpaceReserve,
  type TxnRequestInit,
} from '../../../proto/gen/rpc.js';
import { afterEffect, clientErrors, RpcError } from '../../errors.js';
import { type Admission, candidateKey, candidatePrefix, candidatesUnder } from '../../lock-queue/candidate.js';
import { createdAt, enter, foundBy, leave, write } from '../../lock-queue/place.js';
import { type QueueStore, takeTurn, type View } from '../../lock-queue/turn.js';
import { nameOf } from '../base/bytes.js';
import { warnIfRejected } from '../base/callbacks.js';
import type { ClientEnvironment } from '../base/environment.js';
import { pause, persistently } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { absoluteKeyOf, anchorKey } from '../connection/guard.js';
import { rootOf } from '../connection/namespace.js';
import type { CallOptions } from '../connection/options.js';
import type { Session } from '../lease/session.js';
import type { Watches } from '../watch/watch.js';
import { firstEvent, type Watcher } from '../watch/watcher.js';
import { BlockingKeys, type OnBlocked } from './blocked.js';
import { type Candidate, LateWrites } from './late-writes.js';

/** A session's request for a lock, a permit or a leadership. */
export interface Wish {
  readonly name: Uint8Array;
  /** The value of the candidate's key. */
  readonly value: Uint8Array;
  readonly session: Session;
  readonly admission: Admission;
  /** How far the key may exceed a quota. */
  readonly reserve?: SpaceReserve | undefined;
}

/** A queue entry that has acquired its lock, permit or leadership. */
export interface AcquiredCandidate extends Candidate {
  /** The key already existed, so it may still have the value of an earlier request. */
  readonly isOld: boolean;
  readonly place: Place;
}

/** The state of one session's entry in the queue of one lock or election. */
interface Place extends Wish {
  readonly prefix: Uint8Array;
  readonly key: Uint8Array;
  /** A request to create the key had an unknown outcome, and may still be applied after the session has left. */
  uncertain: boolean;
  /** The removal of the key is being retried in the background. */
  leaving: boolean;
  /** The removal of the key is confirmed. */
  left: boolean;
}

/** The caller's callbacks, see `WaitOptions`. */
interface QueueListeners {
  readonly onQueued?: () => void;
  readonly onBlocked?: OnBlocked;
}

/** The result of reading a candidate: its key, if there is one, and the revision of the read. */
export interface Found {
  readonly kv: KeyValue | undefined;
  readonly revision: number;
  readonly header: ResponseHeader | undefined;
}

interface Ahead extends View {
  readonly revision: number;
}

/** The timeout for removing a candidate's key after its wait has failed. */
const WITHDRAW_MS = 2_000;
const WITHDRAW_RETRY_MS = 500;

/**
 * Reads the newest keys in a lock's queue: enough to see whether the caller must wait, plus one to choose which key to
 * watch.
 */
const aheadRequest = (admission: Admission, prefix: Uint8Array): RangeRequestInit => ({
  ...admission.counts(prefix),
  sortTarget: SortTarget.CREATE,
  sortOrder: SortOrder.DESCEND,
  limit: admission.beside + 2,
});

/**
 * The queue entries of each session, by the lock's absolute name. A session has only one key per name. Two holders in one
 * session would share it, and either could delete it under the other, so a second request is refused, also through another
 * namespace or client.
 */
const placesBySession = new WeakMap<Session, Map<string, Place>>();

/** All namespaces of a client share one, because they can reach the same lock under different names. */
const lateWritesByClient = new WeakMap<Connection, LateWrites>();

export class Candidates {
  readonly #connection: Connection;
  readonly #watches: Watches;
  /** Takes absolute keys. It uses the client's own watches, which outlast those of a namespace. */
  readonly #lateWrites: LateWrites;

  constructor(connection: Connection, watches: Watches) {
    this.#connection = connection;
    this.#watches = watches;
    const root = rootOf(connection);
    this.#lateWrites = lateWritesByClient.get(root) ?? this.#newLateWrites();
    lateWritesByClient.set(root, this.#lateWrites);
  }

  #newLateWrites(): LateWrites {
    return new LateWrites(this.#watches, {
      isClaimed: (session, key) => {
        const places = [...(placesBySession.get(session)?.values() ?? [])];
        return places.some((place) => nameOf(absoluteKeyOf(place.key)) === nameOf(key));
      },
      read: async (key, { signal }) => {
        const read = () => this.#connection.unary(KVService.range, { key }, 'read', { signal });
        const { kvs, header } = await persistently(this.environment, signal, read);
        return { kv: kvs[0], revision: header?.revision ?? 0 };
      },
      remove: (late, session) => this.#retryWhileAlive(session, () => this.#remove(late, {})),
    });
  }

  get isClosed(): boolean {
    return this.#connection.closed;
  }

  get environment(): ClientEnvironment {
    return this.#connection.environment;
  }

  /** Prepends the namespace prefix to a key or lock name, and returns it as a string for use as a Map key. */
  #absoluteName(relative: Uint8Array): string {
    return nameOf(this.#connection.namespace?.prefix ?? Buffer.of()) + nameOf(relative);
  }

  /** Throws FAILED_PRECONDITION if the session already holds or waits for the name. */
  #claim(candidacy: Wish): Place {
    const { session, name, admission } = candidacy;
    const places = placesBySession.getOrInsertComputed(session, () => new Map<string, Place>());
    if (places.has(this.#absoluteName(name))) {
      throw clientErrors.alreadyQueued(Buffer.from(name).toString());
    }
    const prefix = candidatePrefix(name);
    const key = anchorKey(candidateKey(prefix, admission, session.lease), this.#connection.namespace?.prefix);
    const place = { ...candidacy, prefix, key, uncertain: false, leaving: false, left: false };
    places.set(this.#absoluteName(name), place);
    return place;
  }

  /**
   * Joins the queue and waits to be admitted. Rejects, and leaves the queue, when the session ends or `signal` aborts
   * (CANCELLED, unless the reason is an RpcError) or when the key is deleted (ABORTED). Rejects with
   * FAILED_PRECONDITION if the session is already a candidate.
   */
  async enter(candidacy: Wish, signal: AbortSignal, listeners: QueueListeners): Promise<AcquiredCandidate> {
    return (await this.#enter(candidacy, true, signal, listeners)) as AcquiredCandidate;
  }

  /** Like `enter`, but resolves to undefined instead of waiting. */
  async tryEnter(
    candidacy: Wish,
    signal: AbortSignal,
    listeners: QueueListeners,
  ): Promise<AcquiredCandidate | undefined> {
    const { admission, name, session } = candidacy;
    const prefix = candidatePrefix(name);
    const request = aheadRequest(admission, prefix);
    const { kvs, more } = await this.#connection
      .unary(KVService.range, request, 'read', { signal })
      .catch((error: unknown) => {
        throw signal.aborted ? asCanceled(signal.reason) : error;
      });
    const own = candidateKey(prefix, admission, session.lease);
    if (kvs.filter(({ key }) => Buffer.compare(key, own) !== 0).length <= admission.beside)
      return this.#enter(candidacy, false, signal, listeners);
    const oldest = more ? await this.#oldest(admission, prefix, signal) : [];
    new BlockingKeys(prefix, listeners.onBlocked).inspect([...oldest, ...kvs], false);
    return undefined;
  }

  /**
   * Reads the oldest keys in the queue, where an unrelated key that blocks it would be. The result is only used to
   * explain a wait, so a failed read returns an empty list.
   */
  async #oldest(admission: Admission, prefix: Uint8Array, signal: AbortSignal): Promise<readonly KeyValue[]> {
    const request = { ...aheadRequest(admission, prefix), sortOrder: SortOrder.ASCEND };
    return this.#connection.unary(KVService.range, request, 'read', { signal }).then(
      ({ kvs }) => kvs,
      () => [],
    );
  }

  async #enter(
    candidacy: Wish,
    mayWait: boolean,
    signal: AbortSignal,
    { onQueued, onBlocked }: QueueListeners,
  ): Promise<AcquiredCandidate | undefined> {
    if (signal.aborted) throw asCanceled(signal.reason);
    const place = this.#claim(candidacy);
    const { session, key, prefix, admission } = place;
    const blocking = new BlockingKeys(prefix, onBlocked);
    let token = 0;
    try {
      const taken = await this.#enqueue(place, mayWait, signal);
      token = taken.token;
      warnIfRejected('onQueued', onQueued?.());
      if (!taken.isAdmitted) {
        const turn = await takeTurn(
          this.#storeFor(place, token, mayWait, signal, blocking),
          prefix,
          admission,
          mayWait,
        );
        if (turn === 'gone') throw clientErrors.candidateRemoved();
        if (turn === 'has to wait') {
          await this.#withdraw(place, token, { timeoutMs: WITHDRAW_MS });
          return undefined;
        }
      }
      if (!session.alive) throw clientErrors.sessionEnded();
      return { key, token, isOld: taken.isOld, place };
    } catch (error) {
      // Otherwise the abandoned key would block the other candidates until the lease expires.
      if (session.alive) await this.#withdraw(place, token, { timeoutMs: WITHDRAW_MS }).catch(() => undefined);
      const mayBeQueued = !place.left && (token > 0 || place.uncertain);
      if (!signal.aborted) throw mayBeQueued ? afterEffect(error, 'the session is still leaving the queue') : error;
      const reason = asCanceled(signal.reason);
      if (blocking.explanation === undefined || session.signal.aborted) throw reason;
      throw clientErrors.blocked(reason, blocking.explanation);
    }
  }

  /** With `mayWait`, a request is retried, so that a temporary overload does not cost a waiter its place in the queue. */
  #send<T>(mayWait: boolean, signal: AbortSignal, request: () => Promise<T>): Promise<T> {
    return mayWait ? persistently(this.environment, signal, request) : request();
  }

  /** Creates the key and reads the candidates ahead in one transaction, so an uncontended lock takes one request. */
  async #enqueue(place: Place, mayWait: boolean, signal: AbortSignal) {
    const { key, value, session, admission, prefix, reserve } = place;
    const entry = enter(key, value, session.lease);
    const look = { requestRange: { ...aheadRequest(admission, prefix), keysOnly: true } };
    const request = { ...entry, success: [...(entry.success ?? []), look], reserve };
    const uncertain = (): void => {
      place.uncertain = true;
    };
    for (;;) {
      const response = await this.#send(mayWait, signal, () => this.#commit(request, { signal }, uncertain));
      const existing = foundBy(response);
      if (existing === undefined) {
        const token = response.header?.revision ?? 0;
        const ahead = response.responses[1]?.responseRange?.kvs.filter((kv) => kv.createRevision < token) ?? [];
        return { token, isOld: false, isAdmitted: ahead.length <= admission.beside };
      }
      const token = existing.createRevision;
      // A key whose deletion is in flight cannot be reused: it is deleted and created again.
      if (!this.#lateWrites.isDoomed({ ...existing, key: absoluteKeyOf(key) }))
        return { token, isOld: true, isAdmitted: false };
      await this.#remove({ key, token }, { signal });
    }
  }

  /**
   * Returns the reads and watches with which one waiter follows the queue. With `mayWait`, its requests are retried for
   * as long as the cluster is unavailable.
   */
  #storeFor(
    place: Place,
    token: number,
    mayWait: boolean,
    signal: AbortSignal,
    blocking: BlockingKeys,
  ): QueueStore<Ahead> {
    const { key, value, session, admission, prefix } = place;
    const send = <T>(call: () => Promise<T>): Promise<T> => this.#send(mayWait, signal, call);
    let isFirstRead = true;
    return {
      look: async () => {
        const request = { ...aheadRequest(admission, prefix), maxCreateRevision: token - 1 };
        const response = await send(() => this.#connection.unary(KVService.range, request, 'read', { signal }));
        const oldest = response.more && isFirstRead ? await this.#oldest(admission, prefix, signal) : [];
        isFirstRead = false;
        blocking.inspect([...oldest, ...response.kvs], !response.more);
        return { ahead: response.kvs, revision: response.header?.revision ?? 0 };
      },
      change: ({ range, ignorePuts }, { revision }) => {
        const options = { startRevision: revision + 1, ignorePuts, signal };
        const { rangeEnd } = range;
        return nextEvent(
          rangeEnd === undefined
            ? this.#watches.key(range.key, options)
            : this.#watches.range(range.key, rangeEnd, options),
          signal,
        );
      },
      confirm: async (writes) => {
        const request = write(key, token, value, session.lease);
        const { succeeded, header } = await send(() =>
          this.#commit(writes ? request : { compare: request.compare }, { signal }),
        );
        return succeeded ? (header?.revision ?? 0) : undefined;
      },
    };
  }

  /**
   * Deletes the waiter's key if its create revision is still `token`, so a delayed attempt cannot delete a newer key of
   * that name. Returns the revision, and the key if it exists with a different create revision.
   */
  async #remove({ key, token }: Candidate, options: CallOptions): Promise<Omit<Found, 'header'>> {
    const response = await this.#commit(leave(key, createdAt(token)), options);
    return { kv: foundBy(response), revision: response.header?.revision ?? 0 };
  }

  /**
   * Sends a transaction that is retried like a read. That is safe because the key contains the lease ID, so a retry
   * finds the result of the first attempt.
   */
  #commit(request: TxnRequestInit, options: CallOptions, onUncertain?: () => void) {
    return this.#connection.unary(KVService.txn, request, 'read', options, onUncertain);
  }

  /** Reads the oldest candidate for `name`. */
  async first(name: Uint8Array, options?: CallOptions): Promise<Found> {
    const request: RangeRequestInit = {
      ...candidatesUnder(candidatePrefix(name)),
      sortTarget: SortTarget.CREATE,
      sortOrder: SortOrder.ASCEND,
      limit: 1,
    };
    const { kvs, header } = await this.#connection.unary(KVService.range, request, 'read', options);
    return { kv: kvs[0], revision: header?.revision ?? 0, header };
  }

  /**
   * Deletes the candidate's key. The session may rejoin only once that is confirmed, because it would reuse the key and
   * a delayed deletion could remove it.
   */
  async withdraw({ place, token }: AcquiredCandidate, options: CallOptions): Promise<void> {
    await this.#withdraw(place, token, options);
  }

  /**
   * Tries once to delete the session's key while the caller waits. If that fails, it retries in the background while
   * the session lives. The session cannot rejoin this queue until the deletion is confirmed.
   */
  async #withdraw(place: Place, token: number, options: CallOptions): Promise<void> {
    if (place.left) return;
    try {
      await this.#vacate(place, token, options);
    } catch (error) {
      if (!place.leaving) {
        place.leaving = true;
        void this.#retryWhileAlive(place.session, () => this.#vacate(place, token, {}));
      }
      throw error;
    }
  }

  /**
   * Deletes the key whatever its create revision (`token`) is. The key belongs to this session, so a different revision
   * comes from its own request to join: either the response was lost (`token` is 0), or the request was applied just
   * after the deletion.
   */
  async #vacate(place: Place, token: number, options: CallOptions): Promise<void> {
    let next = token;
    while (!place.left) {
      const { kv, revision } = await this.#remove({ key: place.key, token: next }, options);
      if (kv === undefined) return this.#leave(place, revision);
      next = kv.createRevision;
    }
  }

  /**
   * Records that the session's key is confirmed to be absent at `revision`, which allows the session to join this queue
   * again.
   */
  #leave(place: Place, revision: number): void {
    if (place.left) return;
    place.left = true;
    const { session, name } = place;
    const key = absoluteKeyOf(place.key);
    this.#lateWrites.left(session, key, revision);
    placesBySession.get(session)?.delete(this.#absoluteName(name));
    if (place.uncertain) this.#lateWrites.expect(session, key, revision + 1);
  }

  async #retryWhileAlive(session: Session, action: () => Promise<unknown>): Promise<void> {
    while (session.alive && !this.#connection.closed) {
      try {
        await action();
        return;
      } catch {
        await pause(this.environment, WITHDRAW_RETRY_MS, session.signal).catch(() => undefined);
      }
    }
  }
}

/** Resolves at the watch's next event, or when compaction has made it impossible to know. */
async function nextEvent(watch: Watcher, signal: AbortSignal): Promise<void> {
  if (!(await firstEvent(watch))) throw asCanceled(signal.reason);
}

/** The error of a wait whose signal has aborted with `reason`. */
export const asCanceled = (reason: unknown): RpcError =>
  reason instanceof RpcError ? reason : clientErrors.waitCanceled(reason);
