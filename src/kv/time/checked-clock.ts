// A member's wall clock, checked against its monotonic clock and the other members (docs/design/backup.md). Every time
// that the time map or a change stream stores comes from it.

import type { WallRange } from '../../../proto/gen/users.js';
import { WallReports } from '../../auth/token-clocks.js';
import { timeLimits } from '../../constants/time.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Clock, Runtime } from '../../runtime/ports.js';

const { agreementMs, ownStepMs, agreedStepMs, reportMsMax } = timeLimits;

export interface ClockWitnesses {
  readonly self: NodeId;
  voters(): readonly NodeId[];
  /** A member's last report of its wall clock, and when that arrived on the monotonic clock. */
  reportOf(member: NodeId): { readonly wallMs: number; readonly atMs: number } | undefined;
}

const agree = (a: number, b: number): boolean => Math.abs(a - b) <= agreementMs;

/** It has no timer, so it notices a step only when it is read. */
export class CheckedClock implements Clock {
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly #witnesses: ClockWitnesses;
  /** The checked time minus the monotonic clock. */
  #aheadMs: number;
  /** A step that has not been accepted yet, and since when it has lasted on the monotonic clock. */
  #step: { readonly aheadMs: number; readonly sinceMs: number } | undefined;
  #isOutvoted = false;

  constructor(runtime: Pick<Runtime, 'clock' | 'logger'>, witnesses: ClockWitnesses) {
    this.#runtime = runtime;
    this.#witnesses = witnesses;
    this.#aheadMs = runtime.clock.wallMs() - runtime.clock.monotonicMs();
  }

  monotonicMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  /** While a step is not accepted, the time from before it runs on. */
  wallMs(): number {
    return this.certainMs() ?? this.monotonicMs() + this.#aheadMs;
  }

  /** Undefined while a step is neither accepted nor outvoted. */
  certainMs(): number | undefined {
    const { clock, logger } = this.#runtime;
    const [ownMs, monotonicMs] = [clock.wallMs(), clock.monotonicMs()];
    const steadyMs = monotonicMs + this.#aheadMs;
    const { timeMs, patienceMs } = this.#reading(ownMs, steadyMs);
    const aheadMs = timeMs - monotonicMs;
    const stepMs = Math.round(timeMs - steadyMs);
    if (!agree(timeMs, steadyMs)) {
      if (this.#step === undefined && patienceMs > 0)
        logger.warn(
          { stepMs },
          'the wall clock has jumped; the times recorded for revisions ignore the jump until it is confirmed',
        );
      if (this.#step === undefined || !agree(this.#step.aheadMs, aheadMs))
        this.#step = { aheadMs, sinceMs: monotonicMs };
      if (monotonicMs - this.#step.sinceMs < patienceMs) return undefined;
      logger.warn({ stepMs }, 'accepted the jump of the wall clock; the times recorded for revisions now follow it');
    }
    this.#step = undefined;
    this.#aheadMs = aheadMs;
    if (timeMs !== ownMs && !this.#isOutvoted)
      logger.warn(
        { aheadMs: Math.round(ownMs - timeMs) },
        "this member's wall clock differs from the other members'; recording their time for revisions",
      );
    this.#isOutvoted = timeMs !== ownMs;
    return timeMs;
  }

  /** The most credible time, and how long it must last if it is a step. */
  #reading(ownMs: number, steadyMs: number): { readonly timeMs: number; readonly patienceMs: number } {
    const range = this.#quorumRange(ownMs);
    if (range === undefined) return { timeMs: ownMs, patienceMs: ownStepMs };
    const { earliestMs, latestMs } = range;
    const inRange = (ms: number): number => Math.min(Math.max(ms, earliestMs), latestMs);
    const isConfirmed = agree(earliestMs, latestMs);
    if (agree(ownMs, inRange(ownMs)) && (isConfirmed || agree(ownMs, steadyMs)))
      return { timeMs: ownMs, patienceMs: 0 };
    // Reports that were delayed look like a small step back of all other clocks.
    const timeMs = inRange(steadyMs);
    return { timeMs, patienceMs: Math.abs(timeMs - steadyMs) > ownStepMs ? 0 : agreedStepMs };
  }

  /** Undefined unless a quorum with some other member has reported its clocks. */
  #quorumRange(ownMs: number): WallRange | undefined {
    const { self, voters, reportOf } = this.#witnesses;
    const members = voters();
    if (members.every((member) => member === self)) return undefined;
    const reports = new WallReports(this.#runtime.clock, reportMsMax);
    for (const member of members) {
      const report = member === self ? { wallMs: ownMs, atMs: this.monotonicMs() } : reportOf(member);
      if (report !== undefined) reports.add(member, report.wallMs, report.atMs);
    }
    return reports.range(members);
  }
}
