// The procedures of "Migrating from etcd". etcd has one member, with its default quota, on the disk of the machine.

import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { spoolIn } from '../../../src/data-directory/spool-folder.js';
import { outputOf, run } from '../../kvctl/run.js';
import { COPY_MS, retryWhileCopying } from '../../procedures/retry.js';
import type { GuideProcedure } from '../../procedures/shapes/on-shape.js';
import { REPLICAS } from '../../procedures/shapes/shape.js';
import type { Site } from '../../procedures/shapes/site.js';
import type { Member } from '../../support/harness/member.js';
import { startKvctl } from '../backup-programs.js';
import { identityOf, restore } from './restores.js';
import { catchUp, startStandby, takeOver } from './standbys.js';

const FACTOR = `--replication-factor=${REPLICAS}`;

const etcdctl = async ({ endpoint }: Member, ...args: string[]): Promise<string> =>
  outputOf(await run('etcdctl', [`--endpoints=${endpoint}`, ...args], { isLasting: true }));

const withSnapshots: GuideProcedure = {
  name: 'migrating: go back to etcd, and return with a snapshot',
  async run(site) {
    const [saved, exported, returning] = [site.path('hexkeep.db'), site.path('for-etcd.db'), site.path('etcd.db')];
    const etcd = site.successor([], 'etcd');
    etcd.workload.require(site.workload.acknowledged);
    await etcdctl(await site.fullest(), 'snapshot', 'save', saved);
    await site.cluster.kill(site.cluster.members);
    await site.kvctl('snapshot export', saved, exported);
    const [member] = (await etcd.cluster.prepare(1)) as [Member];
    await etcdctl(member, 'snapshot', 'restore', exported, ...identityOf(member));
    await etcd.step('start etcd', () => etcd.cluster.start([member]));
    await etcd.data.verify(etcd.callers);

    const writes = new Map(etcd.workload.acknowledged);
    await etcdctl(member, 'snapshot', 'save', returning);
    return restore(etcd, { command: ['snapshot restore', returning, FACTOR], writes, isForeign: true });
  },
};

const mirrorToEtcd: GuideProcedure = {
  name: 'migrating: mirror the data to etcd',
  async run(site) {
    const etcd = site.successor([], 'etcd');
    await etcd.step('start etcd', () => etcd.cluster.bootstrap(1));
    const [from, to] = [await site.fullest(), etcd.cluster.members[0] as Member];
    // The first page has all data.
    const flags = ['--prefix=data-', `--endpoints=${from.endpoint}`, `--command-timeout=${COPY_MS}ms`];
    const mirror = startKvctl(['make-mirror', ...flags, to.endpoint]);
    onTestFinished(() => void mirror.child.kill('SIGKILL'));
    const keysAt = (at: Site): Promise<string> => at.kvctl('get data- --prefix --keys-only');
    const keys = await keysAt(site);
    const copied = retryWhileCopying('waiting for the mirror', async () => {
      expect(await keysAt(etcd)).toBe(keys);
    });
    expect(await Promise.race([copied, mirror.ended]), 'the outcome of make-mirror').toBeUndefined();
    mirror.child.kill('SIGKILL');
    await etcd.data.verify(etcd.callers);
  },
};

/** Gives each member's temporary files a folder outside its volume. */
function linkSpools(site: Site): void {
  for (const { name, options } of site.cluster.members) {
    const [spool, elsewhere] = [spoolIn(options.dataDir), site.path(`spool-of-${name}`)];
    mkdirSync(elsewhere);
    rmSync(spool, { recursive: true, force: true });
    symlinkSync(elsewhere, spool);
  }
}

const standbyOfEtcd: GuideProcedure = {
  name: 'migrating: take over from etcd with a standby',
  async run(site) {
    await site.cluster.kill(site.cluster.members);
    const etcd = site.successor([], 'etcd');
    await etcd.step('start etcd', () => etcd.cluster.bootstrap(1));
    await etcd.data.write(etcd.callers);
    const standby = await startStandby(etcd, [FACTOR]);
    if (site.shape.volumeBytes !== undefined) {
      await retryWhileCopying('waiting for the refusal', async () =>
        expect((await standby.run('standby status')).stderr).toContain('a link to a larger volume'),
      );
      linkSpools(standby);
    }
    await catchUp(standby, etcd);
    await takeOver(standby, etcd, 'standby promote --fence-source');
    return standby;
  },
};

const backupJobs: GuideProcedure = {
  name: "migrating: keep backup jobs that check etcd's format",
  async run(site) {
    const [member, file] = [await site.fullest(), site.path('nightly.db')];
    await site.restart(member, ['--snapshot-format=etcd']);
    if (site.shape.volumeBytes !== undefined) {
      await expect(etcdctl(member, 'snapshot', 'save', file)).rejects.toThrow('a link to a larger volume');
      expect(member.logOfLastRun).not.toContain('the disk is full');
      linkSpools(site);
    }
    await etcdctl(member, 'snapshot', 'save', file);
    const { totalSize } = JSON.parse(await etcdctl(member, 'snapshot', 'status', file, '-w', 'json'));
    expect(totalSize).toBeGreaterThan(site.shape.dataBytes);
  },
};

export const MIGRATIONS: readonly GuideProcedure[] = [withSnapshots, mirrorToEtcd, backupJobs, standbyOfEtcd];
