// A pair of the last release is upgraded one side at a time, and goes through its procedures while the releases differ.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { Client, RegionalClient, textOf } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { cachedBuild, hasRelease, kvdOf, RELEASE_0_5, RELEASE_0_6 } from '../support/harness/release.js';

const POLL = { timeout: 30_000, interval: 200 };
const SIDES = ['standby', 'source'];

/** Runs the kvctl of the checkout `build`. Rejects unless it succeeds. */
async function kvctl(build: string, { endpoints, folder }: Cluster, ...args: string[]): Promise<string> {
  const command = [join(build, 'dist', 'cli', 'kvctl.js'), `--endpoints=${endpoints.join()}`, ...args];
  return (await promisify(execFile)(process.execPath, command, { env: cleanEnvironment(), cwd: folder })).stdout;
}

const stop = ({ members }: Cluster): Promise<unknown> => Promise.all(members.map((member) => member.stop()));

async function upgrade(cluster: Cluster, kvd = KVD): Promise<void> {
  await stop(cluster);
  for (const member of cluster.members) member.kvd = kvd;
  await cluster.startAll();
}

it.skipIf(!hasRelease(RELEASE_0_6)).each(SIDES)('upgrades the %s first', async (side) => {
  const release = await cachedBuild(RELEASE_0_6);
  const options = { kind: 'hexkeep', size: 1, kvd: await kvdOf(RELEASE_0_6) } as const;
  await using source = await Cluster.start(options);
  await using standby = await Cluster.start({ ...options, flags: [`--standby-of=http://${source.endpoints[0]}`] });
  onTestFailed(() => void process.stderr.write(source.logs() + standby.logs()));
  const eu = { endpoints: source.endpoints, standby: standby.endpoints, prefixes: ['eu/'], retryWrites: true };
  const client = new RegionalClient({ local: 'eu', regions: { eu }, onStandbyProblem: () => {} });
  onTestFinished(() => client.close());
  const [upgraded, outdated] = side === 'source' ? [source, standby] : [standby, source];
  /** Each cluster gets its commands from the kvctl of the other release. */
  const run = (at: Cluster, ...args: string[]): Promise<string> => kvctl(at === upgraded ? release : ROOT, at, ...args);
  const written: string[] = [];
  const write = async (): Promise<number> => {
    const key = `eu/${written.length}`;
    written.push(key);
    return (await client.kv.put(key, '')).revision;
  };
  const expectCopying = async (at: Cluster): Promise<void> => {
    const revision = await write();
    const status = async (): Promise<unknown> => JSON.parse(await run(at, 'standby', 'status', '-w', 'json'));
    await expect.poll(status, POLL).toMatchObject({ state: 'following', revision });
  };
  const bothWays = [
    [source, standby],
    [standby, source],
  ] as const;
  const switchOverAndBack = async (): Promise<void> => {
    for (const [from, to] of bothWays) {
      await run(to, 'standby', 'switchover', '--require-swap');
      await expectCopying(from);
    }
  };

  await expectCopying(standby);
  await upgrade(upgraded);
  await expectCopying(standby);
  await switchOverAndBack();

  await stop(standby);
  await write();
  await client.local.kv.compact(await write());
  await standby.startAll();
  await expect.poll(() => run(standby, 'standby', 'status').catch(String), POLL).toContain('has compacted');
  expect(await run(standby, 'standby', 'rejoin')).toContain('Following the source');
  await expectCopying(standby);

  for (const [from, to] of bothWays) {
    await run(to, 'standby', 'promote', '--force', '--mark-compacted');
    expect(await run(from, 'standby', 'rejoin', 'lost.jsonl')).toContain('Following the source');
    await expectCopying(from);
  }

  await upgrade(outdated);
  await expectCopying(standby);
  await switchOverAndBack();
  expect((await client.kv.prefix('eu/')).kvs.map(({ key }) => textOf(key))).toEqual(written.sort());
});

it.skipIf(!hasRelease(RELEASE_0_5))('forms a pair with a cluster whose upgrade to 0.6.0 is unfinished', async () => {
  await using outdated = await Cluster.start({ kind: 'hexkeep', size: 1, kvd: await kvdOf(RELEASE_0_5) });
  await upgrade(outdated, await kvdOf(RELEASE_0_6));
  const flags = [`--standby-of=http://${outdated.endpoints[0]}`];
  await using current = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  onTestFailed(() => void process.stderr.write(outdated.logs() + current.logs()));
  let writes = 0;
  const expectRoles = async (source: Cluster, standby: Cluster): Promise<void> => {
    await kvctl(ROOT, source, 'put', `ride/${writes++}`, 'open');
    const copied = (): Promise<string> =>
      kvctl(ROOT, standby, 'get', '--prefix', '--consistency=s', '--print-value-only', 'ride/').catch(String);
    await expect.poll(copied, POLL).toBe('open\n'.repeat(writes));
    await expect(kvctl(ROOT, standby, 'put', 'ride/stale', '')).rejects.toThrow(/read-only|switched over/);
  };
  const bothWays = [
    [outdated, current],
    [current, outdated],
  ] as const;

  await expectRoles(outdated, current);
  for (const [from, to] of bothWays) {
    await kvctl(ROOT, to, 'standby', 'switchover', '--require-swap');
    await expectRoles(to, from);
  }
  for (const [from, to] of bothWays) {
    expect(await kvctl(ROOT, to, 'standby', 'promote', '--force')).toContain('The source has stopped serving');
    await kvctl(ROOT, from, 'standby', 'rejoin');
    await expectRoles(to, from);
  }
  using operator = new Client({ endpoints: outdated.endpoints });
  const { clusterVersion } = await operator.call(UpgradeService.status, {}, 'read');
  expect(clusterVersion).toBe(9);
});
