// Tracks the keys, bytes and leases that requests in flight at this member may still add below a prefix. Otherwise all
// requests of a burst would be checked against the same quota usage.

import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { RevisionEvents } from '../../mvcc/state-machine-types.js';
import type { Timers } from '../../runtime/ports.js';
import type { Additions } from './additions.js';

/** Ends a reservation. Further calls have no effect. */
export type Release = () => void;

function adjust<T>(counts: Map<T, number>, items: Iterable<T>, sign: 1 | -1): void {
  for (const item of items) {
    const count = (counts.get(item) ?? 0) + sign;
    if (count === 0) counts.delete(item);
    else counts.set(item, count);
  }
}

/**
 * The reservations against one limit. Invariant: everything is zero or empty when all reservations have been released.
 */
export class Reserved {
  bytes = 0;
  historyBytes = 0;
  #unnamedKeys = 0;
  #grantedLeases = 0;
  /**
   * For each key and lease, the number of requests that may add it. Requests that race to create a key reserve it only
   * once.
   */
  readonly #keys = new Map<string, number>();
  readonly #leases = new Map<bigint, number>();

  /** How many keys the requests in flight and this one may add together. */
  keysWith({ keys, newKeys, unnamedKeys }: Additions): number {
    let others = unnamedKeys;
    for (const name of newKeys) if (!this.#keys.has(name)) others++;
    return this.#keys.size + this.#unnamedKeys + Math.min(keys, others);
  }

  leasesWith({ leases, grantedLeases }: Additions): number {
    let others = grantedLeases;
    for (const lease of leases) if (!this.#leases.has(lease)) others++;
    return this.#leases.size + this.#grantedLeases + others;
  }

  add(additions: Additions): Release {
    let isHeld = true;
    this.#count(additions, 1);
    return () => {
      if (isHeld) this.#count(additions, -1);
      isHeld = false;
    };
  }

  #count(additions: Additions, sign: 1 | -1): void {
    this.bytes += sign * additions.bytes;
    this.historyBytes += sign * additions.historyBytes;
    this.#unnamedKeys += sign * additions.unnamedKeys;
    this.#grantedLeases += sign * additions.grantedLeases;
    adjust(this.#keys, additions.newKeys, sign);
    adjust(this.#leases, additions.leases, sign);
  }
}

/**
 * Reservations of lock and campaign requests. Such a request keeps waiting after its key is counted as usage, so its
 * reservation must end before the request does.
 */
export class CandidateReservations {
  readonly #timers: Pick<Timers, 'after'>;
  /** Pending reservations, oldest first, by the key prefix of their lock or election. */
  readonly #waiting = new Map<string, Set<Release>>();

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /**
   * Calls `release` when a lock or election key is written below `prefix`, or after a timeout, because the write is not
   * seen if the partition has no local replica.
   */
  add(prefix: Uint8Array, release: Release): Release {
    const name = toName(prefix);
    const waiting = this.#waiting.get(name) ?? new Set();
    const end: Release = () => {
      if (!waiting.delete(end)) return;
      if (waiting.size === 0) this.#waiting.delete(name);
      timer.cancel();
      release();
    };
    const timer = this.#timers.after(limits.quotaReservationMsMax, end);
    this.#waiting.set(name, waiting.add(end));
    return end;
  }

  readonly follow = ({ events }: RevisionEvents): void => {
    if (this.#waiting.size === 0) return;
    for (const { type, kv } of events) {
      if (type !== 'put') continue;
      const name = toName(kv.key);
      const [oldest] = this.#waiting.get(name.slice(0, name.lastIndexOf('/') + 1)) ?? [];
      oldest?.();
    }
  };
}
