// Real processes with etcd's settings for Unix sockets, origin policy, log outputs and systemd notification.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { get as getSecurely } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { track } from '../support/harness/cleanup.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';

const authority = new TestAuthority();
const { folder, caFile } = authority;
// On a Unix socket, the certificate is verified against the socket's file name.
const { certFile, keyFile } = authority.issue('member', { hosts: ['a-peer', 'b-peer', 'a-tls', 'b-tls'] });
const members = new Map<string, ChildProcess>();
const at = (name: string): string => join(folder, name);
const textAt = (name: string): string => (existsSync(at(name)) ? readFileSync(at(name), 'utf8') : '');

function start(name: string): void {
  writeFileSync(
    at(`${name}.yml`),
    `name: ${name}
data-dir: ~/${name}-data
listen-client-urls: unix://${at(name)},unixs://${at(`${name}-tls`)}
advertise-client-urls: unix://${at(name)}
listen-metrics-urls: unix://${name}-metrics:0
listen-peer-urls: unixs://${name}-peer:0
initial-advertise-peer-urls: unixs://${name}-peer:0
initial-cluster: a=unixs://a-peer:0,b=unixs://b-peer:0
client-transport-security: {cert-file: ${certFile}, key-file: ${keyFile}}
peer-transport-security: {cert-file: ${certFile}, key-file: ${keyFile}, trusted-ca-file: ${caFile}, client-cert-auth: yes}
cors: https://app.example
host-whitelist: store.example
log-outputs: [stderr, ${name}.log]
enable-v2: yes
`,
  );
  const env = { HOME: folder, PATH: folder, NOTIFY_SOCKET: at(`${name}-notified`) };
  const child = spawn(process.execPath, [KVD, `--config-file=${name}.yml`], { cwd: folder, env, stdio: 'ignore' });
  track(child);
  members.set(name, child);
}

async function stop(name: string, signal: NodeJS.Signals): Promise<void> {
  const child = members.get(name);
  members.delete(name);
  if (child?.kill(signal) === true) await once(child, 'exit');
}

const notifications = (name: string, count: number) =>
  until(`${name} to notify systemd`, () => textAt(`${name}-notified`) === '--ready\n'.repeat(count), 30_000);

async function request(socket: string, headers: Record<string, string>): Promise<IncomingMessage> {
  const options = { socketPath: at(socket), path: '/health', headers, agent: false };
  const sent = socket.endsWith('-tls')
    ? getSecurely({ ...options, ca: authority.ca.cert, servername: socket })
    : get(options);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return response.resume();
}

beforeAll(async () => {
  writeFileSync(at('systemd-notify'), '#!/bin/sh\necho "$*" >> "$NOTIFY_SOCKET"\n', { mode: 0o755 });
  for (const name of ['a', 'b']) start(name);
  for (const name of ['a', 'b']) await notifications(name, 1);
}, 60_000);

afterAll(async () => {
  for (const name of [...members.keys()]) await stop(name, 'SIGKILL');
  authority.remove();
});

it('serves the library and kvctl over Unix sockets, with and without TLS', async () => {
  const client = new Client({ endpoints: [`unixs://${at('a-tls')}`], tls: { ca: authority.ca.cert } });
  try {
    await client.kv.put('key', 'value');
  } finally {
    await client.close();
  }
  const args = [join(ROOT, 'dist', 'cli', 'kvctl.js'), '--endpoints=unix://b', 'get', 'key'];
  expect(spawnSync(process.execPath, args, { cwd: folder, env: {}, encoding: 'utf8' }).stdout).toBe('key\nvalue\n');
});

it('checks the Host header on client listeners without TLS only', async () => {
  const status = async (socket: string, host: string) => (await request(socket, { host })).statusCode;
  expect(await status('a', 'Store.example:2379')).toBe(200);
  expect(await status('a', 'other.example')).toBe(421);
  expect(await status('a-tls', 'other.example')).toBe(200);
  expect(await status('a-metrics:0', 'other.example')).toBe(200);
});

it('allows only the listed origins', async () => {
  const headers = async (origin: string) => (await request('a', { host: 'store.example', origin })).headers;
  expect(await headers('https://app.example')).toMatchObject({
    'access-control-allow-origin': 'https://app.example',
    vary: 'origin',
  });
  expect(await headers('https://other.example')).not.toHaveProperty('access-control-allow-origin');
  for (const socket of ['a', 'a-tls', 'a-metrics:0'])
    expect((await request(socket, { host: 'store.example', origin: 'https://other.example' })).statusCode).toBe(403);
});

it('expands ~, and writes warnings to the log file', () => {
  expect([existsSync(at('a-data')), existsSync(at('~'))]).toEqual([true, false]);
  expect(textAt('a.log')).toContain('enable-v2 is ignored');
});

it('replaces its sockets after a crash, and removes them when it stops', { timeout: 60_000 }, async () => {
  await stop('b', 'SIGKILL');
  expect(existsSync(at('b'))).toBe(true);
  start('b');
  await notifications('b', 2);
  await stop('b', 'SIGTERM');
  expect(['b', 'b-tls', 'b-peer:0', 'b-metrics:0'].filter((name) => existsSync(at(name)))).toEqual([]);
});

// Process 1 of a container is not ended by a signal for which it has no handler.
it.each(['SIGTERM', 'SIGINT'])('handles %s while it is still loading', (signal) => {
  writeFileSync(at('signal.cjs'), `setImmediate(() => process.kill(process.pid, '${signal}'));`);
  const flags = [`--data-dir=${at('early')}`, `--listen-client-urls=unix://${at('early-client')}`];
  flags.push(`--advertise-client-urls=unix://${at('early-client')}`, `--listen-peer-urls=unix://${at('early-peer')}`);
  const args = ['--require', at('signal.cjs'), KVD, ...flags];
  const { status } = spawnSync(process.execPath, args, { timeout: 20_000, killSignal: 'SIGKILL' });
  expect([status, existsSync(at('early'))]).toEqual([0, false]);
});
