// Upgrades a cluster of the last release under load, and rolls it back. A cluster of the release before it is too old for
// that, and takes the two routes that a refused member names.

import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { Client, op } from '../../src/client/index.js';
import { OLDEST_CLUSTER_VERSION } from '../../src/features.js';
import { VERSION } from '../../src/version.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { hasRelease, kvdOf, RELEASE_0_5, RELEASE_0_6 } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';
import { expectRefused, restartWith, underLoad } from './old-cluster.js';
import { kvctlOf, restoreWith, returnBySnapshot } from './return-by-snapshot.js';
import { rollWithLogin, tlsFlags } from './roll-with-login.js';
import { upgradeWithUsers } from './upgrade-with-users.js';

/** These keys lie in several partitions, and their values are stored only in segments. */
const KEYS = ['a/x', 'b/x', 'c/x', 'd/x'];
const VALUE_BYTES = 5_000;

let released: string;

const statusOf = (cluster: Cluster, member: Member) => cluster.caller(member).unary(UpgradeService.status, {});

describe.skipIf(!hasRelease(RELEASE_0_6))('a cluster of 0.6.0', () => {
  beforeAll(async () => {
    released = await kvdOf(RELEASE_0_6);
  }, 120_000);

  it('is upgraded and rolled back under load, one member at a time or all at once', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: released, flags: ['--partitions=3'] });
    using client = new Client({ endpoints: cluster.endpoints });
    const { id: lease } = await client.lease.grant(600);
    let restarts = 0;
    await underLoad(cluster, async (progress) => {
      const restart = async (member: Member, kvd: string): Promise<void> => {
        await member.stop();
        const value = Buffer.alloc(VALUE_BYTES, String(++restarts));
        await client.kv
          .txn()
          .do(...KEYS.map((key) => op.put(key, value, { lease })))
          .commit();
        await restartWith(kvd, member);
        await progress(`with ${member.name} on ${kvd}`);
        const status = () => statusOf(cluster, member);
        await until('all members to connect', async () => (await status()).members.every(({ connected }) => connected));
        expect(await status()).toMatchObject({
          clusterVersion: OLDEST_CLUSTER_VERSION,
          members: cluster.members.map((one) => ({ release: one.kvd === KVD ? VERSION : '0.6.0' })),
        });
        using own = new Client({ endpoints: [member.endpoint] });
        for (const key of KEYS) expect(await own.kv.get(key)).toMatchObject({ value, version: restarts, lease });
      };
      for (const kvd of [KVD, released, KVD]) for (const member of cluster.members) await restart(member, kvd);
      await restartWith(released, ...cluster.members);
      await progress('after the rollback of all members');
    });
  }, 300_000);

  it('restores directories on which both releases found a cluster together', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: released });
    const [first, second] = cluster.members as [Member, Member];
    const file = join(cluster.folder, 'snapshot.db');
    await kvctlOf(released, first, 'put', 'key', 'value');
    await kvctlOf(released, first, 'snapshot', 'save', file);
    await Promise.all(cluster.members.map((member) => member.stop()));
    await restoreWith(released, cluster, file);
    await Promise.all([restartWith(KVD, first), restartWith(released, second)]);
    expect(await kvctlOf(KVD, first, 'get', 'key')).toContain('value');
  }, 300_000);

  it('is upgraded with authentication enabled while permissions change', () => upgradeWithUsers(released), 300_000);

  it('is upgraded and rolled back with a login and TLS', () => rollWithLogin(released, 'https'), 300_000);

  it(
    'is upgraded and rolled back with a login and plain peers, and only its upgraded members refuse a stranger',
    () => rollWithLogin(released, 'http'),
    300_000,
  );
});

describe.skipIf(!hasRelease(RELEASE_0_5))('a cluster of 0.5.0', () => {
  let older: string;

  beforeAll(async () => {
    [older, released] = [await kvdOf(RELEASE_0_5), await kvdOf(RELEASE_0_6)];
  }, 240_000);

  it('is upgraded without a stop through 0.6.0, once that upgrade is finished', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: older, flags: ['--partitions=2'] });
    const [first, second] = cluster.members as [Member, Member];
    await underLoad(cluster, async (progress) => {
      await expectRefused(first);
      for (const member of cluster.members) await restartWith(released, member);
      await expectRefused(first);
      // The upgrade to 0.6.0 can still be rolled back.
      await restartWith(older, first);
      await progress('after the refused member has returned');
      expect(await statusOf(cluster, second)).toMatchObject({ clusterVersion: OLDEST_CLUSTER_VERSION - 1 });
      await restartWith(released, first);
      await until('the end of the upgrade', () => kvctlOf(released, first, 'upgrade', 'finish').catch(() => undefined));
      for (const member of cluster.members) await restartWith(KVD, member);
      await progress('after the upgrade');
    });
  }, 300_000);

  it('is upgraded after a stop of all members, from which a snapshot leads back', async () => {
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: older, flags: ['--partitions=2'] });
    using client = new Client({ endpoints: cluster.endpoints });
    await client.kv.put('key', 'value');
    const before = await client.kv.get('key');
    await underLoad(cluster, async (progress) => {
      await restartWith(KVD, ...cluster.members);
      await progress('after the upgrade');
    });
    await returnBySnapshot(cluster, older);
    using restored = new Client({ endpoints: cluster.endpoints });
    expect(await restored.kv.get('key')).toEqual(before);
  }, 300_000);

  it('with TLS and a login refuses a rolling upgrade, and is upgraded after a stop of all members', async () => {
    using cleanup = new DisposableStack();
    const authority = cleanup.adopt(new TestAuthority(), (each) => each.remove());
    const flags = tlsFlags(authority);
    await using cluster = await Cluster.start({ kind: 'hexkeep', kvd: older, scheme: 'https', flags });
    using root = new Client({
      endpoints: cluster.endpoints.map((endpoint) => `https://${endpoint}`),
      credentials: { username: 'root', password: 'pw' },
      tls: { ca: authority.ca.cert },
    });
    await root.users.add('root', 'pw');
    await root.users.grantRole('root', 'root');
    await root.users.enable();
    await expectRefused(cluster.members[0] as Member);
    await root.kv.put('key', 'value');
    await restartWith(KVD, ...cluster.members);
    expect(await root.call(UpgradeService.status, {}, 'read')).toMatchObject({
      clusterVersion: OLDEST_CLUSTER_VERSION,
    });
    expect(String((await root.kv.get('key'))?.value)).toBe('value');
  }, 300_000);
});
