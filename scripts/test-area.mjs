// `npm run area -- AREA... [options of vitest]`: runs every *.test.ts file of the areas. It builds only if one needs it.
import { spawnSync } from 'node:child_process';
import { areaOf, isInProcess, isTest, projectFiles } from './test-areas.mjs';

const args = process.argv.slice(2);
const firstOption = args.findIndex((arg) => arg.startsWith('-'));
const areas = args.splice(0, firstOption < 0 ? args.length : firstOption).map(areaOf);
const tests = projectFiles().filter(isTest);
const known = [...new Set(tests.map(areaOf))].sort();
if (areas.length === 0 || !areas.every((area) => known.includes(area))) {
  process.stderr.write(`area: give one or more of ${known.join(', ')}\n`);
  process.exit(2);
}

function run(...command) {
  const { status } = spawnSync(process.execPath, command, { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

const files = tests.filter((file) => areas.includes(areaOf(file)));
if (!files.every(isInProcess)) run('scripts/prepare.mjs', '--if-changed');
run('node_modules/vitest/vitest.mjs', 'run', ...files, ...args);
