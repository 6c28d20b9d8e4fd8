// The lines with which a test command reports its results.

/** @typedef {{ passed: number, failed: number, skipped: number }} Counts */

/** @param {Counts} counts */
export const countsLine = ({ passed, failed, skipped }) =>
  `${passed} passed, ${failed} failed${skipped === 0 ? '' : `, ${skipped} skipped`}`;

/**
 * Reads the counts from the last line of `output`.
 * @param {string} output
 * @returns {Counts | undefined}
 */
export function countsIn(output) {
  const [, passed, failed, skipped = 0] =
    /(?:^|\n)(\d+) passed, (\d+) failed(?:, (\d+) skipped)?\s*$/.exec(output) ?? [];
  return passed === undefined
    ? undefined
    : { passed: Number(passed), failed: Number(failed), skipped: Number(skipped) };
}

/** @param {string} name @param {string} problem */
export const failureLine = (name, problem) => `FAILED: ${name}: ${problem}\n`;

/** @param {string} output @returns {string[]} The beginning of each `failureLine`. */
export const failuresIn = (output) => output.match(/^FAILED: .{0,400}/gm) ?? [];
