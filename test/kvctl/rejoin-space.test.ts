// Tests the check of free space in `standby rejoin` against real members. The tests run in order, and the last one rejoins.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { type Outcome, requireKvctl, run } from './run.js';

const KIB = 1024;
const EXT4 = 0xef53;
const ZFS = 0x2fc12fc1;

let source: Cluster;
let cluster: Cluster;
let folder: string;

/** Runs kvctl on a file system that reports `freeKib`, or no size at all. */
function rejoin(freeKib: number | undefined, { type = EXT4, from = source } = {}): Promise<Outcome> {
  const stats = { type, bsize: KIB, blocks: freeKib === undefined ? 0 : KIB * KIB, bfree: freeKib, bavail: freeKib };
  const fake = `import fs from 'node:fs/promises'; import { syncBuiltinESMExports } from 'node:module';
    fs.statfs = async () => (${JSON.stringify(stats)}); syncBuiltinESMExports();`;
  const flags = [
    `--endpoints=${cluster.endpoints[0]}`,
    `--source=http://${from.endpoints[0]}`,
    `--snapshot-dir=${folder}`,
  ];
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(fake)}` };
  return run('kvctl', ['standby', 'rejoin', '--force', ...flags], { env });
}

beforeAll(async () => {
  requireKvctl();
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-rejoin-'));
  source = await Cluster.start({ kind: 'hexkeep', size: 1 });
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const client = new Client({ endpoints: cluster.endpoints });
  await client.kv.put('large', 'x'.repeat(200 * KIB)).finally(() => client.close());
});

afterAll(async () => {
  await Promise.all([source.close(), cluster.close()]);
  rmSync(folder, { recursive: true });
});

test('a snapshot that cannot fit is refused while the cluster still serves', async () => {
  const { code, stdout, stderr } = await rejoin(100);
  expect([code, stdout, readdirSync(folder)]).toEqual([1, '', []]);
  expect(stderr).toMatch(/^Error: the snapshot needs 20[01](\.\d)? KiB, but /);
  expect(stderr).toContain(`${folder} has 100 KiB free. Free some space, or name another folder with --snapshot-dir`);
  expect(await run('kvctl', [`--endpoints=${cluster.endpoints[0]}`, 'put', 'a', 'b'])).toMatchObject({ code: 0 });
});

test.each([
  ['reports no size', undefined, EXT4, /^Warning: the free space in .* is unknown/],
  ['may compress', 100, ZFS, /^Warning: the snapshot needs /],
])('a file system that %s gets only a warning', async (_, freeKib, type, warning) => {
  // The wrong source ends the command at its next check.
  const { stderr } = await rejoin(freeKib, { type, from: cluster });
  expect(stderr).toMatch(warning);
  expect(stderr).toContain('--source leads to this cluster');
});

test('a snapshot that barely fits is saved, and a standby that follows needs no space', async () => {
  const first = await rejoin(205);
  expect(first).toMatchObject({ code: 0, stdout: expect.stringContaining('Saved a complete snapshot') });
  expect(first.stderr).not.toContain('snapshot');
  expect(await rejoin(0)).toEqual({ code: 0, stdout: expect.stringContaining('already follows'), stderr: '' });
});
