// The only place where timers are created. runtime/ and the client library both use it, and share no other code with
// side effects.

/**
 * The longest delay that Node's timers support; a longer one fires after 1 ms. Exported for libraries that create their
 * own timers.
 */
export const NODE_TIMER_MS_MAX = 2 ** 31 - 1;

/**
 * Throws RangeError if the delay is not a number, because a timer that fires at the wrong time is harder to debug than
 * an exception.
 */
export function checkDelay(delayMs: number): void {
  if (typeof delayMs !== 'number' || Number.isNaN(delayMs)) throw new RangeError(`invalid timer delay: ${delayMs} ms`);
}

/**
 * Runs `fn` once after `delayMs`. Delays beyond Node's maximum use a chain of timers. A negative delay fires as soon as
 * possible. Infinity never fires and does not keep the process alive.
 */
export function startTimer(delayMs: number, fn: () => void): { cancel(): void; unref(): void } {
  checkDelay(delayMs);
  let timer: NodeJS.Timeout | undefined;
  const wait = (leftMs: number): void => {
    timer =
      leftMs > NODE_TIMER_MS_MAX
        ? setTimeout(() => wait(leftMs - NODE_TIMER_MS_MAX), NODE_TIMER_MS_MAX)
        : setTimeout(fn, leftMs);
  };
  if (delayMs !== Number.POSITIVE_INFINITY) wait(Math.max(0, delayMs));
  // `unref` affects only the current timer of a chain. The first lasts almost 25 days, longer than most processes run.
  return { cancel: () => clearTimeout(timer), unref: () => void timer?.unref() };
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => void startTimer(ms, resolve));
