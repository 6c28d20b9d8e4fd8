// The queue of candidates (queue/) as calls of the Lock and Election services stand in it.

import type { KeyValue } from '../../proto/gen/kv.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type Requester, SERVER } from '../multiraft/requester.js';
import { type Admission, candidateKey, candidatePrefix, exclusive, shared } from '../queue/candidate.js';
import { createdAt, enter, leave, write, writtenAt } from '../queue/place.js';
import { type Change, type QueueStore, takeTurn, type View } from '../queue/turn.js';
import { ForeignKeyLog } from './foreign-keys.js';
import { candidatesNow, commit, commitIn, newestUnder, onlyCandidate } from './queue-store.js';
import type { CallerSignal, CoordinationServices } from './services.js';

/** TTL of the lease that a call without one gets (etcd's session default). Seconds. */
const SESSION_TTL_SECONDS = 60;

/** `lease`, or a fresh one nobody keeps alive when the caller named none (etcd). */
export async function sessionLease(
  { lessor }: CoordinationServices,
  lease: bigint,
  requester: Requester,
): Promise<bigint> {
  return lease === 0n ? (await lessor.grant(0n, SESSION_TTL_SECONDS, requester)).id : lease;
}

export interface Wish {
  readonly name: Uint8Array;
  /** 0n: a new one of 60 s. */
  readonly lease: bigint;
  readonly admission: Admission;
  readonly value: Uint8Array;
  readonly requester: Requester;
}

/** Of all locks of a node, or of all its elections. */
export class Queue {
  readonly services: CoordinationServices;
  readonly kind: 'lock' | 'election';
  readonly foreignKeys: ForeignKeyLog;
  waiting = 0;

  constructor(services: CoordinationServices, kind: Queue['kind']) {
    this.services = services;
    this.kind = kind;
    this.foreignKeys = new ForeignKeyLog(services.runtime);
  }

  /** The first step: a key of one's own among the candidates. A lease that has one keeps its place. Rejects with RpcError. */
  enter(wish: Wish): Promise<Place> {
    const { router, rerouting } = this.services;
    let { lease } = wish;
    return rerouting.run(async () => {
      if (lease === 0n) lease = await sessionLease(this.services, lease, wish.requester);
      const key = candidateKey(candidatePrefix(wish.name), wish.admission, lease);
      const request = enter(key, wish.value, lease);
      const { found, revision } = await commitIn(
        this.services,
        router.routes.forPut(key),
        key,
        request,
        wish.requester,
      );
      return new Place(this, { ...wish, lease }, key, revision, found);
    });
  }
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

/**
 * The place of a lease, as one call has it. Its caller may have given up another call for the same lease, at a member that
 * learns of it late: that one must not take the place away. So it goes only with who has written the key last.
 */
export class Place implements QueueStore {
  readonly key: Buffer;
  readonly createRevision: number;
  /** Of the attempt to enter. */
  readonly revision: number;
  readonly #queue: Queue;
  readonly #wish: Wish;
  readonly #prefix: Buffer;
  /** The value of a lease that was a candidate before, maybe by another call. */
  readonly #valueBefore: Uint8Array | undefined;
  /** This call has written the key. */
  #isOwn: boolean;
  /** The place was found, and has not been seen to wait: another call may hold what it stands for. */
  #mayBeHeld: boolean;
  /** As this call knows the key; undefined: whether it has written it again is open. */
  #writtenAt: number | undefined;
  #signal: CallerSignal | undefined;

  constructor(queue: Queue, wish: Wish, key: Buffer, revision: number, found: KeyValue | undefined) {
    this.#queue = queue;
    this.#wish = wish;
    this.#prefix = candidatePrefix(wish.name);
    this.key = key;
    this.revision = revision;
    this.createRevision = found?.createRevision ?? revision;
    this.#valueBefore = found?.value;
    this.#isOwn = found === undefined;
    this.#mayBeHeld = found !== undefined;
    this.#writtenAt = found?.modRevision ?? revision;
  }

  get lease(): bigint {
    return this.#wish.lease;
  }

