// Checks that the clusters, snapshots and backups of earlier releases open whole. README.md describes the fixtures.

import { globSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Client } from '../../src/client/index.js';
import { OLDEST_CLUSTER_VERSION } from '../../src/features.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';
import { type Answers, answersOf, contentsOf, type Expected, historyOf } from './answers.js';
import { connect, EXPECTED_FILE, Fixture, MEMBERS } from './fixture.js';
import { LEASES, PREFIXES, repeatedWrite } from './known-writes.js';
import { THIS_RELEASE } from './release.js';

/** The fixtures with a snapshot and a backup, and their data formats. */
const KILLED: readonly [name: string, format: number][] = [
  ['cluster-0.1.0', 5],
  ['cluster-0.2.0', 7],
  ['cluster-0.3.0', 8],
  ['cluster-0.4.0', 9],
  ['cluster-0.5.0', 9],
  ['unfinished-0.6.0', 9],
  ['cluster-0.6.0', 10],
];

const DOWNGRADED: readonly [name: string, format: number][] = [
  ['downgraded-to-2', 2],
  ['downgraded-to-4', 4],
];

/** Checks the answers and the version of each member, and that their replicas are equal. */
async function expectAnswers(
  fixture: Fixture,
  members: readonly Member[],
  { cluster, username }: Expected,
): Promise<void> {
  const hashes = new Set<number>();
  for (const member of members) {
    using client = connect(THIS_RELEASE, [member], username);
    expect(await answersOf(THIS_RELEASE, client)).toEqual(cluster);
    expect((await client.maintenance.status()).details?.clusterVersion).toBe(OLDEST_CLUSTER_VERSION);
    expect(fixture.formatOf(member.name)).toBe(OLDEST_CLUSTER_VERSION);
    hashes.add((await client.maintenance.hashKv(cluster.contents.revision, { withHistory: true })).hash);
  }
  expect(hashes.size).toBe(1);
}

async function disarm({ maintenance }: Client): Promise<void> {
  for (const alarm of await maintenance.alarms()) await maintenance.disarm(alarm);
}

async function expectLoginAndLimits(members: readonly Member[], root: Client): Promise<void> {
  using anonymous = connect(THIS_RELEASE, members);
  await expect(anonymous.kv.get('a/kept')).rejects.toThrow('user name is empty');
  using reader = connect(THIS_RELEASE, members, 'reader');
  expect(await reader.kv.getText('a/kept')).toBe('first kept é');
  await expect(reader.kv.get('b/kept')).rejects.toThrow('permission denied');
  await expect(root.kv.put('plans/second', '')).rejects.toThrow('plans');
}

/** A revocation must delete exactly the keys that the lease has now. */
async function expectRevocation({ kv, lease }: Client): Promise<void> {
  const { kvs } = await kv.from('\0');
  const others = kvs.filter((kv) => kv.lease !== LEASES.kept);
  expect(kvs.length - others.length).toBe(PREFIXES.length);
  await lease.revoke(LEASES.kept);
  expect((await kv.from('\0')).kvs).toEqual(others);
}

async function expectWritable(client: Client, { contents }: Answers): Promise<void> {
  const { op } = THIS_RELEASE.library;
  const txn = client.kv.txn().do(...PREFIXES.map((prefix) => op.put(`${prefix}new`, 'new')));
  expect((await txn.commit()).header?.revision).toBeGreaterThan(contents.revision);
  await expectRevocation(client);
}

