// Mutexes, read-write locks and semaphores. The holders are the keys under `<name>/` with the lowest create revisions.

import { DeleteRangeRequest, RangeRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import { type Admission, candidateKey, candidatePrefix, exclusive } from '../lock-queue/candidate.js';
import { createdAt, leave } from '../lock-queue/place.js';
import { authorized, SERVER } from '../multiraft/requester.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { type CallerSignal, type CoordinationServices, withEtcdErrorCodes } from './dependencies.js';
import { Queue } from './queue.js';
import { commit, readNewestUnder } from './queue-store.js';

export interface LockAcquisition {
  readonly name: Uint8Array;
  /** 0n grants a new lease with a TTL of 60 s. */
  readonly lease: bigint;
  readonly admission: Admission;
  /** Try-lock: give up instead of waiting if the lock is not available. */
  readonly onlyTry: boolean;
}

/** `key` exists for exactly as long as the lock is held. `token`, the key's create revision, is the fencing token. */
export interface HeldLock {
  readonly key: Buffer;
  readonly token: number;
  readonly lease: bigint;
  readonly revision: number;
}

export class Locks {
  readonly #services: CoordinationServices;
  readonly #queue: Queue;

  constructor(services: CoordinationServices) {
    this.#services = services;
    this.#queue = new Queue(services, 'lock');
  }

  /**
   * Waits until the caller holds the lock. Aborting `signal` removes the caller's key. Resolves to undefined if
   * `onlyTry` is set and the lock is taken. Throws RpcError: leaseNotFound, heldInOtherMode, canceled, or sessionExpired
   * if the key was deleted during the wait.
   */
  async acquire(request: LockAcquisition, signal: CallerSignal, requester = SERVER): Promise<HeldLock | undefined> {
    const { name, admission, onlyTry } = request;
    await this.#services.checkSpace(name.length);
    if (onlyTry && (await this.#isTaken(request))) return undefined;
    const place = await this.#queue.enter({ ...request, value: admission.value, requester });
    const revision = await place.turn(signal, !onlyTry);
    if (revision === undefined) return undefined;
    return { key: place.key, token: place.createRevision, lease: place.lease, revision };
  }

  /** Checks with a linearizable read whether the lock is taken, so that a try-lock that would fail writes nothing. */
  async #isTaken({ name, lease, admission }: LockAcquisition): Promise<boolean> {
    const prefix = candidatePrefix(name);
    const own = candidateKey(prefix, admission, lease);
    // Enough keys to fill the lock, and the caller's own.
    const request = {
      ...RangeRequest.empty(),
      ...admission.counts(prefix),
      keysOnly: true,
      limit: admission.beside + 2,
    };
    const { response } = await readNewestUnder(this.#services, prefix, (now) => now.range(request));
    return response.kvs.filter(({ key }) => Buffer.compare(key, own) !== 0).length > admission.beside;
  }

  /**
   * Deletes the lock key; a missing key is not an error. Throws notHolder if the key exists with a create revision
   * other than `token`.
   */
  async release(key: Uint8Array, token: number, requester = SERVER): Promise<{ revision: number }> {
    const { found, revision } = await commit(this.#services, key, leave(key, createdAt(token)), requester);
    if (found !== undefined) throw errors.notHolder();
    return { revision };
  }

  /** Deletes the lock key regardless of who holds the lock, as etcd does. */
  async unlock(key: Uint8Array, requester = SERVER): Promise<{ revision: number }> {
    if (key.length === 0) throw errors.emptyKey();
    const { router, rerouting } = this.#services;
    const payload = DeleteRangeRequest.encode({ key });
    return rerouting.run(async () => {
      const { error, revision } = await authorized(router.system, requester, (fence) =>
        router.forKey(key).propose(CommandKind.deleteRange, payload, undefined, 0, { fence }),
      );
      if (error !== undefined) throw error;
      return { revision };
    });
  }
}

export type LockService = ReturnType<typeof createLockService>;

/** The v3lockpb.Lock service. */
export const createLockService = (locks: Locks) =>
  withEtcdErrorCodes({
    async lock(
      name: Uint8Array,
      lease: bigint,
      signal: CallerSignal,
      requester = SERVER,
    ): Promise<Pick<HeldLock, 'key' | 'revision'>> {
      const held = await locks.acquire({ name, lease, admission: exclusive, onlyTry: false }, signal, requester);
      const { key, revision } = held as HeldLock;
      return { key, revision };
    },
    unlock: (key: Uint8Array, requester = SERVER) => locks.unlock(key, requester),
  });
