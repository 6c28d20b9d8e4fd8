// The queue of candidates (queue/) as sessions stand in it.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  KVService,
  type RangeRequestInit,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  type TxnRequestInit,
} from '../../../proto/gen/rpc.js';
import { Code, RpcError } from '../../errors.js';
import { type Admission, candidateKey, candidatePrefix, candidatesUnder } from '../../queue/candidate.js';
import { createdAt, enter, foundBy, leave, write } from '../../queue/place.js';
import { type QueueStore, takeTurn, type View } from '../../queue/turn.js';
import { nameOf } from '../bytes.js';
import type { Connection } from '../connection/connection.js';
import type { ClientEnvironment } from '../connection/environment.js';
import type { CallOptions } from '../connection/options.js';
import { answerOf, pause } from '../connection/timing.js';
import { absoluteKeyOf, anchorKey } from '../guard.js';
import type { Session } from '../lease/session.js';
import type { Watches } from '../watch/watch.js';
import { WatchCompactedError, type Watcher } from '../watch/watcher.js';
import { BlockingKeys, type OnBlocked } from './blocked.js';
import { type Candidate, LateWrites } from './late-writes.js';

/** What a session asks for. */
export interface Wish {
  readonly name: Uint8Array;
  /** What others see at the key. */
  readonly value: Uint8Array;
  readonly session: Session;
  readonly admission: Admission;
}

/** A place that was taken. */
export interface Entry extends Candidate {
  /** The session was a candidate already: what the key holds may be from then. */
  readonly isOld: boolean;
  readonly place: Place;
}

/** A place that a session has asked for. */
interface Place extends Wish {
  readonly prefix: Uint8Array;
  readonly key: Uint8Array;
  /** Some attempt to take it was given up, and may still take effect when the place is long left. */
  uncertain: boolean;
  /** It is tried in the background to give it up. */
  leaving: boolean;
  /** Given up for certain. */
  left: boolean;
}

/** The caller's callbacks, see `WaitOptions`. */
interface QueueListeners {
  readonly onQueued?: () => void;
  readonly onBlocked?: OnBlocked;
}

/** A candidate if there is one, and the revision at which this was so. */
export interface Found {
  readonly kv: KeyValue | undefined;
  readonly revision: number;
  readonly header: ResponseHeader | undefined;
}

interface Ahead extends View {
  readonly revision: number;
}

/** How long giving up a place may take, when the one who waited for it is gone. */
const WITHDRAW_MS = 2_000;
const WITHDRAW_AGAIN_MS = 500;

/** Who is ahead of a candidate: one more than it takes to tell that there are too many. */
const aheadRequest = (admission: Admission, prefix: Uint8Array): RangeRequestInit => ({
  ...admission.counts(prefix),
  sortTarget: SortTarget.CREATE,
  sortOrder: SortOrder.DESCEND,
  limit: admission.beside + 2,
});

type PlacesBySession = WeakMap<Session, Map<string, Place>>;

/** All namespaces of a client share one table, because they can reach the same lock under different names. */
const placesByClient = new WeakMap<Connection, PlacesBySession>();

export class Candidates {
  readonly #connection: Connection;
  readonly #watches: Watches;
  readonly #lateWrites: LateWrites;
  /**
   * By the names that a session holds or waits for. Its key for a name is the same whoever asks: two holders under one session would
   * share it, and the first to give it up would take it from the other. So a second one is refused.
   */
  readonly #places: PlacesBySession;

