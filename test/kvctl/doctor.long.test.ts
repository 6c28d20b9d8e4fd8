// kvctl doctor and kvctl profile against real members. The tests share one cluster, and each leaves it worse off.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { AuthService } from '../../proto/gen/auth.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';
import { type Outcome, ResidentKvctl, requireKvctl } from './run.js';

const planted = (): string => randomBytes(32).toString('hex');
const SECRETS = {
  value: planted(),
  password: planted(),
  wrongPassword: planted(),
  dataKey: planted(),
  clusterToken: planted(),
  signingKey: planted(),
};
const ROOT = `--user=root:${SECRETS.password}`;

let cluster: Cluster;
let resident: ResidentKvctl;
let folder: string;

const member = (i: number): Member => cluster.members[i] as Member;
const kvctl = (line: string, endpoints = [member(0).endpoint]): Promise<Outcome> =>
  resident.run([`--endpoints=${endpoints.join()}`, ...line.replaceAll('{folder}', folder).split(' ')]);
const findingsOf = ({ stdout }: Outcome): string[] =>
  (JSON.parse(stdout) as { findings: { check: string; members: string[] }[] }).findings.map(({ check, members }) =>
    [check, ...members].join(' '),
  );

function unpack(name: string): Map<string, string> {
  execFileSync('tar', ['-xzf', name, `--one-top-level=${name}.d`], { cwd: folder });
  const entries = readdirSync(join(folder, `${name}.d`), { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return new Map(
    paths.map((path) => [path.replace(/.*hexkeep-bundle\/|-[0-9a-f]+(?=\/)/g, ''), readFileSync(path, 'utf8')]),
  );
}

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  folder = temporaryFolder('doctor');
  writeFileSync(join(folder, 'data.key'), SECRETS.dataKey, { mode: 0o600 });
  writeFileSync(join(folder, 'jwt.key'), SECRETS.signingKey, { mode: 0o600 });
  const flags = [
    '--log-level=debug',
    '--warning-unary-request-duration=1us',
    `--encryption-key-file=${folder}/data.key`,
    `--initial-cluster-token=${SECRETS.clusterToken}`,
    `--auth-token=jwt,sign-method=HS256,priv-key=${folder}/jwt.key`,
  ];
  cluster = await Cluster.start({ kind: 'hexkeep', flags });
  await kvctl(`put planted/key ${SECRETS.value}`);
}, 60_000);

afterAll(async () => {
  resident.close();
  await cluster.close();
  removeFolder(folder);
});

test.each([
  ['doctor now', 128, 'accepts no arguments'],
  ['doctor -w table', 4, 'table not supported'],
  ['doctor --bundle={folder}/missing/b.tgz', 1, 'could not write'],
  ['doctor --bundle={folder}', 1, 'not a regular file'],
  ['profile', 128, 'needs one argument'],
  ['profile {folder}/p --duration=61s', 128, 'at most 1m'],
  ['profile {folder}/p --duration=1s', 1, 'started with --enable-pprof'],
])('%s is refused', async (line, code, message) => {
  expect(await kvctl(line)).toEqual({ code, stdout: '', stderr: expect.stringContaining(message) });
  expect(existsSync(join(folder, 'p'))).toBe(false);
});

test('with authentication, only root may run the doctor or record a profile', async () => {
  for (const line of [`user add root:${SECRETS.password}`, 'user add anna:pw', 'auth enable'])
    expect((await kvctl(line)).code).toBe(0);
  expect(await kvctl('doctor --user=anna:pw')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('needs a user with the root role'),
  });
  expect(await kvctl(`doctor --user=root:${SECRETS.wrongPassword}`)).toMatchObject({ code: 2 });
  expect(await kvctl('profile {folder}/p --user=anna:pw')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('permission denied'),
  });
  expect(await kvctl(`profile {folder}/p --duration=200ms ${ROOT}`)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('CPU profile of n1'),
  });
  const { nodes, samples } = JSON.parse(readFileSync(join(folder, 'p'), 'utf8'));
  expect([nodes[0].callFrame.functionName, samples.length > 0]).toEqual(['(root)', true]);
}, 30_000);

