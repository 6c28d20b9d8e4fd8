// Parses points in time as people write them. A restore or an undo depends on the result, so nothing is guessed: text
// with more than one meaning is rejected. Date.parse and natural-language parsers accept such text.

import { refuse } from '../exit.js';
import { escapeBytes } from '../text.js';

/** The message names the cause, without repeating the text. */
export class InvalidTime extends Error {
  override readonly name = 'InvalidTime';
}

export type Point = { readonly revision: number } | { readonly timeMs: number };

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const FORMS = "write a time like '10 minutes ago', '1h30m', '2026-03-14 08:15' or '2026-03-14T08:15:00Z'";

const UNITS: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^(ms|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1_000],
  [/^(m|mins?|minutes?)$/i, MINUTE_MS],
  [/^(h|hrs?|hours?)$/i, 60 * MINUTE_MS],
  [/^(d|days?)$/i, DAY_MS],
  [/^(w|weeks?)$/i, 7 * DAY_MS],
];

const DATE_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:\.(\d+))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?|[A-Z]+)?$/i;
const DURATION = /^(?:\d+(?:\.\d+)? ?[a-z]+ ?)+$/i;

function fail(message: string): never {
  throw new InvalidTime(message);
}

/** RFC 3339 in UTC, which `parseTime` reads back exactly. */
export const formatTime = (timeMs: number): string => new Date(timeMs).toISOString();

function durationMs(text: string): number {
  let sumMs = 0;
  let previousMs = Number.POSITIVE_INFINITY;
  for (const [, amount, unit = ''] of text.matchAll(/([\d.]+) ?([a-z]+)/gi)) {
    if (unit === 'M') fail('"M" could mean minutes or months; write "m" for minutes');
    if (/^(mo|months?|y|years?)$/i.test(unit)) fail('months and years vary in length; write a number of days');
    const unitMs = UNITS.find(([names]) => names.test(unit))?.[1];
    if (unitMs === undefined) fail(`unknown unit "${unit}"; use seconds, minutes, hours, days or weeks`);
    if (unitMs >= previousMs) fail('write each unit once, from the largest to the smallest');
    previousMs = unitMs;
    sumMs += Number(amount) * unitMs;
  }
  return Math.round(sumMs);
}

function offsetMs(zone: string): number {
  if (/^(Z|UTC)$/i.test(zone)) return 0;
  const [, sign, hours, minutes = '0'] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  if (sign === undefined) fail('time zone abbreviations are ambiguous; write Z or an offset such as +02:00');
  if (Number(hours) > 23 || Number(minutes) > 59) fail(`${zone} is not a valid UTC offset`);
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

/**
 * Finds the instant at which the local clock shows what a UTC clock shows at `shownMs`. Temporal cannot do this, because
 * it takes a TZ such as JST-9 or /usr/share/zoneinfo/Asia/Tokyo for UTC, and some builds of Node.js lack it.
 */
function fromLocal(shownMs: number): number {
  const toUtc = (nearMs: number): number => shownMs + Math.round(new Date(nearMs).getTimezoneOffset() * MINUTE_MS);
  // The offsets of the day before and the day after cover both sides of a daylight saving change.
  const candidates = new Set([toUtc(shownMs - DAY_MS), toUtc(shownMs + DAY_MS)]);
  const [first, second] = [...candidates].filter((ms) => toUtc(ms) === ms);
  if (first === undefined) fail('this local time does not exist, because the clocks were set forward');
  if (second !== undefined) {
    const both = `${formatTime(first)} or ${formatTime(second)}`;
    fail(`this local time occurred twice, because the clocks were set back; write ${both}`);
  }
  return first;
}

function absoluteMs([, date, minute, second = ':00', fraction = '', zone]: RegExpExecArray): number {
  const shown = `${date}T${minute}${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  const shownMs = Date.parse(shown);
  // Date.parse turns February 30 into a day in March.
  if (Number.isNaN(shownMs) || formatTime(shownMs) !== shown) fail('there is no such date or time of day');
  return zone === undefined ? fromLocal(shownMs) : shownMs - offsetMs(zone);
}

function instantMs(text: string, nowMs: number): number {
  if (/^now$/i.test(text)) return nowMs;
  const absolute = DATE_TIME.exec(text);
  if (absolute !== null) return absoluteMs(absolute);
  if (/^(in |\+|tomorrow)/i.test(text)) fail('this time is in the future');
  if (/^\d\d?(:\d\d){0,2} ?[ap]m$|^\d\d?(:\d\d){1,2}$/i.test(text)) fail(`the date is missing; ${FORMS}`);
  if (/^(\d{4}-\d\d-\d\d|today|yesterday)$/i.test(text)) fail(`the time of day is missing; ${FORMS}`);
  if (/^\d\d?[/.]\d\d?[/.]\d/.test(text)) fail('the order of day and month is ambiguous; write YYYY-MM-DD HH:MM');
  const duration = text.replace(/ ago$/i, '').replace(/^an? /i, '1 ');
  if (/^\d+$/.test(duration)) fail(`the number has no unit; ${FORMS}`);
  return DURATION.test(duration) ? nowMs - durationMs(duration) : fail(FORMS);
}

/**
 * Returns milliseconds since the epoch, at most `nowMs`. A duration counts back from `nowMs`, and a date without an
 * offset is in the local time zone. Throws InvalidTime.
 */
export function parseTime(text: string, nowMs: number): number {
  const timeMs = instantMs(text.trim().replace(/\s+/g, ' '), nowMs);
  if (timeMs < 0) fail('this time is before 1970');
  if (timeMs > nowMs) fail(`${formatTime(timeMs)} is in the future; it is now ${formatTime(nowMs)}`);
  return timeMs;
}

/** Like `parseTime`, but a whole number is a revision. */
export function parsePoint(text: string, nowMs: number): Point {
  if (!/^-?\d+$/.test(text.trim())) return { timeMs: parseTime(text, nowMs) };
  const revision = Number(text);
  if (revision < 1 || !Number.isSafeInteger(revision)) fail('a revision must be between 1 and 2^53 - 1');
  return { revision };
}

const asFlag =
  <T>(parse: (text: string, nowMs: number) => T) =>
  (flag: string, text: string, nowMs: number = Date.now()): T => {
    try {
      return parse(text, nowMs);
    } catch (error) {
      if (!(error instanceof InvalidTime)) throw error;
      refuse(`invalid ${flag} "${escapeBytes(text)}": ${error.message}`);
    }
  };

/** Parses the value of a flag such as `--at`. Throws ExitError. */
export const timeFlag = asFlag(parseTime);
/** Parses the value of a flag that takes a time or a revision. Throws ExitError. */
export const pointFlag = asFlag(parsePoint);