  /**
   * Resolves when the candidate is admitted: with the revision of its entry if it was so at once, else with the one at which it was
   * seen; undefined: it would have to wait and may not. The place is left then, and when it rejects with RpcError: canceled when
   * `signal` is aborted, tooManyRequests when limits.turnWaitersMax wait on this node, heldOtherwise, and when the key is gone.
   */
  async turn(signal: CallerSignal, mayWait = true): Promise<number | undefined> {
    this.#signal = signal;
    const { value, admission } = this.#wish;
    const before = this.#valueBefore;
    try {
      const isNews = this.#queue.kind === 'election' && before !== undefined && !isSame(before, value);
      if (isNews) await this.#write();
      const turn = this.#isAlone ? { revision: undefined } : await takeTurn(this, this.#prefix, admission, mayWait);
      const isAdmitted = typeof turn === 'object';
      if (!isAdmitted) this.#mayBeHeld = false;
      if (signal.aborted && !(isAdmitted && this.#mayBeHeld)) throw errors.contextCanceled();
      if (isAdmitted) return turn.revision ?? this.revision;
      if (mayWait) throw this.#lost();
    } catch (error) {
      // Else a caller that is gone would have the name until its lease ends. If that fails it has. What another call was given is
      // not for this one to give up.
      if (!this.#mayBeHeld) await this.#leave().catch(() => undefined);
      throw error;
    }
    await this.#leave();
    return undefined;
  }

  /** Then it has its turn, whatever it asks for. */
  get #isAlone(): boolean {
    const only = onlyCandidate(this.#queue.services, this.#prefix);
    return only?.createRevision === this.createRevision && isSame(only.key, this.key);
  }

  /** etcd tells a candidate that it leads even if its key was removed while it waited; here it is told that it does not. */
  #lost(): Error {
    return this.#queue.kind === 'lock' ? errors.sessionExpired() : errors.electionNotLeader();
  }

  async #write(): Promise<number> {
    const { value, lease, requester } = this.#wish;
    this.#writtenAt = undefined;
    const request = write(this.key, this.createRevision, value, lease);
    const { succeeded, revision } = await commit(this.#queue.services, this.key, request, requester);
    // Whoever is there now may have come at this very revision: it is not this call's to remove.
    if (!succeeded) throw this.#lost();
    this.#writtenAt = revision;
    this.#isOwn = true;
    return revision;
  }

  async #leave(): Promise<void> {
    const state = this.#writtenAt === undefined ? createdAt(this.createRevision) : writtenAt(this.#writtenAt);
    // Also if the caller has lost its permission: its key would block the others.
    await commit(this.#queue.services, this.key, leave(this.key, state), SERVER);
  }

  async look(): Promise<View> {
    const { admission, lease } = this.#wish;
    const all = await candidatesNow(this.#queue.services, this.#prefix, admission.beside === 0, this.createRevision);
    // It would wait for itself.
    const otherKey = candidateKey(this.#prefix, admission === shared ? exclusive : shared, lease);
    if (this.#queue.kind === 'lock' && all.some(({ key }) => isSame(key, otherKey))) throw errors.heldOtherwise();
    const { rangeEnd } = admission.counts(this.#prefix);
    return {
      isThere: all.some((kv) => kv.createRevision === this.createRevision && isSame(kv.key, this.key)),
      isFollowed: all.some(({ createRevision }) => createRevision > this.createRevision),
      ahead: all
        .filter((kv) => kv.createRevision < this.createRevision && Buffer.compare(kv.key, rangeEnd) < 0)
        .sort((a, b) => b.createRevision - a.createRevision),
    };
  }

  /** The wait may have been long, and this node behind: the lease may be gone already. */
  async confirm(writes: boolean): Promise<number | undefined> {
    if (writes) return this.#write();
    const { revision } = await newestUnder(this.#queue.services, this.#prefix);
    return (await this.look()).isThere === true ? revision : undefined;
  }

  async change(change: Change, seen: View): Promise<void> {
    this.#mayBeHeld = false;
    // Only the oldest key is inspected, because a foreign key ends up there and a queue can be long.
    this.#queue.foreignKeys.inspect(this.#prefix, seen.ahead.slice(-1));
    // Makes the place this call's.
    if (!this.#isOwn) await this.#write();
    if (this.#queue.waiting >= limits.turnWaitersMax) throw errors.tooManyRequests();
    this.#queue.waiting++;
    try {
      await this.#event(change, seen);
    } finally {
      this.#queue.waiting--;
    }
  }

  #event({ range: { key, rangeEnd = Buffer.alloc(0) }, ignorePuts }: Change, { ahead }: View): Promise<void> {
    const signal = this.#signal as CallerSignal;
    return new Promise((resolve, reject) => {
      const aborted = (): void => settle(() => reject(errors.contextCanceled()));
      const settle = (how: () => void): void => {
        subscription.close();
        signal.removeEventListener('abort', aborted);
        how();
      };
      const subscription = this.#queue.services.watch.subscribe(
        { key: Buffer.from(key), rangeEnd, startRevision: 0 },
        {
          event: (_revision, { type }) => {
            if (type === 'delete' || !ignorePuts) settle(resolve);
          },
          compacted: () => settle(resolve),
        },
      );
      signal.addEventListener('abort', aborted);
      if (signal.aborted) return aborted();
      // Subscribed first, looked second: a change in between is seen by one or the other.
      this.look().then(
        (now) => {
          const isSameQueue = now.ahead.length === ahead.length && now.ahead[0]?.modRevision === ahead[0]?.modRevision;
          if (!isSameQueue) settle(resolve);
        },
        (error: unknown) => settle(() => reject(error)),
      );
    });
  }
}
