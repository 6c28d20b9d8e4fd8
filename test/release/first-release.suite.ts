// Upgrades a default cluster from release 0.1.0 under load, rolls it back, and upgrades it again.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, op } from '../../src/client/index.js';
import { NEWEST_CLUSTER_VERSION } from '../../src/features.js';
import { VERSION } from '../../src/version.js';
import { expectWritesDurable } from '../faults/checks.js';
import { Load } from '../faults/load.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { buildRelease, FIRST_RELEASE, hasRelease, REMOVE_RELEASE_MS } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';
import { kvctlOf, returnBySnapshot } from './return-by-snapshot.js';

/** Number of acknowledged writes to wait for with each mix of releases. */
const PROGRESS = 40;
const WRITE_PAUSE_MS = 25;

describe.skipIf(!hasRelease(FIRST_RELEASE))(`a default cluster of release ${FIRST_RELEASE}`, () => {
  let folder: string;
  let released: string;

  beforeAll(async () => {
    folder = temporaryFolder('released');
    released = await buildRelease(FIRST_RELEASE, folder);
  }, 120_000);
  afterAll(() => removeFolder(folder), REMOVE_RELEASE_MS);

  it('can be rolled back until the upgrade is finished, and from a snapshot afterwards', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: released });
    const [first, second, third] = cluster.members as [Member, Member, Member];
    const kvctl = (...args: string[]): Promise<string> => kvctlOf(KVD, first, ...args);
    using client = new Client({ endpoints: cluster.endpoints });
    await client.users.add('anna', 'pw');
    const { id: lease } = await client.lease.grant(600);
    const load = new Load(cluster, 4, WRITE_PAUSE_MS);
    let restarts = 0;
    const restart = async (kvd: string, ...members: Member[]): Promise<void> => {
      for (const member of members) {
        await member.stop();
        member.kvd = kvd;
        await cluster.startAll();
        const wanted = load.acks.length + PROGRESS;
        // A transaction that reads, so that the members store an idempotency record with a response.
        await client.kv
          .txn()
          .do(op.put('restarts', String(++restarts), { lease }), op.get('restarts'))
          .commit();
        await until(`writes with ${member.name} on ${kvd}`, () => load.acks.length >= wanted, 30_000);
      }
    };
    try {
      await restart(KVD, first);
      await expect(kvctl('upgrade', 'finish')).rejects.toThrow(
        'member n2 runs release 0.1.0, which supports cluster versions up to 5: upgrade it',
      );
      await restart(KVD, second, third);
      expect(await kvctl('upgrade', 'status')).toMatch(
        /^Cluster version: 5\nState: .* can be rolled back\n(Member n\d: release .*\n){3}The upgrade finishes in /,
      );
      await restart(released, third, second, first);
      await restart(KVD, first, second, third);
      await kvctl('upgrade', 'finish');
      expect((await cluster.status(first)).details).toEqual({
        release: VERSION,
        clusterVersion: NEWEST_CLUSTER_VERSION,
        newestClusterVersion: NEWEST_CLUSTER_VERSION,
      });
      await restart(KVD, third);
      await until(
        'the conversion',
        async () => (await kvctl('upgrade', 'status')).includes('no upgrade in progress'),
        60_000,
      );
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
    } finally {
      await load.stop();
    }
    await expectWritesDurable(cluster, load);

    const before = await client.kv.get('restarts');
    expect(before).toMatchObject({ version: restarts, lease });
    await returnBySnapshot(cluster, released);
    using restored = new Client({ endpoints: cluster.endpoints });
    expect(await restored.kv.get('restarts')).toEqual(before);
    expect([await restored.users.list(), await restored.lease.list()]).toEqual([['anna'], [lease]]);
  }, 300_000);
});
