// A pair of the last release is upgraded one side at a time, and goes through its procedures while the releases differ.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { RegionalClient, textOf } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { cachedBuild, hasRelease, kvdOf, RELEASE_0_6 } from '../support/harness/release.js';

const POLL = { timeout: 30_000, interval: 200 };
const SIDES = ['standby', 'source'];

/** Runs the kvctl of the checkout `build`. Rejects unless it succeeds. */
async function kvctl(build: string, { endpoints, folder }: Cluster, ...args: string[]): Promise<string> {
  const command = [join(build, 'dist', 'cli', 'kvctl.js'), `--endpoints=${endpoints.join()}`, ...args];
  return (await promisify(execFile)(process.execPath, command, { env: cleanEnvironment(), cwd: folder })).stdout;
}

const stop = ({ members }: Cluster): Promise<unknown> => Promise.all(members.map((member) => member.stop()));

async function upgrade(cluster: Cluster): Promise<void> {
  await stop(cluster);
  for (const member of cluster.members) member.kvd = KVD;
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
