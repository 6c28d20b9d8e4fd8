// Keeps a cell serving its calls while its sends or timers need keys that are unavailable, such as those of a lost partition. Each of
// their commits or reads would otherwise occupy the cell for a whole timeout.

import { isTransient } from '../../../base/timing.js';
import type { Call } from '../call.js';

/** An outage counts as lasting for this long after a commit has met it, which covers the longest pause between two attempts. */
const LASTS_MS = 300_000;
const COMMIT_TIMEOUT_MS = 2_000;
/** After each such commit, sends give way for this long. */
const CALLS_FIRST_MS = 2_000;
/** And each has a commit of its own for this long, because only then does an outage count against it. */
const SINGLY_MS = 10_000;
/** A run that fails sooner has not kept the calls waiting. */
const STALLED_RUN_MS = 250;

const hasStalled = ({ send, answer, runMs }: Call): boolean =>
  send !== undefined && runMs >= STALLED_RUN_MS && isTransient(answer?.error);

export class Outages {
  #latestMs = Number.NEGATIVE_INFINITY;
  /** A single outage may have been one of the whole store, which is no reason to change the order. */
  #isRepeated = false;

  /** A commit has met an outage, and the cell's own keys could be read afterwards. */
  record(nowMs: number): void {
    this.#isRepeated = nowMs - this.#latestMs < LASTS_MS;
    this.#latestMs = nowMs;
  }

  /** A send that reads such keys meets the outage in its method, usually as a timeout. The commit of that failure succeeds. */
  onAnswered(calls: readonly Call[], nowMs: number): void {
    if (calls.some(hasStalled)) this.record(nowMs);
  }

  /** For a commit of a send that uses keys outside the cell. Undefined stands for the usual timeout. */
  commitTimeoutMs(nowMs: number): number | undefined {
    return nowMs - this.#latestMs < LASTS_MS ? COMMIT_TIMEOUT_MS : undefined;
  }

  /** The calls for the next commit. Sends keep their order. */
  *arrange(waiting: Iterable<Call>, nowMs: number): Generator<Call> {
    const sinceMs = nowMs - this.#latestMs;
    if (!this.#isRepeated || sinceMs >= SINGLY_MS) return yield* waiting;
    const all = [...waiting];
    const calls = all.filter(({ send }) => send === undefined);
    const areCallsNext = calls.length > 0 && (sinceMs < CALLS_FIRST_MS || calls[0] === all[0]);
    yield* areCallsNext ? calls : all.slice(0, 1);
  }
}
