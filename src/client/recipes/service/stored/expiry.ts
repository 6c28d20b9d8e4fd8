// The leases with which calls and results expire.

import { errors } from '../../../../errors.js';
import type { Connection } from '../../../connection/connection.js';
import { storedKey } from '../../../connection/namespace.js';
import { LeasePool } from '../../shared/lease-pool.js';

/** How long a lease takes new keys. */
const SHARED_SECONDS = 20;
/** Lifetimes are rounded up to this, so that similar ones share a lease. */
const STEP_SECONDS = 10;

export class Expiry {
  readonly #connection: Connection;
  readonly #home: Uint8Array;
  readonly #poolsBySeconds = new Map<number, LeasePool>();

  /** The leases are kept in the regions of the key `home`. */
  constructor(connection: Connection, home: string) {
    this.#connection = connection;
    this.#home = storedKey(connection, home);
  }

  /** Resolves to a lease for one more key. It lasts for `seconds`, and at most 30 seconds longer. */
  lease(seconds: number): Promise<bigint> {
    const lifetime = { seconds: Math.ceil(seconds / STEP_SECONDS) * STEP_SECONDS, sharedSeconds: SHARED_SECONDS };
    const create = (): LeasePool => new LeasePool(this.#connection, this.#home, lifetime);
    return this.#poolsBySeconds.getOrInsertComputed(lifetime.seconds, create).lease();
  }

  /** Returns whether `error` says that a lease was revoked or lost in a restore. Later keys then get new ones. */
  recoversFrom(error: unknown): boolean {
    const isLost = errors.leaseNotFound.is(error);
    if (isLost) for (const pool of this.#poolsBySeconds.values()) pool.forget();
    return isLost;
  }
}
