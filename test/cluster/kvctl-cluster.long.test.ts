// kvctl cluster: starts, kills and restarts real processes from the command line.

import { spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts, reservePort } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';

const KVCTL = process.env['HEXKEEP_KVCTL'] ?? join(ROOT, 'dist', 'cli', 'kvctl.js');
const folder = temporaryFolder('kvctl-cluster');

interface Result {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs kvctl in the test's folder. */
function kvctl(...args: string[]): Promise<Result> {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [KVCTL, ...args], { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
    let [out, err] = ['', ''];
    child.stdout.on('data', (chunk) => (out += chunk));
    child.stderr.on('data', (chunk) => (err += chunk));
    child.once('close', (code) => resolve({ code, out, err }));
  });
}

const endpointsOf = (out: string): string[] => /^export KVCTL_ENDPOINTS=(.*)$/m.exec(out)?.[1]?.split(',') ?? [];

/** The reservations of kvctl end with its process, so the test takes them over before it restarts members. */
async function reserveMemberPorts(): Promise<void> {
  const record = readFileSync(join(folder, '.hexkeep', 'cluster.json'), 'utf8');
  for (const [, port] of record.matchAll(/127\.0\.0\.1:(\d+)/g)) await reservePort(Number(port));
}

/** member → state, from the table of `cluster status`. */
async function states(): Promise<Record<string, string>> {
  const { out } = await kvctl('cluster', 'status');
  const rows = [...out.matchAll(/^\| +(node\d) .*\| +([a-z ]+?) \|$/gm)];
  return Object.fromEntries(rows.map(([, name, state]) => [name, state]));
}

afterAll(async () => {
  if (existsSync(join(folder, '.hexkeep'))) await kvctl('cluster', 'down', '--remove');
  removeFolder(folder);
}, 30_000);

describe('a cluster of three', { timeout: 60_000 }, () => {
  let endpoints: string[] = [];

  it('starts and prints its endpoints', async () => {
    const { code, out, err } = await kvctl('cluster', 'up');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    await reserveMemberPorts();
    endpoints = endpointsOf(out);
    expect(endpoints).toHaveLength(3);
    expect(out).toContain(`\nexport ETCDCTL_ENDPOINTS=${endpoints.join(',')}\n`);
    expect(out).toMatch(/^node1 {2}http:\/\/127\.0\.0\.1:\d+ {2}pid \d+$/m);
    expect(await states()).toEqual({ node1: 'serving', node2: 'serving', node3: 'serving' });
    const [, pid] = /pid (\d+)/.exec(out) ?? [];
    expect(readFileSync(`/proc/${pid}/cmdline`, 'utf8')).toContain(
      '--compact-before-quota\0--auto-compaction-retention=3600000ms',
    );
    using client = new Client({ endpoints });
    await client.kv.put('a', '1');
  });

  it('is left alone by a second "up"', async () => {
    const { code, out, err } = await kvctl('cluster', 'up', '--nodes=3');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(endpointsOf(out)).toEqual(endpoints);
  });

  it('ignores a different --nodes, with a warning', async () => {
    const { code, out, err } = await kvctl('cluster', 'up', '--nodes=5');
    expect(code).toBe(0);
    expect(endpointsOf(out)).toEqual(endpoints);
    expect(err).toContain('Warning: --nodes 5 is ignored: the cluster in .hexkeep exists, with 3 members.');
  });

  it('keeps serving without a killed member, which can be restarted', async () => {
    expect((await kvctl('cluster', 'kill', 'node1')).code).toBe(0);
    // If node1 was the leader, the others are not healthy until their election ends.
    await expect.poll(states, { timeout: 20_000 }).toEqual({ node1: 'stopped', node2: 'serving', node3: 'serving' });
    using client = new Client({ endpoints });
    await client.kv.put('a', '2');
    expect((await kvctl('cluster', 'restart', 'node1')).out).toBe('node1 is back\n');
    expect(await states()).toEqual({ node1: 'serving', node2: 'serving', node3: 'serving' });
    using only = new Client({ endpoints: endpoints.slice(0, 1) });
    expect(Buffer.from((await only.kv.get('a'))?.value ?? []).toString()).toBe('2');
  });

  it("shows the tail of a member's log", async () => {
    const { out } = await kvctl('cluster', 'logs', 'node1', '--lines', '500');
    expect(out).toContain('ready to serve client requests');
    expect((await kvctl('cluster', 'logs', 'node1', '--lines', '1')).out.trim().split('\n')).toHaveLength(1);
  });

  it('keeps its data across "down" and "up"', async () => {
    expect((await kvctl('cluster', 'down')).code).toBe(0);
    expect(await states()).toEqual({ node1: 'stopped', node2: 'stopped', node3: 'stopped' });
    expect((await kvctl('cluster', 'up')).code).toBe(0);
    using client = new Client({ endpoints });
    expect(Buffer.from((await client.kv.get('a'))?.value ?? []).toString()).toBe('2');
  });

  it('adds a member while running, and restarts it with the others', async () => {
    const { code, out, err } = await kvctl('cluster', 'add');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    await reserveMemberPorts();
    expect(endpointsOf(out)).toEqual([...endpoints, expect.stringMatching(/^http:/)]);
    using only = new Client({ endpoints: endpointsOf(out).slice(3) });
    expect(await only.cluster.members()).toHaveLength(4);
    expect(Buffer.from((await only.kv.get('a'))?.value ?? []).toString()).toBe('2');
    expect((await kvctl('cluster', 'restart', 'node4')).out).toBe('node4 is back\n');
  });

  it('reports invalid commands', async () => {
    const unknown = await kvctl('cluster', 'kill', 'node9');
    expect(unknown.code).not.toBe(0);
    expect(unknown.err).toContain('there is no member "node9": write one of node1, node2, node3, node4');
    await kvctl('cluster', 'kill', 'node2');
    const dead = await kvctl('cluster', 'kill', 'node2');
    expect(dead.code).not.toBe(0);
    expect(dead.err).toContain('node2 is not running');
  });

  it('starts without a removed member, and reports that', async () => {
    await kvctl('cluster', 'kill', 'node4');
    expect((await kvctl('cluster', 'restart', 'node2')).code).toBe(0);
    using client = new Client({ endpoints });
    const gone = (await client.cluster.members()).find(({ name }) => name === 'node4');
    await client.cluster.remove(gone?.ID ?? 0n);
    const { code, out, err } = await kvctl('cluster', 'up');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(endpointsOf(out)).toEqual(endpoints);
    expect(out).toContain('\nnode4  not started: it was removed from the cluster\n');
    expect(await states()).toEqual({ node1: 'serving', node2: 'serving', node3: 'serving' });
  });

  it('is deleted with all its data by "down --remove"', async () => {
    expect((await kvctl('cluster', 'down', '--remove')).out).toBe('stopped and removed\n');
    expect(existsSync(join(folder, '.hexkeep'))).toBe(false);
  });
});

