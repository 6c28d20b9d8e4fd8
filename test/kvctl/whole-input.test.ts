// kvctl drops no input, leaks no password, and reports no part as the whole. It runs against a real member.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { COMMANDS } from '../../cli/kvctl/commands.js';
import { Client } from '../../src/client/index.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { cellKeys } from '../support/service-keys.js';
import { KVCTL, type Outcome, outputOf, ResidentKvctl, requireKvctl, run } from './run.js';

let cluster: Cluster;
let resident: ResidentKvctl;
let client: Client;
let url: string;

const wordsOf = (line: string): string[] =>
  line
    .replaceAll('{folder}', cluster.folder)
    .replaceAll('{url}', url)
    .split(' ')
    .map((word) => (word === "''" ? '' : word));

function kvctl(line: string, stdin?: string): Promise<Outcome> {
  const env = { KVCTL_ENDPOINTS: url };
  return stdin === undefined ? resident.run(wordsOf(line), { env }) : run('kvctl', wordsOf(line), { env, stdin });
}
const json = async (line: string) => JSON.parse(outputOf(await kvctl(`${line} -w json`)));

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
  url = `http://${cluster.endpoints[0]}`;
  outputOf(await kvctl('certs ca --dir={folder}/certs'));
  writeFileSync(join(cluster.folder, 'secret'), 'secret\n');
  const regions = { eu: { endpoints: [url], prefixes: ['eu/'] } };
  writeFileSync(join(cluster.folder, 'regions.json'), JSON.stringify({ local: 'eu', regions }));
}, 40_000);

afterAll(async () => {
  client.close();
  resident.close();
  await cluster.close();
});

describe('input', () => {
  const isBounded = (usage: string): boolean => !usage.includes('...');
  const bounded = [...COMMANDS.filter(({ usage }) => isBounded(usage)).map(({ path }) => path), 'watch'];

  test.each(bounded)('%s refuses more arguments than its usage shows', async (path) => {
    expect(await kvctl(`${path} a b c d e f`)).toMatchObject({ code: 128, stdout: '' });
  });

  test.each([
    ['put motd hello world', '1 extra argument would be ignored'],
    ['endpoint health --cluster false', 'a switch takes its value after "="'],
    ['role grant-permission r read a b c', '1 extra argument would be ignored'],
    ['watch -i a', '1 extra argument would be ignored'],
    ['user add root:', 'the password after the colon is empty'],
    ['user add root --no-password --new-user-password=a', 'would be ignored with --no-password'],
    ['put a b --password=c', '--password would be ignored without --user'],
    ['add seats --min= -- -2', '--min is empty'],
    ['snapshot save {folder}/plain.db --encryption-key-file=', '--encryption-key-file is empty'],
    ['make-mirror {url} --prefix=a --dest-prefix=', '--dest-prefix is empty'],
    ['member add b --peer-urls=http://127.0.0.1:1 --peer-urls=http://127.0.0.1:2', '--peer-urls is repeated'],
    ['limit set a user=a user=b rate=1', 'user= is repeated'],
    ['routing add a/ b/ +1', 'one rule at a time'],
    ['txn', 'the text after the comparison', 'mod("a") = "0" && value("b") = "1"\n\nput a 1\n\n\n'],
    ['txn', 'the third empty line', '\nput a 1\n\n\nput b 1\n'],
    ['user add root --interactive=false', 'the text after the first word', 'correct horse\n'],
  ] as [string, string, string?][])('%s is refused: %s', async (line, message, stdin) => {
    const { code, stdout, stderr } = await kvctl(line, stdin);
    expect([code !== 0, stdout, stderr]).toEqual([true, '', expect.stringContaining(message)]);
    expect([(await client.kv.prefix('')).kvs, await client.users.list()]).toEqual([[], []]);
  });

  test("del --prefix '' deletes all keys, as in etcd", async () => {
    for (const key of ['a', '\0', 'z']) await client.kv.put(key, '');
    expect(await kvctl("del --prefix ''")).toEqual({ code: 0, stdout: '3\n', stderr: '' });
  });
});

describe('secrets', () => {
  const CACERT = '--cacert={folder}/certs/ca.pem';

  test.each([
    `get a --user=root:secret ${CACERT}`,
    `get a --auth-jwt-token=secret ${CACERT}`,
    'watch a --user=root:secret --insecure-transport=false',
    'get a --user=root:secret --insecure-skip-tls-verify',
    `endpoint status --cluster --user=root:secret ${CACERT}`,
    `user add anna:secret ${CACERT}`,
    `agent directory cells --user=root --password-file={folder}/secret ${CACERT}`,
    `backup run {folder}/backup --user=root:secret ${CACERT}`,
    `region link {folder}/regions.json --user=root:secret ${CACERT}`,
    'region link {folder}/regions.json --user=root:secret --insecure-skip-tls-verify',
    'make-mirror {url} --dest-user=root:secret --dest-cacert={folder}/certs/ca.pem',
  ])('%s refuses an http:// endpoint', async (line) => {
    expect(await kvctl(line)).toMatchObject({ code: 128, stderr: expect.stringContaining('is not encrypted') });
  });

  test.each(['get a', 'endpoint health --cluster', 'get a --stream'])(
    '%s works on this machine with leftover certificate flags',
    async (line) => {
      expect((await kvctl(`${line} ${CACERT}`)).code).toBe(0);
    },
  );

  test('the warning about an unknown variable does not print a password', async () => {
    const { stderr } = await resident.run(['version'], { env: { ETCDCTL_ROOT_PASSWORD: 'secret' } });
    expect(stderr).toContain('unrecognized environment variable ETCDCTL_ROOT_PASSWORD=***\n');
  });

  test.runIf(process.platform === 'linux').each(['--user=root:secret', '--user root --password secret'])(
    'the process list does not keep the password of %s',
    async (flags) => {
      const args = wordsOf(`--endpoints={url} ${flags} txn -i`);
      const child = spawn(process.execPath, [KVCTL, ...args], { env: cleanEnvironment() });
      track(child);
      onTestFinished(() => void child.kill('SIGKILL'));
      await once(child.stdout, 'data');
      const title = readFileSync(`/proc/${child.pid}/cmdline`, 'utf8');
      expect(title).toMatch(/^kvctl txn .*--user=root.*\*\*\*/);
      expect(title).not.toContain('secret');
    },
  );
});

