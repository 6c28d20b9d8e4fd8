import { expect, it } from 'vitest';
import { firstTickOf, nextTickMs, type TimerTime } from './timer-times.js';

function ticksOf(when: TimerTime, from: string, count: number): string[] {
  const first = firstTickOf(when, Date.parse(from));
  const ticks = [first.dueMs];
  while (ticks.length < count) ticks.push(nextTickMs(first.repeat, ticks.at(-1) as number) as number);
  return ticks.map((ms) => new Date(ms).toISOString().slice(5, 16));
}

const NIGHTLY = { cron: '30 2 * * *', timeZone: 'Europe/Vienna' };

it.each<[string, TimerTime, string, string[]]>([
  ['a skipped local time at the end of the gap', NIGHTLY, '2027-03-27T12:00Z', ['03-28T01:00', '03-29T00:30']],
  ['a repeated local time once', NIGHTLY, '2027-10-30T12:00Z', ['10-31T00:30', '11-01T01:30']],
  [
    'an hourly timer in both hours',
    { ...NIGHTLY, cron: '30 * * * *' },
    '2027-10-31T00:00Z',
    ['10-31T00:30', '10-31T01:30'],
  ],
  [
    'a repeated time of a list once',
    { ...NIGHTLY, cron: '30 2,14 * * *' },
    '2027-10-30T20:00Z',
    ['10-31T00:30', '10-31T13:30'],
  ],
  ['a calendar in UTC', { cron: '0 9 * * MON' }, '2027-01-10T12:00Z', ['01-11T09:00', '01-18T09:00']],
  ['a period from the past', { everyMs: 3_600_000, at: 0 }, '2027-01-10T12:20Z', ['01-10T12:20', '01-10T13:00']],
  ['a Date', new Date('2027-02-01T08:00Z'), '2027-01-10T12:20Z', ['02-01T08:00']],
])('runs %s', (_, when, from, ticks) => {
  expect(ticksOf(when, from, ticks.length)).toEqual(ticks);
});

it.each<[unknown, string]>([
  [Date.parse('2027-01-10'), 'an object with at'],
  [Number.NaN, 'when is NaN'],
  ['5s', 'a delay'],
  [new Date(Number.NaN), 'a valid Date'],
  [{}, 'when.at'],
  [{ everyMs: 0 }, 'when.everyMs'],
  [{ everyMs: undefined, at: 5 }, 'when.everyMs'],
  [{ cron: '* * * * *', everyMs: 5 }, 'everyMs'],
  [{ cron: '0 9:30 * * *' }, 'which is invalid'],
  [{ cron: 'daily' }, 'which is invalid'],
  [{ cron: '* * * * *', timeZone: 'Mars/Olympus' }, 'which is invalid'],
  [{ cron: '0 0 30 2 *' }, 'never comes'],
])('refuses %o', (when, message) => {
  expect(() => firstTickOf(when as TimerTime, 1e12)).toThrow(message);
});
