// Tests the features of kvctl that etcdctl lacks.

import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../support/harness/cluster.js';
import { sleep, until } from '../support/harness/wait.js';
import { KVCTL, type Outcome, ResidentKvctl, requireKvctl, run } from './run.js';

let cluster: Cluster;
let resident: ResidentKvctl;
let folder: string;

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-kvctl-'));
  cluster = await Cluster.start({
    kind: 'hexkeep',
    size: 1,
    flags: [`--audit-log=${join(folder, 'audit.log')}`, '--audit-log-filter=verb=all'],
  });
}, 40_000);

afterAll(async () => {
  resident.close();
  await cluster.close();
  rmSync(folder, { recursive: true, force: true });
});

const environment = (): Record<string, string> => ({ KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' });
/** Runs a command in the shared kvctl process, which is much faster than a process per command. */
const kvctl = (line: string, env: Record<string, string> = {}): Promise<Outcome> =>
  resident.run(line.split(' '), { env: { ...environment(), ...env } });
/** Runs a command in its own process. Needed if it starts a program, which writes to the output directly. */
const kvctlAlone = (line: string): Promise<Outcome> => run('kvctl', line.split(' '), { env: environment() });

describe('invalid connection flags are rejected with a one-line error', () => {
  test.each([
    ['--cacert=/no/ca get a', 'Error: --cacert /no/ca: there is no such file\n'],
    ['--user=root get a', 'Error: --user: give its password with --password\n'],
  ])('%s', async (line, message) => {
    expect(await kvctl(line)).toEqual({ code: 128, stdout: '', stderr: message });
  });
});

describe('environment', () => {
  test('KVCTL_ variables override ETCDCTL_ variables, and both conflict with a flag', async () => {
    await kvctl('put env 1');
    const json = await kvctl('get env', { KVCTL_WRITE_OUT: 'json', ETCDCTL_WRITE_OUT: 'fields' });
    expect(json.stdout).toMatch(/^\{"header"/);
    const conflict = await kvctl('get env --hex', { KVCTL_HEX: 'true' });
    expect(conflict.code).toBe(1);
    expect(conflict.stderr).toContain('conflicting environment variable "KVCTL_HEX" is shadowed');
  });

  test("an invalid value is rejected with the variable's name", async () => {
    expect((await kvctl('get env', { KVCTL_DIAL_TIMEOUT: 'soon' })).stderr).toBe(
      'Error: invalid value "soon" of environment variable KVCTL_DIAL_TIMEOUT: time: invalid duration "soon"\n',
    );
  });

  test('KVCTL_WATCH_KEY sets the key of a watch', async () => {
    const env = { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '', KVCTL_WATCH_KEY: 'env' };
    const outcome = await run('kvctl', ['watch', '--rev=1'], { env, until: /PUT\nenv\n1\n/ });
    expect(outcome.stdout).toBe('PUT\nenv\n1\n');
  });
});

test('a slow reader receives all of the output', async () => {
  await run('kvctl', ['put', 'large'], { env: environment(), stdin: 'x'.repeat(300_000) });
  const script = '"$0" "$1" get large --print-value-only | (sleep 1; wc -c)';
  const env = { ...process.env, ...environment() };
  const { stdout } = await promisify(execFile)('sh', ['-c', script, process.execPath, KVCTL], { env });
  expect(stdout.trim()).toBe('300001');
});

test('"top -w json" includes partitions, and counts the system group among the groups that a member leads', async () => {
  const { members, partitions } = JSON.parse((await kvctl('top --interval=100ms -w json')).stdout);
  expect(members).toEqual([expect.objectContaining({ leads: 2 })]);
  expect(partitions).toEqual([{ leader: members[0].member }, expect.objectContaining({ partition: 1 })]);
});

test('the audit log records writes and dashboard requests', async () => {
  await kvctl('put audited 1');
  expect((await fetch(`http://${cluster.endpoints[0]}/ui`)).status).toBe(200);
  const records = (): string => readFileSync(join(folder, 'audit.log'), 'utf8');
  await until('both are recorded', () => /"audited"/.test(records()) && /"method":"\/ui"/.test(records()));
});

describe("the server's refusals are printed", () => {
  test.each([
    ['routing remove tür/中/', 'there is no routing rule for "tür/中/": the rules are none'],
    ['partition split 99', 'there is no data partition with that number: see "kvctl partition list"'],
    ['partition merge 0 --into=1', 'there is no data partition with that number: see "kvctl partition list"'],
    ['partition merge 1 --into=1', 'a partition cannot move keys to itself: choose a different target partition'],
  ])('%s', async (line, message) => {
    const { code, stderr } = await kvctl(line);
    const text = Buffer.from(stderr, 'latin1').toString();
    expect([code, text.replace(/.* desc = hexkeep: /, '')]).toEqual([1, `${message}\n`]);
  });
});

describe('get --max-staleness', () => {
  test.each([
    ['500ms', { code: 0, stdout: 'stale\n1\n', stderr: '' }],
    ['0s', { code: 0, stdout: 'stale\n1\n', stderr: '' }],
    ['-1s', { code: 128, stdout: '', stderr: 'Error: --max-staleness must not be negative\n' }],
  ])('%s', async (age, outcome) => {
    await kvctl('put stale 1');
    expect(await kvctl(`get stale --max-staleness=${age}`)).toEqual(outcome);
  });
});

describe('snapshots', () => {
  test('are saved and summarised, and damage is detected', async () => {
    const file = join(folder, 's.db');
    await kvctl('put s 1');
    expect((await kvctl(`snapshot save ${file}`)).stdout).toBe(`Snapshot saved at ${file}\n`);
    const key = join(folder, 'key');
    writeFileSync(key, 'f'.repeat(64));
    expect((await kvctl(`snapshot status ${file} --encryption-key-file=${key}`)).stderr).toContain('is not encrypted');
    const status = await kvctl(`snapshot status ${file} -w json`);
    expect(JSON.parse(status.stdout)).toMatchObject({ totalSize: readFileSync(file).length - 32 });
    const data = join(folder, 'restored');
    const restored = await kvctl(`snapshot restore ${file} --data-dir=${data} --data-encryption-key-file=${key}`);
    expect(restored.stderr).toContain(`restored ${data}: `);
    expect(readdirSync(join(data, 'member'))).toEqual(expect.arrayContaining(['log.encrypted', 'state.encrypted']));
    const bytes = readFileSync(file);
    const damage = async (name: string, damaged: Buffer): Promise<string> => {
      writeFileSync(join(folder, name), damaged);
      const { code, stderr } = await kvctl(`snapshot status ${join(folder, name)}`);
      expect(code).toBe(1);
      return stderr.replace(folder, '');
    };
    const flipped = Buffer.from(bytes);
    flipped[60] = (flipped[60] ?? 0) ^ 1;
    expect(await damage('flipped', flipped)).toMatch(/flipped at offset \d+: it is damaged\. Copy the file again/);
    expect(await damage('short', bytes.subarray(0, 200))).toMatch(/short at offset \d+: the file is truncated/);
    expect(await damage('none', Buffer.from('something else'))).toBe('Error: /none is not a snapshot\n');
    expect((await kvctl(`snapshot status ${folder}/missing`)).stderr).toContain('no such file or directory');
    const restore = await kvctl(`snapshot restore ${folder}/missing --data-dir=${folder}/parent/data`);
    expect(restore.stderr).toBe(`Error: open ${folder}/missing: no such file or directory\n`);
    expect(existsSync(join(folder, 'parent'))).toBe(false);
  });
});

test('lock supports --shared, --permits and --try', async () => {
  const done = join(folder, 'done');
  const hold = (...lock: string[]): Promise<Outcome> =>
    run(
      'kvctl',
      ['lock', ...lock, '--', 'sh', '-c', `while test -d ${folder} && ! test -e ${done}; do sleep 0.05; done`],
      { env: environment(), isLasting: true },
    );
  const held = hold('gate', '--shared');
  const berth = hold('berth', '--permits=2');
  while ((await kvctl('get gate/ --prefix --keys-only')).stdout === '') await sleep(20);
  while ((await kvctl('get berth/ --prefix --keys-only')).stdout === '') await sleep(20);
  expect((await kvctlAlone('lock gate --shared --try -- echo beside')).stdout).toBe('beside\n');
  expect(await kvctl('lock gate --try -- echo alone')).toEqual({
    code: 1,
    stdout: '',
    stderr: 'Error: gate is taken\n',
  });
  expect((await kvctlAlone('lock berth --permits=2 --try -- echo second')).stdout).toBe('second\n');
  expect((await kvctl('lock berth --try -- echo alone')).stderr).toBe('Error: berth is taken\n');
  expect((await kvctl('lock berth --permits=0')).stderr).toBe('Error: --permits must be 1 or more\n');
  writeFileSync(done, '');
  expect((await held).code).toBe(0);
  expect((await berth).code).toBe(0);
});

test('a lock is held for as long as its program runs, and is released immediately afterwards', async () => {
  const ended = join(folder, 'ended');
  const program = ['sh', '-c', `sleep 4; echo ended >${ended}`];
  const slow = run('kvctl', ['lock', 'turn', '--ttl=3', '--', ...program], { env: environment() });
  await until('the lock', async () => (await kvctl('get turn/ --prefix --keys-only')).stdout !== '');
  expect(await kvctlAlone(`lock turn -- cat ${ended}`)).toMatchObject({ code: 0, stdout: 'ended\n' });
  expect((await slow).code).toBe(0);
  expect((await kvctl('lease list')).stdout).toBe('found 0 leases\n');
});

test('completion scripts name every command', async () => {
  for (const shell of ['bash', 'zsh', 'fish']) {
    const { code, stdout } = await kvctl(`completion ${shell}`);
    expect(code).toBe(0);
    for (const word of ['put', 'keep-alive', 'move-leader', 'restart', '--print-value-only'])
      expect(stdout).toContain(word.replace(stdout.includes('fish completion') ? /^--/ : /^$/, ''));
  }
});

test('a reader that closes the pipe early does not cause an error', async () => {
  const line = `KVCTL_ENDPOINTS=${cluster.endpoints[0]} "$0" "$1" get "" --prefix | true; echo "\${PIPESTATUS[0]}"`;
  const { spawnSync } = await import('node:child_process');
  const program = join(process.env['HEXKEEP_DIST'] ?? 'dist', 'cli', 'kvctl.js');
  const { stdout, stderr } = spawnSync('bash', ['-c', line, process.execPath, program], { encoding: 'utf8' });
  expect([stdout, stderr]).toEqual(['0\n', '']);
});

test('limits can be set, listed in the syntax of "limit set", and deleted', async () => {
  const one = 'crawler user=crawler verb=read rate=100 burst=20\n';
  expect(await kvctl(`limit set ${one.trim()}`)).toMatchObject({ code: 0, stdout: one });
  const other = await kvctl('limit set cells prefix=cells/ keys=10 bytes=2KiB');
  expect(other.stdout).toBe('cells prefix=cells/ keys=10 bytes=2048\n');
  expect([other.stderr, (await kvctl('put cells/1 x')).code]).toEqual(['', 0]);
  const full = await kvctl('limit set cells prefix=cells/ keys=1');
  expect(full.stderr).toBe('The quota allows no more keys: the prefix already has 1\n');
  await kvctl('limit set cells prefix=cells/ keys=10 bytes=2KiB');
  expect((await kvctl('limit list')).stdout).toBe(`${other.stdout.trim()}  # used: keys=1 bytes=8 history=37\n${one}`);
  expect((await kvctl('limit get crawler')).stdout).toBe(one);
  for (const name of ['crawler', 'cells']) expect((await kvctl(`limit delete ${name}`)).code).toBe(0);
  expect((await kvctl('limit list')).stdout).toBe('');
  expect((await kvctl('limit get cells')).stderr).toContain('limit not found');
  expect((await kvctl('limit set x keys=1')).stderr).toContain('needs a prefix');
  expect((await kvctl('limit set x rat=1')).stderr).toContain("unknown term 'rat'");
  for (const line of ['user add root:pw', 'auth enable']) expect((await kvctl(line)).code).toBe(0);
  const typo = await kvctl('limit set typo user=rot rate=1 --user=root:pw');
  expect(typo).toMatchObject({
    code: 0,
    stderr: 'There is no user rot yet; the limit applies once that user is created\n',
  });
  expect((await kvctl('limit set typo user=root rate=1 --user=root:pw')).stderr).toBe('');
  for (const line of ['limit delete typo', 'auth disable']) {
    expect((await kvctl(`${line} --user=root:pw`)).code).toBe(0);
  }
});
