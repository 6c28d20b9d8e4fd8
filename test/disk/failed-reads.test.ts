// The real LevelDB under single failed system calls.
// Needs: cc

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../src/disk/os/temporary-folder.js';
import { ROOT } from '../support/harness/paths.js';

/** One line for each operation of a scenario in failed-reads.mjs. */
async function outcomesOf(scenario: string): Promise<string[]> {
  const folder = await temporaryFolder('failed-reads-');
  onTestFinished(() => removeFolder(folder));
  const library = join(folder, 'failing-call.so');
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, join(ROOT, 'test/disk/failing-call.c')]);
  const env = { ...process.env, LD_PRELOAD: library, FAULT: '', FAILED: join(folder, 'failed') };
  const script = join(ROOT, 'test/disk/failed-reads.mjs');
  return execFileSync(process.execPath, [script, folder, scenario], { env, encoding: 'utf8' }).trim().split('\n');
}

it('a read is right or refused, whichever of its system calls fails', async () => {
  expect(await outcomesOf('reads')).toEqual(Array(10).fill(expect.stringMatching(/: refused, right$/)));
});

it('no failed call during recovery loses a write, or counts as damage', async () => {
  expect(await outcomesOf('recovery')).toEqual(['recovery: refused, right']);
});

it('recovery loses no write on a file system without hard links', async () => {
  expect(await outcomesOf('recoveryWithoutLinks')).toEqual(['recovery: refused, right']);
});
