// The clocks by which tokens expire. No single wall clock sets them: the system group's leader collects the members'
// wall clocks with the renewals of their authorization leases, and returns the range that a majority supports.

import type { WallRange } from '../../proto/gen/users.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Clock } from '../runtime/ports.js';

/** A member uses its own wall clock while that is this close to the agreed time, which lags by a network delay. */
const AGREEMENT_MS = 1_000;

/** The wall clocks that the members have reported to the leader. */
export class WallReports {
  readonly #clock: Clock;
  readonly #ageMsMax: number;
  /** `atMs` is the time of arrival, on the monotonic clock. */
  readonly #reports = new Map<NodeId, { readonly wallMs: number; readonly atMs: number }>();

  constructor(clock: Clock, ageMsMax: number) {
    this.#clock = clock;
    this.#ageMsMax = ageMsMax;
  }

  add(member: NodeId, wallMs: number, atMs = this.#clock.monotonicMs()): void {
    this.#reports.set(member, { wallMs, atMs });
  }

  /**
   * A majority of the voters reads at least `earliestMs`, and a majority reads at most `latestMs`. If a majority has
   * correct clocks, the range therefore contains the correct time. Undefined unless a majority has reported recently.
   */
  range(voters: readonly NodeId[]): WallRange | undefined {
    const nowMs = this.#clock.monotonicMs();
    const readings = voters
      .flatMap((voter) => this.#reports.get(voter) ?? [])
      .filter(({ atMs }) => nowMs - atMs <= this.#ageMsMax)
      .map(({ wallMs, atMs }) => Math.trunc(wallMs + nowMs - atMs))
      .sort((a, b) => a - b);
    const quorum = Math.floor(voters.length / 2) + 1;
    const [earliestMs, latestMs] = [readings.at(-quorum), readings[quorum - 1]];
    return earliestMs === undefined || latestMs === undefined ? undefined : { earliestMs, latestMs };
  }
}

/**
 * The clock for JWTs, whose times other issuers set too. It follows the majority in both directions, so an error ends
 * when the wall clocks are corrected.
 */
export class AgreedTime {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  /** The agreed time minus the monotonic clock. Undefined until this member has learned it. */
  #aheadMs: number | undefined;
  /** Since when every range has ended before the agreed time, on the monotonic clock. */
  #tooLateSinceMs: number | undefined;

  /** `patienceMs` must exceed the time in which all members replace their reports. */
  constructor(clock: Clock, patienceMs: number) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /** Undefined until this member has learned the time. */
  get nowMs(): number | undefined {
    if (this.#aheadMs === undefined) return undefined;
    const [wallMs, agreedMs] = [this.#clock.wallMs(), this.#clock.monotonicMs() + this.#aheadMs];
    return Math.trunc(Math.abs(wallMs - agreedMs) <= AGREEMENT_MS ? wallMs : agreedMs);
  }

  /** Takes over another member's time, unless that is 0 or this member has one. Its own clock may be the wrong one. */
  startFrom(agreedMs: number): void {
    if (agreedMs > 0) this.#aheadMs ??= agreedMs - this.#clock.monotonicMs();
  }

  /** Moves the time into `range`, which is up to `ageMs` old. Inside the range it runs on unchanged. */
  learn({ earliestMs, latestMs }: WallRange, ageMs: number): void {
    const monotonicMs = this.#clock.monotonicMs();
    // If no member knows the time, the end of the range is the choice that accepts no expired token.
    this.#aheadMs = Math.max(this.#aheadMs ?? latestMs - monotonicMs, earliestMs - monotonicMs);
    if (monotonicMs + this.#aheadMs > latestMs + ageMs) {
      // Reports that waited for an election are seconds behind, so go back only if later ones confirm them.
      this.#tooLateSinceMs ??= monotonicMs;
      if (monotonicMs - this.#tooLateSinceMs < this.#patienceMs) return;
      this.#aheadMs = latestMs + ageMs - monotonicMs;
    }
    this.#tooLateSinceMs = undefined;
  }
}

/**
 * The clock for simple tokens, which only members issue. It must be equal on all members but need not be correct. It only
 * moves forward, until all members restart at once.
 */
export class SharedTime {
  readonly #clock: Clock;
  #aheadMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** 0 until this member has learned the time. */
  get nowMs(): number {
    return Math.max(0, Math.trunc(this.#clock.monotonicMs() + this.#aheadMs));
  }

  learn(nowMs: number): void {
    this.#aheadMs = Math.max(this.#aheadMs, nowMs - this.#clock.monotonicMs());
  }
}
