// Locks and semaphores: fair, first come first served, with a fencing token.

import { type Admission, exclusive, PERMITS_MAX, permits, shared } from '../../queue/candidate.js';
import { check, type Fields, flag, type Kind } from '../arguments.js';
import { type Bytes, toBytes } from '../bytes.js';
import type { CallOptions } from '../connection/options.js';
import type { Session } from '../lease/session.js';
import type { Candidates } from './candidates.js';
import { checkWaiter, Held, patiently, type WaitOptions, waitOptions } from './held.js';

export interface LockOptions extends WaitOptions {
  /** As a reader: others may hold it at the same time as long as they are readers, too. */
  readonly shared?: boolean;
}

const lockOptions: Fields<LockOptions> = { ...waitOptions, shared: flag };

const permitsKind: Kind = {
  takes: `a number of permits between 1 and ${PERMITS_MAX}`,
  accepts: (count) => Number.isSafeInteger(count) && (count as number) >= 1 && (count as number) <= PERMITS_MAX,
};

export class Locks {
  readonly #candidates: Candidates;

  constructor(candidates: Candidates) {
    this.#candidates = candidates;
  }

  /**
   * Waits for the lock `name` and holds it under the session's lease. Rejects with RpcError: the
   * session's reason when it ends, DEADLINE_EXCEEDED after `timeoutMs`, CANCELLED when `signal`
   * aborts, FAILED_PRECONDITION when the session holds or waits for it already; the place in the
   * queue is given up then.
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

  /** The lock if nobody is in the way, else undefined at once. Rejects as `acquire` does. */
  async tryAcquire(name: Bytes, session: Session, options: LockOptions = {}): Promise<HeldLock | undefined> {
    checkWaiter(session, options, lockOptions);
    return hold(this.#candidates, options.shared === true ? shared : exclusive, name, session, options, false);
  }
}

/**
 * At most so many holders at once. Whoever comes is admitted when less than the number of permits that it names came
 * before it: all should name the same.
 */
export class Semaphores {
  readonly #candidates: Candidates;

  constructor(candidates: Candidates) {
    this.#candidates = candidates;
  }

  /** Waits for one of `count` permits. Rejects as `Locks.acquire` does, and with RangeError for less than one. */
  async acquire(name: Bytes, count: number, session: Session, options: WaitOptions = {}): Promise<HeldLock> {
    checkWaiter(session, options, waitOptions);
    check('count', count, permitsKind);
    return hold(this.#candidates, permits(count), name, session, options) as Promise<HeldLock>;
  }

  /** A permit if one is free, else undefined at once. Rejects as `acquire` does. */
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
  /** Gives it up. Harmless when it is lost already. */
  release(options?: CallOptions): Promise<void> {
    return this.giveUp(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** Undefined: it is not free, and may not be waited for. */
function hold(
  candidates: Candidates,
  admission: Admission,
  name: Bytes,
  session: Session,
  options: WaitOptions,
  mayWait = true,
): Promise<HeldLock | undefined> {
  return patiently(candidates.environment, session, options, async (signal) => {
    const wish = { name: toBytes(name, 'name'), value: admission.value, session, admission };
    const entry = await (mayWait
      ? candidates.enter(wish, signal, options)
      : candidates.tryEnter(wish, signal, options));
    return entry && new HeldLock(candidates, entry, session);
  });
}
