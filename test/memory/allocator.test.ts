import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ALLOCATOR_ENVIRONMENT } from '../../cli/kvd/allocator.js';
import { MiB } from '../../src/constants/units.js';
import { ROOT } from '../support/harness/paths.js';

/** Prints by how much six password hashes raise the resident size. */
const SCRIPT = `
  import { scrypt } from 'node:crypto';
  const before = process.memoryUsage.rss();
  for (let i = 0; i < 6; i++) await new Promise((resolve) => scrypt('password', 'salt', 32, { N: 2 ** 14 }, resolve));
  process.stdout.write(String(process.memoryUsage.rss() - before));`;

it.runIf(process.platform === 'linux')('the memory of password hashes is returned', () => {
  const env = { ...process.env, ...ALLOCATOR_ENVIRONMENT };
  expect(Number(execFileSync(process.execPath, ['--input-type=module', '-e', SCRIPT], { env }))).toBeLessThan(12 * MiB);
});

it.each(Object.entries(ALLOCATOR_ENVIRONMENT))('the launcher, the unit and the docs set %s=%s', (name, value) => {
  const text = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
  expect(text('scripts/release/linux/launcher.sh')).toContain(`export ${name}="\${${name}:-${value}}"`);
  expect(text('deploy/hexkeep.service')).toMatch(new RegExp(`^Environment=.*${name}=${value}\\b`, 'm'));
  expect(text('docs/design/limits.md')).toContain(`${name}=${value}`);
});
