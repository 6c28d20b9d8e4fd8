// Leases with which many keys expire: the IDs of jobs, and the calls and results of services. They are never renewed.

import { LeaseService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { skippable } from '../../base/environment.js';
import { sharingTimeout } from '../../base/serial.js';
import type { Connection } from '../../connection/connection.js';
import type { CallOptions } from '../../connection/options.js';
import { withHome } from '../../lease/lease.js';
import { isKnownAsHexkeep } from './server-kind.js';

/** The keys of a lease are deleted in one step, which must stay short. */
const HEXKEEP_KEYS_MAX = 1_000;
/** For each put by a user who is not root, etcd checks the permission for every key that the lease already has. */
const ETCD_KEYS_MAX = 64;

/** The part of `sharedSeconds` for which every lease takes keys. A smaller one would spread the leases further, but need more. */
const SHARED_PART_MIN = 1 / 4;

export interface Lifetime {
  /** A lease lasts at least this long after it was handed out. */
  readonly seconds: number;
  /** The longest time for which a lease takes new keys, and so how much longer a key may last. */
  readonly sharedSeconds: number;
}

interface SharedLease {
  readonly id: Promise<bigint>;
  /** When it stops taking keys, by this process's clock. */
  readonly untilMs: number;
  keys: number;
}

function fitsOneLease(connection: Connection, keys: number): boolean {
  // The server's answer should arrive before a lease is full. A client with few keys never asks.
  if (keys <= ETCD_KEYS_MAX / 2) return true;
  return keys <= (isKnownAsHexkeep(connection) ? HEXKEEP_KEYS_MAX : ETCD_KEYS_MAX);
}

/** Hands out the leases for keys of one lifetime. */
export class LeasePool {
  readonly #connection: Connection;
  readonly #home: Uint8Array;
  readonly #lifetime: Lifetime;
  #latest: SharedLease | undefined;
  /** Rises with each grant. It starts at an arbitrary number, so that processes which need only one lease differ too. */
  #turn: number;

  /** The leases are kept in the regions of the stored key `home`. */
  constructor(connection: Connection, home: Uint8Array, lifetime: Lifetime) {
    this.#connection = connection;
    this.#home = home;
    this.#lifetime = lifetime;
    this.#turn = Math.abs(Math.floor(connection.environment.nowMs()));
  }

  /**
   * Resolves to a lease for one more key, usually without a request. The lease may have been revoked, or lost in a restore.
   * The caller must then call `forget`, and repeat its write.
   */
  lease(): Promise<bigint> {
    const reused = this.#addToLatest(1);
    if (reused !== undefined && this.#nowMs() < reused.untilMs) return reused.id;
    const granted = this.#grant(1, {});
    this.#latest = granted;
    granted.id.catch(() => this.forget());
    return granted.id;
  }

  /** Resolves to a lease for more `keys` that the store has just confirmed, for a write that cannot be repeated. */
  async checkedLease(keys: number, options: CallOptions): Promise<bigint> {
    const remaining = sharingTimeout(this.#connection.environment, options);
    const reused = this.#addToLatest(keys);
    if (reused !== undefined) {
      const ID = await reused.id;
      const { TTL } = await this.#connection.unary(LeaseService.leaseTimeToLive, { ID }, 'read', remaining());
      if (TTL >= this.#lifetime.seconds) return ID;
    }
    const granted = this.#grant(keys, remaining());
    // Others must not wait for this grant, because its caller may cancel it.
    const id = await granted.id;
    this.#latest = granted;
    return id;
  }

  /** Later keys get a new lease. */
  forget(): void {
    this.#latest = undefined;
  }

  /** Returns the latest lease if it has space for `keys`, and counts them. */
  #addToLatest(keys: number): SharedLease | undefined {
    const latest = this.#latest;
    if (latest === undefined || !fitsOneLease(this.#connection, latest.keys + keys)) return undefined;
    latest.keys += keys;
    return latest;
  }

  #grant(keys: number, options: CallOptions): SharedLease {
    const { seconds } = this.#lifetime;
    const sharedSeconds = this.#nextSharedSeconds();
    const untilMs = this.#nowMs() + sharedSeconds * 1_000;
    const request = { TTL: seconds + sharedSeconds, reserve: SpaceReserve.FULL_RESERVE };
    // A repeated grant leaves only an empty lease, so it is retried like a read.
    const granted = this.#connection.unary(
      LeaseService.leaseGrant,
      request,
      'read',
      withHome({ ...options, home: this.#home }),
    );
    return { id: granted.then(({ ID }) => ID), untilMs, keys };
  }

  /**
   * Successive leases get different TTLs. A restore, and on etcd every election, starts the TTLs of all leases again, so
   * equal ones would end at one moment.
   */
  #nextSharedSeconds(): number {
    const longest = this.#lifetime.sharedSeconds;
    const shortest = Math.ceil(longest * SHARED_PART_MIN);
    return shortest + (this.#turn++ % (longest - shortest + 1));
  }

  #nowMs(): number {
    return skippable(this.#connection.environment).nowMs();
  }
}
