// Two Patroni nodes elect PostgreSQL's primary, and share their configuration, through the JSON gateway.

import { realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { AuthService } from '../../proto/gen/auth.js';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { freePorts } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { programPath } from '../support/third-party-programs.js';
import { type Host, httpOk, type Program, SOON } from './host.js';
import { type Job, startHost, testProgram, upTo } from './scenario.js';
import { PATRONI } from './unstable-patroni.js';

/**
 * PostgreSQL refuses to run as root, so a user namespace gives root another name. With the PID namespace, a kill ends
 * the database too, like the failure of a machine.
 */
const AS_MACHINE = [
  ...['unshare', '--map-user=65534', '--map-group=65534', '--pid', '--mount-proc', '--kill-child'],
  ...['sh', '-c', '"$@"; exit', 'sh'],
];

const RULE = '/service/ +3';
const ROOT = { name: 'root', password: 'secret' };

interface Login {
  readonly username: string;
  readonly password: string;
}

interface PatroniJob extends Required<Job> {
  readonly primary: Program;
}

interface Node {
  readonly port: number;
  readonly program: Program;
  sql(statement: string): Promise<string>;
}

async function startNode(host: Host, name: string, role: 'primary' | 'replica', login?: Login): Promise<Node> {
  const [port = 0, sqlPort = 0] = await freePorts(2);
  const bin = dirname(realpathSync(programPath('postgres')));
  const config = host.write(`${name}.yml`, {
    scope: 'rides',
    name,
    etcd3: { hosts: host.cluster.endpoints, ...login },
    restapi: { listen: `127.0.0.1:${port}`, connect_address: `127.0.0.1:${port}` },
    bootstrap: { dcs: { ttl: 20, loop_wait: 1, retry_timeout: 9 }, initdb: ['no-sync', { auth: 'trust' }] },
    postgresql: {
      listen: `127.0.0.1:${sqlPort}`,
      connect_address: `127.0.0.1:${sqlPort}`,
      bin_dir: bin,
      data_dir: join(host.cluster.folder, name),
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
      basebackup: ['no-sync', { checkpoint: 'fast' }],
      // A killed server would leave its socket and its shared memory outside the data directory.
      parameters: { unix_socket_directories: '', dynamic_shared_memory_type: 'mmap', fsync: 'off' },
    },
    watchdog: { mode: 'off' },
  });
  const program = host.start(...AS_MACHINE, ...PATRONI, config);
  await expect.poll(() => httpOk(port, `/${role}`), SOON).toBeDefined();
  const url = `postgresql://postgres@127.0.0.1:${sqlPort}`;
  return { port, program, sql: (statement) => host.run(join(bin, 'psql'), '-Atc', statement, url) };
}

async function startPatroni(host: Host, login?: Login): Promise<PatroniJob> {
  const first = await startNode(host, 'first', 'primary', login);
  const second = await startNode(host, 'second', 'replica', login);
  await first.sql('create table rounds (round int)');
  const rows = (): Promise<string> => second.sql('select round from rounds order by round');

  return {
    primary: first.program,
    async work(round) {
      // The other node learns of the setting through its watch.
      const size = `${10 + round}MB`;
      const body = JSON.stringify({ postgresql: { parameters: { work_mem: size } } });
      await httpOk(first.port, '/config', { method: 'PATCH', body });
      for (const node of [first, second]) await expect.poll(() => node.sql('show work_mem'), SOON).toBe(size);
      await first.sql(`insert into rounds values (${round})`);
      await expect.poll(rows, SOON).toBe(upTo(round).join('\n'));
      // A primary that had lost its role and regained it would be on a later timeline.
      expect(JSON.parse(await httpOk(first.port, '/primary'))).toMatchObject({ timeline: 1 });
      await httpOk(second.port, '/replica');
    },
    async failOver(rounds) {
      await first.program.kill();
      await expect.poll(() => second.sql('select pg_is_in_recovery()'), SOON).toBe('f');
      await second.sql(`insert into rounds values (${rounds + 1})`);
      expect(await rows()).toBe(upTo(rounds + 1).join('\n'));
    },
  };
}

/** Pauses the leader until another member has replaced it. */
async function stallLeader({ cluster }: Host): Promise<void> {
  const stalled = await cluster.leader();
  stalled.pause();
  expect(await cluster.leader()).not.toBe(stalled);
  stalled.resume();
}

/** A simple token would never expire, because each use extends it. */
function expiringTokens(): string {
  const folder = temporaryFolder('jwt');
  onTestFinished(() => removeFolder(folder));
  const key = join(folder, 'key');
  writeFileSync(key, 'k'.repeat(32), { mode: 0o600 });
  return `--auth-token=jwt,priv-key=${key},sign-method=HS256,ttl=10s`;
}

testProgram('Patroni', RULE, startPatroni);

it('Patroni keeps its primary through an expired token, a stalled leader and a split', async () => {
  const host = await startHost([expiringTokens(), `--routing-rules=${RULE}`]);
  expect(await host.run(...PATRONI, '--version')).toMatch(/ (4\.[1-9]|[5-9]\.)/);
  const { caller, cluster } = host;
  await caller.unary(AuthService.userAdd, ROOT);
  await caller.unary(AuthService.roleAdd, { name: 'root' });
  await caller.unary(AuthService.userGrantRole, { user: 'root', role: 'root' });
  await caller.unary(AuthService.authEnable, {});
  const job = await startPatroni(host, { username: ROOT.name, password: ROOT.password });
  await job.work(1);

  await expect.poll(() => job.primary.log, SOON).toContain('Invalid auth token');
  await job.work(2);

  await stallLeader(host);
  await job.work(3);

  cluster.metadata['token'] = (await caller.unary(AuthService.authenticate, ROOT)).token;
  await caller.unary(PartitionsService.split, { from: 1, to: 2 }, SOON.timeout);
  delete cluster.metadata['token'];
  await job.work(4);

  await stallLeader(host);
  await job.work(5);
  await job.failOver(5);

  cluster.metadata['token'] = (await caller.unary(AuthService.authenticate, ROOT)).token;
  const { partitions } = await caller.unary(PartitionsService.list, {});
  expect(partitions.filter(({ keys }) => keys > 0)).toHaveLength(2);
});
