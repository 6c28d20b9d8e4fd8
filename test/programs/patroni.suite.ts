// Two Patroni nodes elect PostgreSQL's primary, and share their configuration, through the JSON gateway.

import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { programPath } from '../support/third-party-programs.js';
import { type Host, httpOk, type Program, SOON } from './host.js';
import { testProgram, upTo } from './scenario.js';

/**
 * PostgreSQL refuses to run as root, so a user namespace gives root another name. With the PID namespace, a kill ends
 * the database too, like the failure of a machine.
 */
const AS_MACHINE = [
  ...['unshare', '--map-user=65534', '--map-group=65534', '--pid', '--mount-proc', '--kill-child'],
  ...['sh', '-c', '"$@"; exit', 'sh'],
];

interface Node {
  readonly port: number;
  readonly program: Program;
  sql(statement: string): Promise<string>;
}

async function startNode(host: Host, name: string, role: 'primary' | 'replica'): Promise<Node> {
  const [port = 0, sqlPort = 0] = await freePorts(2);
  const bin = dirname(realpathSync(programPath('postgres')));
  const config = host.write(`${name}.yml`, {
    scope: 'rides',
    name,
    etcd3: { hosts: host.cluster.endpoints },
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
  const program = host.start(...AS_MACHINE, 'patroni', config);
  await expect.poll(() => httpOk(port, `/${role}`), SOON).toBeDefined();
  const url = `postgresql://postgres@127.0.0.1:${sqlPort}`;
  return { port, program, sql: (statement) => host.run(join(bin, 'psql'), '-Atc', statement, url) };
}

testProgram('Patroni', '/service/ +3', async (host) => {
  const first = await startNode(host, 'first', 'primary');
  const second = await startNode(host, 'second', 'replica');
  await first.sql('create table rounds (round int)');
  const rows = (): Promise<string> => second.sql('select round from rounds order by round');

  return {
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
});
