// The server side of the candidate queue (src/lock-queue), used by requests to the Lock and Election services.

import { unpooled } from '../../proto/buffers.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import {
  type Admission,
  candidateKey,
  candidatePrefix,
  exclusive,
  shared,
  type Watched,
} from '../lock-queue/candidate.js';
import { createdAt, enter, leave, write, writtenAt } from '../lock-queue/place.js';
import { type Change, type QueueStore, takeTurn } from '../lock-queue/turn.js';
import { type Requester, SERVER } from '../multiraft/requester.js';
import type { CallerSignal, CoordinationServices } from './dependencies.js';
import { ForeignKeyLog } from './foreign-keys.js';
import { findKey, type Position, positionIn } from './position.js';
import { QueueReads } from './queue-reads.js';
import { commit, commitIn, onlyCandidate, readCandidates, snapshotUnder } from './queue-store.js';

/** TTL of the lease that is granted for a request without one (etcd's default for sessions). */
const SESSION_TTL_SECONDS = 60;

/** Returns `lease`. If it is 0n, grants a new lease that nobody keeps alive, as etcd does. */
export async function sessionLease(
  { lessor }: CoordinationServices,
  lease: bigint,
  requester: Requester,
): Promise<bigint> {
  return lease === 0n ? (await lessor.grant(0n, SESSION_TTL_SECONDS, requester)).id : lease;
}

export interface CandidateRequest {
  readonly name: Uint8Array;
  /** 0n grants a new lease with a TTL of 60 s. */
  readonly lease: bigint;
  readonly admission: Admission;
  readonly value: Uint8Array;
  readonly requester: Requester;
}

/** State shared by all lock requests on a node, or by all election requests. */
export class Queue {
  readonly services: CoordinationServices;
  readonly kind: 'lock' | 'election';
  readonly foreignKeys: ForeignKeyLog;
  readonly reads: QueueReads;
  waiting = 0;

  constructor(services: CoordinationServices, kind: Queue['kind']) {
    this.services = services;
    this.kind = kind;
    this.foreignKeys = new ForeignKeyLog(services.runtime);
    this.reads = new QueueReads(services);
  }

  /**
   * Joins the queue by creating the caller's candidate key. A lease that already has a key keeps its position. Rejects
   * with RpcError.
   */
  enter(candidate: CandidateRequest): Promise<Place> {
    const { router, rerouting } = this.services;
    let { lease } = candidate;
    return rerouting.run(async () => {
      if (lease === 0n) lease = await sessionLease(this.services, lease, candidate.requester);
      const key = candidateKey(candidatePrefix(candidate.name), candidate.admission, lease);
      const request = enter(key, candidate.value, lease);
      const { found, revision } = await commitIn(
        this.services,
        router.routes.forPut(key),
        key,
        request,
        candidate.requester,
      );
      return new Place(this, { ...candidate, lease }, key, revision, found);
    });
  }
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

/**
 * A lease's position in the queue, as seen by one request. The client may have canceled an earlier request for the same
 * lease on a member that notices the cancellation late, and that request must not delete the key. So only the request
 * that last wrote the key may delete it.
 */
export class Place implements QueueStore<Position> {
  readonly key: Buffer;
  readonly createRevision: number;
  /** Revision of the transaction that tried to create the key. */
  readonly revision: number;
  readonly #queue: Queue;
  readonly #request: CandidateRequest;
  readonly #prefix: Buffer;
  /** The key's previous value, if the lease was already a candidate (possibly through another request). */
  readonly #valueBefore: Uint8Array | undefined;
  /** Whether this request has created the key, or rewritten an existing one. */
  #isOwn: boolean;
  /**
   * True if the key existed before this request and has not been seen waiting in the queue. An earlier request for the
   * same lease may then hold the lock or leadership through it.
   */
  #mayBeHeld: boolean;
  /** The key's mod revision as last known to this request. Undefined while the outcome of a rewrite is unknown. */
  #writtenAt: number | undefined;
  #signal: CallerSignal | undefined;

