// Detects keep-alives at the source. They are in no log, but a renewed lease has more time left than it should have.

import type { Clock } from '../../runtime/ports.js';
import type { LeaseTimes, SourceControl } from './source-control.js';

/** etcd's clients and the client library renew a lease this many times per TTL. */
const RENEWALS_PER_TTL = 3;
/** Covers the rounding of two samples to seconds, and a client that is a little late. */
const MARGIN_SECONDS = 4;
/** The slowest rate of the source's clock against this member's. */
const CLOCK_RATE_MIN = 0.95;

/** How long after a sample a client's next renewal would be visible. 0 if that renewal is already overdue. */
function secondsToRenewal({ leftSeconds, ttlSeconds }: LeaseTimes): number {
  const dueSeconds = ttlSeconds / RENEWALS_PER_TTL - (ttlSeconds - leftSeconds);
  return Math.max(0, Math.ceil(dueSeconds + MARGIN_SECONDS));
}

/** The remaining times of the source's leases at one moment. */
export class LeaseSample {
  readonly #control: SourceControl;
  readonly #clock: Clock;
  readonly #times: ReadonlyMap<bigint, LeaseTimes>;
  /** On the monotonic clock. The source measured every lease before this time. */
  readonly takenAtMs: number;

  private constructor(control: SourceControl, clock: Clock, times: ReadonlyMap<bigint, LeaseTimes>) {
    this.#control = control;
    this.#clock = clock;
    this.#times = times;
    this.takenAtMs = clock.monotonicMs();
  }

  static async take(
    control: SourceControl,
    ids: readonly bigint[],
    clock: Clock,
    signal: AbortSignal,
  ): Promise<LeaseSample> {
    return new LeaseSample(control, clock, await control.leaseTimes(ids, signal));
  }

  /** The time after the sample by which every client that renews a lease has done so. */
  get conclusiveMs(): number {
    return 1_000 * [...this.#times.values()].reduce((most, times) => Math.max(most, secondsToRenewal(times)), 0);
  }

  /** Compares the sample with the present. `undecided` counts the leases whose next renewal was not due yet. */
  async compare(signal: AbortSignal): Promise<{ readonly renewed: bigint | undefined; readonly undecided: number }> {
    const elapsedSeconds = (this.#clock.monotonicMs() - this.takenAtMs) / 1_000;
    let undecided = 0;
    for (const [id, { leftSeconds }] of await this.#control.leaseTimes([...this.#times.keys()], signal)) {
      const before = this.#times.get(id) as LeaseTimes;
      const mostWithoutRenewal = before.leftSeconds + 1 - CLOCK_RATE_MIN * elapsedSeconds;
      // A lease that is overdue and about to be revoked also reports 0.
      const least = leftSeconds > 0 ? leftSeconds : leftSeconds - 2;
      if (least >= mostWithoutRenewal) return { renewed: id, undecided };
      if (secondsToRenewal(before) > elapsedSeconds) undecided++;
    }
    return { renewed: undefined, undecided };
  }
}
