// Expires leases. A passed deadline is not enough: this node may have been deposed, or paused while another leader
// renewed the lease. So a lease expires only after a leadership confirmation that started after its deadline, and the
// expiry command takes effect only in the same term.
//
// An overdue lease first waits for the rate limit on leases, and then for its turn (turns.ts). Nothing is decided until
// then, so a keep-alive still saves it.

import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Clock, Runtime, Timer } from '../runtime/ports.js';
import { retryPauses } from '../runtime/retry.js';
import { TokenBucket } from '../runtime/token-bucket.js';
import { type Deadlines, effectiveTtlMs, type LeaseDeadline } from './deadlines.js';
import { EndQueue } from './end-queue.js';
import { logWithOwnRevisions } from './own-revisions.js';
import type { Turns } from './turns.js';

/** Delay before rechecking an overdue lease that has a keep-alive in flight. */
const RENEWING_MS = 10;
/** The longest timer delay: Node's timers use a signed 32-bit integer. */
const SLEEP_MS_MAX = 2 ** 31 - 1;

export interface ExpiryParts {
  readonly group: GroupHandle;
  readonly term: LeaderTerm;
  readonly deadlines: Deadlines;
  /** Limits expirations per second. Shared across terms. */
  readonly rate: TokenBucket;
  readonly turns: Turns;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
}

