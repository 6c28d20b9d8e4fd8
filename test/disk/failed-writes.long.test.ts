// The real LevelDB under single failed system calls of its writers.
// Needs: cc

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { diskShim, ShimDisk } from '../../jepsen-lite/real/disk/shim.js';
import { output } from '../../jepsen-lite/real/network/command.js';
import { removeFolder, temporaryFolder } from '../../src/disk/os/temporary-folder.js';
import { ROOT } from '../support/harness/paths.js';

const shim = await diskShim();

it.runIf(shim.ok).each(['open', 'write', 'sync'])(
  'a store opens again with all acknowledged writes, whichever %s fails',
  { timeout: 600_000 },
  async (call) => {
    const folder = await temporaryFolder('failed-writes-');
    onTestFinished(() => removeFolder(folder));
    mkdirSync(join(folder, 'data'));
    const disk = new ShimDisk(shim.ok ? shim.library : '', join(folder, 'data'), join(folder, 'state'));
    const env = Object.entries(disk.environment).map(([name, value]) => `${name}=${value}`);
    const printed = await output('env', [...env, process.execPath, join(ROOT, 'test/disk/failed-writes.mjs'), call]);
    const problems = printed.trim().split('\n');
    expect(Number(problems.pop())).toBeGreaterThan(15);
    expect(problems).toEqual([]);
  },
);
