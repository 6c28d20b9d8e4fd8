// The leases with which calls and results expire. They are shared by many keys, and never renewed.

import { LeaseService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../errors.js';
import { skippable } from '../../base/environment.js';
import type { Connection } from '../../connection/connection.js';
import { storedKey } from '../../connection/namespace.js';
import { withHome } from '../../lease/lease.js';

/** How long a lease takes new keys. */
const SHARED_SECONDS = 20;
/** Lifetimes are rounded up to this, so that similar ones share a lease. */
const STEP_SECONDS = 10;
/** The keys of a lease are deleted in one step, which must stay short. */
const KEYS_MAX = 1_000;

export class Expiry {
  readonly #connection: Connection;
  readonly #home: Uint8Array;
  readonly #byTtl = new Map<number, { readonly id: Promise<bigint>; readonly untilMs: number; keys: number }>();

  /** The leases are kept in the regions of the key `home`. */
  constructor(connection: Connection, home: string) {
    this.#connection = connection;
    this.#home = storedKey(connection, home);
  }

  /** Resolves to a lease for one more key. It lasts for `seconds`, and at most 30 seconds longer. */
  lease(seconds: number): Promise<bigint> {
    const TTL = Math.ceil(seconds / STEP_SECONDS) * STEP_SECONDS + SHARED_SECONDS;
    const nowMs = skippable(this.#connection.environment).nowMs();
    const latest = this.#byTtl.get(TTL);
    if (latest !== undefined && nowMs < latest.untilMs && latest.keys++ < KEYS_MAX) return latest.id;
    // A repeated grant leaves only an empty lease, so it is retried like a read.
    const granted = this.#connection.unary(
      LeaseService.leaseGrant,
      { TTL, reserve: SpaceReserve.FULL_RESERVE },
      'read',
      withHome({ home: this.#home }),
    );
    const id = granted.then(({ ID }) => ID);
    id.catch(() => this.#byTtl.delete(TTL));
    this.#byTtl.set(TTL, { id, untilMs: nowMs + SHARED_SECONDS * 1_000, keys: 1 });
    return id;
  }

  /** Returns whether `error` says that a lease was revoked or lost in a restore. Later keys then get new ones. */
  recoversFrom(error: unknown): boolean {
    const isLost = errors.leaseNotFound.is(error);
    if (isLost) this.#byTtl.clear();
    return isLost;
  }
}