test('a bundle has the logs, settings and metrics of all members, and no secret or value', async () => {
  const { token } = await cluster
    .caller(member(1))
    .unary(AuthService.authenticate, { name: 'root', password: SECRETS.password });
  expect((await kvctl(`get planted/key --auth-jwt-token=${token}`)).stdout).toContain(SECRETS.value);
  const outcome = await kvctl(`doctor -w json --bundle={folder}/b.tgz ${ROOT}`);
  expect(JSON.parse(outcome.stdout)).toMatchObject({ members: 3, members_responding: 3, failures_tolerated: 1 });
  expect(statSync(join(folder, 'b.tgz')).mode & 0o777).toBe(0o600);
  const files = unpack('b.tgz');
  for (const { name } of cluster.members) {
    expect(files.get(`${name}/log.jsonl`)).toContain('ready to serve client requests');
    expect(files.get(`${name}/settings.txt`)).toContain('encryption-at-rest: true\n');
    expect(files.get(`${name}/metrics.txt`)).toContain('etcd_server_has_leader 1');
  }
  expect(files.get('slow-requests.json')).toContain('"key": "planted/key"');
  expect(files.get('events.json')).toContain('became the leader of');
  expect(files.has('missing.txt')).toBe(false);
  for (const [what, secret] of Object.entries({ ...SECRETS, token })) {
    const forms = [secret, ...(['base64', 'hex'] as const).map((encoding) => Buffer.from(secret).toString(encoding))];
    const leaks = [...files].filter(([, text]) => forms.some((form) => text.includes(form.slice(-40, -4))));
    expect([what, leaks.map(([name]) => name)]).toEqual([what, []]);
  }
}, 30_000);

test('a member that hangs is named, even if it is the first endpoint', async () => {
  const leader = await cluster.leader();
  const hung = leader === member(2) ? member(1) : member(2);
  hung.pause();
  const outcome = await kvctl(`doctor -w json ${ROOT}`, [hung.endpoint, member(0).endpoint]);
  expect(findingsOf(outcome)).toEqual(
    expect.arrayContaining([`member-down ${hung.name}`, `failure-tolerance ${hung.name}`, 'endpoint']),
  );
  expect(outcome.code).toBe(6);
}, 30_000);

test('a lost quorum is reported although nobody can log in', async () => {
  await Promise.all([member(1).kill(), member(2).kill()]);
  const hasNoLeader = async () =>
    (await (await fetch(`http://${member(0).endpoint}/metrics`)).text()).includes('\netcd_server_has_leader 0');
  await until('the loss of the leader', hasNoLeader, 15_000, 200);
  // A member accepts logins until its permit expires, a few election timeouts after it has lost the leader.
  const logIn = () =>
    cluster.caller(member(0)).unary(AuthService.authenticate, { name: 'root', password: SECRETS.password });
  await until(
    'the refusal of logins',
    () =>
      logIn().then(
        () => false,
        (error: unknown) => String(error).includes('no leader'),
      ),
    15_000,
    200,
  );
  const outcome = await kvctl(`doctor -w json --command-timeout=1s --bundle={folder}/lost.tgz ${ROOT}`);
  expect([outcome.code, findingsOf(outcome)[0]]).toEqual([7, 'quorum-lost n2 n3']);
  const files = unpack('lost.tgz');
  expect(files.get('missing.txt')).toContain('no member accepts requests');
  expect([...files].find(([name]) => name.endsWith('metrics.txt'))?.[1]).toContain('\netcd_server_has_leader 0');
}, 30_000);

test('without any member, the exit code is 2', async () => {
  await member(0).kill();
  expect(await kvctl('doctor --command-timeout=200ms')).toEqual({
    code: 2,
    stdout: '',
    stderr: expect.stringContaining('connection refused'),
  });
});

test('a repair is reported while it waits for peers, ends cleanly on SIGTERM, and is reported when complete', async () => {
  const state = join(member(0).options.dataDir, 'member/state.encrypted');
  const manifest = join(state, readFileSync(join(state, 'CURRENT'), 'utf8').trim());
  const bytes = readFileSync(manifest);
  bytes.writeUInt8(bytes.readUInt8(10) ^ 1, 10);
  writeFileSync(manifest, bytes);
  member(0).start();
  await until('the repair', () => member(0).log.includes('waiting for a peer with a healthy replica'));
  const probe = (path: string): Promise<Response> => fetch(`http://${member(0).endpoint}${path}`);
  expect((await probe('/livez')).status).toBe(200);
  expect(await (await probe('/readyz')).text()).toBe('the member is repairing its state from its peers\n');
  expect((await kvctl('doctor --command-timeout=200ms')).stderr).toContain('is repairing its state');
  expect(await member(0).stop()).toBe(0);

  await cluster.startAll();
  expect(JSON.parse((await kvctl(`doctor -w json ${ROOT}`)).stdout).findings).toContainEqual(
    expect.objectContaining({
      check: 'state-repair',
      members: ['n1'],
      cause: expect.stringContaining(manifest),
      action: expect.stringContaining(`${state}/damaged`),
    }),
  );
}, 60_000);
