// Expires leases. A passed deadline is not enough: this node may have been deposed, or paused while another leader
// renewed the lease. So a lease expires only after a leadership confirmation that started after its deadline, and the
// expiry command takes effect only in the same term.

import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Clock, Runtime, Timer } from '../runtime/ports.js';
import { retryPauses } from '../runtime/retry.js';
import { TokenBucket } from '../runtime/token-bucket.js';
import type { Deadlines, LeaseDeadline } from './deadlines.js';
import { logWithOwnRevisions } from './own-revisions.js';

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
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
}

/** Expires the leases of one group during one leader term. */
export class Expiry {
  readonly #parts: ExpiryParts;
  #timer: Timer | undefined;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  /** A leadership confirmation is in flight. The next check is scheduled when it completes. */
  #confirming = false;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    parts.term.onEnd(() => this.#disarm());
    this.wake();
  }

  /** Reschedules the timer. Call it after a change that may need an earlier check. */
  wake(): void {
    // Only the source of a standby expires leases.
    if (this.#parts.group.store.standby.isReadOnly) return;
    const checkAtMs = this.#parts.deadlines.nextCheckMs;
    if (checkAtMs !== undefined) this.#arm(checkAtMs);
  }

  #arm(atMs: number): void {
    const { term, runtime, group } = this.#parts;
    if (term.isOver || this.#confirming || atMs >= this.#wakeAtMs) return;
    this.#disarm();
    this.#wakeAtMs = atMs;
    const delayMs = Math.min(SLEEP_MS_MAX, Math.max(0, Math.ceil(atMs - this.#nowMs())));
    this.#timer = runtime.timers.after(delayMs, () => {
      this.#disarm();
      this.#checkDeadlines().catch((error: unknown) => {
        runtime.logger.error({ err: error, group: group.id }, 'lease: checking for expired leases failed');
        this.#confirming = false;
        this.#arm(this.#nowMs() + retryPauses.backgroundMs);
      });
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

  async #checkDeadlines(): Promise<void> {
    const { group, term, deadlines, rate } = this.#parts;
    const allowed = rate.refill(this.#nowMs());
    // Wait until the bucket is half full, so that leases expire in batches rather than one by one.
    if (allowed === 0) return this.#arm(this.#nowMs() + Math.max(1, rate.waitMs(rate.burst / 2)));
    const due = deadlines.takeDue(this.#nowMs(), allowed);
    if (due.length === 0) return this.wake();
    this.#confirming = true;
    const confirmed = await group.confirmLeadership().then(
      () => true,
      () => false,
    );
    this.#confirming = false;
    // This node was deposed meanwhile. The new leader sets its own deadlines.
    if (term.isOver) return;
    this.#expire(this.#decide(due, confirmed));
    this.wake();
  }

  /** Returns the overdue leases that expire now, and puts the others back into the heap. */
  #decide(due: readonly LeaseDeadline[], confirmed: boolean): LeaseDeadline[] {
    const { deadlines } = this.#parts;
    const nowMs = this.#nowMs();
    const ending: LeaseDeadline[] = [];
    for (const lease of due) {
      if (!deadlines.holds(lease) || lease.revoking) continue;
      if (!confirmed) deadlines.putBack(lease, nowMs + retryPauses.backgroundMs);
      else if (lease.ending) ending.push(lease);
      else if (lease.renewals > 0) deadlines.putBack(lease, nowMs + RENEWING_MS);
      else if (lease.deadlineMs > nowMs) deadlines.putBack(lease, lease.deadlineMs);
      else {
        lease.ending = true;
        ending.push(lease);
      }
    }
    return ending;
  }

  #expire(ending: readonly LeaseDeadline[]): void {
    this.#parts.rate.take(ending.length);
    // A lease with keys in other partitions is revoked in several steps (F3). If another partition registers for a
    // lease after this check, the state machine switches to those steps when it applies the expiry.
    const isSpread = ({ id }: LeaseDeadline): boolean =>
      (this.#parts.group.store.lease(id)?.partitions.length ?? 0) > 0;
    this.#propose(ending.filter(isSpread), CommandKind.leaseRevoking);
    this.#propose(
      ending.filter((lease) => !isSpread(lease)),
      CommandKind.leaseExpireLives,
    );
  }

  #propose(ending: readonly LeaseDeadline[], kind: CommandKind): void {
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
    logged.then(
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
