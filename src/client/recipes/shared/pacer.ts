// Decides whether work should wait for more work (docs/design/recipes.md). It has no timers, and its state has a fixed size.
//
// Waiting suits a load that arrives regardless of the responses. It slows down callers that await each response before their next
// call, and no single wait tells the two apart. So the pacer measures the rate of arrivals with short waits or none, and then allows full ones for
// a *trial*, which fails as soon as that rate falls or the waits stop collecting.

import type { ClientEnvironment } from '../../base/environment.js';

/** A load has ended when nothing has arrived for this long. */
const IDLE_MS = 200;
/** The time between two trials at level 0. */
const MEASURE_MS = 200;
/** A measurement then begins again, because the load may have changed. */
const MEASURE_MS_MAX = 1_000;
/** The duration of a trial at level 0 and below. */
const TRIAL_MS = 1_600;
const LEVEL_MIN = -5;
const LEVEL_MAX = 3;
/** A wait that collects fewer items is useless. Two callers that take turns never bring that many. */
const COLLECTED_MIN = 2;

interface TrialRules {
  /** The measurement before a trial lasts at least this long. */
  readonly measureMs: number;
  /** A trial fails after so many in a row. */
  readonly uselessWaitsMax: number;
  /** It also fails if its arrivals fall short of the expected ones by this share, and by this many standard deviations. */
  readonly shortfallShare: number;
  readonly shortfallDeviations: number;
}

const UNPROVEN: TrialRules = {
  measureMs: MEASURE_MS,
  uselessWaitsMax: 4,
  shortfallShare: 0.03,
  shortfallDeviations: 2,
};
/** The stalls of a busy process distort the counts, and to stop waiting would then overload it. */
const PROVEN: TrialRules = { measureMs: 600, uselessWaitsMax: 16, shortfallShare: 0.2, shortfallDeviations: 4 };

interface Trial {
  readonly endMs: number;
  /** The arrivals before the trial, and the time that they took. */
  readonly measuredCount: number;
  readonly measuredMs: number;
  /** Counts only those in a row. */
  uselessWaits: number;
}

export class Pacer {
  readonly #environment: ClientEnvironment;
  /** Each level above 0 doubles the duration of a trial, and each level below 0 doubles the time between two trials. */
  #level = 0;
  #trial: Trial | undefined;
  #nextTrialMs = Number.NEGATIVE_INFINITY;
  /** The start of the trial, or else of the measurement, and the arrivals since then. */
  #sinceMs = 0;
  #count = 0;
  #arrivedMs = Number.NEGATIVE_INFINITY;
  /** Whether items have overlapped since the load began, and since the last useless wait. */
  #isConcurrent = false;

  constructor(environment: ClientEnvironment) {
    this.#environment = environment;
  }

  get #rules(): TrialRules {
    return this.#level > 0 ? PROVEN : UNPROVEN;
  }

  get isOnTrial(): boolean {
    return this.#trial !== undefined;
  }

  /** Whether the latest trials have succeeded. The rate may then be measured with shorter waits, because none would overload the server. */
  get isProven(): boolean {
    return this.#level > 0 && this.#isConcurrent;
  }

  /** Notes `count` items. They overlap if they have arrived while earlier ones were in progress. */
  arrive(count: number, isOverlapping: boolean): void {
    const nowMs = this.#environment.nowMs();
    const hasIdled = nowMs - this.#arrivedMs > IDLE_MS;
    if (hasIdled) this.#isConcurrent = false;
    // A short pause may be only a stall of the process.
    if (hasIdled && this.#level > 0)
      this.#level = Math.max(0, this.#level - Math.floor((nowMs - this.#arrivedMs) / IDLE_MS));
    if (hasIdled || (this.#trial === undefined && nowMs - this.#sinceMs > MEASURE_MS_MAX))
      this.#begin(undefined, nowMs);
    this.#arrivedMs = nowMs;
    this.#count += count;
    this.#isConcurrent ||= isOverlapping;
  }

  /** Whether a wait may begin now. Its end must be reported to `waited`. */
  mayWait(): boolean {
    const nowMs = this.#environment.nowMs();
    if (this.#trial !== undefined && nowMs >= this.#trial.endMs) {
      if (this.#isConcurrent) this.#level = Math.min(LEVEL_MAX, Math.max(0, this.#level + 1));
      this.#begin(undefined, nowMs);
    }
    if (!this.#isConcurrent) return false;
    if (this.#trial !== undefined) return true;
    const measuredMs = nowMs - this.#sinceMs;
    if (measuredMs < this.#rules.measureMs || nowMs < this.#nextTrialMs) return false;
    const endMs = nowMs + TRIAL_MS * 2 ** Math.max(0, this.#level);
    this.#begin({ endMs, measuredCount: this.#count, measuredMs, uselessWaits: 0 }, nowMs);
    return true;
  }

  /** Notes the end of a wait, and how many items it has collected. */
  waited(collected: number): void {
    const trial = this.#trial;
    this.#isConcurrent = collected >= COLLECTED_MIN;
    if (trial === undefined) return;
    const nowMs = this.#environment.nowMs();
    trial.uselessWaits = this.#isConcurrent ? 0 : trial.uselessWaits + 1;
    if (trial.uselessWaits < this.#rules.uselessWaitsMax && !this.#hasSlowed(trial, nowMs)) return;
    this.#level = Math.max(LEVEL_MIN, this.#level - 2);
    this.#nextTrialMs = nowMs + MEASURE_MS * 2 ** Math.max(0, -this.#level);
    this.#isConcurrent = false;
    this.#begin(undefined, nowMs);
  }

  #hasSlowed({ measuredCount, measuredMs }: Trial, nowMs: number): boolean {
    const ratio = (nowMs - this.#sinceMs) / measuredMs;
    const expected = measuredCount * ratio;
    // Both counts are taken to be those of random arrivals, whose variance equals their mean.
    const deviation = Math.sqrt(expected * (1 + ratio));
    const { shortfallShare, shortfallDeviations } = this.#rules;
    return expected - this.#count > shortfallShare * expected + shortfallDeviations * deviation;
  }

  #begin(trial: Trial | undefined, nowMs: number): void {
    this.#trial = trial;
    this.#sinceMs = nowMs;
    this.#count = 0;
  }
}
