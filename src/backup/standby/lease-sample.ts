// Detects keep-alives at the source. They are in no log, but a renewed lease has more time left than it should have.

import type { Clock } from '../../runtime/ports.js';
import type { LeaseTimes, SourceControl } from './source-control.js';

/** etcd's clients and the client library renew a lease this many times per TTL. */
const RENEWALS_PER_TTL = 3;
/** Covers the rounding of two samples to seconds, and a client that is a little late. */
const MARGIN_SECONDS = 4;
/** The slowest rate of the source's clock against this member's. */
const CLOCK_RATE_MIN = 0.95;
/** How long the source usually takes at most to revoke an overdue lease. */
const REVOCATION_SECONDS = 2;
/** Each lease takes a request, so the leases of a large or distant source would use up the promotion's timeout. */
const SAMPLE_MS_MAX = 5_000;
/** The leases of a part share one time of measurement, which has to be accurate to about a second. */
const PART_LEASES_MAX = 256;

/** How long after a sample a client's next renewal would be visible. 0 if that renewal is already overdue. */
function secondsToRenewal({ leftSeconds, ttlSeconds }: LeaseTimes): number {
  const dueSeconds = ttlSeconds / RENEWALS_PER_TTL - (ttlSeconds - leftSeconds);
  return Math.max(0, Math.ceil(dueSeconds + MARGIN_SECONDS));
}

/** A lease that is overdue reports 0 until it is revoked, and so does one with a TTL of a second that is renewed. */
function wasRenewed(before: LeaseTimes, { leftSeconds, ttlSeconds }: LeaseTimes, elapsedSeconds: number): boolean {
  const mostWithoutRenewal = before.leftSeconds + 1 - CLOCK_RATE_MIN * elapsedSeconds;
  if (leftSeconds > 0) return leftSeconds >= mostWithoutRenewal;
  return ttlSeconds <= 1 && leftSeconds - REVOCATION_SECONDS >= mostWithoutRenewal;
}

interface Part {
  readonly times: ReadonlyMap<bigint, LeaseTimes>;
  /** On the monotonic clock. The source measured these leases before this time. */
  readonly takenAtMs: number;
}

/** The remaining times of as many of the source's leases as can be read in `SAMPLE_MS_MAX`. */
export class LeaseSample {
  readonly #control: SourceControl;
  readonly #clock: Clock;
  readonly #parts: readonly Part[];
  /** How many leases are not in the sample. */
  readonly omitted: number;
  /** On the monotonic clock. The source measured every lease before this time. */
  readonly takenAtMs: number;

  private constructor(control: SourceControl, clock: Clock, parts: readonly Part[], omitted: number) {
    this.#control = control;
    this.#clock = clock;
    this.#parts = parts;
    this.omitted = omitted;
    this.takenAtMs = clock.monotonicMs();
  }

  /** Begins with the shortest TTLs, because those leases are the most likely to be renewed. */
  static async take(
    control: SourceControl,
    leases: readonly { readonly id: bigint; readonly ttlSeconds: number }[],
    clock: Clock,
    signal: AbortSignal,
  ): Promise<LeaseSample> {
    const ids = leases.toSorted((a, b) => a.ttlSeconds - b.ttlSeconds).map(({ id }) => id);
    const endMs = clock.monotonicMs() + SAMPLE_MS_MAX;
    const parts: Part[] = [];
    while (ids.length > 0 && clock.monotonicMs() < endMs) {
      const times = await control.leaseTimes(ids.splice(0, PART_LEASES_MAX), signal);
      parts.push({ times, takenAtMs: clock.monotonicMs() });
    }
    return new LeaseSample(control, clock, parts, ids.length);
  }

  /** The time after the sample by which every client that renews a lease has done so. */
  get conclusiveMs(): number {
    const all = this.#parts.flatMap(({ times }) => [...times.values()]);
    return 1_000 * all.reduce((most, times) => Math.max(most, secondsToRenewal(times)), 0);
  }

  /** Compares the sample with the present. `undecided` counts the leases whose next renewal was not due yet. */
  async compare(signal: AbortSignal): Promise<{ readonly renewed: bigint | undefined; readonly undecided: number }> {
    let undecided = 0;
    for (const { times, takenAtMs } of this.#parts) {
      const elapsedSeconds = (this.#clock.monotonicMs() - takenAtMs) / 1_000;
      for (const [id, now] of await this.#control.leaseTimes([...times.keys()], signal)) {
        const before = times.get(id) as LeaseTimes;
        if (wasRenewed(before, now, elapsedSeconds)) return { renewed: id, undecided };
        if (secondsToRenewal(before) > elapsedSeconds) undecided++;
      }
    }
    return { renewed: undefined, undecided };
  }
}
