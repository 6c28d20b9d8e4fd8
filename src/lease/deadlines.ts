// The leader's in-memory lease deadlines for one group. Each leader term starts with a new set.

import { DeadlineHeap, type HeapItem } from '../deadline-heap.js';
import { limits } from '../limits.js';
import type { Clock } from '../runtime/ports.js';

/** The leader's state for one lease. */
export interface LeaseDeadline extends HeapItem {
  readonly id: bigint;
  readonly ttlMs: number;
  /** Monotonic time before which the lease must not expire. */
  deadlineMs: number;
  /** The grace period, if the holder has disconnected since the last renewal. */
  graceMs: number | undefined;
  /** Number of keep-alives that are waiting for leadership confirmation. */
  renewals: number;
  /** Sequence number of the latest acknowledged keep-alive. Each leader term has its own numbers. */
  renewed: number;
  /**
   * The value of `renewed` when the lease was granted. Undefined if it was granted in an earlier term, whose leader may
   * have renewed it.
   */
  readonly grantedAt: number | undefined;
  /**
   * The lease's expiry or revocation has been proposed and may commit at any time. Never reset; no further renewals are
   * accepted.
   */
  ending: boolean;
  /** The first entry of the revocation is applied, so the deadline no longer matters. Implies `ending`. */
  revoking: boolean;
}

/** The TTL by which a lease is ordered among those that wait for their end (end-queue.ts). */
export const effectiveTtlMs = ({ ttlMs, graceMs = ttlMs }: LeaseDeadline): number => Math.min(ttlMs, graceMs);

/** Sequence numbers available per term: enough to renew a lease 100 times a second for a year. */
const RENEWALS_PER_TERM = 2 ** 32;
/** The numbers repeat after this many terms. From 2^53 on, a renewal would not change its lease's number. */
const NUMBERED_TERMS = 2 ** 53 / RENEWALS_PER_TERM;

export class Deadlines {
  readonly #clock: Clock;
  readonly #byId = new Map<bigint, LeaseDeadline>();
  readonly #heap = new DeadlineHeap<LeaseDeadline>();
  /**
   * Initial renewal sequence number for new leases. It exceeds that of every renewal of a deleted lease, so that the
   * numbers are not confused if the same ID is granted again (F6).
   */
  #firstNumber: number;

  constructor(term: number, clock: Clock) {
    this.#clock = clock;
    this.#firstNumber = (term % NUMBERED_TERMS) * RENEWALS_PER_TERM;
  }

  get(id: bigint): LeaseDeadline | undefined {
    return this.#byId.get(id);
  }

  /**
   * Starts tracking a lease, with a full TTL from now. `isNew` is true for a fresh grant, false for a lease from an
   * earlier term.
   */
  add(id: bigint, ttlSeconds: number, isNew: boolean): void {
    this.remove(id);
    const ttlMs = ttlSeconds * 1000;
    const deadlineMs = this.#clock.monotonicMs() + ttlMs;
    const lease: LeaseDeadline = {
      id,
      ttlMs,
      deadlineMs,
      checkAtMs: deadlineMs,
      place: -1,
      graceMs: undefined,
      renewals: 0,
      renewed: this.#firstNumber,
      grantedAt: isNew ? this.#firstNumber : undefined,
      ending: false,
      revoking: false,
    };
    this.#byId.set(id, lease);
    this.#heap.push(lease);
  }

  revoking(id: bigint): void {
    const lease = this.#byId.get(id);
    if (lease === undefined) return;
    lease.ending = true;
    lease.revoking = true;
    this.#heap.remove(lease);
  }

  remove(id: bigint): void {
    const lease = this.#byId.get(id);
    if (lease === undefined) return;
    this.#byId.delete(id);
    this.#heap.remove(lease);
    this.#firstNumber = Math.max(this.#firstNumber, lease.renewed + 1);
  }

  /** Extends the deadline in O(1). The heap is updated lazily, when the old deadline is reached. */
  renew(lease: LeaseDeadline, nowMs: number): void {
    lease.deadlineMs = nowMs + lease.ttlMs;
    lease.graceMs = undefined;
    lease.renewed++;
  }

  /** Keeps a lease from expiring while its keep-alive waits for a retry. Nothing is promised to the holder yet. */
  postpone(lease: LeaseDeadline, nowMs: number): void {
    lease.deadlineMs = nowMs + lease.ttlMs;
  }

  /** Gives a lease whose holder has disconnected at most `graceMs`. */
  abandon(lease: LeaseDeadline, graceMs: number): void {
    lease.graceMs = graceMs;
    this.shorten(lease, graceMs);
  }

  /** Shortens the deadline to `graceMs` from now, because the holder has disconnected or the lease has a checkpoint. */
  shorten(lease: LeaseDeadline, graceMs: number): void {
    const deadlineMs = this.#clock.monotonicMs() + graceMs;
    if (deadlineMs >= lease.deadlineMs || lease.ending) return;
    lease.deadlineMs = deadlineMs;
    if (lease.place >= 0) this.#heap.update(lease, Math.min(lease.checkAtMs, deadlineMs));
  }

  /** Whether the lease comes from an earlier term, and no keep-alive has been acknowledged in this one. */
  isInherited({ grantedAt, renewed }: LeaseDeadline): boolean {
    return grantedAt === undefined && renewed % RENEWALS_PER_TERM === 0;
  }

  holds(lease: LeaseDeadline): boolean {
    return this.#byId.get(lease.id) === lease;
  }

  /** When to call takeDue next. */
  get nextCheckMs(): number | undefined {
    return this.#heap.peek()?.checkAtMs;
  }

  /**
   * Removes and returns the leases whose deadline has passed. The caller must expire each of them or put it
   * back. After `leasesExaminedMax` leases it returns early, and `nextCheckMs` is then still in the past.
   */
  takeDue(nowMs: number): LeaseDeadline[] {
    const due: LeaseDeadline[] = [];
    for (let left = limits.leasesExaminedMax; left > 0; left--) {
      const first = this.#heap.peek();
      if (first === undefined || first.checkAtMs > nowMs) break;
      if (first.deadlineMs > nowMs) {
        this.#heap.update(first, first.deadlineMs);
        continue;
      }
      this.#heap.remove(first);
      due.push(first);
    }
    return due;
  }

  putBack(lease: LeaseDeadline, checkAtMs: number): void {
    if (!this.holds(lease) || lease.revoking || lease.place >= 0) return;
    lease.checkAtMs = checkAtMs;
    this.#heap.push(lease);
  }
}
