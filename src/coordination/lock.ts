// Locks of every kind: the holders are the keys under `<name>/` that were created first.

import { DeleteRangeRequest, RangeRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import { authorized, SERVER } from '../multiraft/requester.js';
import { CommandKind } from '../mvcc/types.js';
import { type Admission, candidateKey, candidatePrefix, exclusive } from '../queue/candidate.js';
import { createdAt, leave } from '../queue/place.js';
import { Queue } from './queue.js';
import { commit, newestUnder } from './queue-store.js';
import { asEtcdFails, type CallerSignal, type CoordinationServices } from './services.js';

export interface LockWish {
  readonly name: Uint8Array;
  /** 0n: a new one of 60 s. */
  readonly lease: bigint;
  readonly admission: Admission;
  /** Who would have to wait gets nothing. */
  readonly onlyTry: boolean;
}

/** `key` exists exactly while the lock is held; `token`, its create revision, is the fencing token. */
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
   * Waits until the caller holds the lock. When `signal` is aborted its key is removed. Undefined: it was only tried, and is taken.
   * Throws RpcError: leaseNotFound, sessionExpired when the key vanished meanwhile, heldOtherwise, canceled.
   */
  async acquire(wish: LockWish, signal: CallerSignal, requester = SERVER): Promise<HeldLock | undefined> {
    const { name, admission, onlyTry } = wish;
    await this.#services.admit(name.length);
    if (onlyTry && (await this.#isTaken(wish))) return undefined;
    const place = await this.#queue.enter({ ...wish, value: admission.value, requester });
    const revision = await place.turn(signal, !onlyTry);
    if (revision === undefined) return undefined;
    return { key: place.key, token: place.createRevision, lease: place.lease, revision };
  }

  /** With everything that was acknowledged: whoever finds it taken need not write anything. */
  async #isTaken({ name, lease, admission }: LockWish): Promise<boolean> {
    const prefix = candidatePrefix(name);
    const own = candidateKey(prefix, admission, lease);
    const snapshot = await newestUnder(this.#services, prefix);
    const { kvs } = await snapshot.range({ ...RangeRequest.empty(), ...admission.counts(prefix), keysOnly: true });
    return kvs.filter(({ key }) => Buffer.compare(key, own) !== 0).length > admission.beside;
  }

  /** Removes the key; one that is not there is no error. Throws RpcError: notHolder where somebody else's is there. */
  async release(key: Uint8Array, token: number, requester = SERVER): Promise<{ revision: number }> {
    const { found, revision } = await commit(this.#services, key, leave(key, createdAt(token)), requester);
    if (found !== undefined) throw errors.notHolder();
    return { revision };
  }

  /** Whoever holds it (etcd). */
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

/** v3lockpb.Lock. */
export const createLockService = (locks: Locks) =>
  asEtcdFails({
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
