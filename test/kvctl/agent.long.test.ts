// The agents against real members, with the test as their program. test/go/languages.suite.ts runs the examples.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { Message } from '../../cli/kvctl/commands/agent/program.js';
import { Client } from '../../src/client/index.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { until } from '../support/harness/wait.js';
import { KVCTL, run } from './run.js';

vi.setConfig({ testTimeout: 90_000, hookTimeout: 60_000 });

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  // Without compaction, every worker would print a warning.
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags: ['--compact-before-quota'] });
  client = new Client({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  client.close();
  await cluster.close();
});

/** An agent whose pings are answered. */
class Conversation {
  /** All messages but the pings. */
  readonly messages: Message[] = [];
  readonly exited: Promise<unknown>;
  readonly #child: ChildProcessWithoutNullStreams;
  #next = 0;
  stderr = '';

  constructor(at: Cluster, ...args: string[]) {
    const child = spawn(process.execPath, [KVCTL, `--endpoints=${at.endpoints}`, 'agent', ...args], {
      env: cleanEnvironment(),
    });
    this.#child = child;
    track(child);
    onTestFinished(() => void child.kill('SIGKILL'));
    this.exited = once(child, 'close').then(([code]) => code);
    child.stdin.on('error', () => {});
    child.stderr.on('data', (chunk: Buffer) => {
      this.stderr += chunk.toString();
    });
    createInterface({ input: child.stdout }).on('line', (line) => {
      const message: Message = JSON.parse(line);
      if (message['type'] === 'ping') this.send({ type: 'pong' });
      else this.messages.push(message);
    });
  }

  send(message: Message): void {
    this.#child.stdin.write(`${JSON.stringify(message)}\n`);
  }

  /** Waits for a message with these fields, at or after the position `from`. */
  async received(fields: Message, from = 0): Promise<Message> {
    const matches = (message: Message): boolean => Object.entries(fields).every(([name, is]) => message[name] === is);
    const found = await until(JSON.stringify(fields), () => this.messages.slice(from).find(matches));
    this.#next = this.messages.indexOf(found) + 1;
    return found;
  }

