// A rolling upgrade of a cluster that has authentication enabled, while a user writes, runs transactions and holds a session.

import { expect } from 'vitest';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { Client, op } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { KVD } from '../support/harness/paths.js';
import { sleep, until } from '../support/harness/wait.js';

/** Number of rounds of the write load to wait for with each mix of old and new members. */
const PROGRESS = 5;
const PAUSE_MS = 25;
/** The keys differ before the first slash, which is the part that is hashed, so they spread over the partitions. */
const KEYS = ['team-a/k', 'team-b/k', 'team-c/k', 'team-d/k'];

async function addUsers(endpoints: readonly string[]): Promise<void> {
  using client = new Client({ endpoints });
  const { users, roles } = client;
  await users.add('root', 'pw');
  await users.grantRole('root', 'root');
  await roles.add('team');
  await roles.grant('team', 'readwrite', { prefix: 'team-' });
  for (const name of ['anna', 'bob']) {
    await users.add(name, 'pw');
    await users.grantRole(name, 'team');
  }
  await users.enable();
}

/** Writes each key twice: by a put and by a transaction over all of them. */
async function writeRound({ kv, lease }: Client): Promise<void> {
  const { id } = await lease.grant(60);
  for (const key of KEYS) {
    await kv.put(key, 'put');
    await kv.put(`${key}/leased`, '', { lease: id });
  }
  await kv
    .txn()
    .do(...KEYS.map((key) => op.put(key, 'txn')))
    .commit();
  await lease.revoke(id);
}

/** `previous`: the path of the earlier release's kvd.js. */
export async function upgradeWithUsers(previous: string): Promise<void> {
  await using cluster = await Cluster.create({ kind: 'hexkeep', flags: ['--partitions=4'] });
  for (const member of cluster.members) member.kvd = previous;
  await cluster.startAll();
  const endpoints = cluster.members.map(({ endpoint }) => endpoint);
  await addUsers(endpoints);
  const logIn = (username: string): Client => new Client({ endpoints, credentials: { username, password: 'pw' } });
  using root = logIn('root');
  using anna = logIn('anna');
  using bob = logIn('bob');
  const session = await anna.lease.session(30);
  await anna.kv.put('team-a/session', '', { lease: session.lease });

  const load = { rounds: 0, failures: [] as string[], isStopped: false };
  const running = (async () => {
    while (!load.isStopped) {
      await writeRound(anna).then(
        () => load.rounds++,
        (error: Error) => load.failures.push(error.message),
      );
      await sleep(PAUSE_MS);
    }
  })();
  const progress = async (when: string): Promise<void> => {
    const wanted = load.rounds + PROGRESS;
    await until(`${PROGRESS} rounds ${when}`, () => load.rounds >= wanted, 30_000);
  };
  try {
    for (const member of cluster.members) {
      await member.stop();
      member.kvd = KVD;
      await cluster.startAll();
      await progress(`after the upgrade of ${member.name}`);
      await root.users.revokeRole('bob', 'team');
      await expect(bob.kv.put('team-b/bob', '')).rejects.toThrow('permission denied');
      await root.users.grantRole('bob', 'team');
      await bob.kv.put('team-b/bob', '');
    }
    await root.call(UpgradeService.finish, {}, 'read');
    await root.users.revokeRole('bob', 'team');
    await progress('after the end of the upgrade');
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${load.failures.join('\n')}\n${cluster.logs()}`, { cause: error });
  } finally {
    load.isStopped = true;
    await running;
  }

  // A lease revocation that is retried after a restart may find the lease already gone, so that error is allowed.
  expect(load.failures.filter((message) => !/lease not found|timed out|connection/i.test(message))).toEqual([]);
  for (const key of KEYS) {
    const { version = 0 } = (await anna.kv.get(key)) ?? {};
    expect(version).toBeGreaterThanOrEqual(2 * load.rounds);
    expect(version).toBeLessThanOrEqual(2 * (load.rounds + load.failures.length));
  }
  expect(session.alive).toBe(true);
  await expect(bob.lease.revoke(session.lease)).rejects.toThrow('permission denied');
  await session.close();
  expect(await anna.kv.get('team-a/session')).toBeUndefined();
}
