// The procedures of "Backup and recovery" that concern the directory of one member.

import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { GuideProcedure } from '../../procedures/shapes/on-shape.js';
import { logInAsRoot, withLogin } from '../../procedures/shapes/security.js';
import { emptyMinority, rollBack } from '../../procedures/volumes.js';

const lostPassword: GuideProcedure = {
  name: 'recovery: reset the root password',
  run: (site) =>
    withLogin(site, () =>
      site.step('reset the password', async () => {
        const member = await site.fullest();
        const file = site.path('password.txt');
        writeFileSync(file, 'remembered\n', { mode: 0o600 });
        await member.stop();
        await site.kvctl('reset-root-password', `--data-dir=${member.options.dataDir}`, `--root-password-file=${file}`);
        await site.cluster.start([member]);
        await logInAsRoot(site, 'remembered');
      }),
    ),
};

const damagedState: GuideProcedure = {
  name: 'recovery: repair a damaged state from peers',
  async run(site) {
    const member = await site.fullest();
    await member.stop();
    const segments = join(member.options.dataDir, 'member', 'state', 'segments');
    // A repair keeps what is left of the old state, and the large shape has no space for two.
    for (const name of readdirSync(segments)) rmSync(join(segments, name));
    await site.step(`start ${member.name} without its segments`, () => site.cluster.start([member]));
    expect(member.logOfLastRun).toContain('repaired the state from peers');
  },
};

const emptyVolume: GuideProcedure = {
  name: 'recovery: replace a member that starts on an empty volume',
  run: async (site) => emptyMinority(site, [await site.fullest()], 'keep running'),
};

const olderVolume: GuideProcedure = {
  name: 'recovery: replace a member that starts on an older copy of its volume',
  async run(site) {
    const member = await site.fullest();
    await rollBack(site, member, site.cluster.snapshotVolume(member));
  },
};

export const MEMBER_RECOVERIES: readonly GuideProcedure[] = [lostPassword, damagedState, emptyVolume, olderVolume];
