// A cluster of the oldest release that is still supported becomes one of today's, one member at a time and under load,
// and goes back. That release is built from the repository's history.

import { execFileSync } from 'node:child_process';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { expectWritesDurable } from '../faults/checks.js';
import { Load } from '../faults/load.js';
import { removeFolder, temporaryFolder } from '../harness/cleanup.js';
import { Cluster } from '../harness/cluster.js';
import type { Member } from '../harness/member.js';
import { KVD, ROOT } from '../harness/paths.js';
import { buildRelease, hasRelease, PREVIOUS_RELEASE } from '../harness/release.js';
import { until } from '../harness/wait.js';
import { runScenario } from '../procedures/run.js';
import { rollingUpgrade } from '../procedures/upgrades.js';
import { problemsOf } from '../procedures/verdict.js';
import { upgradeWithUsers } from './upgrade-with-users.js';

/** Writes format 1. */
const OLDEST = '0f13a0c';
const WRITERS = 8;
/** Acknowledged writes in each mixture of releases. */
const PROGRESS = 100;

/** As an operator does before a stopped member goes back to that release, which refuses its data until then. */
function makeOld({ options }: Member): void {
  const kvctl = join(ROOT, 'dist', 'cli', 'kvctl.js');
  execFileSync(process.execPath, [kvctl, 'downgrade-data', '--data-dir', options.dataDir], { stdio: 'pipe' });
}

/** A shallow clone does not have that commit. */
describe.skipIf(!hasRelease(OLDEST))(`a cluster of release ${OLDEST}`, () => {
  let folder: string;
  let oldest: string;

  beforeAll(async () => {
    folder = temporaryFolder('oldest');
    oldest = await buildRelease(OLDEST, folder);
  }, 120_000);
  afterAll(() => removeFolder(folder));

  it('is upgraded one member at a time under load, and goes back during the upgrade and after it', async () => {
    const cluster = await Cluster.create({ kind: 'hexkeep', flags: ['--partitions=8'] });
    for (const member of cluster.members) member.kvd = oldest;
    await cluster.startAll();
    const load = new Load(cluster, WRITERS);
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
          if (kvd === oldest) makeOld(member);
          member.kvd = kvd;
        }
        await cluster.startAll();
        await progress(`with ${members.map(({ name }) => name)} on ${kvd}`);
      };
      await restart([first], KVD);
      await restart([first], oldest);
      for (const member of cluster.members) await restart([member], KVD);
      // The cluster has an incarnation now, and refuses earlier releases.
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

  it('has users once all members know of them, and then lets no other in', async () => {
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
      `member ${last.name} is not connected, or its release does not support users`,
    );
    await last.stop();
    const { dataDir } = last.options;
    const beforeUpgrade = `${dataDir}.old`;
    cpSync(dataDir, beforeUpgrade, { recursive: true });
    last.kvd = KVD;
    await cluster.startAll();
    await until('all members to know each other', () =>
      client.users.add('root', 'r00t').then(
        () => true,
        () => false,
      ),
    );
    await until('the last member to have the user', async () => {
      using own = new Client({ endpoints: [last.endpoint] });
      return (await own.users.list().catch(() => [])).length > 0;
    });
    await last.stop();
    expect(() => makeOld(last)).toThrow('it has users or roles');
    rmSync(dataDir, { recursive: true });
    renameSync(beforeUpgrade, dataDir);
    last.kvd = oldest;
    const before = last.log.length;
    last.start();
    // On a busy machine a process needs as long as the refusal may take: as with those that are to serve, that counts apart.
    await until('the old one to run', () => last.log.length > before, 30_000);
    await until('the old one to be refused', () =>
      /the cluster has users, limits or keys that have moved, which the release/.test(last.log),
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
  afterAll(() => removeFolder(folder));

  it('is upgraded one member at a time under load, and can then be split', async () => {
    const outcome = await runScenario(rollingUpgrade, 'hexkeep', previous);
    expect(problemsOf(outcome), outcome.logs).toEqual([]);
  }, 300_000);

  it('is upgraded with authentication enabled while permissions change', () => upgradeWithUsers(previous), 300_000);
});
