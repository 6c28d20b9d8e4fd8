import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { errors } from '../../src/errors.js';
import { retried, settles, waitFor } from './waiting.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

/** Runs a wait to its end. Resolves to its result or error message, and the whole seconds that it took. */
async function outcomeOf(wait: (seconds: () => number) => Promise<unknown>): Promise<[unknown, number]> {
  const startMs = performance.now();
  const seconds = (): number => Math.floor((performance.now() - startMs) / 1_000);
  const ended = wait(seconds).catch((error: Error) => error.message);
  await vi.runAllTimersAsync();
  return [await ended, seconds()];
}

it('waits for as long as a step ends every 30 s, and no longer', async () => {
  const slow = await outcomeOf((seconds) => waitFor('done', () => 5 - Math.floor(seconds() / 25)));
  expect(slow).toEqual([undefined, 125]);
  const stuck = await outcomeOf((seconds) => waitFor('done', () => (seconds() < 25 ? 5 : 4)));
  expect(stuck).toEqual(['no progress for 30 s while waiting until done', 55]);
});

it('polls again after a timeout, but not after a refusal', async () => {
  const timingOut = await outcomeOf((seconds) => settles(() => seconds() >= 20 || Promise.reject(errors.timeout())));
  expect(timingOut).toEqual([true, 20]);
  const refused = await outcomeOf(() => settles(() => Promise.reject(errors.permissionDenied())));
  expect(refused).toEqual(['etcdserver: permission denied', 0]);
});

it('retries an action while other work advances, and reports its error after a stall', async () => {
  const busy = await outcomeOf((seconds) =>
    retried('writing', async () => (seconds() < 100 ? Promise.reject(errors.timeout()) : 7), { progress: seconds }),
  );
  expect(busy).toEqual([7, 100]);
  const stuck = await outcomeOf(() => retried('writing', () => Promise.reject(errors.timeout())));
  expect(stuck).toEqual(['no progress for 30 s while writing: etcdserver: request timed out', 30]);
});
