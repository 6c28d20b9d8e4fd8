// Starts the members of docker-compose.yml and deploy/kvd.yml as plain processes. Host names, addresses and directories
// are mapped to local ports and directories. Nothing else differs.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { compose, read, type Service, services } from '../deploy/compose-file.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { hasRelease, kvdOf, RELEASE_0_6 } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';

interface Member {
  readonly ID: string;
  readonly name: string;
  readonly isLearner?: boolean;
}

const ALL = [0, 1, 2];
const START_MS = 30_000;
const output = promisify(execFile);
const running = new Map<number, ChildProcess>();
let ports: number[];
let folder: string;

beforeEach(async () => {
  ports = await freePorts(6);
  folder = temporaryFolder('deploy');
});

afterEach(async () => {
  await Promise.all(ALL.map((member) => stop(member, 'SIGKILL')));
  removeFolder(folder);
});

const dataOf = (member: number): string => join(folder, `data${member}`);

const withLocalUrls = (text: string, self: number): string =>
  text.replace(/(?:(?:node|10\.0\.0\.)([123])|0\.0\.0\.0|127\.0\.0\.1):(2379|2380)\b/g, (_, number, port) => {
    const member = number === undefined ? self : Number(number) - 1;
    return `127.0.0.1:${ports[2 * member + (port === '2380' ? 1 : 0)]}`;
  });

function start(member: number, args: readonly string[], variables: Record<string, string> = {}, kvd = KVD): void {
  const child = spawn(process.execPath, [kvd, ...args], { stdio: 'ignore', env: { ...process.env, ...variables } });
  track(child);
  running.set(member, child);
}

async function stop(member: number, signal: NodeJS.Signals): Promise<void> {
  const child = running.get(member);
  running.delete(member);
  if (child?.kill(signal) === true) await once(child, 'exit');
}

const urlOf = (member: number, path: string): string => `http://127.0.0.1:${ports[2 * member]}${path}`;

async function untilReady(members: readonly number[]): Promise<void> {
  for (const member of members) {
    const isReady = async (): Promise<boolean> =>
      (await fetch(urlOf(member, '/readyz')).catch(() => undefined))?.ok === true;
    await until(`member ${member} to be ready`, isReady, START_MS, 200);
  }
}

async function request<T>(member: number, path: string, body: object): Promise<T> {
  const response = await fetch(urlOf(member, `/v3/${path}`), { method: 'POST', body: JSON.stringify(body) });
  expect(response.status).toBe(200);
  return (await response.json()) as T;
}

const KEY_VALUE = { key: btoa('key'), value: btoa('value') };

/** Writes a key, runs `meanwhile`, and checks that the first member replaces itself after it has lost its data. */
async function expectReplacement(
  startMember: (member: number) => void,
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const members = async (): Promise<Member[]> =>
    (await request<{ members: Member[] }>(0, 'cluster/member/list', { linearizable: true })).members.sort((a, b) =>
      a.name.localeCompare(b.name),
    );
  await untilReady(ALL);
  await request(0, 'kv/put', KEY_VALUE);
  const before = await members();
  await meanwhile?.();
  await stop(0, 'SIGKILL');
  rmSync(dataOf(0), { recursive: true });
  mkdirSync(dataOf(0), { mode: 0o700 });
  startMember(0);
  await untilReady([0]);
  expect(await request(0, 'kv/range', { key: KEY_VALUE.key })).toMatchObject({ kvs: [KEY_VALUE] });
  const [replaced, ...others] = await members();
  expect(others).toEqual(before.slice(1));
  expect(replaced?.name).toBe('node1');
  expect(replaced?.ID).not.toBe(before[0]?.ID);
  expect(replaced?.isLearner).toBeFalsy();
}