  constructor(queue: Queue, candidate: CandidateRequest, key: Buffer, revision: number, found: KeyValue | undefined) {
    this.#queue = queue;
    this.#request = candidate;
    this.#prefix = candidatePrefix(candidate.name);
    this.key = key;
    this.revision = revision;
    this.createRevision = found?.createRevision ?? revision;
    this.#valueBefore = found?.value;
    this.#isOwn = found === undefined;
    this.#mayBeHeld = found !== undefined;
    this.#writtenAt = found?.modRevision ?? revision;
  }

  get lease(): bigint {
    return this.#request.lease;
  }

  /**
   * Waits until the candidate is admitted. Resolves to the revision at which it joined if it was admitted immediately,
   * otherwise to the revision at which its admission was confirmed. Resolves to undefined if it would have to wait and
   * `mayWait` is false.
   * Rejects with RpcError: canceled if `signal` is aborted, tooManyRequests if limits.lockWaitersMax requests already
   * wait on this node, heldInOtherMode, or the error of `#lost` if the key is gone. A candidate that is not admitted
   * leaves the queue.
   */
  async turn(signal: CallerSignal, mayWait = true): Promise<number | undefined> {
    this.#signal = signal;
    const { value, admission } = this.#request;
    const before = this.#valueBefore;
    try {
      const proclaimsNewValue = this.#queue.kind === 'election' && before !== undefined && !isSame(before, value);
      if (proclaimsNewValue) await this.#write();
      const turn = this.#isAlone ? { revision: undefined } : await takeTurn(this, this.#prefix, admission, mayWait);
      const isAdmitted = typeof turn === 'object';
      if (!isAdmitted) this.#mayBeHeld = false;
      if (signal.aborted && !(isAdmitted && this.#mayBeHeld)) throw errors.contextCanceled();
      if (isAdmitted) return turn.revision ?? this.revision;
      if (mayWait) throw this.#lost();
    } catch (error) {
      // Delete the key, or a departed caller would block the name until its lease expires (which still happens if the
      // delete fails). Keep the key if another request may hold the lock through it.
      if (!this.#mayBeHeld) await this.#leave().catch(() => undefined);
      throw error;
    }
    await this.#leave();
    return undefined;
  }

  /** Whether this is the only candidate. If so, it is admitted whatever the kind of lock. */
  get #isAlone(): boolean {
    const only = onlyCandidate(this.#queue.services, this.#prefix);
    return only?.createRevision === this.createRevision && isSame(only.key, this.key);
  }

  /**
   * The error for a candidate whose key was deleted while it waited. etcd's Campaign reports success in that case;
   * Hexkeep does not.
   */
  #lost(): Error {
    return this.#queue.kind === 'lock' ? errors.sessionExpired() : errors.electionNotLeader();
  }

  async #write(): Promise<number> {
    const { value, lease, requester } = this.#request;
    this.#writtenAt = undefined;
    const request = write(this.key, this.createRevision, value, lease);
    const { succeeded, revision } = await commit(this.#queue.services, this.key, request, requester);
    // The key is gone or was recreated by another request, possibly at this very revision. This request must not delete
    // it.
    if (!succeeded) throw this.#lost();
    this.#writtenAt = revision;
    this.#isOwn = true;
    return revision;
  }

  async #leave(): Promise<void> {
    const state = this.#writtenAt === undefined ? createdAt(this.createRevision) : writtenAt(this.#writtenAt);
    // Delete as the server, even if the caller has lost its permission, because the key would block other candidates.
    await commit(this.#queue.services, this.key, leave(this.key, state), SERVER);
  }

  async look(watchedAfter = 0): Promise<Position> {
    const { admission, lease } = this.#request;
    const { kvs, revision } = await this.#queue.reads.conflicting(
      this.#prefix,
      admission,
      this.createRevision,
      watchedAfter,
    );
    // A lease that queues for the same lock in both shared and exclusive mode would wait for itself.
    const otherKey = candidateKey(this.#prefix, admission === shared ? exclusive : shared, lease);
    if (this.#queue.kind === 'lock' && findKey(kvs, otherKey) !== undefined) throw errors.heldInOtherMode();
    const position = positionIn(kvs, this.createRevision);
    if (position.aheadCount > admission.beside) return position;
    // A reader does not read the other readers, so its own key needs a second read, which must not be older.
    const found = admission === shared ? await this.#read(this.key, revision) : findKey(kvs, this.key);
    return { ...position, isPresent: found?.createRevision === this.createRevision };
  }

  async #read(key: Uint8Array, entered = this.createRevision, watchedAfter = 0): Promise<KeyValue | undefined> {
    const { kvs } = await readCandidates(
      this.#queue.services,
      this.#prefix,
      { key, keysOnly: true },
      entered,
      watchedAfter,
    );
    return kvs[0];
  }

  /**
   * Checks with a write or a linearizable read that the key still exists. After a long wait on a lagging node, the
   * lease may have expired.
   */
  async confirm(writes: boolean): Promise<number | undefined> {
    if (writes) return this.#write();
    const { revision } = await snapshotUnder(this.#queue.services, this.#prefix);
    return (await this.#read(this.key))?.createRevision === this.createRevision ? revision : undefined;
  }

  async change(change: Change, seen: Position): Promise<void> {
    this.#mayBeHeld = false;
    // Warn if the oldest key ahead is not a real candidate (a foreign key). Only the oldest is checked, because such a
    // key never leaves and so reaches the front, and a queue can be long.
    if (seen.oldest !== undefined) this.#queue.foreignKeys.inspect(this.#prefix, [seen.oldest]);
    // Rewrite a key that another request for the same lease created. Only the request that last wrote the key may
    // delete it.
    if (!this.#isOwn) await this.#write();
    if (this.#queue.waiting >= limits.lockWaitersMax) throw errors.tooManyRequests();
    this.#queue.waiting++;
    try {
      await this.#event(change, seen);
    } finally {
      this.#queue.waiting--;
    }
  }

  #event({ range, ignorePuts }: Change, seen: Position): Promise<void> {
    const { key, rangeEnd = Buffer.alloc(0) } = range;
    const signal = this.#signal as CallerSignal;
    return new Promise((resolve, reject) => {
      const aborted = (): void => settle(() => reject(errors.contextCanceled()));
      const settle = (how: () => void): void => {
        subscription.close();
        signal.removeEventListener('abort', aborted);
        how();
      };
      const subscription = this.#queue.services.watch.subscribe(
        { key: unpooled(key), rangeEnd: unpooled(rangeEnd), startRevision: 0 },
        {
          event: (_revision, { type }) => {
            if (type === 'delete' || !ignorePuts) settle(resolve);
          },
          compacted: () => settle(resolve),
        },
      );
      signal.addEventListener('abort', aborted);
      if (signal.aborted) return aborted();
      // Read the watched keys again after subscribing, so that either the watch or the read sees any change since the
      // previous read.
      this.#hasChanged(range, seen, subscription.startRevision - 1).then(
        (hasChanged) => {
          if (hasChanged) settle(resolve);
        },
        (error: unknown) => settle(() => reject(error)),
      );
    });
  }

  /** The watched range is the predecessor's key, or the whole queue. */
  async #hasChanged({ key, rangeEnd }: Watched, seen: Position, watchedAfter: number): Promise<boolean> {
    const before = seen.ahead[0]?.modRevision;
    if (rangeEnd === undefined)
      return (await this.#read(key, this.createRevision, watchedAfter))?.modRevision !== before;
    const now = await this.look(watchedAfter);
    return now.aheadCount !== seen.aheadCount || now.ahead[0]?.modRevision !== before;
  }
}
