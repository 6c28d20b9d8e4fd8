// Builds the previous two releases from the repository's history, and runs Node.js with the given arguments and with
// HEXKEEP_PREVIOUS_RELEASE set to those builds. The builds are kept, so that a replay starts at once.

import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
/** jepsen-lite/search/scale/previous-release.ts must describe each of them. */
const COMMITS = { '0.2.0': '34bdfbb2', '0.3.0': '294a4baa' };

/** The folder is inside the checkout, whose dependencies the build therefore uses. */
function built(commit) {
  const folder = join(ROOT, '.verify', 'releases', commit);
  if (existsSync(join(folder, 'dist'))) return folder;
  const source = join(folder, 'source');
  const run = (program, ...args) => execFileSync(program, args, { cwd: source, stdio: 'inherit' });
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(source, { recursive: true });
  run('git', '-C', ROOT, 'archive', `--output=${join(source, 'source.tar')}`, commit);
  run('tar', '-x', '-f', 'source.tar');
  const onlyCode = ['--noCheck', '--declaration', 'false', '--sourceMap', 'false'];
  run(join(ROOT, 'node_modules', '.bin', 'tsc'), '-p', 'tsconfig.build.json', ...onlyCode);
  for (const name of ['package.json', 'dist']) renameSync(join(source, name), join(folder, name));
  rmSync(source, { recursive: true });
  return folder;
}

const env = { ...process.env, HEXKEEP_PREVIOUS_RELEASE: Object.values(COMMITS).map(built).join(delimiter) };
console.log(`To replay a seed of the world "scale", set HEXKEEP_PREVIOUS_RELEASE=${env.HEXKEEP_PREVIOUS_RELEASE}`);
const child = spawn(process.execPath, process.argv.slice(2), { env, stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => process.exit(code ?? 1));
