// The limits that end an endless loop or wait. They count CPU time and the idle time of the event loop, because the time
// that a process waits for a core on a busy machine is neither.

/** @typedef {{ cpuMs: number, idleMs: number }} Time */

export const CHECK_INTERVAL_MS = 100;
/** For loading a file, and for its `beforeAll` and `afterAll` hooks. */
export const SETUP_LIMIT = { cpuMs: 20_000, idleMs: 60_000 };
const BASELINE_LIMIT = { cpuMs: 300_000, idleMs: 120_000 };
const FACTOR = 5;
const MARGIN_MS = 2_000;

/**
 * @param {Time | undefined} baseline What the test took without a mutation, if that is known.
 * @returns {Time}
 */
export const limitFor = (baseline) =>
  baseline === undefined
    ? BASELINE_LIMIT
    : { cpuMs: baseline.cpuMs * FACTOR + MARGIN_MS, idleMs: baseline.idleMs * FACTOR + MARGIN_MS };

/** The CPU time of all threads of this process. */
export function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
