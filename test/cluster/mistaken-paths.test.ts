// A path that kvd cannot use is the operator's mistake, and is not reported as an internal error.

import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Cluster } from '../support/harness/cluster.js';

const folder = mkdtempSync(join(tmpdir(), 'mistaken-paths-'));
writeFileSync(join(folder, 'file'), 'text');
symlinkSync('loop', join(folder, 'loop'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  ['data-dir', 'file'],
  ['data-dir', 'loop'],
  ['wal-dir', 'file/wal'],
  ['log-outputs', '.'],
  ['log-outputs', 'file/kvd.log'],
  ['encryption-key-file', 'file/key'],
  ['zone-file', '.'],
])('--%s=%s', { timeout: 30_000 }, async (flag, name) => {
  await using cluster = await Cluster.create({ kind: 'hexkeep', size: 1, flags: [`--${flag}=${join(folder, name)}`] });
  const [member] = cluster.members;
  member?.start();
  expect(await member?.exited).toBe(1);
  const line = member?.log.split('\n').find((each) => each.startsWith('kvd: '));
  expect(line).toContain(folder);
  expect(line).not.toContain('internal error');
});