describe.each(KILLED)('%s', (name, format) => {
  it('all members start, and answer as their release did', async () => {
    await using fixture = Fixture.unpack(name);
    const expected = fixture.readJson<Expected>(EXPECTED_FILE);
    expect(MEMBERS.map((member) => fixture.formatOf(member))).toEqual([format, format, format]);
    const members = await fixture.start(THIS_RELEASE, MEMBERS, expected.flags);
    await expectAnswers(fixture, members, expected);
    using client = connect(THIS_RELEASE, members, expected.username);
    await expect(client.kv.put('refused', '')).rejects.toThrow('database space exceeded');
    await disarm(client);
    expect(await repeatedWrite(THIS_RELEASE, client)).toBe(expected.cluster.contents.revision);
    await expectLoginAndLimits(members, client);
    await expectWritable(client, expected.cluster);
  });

  it.each(['snapshot', 'backup'])('the %s restores the keys, their history, the leases and the login', async (kind) => {
    await using fixture = Fixture.unpack(name);
    const { saved, username } = fixture.readJson<Required<Expected>>(EXPECTED_FILE);
    const { revision } = saved.contents;
    const source = kind === 'snapshot' ? ['snapshot.db'] : ['backup', `--to-revision=${revision}`];
    await fixture.restore(THIS_RELEASE, 'restored', kind, 'restore', ...source, '--bump-revision=0');
    const members = await fixture.start(THIS_RELEASE, ['restored']);
    using client = connect(THIS_RELEASE, members, username);
    expect(await contentsOf(THIS_RELEASE, client)).toEqual(saved.contents);
    expect(await historyOf(THIS_RELEASE, client, revision)).toEqual(saved.history);
    await expectLoginAndLimits(members, client);
    await expectWritable(client, saved);
  });
});

// The data of 0.1.0 has another layout, which a start converts. That of 0.5.0 gets only a new format number.
describe.each(['cluster-0.1.0', 'cluster-0.5.0'])('%s', (name) => {
  it('the lagging member returns after the others have raised the cluster version', async () => {
    await using fixture = Fixture.unpack(name);
    const expected = fixture.readJson<Expected>(EXPECTED_FILE);
    const first = await fixture.start(THIS_RELEASE, ['n1', 'n2'], expected.flags);
    const late = await fixture.start(THIS_RELEASE, ['n3'], expected.flags);
    await expectAnswers(fixture, [...first, ...late], expected);
  });

  it('a forced new cluster has the writes that were only in the log', async () => {
    await using fixture = Fixture.unpack(name);
    const { cluster, flags, username } = fixture.readJson<Expected>(EXPECTED_FILE);
    const members = await fixture.start(THIS_RELEASE, ['n1'], [...flags, '--force-new-cluster']);
    using client = connect(THIS_RELEASE, members, username);
    expect(await contentsOf(THIS_RELEASE, client)).toEqual(cluster.contents);
  });

  it('the members continue the backup without a new full snapshot', async () => {
    await using fixture = Fixture.unpack(name);
    const { flags, username } = fixture.readJson<Expected>(EXPECTED_FILE);
    const snapshots = (): string[] => globSync('backup/*/full/*', { cwd: fixture.folder });
    const earlierSnapshots = snapshots();
    expect(earlierSnapshots).not.toEqual([]);
    // The fixture's age must not make a full snapshot due.
    const backup = ['--backup-target=backup', '--backup-retention=0s', '--backup-full-interval=876000h'];
    using client = connect(THIS_RELEASE, await fixture.start(THIS_RELEASE, MEMBERS, [...flags, ...backup]), username);
    await disarm(client);
    // A writer's second round ends the leases that the earlier backup still has, and the writer may change once after the start.
    for (const round of ['first', 'second', 'third']) {
      const { revision } = await client.kv.put('new', round);
      const hasRevision = async (): Promise<boolean> =>
        (await fixture.kvctl(THIS_RELEASE, 'backup', 'list', 'backup')).includes(`(revision ${revision})`);
      await until(`the backup's ${round} round`, hasRevision);
    }
    const contents = await contentsOf(THIS_RELEASE, client);
    await fixture.kill();
    expect(snapshots()).toEqual(earlierSnapshots);
    await fixture.restore(THIS_RELEASE, 'restored', 'backup', 'restore', 'backup');
    using restored = connect(THIS_RELEASE, await fixture.start(THIS_RELEASE, ['restored']), username);
    expect(await contentsOf(THIS_RELEASE, restored)).toEqual(contents);
  });
});

it.each(DOWNGRADED)('%s: all members start, and answer as their release did', async (name, format) => {
  await using fixture = Fixture.unpack(name);
  const expected = fixture.readJson<Expected>(EXPECTED_FILE);
  expect(MEMBERS.map((member) => fixture.formatOf(member))).toEqual([format, format, format]);
  const members = await fixture.start(THIS_RELEASE, MEMBERS, expected.flags);
  await expectAnswers(fixture, members, expected);
  using client = connect(THIS_RELEASE, members);
  await expectWritable(client, expected.cluster);
});