  constructor(connection: Connection, watches: Watches) {
    this.#connection = connection;
    this.#watches = watches;
    const root = connection.namespace?.root ?? connection;
    this.#places = placesByClient.get(root) ?? new WeakMap();
    placesByClient.set(root, this.#places);
    this.#lateWrites = new LateWrites(watches, {
      isClaimed: (session, key) => {
        const places = [...(this.#places.get(session)?.values() ?? [])];
        return places.some((place) => nameOf(absoluteKeyOf(place.key)) === this.#absoluteName(key));
      },
      read: async (key, { signal }) => {
        const read = () => connection.unary(KVService.range, { key }, 'read', { signal });
        const { kvs, header } = await answerOf(this.environment, true, signal, read);
        return { kv: kvs[0], revision: header?.revision ?? 0 };
      },
      remove: (late, session) => this.#persist(session, () => this.#remove(late, {})),
    });
  }

  get environment(): ClientEnvironment {
    return this.#connection.environment;
  }

  /** A key or name with the prefix of the namespace, as a key of maps. */
  #absoluteName(relative: Uint8Array): string {
    return nameOf(this.#connection.namespace?.prefix ?? Buffer.of()) + nameOf(relative);
  }

  /** Throws RpcError FAILED_PRECONDITION when the session holds or waits for the name already. */
  #claim(wish: Wish): Place {
    const { session, name, admission } = wish;
    const places = this.#places.get(session) ?? new Map<string, Place>();
    this.#places.set(session, places);
    if (places.has(this.#absoluteName(name))) {
      const text = `this session holds or waits for "${Buffer.from(name).toString()}" already: use another session`;
      throw new RpcError(Code.failedPrecondition, text);
    }
    const prefix = candidatePrefix(name);
    const key = anchorKey(candidateKey(prefix, admission, session.lease), this.#connection.namespace?.prefix);
    const place = { ...wish, prefix, key, uncertain: false, leaving: false, left: false };
    places.set(this.#absoluteName(name), place);
    return place;
  }

  /**
   * Takes a place in the queue and waits until it is admitted. Rejects with CANCELLED when the
   * session ends or `signal` aborts, ABORTED when the key was removed meanwhile; the place is given up
   * then. FAILED_PRECONDITION: the session is a candidate already.
   */
  async enter(wish: Wish, signal: AbortSignal, listeners: QueueListeners): Promise<Entry> {
    return (await this.#enter(wish, true, signal, listeners)) as Entry;
  }

  /** As `enter`, but whoever would have to wait gets no place: undefined. */
  async tryEnter(wish: Wish, signal: AbortSignal, listeners: QueueListeners): Promise<Entry | undefined> {
    const { admission, name, session } = wish;
    const prefix = candidatePrefix(name);
    const asked = aheadRequest(admission, prefix);
    const { kvs, more } = await this.#connection.unary(KVService.range, asked, 'read', { signal });
    const own = candidateKey(prefix, admission, session.lease);
    if (kvs.filter(({ key }) => Buffer.compare(key, own) !== 0).length <= admission.beside)
      return this.#enter(wish, false, signal, listeners);
    const oldest = more ? await this.#oldest(admission, prefix, signal) : [];
    new BlockingKeys(prefix, listeners.onBlocked).inspect([...oldest, ...kvs], false);
    return undefined;
  }

  /** The head of the queue, where a foreign key ends up. It only serves an explanation, so a failed read returns nothing. */
  async #oldest(admission: Admission, prefix: Uint8Array, signal: AbortSignal): Promise<readonly KeyValue[]> {
    const request = { ...aheadRequest(admission, prefix), sortOrder: SortOrder.ASCEND };
    return this.#connection.unary(KVService.range, request, 'read', { signal }).then(
      ({ kvs }) => kvs,
      () => [],
    );
  }

  async #enter(
    wish: Wish,
    mayWait: boolean,
    signal: AbortSignal,
    { onQueued, onBlocked }: QueueListeners,
  ): Promise<Entry | undefined> {
    const place = this.#claim(wish);
    const { session, key, prefix, admission } = place;
    const blocking = new BlockingKeys(prefix, onBlocked);
    let token = 0;
    try {
      const taken = await this.#enqueue(place, mayWait, signal);
      token = taken.token;
      onQueued?.();
      if (!taken.isAdmitted) {
        const turn = await takeTurn(
          this.#storeFor(place, token, mayWait, signal, blocking),
          prefix,
          admission,
          mayWait,
        );
        if (turn === 'gone') throw new RpcError(Code.aborted, 'the place in the queue was lost: its key was removed');
        if (turn === 'has to wait') {
          await this.#withdraw(place, token, { timeoutMs: WITHDRAW_MS });
          return undefined;
        }
      }
      if (!session.alive) throw new RpcError(Code.canceled, 'the session is over');
      return { key, token, isOld: taken.isOld, place };
    } catch (error) {
      // Else one who is gone would keep the others waiting until its lease ends.
      if (session.alive) await this.#withdraw(place, token, { timeoutMs: WITHDRAW_MS }).catch(() => undefined);
      if (!signal.aborted) throw error;
      const reason = asCanceled(signal.reason);
      if (blocking.explanation === undefined || session.signal.aborted) throw reason;
      throw new RpcError(reason.code, `${reason.message}: ${blocking.explanation}`, reason.retryable, {
        cause: reason,
      });
    }
  }

  /** The key is written, and who is ahead of it read, in one step: who finds nobody there needs no other. */
  async #enqueue(place: Place, mayWait: boolean, signal: AbortSignal) {
    const { key, value, session, admission, prefix } = place;
    const entry = enter(key, value, session.lease);
    const look = { requestRange: { ...aheadRequest(admission, prefix), keysOnly: true } };
    const request = { ...entry, success: [...(entry.success ?? []), look] };
    const uncertain = (): void => {
      place.uncertain = true;
    };
    for (;;) {
      const response = await answerOf(this.environment, mayWait, signal, () =>
        this.#commit(request, { signal }, uncertain),
      );
      const existing = foundBy(response);
      if (existing === undefined) {
        const token = response.header?.revision ?? 0;
        const ahead = response.responses[1]?.responseRange?.kvs.filter((kv) => kv.createRevision < token) ?? [];
        return { token, isOld: false, isAdmitted: ahead.length <= admission.beside };
      }
      const token = existing.createRevision;
      // One that is about to be removed is no place to wait in.
      if (!this.#lateWrites.isDoomed(existing)) return { token, isOld: true, isAdmitted: false };
      await this.#remove({ key, token }, { signal });
    }
  }

  /** As long as it `mayWait`, it goes on while no server answers. */
  #storeFor(
    place: Place,
    token: number,
    mayWait: boolean,
    signal: AbortSignal,
    blocking: BlockingKeys,
  ): QueueStore<Ahead> {
    const { key, value, session, admission, prefix } = place;
    const ask = <T>(call: () => Promise<T>): Promise<T> => answerOf(this.environment, mayWait, signal, call);
    let isFirstLook = true;
    return {
      look: async () => {
        const request = { ...aheadRequest(admission, prefix), maxCreateRevision: token - 1 };
        const answer = await ask(() => this.#connection.unary(KVService.range, request, 'read', { signal }));
        const oldest = answer.more && isFirstLook ? await this.#oldest(admission, prefix, signal) : [];
        isFirstLook = false;
        blocking.inspect([...oldest, ...answer.kvs], !answer.more);
        return { ahead: answer.kvs, revision: answer.header?.revision ?? 0 };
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
        const { succeeded, header } = await ask(() =>
          this.#commit(writes ? request : { compare: request.compare }, { signal }),
        );
        return succeeded ? (header?.revision ?? 0) : undefined;
      },
    };
  }

  /**
   * Removes the candidate if it is there. Each attempt names the token, so that one that takes effect late hits
   * nobody else. Returns the key as it was if another one was in the place, and at which revision this was so.
   */
  async #remove({ key, token }: Candidate, options: CallOptions): Promise<Omit<Found, 'header'>> {
    const response = await this.#commit(leave(key, createdAt(token)), options);
    return { kv: foundBy(response), revision: response.header?.revision ?? 0 };
  }

  /**
   * A transaction that may be repeated: the key names its owner's lease, so that a repetition finds
   * what the first attempt did.
   */
  #commit(request: TxnRequestInit, options: CallOptions, onUncertain?: () => void) {
    return this.#connection.unary(KVService.txn, request, 'read', options, onUncertain);
  }

