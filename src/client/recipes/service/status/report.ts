// What a worker publishes about the calls of its cells, and when a cell counts as unhealthy. The dashboard bundles this file.

import { parsed } from '../../shared/reader.js';

/** A cell is stalled if a call has waited this long, which is half of a call's default timeout. */
export const STALLED_MS = 5_000;
/** Without the ages of calls, which etcd does not know, a cell is stalled if this many wait. */
const STALLED_CALLS = 500;
/** A cell is failing if this many of its recent calls, and this share of them, have failed other than by a `method` error. */
const FAILING_CALLS_MIN = 3;
const FAILING_SHARE = 0.05;

/**
 * - `timeout`: the caller gave up, or the method took too long.
 * - `conflict`: the call kept conflicting with other writers.
 * - `crash`: the call kept ending its owners.
 * - `refusal`: a limit, a permission, the quota or a missing method.
 * - `retry`: the method of a send or a timer threw again. No caller gets that error.
 * - `method`: the method threw, which is a normal answer to a call, and may happen once to a send or a timer.
 */
export const FAILURE_KINDS = ['timeout', 'conflict', 'crash', 'refusal', 'retry', 'method'] as const;
export type FailureKind = (typeof FAILURE_KINDS)[number];
export type Failures = Readonly<Record<FailureKind, number>>;

const failuresBy = (count: (kind: FailureKind) => number): Failures =>
  Object.fromEntries(FAILURE_KINDS.map((kind) => [kind, count(kind)])) as Failures;

/** The calls of one cell, or of several. */
export interface CallFigures {
  /** The calls that wait or run, with the sends and timers that are due. Those that a cell's wake-up stands for count as one. */
  readonly waiting: number;
  /** The age of the oldest of them: 0 if there is none, and undefined if it is unknown. */
  readonly oldestMs: number | undefined;
  /** The calls that have ended in the last minute, with or without a failure. */
  readonly ended: number;
  readonly failures: Failures;
  /** The sends and timers that have no attempts left, however long ago they have failed. Reports do not count them. */
  readonly deadLetters: number;
}

export const NO_CALLS: CallFigures = {
  waiting: 0,
  oldestMs: 0,
  ended: 0,
  failures: failuresBy(() => 0),
  deadLetters: 0,
};

/** The greater of two ages. An unknown one gives way only to one above 0. */
export const older = (a: number | undefined, b: number | undefined): number | undefined =>
  a === undefined || b === undefined ? a || b || undefined : Math.max(a, b);

export const addFigures = (a: CallFigures, b: CallFigures): CallFigures => ({
  waiting: a.waiting + b.waiting,
  oldestMs: older(a.oldestMs, b.oldestMs),
  ended: a.ended + b.ended,
  failures: failuresBy((kind) => a.failures[kind] + b.failures[kind]),
  deadLetters: a.deadLetters + b.deadLetters,
});

/** The failures other than `method` errors. */
export const faultsOf = ({ failures }: CallFigures): number =>
  failures.timeout + failures.conflict + failures.crash + failures.refusal + failures.retry;

/**
 * - `dead-letters`: the cell works, but has sends or timers that wait for an operator. That may take days, so it has an alert of
 *   its own, and does not keep that of unhealthy cells firing.
 * - `unknown`: calls are waiting, and it is not known for how long.
 */
export type CellHealth = 'stalled' | 'failing' | 'dead-letters' | 'unknown' | 'ok';

export function healthOf(figures: CallFigures): CellHealth {
  const { waiting, oldestMs, ended, failures, deadLetters } = figures;
  if (oldestMs === undefined ? waiting >= STALLED_CALLS : oldestMs >= STALLED_MS) return 'stalled';
  const isFailing = failures.crash > 0 || faultsOf(figures) >= Math.max(FAILING_CALLS_MIN, FAILING_SHARE * ended);
  if (isFailing) return 'failing';
  if (deadLetters > 0) return 'dead-letters';
  return oldestMs === undefined ? 'unknown' : 'ok';
}

export const isUnhealthy = (figures: CallFigures): boolean => ['stalled', 'failing'].includes(healthOf(figures));
const oldestSeconds = ({ oldestMs = 0 }: CallFigures): number => Math.round(oldestMs / 1_000);

/** Orders cells by their need for attention. */
export const worstFirst = (a: CallFigures, b: CallFigures): number =>
  Number(isUnhealthy(b)) - Number(isUnhealthy(a)) ||
  // Dead letters do not hide the worst of the unhealthy cells.
  (isUnhealthy(a) ? 0 : b.deadLetters - a.deadLetters) ||
  faultsOf(b) - faultsOf(a) ||
  oldestSeconds(b) - oldestSeconds(a) ||
  b.waiting - a.waiting ||
  b.failures.method - a.failures.method;

export interface CellFigures extends CallFigures {
  readonly cell: string;
}

/** It covers the cells with a recent failure or a long wait. The stored value is this as JSON, or empty if there are none. */
export interface CallReport {
  /** The worst of them. */
  readonly cells: readonly CellFigures[];
  /** The sum of the others. */
  readonly rest: CallFigures;
}

export const encodeReport = (report: CallReport): string => (report.cells.length === 0 ? '' : JSON.stringify(report));

const amountOf = (value: unknown): number => (Number.isFinite(value) && (value as number) > 0 ? (value as number) : 0);

function figuresOf(value: unknown): CallFigures {
  const { waiting, oldestMs, ended, failures } = Object(value);
  return {
    waiting: amountOf(waiting),
    oldestMs: amountOf(oldestMs),
    ended: amountOf(ended),
    failures: failuresBy((kind) => amountOf(Object(failures)[kind])),
    deadLetters: 0,
  };
}

/** Invalid parts count as nothing, so that one bad key cannot hide the other reports. */
export function decodeReport(value: Uint8Array): CallReport {
  const { cells, rest } = Object(parsed(value));
  const named = Array.isArray(cells) ? cells.filter((one) => typeof one?.cell === 'string') : [];
  return { cells: named.map((one) => ({ cell: one.cell, ...figuresOf(one) })), rest: figuresOf(rest) };
}
