// Writes the built server's code cache for the running version of Node.js (cli/kvd/load-bundle.ts).
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

// The cache is valid only with the V8 flags of the process that wrote it, so that process gets none.
execFileSync(process.execPath, ['-e', "import('./main.js').then(({ bundle }) => bundle.writeCache())"], {
  cwd: join('dist', 'cli', 'kvd'),
  env: { ...process.env, NODE_OPTIONS: '' },
  stdio: 'inherit',
});
