// The times in a change log, whose writers' clocks may have stepped (docs/design/backup.md).

import { timeLimits } from '../../constants/time.js';
import type { LogObject } from './names.js';

/** The batches of a log object up to `to`. */
interface Part {
  readonly object: LogObject;
  readonly to: number;
}

/** A running writer stores a batch every 10 s. A longer pause is an outage or a step, and counts as this long. */
const PAUSE_MS_MAX = 60_000;
/** Log objects are merged by the hour, so a longer one contains a step. */
const SPAN_MS_MAX = 2 * 3_600_000;

export const isStepBack = (earlierMs: number, laterMs: number): boolean =>
  laterMs < earlierMs - timeLimits.writerSkewMsMax;

/** The times at which each part begins and ends, in one list. They decrease only where a clock was set back. */
export function timesOf(log: readonly Part[]): number[] {
  const times: number[] = [];
  for (const [i, { object, to }] of log.entries()) {
    // The next run has copied the rest of a superseded log object again.
    const nextMs = to < object.last ? (log[i + 1]?.object.fromMs ?? object.toMs) : object.toMs;
    for (const ms of [object.fromMs, Math.min(object.toMs, nextMs)]) {
      const lastMs = times.at(-1) ?? ms;
      times.push(isStepBack(lastMs, ms) ? ms : Math.max(lastMs, ms));
    }
  }
  return times;
}

/**
 * Returns a function that gives the age of the moment `timeMs` in the part `index`: for how long the log has run since.
 * Steps and outages do not count, so no clock can make anything older than it is.
 */
export function agesIn(log: readonly Part[]): (index: number, timeMs: number) => number {
  const times = timesOf(log);
  const ages = times.map(() => 0);
  for (let i = times.length - 2; i >= 0; i--) {
    const ms = Math.max(0, (times[i + 1] as number) - (times[i] as number));
    const countedMs = i % 2 === 1 ? Math.min(ms, PAUSE_MS_MAX) : ms > SPAN_MS_MAX ? 0 : ms;
    ages[i] = (ages[i + 1] as number) + countedMs;
  }
  return (index, timeMs) => {
    const [oldestMs = 0, youngestMs = 0] = ages.slice(2 * index, 2 * index + 2);
    return Math.min(oldestMs, youngestMs + Math.max(0, (times[2 * index + 1] ?? 0) - timeMs));
  };
}
