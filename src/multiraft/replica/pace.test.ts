import { expect, it } from 'vitest';
import { Pace } from './pace.js';

it('rejects a write that would miss its deadline, and returns a retry delay', () => {
  let nowMs = 0;
  const pace = new Pace(() => nowMs);
  const complete = (perMs: number, ms: number): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs++) for (let i = 0; i < perMs; i++) pace.completed(1_000);
  };
  // There are no measurements yet.
  expect(pace.refuses(10_000, 1_000)).toBeUndefined();
  complete(10, 2_000);
  expect(pace.refuses(4_000, nowMs + 1_000)).toBeUndefined();
  expect(pace.refuses(10_000, nowMs + 1_000)).toBeCloseTo(750, -1);
  expect(pace.refuses(10_000, nowMs + 10_000)).toBeUndefined();
  // After a stall, such as a lost leader, the wait cannot be estimated.
  nowMs += 5_000;
  expect(pace.refuses(10_000, nowMs + 1_000)).toBeUndefined();
});

interface Load {
  /** The time to commit a batch of `writes`. */
  commitMs(writes: number): number;
  readonly batchMax?: number;
  /** The number of writes that arrive in millisecond `ms`. */
  arrivals(ms: number): number;
  /** Whether there is a leader in millisecond `ms`. */
  leads?(ms: number): boolean;
}

const DEADLINE_MS = 2_000;

/** Simulates 10 s of load, and counts the rejected writes and those completed in time. */
function serve({ commitMs, batchMax = 100_000, arrivals, leads = () => true }: Load): {
  refused: number;
  good: number;
} {
  let [nowMs, refused, good, batch, endMs, hasLed] = [0, 0, 0, 0, 0, true];
  const pace = new Pace(() => nowMs);
  /** Arrival times of the waiting writes. */
  const waiting: number[] = [];
  for (; nowMs < 10_000; nowMs++) {
    if (batch > 0 && nowMs >= endMs)
      for (; batch > 0; batch--) {
        if (nowMs - (waiting.shift() as number) <= DEADLINE_MS) good++;
        pace.completed(waiting.length);
      }
    if (leads(nowMs) && !hasLed) pace.restart();
    hasLed = leads(nowMs);
    if (batch === 0 && hasLed) {
      batch = Math.min(waiting.length, batchMax);
      endMs = nowMs + commitMs(batch);
    }
    for (let i = arrivals(nowMs); i > 0; i--) {
      const isLate = waiting.length >= 256 && pace.refuses(waiting.length, nowMs + DEADLINE_MS) !== undefined;
      if (isLate) refused++;
      else waiting.push(nowMs);
    }
  }
  return { refused, good };
}

it.each([20, 50, 200, 400])('admits a burst that follows sparse writes, with a commit time of %i ms', (ms) => {
  const arrivals = (at: number): number => (at > 3_000 && at <= 3_100 ? 50 : at % 50 === 0 ? 1 : 0);
  expect(serve({ commitMs: () => ms, arrivals }).refused).toBe(0);
});

it('admits writes that waited for a leader, and later ones, if there is capacity for all', () => {
  const leads = (ms: number): boolean => ms < 1_000 || ms > 2_200;
  expect(serve({ commitMs: () => 10, batchMax: 400, arrivals: () => 5, leads }).refused).toBe(0);
});

it('keeps completing writes in time at full capacity under threefold overload', () => {
  const arrivals = (): number => 3;
  // Two cost models: fixed batches of 100, or one batch of all waiting writes whose time grows with its size.
  expect(serve({ commitMs: () => 100, batchMax: 100, arrivals }).good).toBeGreaterThan(9_000);
  expect(serve({ commitMs: (writes) => 5 + writes, arrivals }).good).toBeGreaterThan(8_000);
});
