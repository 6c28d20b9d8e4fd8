import { describe, expect, it } from 'vitest';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { errors } from '../errors.js';
import { AGAIN, type Attempt, backoffMs, isRequestFailure, type RetryPolicy, retry } from './retry.js';
import { Waiters } from './sleep.js';

/** Runs for ten seconds. `outcome` is the result or the error, and `times` has the start of each attempt. */
async function run(policy: RetryPolicy, attempt: Attempt<string>, stop: Parameters<typeof retry>[3] = {}) {
  const scheduler = new Scheduler();
  const times: number[] = [];
  const timed: Attempt<string> = (pause) => {
    times.push(scheduler.nowMs);
    return attempt(pause);
  };
  const outcome = retry(scheduler.host().runtime, policy, timed, stop).catch((error: unknown) => error);
  await scheduler.advance(0);
  await scheduler.advance(10_000);
  return { outcome: await outcome, times };
}

const FAILURE = errors.noLeader();
const failing = (): Promise<never> => Promise.reject(FAILURE);

describe('retry', () => {
  it('doubles the pause up to its limit, and lets an attempt reset it', async () => {
    let count = 0;
    const reported: unknown[] = [];
    const result = await run({ pauseMs: 10, pauseMsMax: 30, onRetry: (e) => reported.push(e) }, async (pause) => {
      if (++count === 5) pause.ms = 10;
      return count === 1 ? failing() : count < 7 ? AGAIN : 'done';
    });
    expect(result).toEqual({ outcome: 'done', times: [0, 10, 30, 60, 90, 100, 120] });
    expect(reported).toEqual([FAILURE]);
  });

  it('throws the last error after the deadline, or timeout if there was none', async () => {
    const policy = { pauseMs: 10, deadlineMs: 15 };
    expect(await run(policy, failing)).toEqual({ outcome: FAILURE, times: [0, 10, 20] });
    expect(await run(policy, async () => AGAIN)).toEqual({ outcome: errors.timeout(), times: [0, 10, 20] });
  });

  it.each([errors.stopped(), new TypeError('a bug')])('throws an error that is not retried: %s', async (error) => {
    const result = await run({ pauseMs: 10, retries: isRequestFailure }, () => Promise.reject(error));
    expect(result).toEqual({ outcome: error, times: [0] });
  });

  it('neither reports nor retries a failure once it is stopped', async () => {
    let count = 0;
    const reported: unknown[] = [];
    const attempt = (): Promise<never> => Promise.reject(++count);
    const result = await run({ pauseMs: 10, onRetry: (e) => reported.push(e) }, attempt, { until: () => count === 2 });
    expect([result, reported]).toEqual([{ outcome: undefined, times: [0, 10] }, [1]]);
  });

  it('ends its pause when the signal aborts', async () => {
    const scheduler = new Scheduler();
    const stop = new AbortController();
    const done = retry(scheduler.host().runtime, { pauseMs: 60_000 }, failing, { signal: stop.signal });
    await scheduler.advance(1);
    stop.abort();
    expect(await done).toBeUndefined();
  });
});

it('wakes the waiters of one key, of all keys, or after their time', async () => {
  const scheduler = new Scheduler();
  const { timers } = scheduler.host().runtime;
  const waiters = new Waiters<string>();
  const woken: string[] = [];
  for (const [key, ms] of [
    ['a', 100],
    ['a', 5],
    ['a', 100],
    ['b', 100],
    ['c', 100],
  ] as const)
    void waiters.wait(timers, ms, key).then(() => woken.push(`${key} at ${scheduler.nowMs}`));
  await scheduler.advance(10);
  waiters.wake('a');
  await scheduler.advance(0);
  expect(woken).toEqual(['a at 5', 'a at 10', 'a at 10']);
  waiters.wakeAll();
  await scheduler.advance(0);
  expect(woken.slice(3)).toEqual(['b at 10', 'c at 10']);
});

it('doubles the backoff up to its limit, however many attempts have failed', () => {
  expect([0, 1, 2, 3, 5_000].map((failures) => backoffMs(failures, 100, 500))).toEqual([100, 200, 400, 500, 500]);
});
