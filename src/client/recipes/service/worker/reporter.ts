// Counts how the calls of one worker end, and publishes the cells that have recent failures or long waits.
// See report.ts.

import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { Code, RpcError } from '../../../../errors.js';
import { pause } from '../../../base/timing.js';
import { op, when } from '../../../kv/txn.js';
import type { Context } from '../../ownership/context.js';
import { workerIdOf } from '../../ownership/layout.js';
import { commitRepeatable } from '../../shared/commits.js';
import type { Call } from '../cell/call.js';
import { CONFLICTS_MAX } from '../commit/next-step.js';
import { addFigures, type CallReport, encodeReport, type FailureKind, NO_CALLS, worstFirst } from '../status/report.js';
import { isCrashError } from '../stored/results.js';

const REPORT_EVERY_MS = 5_000;
const RECENT_MS = 60_000;
/** A shorter wait is normal, and causes no report. */
const LONG_WAIT_MS = 1_000;
export const REPORT_CELLS_MAX = 20;
/** A period counts the calls of so many cells, and of as many more that have a failure. */
const CELLS_MAX = 10_000;

const REFUSALS: readonly Code[] = [Code.resourceExhausted, Code.unimplemented, Code.permissionDenied, Code.unavailable];

/** Undefined for a success, and if the outcome is unknown. */
function failureOf({ answer, isInDoubt, refusal, runs, charges, earlierFailures }: Call): FailureKind | undefined {
  if (answer === undefined) return isInDoubt ? undefined : 'timeout';
  const { error } = answer;
  if (error === undefined) return undefined;
  if (isCrashError(error)) return 'crash';
  const thrown = earlierFailures > 0 ? 'retry' : 'method';
  if (!(error instanceof RpcError)) return thrown;
  const isFromOwner = error === refusal;
  if (error.code === Code.aborted && charges.conflict >= CONFLICTS_MAX) return 'conflict';
  if (error.code === Code.deadlineExceeded || (error.code === Code.aborted && isFromOwner)) return 'timeout';
  return isFromOwner || runs === 0 || REFUSALS.includes(error.code) ? 'refusal' : thrown;
}

/** The calls that have ended between two reports, by cell. */
class Period {
  readonly ended = new Map<string, number>();
  readonly failures = new Map<string, Record<FailureKind, number>>();
  endMs = Number.POSITIVE_INFINITY;
}

/** What waits in the memory of one cell. */
export interface Waiting {
  readonly cell: string;
  readonly calls: number;
  /** The arrival of the oldest. */
  readonly sinceMs: number;
}

export class CallReporter {
  readonly #waiting: () => Iterable<Waiting>;
  #current = new Period();
  #earlier: Period[] = [];

  constructor(waiting: () => Iterable<Waiting>) {
    this.#waiting = waiting;
  }

  /** Counts a call that has ended. */
  count(cell: string, call: Call): void {
    const { ended, failures } = this.#current;
    const kind = failureOf(call);
    if (ended.size >= CELLS_MAX * (kind === undefined ? 1 : 2) && !ended.has(cell)) return;
    ended.set(cell, (ended.get(cell) ?? 0) + 1);
    if (kind !== undefined) failures.getOrInsertComputed(cell, () => ({ ...NO_CALLS.failures }))[kind]++;
  }

  /** Ends the current period, and describes the recent ones. */
  sample(nowMs: number): CallReport {
    this.#current.endMs = nowMs;
    this.#earlier = [...this.#earlier, this.#current].filter(({ endMs }) => nowMs - endMs < RECENT_MS);
    this.#current = new Period();
    const noted = new Map(
      this.#earlier.flatMap(({ failures }) => [...failures.keys()].map((cell) => [cell, NO_CALLS])),
    );
    for (const { cell, calls, sinceMs } of this.#waiting()) {
      const oldestMs = Math.round(nowMs - sinceMs);
      if (oldestMs >= LONG_WAIT_MS || noted.has(cell)) noted.set(cell, { ...NO_CALLS, waiting: calls, oldestMs });
    }
    const cells = Array.from(noted, ([cell, waits]) => {
      const periods = this.#earlier
        .filter(({ ended }) => ended.has(cell))
        .map(({ ended, failures }) => ({
          ...NO_CALLS,
          ended: ended.get(cell) ?? 0,
          failures: failures.get(cell) ?? NO_CALLS.failures,
        }));
      return { cell, ...periods.reduce(addFigures, waits) };
    }).sort(worstFirst);
    return {
      cells: cells.slice(0, REPORT_CELLS_MAX),
      rest: cells.slice(REPORT_CELLS_MAX).reduce(addFigures, NO_CALLS),
    };
  }

  /**
   * Keeps the report of one session up to date until `signal` aborts. It never rejects. The key ends with the session's lease.
   * Until then it is only emptied, and each write compares its revision, so a delayed write cannot bring back an old report.
   */
  async publish({ connection, layout, session, report }: Context, signal: AbortSignal): Promise<void> {
    const { environment } = connection;
    const key = layout.callReport(workerIdOf(session.lease));
    /** Undefined while it is not known what is stored. */
    let stored: string | undefined = '';
    let revision = 0;
    while (!signal.aborted) {
      try {
        await pause(environment, REPORT_EVERY_MS, signal);
        const value = encodeReport(this.sample(environment.nowMs()));
        if (value === stored) continue;
        stored = undefined;
        const txn = {
          compare: [when.modRevision(key, '=', revision)],
          success: [op.put(key, value, { lease: session.lease }), op.get(key)],
          failure: [op.get(key)],
          // A full store is a reason for calls to fail.
          reserve: SpaceReserve.HALF_RESERVE,
        };
        const { succeeded, responses } = await commitRepeatable(connection, txn, signal);
        revision = responses.at(-1)?.responseRange?.kvs[0]?.modRevision ?? 0;
        if (succeeded) stored = value;
      } catch (error) {
        if (!signal.aborted) report(error);
      }
    }
  }
}
