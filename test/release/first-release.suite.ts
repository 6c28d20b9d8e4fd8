// A cluster of release 0.1.0, which is too old for a rolling upgrade. It is upgraded after a stop of all members.

import { beforeAll, describe, expect, it } from 'vitest';
import { Client, op } from '../../src/client/index.js';
import { OLDEST_CLUSTER_VERSION } from '../../src/features.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { hasRelease, kvdOf, RELEASE_0_1 } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';
import { expectRefused, restartWith, underLoad } from './old-cluster.js';
import { returnBySnapshot } from './return-by-snapshot.js';

describe.skipIf(!hasRelease(RELEASE_0_1))(`a default cluster of release ${RELEASE_0_1}`, () => {
  let released: string;

  beforeAll(async () => {
    released = await kvdOf(RELEASE_0_1);
  }, 240_000);

  it('refuses a rolling upgrade, and is upgraded after a stop of all members, of which one returns later', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: released });
    const [first, second, third] = cluster.members as [Member, Member, Member];
    using client = new Client({ endpoints: cluster.endpoints });
    await client.users.add('anna', 'pw');
    const { id: lease } = await client.lease.grant(600);
    // A transaction that reads, so that the members store an idempotency record with a response.
    await client.kv
      .txn()
      .do(op.put('leased', 'v', { lease }), op.get('leased'))
      .commit();
    const before = await client.kv.get('leased');
    await underLoad(cluster, async (progress) => {
      await expectRefused(first);
      await restartWith(released, first);
      await progress('after the refused member has returned');

      await Promise.all(cluster.members.map((member) => member.kill()));
      // Without a quorum, a member waits, and can still return to its release.
      first.kvd = KVD;
      first.start();
      await until('the member to wait', () => first.logOfLastRun.includes('waiting for a quorum'), 30_000);
      expect(await first.stop()).toBe(0);
      await restartWith(released, first, second);
      await progress('after the waiting member has returned');

      await restartWith(KVD, first, second);
      expect((await cluster.status(first)).details).toMatchObject({ clusterVersion: OLDEST_CLUSTER_VERSION });
      await progress('without the third member');
      third.start();
      await until('the old member to be refused', () => third.logOfLastRun.includes('is too old'), 30_000);
      await restartWith(KVD, second);
      await progress('beside a member of the old release');
      await restartWith(KVD, third);
      await progress('with all members');
    });

    await returnBySnapshot(cluster, released);
    using restored = new Client({ endpoints: cluster.endpoints });
    expect(await restored.kv.get('leased')).toEqual(before);
    expect([await restored.users.list(), await restored.lease.list()]).toEqual([['anna'], [lease]]);
  }, 300_000);
});
