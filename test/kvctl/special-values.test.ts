// Flag values with a meaning of their own, against a real member. test/docs/special-values.test.ts lists all of them.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Client } from '../../src/client/index.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { until } from '../support/harness/wait.js';
import { cellKeys } from '../support/service-keys.js';
import { KVCTL, type Outcome, ResidentKvctl, requireKvctl, run } from './run.js';

/** More than any default of --limit. */
const IDS = Array.from({ length: 101 }, (_, i) => `id${i}`);

let cluster: Cluster;
let resident: ResidentKvctl;
let client: Client;

const wordsOf = (line: string): string[] => [`--endpoints=${cluster.endpoints[0]}`, ...line.split(' ')];
const json = async (line: string) => JSON.parse((await kvctl(`${line} -w json`)).stdout);

async function kvctl(line: string, ...more: string[]): Promise<Outcome> {
  const outcome = await resident.run([...wordsOf(line), ...more]);
  expect(outcome.code, outcome.stderr).toBe(0);
  return outcome;
}

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  const flags = ['--partitions=2', '--replication-factor=1', '--routing-rules=cells/ +1'];
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  client = new Client({ endpoints: cluster.endpoints });
  await Promise.all(IDS.flatMap((id) => [client.kv.put(`keys/${id}`, ''), client.kv.put('key', id)]));
  await client.kv.put('key', 'latest');
}, 40_000);

afterAll(async () => {
  client.close();
  resident.close();
  await cluster.close();
});

test('--rev=0 is the latest revision', async () => {
  expect((await kvctl('get key --rev=0')).stdout).toBe('key\nlatest\n');
  const hashAt = async (revision: number) => (await json(`endpoint hashkv --rev=${revision}`))[0].HashKV.hash;
  const [before, latest] = [await client.kv.put('hashed', '1'), await client.kv.put('hashed', '2')];
  expect(await hashAt(0)).toBe(await hashAt(latest.revision));
  expect(await hashAt(0)).not.toBe(await hashAt(before.revision));
});

test('changes --from-revision=0 starts with the next change', async () => {
  await client.kv.put('feed', 'old');
  let outcome: Outcome | undefined;
  void run('kvctl', wordsOf('changes feed --from-revision=0'), { until: /"put".*\n/s }).then((ended) => {
    outcome = ended;
  });
  const { stdout } = await until('a change', () => client.kv.put('feed', 'new').then(() => outcome), 20_000, 100);
  expect(/"value":"(\w+)"/.exec(stdout)?.[1]).toBe('new');
});

test('partition balance --replication-factor=0 keeps the factor', async () => {
  expect((await kvctl('partition balance --replication-factor=0')).stdout).toMatch(/^Replication factor 1;/);
});

describe('a restore', () => {
  const pathOf = (name: string): string => join(cluster.folder, name);
  let restores = 0;

  beforeAll(async () => {
    await kvctl('snapshot save', pathOf('snapshot'));
    const args = [...wordsOf('backup run --retention=0s'), pathOf('backup')];
    expect(await run('kvctl', args, { untilError: /full snapshot/ })).toMatchObject({ code: 0 });
  });

  /** Returns the summary. It has the new cluster's ID, which is derived from the partitions and the routing rules. */
  async function restore(kind: string, ...flags: string[]): Promise<string | undefined> {
    const dataDir = `--data-dir=${pathOf(`restored-${restores++}`)}`;
    const { stderr } = await kvctl(`${kind} restore`, pathOf(kind), dataDir, '--bump-revision=0', ...flags);
    return /partitions \w+; member .*/.exec(stderr)?.[0];
  }

  test.each(['snapshot', 'backup'])('of a %s takes --partitions=0 or auto, and --routing-rules=none', async (kind) => {
    const kept = await restore(kind, '--partitions=0');
    expect(kept).toMatch(/^partitions 2;/);
    expect(await restore(kind, '--partitions=auto')).toMatch(/^partitions auto;/);
    expect(await restore(kind, '--routing-rules=cells/ +1')).toBe(kept);
    expect(await restore(kind, '--routing-rules=none')).not.toBe(kept);
    expect(await restore(kind, '--quota-backend-bytes=0', '--replication-factor=0')).toBe(kept);
    expect(await restore(kind, '--replication-factor=1')).not.toBe(kept);
  });

  /** 0 if the cluster skips no revision. */
  const continuationIn = (stderr: string): number => Number(/continues at revision (\d+);/.exec(stderr)?.[1] ?? 0);

  test.each(['snapshot', 'backup'])(
    'of a %s continues higher each time, except with --bump-revision=0',
    async (kind) => {
      const continuation = async (...flags: string[]): Promise<number> => {
        const dataDir = `--data-dir=${pathOf(`restored-${restores++}`)}`;
        return continuationIn((await kvctl(`${kind} restore`, pathOf(kind), dataDir, ...flags)).stderr);
      };
      let last = 1_000_000_000;
      for (const flags of [[], ['--continue-at=auto'], ['--continue-at=0']]) {
        const next = await continuation(...flags);
        expect(next).toBeGreaterThan(last);
        last = next;
      }
      expect(await continuation('--bump-revision=0')).toBe(0);
    },
  );

  test('uses the clock if the record beside the snapshot can be neither read nor written', async () => {
    mkdirSync(pathOf('closed/.hexkeep-restores'), { recursive: true });
    cpSync(pathOf('snapshot'), pathOf('closed/snapshot'));
    const { stderr } = await kvctl('snapshot restore', pathOf('closed/snapshot'), `--data-dir=${pathOf('closed/new')}`);
    expect(stderr).toContain('only the clock keeps this one above them');
    expect(continuationIn(stderr)).toBeGreaterThan(1e13);
  });

  test('continues above an earlier one whose clock was ahead, if its record or its directory is left', async () => {
    const ahead = 2 ** 50;
    const copyIn = (folder: string): string => {
      cpSync(pathOf('snapshot'), pathOf(`${folder}/snapshot`));
      return pathOf(`${folder}/snapshot`);
    };
    const restoreTo = async (file: string, dataDir: string, at: number | string): Promise<string> =>
      (await kvctl(`snapshot restore --continue-at=${at}`, file, `--data-dir=${pathOf(dataDir)}`)).stderr;
    const file = copyIn('files');
    expect(await restoreTo(file, 'a/old', ahead)).not.toContain('tokens repeat');
    expect(await restoreTo(file, 'b/same', ahead)).toContain('tokens repeat');
    for (const stderr of [await restoreTo(file, 'c/new', 'auto'), await restoreTo(copyIn('other'), 'a/new', 'auto')]) {
      expect(stderr).toContain(`no usable revision above ${ahead}`);
      expect(continuationIn(stderr)).toBeGreaterThan(ahead + 1_000_000_000);
    }
  });
});

