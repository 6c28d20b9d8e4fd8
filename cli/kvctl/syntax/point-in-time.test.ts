import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { formatTime, parsePoint, parseTime, timeFlag } from './point-in-time.js';

const NOW_MS = Date.parse('2026-12-27T12:00:00Z');

describe('points in time', () => {
  beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
  afterAll(() => void vi.unstubAllEnvs());

  it.each([
    ['now', '2026-12-27T12:00:00.000Z'],
    ['10 minutes ago', '2026-12-27T11:50:00.000Z'],
    ['90s ago', '2026-12-27T11:58:30.000Z'],
    ['1h30m', '2026-12-27T10:30:00.000Z'],
    [' 1 day  1.5 Hours ago', '2026-12-26T10:30:00.000Z'],
    ['an hour ago', '2026-12-27T11:00:00.000Z'],
    ['2026-12-27T08:15:01.123999Z', '2026-12-27T08:15:01.123Z'],
    ['2026-12-27T03:15:00-05:30', '2026-12-27T08:45:00.000Z'],
    ['2026-12-27 08:15', '2026-12-27T07:15:00.000Z'],
    ['2026-10-25 01:59', '2026-10-24T23:59:00.000Z'],
    ['2026-10-25 03:00', '2026-10-25T02:00:00.000Z'],
  ])('reads %s', (text, expected) => {
    expect(formatTime(parseTime(text, NOW_MS))).toBe(expected);
  });

  it.each([
    ['', 'write a time like'],
    ['10', 'no unit'],
    ['3M', 'minutes or months'],
    ['1 month ago', 'vary in length'],
    ['5 parsecs ago', 'unknown unit'],
    ['1m1h', 'each unit once'],
    ['in 5 minutes', 'future'],
    ['2026-12-27 13:01', 'future'],
    ['08:15', 'date is missing'],
    ['2026-12-26', 'time of day is missing'],
    ['03/04/2026', 'day and month'],
    ['2026-02-30 08:00', 'no such date'],
    ['2026-12-26 08:00 CST', 'abbreviations'],
    ['2026-12-26 08:00+25:00', 'UTC offset'],
    ['2026-03-29 02:30', 'does not exist'],
    ['2026-10-25 02:30', '2026-10-25T00:30:00.000Z or 2026-10-25T01:30:00.000Z'],
    ['99999999999999w', 'before 1970'],
  ])('rejects "%s"', (text, cause) => {
    expect(() => parseTime(text, NOW_MS)).toThrow(cause);
  });

  it('reads a whole number as a revision where one is allowed', () => {
    expect([parsePoint('42', NOW_MS), parsePoint('42s', NOW_MS)]).toEqual([
      { revision: 42 },
      { timeMs: NOW_MS - 42_000 },
    ]);
    for (const text of ['0', '-1', '9007199254740992']) expect(() => parsePoint(text, NOW_MS)).toThrow('between 1');
  });

  it('names the flag, and escapes its value', () => {
    expect(() => timeFlag('--at', '\x1b[2J')).toThrow('invalid --at "\\u001b[2J": write');
  });
});

it('reads a local time in a time zone that has no name', () => {
  vi.stubEnv('TZ', 'JST-9');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(formatTime(parseTime('2026-12-27 09:15', NOW_MS))).toBe('2026-12-27T00:15:00.000Z');
});
