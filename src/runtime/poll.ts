import type { Runtime } from './ports.js';
import { sleep } from './sleep.js';

/** Checks a condition every `everyMs`. Resolves to true as soon as it holds, and to false when `timeoutMs` have passed. */
export async function poll(
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
  holds: () => boolean,
  everyMs: number,
  timeoutMs: number = Number.POSITIVE_INFINITY,
): Promise<boolean> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  while (!holds()) {
    if (clock.monotonicMs() > deadlineMs) return false;
    await sleep(timers, everyMs);
  }
  return true;
}
