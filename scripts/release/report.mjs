/**
 * Ends a check: prints each problem and the remedy, and sets the exit code to 1 if there is any problem.
 * @param {readonly string[]} problems
 * @param {string} remedy
 */
export function report(problems, remedy) {
  if (problems.length === 0) return;
  process.stdout.write(problems.map((problem) => `${problem}\n`).join(''));
  process.stderr.write(`${remedy} See docs/releasing.md.\n`);
  process.exitCode = 1;
}
