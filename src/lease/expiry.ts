// Ends leases whose time is up. A deadline alone proves nothing: this node may have been deposed, or
// have stood still while another leader renewed the lease. So a due lease is ended only after the
// leadership was confirmed by a round that began when it was due already, and the command that ends
// it takes effect in that leadership's term only.

import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import type { GroupHandle } from '../multiraft/types.js';
import { encodeLives } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/types.js';
import type { Clock, Runtime, Timer } from '../runtime/ports.js';
import type { Deadlines, LeaseDeadline } from './deadlines.js';

/** Pause before another attempt when a confirmation or a proposal failed. */
const RETRY_MS = 100;
/** How soon a due lease with a keep-alive under way is looked at again. */
const RENEWING_MS = 10;
/** Timers of hosts count in 32 bits. */
const SLEEP_MS_MAX = 2 ** 31 - 1;

export interface ExpiryParts {
  readonly group: GroupHandle;
  readonly term: LeaderTerm;
  readonly deadlines: Deadlines;
  /** Over all terms. */
  readonly rate: RateLimit;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
}

/** Of one term. */
export class Expiry {
  readonly #parts: ExpiryParts;
  #timer: Timer | undefined;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  /** A confirmation is under way: the next look comes after it. */
  #looking = false;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    parts.term.onEnd(() => this.#disarm());
    this.wake();
  }

  /** Something changed that may have to be looked at sooner. */
  wake(): void {
    const lookMs = this.#parts.deadlines.nextLookMs;
    if (lookMs !== undefined) this.#arm(lookMs);
  }

  #arm(atMs: number): void {
    const { term, runtime, group } = this.#parts;
    if (term.isOver || this.#looking || atMs >= this.#wakeAtMs) return;
    this.#disarm();
    this.#wakeAtMs = atMs;
    const delayMs = Math.min(SLEEP_MS_MAX, Math.max(0, Math.ceil(atMs - this.#nowMs())));
    this.#timer = runtime.timers.after(delayMs, () => {
      this.#disarm();
      this.#look().catch((error: unknown) => {
        runtime.logger.error({ err: error, group: group.id }, 'lease: expiry failed');
        this.#looking = false;
        this.#arm(this.#nowMs() + RETRY_MS);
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

  async #look(): Promise<void> {
    const { group, term, deadlines, rate } = this.#parts;
    const allowed = rate.available();
    if (allowed === 0) return this.#arm(this.#nowMs() + rate.waitMs());
    const due = deadlines.takeDue(this.#nowMs(), allowed);
    if (due.length === 0) return this.wake();
    this.#looking = true;
    const confirmed = await group.confirmLeadership().then(
      () => true,
      () => false,
    );
    this.#looking = false;
    // Deposed meanwhile: whoever leads now counts a full TTL of its own.
    if (term.isOver) return;
    this.#end(this.#decide(due, confirmed));
    this.wake();
  }

  /** Which of the due leases end now; the others go back into the heap. */
  #decide(due: readonly LeaseDeadline[], confirmed: boolean): LeaseDeadline[] {
    const { deadlines } = this.#parts;
    const nowMs = this.#nowMs();
    const ending: LeaseDeadline[] = [];
    for (const lease of due) {
      if (!deadlines.holds(lease) || lease.revoking) continue;
      if (!confirmed) deadlines.putBack(lease, nowMs + RETRY_MS);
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

  #end(ending: readonly LeaseDeadline[]): void {
    this.#parts.rate.take(ending.length);
    // F3: what other partitions hold keys with ends in steps. A registration on its way is met when this is applied.
    const isSpread = ({ id }: LeaseDeadline): boolean =>
      (this.#parts.group.store.lease(id)?.partitions.length ?? 0) > 0;
    this.#log(ending.filter(isSpread), CommandKind.leaseRevoking);
    this.#log(
      ending.filter((lease) => !isSpread(lease)),
      CommandKind.leaseExpireLives,
    );
  }

  #log(ending: readonly LeaseDeadline[], kind: CommandKind): void {
    if (ending.length === 0) return;
    const { group, term } = this.#parts;
    // F6: in place of a lease its ID may be granted again before the command is applied.
    const lives = ending.map(({ id }) => group.store.lease(id)).filter((lease) => lease !== undefined);
    // The term matters: placed by a later leader, the command would end leases which that leader renewed.
    term.log(kind, encodeLives(lives)).then(
      () => this.#again(ending, undefined),
      (error: unknown) => this.#again(ending, error),
    );
  }

  /** The command may still take effect later, so the leases stay `ending`; ending one twice is harmless. */
  #again(ending: readonly LeaseDeadline[], error: unknown): void {
    const { group, term, deadlines, runtime } = this.#parts;
    const left = ending.filter((lease) => deadlines.holds(lease) && !lease.revoking);
    if (term.isOver || left.length === 0) return;
    runtime.logger.warn({ err: error, group: group.id, leases: left.length }, 'lease: expiry is retried');
    for (const lease of left) deadlines.putBack(lease, this.#nowMs() + RETRY_MS);
    this.wake();
  }
}

/** How many may go now, at a mean rate, with a burst of a tenth of a second's worth. */
export class RateLimit {
  readonly #perSecond: number;
  readonly #burst: number;
  readonly #clock: Clock;
  #tokens: number;
  #filledMs: number;

  constructor(perSecond: number, clock: Clock) {
    this.#perSecond = perSecond;
    this.#burst = Math.max(1, perSecond / 10);
    this.#clock = clock;
    this.#tokens = this.#burst;
    this.#filledMs = clock.monotonicMs();
  }

  /** Whole units that may be taken now. */
  available(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#tokens = Math.min(this.#burst, this.#tokens + ((nowMs - this.#filledMs) * this.#perSecond) / 1000);
    this.#filledMs = nowMs;
    return Math.floor(this.#tokens);
  }

  take(count: number): void {
    this.#tokens -= count;
  }

  /** Milliseconds until half a burst is there: batches instead of single ones. */
  waitMs(): number {
    return Math.max(1, ((this.#burst / 2 - this.#tokens) * 1000) / this.#perSecond);
  }
}
