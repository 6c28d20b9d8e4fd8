// `npm run bench`: runs the benchmark that the first argument names.

import { BENCHMARKS, isBenchmark, USAGE } from './benchmarks.js';
import { note } from './note.js';

const [first = ''] = process.argv.slice(2);
const isNamed = first !== '' && !first.startsWith('-');
const name = isNamed ? first : 'rows';

if (['list', 'help', '--help', '-h'].includes(first)) process.stdout.write(USAGE);
else if (isBenchmark(name)) {
  // Each benchmark parses the remaining arguments itself.
  if (isNamed) process.argv.splice(2, 1);
  await import(`./${BENCHMARKS[name][0]}.js`);
} else {
  note(`error: there is no benchmark "${name}"\n\n${USAGE}`);
  process.exitCode = 2;
}