describe('results', () => {
  const ids = (count: number): string[] => Array.from({ length: count }, (_, i) => `c${i}`);
  const UNKNOWN = [{ unhealthy_cells: 'unknown', waiting: 'unknown', dead_letters: 'unknown' }];

  async function expectUnknown(group: string, cause: string): Promise<void> {
    for (const command of ['ownership status', 'recipe list']) {
      const { code, stdout, stderr } = await kvctl(`${command} ${group} -w json`);
      expect([code, JSON.parse(stdout).services, stderr]).toMatchObject([1, UNKNOWN, expect.stringContaining(cause)]);
    }
  }

  test('the totals of a service are unknown until it has been migrated, and no command shows it as empty', async () => {
    await client.ownership.group('old').add(['a']);
    await client.kv.put('old/a/owner/sends/m/1', '{}');
    await expectUnknown('old', '0.6.0');
    for (const command of ['state old a', 'dead old'])
      expect(await kvctl(`service ${command}`)).toMatchObject({
        code: 1,
        stdout: '',
        stderr: expect.stringContaining('0.6.0'),
      });
    await client.kv.put('old/.group/format', '{"lanes":64,"moving":{"keys":3,"total":10}}');
    await expectUnknown('old', '3 of 10 keys have moved');
  });

  test('they are exact if its sends are large, and a pipe gets the whole list of resources', async () => {
    const send = JSON.stringify({ input: 'x'.repeat(1_000_000) });
    for (const id of ids(12)) await client.kv.put(`${cellKeys('large', id).sends}stamp/m`, send);
    expect((await json('ownership status large')).services).toMatchObject([{ waiting: 12 }]);
    await client.ownership.group('many').add(ids(300));
    expect((await json('ownership owners many')).resources).toHaveLength(300);
    expect((await json('ownership owners many --limit=2')).resources).toHaveLength(2);
  });

  test('history prints all changes to a pipe, and fails if it cannot reach --since', async () => {
    const revisions: number[] = [];
    for (const id of ids(25)) revisions.push((await client.kv.put('changed', id)).revision);
    expect(outputOf(await kvctl('history changed')).match(/PUT/g)).toHaveLength(25);
    outputOf(await kvctl(`compaction ${revisions[20]}`));
    expect((await kvctl('history changed')).code).toBe(0);
    expect((await kvctl(`history changed --since=${revisions[21]}`)).code).toBe(0);
    expect(await kvctl(`history changed --since=${revisions[10]}`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('does not reach back to --since'),
    });
  });
});

describe('as in etcd 3.7', () => {
  test('options lists the global flags', async () => {
    expect(outputOf(await kvctl('options'))).toMatch(/--cacert=.*--write-out=/s);
  });

  test("etcdutl's commands take --timeout", async () => {
    outputOf(await kvctl('snapshot save {folder}/s.db'));
    for (const line of [
      'snapshot status {folder}/s.db',
      'snapshot restore {folder}/s.db --data-dir={folder}/restored',
      'version',
    ])
      outputOf(await kvctl(`${line} --timeout=30s`));
  });

  test('--output-version=3.7 has the columns of 3.6 and its own borders', async () => {
    const table = outputOf(await kvctl('endpoint hashkv -w table --output-version=3.7'));
    expect(Buffer.from(table, 'latin1').toString()).toMatch(
      /^┌[─┬]+┐\n│.*│ HASH REVISION │\n├[─┼]+┤\n│.*│\n└[─┴]+┘\n$/,
    );
    const { stdout } = await kvctl('txn -w json --output-version=3.7', '\ndel none\n\n\n');
    expect(stdout).toContain('{"Response":{"response_delete_range":');
  });

  test('the root role lists a permission for all keys', async () => {
    outputOf(await kvctl('role add root'));
    expect((await json('role get root')).perm).toEqual([{ permType: 2, range_end: 'AA==' }]);
    expect(outputOf(await kvctl('role get root'))).toBe(
      'Role root\nKV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n',
    );
  });

  test('a transaction that only reads has its own type in the metrics', async () => {
    const counts = async (): Promise<number[]> => {
      const text = await (await fetch(`${url}/metrics`)).text();
      const countOf = (type: string) =>
        new RegExp(`request_duration_seconds_count\\{type="${type}",success="true"\\} (\\d+)`);
      return ['Txn', 'ReadonlyTxn'].map((type) => Number(countOf(type).exec(text)?.[1] ?? 0));
    };
    const [writes = 0, reads = 0] = await counts();
    outputOf(await kvctl('txn', '\nget a\n\n\n'));
    expect(await counts()).toEqual([writes, reads + 1]);
  });

  test('the member commands print the IDs that they take with --hex -w json', async () => {
    const { header, member } = await json('member add next --learner --peer-urls=http://127.0.0.1:1 --hex');
    expect(member).toMatchObject({ ID: expect.stringMatching(/^[0-9a-f]+$/), isLearner: true });
    expect((await json(`member remove ${member.ID} --hex`)).members).toMatchObject([{ ID: header.member_id }]);
  });
});
