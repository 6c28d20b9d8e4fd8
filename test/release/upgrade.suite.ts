// Upgrades a cluster from the oldest supported release to the current one, member by member and under load, and
// downgrades it again. The old release is built from the repository's history.

import { execFileSync } from 'node:child_process';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { Client } from '../../src/client/index.js';
import { expectWritesDurable } from '../faults/checks.js';
import { Load } from '../faults/load.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { buildRelease, hasRelease, PREVIOUS_RELEASE, REMOVE_RELEASE_MS } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';
import { upgradeWithUsers } from './upgrade-with-users.js';

/** The commit of the oldest supported release, which writes data format 1. */
const OLDEST = '0f13a0c';
const WRITERS = 8;
const WRITE_PAUSE_MS = 25;
/** Number of acknowledged writes to wait for with each mix of releases. */
const PROGRESS = 100;

/**
 * Converts a stopped member's data for the oldest release, as an operator would. That release refuses unconverted data.
 */
function downgradeData({ options }: Member): void {
  const kvctl = join(ROOT, 'dist', 'cli', 'kvctl.js');
  execFileSync(process.execPath, [kvctl, 'downgrade-data', '--data-dir', options.dataDir], { stdio: 'pipe' });
}

/** Skipped in a shallow clone, which lacks that commit. */
describe.skipIf(!hasRelease(OLDEST))(`a cluster of release ${OLDEST}`, () => {
  let folder: string;
  let oldest: string;

  beforeAll(async () => {
    folder = temporaryFolder('oldest');
    oldest = await buildRelease(OLDEST, folder);
  }, 120_000);
  afterAll(() => removeFolder(folder), REMOVE_RELEASE_MS);

  it('is upgraded one member at a time under load, and can be downgraded during and after the upgrade', async () => {
    const cluster = await Cluster.create({ kind: 'hexkeep', flags: ['--partitions=8'] });
    for (const member of cluster.members) member.kvd = oldest;
    await cluster.startAll();
    const load = new Load(cluster, WRITERS, WRITE_PAUSE_MS);
    const progress = async (when: string): Promise<void> => {
      const start = load.acks.length;
      await until(`${PROGRESS} writes ${when}`, () => load.acks.length - start >= PROGRESS, 30_000);
    };
    try {
      await progress('before');
      const [first] = cluster.members as [Member];
      const restart = async (members: readonly Member[], kvd: string): Promise<void> => {
        await Promise.all(members.map((member) => member.stop()));
        for (const member of members) {
          if (kvd === oldest) downgradeData(member);
          member.kvd = kvd;
        }
        await cluster.startAll();
        await progress(`with ${members.map(({ name }) => name)} on ${kvd}`);
      };
      await restart([first], KVD);
      await restart([first], oldest);
      for (const member of cluster.members) await restart([member], KVD);
      // Each member answers once it has applied the new version. Before that, its data cannot be converted.
      for (const member of cluster.members) await cluster.caller(member).unary(UpgradeService.finish, {});
      // The cluster now rejects members of earlier releases, so all members are downgraded together.
      await restart(cluster.members, oldest);
      await load.stop();

      await expectWritesDurable(cluster, load);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
    } finally {
      await load.stop();
      await cluster.close();
    }
  }, 300_000);

  it('allows users once the upgrade is finished, and then rejects members of the old release', async () => {
    await using cluster = await Cluster.create({ kind: 'hexkeep', flags: ['--partitions=8'] });
    const [last] = cluster.members as [Member];
    for (const member of cluster.members) member.kvd = oldest;
    await cluster.startAll();
    for (const member of cluster.members.slice(1)) {
      await member.stop();
      member.kvd = KVD;
      await cluster.startAll();
    }
    using client = new Client({ endpoints: cluster.members.slice(1).map(({ endpoint }) => endpoint) });
    await expect(client.users.add('root', 'r00t')).rejects.toThrow(
      /requires cluster version 1, .*kvctl upgrade finish/,
    );
    await expect(client.call(UpgradeService.finish, {}, 'read')).rejects.toThrow(
      `member ${last.name} runs release 0.1.0, which supports cluster versions up to 0`,
    );
    await last.stop();
    const { dataDir } = last.options;
    const beforeUpgrade = `${dataDir}.old`;
    cpSync(dataDir, beforeUpgrade, { recursive: true });
    last.kvd = KVD;
    await cluster.startAll();
    await until('all members to know each other', () =>
      client.call(UpgradeService.finish, {}, 'read').then(
        () => true,
        () => false,
      ),
    );
    await client.users.add('root', 'r00t');
    await until('the last member to have the user', async () => {
      using own = new Client({ endpoints: [last.endpoint] });
      return (await own.users.list().catch(() => [])).length > 0;
    });
    await last.stop();
    expect(() => downgradeData(last)).toThrow('it has users or roles');
    rmSync(dataDir, { recursive: true });
    renameSync(beforeUpgrade, dataDir);
    last.kvd = oldest;
    const before = last.log.length;
    last.start();
    // On a busy machine, startup alone can use up the timeout for the rejection, so wait for it separately.
    await until('the old release to start', () => last.log.length > before, 30_000);
    await until('the old release to be rejected', () =>
      /is too old: it supports cluster versions up to 0/.test(last.log),
    );
    expect(await client.users.list()).toEqual(['root']);
  }, 120_000);
});

describe.skipIf(!hasRelease(PREVIOUS_RELEASE))(`a default cluster of release ${PREVIOUS_RELEASE}`, () => {
  let folder: string;
  let previous: string;

  beforeAll(async () => {
    folder = temporaryFolder('previous');
    previous = await buildRelease(PREVIOUS_RELEASE, folder);
  }, 120_000);
  afterAll(() => removeFolder(folder), REMOVE_RELEASE_MS);

  it('is upgraded with authentication enabled while permissions change', () => upgradeWithUsers(previous), 300_000);
});