/** Expires the leases of one group during one leader term. */
export class Expiry {
  readonly #parts: ExpiryParts;
  #timer: Timer | undefined;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  /** A leadership confirmation is in flight. The next check is scheduled when it completes. */
  #confirming = false;
  /** The leases that wait for the rate limit. They are not in the heap of deadlines. */
  readonly #overdue = new EndQueue<LeaseDeadline>();
  /** The leases whose turns have just begun. They share a confirmation. */
  #batch: { readonly leases: LeaseDeadline[]; readonly done: Promise<void> } | undefined;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    parts.term.onEnd(() => this.#disarm());
    this.wake();
  }

  /** Reschedules the timer. Call it after a change that may need an earlier check. */
  wake(): void {
    // Only the source of a standby expires leases.
    if (this.#parts.group.store.standby.isReadOnly) return;
    const { deadlines, rate } = this.#parts;
    const checkAtMs = deadlines.nextCheckMs;
    if (checkAtMs !== undefined) this.#arm(checkAtMs);
    // Wait until the bucket is half full, so that leases expire in batches rather than one by one.
    if (!this.#overdue.isEmpty) this.#arm(this.#nowMs() + Math.max(1, rate.waitMs(rate.burst / 2)));
  }

  #arm(atMs: number): void {
    const { term, runtime } = this.#parts;
    if (term.isOver || this.#confirming || atMs >= this.#wakeAtMs) return;
    this.#disarm();
    this.#wakeAtMs = atMs;
    const delayMs = Math.min(SLEEP_MS_MAX, Math.max(0, Math.ceil(atMs - this.#nowMs())));
    this.#timer = runtime.timers.after(delayMs, () => {
      this.#disarm();
      this.#checkDeadlines();
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
  }

  #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  #checkDeadlines(): void {
    const { group, deadlines, rate } = this.#parts;
    const nowMs = this.#nowMs();
    for (const lease of deadlines.takeDue(nowMs))
      this.#overdue.push(lease, { keys: group.store.leaseKeyCount(lease.id), ttlMs: effectiveTtlMs(lease) });
    let allowed = rate.refill(nowMs);
    for (let left = limits.leasesExaminedMax; left > 0 && allowed > 0; left--) {
      const lease = this.#overdue.shift();
      if (lease === undefined) break;
      if (!this.#isOverdue(lease)) {
        deadlines.putBack(lease, lease.deadlineMs);
        continue;
      }
      allowed--;
      rate.take(1);
      this.#awaitTurn(lease);
    }
    if (this.#batch === undefined) this.wake();
  }

  #isOverdue(lease: LeaseDeadline): boolean {
    const { deadlines, term } = this.#parts;
    if (term.isOver || !deadlines.holds(lease) || lease.revoking) return false;
    return lease.ending || lease.deadlineMs <= this.#nowMs();
  }

  /** A lease with keys in other partitions is revoked in several steps (F3), and takes its turn after the first. */
  #isSpread({ id }: LeaseDeadline): boolean {
    return (this.#parts.group.store.lease(id)?.partitions.length ?? 0) > 0;
  }

  #awaitTurn(lease: LeaseDeadline): void {
    const { group, turns } = this.#parts;
    const keys = (): number =>
      this.#isOverdue(lease) && !this.#isSpread(lease) ? group.store.leaseKeyCount(lease.id) : 0;
    const ending = { keys, ttlMs: effectiveTtlMs(lease), groups: [group] };
    // It rejects only when the member stops.
    turns.run(ending, () => this.#addToBatch(lease)).catch(() => {});
  }

  #addToBatch(lease: LeaseDeadline): Promise<void> {
    if (this.#batch === undefined) {
      const leases: LeaseDeadline[] = [];
      const done = Promise.resolve().then(() => {
        this.#batch = undefined;
        return this.#confirmAndExpire(leases).catch((error: unknown) => this.#failed(leases, error));
      });
      this.#batch = { leases, done };
    }
    this.#batch.leases.push(lease);
    return this.#batch.done;
  }

  #failed(leases: readonly LeaseDeadline[], error: unknown): void {
    const { group, deadlines, runtime } = this.#parts;
    runtime.logger.error({ err: error, group: group.id }, 'lease: checking for expired leases failed');
    this.#confirming = false;
    for (const lease of leases) deadlines.putBack(lease, this.#nowMs() + retryPauses.backgroundMs);
    this.wake();
  }

  async #confirmAndExpire(due: readonly LeaseDeadline[]): Promise<void> {
    const { group, term } = this.#parts;
    if (term.isOver) return;
    const askedMs = this.#nowMs();
    this.#confirming = true;
    const confirmed = await group.confirmLeadership().then(
      () => true,
      () => false,
    );
    this.#confirming = false;
    // This node was deposed meanwhile. The new leader sets its own deadlines.
    if (term.isOver) return;
    const expired = this.#expire(this.#decide(due, confirmed, askedMs));
    this.wake();
    await expired;
  }

  /** Returns the overdue leases that expire now, and puts the others back into the heap. `askedMs` is the start of the confirmation. */
  #decide(due: readonly LeaseDeadline[], confirmed: boolean, askedMs: number): LeaseDeadline[] {
    const { deadlines } = this.#parts;
    const nowMs = this.#nowMs();
    const ending: LeaseDeadline[] = [];
    for (const lease of due) {
      if (!deadlines.holds(lease) || lease.revoking) continue;
      if (!confirmed) deadlines.putBack(lease, nowMs + retryPauses.backgroundMs);
      else if (lease.ending) ending.push(lease);
      else if (lease.renewals > 0) deadlines.putBack(lease, nowMs + RENEWING_MS);
      else if (lease.deadlineMs > askedMs) deadlines.putBack(lease, lease.deadlineMs);
      else {
        lease.ending = true;
        ending.push(lease);
      }
    }
    return ending;
  }

  async #expire(ending: readonly LeaseDeadline[]): Promise<void> {
    // If another partition registers for a lease after this check, the state machine switches to the steps of F3 when
    // it applies the expiry.
    const spread = ending.filter((lease) => this.#isSpread(lease));
    const local = ending.filter((lease) => !this.#isSpread(lease));
    await Promise.all([
      this.#propose(spread, CommandKind.leaseRevoking),
      this.#propose(local, CommandKind.leaseExpireLives),
    ]);
  }

  async #propose(ending: readonly LeaseDeadline[], kind: CommandKind): Promise<void> {
    if (ending.length === 0) return;
    const { group, term } = this.#parts;
    // Identify each lease by its ID and the log index of its grant, because the ID may be granted
    // again before the command is applied (F6).
    const lives = ending.map(({ id }) => group.store.lease(id)).filter((lease) => lease !== undefined);
    // The command is bound to this term. If a later leader appended it, it could expire leases that this later leader
    // has renewed.
    const logged =
      kind === CommandKind.leaseRevoking
        ? term.log(kind, encodeLeaseLives(lives))
        : logWithOwnRevisions(group, term, kind, lives);
    await logged.then(
      () => this.#retryRemaining(ending, undefined),
      (error: unknown) => this.#retryRemaining(ending, error),
    );
  }

  /**
   * Schedules a retry for the leases that still exist. They stay `ending`, because the command may yet commit; expiring
   * a lease twice is harmless.
   */
  #retryRemaining(ending: readonly LeaseDeadline[], error: unknown): void {
    const { group, term, deadlines, runtime } = this.#parts;
    const left = ending.filter((lease) => deadlines.holds(lease) && !lease.revoking);
    if (term.isOver || left.length === 0) return;
    runtime.logger.warn(
      { err: error, group: group.id, leases: left.length },
      'lease: expiry did not complete; retrying',
    );
    for (const lease of left) deadlines.putBack(lease, this.#nowMs() + retryPauses.backgroundMs);
    this.wake();
  }
}

/** At most a tenth of a second's expirations happen at once. */
export function expiryRate(clock: Clock): TokenBucket {
  const perSecond = limits.leaseRevocationsPerSecondMax;
  return new TokenBucket(perSecond, Math.max(1, perSecond / 10), clock.monotonicMs());
}
