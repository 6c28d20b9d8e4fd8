// Runs the examples of examples/languages: a TypeScript, a Python and a Go worker in one group, and a Python queue worker.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { checkOwnership, type GroupState, problemsOf } from '../../jepsen-lite/checkers/ownership.js';
import { Recorder } from '../../jepsen-lite/history/recorder.js';
import type { Json } from '../../jepsen-lite/history/types.js';
import { Client, textOf } from '../../src/client/index.js';
import { KVCTL, run } from '../kvctl/run.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { LONG_WAIT, until } from '../support/harness/wait.js';
import { COMMANDS, CONSUMER, Example, type Language, PYTHON, started } from './examples.js';

const CELLS = Array.from({ length: 6 }, (_, i) => `c${i}`);

let cluster: Cluster;
let client: Client;
let endpoint: string;

beforeAll(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  endpoint = cluster.endpoints[0] as string;
  client = new Client({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  client.close();
  await cluster.close();
});

it('passes the ownership checker with a worker in each language, under kills and pauses', async () => {
  const group = client.ownership.group('cells');
  const start = (name: Language): Example => new Example([...COMMANDS[name], endpoint, name, '--ttl=3']);
  await group.add(CELLS);
  const workers = { typescript: start('typescript'), python: start('python'), go: start('go') };
  const state = async (): Promise<GroupState> => {
    const owners = await Promise.all(CELLS.map(async (cell) => [cell, (await group.ownerOf(cell))?.name ?? null]));
    const cellsOf = ({ running }: Example): string[] => [...running].map((task) => task.split(' ')[0] as string);
    const running = Object.entries(workers).map(([name, worker]) => [name, cellsOf(worker)]);
    return { owners: Object.fromEntries(owners), running: Object.fromEntries(running) };
  };
  const isWriting = ({ running, lines }: Example): boolean =>
    [...running].every((one) => lines.includes(`wrote ${one}`));
  let final = await state();
  const settled = (after: string): Promise<unknown> =>
    until(`the group is at rest after ${after}`, async () => {
      final = await state();
      return problemsOf(final).length === 0 && Object.values(workers).every(isWriting);
    });
  const replaced = (name: string): Promise<unknown> =>
    until(`${name} has lost its cells`, async () =>
      Object.values((await state()).owners).every((owner) => owner !== null && owner !== name),
    );
  await settled('the start');

  for (const name of ['python', 'go', 'typescript'] as const) {
    workers[name].child.kill('SIGSTOP');
    await replaced(name);
    workers[name].child.kill('SIGCONT');
    await settled(`a pause of ${name}`);

    workers[name].child.kill('SIGKILL');
    await replaced(name);
    workers[name] = start(name);
    await settled(`a kill of ${name}`);
    if (name === 'typescript') continue;

    // Nothing tells this program to stop, so only its guards keep it from writing.
    const worker = workers[name];
    const lost = [...worker.running];
    worker.signalAgent('SIGSTOP');
    await replaced(name);
    await until('its writes are refused', () => lost.every((one) => worker.lines.includes(`refused ${one}`)));
    worker.signalAgent('SIGCONT');
    await settled(`a pause of the agent of ${name}`);

    worker.signalAgent(name === 'go' ? 'SIGKILL' : 'SIGTERM');
    const [code] = await once(worker.child, 'exit');
    expect(code).toBe(name === 'go' ? 1 : 0);
    await replaced(name);
    workers[name] = start(name);
    await settled(`the end of the agent of ${name}`);
  }

  // The acquisitions are those that the programs saw, and the writes are those that the store accepted.
  const recorder = new Recorder(() => 0);
  const record = (f: string, input: Json, output: Json): void => {
    recorder.add('invoke', 0, f, input);
    recorder.add('ok', 0, f, output);
  };
  const { revision: last } = await client.kv.put('work/end', '0');
  for await (const { events, revision } of client.watch.prefix('work/c', { startRevision: 1 })) {
    for (const { kv } of events) {
      const write = {
        resource: textOf(kv?.key as Uint8Array).slice('work/'.length),
        token: Number(textOf(kv?.value as Uint8Array)),
      };
      record('write', write, { revision: kv?.modRevision ?? 0 });
    }
    if (revision > last) break;
  }
  for (const [word, resource = '', token] of started.flatMap(({ lines }) => lines.map((line) => line.split(' '))))
    if (word === 'acquired') record('acquire', { resource }, { token: Number(token) });
  record('final', null, final);
  const verdict = checkOwnership({ exclusion: false })(recorder.events);
  console.log(verdict.stats);
  expect(verdict.anomalies).toEqual([]);
  expect(verdict.stats['acquisitions']).toBeGreaterThan(40);
  expect(verdict.stats['writes']).toBeGreaterThan(100);
});

it('shares a queue with a Python worker, which loses its job while it is paused', async () => {
  const queue = client.queue.open('receipts');
  const printed = (id: string) => until(`${id} is printed`, () => client.kv.getText(`printed/${id}`));
  const python = new Example([...CONSUMER, endpoint, '--ttl=3', '--retry-delay=10ms']);
  expect(await printed(await queue.enqueue({ text: 'für Ada' }))).toBe('für Ada');

  await queue.enqueue({}, { attemptsMax: 2 });
  await until('the job is a dead letter', async () => (await queue.counts()).dead === 1);
  expect((await queue.deadLetters().next()).value).toMatchObject({
    attempts: 2,
    error: expect.stringContaining('KeyError'),
  });

  python.child.kill('SIGSTOP');
  const id = await queue.enqueue({ text: 'late' });
  await until('the agent has claimed the job', async () => (await queue.counts()).active === 1);
  await using session = await client.lease.session();
  const job = await queue.claim(session, { timeoutMs: LONG_WAIT.timeout });
  expect(job.id).toBe(id);
  await job.ack();
  python.child.kill('SIGCONT');
  await printed(await queue.enqueue({ text: 'next' }));
  expect(await client.kv.get(`printed/${id}`)).toBeUndefined();
});

it('runs the examples with TLS and a login through a rotation, a switchover, a failback and a forced promotion', async () => {
  const authority = new TestAuthority();
  onTestFinished(() => authority.remove());
  const [member, first] = [authority.issue('member'), authority.issue('program')];
  const tlsFlags = (prefix: string): string[] => [
    `--${prefix}cert-file=${member.certFile}`,
    `--${prefix}key-file=${member.keyFile}`,
    `--${prefix}trusted-ca-file=${authority.caFile}`,
  ];
  const serving = [...tlsFlags(''), ...tlsFlags('peer-'), `--client-crl-file=${authority.revoke([])}`];
  await using a = await Cluster.start({ kind: 'hexkeep', size: 1, scheme: 'https', flags: serving });
  await using b = await Cluster.create({ kind: 'hexkeep', size: 1, scheme: 'https', flags: serving });
  const tls = { ca: authority.ca.cert, cert: member.cert, key: member.key };
  const credentials = { username: 'root', password: 'secret' };
  using atA = new Client({ endpoints: a.endpoints, tls, credentials });
  using atB = new Client({ endpoints: b.endpoints, tls, credentials });
  await atA.users.add('root', 'secret');
  await atA.users.grantRole('root', 'root');
  await atA.roles.add('worker');
  for (const prefix of ['cells/', 'work/', 'receipts/', 'printed/'])
    await atA.roles.grant('worker', 'readwrite', { prefix });
  await atA.users.add('anna', 'first');
  await atA.users.grantRole('anna', 'worker');
  await atA.users.enable();
  await atA.ownership.group('cells').add(CELLS);

  const asRoot = [
    `--cacert=${authority.caFile}`,
    `--cert=${member.certFile}`,
    `--key=${member.keyFile}`,
    '--user=root:secret',
  ];
  const standby = (at: Cluster, ...args: string[]) =>
    run('kvctl', [`--endpoints=${at.endpoints}`, ...asRoot, 'standby', ...args]);
  const takeOver = async (at: Cluster, ...args: string[]): Promise<void> => {
    const { code, stderr } = await standby(at, ...args);
    expect(code, stderr).toBe(0);
  };
  const startStandby = async (at: Cluster, of: Cluster): Promise<void> => {
    const [only] = at.members as [Member];
    await only.kill();
    rmSync(only.options.dataDir, { recursive: true, force: true });
    only.environment = {
      ETCD_STANDBY_OF: `https://${of.endpoints[0]}`,
      ETCD_STANDBY_TRUSTED_CA_FILE: authority.caFile,
      ETCD_STANDBY_CERT_FILE: member.certFile,
      ETCD_STANDBY_KEY_FILE: member.keyFile,
      ETCD_STANDBY_USER: 'root',
      ETCD_STANDBY_PASSWORD_FILE: authority.write('root-password', 'secret'),
    };
    await at.startAll();
    await until('it follows', async () => (await standby(at, 'status')).stdout.includes('following'));
  };
  await startStandby(b, a);

  const flags = [
    `--cacert=${authority.caFile}`,
    `--cert=${first.certFile}`,
    `--key=${first.keyFile}`,
    '--user=anna',
    `--password-file=${authority.write('password', 'first\n')}`,
    `--standby-endpoints=${b.endpoints}`,
  ];
  const workers = (['python', 'go'] as const).map(
    (name) => new Example([...COMMANDS[name], `${a.endpoints}`, name, ...flags]),
  );
  new Example([...CONSUMER, `https://${a.endpoints[0]}`, ...flags]);
  /** Waits until both workers write to half of the cells, and the consumer has done a job. Resolves to the tokens. */
  const working = async (at: Client, when: string): Promise<number[]> => {
    const id = await at.queue.open('receipts').enqueue({ text: when });
    await until(`a job is done ${when}`, () => at.kv.getText(`printed/${id}`));
    const { revision } = await at.kv.put('work/mark', when);
    const written = async (): Promise<number[] | false> => {
      const { kvs } = await at.kv.prefix('work/c');
      const tokens = kvs.filter(({ modRevision }) => modRevision > revision).map(({ value }) => Number(textOf(value)));
      const running = workers.flatMap(({ running }) => (running.size === CELLS.length / 2 ? [...running] : []));
      return CELLS.every((cell, i) => running.includes(`${cell} ${tokens[i]}`)) && tokens;
    };
    return until(`all cells are written ${when}`, written, LONG_WAIT.timeout, 200);
  };
  const tokens = await working(atA, 'at the start');

  // Unlike the examples, a program that leaves etcd3's call credentials in place sends its token twice.
  const stock = `import etcd3, sys; print(etcd3.client(*sys.argv[1:6], 5, "anna", "first").get("work/mark")[0])`;
  const address = (a.endpoints[0] as string).split(':');
  const read = await promisify(execFile)(PYTHON, [
    '-c',
    stock,
    ...address,
    authority.caFile,
    first.keyFile,
    first.certFile,
  ]);
  expect(read.stdout).toBe("b'at the start'\n");

  await atA.users.changePassword('anna', 'second');
  authority.write('password', 'second\n');
  expect(await working(atA, 'with a new password')).toEqual(tokens);

  authority.issue('program');
  authority.revoke([first]);
  await until('the member has closed the old connections', () => /revoked/.test(a.logs()));
  expect(await working(atA, 'with a new certificate')).toEqual(tokens);

  await takeOver(b, 'switchover');
  expect(await working(atB, 'after the switchover')).toEqual(tokens);
  await startStandby(a, b);
  await takeOver(a, 'switchover');
  expect(await working(atA, 'after the failback')).toEqual(tokens);
  expect(workers.flatMap(({ lines }) => lines.filter((line) => line.startsWith('refused')))).toEqual([]);

  await startStandby(b, a);
  await a.close();
  await takeOver(b, 'promote', '--force');
  expect(Math.min(...(await working(atB, 'after the promotion')))).toBeGreaterThan(Math.max(...tokens));
});

it('adds and removes resources for a program, and hands over the rest when it leaves', async () => {
  const flags = ['--name=a', '--address=a:80', '--grace=500ms'];
  const child = spawn(process.execPath, [KVCTL, `--endpoints=${endpoint}`, 'agent', 'own', 'zones', ...flags]);
  track(child);
  const send = (message: object): boolean => child.stdin.write(`${JSON.stringify(message)}\n`);
  const [starts, stops] = [[] as string[], [] as string[]];
  send({ type: 'add', request: 1, resources: ['z1', { id: 'z2', weight: 2 }] });
  for await (const line of createInterface({ input: child.stdout })) {
    const { type, id, token, error } = JSON.parse(line);
    expect(error).toBeUndefined();
    if (type === 'ping') send({ type: 'pong' });
    if (type === 'start' && starts.push(id) === 2) send({ type: 'remove', request: 2, ids: ['z1'] });
    if (type !== 'stop') continue;
    send({ type: 'done', id, token });
    if (stops.push(id) === 1) send({ type: 'leave' });
  }
  expect(child.exitCode ?? (await once(child, 'exit'))[0]).toBe(0);
  expect([stops, await client.ownership.group('zones').workers()]).toEqual([['z1', 'z2'], []]);
});

it('enqueues for a program, and ends at an invalid message or flag', async () => {
  const child = spawn(process.execPath, [
    KVCTL,
    `--endpoints=${endpoint}`,
    'agent',
    'work',
    'mails',
    '--concurrency=0',
  ]);
  track(child);
  child.stdin.write('{"type":"enqueue","request":1,"value":[7]}\n');
  for await (const line of createInterface({ input: child.stdout })) {
    const { type, value: id } = JSON.parse(line);
    if (type !== 'result') continue;
    await using session = await client.lease.session();
    expect(await client.queue.open('mails').tryClaim(session)).toMatchObject({ id, value: [7] });
    child.stdin.write('{"type":"leave"}\n');
  }
  expect(child.exitCode ?? (await once(child, 'exit'))[0]).toBe(0);

  const own = (stdin: string, ...args: string[]) =>
    run('kvctl', [`--endpoints=${endpoint}`, 'agent', 'own', ...args], { stdin });
  expect(await own('{"type":"ack"}\n', 'g', '--name=a')).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('its type must be'),
  });
  expect(await own('', 'g')).toMatchObject({ code: 128, stderr: expect.stringContaining('--name is missing') });
  expect(await own('', 'g/', '--name=a')).toMatchObject({
    code: 128,
    stderr: expect.stringContaining('does not end with'),
  });
});

it.each([
  ['leaves', '{"type":"leave"}\n'],
  ['closes its output', ''],
])('stores the job of a program that %s without waiting for the result', async (name, last) => {
  const args = [`--endpoints=${endpoint}`, 'agent', 'work', name, '--concurrency=0'];
  const result = await run('kvctl', args, { stdin: `{"type":"enqueue","request":1,"value":7}\n${last}` });
  expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('"request":1,"value":') });
  await using session = await client.lease.session();
  expect(await client.queue.open(name).tryClaim(session)).toMatchObject({ value: 7 });
});
