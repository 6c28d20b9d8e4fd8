// Upgrades a cluster from each release since 0.2.0 under load, rolls it back, and upgrades it again.

import { beforeAll, describe, expect, it } from 'vitest';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { Client, op } from '../../src/client/index.js';
import { NEWEST_CLUSTER_VERSION } from '../../src/features.js';
import { VERSION } from '../../src/version.js';
import { expectWritesDurable } from '../faults/checks.js';
import { Load } from '../faults/load.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import {
  hasRelease,
  kvdOf,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
} from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';
import { returnBySnapshot } from './return-by-snapshot.js';
import { rollWithLogin } from './roll-with-login.js';
import { upgradeWithUsers } from './upgrade-with-users.js';

/** Number of acknowledged writes to wait for with each mix of releases. */
const PROGRESS = 40;
const WRITE_PAUSE_MS = 25;
/** These keys lie in several partitions, and their values are stored only in segments. */
const KEYS = ['a/x', 'b/x', 'c/x', 'd/x'];
const VALUE_BYTES = 5_000;
const RELEASES = [
  { release: '0.2.0', commit: RELEASE_0_2, version: 7 },
  { release: '0.3.0', commit: RELEASE_0_3, version: 8 },
  { release: '0.4.0', commit: RELEASE_0_4, version: 9 },
  { release: '0.5.0', commit: RELEASE_0_5, version: 9 },
];

describe.skipIf(!hasRelease(RELEASE_0_2)).each(RELEASES)('a cluster of $release', ({ release, commit, version }) => {
  let released: string;

  beforeAll(async () => {
    released = await kvdOf(commit);
  }, 120_000);

  const hasNewVersion = version < NEWEST_CLUSTER_VERSION;
  const when = hasNewVersion ? 'until the upgrade is finished, and from a snapshot afterwards' : 'at any time';

  it(`can be rolled back ${when}`, async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: released, flags: ['--partitions=3'] });
    using client = new Client({ endpoints: cluster.endpoints });
    const { id: lease } = await client.lease.grant(600);
    const load = new Load(cluster, 4, WRITE_PAUSE_MS);
    const [first] = cluster.members as [Member];
    const finish = () => cluster.caller(first).unary(UpgradeService.finish, {});
    let clusterVersion = version;
    let restarts = 0;
    const restart = async (member: Member, kvd: string): Promise<void> => {
      await member.stop();
      const value = Buffer.alloc(VALUE_BYTES, String(++restarts));
      await client.kv
        .txn()
        .do(...KEYS.map((key) => op.put(key, value, { lease })))
        .commit();
      member.kvd = kvd;
      await cluster.startAll();
      const wanted = load.acks.length + PROGRESS;
      await until(`writes with ${member.name} on ${kvd}`, () => load.acks.length >= wanted, 30_000);
      const status = () => cluster.caller(member).unary(UpgradeService.status, {});
      await until('all members to connect', async () => (await status()).members.every(({ connected }) => connected));
      expect(await status()).toMatchObject({
        clusterVersion,
        members: cluster.members.map((one) => ({ release: one.kvd === KVD ? VERSION : release })),
      });
      using own = new Client({ endpoints: [member.endpoint] });
      for (const key of KEYS) expect(await own.kv.get(key)).toMatchObject({ value, version: restarts, lease });
    };
    try {
      await restart(first, KVD);
      const refusal = `runs release ${release}, which supports cluster versions up to ${version}`;
      if (hasNewVersion) await expect(finish()).rejects.toThrow(refusal);
      for (const member of cluster.members.slice(1)) await restart(member, KVD);
      for (const kvd of [released, KVD]) for (const member of cluster.members) await restart(member, kvd);
      await finish();
      clusterVersion = NEWEST_CLUSTER_VERSION;
      await restart(first, KVD);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
    } finally {
      await load.stop();
    }
    await expectWritesDurable(cluster, load);

    const contents = ({ kv }: Client) => Promise.all(KEYS.map((key) => kv.get(key)));
    const before = await contents(client);
    if (hasNewVersion) await returnBySnapshot(cluster, released);
    else {
      await Promise.all(cluster.members.map((member) => member.stop()));
      for (const member of cluster.members) member.kvd = released;
      await cluster.startAll();
    }
    using restored = new Client({ endpoints: cluster.endpoints });
    expect(await contents(restored)).toEqual(before);
  }, 300_000);

  // A member of 0.2.0 can neither prove itself nor be invited, so it must be dialed by a member with a smaller ID.
  const order = commit === RELEASE_0_2 ? 'by ID' : 'by name';

  it(
    'is upgraded with authentication enabled while permissions change',
    () => upgradeWithUsers(released, order),
    300_000,
  );
});

describe.skipIf(!hasRelease(RELEASE_0_6))('a cluster of 0.6.0 with a login is upgraded and rolled back', () => {
  let released: string;

  beforeAll(async () => {
    released = await kvdOf(RELEASE_0_6);
  }, 120_000);

  it('with TLS', () => rollWithLogin(released, 'https'), 300_000);

  it(
    'with plain peers, and only its upgraded members refuse a stranger',
    () => rollWithLogin(released, 'http'),
    300_000,
  );
});