describe('without a cluster', { timeout: 30_000 }, () => {
  const refused = async (expected: string, ...args: string[]): Promise<void> => {
    const { code, err } = await kvctl('cluster', ...args);
    expect(code).not.toBe(0);
    expect(err).toContain(expected);
    expect(err).not.toMatch(/^\s+at /m);
  };

  it('every command reports that there is no cluster', async () => {
    for (const args of [['status'], ['down'], ['kill', 'node1'], ['restart', 'node1'], ['logs', 'node1']])
      await refused('there is no local cluster in', ...args, '--dir', 'elsewhere');
  });

  it('"up" rejects invalid options', async () => {
    await refused('--nodes: 10 is not between 1 and 9', 'up', '--nodes', '10');
    await refused('--nodes: 0 is not between 1 and 9', 'up', '--nodes=0');
    await refused('--base-port: 3 nodes would need ports up to 65551', 'up', '--base-port=65530');
    await refused('write a whole number', 'up', '--base-port=x');
    expect(existsSync(join(folder, '.hexkeep'))).toBe(false);
  });

  it('"up" refuses a port in use', async () => {
    const [port] = (await freePorts(1)) as [number];
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    await refused(`port ${port} is in use`, 'up', `--base-port=${port}`);
    await new Promise((resolve) => server.close(resolve));
  });

  it('an invalid cluster.json is reported', async () => {
    const dir = temporaryFolder('kvctl-record');
    writeFileSync(join(dir, 'cluster.json'), '{');
    await refused('cluster.json cannot be read', 'status', '--dir', dir);
    writeFileSync(join(dir, 'cluster.json'), '{"format":2}');
    await refused('is damaged, or another release of kvctl wrote it', 'status', '--dir', dir);
    removeFolder(dir);
  });

  it('a member that exits at once is reported with its last log lines', async () => {
    const dir = temporaryFolder('kvctl-broken');
    const [client, peer] = (await freePorts(2)) as [number, number];
    // Make the member's data directory a file, so that it cannot start.
    writeFileSync(join(dir, 'node1'), '');
    const member = {
      name: 'node1',
      clientUrl: `http://127.0.0.1:${client}`,
      peerUrl: `http://127.0.0.1:${peer}`,
      dataDir: join(dir, 'node1'),
      logFile: join(dir, 'node1.log'),
      pid: 0,
    };
    writeFileSync(join(dir, 'cluster.json'), JSON.stringify({ format: 1, token: 't', flags: [], members: [member] }));
    await refused('node1 exited: ', 'up', '--dir', dir);
    removeFolder(dir);
  });
});
