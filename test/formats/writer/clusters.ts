// Writes the fixtures of clusters with three members.

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import type { Member } from '../../support/harness/member.js';
import { until } from '../../support/harness/wait.js';
import { type Answers, answersOf, type Expected } from '../answers.js';
import { connect, Fixture, MEMBERS } from '../fixture.js';
import type { Release } from '../release.js';
import { freeze } from './archive.js';
import { enableLogin, writeChanges, writeFirstKeys, writeHistory, writeLastKeys } from './contents.js';
import { releaseOf } from './earlier-release.js';

const BACKUP = ['--backup-target=backup', '--backup-retention=0s'];
const PATIENT = ['--command-timeout=120s', '--dial-timeout=60s'];

const stop = (members: readonly Member[]): Promise<unknown> => Promise.all(members.map((member) => member.stop()));

/** Adds the answers of `release` after it has started on the frozen data. */
function freezeCluster(
  fixture: Fixture,
  name: string,
  release: Release,
  facts: Omit<Expected, 'format' | 'cluster'>,
): Promise<void> {
  return freeze(fixture, name, async (copy): Promise<Expected> => {
    const format = copy.formatOf(MEMBERS[0]);
    using client = connect(release, await copy.start(release, MEMBERS, facts.flags), facts.username);
    return { format, ...facts, cluster: await answersOf(release, client) };
  });
}

/** Leaves three partitions, a routing rule, limits, a login and a compaction. */
async function grow(fixture: Fixture, release: Release, members: readonly Member[]): Promise<void> {
  const kvctl = (...args: string[]) =>
    fixture.kvctl(release, `--endpoints=${members[0]?.endpoint}`, ...PATIENT, ...args);
  using client = connect(release, members);
  await writeFirstKeys(client);
  await kvctl('partition', 'split', '1');
  await kvctl('routing', 'add', 'cells/ +1');
  await kvctl('partition', 'split', '2');
  await kvctl('limit', 'set', 'plans', 'prefix=plans/', 'keys=1');
  await kvctl('limit', 'set', 'reader', 'user=reader', 'rate=1000');
  await client.kv.put('plans/only', 'first');
  await writeHistory(release, client);
  await enableLogin(client);
}

/** Saves a snapshot, and waits until the backup has the same revision. */
async function save(fixture: Fixture, release: Release, members: readonly Member[]): Promise<Answers> {
  using client = connect(release, members, 'root');
  await writeChanges(release, client, 'saved');
  const saved = await answersOf(release, client);
  const source = [`--endpoints=${members[0]?.endpoint}`, '--user=root:root', ...PATIENT];
  await fixture.kvctl(release, ...source, 'snapshot', 'save', 'snapshot.db');
  await until('the backup', async () => {
    // A restore leaves a record in the backup, so it gets a copy.
    await using copy = new Fixture();
    cpSync(join(fixture.folder, 'backup'), join(copy.folder, 'backup'), { recursive: true });
    const restored = copy.restore(
      release,
      'r',
      'backup',
      'restore',
      'backup',
      `--to-revision=${saved.contents.revision}`,
    );
    return await restored.then(
      () => true,
      () => false,
    );
  });
  return saved;
}

/** Kills one member before the last writes, and the others right after them, so that only their logs have these. */
async function crash(fixture: Fixture, release: Release, members: readonly Member[]): Promise<void> {
  await members[2]?.kill();
  using client = connect(release, members.slice(0, 2), 'root');
  await client.users.add('late', 'late');
  await writeLastKeys(release, client);
  const memberID = (await client.maintenance.status()).header?.memberId ?? 0n;
  const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID };
  await client.call(MaintenanceService.alarm, alarm, 'read');
  await fixture.kill();
}

/**
 * Writes a killed cluster, with a snapshot and a backup. The release `founder` creates it. If `last` is another
 * release, that one takes over, and leaves the upgrade unfinished.
 */
export async function writeCluster(name: string, founder: string, last = founder): Promise<void> {
  const [first, release] = [await releaseOf(founder), await releaseOf(last)];
  const flags = ['--auto-split=false'];
  await using fixture = new Fixture();
  const founders = await fixture.start(first, MEMBERS, [...flags, ...BACKUP]);
  await grow(fixture, first, founders);
  // The stop moves the writes so far from the logs into the state.
  await stop(founders);
  const members = await fixture.start(release, MEMBERS, [...flags, ...BACKUP]);
  const saved = await save(fixture, release, members);
  await crash(fixture, release, members);
  await freezeCluster(fixture, name, release, { flags, username: 'root', saved });
}

/** Writes a stopped cluster, and converts its directories with the `kvctl downgrade-data` of the same release. */
export async function writeDowngraded(name: string, commit: string, format: number): Promise<void> {
  const release = await releaseOf(commit);
  const flags = ['--partitions=3'];
  await using fixture = new Fixture();
  const members = await fixture.start(release, MEMBERS, flags);
  using client = connect(release, members);
  await writeFirstKeys(client);
  await writeHistory(release, client);
  await writeLastKeys(release, client);
  for (const member of members) {
    using own = connect(release, [member]);
    await own.kv.from('\0');
  }
  await stop(members);
  for (const member of MEMBERS)
    await fixture.kvctl(release, 'downgrade-data', `--data-dir=${member}`, `--data-format=${format}`);
  await freezeCluster(fixture, name, release, { flags });
}
