// Locks and semaphores. They admit candidates in order of arrival and provide fencing tokens.

import { SpaceReserve } from '../../../proto/gen/rpc.js';
import { type Admission, exclusive, PERMITS_MAX, permits, shared } from '../../lock-queue/candidate.js';
import { check, type Fields, flag, type Kind } from '../base/arguments.js';
import { type Bytes, keptBytes } from '../base/bytes.js';
import type { CallOptions } from '../connection/options.js';
import type { Session } from '../lease/session.js';
import type { Candidates } from './candidates.js';
import { checkWaiter, Held, patiently, type WaitOptions, waitOptions } from './held.js';

export interface LockOptions extends WaitOptions {
  /** Acquires a read lock, which other readers may hold at the same time. */
  readonly shared?: boolean;
}

const lockOptions: Fields<LockOptions> = { ...waitOptions, shared: flag };

const permitsKind: Kind = {
  takes: `a number of permits between 1 and ${PERMITS_MAX}`,
  accepts: (count) => Number.isSafeInteger(count) && (count as number) >= 1 && (count as number) <= PERMITS_MAX,
};

export class Locks {
  readonly #candidates: Candidates;

  /** @internal */
  constructor(candidates: Candidates) {
    this.#candidates = candidates;
  }

  /**
   * Waits for the lock `name` and holds it under the session's lease. Rejects with the session's reason if the session
   * ends, with DEADLINE_EXCEEDED after `timeoutMs`, and with CANCELLED if `signal` aborts; it then leaves the queue.
   * Rejects with FAILED_PRECONDITION if the session already holds or waits for the lock.
   */
  async acquire(name: Bytes, session: Session, options: LockOptions = {}): Promise<HeldLock> {
    checkWaiter(session, options, lockOptions);
    return hold(
      this.#candidates,
      options.shared === true ? shared : exclusive,
      name,
      session,
      options,
    ) as Promise<HeldLock>;
  }

  /** Like `acquire`, also at a full quota, for a holder that frees space. @internal */
  static acquireWithReserve(locks: Locks, name: Bytes, session: Session, options: WaitOptions): Promise<HeldLock> {
    return hold(
      locks.#candidates,
      exclusive,
      name,
      session,
      options,
      true,
      SpaceReserve.FULL_RESERVE,
    ) as Promise<HeldLock>;
  }

  /** Acquires the lock if it is free, and otherwise resolves to undefined without waiting. Rejects like `acquire`. */
  async tryAcquire(name: Bytes, session: Session, options: LockOptions = {}): Promise<HeldLock | undefined> {
    checkWaiter(session, options, lockOptions);
    return hold(this.#candidates, options.shared === true ? shared : exclusive, name, session, options, false);
  }
}

/**
 * A semaphore limits the number of concurrent holders. A candidate is admitted when fewer than its `count` candidates
 * are ahead of it, so all clients should use the same count.
 */
export class Semaphores {
  readonly #candidates: Candidates;

  /** @internal */
  constructor(candidates: Candidates) {
    this.#candidates = candidates;
  }

  /** Waits for one of `count` permits. Rejects like `Locks.acquire`, and with RangeError for an invalid count. */
  async acquire(name: Bytes, count: number, session: Session, options: WaitOptions = {}): Promise<HeldLock> {
    checkWaiter(session, options, waitOptions);
    check('count', count, permitsKind);
    return hold(this.#candidates, permits(count), name, session, options) as Promise<HeldLock>;
  }

  /** Acquires a permit if one is free, and otherwise resolves to undefined without waiting. Rejects like `acquire`. */
  async tryAcquire(
    name: Bytes,
    count: number,
    session: Session,
    options: WaitOptions = {},
  ): Promise<HeldLock | undefined> {
    checkWaiter(session, options, waitOptions);
    check('count', count, permitsKind);
    return hold(this.#candidates, permits(count), name, session, options, false);
  }
}

/** A lock, or a permit of a semaphore. */
export class HeldLock extends Held {
  /** Releases the lock or permit. It does nothing if that is already lost. */
  release(options?: CallOptions): Promise<void> {
    return this.giveUp(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** Acquires a lock or a semaphore permit. Resolves to undefined if `mayWait` is false and none is free. */
function hold(
  candidates: Candidates,
  admission: Admission,
  name: Bytes,
  session: Session,
  options: WaitOptions,
  mayWait = true,
  reserve?: SpaceReserve,
): Promise<HeldLock | undefined> {
  return patiently(candidates.environment, session, options, async (signal) => {
    const candidacy = { name: keptBytes(name, 'name'), value: admission.value, session, admission, reserve };
    const entry = await (mayWait
      ? candidates.enter(candidacy, signal, options)
      : candidates.tryEnter(candidacy, signal, options));
    return entry && new HeldLock(candidates, entry, session);
  });
}
