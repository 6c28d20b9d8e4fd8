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

/** The mark of each further line tells where a failure ends. @param {string} name @param {string} problem */
export const failureText = (name, problem) => `FAILED: ${name}: ${problem.trimEnd().replaceAll('\n', '\n  | ')}\n`;

/** @param {string} output @returns {string[]} Each `failureText`. */
export const failuresIn = (output) => output.match(/^FAILED: [^\n]*(\n {2}\| [^\n]*)*/gm) ?? [];
