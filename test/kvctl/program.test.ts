// Tests the kvctl process: what its common commands load, and how it reads files and passwords.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { COMMANDS } from '../../cli/kvctl/commands.js';
import { isCommon } from '../../cli/kvctl/common-commands.js';
import { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { KVCTL, ResidentKvctl, requireKvctl, run } from './run.js';

let cluster: Cluster;
let resident: ResidentKvctl;
let endpoints: string;

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  endpoints = `--endpoints=${cluster.endpoints[0]}`;
}, 40_000);

afterAll(async () => {
  resident.close();
  await cluster.close();
});

test('get loads only the bundle, and no package', () => {
  const reporter = join(cluster.folder, 'report.cjs');
  writeFileSync(
    reporter,
    "process.on('exit', () => console.error(JSON.stringify(Object.keys(require.cache).slice(1))));",
  );
  const command = ['--require', reporter, join(dirname(KVCTL), 'kvctl.cjs'), endpoints, 'get', 'none'];
  const { status, stderr } = spawnSync(process.execPath, command, { env: cleanEnvironment(), encoding: 'utf8' });
  const files: string[] = JSON.parse(stderr);
  expect([status, files.filter((file) => !/kvctl(\.cjs|-chunks)/.test(file))]).toEqual([0, []]);
  // The time to start grows with the amount of code.
  expect(files.reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThan(700_000);
});

test('the bundle has the module of every command that it is given', () => {
  const chunks = join(dirname(KVCTL), 'kvctl-chunks');
  const code = readdirSync(chunks)
    .map((name) => readFileSync(join(chunks, name), 'utf8'))
    .join('');
  const common = COMMANDS.map(({ path }) => path).filter((path) => isCommon(path.split(' ')));
  expect(common).toEqual(expect.arrayContaining(['get', 'put', 'endpoint health', 'user add']));
  for (const path of common)
    expect(new RegExp(`path: "${path}",[^]*?load: (.*)`).exec(code)?.[1], path).toMatch(/^(?!.*_unused)./);
});

test.each([
  'txn',
  'get a -w json',
  'get a --at=1',
  'get a --stream',
  'member list -w table',
  'lease list -w fields',
  'user list',
  'partition list',
])('%s runs in a process of its own', async (line) => {
  expect(await run('kvctl', [endpoints, ...line.split(' ')], { stdin: '\n\n\n' })).toMatchObject({ code: 0 });
});

test('a large output reaches a pipe completely', async () => {
  const value = 'x'.repeat(1_000_000);
  await run('kvctl', [endpoints, 'put', 'large'], { stdin: value });
  expect((await run('kvctl', [endpoints, 'get', 'large', '--print-value-only'])).stdout).toHaveLength(value.length + 1);
});

test('get --stream prints what get prints, also for a range of many chunks', async () => {
  for (const key of ['chunk/a', 'chunk/b', 'chunk/c', 'chunk/d', 'chunk/e'])
    await resident.run([endpoints, 'put', key, key.repeat(100_000)]);
  for (const flags of [[], ['-w', 'json'], ['--limit=3', '-w', 'fields'], ['--count-only'], ['--rev=999999']]) {
    const get = [endpoints, 'get', 'chunk/', '--prefix', ...flags];
    expect(await resident.run([...get, '--stream']), flags.join(' ')).toEqual(await resident.run(get));
  }
});

test('region link reads its file in every encoding', async () => {
  const file = join(cluster.folder, 'eu.json');
  const layout = { local: 'eu', regions: { eu: { endpoints: cluster.endpoints, prefixes: ['vienna/'] } } };
  const json = JSON.stringify(layout, undefined, 2).replaceAll('\n', '\r\n');
  for (const [mark, encoding] of [
    ['', 'utf8'],
    ['\ufeff', 'utf8'],
    ['\ufeff', 'utf16le'],
  ] as const) {
    writeFileSync(file, mark + json, encoding);
    expect((await resident.run([endpoints, 'region', 'link', file])).stderr).toContain('needs copying into eu');
  }
});

test.each(['', 'null', '[]', '{}', '{"local":"eu"}', '{"local":"eu","regions":{"eu":null}}', '{local: 1}'])(
  'region link explains a file with %j',
  async (text) => {
    const file = join(cluster.folder, 'wrong.json');
    writeFileSync(file, text);
    const { code, stderr } = await resident.run([endpoints, 'region', 'link', file]);
    expect([code, stderr]).toEqual([
      128,
      expect.stringMatching(/^Error: (?!.*(Cannot (read|convert)|is not a function)).*wrong\.json: .*\n$/),
    ]);
  },
);

test('without a terminal, passwords are lines of standard input, as in etcdctl', async () => {
  const kvctl = (line: string, stdin: string) => run('kvctl', [endpoints, ...line.split(' ')], { stdin });
  expect((await kvctl('user add root', 'two words\r\ntwo words\r\n')).stdout).toBe('User root created\n');
  // The last character has the byte of a newline in UTF-16.
  const twice = Buffer.from('\ufeffvoilà上\r\nvoilà上\r\n', 'utf16le').toString('latin1');
  expect((await kvctl('user add ada', twice)).stdout).toBe('User ada created\n');
  await resident.run([endpoints, 'auth', 'enable']);
  const utf16 = Buffer.from('\ufefftwo words\r\n\r\nput a 1\r\n\r\n\r\n', 'utf16le').toString('latin1');
  expect((await kvctl('--user=root get none', utf16)).code).toBe(0);
  expect((await kvctl('--user=root txn', 'two words\n\nput a 1\n\n\n')).stdout).toBe('SUCCESS\n\nOK\n');
});

test('get --stream reports a failed login as get does', async () => {
  await using secured = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const kvctl = (line: string) => resident.run([`--endpoints=${secured.endpoints[0]}`, ...line.split(' ')]);
  await kvctl('user add root:right');
  await kvctl('auth enable');
  const refused = await kvctl('--user=root:wrong get a');
  expect(refused.code).toBe(2);
  expect(await kvctl('--user=root:wrong get a --stream')).toEqual(refused);
});
