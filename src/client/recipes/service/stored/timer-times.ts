// When a timer is due: for the first time, and for one that repeats, after each run.

import { types } from 'node:util';
import { Cron } from 'croner';
import { check, checkOptions, type Kind, nonEmptyText, record } from '../../../base/arguments.js';
import { messageOf } from '../../../base/callbacks.js';

/**
 * A delay in milliseconds, a point in time, a period, or a calendar. A time in the past means now. A period begins at `at`, or one period
 * from now. `cron` has five fields, or six with seconds first, and `timeZone` is a name such as `Europe/Vienna`, by default `UTC`.
 */
export type TimerTime =
  | number
  | Date
  | { readonly at: number | Date }
  | { readonly everyMs: number; readonly at?: number | Date }
  | { readonly cron: string; readonly timeZone?: string };

/** How a stored timer repeats. The ticks of a period are at `fromMs` and its multiples from there. */
export type TimerRepeat =
  { readonly everyMs: number; readonly fromMs: number } | { readonly cron: string; readonly timeZone: string };

/** About 30 years. A time of day is a larger number, and so cannot be taken for a delay. */
const DELAY_MS_MAX = 1e12;
/** The last time that a Date can hold. */
const TIME_MS_MAX = 8.64e15;

const delay: Kind = {
  takes: `a delay of up to ${DELAY_MS_MAX} milliseconds, a Date, or an object with at, everyMs or cron`,
  accepts: (ms) => Number.isFinite(ms) && (ms as number) <= DELAY_MS_MAX,
};
const time: Kind = {
  takes: 'a valid Date, or milliseconds since 1970',
  accepts: (at) => (typeof at === 'number' || types.isDate(at)) && Math.abs(Number(at)) <= TIME_MS_MAX,
};
const period: Kind = {
  takes: `a number of milliseconds from 1 to ${DELAY_MS_MAX}`,
  accepts: (ms) => delay.accepts(ms) && (ms as number) >= 1,
};

/** With `no-wildcard`, a time in a list, such as `30 2,14 * * *`, runs once on the days on which the clocks change. */
function afterInCalendar(cron: string, timeZone: string, afterMs: number): number | undefined {
  // The library would take the text for a date.
  if (cron.includes(':')) throw new TypeError('a pattern has no ":"');
  const calendar = new Cron(cron, { timezone: timeZone, mode: '5-or-6-parts', fixedTimeRule: 'no-wildcard' });
  return calendar.nextRun(new Date(afterMs))?.getTime();
}

/** The first tick after `afterMs`. It is undefined if there is none, as for a malformed rule or an unknown zone. */
export function nextTickMs(repeat: TimerRepeat | undefined, afterMs: number): number | undefined {
  if (!record.accepts(repeat) || repeat === undefined) return undefined;
  if ('everyMs' in repeat) {
    const { everyMs, fromMs } = repeat;
    if (!period.accepts(everyMs) || !Number.isFinite(fromMs)) return undefined;
    const ticks = Math.max(0, Math.floor((afterMs - fromMs) / everyMs) + 1);
    return Math.max(Math.floor(afterMs) + 1, Math.ceil(fromMs + ticks * everyMs));
  }
  try {
    return afterInCalendar(repeat.cron, repeat.timeZone, afterMs);
  } catch {
    return undefined;
  }
}

/** Whether `when`, which must be valid, asks for the rhythm that a timer has already. */
export function isRhythmOf(when: TimerTime, repeat: TimerRepeat | undefined): boolean {
  if (typeof when !== 'object' || repeat === undefined || !record.accepts(repeat)) return false;
  if ('cron' in when)
    return 'cron' in repeat && repeat.cron === when.cron && repeat.timeZone === (when.timeZone ?? 'UTC');
  if (!('everyMs' in when && 'everyMs' in repeat) || when.everyMs !== repeat.everyMs) return false;
  return when.at === undefined || Number(when.at) === repeat.fromMs;
}

export interface FirstTick {
  readonly dueMs: number;
  readonly repeat?: TimerRepeat;
}

function firstInCalendar(when: { readonly cron: string; readonly timeZone?: string }, nowMs: number): FirstTick {
  checkOptions(when, { cron: nonEmptyText, timeZone: nonEmptyText }, 'when');
  const { cron, timeZone = 'UTC' } = when;
  check('when.cron', cron, nonEmptyText);
  const subject = `when.cron is ${JSON.stringify(cron)} in ${JSON.stringify(timeZone)}`;
  let dueMs: number | undefined;
  try {
    dueMs = afterInCalendar(cron, timeZone, nowMs);
  } catch (cause) {
    throw new TypeError(`${subject}, which is invalid: ${messageOf(cause)}`, { cause });
  }
  if (dueMs === undefined) throw new RangeError(`${subject}, which never comes`);
  return { dueMs, repeat: { cron, timeZone } };
}

/** Throws TypeError or RangeError for an invalid time. */
export function firstTickOf(when: TimerTime, nowMs: number): FirstTick {
  if (types.isDate(when)) return firstTickOf({ at: when }, nowMs);
  if (typeof when === 'number' || !record.accepts(when)) {
    check('when', when, delay);
    return { dueMs: Math.ceil(nowMs + Math.max(0, when as number)) };
  }
  if ('cron' in when) return firstInCalendar(when, nowMs);
  checkOptions<{ at: unknown; everyMs: unknown }>(when, { at: time, everyMs: period }, 'when');
  if (!('everyMs' in when)) {
    check('when.at', when.at, time);
    return { dueMs: Math.ceil(Math.max(nowMs, Number(when.at))) };
  }
  const { everyMs, at = nowMs + everyMs } = when;
  check('when.everyMs', everyMs, period);
  return { dueMs: Math.ceil(Math.max(nowMs, Number(at))), repeat: { everyMs, fromMs: Number(at) } };
}