  /** Like `received`, after the message that was found last. */
  next(fields: Message): Promise<Message> {
    return this.received(fields, this.#next);
  }
}

it('tells a program the owners of a group and their changes', async () => {
  const agent = new Conversation(cluster, 'directory', 'cells');
  agent.send({ type: 'lookup', request: 1, id: 'north' });
  agent.send({ type: 'lookup', request: 2, id: 'north', timeoutMs: 10 });
  expect(await agent.received({ request: 2 })).toMatchObject({ error: expect.stringContaining('got no owner') });
  const group = client.ownership.group('cells');
  await group.add(['north']);
  const worker = await group.join({ name: 'a', address: 'a:80', session: () => client.lease.session() }, () => {});
  const { value } = await agent.received({ request: 1 });
  expect(value).toEqual({ name: 'a', address: 'a:80', token: worker.get('north')?.token });
  expect(await agent.received({ type: 'owner' })).toEqual({ type: 'owner', id: 'north', owner: value });

  const stdin = '{"type":"lookup","request":1,"id":"north"}\n{"type":"lookup","request":2,"id":"south"}';
  const piped = await run('kvctl', [`--endpoints=${cluster.endpoints}`, 'agent', 'directory', 'cells'], { stdin });
  expect(piped.stdout).toContain(JSON.stringify({ type: 'result', request: 1, value }));
  expect(piped.stdout).toContain('"request":2,"error"');

  await worker.leave();
  await agent.received({ owner: null });
  agent.send({ type: 'lookup', request: 3, id: 'north' });
  agent.send({ type: 'leave' });
  expect([await agent.exited, await agent.received({ request: 3 })]).toMatchObject([0, { error: expect.any(String) }]);
});

it('lets a program prepare while the previous owner serves', async () => {
  const group = client.ownership.group('zones');
  await group.add(['z']);
  await using old = await group.join({ name: 'old', session: () => client.lease.session() }, () => {});
  const { token } = await until('the first owner', () => old.get('z'));
  const agent = new Conversation(cluster, 'own', 'zones', '--name=new', '--prepare');
  await agent.next({ state: 'current' });
  await group.drain('old');
  const first = await agent.next({ type: 'prepare', id: 'z' });
  agent.send({ ...first, type: 'prepared', error: 'no database' });
  expect(await agent.next({ type: 'cancel' })).toMatchObject({ id: 'z', preparation: first['preparation'] });
  const second = await agent.next({ type: 'prepare', id: 'z' });
  expect(old.get('z')?.token).toBe(token);
  agent.send({ ...second, type: 'prepared' });
  expect((await agent.next({ type: 'start', id: 'z' }))['token']).toBeGreaterThan(token);
});

it('keeps its work through a password change, and reports that it is stale until its file has the new password', async () => {
  await client.users.add('root', 'old');
  await client.users.grantRole('root', 'root');
  await client.users.enable();
  const rootWith = (password: string): Client =>
    new Client({ endpoints: cluster.endpoints, credentials: { username: 'root', password } });
  const file = join(cluster.folder, 'password');
  writeFileSync(file, 'old\r\n');
  const flags = ['--user=root', `--password-file=${file}`];
  const agents = [
    new Conversation(cluster, 'own', 'sites', '--name=a', '--ttl=60', ...flags),
    new Conversation(cluster, 'work', 'mails', '--ttl=60', ...flags),
    new Conversation(cluster, 'directory', 'sites', ...flags),
  ] as const;
  const all = (fields: Message): Promise<Message[]> => Promise.all(agents.map((agent) => agent.next(fields)));
  const [own, work, directory] = agents;
  using before = rootWith('old');
  await all({ state: 'current' });
  await before.ownership.group('sites').add(['s1']);
  await own.next({ type: 'start', id: 's1' });
  // A queue's worker has its watch once it has had a job.
  await before.queue.open('mails').enqueue(1);
  work.send({ ...(await work.next({ type: 'start', value: 1 })), type: 'done' });
  await until('the job is done', async () => (await before.queue.open('mails').counts()).active === 0);

  await before.users.changePassword('root', 'new');
  using after = rootWith('new');
  onTestFinished(async () => {
    using root = rootWith('new');
    await root.users.disable();
  });
  await all({ state: 'stale' });
  await until('all have warned', () => agents.every(({ stderr }) => stderr.includes('Warning: ')));
  writeFileSync(file, 'new');
  await all({ state: 'current' });
  await after.ownership.group('sites').add(['s2']);
  await after.queue.open('mails').enqueue(2);
  await Promise.all([own.next({ id: 's2' }), work.next({ value: 2 }), directory.next({ id: 's2' })]);
  expect(own.messages.filter(({ type }) => type === 'stop')).toEqual([]);
});

it('goes on after a lost session, waits for its last job when it leaves, and ends at a refusal', async () => {
  const queue = client.queue.open('letters');
  const work = new Conversation(cluster, 'work', 'letters', '--concurrency=2');
  await queue.enqueue(1);
  const lost = await work.next({ type: 'start', value: 1 });
  await client.lease.revoke((await client.kv.get(lost['key'] as string))?.lease as bigint);
  await work.next({ type: 'stop', token: lost['token'] });
  const repeated = await work.next({ type: 'start', value: 1, attempt: 2 });
  work.send({ type: 'leave' });
  // The result shows that the agent has read "leave".
  work.send({ type: 'enqueue', request: 1, value: 2 });
  await work.next({ type: 'result', request: 1 });
  work.send({ ...repeated, type: 'done' });
  expect(await work.exited).toBe(0);
  expect(await queue.counts()).toMatchObject({ ready: 1, active: 0 });

  await using guarded = await Cluster.start({ kind: 'hexkeep', size: 1 });
  using admin = new Client({ endpoints: guarded.endpoints });
  await admin.users.add('root', 'root');
  await admin.users.grantRole('root', 'root');
  await admin.users.add('guest', 'guest');
  await admin.users.enable();
  const refused = new Conversation(guarded, 'work', 'letters', '--user=guest:guest');
  expect(await refused.exited).toBe(1);
  expect(refused.stderr).toContain('the user needs permissions for the prefix letters/');
});

it('follows a forced promotion, and names the standby only when the old guards fail there', async () => {
  await using source = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const flags = [`--standby-of=http://${source.endpoints[0]}`];
  await using standby = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  using next = new Client({ endpoints: standby.endpoints });
  const follow = `--standby-endpoints=${standby.endpoints}`;
  const agent = new Conversation(source, 'own', 'cells', '--name=a', '--ttl=600', follow);
  agent.send({ type: 'add', resources: ['north'] });
  expect(await agent.next({ type: 'cluster' })).toMatchObject({ endpoints: [`http://${source.endpoints[0]}`] });
  const { key, token } = (await agent.next({ type: 'start' })) as { key: string; token: number };
  const copiedToken = async () => (await next.kv.get(key).catch(() => undefined))?.createRevision;
  await until('the standby has the key', async () => (await copiedToken()) === token);
  await source.close();
  await agent.next({ state: 'stale' });
  expect((await run('kvctl', [`--endpoints=${standby.endpoints}`, 'standby', 'promote', '--force'])).code).toBe(0);
  await agent.next({ type: 'stop', token });
  const moved = { type: 'cluster', endpoints: [`http://${standby.endpoints[0]}`] };
  expect(await agent.next({ type: 'cluster' })).toEqual(moved);
  expect(await copiedToken()).not.toBe(token);
  expect((await agent.next({ type: 'start' }))['token']).toBeGreaterThan(token);

  const late = new Conversation(source, 'directory', 'cells', follow);
  await late.next({ state: 'current' });
  expect([late.messages[0], late.stderr]).toEqual([moved, '']);
  const wrong = new Conversation(standby, 'directory', 'cells', `--standby-endpoints=${cluster.endpoints}`);
  await until('a warning', () => wrong.stderr.includes('this cluster is not a standby'));
});

it('names the flag whose value the library refuses', async () => {
  const { stderr } = await run('kvctl', ['agent', 'own', 'cells', '--name=a', '--prepare', '--prepare-timeout=1ms']);
  expect(stderr).toContain('Error: --prepare-timeout is 1: give');
});

it.each([
  [['--user=a'], 'give its password with --password-file'],
  [['--password-file=p'], '--password-file needs --user'],
  [['--user=a', '--password-file=/missing/p'], '--password-file /missing/p: there is no such file'],
  [['--user=a', '--password=b', '--auth-jwt-token-file=t'], 'give only one of'],
  [['--endpoints=a:1', '--standby-endpoints=http://a:1'], 'is in both'],
])('refuses %j', async (flags, text) => {
  const refusal = { code: 128, stderr: expect.stringContaining(text) };
  expect(await run('kvctl', ['agent', 'directory', 'cells', ...flags])).toMatchObject(refusal);
});
