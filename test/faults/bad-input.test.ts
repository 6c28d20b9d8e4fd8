// Operator mistakes and machine failures: the server exits with a nonzero code and one line that says what is wrong and
// what to do, and no acknowledged write is lost.

import { existsSync, mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../support/harness/cluster.js';
import { Member, type MemberOptions } from '../support/harness/member.js';
import { sleep } from '../support/harness/wait.js';

const clusters: Cluster[] = [];
const started: Member[] = [];

afterEach(async () => {
  await Promise.all(started.splice(0).map((m) => m.kill()));
  await Promise.all(clusters.splice(0).map((c) => c.close()));
});

/** Creates a one-member cluster, and starts it if `running` is true. */
async function single(running: boolean): Promise<{ cluster: Cluster; member: Member }> {
  const options = { kind: 'hexkeep', size: 1 } as const;
  const cluster = await (running ? Cluster.start(options) : Cluster.create(options));
  clusters.push(cluster);
  return { cluster, member: cluster.members[0] as Member };
}

const END_MS_MAX = 15_000;

/** Starts a member configured like `like` and expects it to exit. Resolves to the single line that gives the reason. */
async function refusal(like: Member, changes: Partial<MemberOptions> = {}): Promise<string> {
  const member = new Member({ ...like.options, ...changes });
  started.push(member);
  member.start();
  return reason(member);
}

async function reason(member: Member): Promise<string> {
  const code = await Promise.race([member.exited, sleep(END_MS_MAX).then(() => 'still running')]);
  expect(code, member.log).toBe(1);
  const lines = member.log.split('\n').filter((line) => line !== '' && !line.startsWith('{'));
  expect(lines, member.log).toHaveLength(1);
  return lines[0] ?? '';
}

const VALUE = Buffer.alloc(1_000, 'v');

async function fill(cluster: Cluster, member: Member, count: number): Promise<void> {
  const caller = cluster.caller(member);
  for (let i = 0; i < count; i++) await caller.unary(KVService.put, { key: Buffer.from(`k${i}`), value: VALUE });
}

async function countKeys(cluster: Cluster, member: Member): Promise<number> {
  const everything = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]), countOnly: true };
  return (await cluster.caller(member).unary(KVService.range, everything)).count;
}

describe('an invalid configuration is refused', () => {
  it.each([
    ['an unknown flag', ['--data-dri=x'], /data-dri.*data-dir/],
    ['a flag without a number', ['--heartbeat-interval=soon'], /heartbeat-interval/],
    ['a bad URL', ['--listen-client-urls=127.0.0.1'], /listen-client-urls.*http/],
    ['a flag that cannot be honoured', ['--discovery-token=abc'], /discovery-token/],
    ['timeouts that do not fit', ['--heartbeat-interval=1000', '--election-timeout=1500'], /election-timeout/],
    ['an initial cluster without this member', ['--initial-cluster=other=http://127.0.0.1:1'], /initial.cluster/],
  ])('%s', async (_, flags, says) => {
    const { member } = await single(false);
    expect(await refusal(member, { flags })).toMatch(says);
  });

  it('an invalid value in the configuration file, reported after the unknown keys', async () => {
    const { cluster, member } = await single(false);
    mkdirSync(cluster.folder, { recursive: true });
    const file = join(cluster.folder, 'kvd.yaml');
    writeFileSync(file, 'name: n1\ndata-dri: x\nelection-timeout: soon\n');
    expect(await refusal(member, { flags: [`--config-file=${file}`] })).toMatch(
      /kvd\.yaml: election-timeout.*data-dri/,
    );
  });
});

describe('a protection that would be lost stops the start before anything is created', () => {
  it.each([
    ['--encryption-key-file=', /--encryption-key-file is empty/],
    ['--client-cert-auth', /--client-cert-auth has no effect on http:/],
    ['--backup-retention=1h', /--backup-retention has no effect without --backup-target/],
  ])('%s', async (flag, says) => {
    const { member } = await single(false);
    expect(await refusal(member, { flags: [flag] })).toMatch(says);
    expect(existsSync(member.options.dataDir)).toBe(false);
  });
});

describe('data directories', () => {
  it("determine the member's identity regardless of the --initial-* flags, and a mismatch is logged", async () => {
    const { cluster, member } = await single(true);
    await fill(cluster, member, 10);
    await member.stop();
    // If a flag is repeated, the last value wins.
    const flags = ['--initial-cluster=other=http://127.0.0.1:1', '--initial-cluster-state=existing'];
    const again = new Member({ ...member.options, token: 'another', flags });
    started.push(again);
    again.start();
    await again.ready();
    expect(await countKeys(cluster, again)).toBe(10);
    await again.stop();
    const third = new Member({ ...member.options, token: 'another' });
    started.push(third);
    third.start();
    await third.ready();
    expect(third.log).toContain('--initial-* flags are ignored: the data belongs to cluster ');
  });

  it('in use by another process are refused, without disturbing that process', async () => {
    const { cluster, member } = await single(true);
    await fill(cluster, member, 5);
    expect(await refusal(member)).toMatch(/in use|already/);
    await fill(cluster, member, 10);
    expect(await countKeys(cluster, member)).toBe(10);
  });

  it('that cannot be written are refused', async () => {
    const { member } = await single(false);
    // Not even root can create a directory in /proc.
    expect(await refusal(member, { dataDir: '/proc/hexkeep-test' })).toMatch(/\/proc\/hexkeep-test/);
  });

  it('that are files are refused', async () => {
    const { cluster, member } = await single(false);
    const file = join(cluster.folder, 'file');
    writeFileSync(file, '');
    expect(await refusal(member, { dataDir: file })).toMatch(/is a file, not a folder: choose another --data-dir/);
  });

  it('with a damaged identity file are refused', async () => {
    const { member } = await single(true);
    await member.stop();
    truncateSync(join(member.options.dataDir, 'member', 'identity.json'), 10);
    expect(await refusal(member)).toMatch(/identity\.json/);
  });
});

describe('a port in use is refused', () => {
  it.each(['clientPort', 'peerPort'] as const)('%s', async (which) => {
    const { member } = await single(false);
    const port = member.options[which];
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    try {
      expect(await refusal(member)).toMatch(new RegExp(`${port}.*in use|in use.*${port}`));
      expect(started.at(-1)?.log, 'a port conflict must not be blamed on the cluster').not.toContain('its cluster');
    } finally {
      await new Promise((resolve) => server.close(resolve));
    }
  });
});

/** The store's files that contain data. */
function dataFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(log|ldb|sst)$/.test(name))
    .map((name) => join(folder, name))
    .filter((file) => readFileSync(file).length > 2_000);
}

describe('damaged stores', () => {
  it('are detected, reported, and not served', async () => {
    const { cluster, member } = await single(true);
    await fill(cluster, member, 200);
    await member.stop();
    const files = dataFiles(member.options.dataDir);
    expect(files.length).toBeGreaterThan(0);
    for (const file of files) {
      const bytes = readFileSync(file);
      // Corrupt the middle of the file, avoiding the header and the tail, where a torn write is tolerated.
      for (let i = Math.floor(bytes.length / 2); i < bytes.length / 2 + 64; i++) bytes[i] = (bytes[i] ?? 0) ^ 0xff;
      writeFileSync(file, bytes);
    }
    expect(await refusal(member)).toMatch(new RegExp(member.options.dataDir));
  });
});