test('--limit=0 prints all', async () => {
  const session = await client.lease.session(600);
  const queue = client.queue.open('queue');
  const saga = client.saga.define('saga', [{ name: 'step', run: () => {} }]);
  await client.ownership.group('group').add(IDS);
  await Promise.all(IDS.map((id) => saga.start(id, null)));
  await queue.enqueue('job');
  await (await queue.claim(session)).fail('failed', { retry: false });
  expect((await json('get keys/ --prefix --limit=0')).kvs).toHaveLength(IDS.length);
  expect((await kvctl('history key --limit=0')).stdout.match(/PUT/g)).toHaveLength(IDS.length + 1);
  expect((await json('ownership owners group --limit=0')).resources).toHaveLength(IDS.length);
  expect((await json('ownership status group --limit=0')).unowned).toHaveLength(IDS.length);
  expect((await json('saga list saga --limit=0')).sagas).toHaveLength(IDS.length);
  const keys = cellKeys('service', 'cell');
  for (const folder of [keys.state, keys.calls])
    await Promise.all(IDS.map((id) => client.kv.put(`${folder}name/${id}`, '{}')));
  expect((await json('service state service cell --limit=0')).values).toHaveLength(IDS.length);
  expect((await json('service waiting service cell --limit=0')).calls).toHaveLength(IDS.length);
  expect((await json('service history service cell --limit=0')).events).toHaveLength(2 * IDS.length);
  for (const folder of ['sends', 'timers']) {
    await Promise.all(IDS.map((id) => client.kv.put(`${keys.dead}${folder}/name/${id}`, '{"method":"name"}')));
    expect((await json(`service ${folder} service cell --limit=0`))[folder]).toHaveLength(IDS.length);
  }
  expect((await json('service dead service cell --limit=0')).dead_letters).toHaveLength(2 * IDS.length);
  await Promise.all(IDS.map((id) => client.kv.put(`${cellKeys('many', id).state}name/1`, '{}')));
  expect((await json('service cells many --limit=0')).cells).toHaveLength(IDS.length);
  expect((await json('queue dead queue --limit=0')).dead_letters).toHaveLength(1);
});

test('an agent with --resources-max=0 takes all, and keeps it despite drain --wait=0 and a crash with --grace=0', async () => {
  const group = client.ownership.group('cells');
  await group.add(['a', 'b', 'c']);
  const args = wordsOf('agent own cells --name=anna --resources-max=0 --grace=0 --ttl=600');
  const agent = spawn(process.execPath, [KVCTL, ...args], { env: cleanEnvironment() });
  track(agent);
  onTestFinished(() => void agent.kill('SIGKILL'));
  await until('the agent owns all', async () => (await group.status()).workers[0]?.resources === 3, 20_000);
  agent.kill('SIGKILL');
  await once(agent, 'exit');
  const { workers } = await json('ownership drain cells anna --wait=0');
  expect(workers).toMatchObject([{ worker: 'anna', resources: 3 }]);
});

test('--max-request-bytes=0 and --max-recv-bytes=0 set no limit', async () => {
  const value = 'x'.repeat(1_100_000);
  for (const id of IDS.slice(0, 4)) await kvctl(`put large/${id} ${value} --max-request-bytes=0`);
  const { stdout } = await kvctl('get large/ --prefix --print-value-only --max-recv-bytes=0');
  expect(stdout.length).toBe(4 * (value.length + 1));
});
