// Helpers that wait for a condition.

/**
 * Options for `vi.waitFor` and `expect.poll`, whose default of one second is too short for a busy machine. The limit
 * only ends a hang. It is below a test's default, so that the failed assertion is reported.
 */
export const LONG_WAIT = { timeout: 120_000 } as const;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Polls until `probe` returns something other than undefined or false. Rejects with `what` after `timeoutMs`, whose
 * default only ends a hang.
 */
export async function until<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
  timeoutMs: number = LONG_WAIT.timeout,
  everyMs = 25,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const value = await probe();
    if (value !== undefined && value !== false) return value;
    if (performance.now() > deadline) throw new Error(`waited ${timeoutMs} ms for ${what}`);
    await sleep(everyMs);
  }
}