  /** The candidate for `name` that was created first, and the revision at which this was so. */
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
   * Removes the candidate, if it still is the one of this token. Only when that is certain may its
   * session enter again: the same key would be deleted under the new holder.
   */
  async withdraw({ place, token }: Entry, options: CallOptions): Promise<void> {
    await this.#withdraw(place, token, options);
  }

  /**
   * Tries once, as long as the caller waits; if that is not certain to have worked, again and again while
   * the session lives. The name stays claimed until it is.
   */
  async #withdraw(place: Place, token: number, options: CallOptions): Promise<void> {
    if (place.left) return;
    try {
      await this.#vacate(place, token, options);
    } catch (error) {
      if (!place.leaving) {
        place.leaving = true;
        void this.#persist(place.session, () => this.#vacate(place, token, {}));
      }
      throw error;
    }
  }

  /**
   * Empties the place, whoever is found there. The session owns it: another token than the candidate's is one that
   * it was never told of (0: none), or an attempt to enter that took effect after the removal, before its answer.
   */
  async #vacate(place: Place, token: number, options: CallOptions): Promise<void> {
    let next = token;
    while (!place.left) {
      const { kv, revision } = await this.#remove({ key: place.key, token: next }, options);
      if (kv === undefined) return this.#leave(place, revision);
      next = kv.createRevision;
    }
  }

  /** The place is given up for certain: its key was gone at `revision`. */
  #leave(place: Place, revision: number): void {
    if (place.left) return;
    place.left = true;
    const { session, key, name } = place;
    this.#lateWrites.left(session, key, revision);
    this.#places.get(session)?.delete(this.#absoluteName(name));
    if (place.uncertain) this.#lateWrites.expect(session, key, revision + 1);
  }

  async #persist(session: Session, action: () => Promise<unknown>): Promise<void> {
    while (session.alive && !this.#connection.closed) {
      try {
        await action();
        return;
      } catch {
        await pause(this.environment, WITHDRAW_AGAIN_MS, session.signal).catch(() => undefined);
      }
    }
  }
}

/** Resolves at the next event, or when it can not be told any more. */
async function nextEvent(watch: Watcher, signal: AbortSignal): Promise<void> {
  try {
    for await (const { events } of watch) if (events.length > 0) return;
  } catch (error) {
    if (error instanceof WatchCompactedError) return;
    throw error;
  }
  throw asCanceled(signal.reason);
}

const asCanceled = (reason: unknown): RpcError =>
  reason instanceof RpcError ? reason : new RpcError(Code.canceled, 'waiting was cancelled', false, { cause: reason });
