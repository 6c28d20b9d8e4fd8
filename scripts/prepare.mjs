// Builds the package after `npm ci` in a checkout, or when another project installs it from git. Without the
// development dependencies (`npm ci --omit=dev`) there is no compiler, so any existing build is kept.
//
// This runs as `postprepare` because npm warns users who install a package that has a `prepare` script.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

if (existsSync(join('node_modules', 'typescript'))) {
  const { status } = spawnSync('npm', ['run', 'build'], { stdio: 'inherit', shell: process.platform === 'win32' });
  process.exitCode = status ?? 1;
} else if (!existsSync('dist')) {
  process.stdout.write(
    'hexkeep: not built, because the compiler is a development dependency: "npm ci" installs it and builds\n',
  );
}
