// Writes docs/reference/metrics.md. Metrics are defined when a member is assembled, so the page is written by its test,
// which has a fake member.
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
const { status } = spawnSync(process.execPath, [vitest, 'run', 'test/observability/metrics-reference.test.ts'], {
  cwd: root,
  env: { ...process.env, HEXKEEP_REWRITE_METRICS: '1' },
  stdio: 'inherit',
});
process.exit(status ?? 1);
