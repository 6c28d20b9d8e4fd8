// Tests get --at, history and undo against a real member, and undo against etcd.
// Needs: etcd

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Client, textOf } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { sleep } from '../support/harness/wait.js';
import { KVCTL, type Outcome, ResidentKvctl, requireKvctl, run } from './run.js';

describe.each(['hexkeep', 'etcd'] as const)('undo on %s', { timeout: 30_000 }, (kind) => {
  let cluster: Cluster;
  let resident: ResidentKvctl;
  let client: Client;
  let folder: string;

  beforeAll(async () => {
    requireKvctl();
    resident = new ResidentKvctl();
    folder = mkdtempSync(join(tmpdir(), 'hexkeep-undo-'));
    cluster = await Cluster.start({ kind, size: 1 });
    client = new Client({ endpoints: cluster.endpoints });
  }, 40_000);

  afterAll(async () => {
    client.close();
    resident.close();
    await cluster.close();
    rmSync(folder, { recursive: true, force: true });
  });

  const kvctl = (line: string): Promise<Outcome> =>
    resident.run(line.split(' '), { env: { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' } });
  const put = async (key: string, value: string, lease = 0n): Promise<number> =>
    (await client.kv.put(key, value, { lease })).revision;
  const state = async (prefix: string): Promise<string[]> =>
    (await client.kv.prefix(prefix)).kvs.map(({ key, value }) => `${textOf(key)}=${textOf(value)}`);

  test('previews, refuses a stale preview, applies, and has nothing left to do', async () => {
    for (const key of ['a/0', 'a/1', 'a/2']) await put(key, 'old');
    const to = await put('a/3', 'old');
    await client.kv.delete('a/1');
    await put('a/2', 'new');
    await put('a/4', 'new');
    const undo = `undo --prefix=a/ --to=${to}`;
    const { stdout } = await kvctl(undo);
    expect(stdout).toContain('create  a/1: "old"\nupdate  a/2: "new" -> "old"\ndelete  a/4: "new"\n');
    const confirm = `${undo} ${/--unchanged-since.*/.exec(stdout)?.[0]}`;
    await client.kv.delete('a/0');
    expect((await kvctl(confirm)).stderr).toContain('keys were deleted after the preview');
    await put('a/5', 'new');
    expect(await kvctl(confirm)).toMatchObject({ code: 1, stderr: expect.stringContaining('"a/5" was written') });
    expect(await state('a/')).toEqual(['a/2=new', 'a/3=old', 'a/4=new', 'a/5=new']);
    expect((await kvctl(`${undo} --yes --max-txn-ops=3`)).stdout).toContain('in 3 transactions');
    expect(await state('a/')).toEqual(['a/0=old', 'a/1=old', 'a/2=old', 'a/3=old']);
    expect(JSON.parse((await kvctl(`${undo} --yes -w json`)).stdout)).toMatchObject({ transactions: 0 });
  });

  if (kind === 'hexkeep') {
    test('refuses an empty revision or file name', async () => {
      const to = await put('e/0', 'old');
      await put('e/0', 'new');
      const undo = `undo --prefix=e/ --to=${to} --yes`;
      expect((await kvctl(`${undo} --unchanged-since=`)).stderr).toContain('write a whole number');
      expect((await kvctl(`${undo} --from-snapshot=`)).stderr).toContain('Error: --from-snapshot is empty');
      expect(await state('e/')).toEqual(['e/0=new']);
    });

    test('fails if its output is closed before it has applied the changes', async () => {
      const to = await put('p/0', 'old');
      await put('p/0', 'new');
      const args = ['undo', '--prefix=p/', `--to=${to}`, '--yes', `--endpoints=${cluster.endpoints[0]}`];
      const child = spawn(process.execPath, [KVCTL, ...args], { env: cleanEnvironment() });
      child.stdout.destroy();
      expect([(await once(child, 'exit'))[0], await state('p/')]).toEqual([1, ['p/0=new']]);
    });
  }

  test('fills transactions up to the default limit', async () => {
    const to = Math.max(...(await Promise.all(Array.from({ length: 130 }, (_, i) => put(`m/${i}`, 'v')))));
    await kvctl('del m/ --prefix');
    expect((await kvctl(`undo --prefix=m/ --to=${to} --yes`)).stdout).toContain('in 2 transactions');
    expect(await state('m/')).toHaveLength(130);
  });

  test('revives no lock and makes no leased key permanent', async () => {
    const [{ id: ended }, { id: alive }] = [await client.lease.grant(600), await client.lease.grant(600)];
    await put('l/ended', 'v', ended);
    await put(`l/lock/${alive.toString(16)}`, '', alive);
    const to = await put('l/service', 'v', alive);
    await kvctl('del l/ --prefix');
    await client.lease.revoke(ended);
    await put('l/new', 'v', alive);
    expect((await kvctl(`undo --prefix=l/ --to=${to} --yes`)).stdout).toContain('Nothing to undo; 4 skipped');
    await kvctl(`undo --prefix=l/ --to=${to} --yes --restore-leased`);
    expect(await state('l/')).toEqual(['l/new=v', 'l/service=v']);
    await client.lease.revoke(alive);
    expect(await state('l/')).toEqual([]);
  });

  test('lists history and reads at a time, as far as the server can', async () => {
    await put('h', 'one');
    // The map has a sample of the put a second later.
    if (kind === 'hexkeep') await sleep(2_200);
    const time = new Date().toISOString();
    await client.kv.delete('h');
    await put('h', 'two');
    const lines = (await kvctl('history h -w json')).stdout.trim().split('\n');
    const changes = lines.map((line) => JSON.parse(line)).map(({ type, value }) => value ?? type);
    expect(changes).toEqual(kind === 'etcd' ? ['two'] : ['two', 'DELETE', 'one']);
    const read = await kvctl(`get h --at=${time}`);
    if (kind === 'etcd') return expect(read.stderr).toContain('does not record times');
    expect(read.stdout).toBe('h\none\n');
    expect((await kvctl(`history h --since=${time}`)).stdout).toMatch(/^.*PUT {2}two\n.*DELETE\n$/);
    expect((await kvctl('history h --limit=1')).stderr).toContain('older changes');
    expect((await kvctl('get h --at=1w')).stderr).toContain('has recorded times since');
    await kvctl(`undo --prefix=h --to=${time} --yes`);
    expect(await state('h')).toEqual(['h=one']);
  });

  if (kind === 'hexkeep')
    test('reads a continuous backup', async () => {
      const backup = join(folder, 'backup');
      const to = await put('b/1', 'old');
      const env = { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' };
      await run('kvctl', ['backup', 'run', backup], { env, untilError: /wrote a full snapshot/ });
      await client.kv.compact(await put('b/1', 'new'));
      expect((await kvctl(`undo --prefix=b/ --to=${to} --yes --from-backup=${backup}`)).code).toBe(0);
      expect(await state('b/')).toEqual(['b/1=old']);
    });

  test('reads a snapshot file once the history is compacted, and rejects a damaged one', async () => {
    const file = join(folder, 'snapshot');
    const to = await put('s/1', 'old');
    await put('s/1', 'later');
    await kvctl(`snapshot save ${file}`);
    await client.kv.compact(await put('s/2', 'new'));
    const undo = `undo --prefix=s/ --to=${to} --yes`;
    expect((await kvctl(undo)).stderr).toContain('--from-backup or --from-snapshot');
    writeFileSync(`${file}.cut`, readFileSync(file).subarray(0, -8));
    expect((await kvctl(`${undo} --from-snapshot=${file}.cut`)).code).toBe(1);
    expect(await state('s/')).toEqual(['s/1=later', 's/2=new']);
    expect((await kvctl(`${undo} --from-snapshot=${file}`)).code).toBe(0);
    expect(await state('s/')).toEqual(['s/1=old']);
  });
});
