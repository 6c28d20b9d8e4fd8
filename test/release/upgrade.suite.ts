// Upgrades a cluster of the oldest release whose data is supported, after a stop of all members.
// The old release is built from the repository's history.

import { beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { hasRelease, kvdOf } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';
import { expectRefused, restartWith, underLoad } from './old-cluster.js';

/** The commit of the oldest supported release, which writes data format 1. */
const OLDEST = '0f13a0c';

/** Skipped in a shallow clone, which lacks that commit. */
describe.skipIf(!hasRelease(OLDEST))(`a cluster of release ${OLDEST}`, () => {
  let oldest: string;

  beforeAll(async () => {
    oldest = await kvdOf(OLDEST);
  }, 120_000);

  it('refuses a rolling upgrade, and is upgraded after a stop of all members', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: oldest, flags: ['--partitions=8'] });
    const [first] = cluster.members as [Member];
    await underLoad(cluster, async (progress) => {
      await expectRefused(first);
      await restartWith(oldest, first);
      await progress('after the refused member has returned');
      await restartWith(KVD, ...cluster.members);
      await progress('after the upgrade');
    });
  }, 300_000);

  it('allows users at once, and rejects a member that returns with the old release', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: oldest, flags: ['--partitions=8'] });
    const [last, ...others] = cluster.members as [Member, Member, Member];
    await last.stop();
    await restartWith(KVD, ...others);
    using client = new Client({ endpoints: others.map(({ endpoint }) => endpoint) });
    await client.users.add('root', 'r00t');
    last.start();
    // On a busy machine, startup alone can use up the timeout for the rejection, so wait for it separately.
    await until('the old release to start', () => last.logOfLastRun !== '', 30_000);
    await until('the old release to be rejected', () =>
      /is too old: it supports cluster versions up to 0/.test(last.log),
    );
    await restartWith(KVD, last);
    using own = new Client({ endpoints: [last.endpoint] });
    expect(await own.users.list()).toEqual(['root']);
  }, 120_000);
});