describe('the commands of docker-compose.yml', { timeout: 90_000 }, () => {
  const serviceOf = (member: number): Service => services[member]?.[1] as Service;

  function startService(member: number, command = serviceOf(member).command, kvd = KVD): void {
    const paths = new Map([['/data', dataOf(member)]]);
    for (const name of serviceOf(member).configs) {
      const path = join(folder, `${name}${member}`);
      writeFileSync(path, compose.configs[name]?.content.replace(/\$\{\w+:-(.*)\}/, '$1') ?? '');
      paths.set(`/${name}`, path);
    }
    const local = (flag: string): string => flag.replace(/(?<==)\/.*/, (path) => paths.get(path) ?? 'not/mounted');
    start(
      member,
      command.map((flag) => withLocalUrls(local(flag), member)),
      serviceOf(member).environment,
      kvd,
    );
  }

  function isHealthy(member: number): Promise<boolean> {
    const env = { ETCD_LISTEN_CLIENT_URLS: urlOf(member, '') };
    return output(process.execPath, [join(ROOT, 'dist/cli/kvd/image-health.js')], { env }).then(
      () => true,
      () => false,
    );
  }

  it('found a cluster whose members pass their health checks while they run', async () => {
    for (const member of ALL) startService(member);
    await untilReady(ALL);
    for (const member of ALL) expect(await isHealthy(member)).toBe(true);
    await stop(0, 'SIGKILL');
    expect(await isHealthy(0)).toBe(false);
  });

  it.runIf(hasRelease(RELEASE_0_6))('also start members of 0.6.0 that answer their health checks', async () => {
    const kvd = await kvdOf(RELEASE_0_6);
    for (const member of ALL) startService(member, undefined, kvd);
    await untilReady(ALL);
    for (const member of ALL) expect(await isHealthy(member)).toBe(true);
  });

  it('open volumes that were created with --initial-cluster, and replace a member whose volume is emptied', async () => {
    for (const member of ALL) {
      startService(member, [
        ...serviceOf(member).command.filter((flag) => !/^--(join|bootstrap)/.test(flag)),
        '--initial-cluster=node1=http://node1:2380,node2=http://node2:2380,node3=http://node3:2380',
        '--initial-cluster-token=hexkeep-compose',
        '--initial-cluster-state=new',
      ]);
    }
    await expectReplacement(startService, async () => {
      await Promise.all(ALL.map((member) => stop(member, 'SIGTERM')));
      for (const member of ALL) startService(member);
      await untilReady(ALL);
    });
  });
});

describe('deploy/kvd.yml with the credential of deploy/hexkeep.service', { timeout: 90_000 }, () => {
  const unit = read('deploy/hexkeep.service');

  /** Writes the configuration of a member, and returns kvd's arguments. */
  function configure(member: number, token: string): string[] {
    const [, credential = ''] = /^LoadCredential=(.*?):/m.exec(unit) ?? [];
    const [path, tokenPath] = [join(folder, `kvd${member}.yml`), join(folder, `token${member}`)];
    const text = read('deploy/kvd.yml')
      .replace('name: node1', `name: node${member + 1}`)
      // Both client URLs would map to the same port.
      .replace(',http://127.0.0.1:2379', '')
      .replace(/(?<=-urls: http:\/\/10\.0\.0\.)1/g, String(member + 1))
      .replace('/var/lib/hexkeep', dataOf(member))
      .replace(`/run/credentials/hexkeep.service/${credential}\n`, `${tokenPath}\n`);
    writeFileSync(tokenPath, token);
    writeFileSync(path, withLocalUrls(text, member));
    return ['--config-file', path];
  }

  it('founds a cluster, and replaces a member whose data directory is emptied', async () => {
    const startMember = (member: number): void => start(member, configure(member, 'a'.repeat(64)));
    for (const member of ALL) startMember(member);
    await expectReplacement(startMember);
  });

  it('does not accept the fallback for a missing token file as a token', async () => {
    const [, fallback = ''] = /^SetCredential=join-token:(.+)$/m.exec(unit) ?? [];
    expect(fallback).not.toBe('');
    const started = output(process.execPath, [KVD, ...configure(0, fallback)], { timeout: START_MS });
    await expect(started).rejects.toThrow(/--join-token-file \S+: .*openssl rand/);
  });
});
