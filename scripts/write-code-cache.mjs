// Writes the built server's code cache for the running version of Node.js (cli/kvd/load-bundle.ts).
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const HANG_MS = 120_000;

const folder = mkdtempSync(join(tmpdir(), 'hexkeep-build-'));
// The cache is valid only with the V8 flags of the process that wrote it, so that process gets none.
const { status, stderr } = spawnSync(
  process.execPath,
  [fileURLToPath(new URL('train-code-cache.mjs', import.meta.url))],
  {
    cwd: folder,
    env: { ...process.env, NODE_OPTIONS: '' },
    encoding: 'utf8',
    timeout: HANG_MS,
    killSignal: 'SIGKILL',
  },
);
rmSync(folder, { recursive: true, force: true });
// A sandbox may forbid sockets, and the server works without a cache.
if (status !== 0)
  process.stderr.write(`hexkeep: the code cache is incomplete, so members will start more slowly\n${stderr}`);
