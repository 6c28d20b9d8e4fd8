import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { pause } from '../timer.js';
import { warnOfFakeTimers } from './fake-timers.js';

const WARNED = [[expect.stringContaining('advanceTime'), { code: 'HEXKEEP_FAKE_TIMERS' }]];
/** Longer than the interval of the checks. Node fires timers in the order of their deadlines, however late. */
const LATER_MS = 120;

const warn = vi.fn();
beforeEach(() => void vi.spyOn(process, 'emitWarning').mockImplementation(warn.mockReset()));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it('warns at once of timers that are fake already', () => {
  vi.useFakeTimers();
  warnOfFakeTimers();
  vi.advanceTimersByTime(LATER_MS);
  expect(warn.mock.calls).toEqual(WARNED);
});

it.each([
  ['warns of timers that are faked later', false, WARNED],
  ['does not warn after it is cancelled', true, []],
])('%s', async (_, isCancelled, expected) => {
  const check = warnOfFakeTimers();
  if (isCancelled) check.cancel();
  const later = pause(LATER_MS);
  vi.useFakeTimers();
  await later;
  expect(warn.mock.calls).toEqual(expected);
});

it('accepts a fake Date', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const check = warnOfFakeTimers();
  await pause(LATER_MS);
  check.cancel();
  expect(warn).not.toHaveBeenCalled();
});
