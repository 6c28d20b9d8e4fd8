// Tests --wal-dir with the real kvd and kvctl, on volumes that also contain other programs' files.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';

const folder = temporaryFolder('wal-dir');
afterAll(() => removeFolder(folder));

const at = (name: string): string => join(folder, name);

function kvctl(...args: string[]): [status: number | null, stderr: string] {
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'dist', 'cli', 'kvctl.js'), ...args]);
  return [status, String(stderr)];
}

it('a member with --wal-dir is backed up, and restored to another WAL directory', async () => {
  for (const volume of ['data', 'wal', 'new-data', 'new-wal']) {
    mkdirSync(at(`${volume}/lost+found`), { recursive: true });
    writeFileSync(at(`${volume}/lost+found/1`), 'foreign');
  }
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const withMember = async (data: string, wal: string, use: (client: Client) => Promise<void>): Promise<void> => {
    const member = new Member({
      kind: 'hexkeep',
      name: 'm0',
      clientPort,
      peerPort,
      dataDir: at(data),
      initialCluster: `m0=${peerUrl}`,
      token: 'wal',
      flags: [`--wal-dir=${at(wal)}`],
      nodeOptions: [],
    });
    member.start();
    await member.ready();
    using client = new Client({ endpoints: [member.endpoint] });
    await use(client).finally(() => member.kill());
    expect(readdirSync(at(wal))).toEqual(expect.arrayContaining(['000001.segment', 'lost+found']));
    expect(existsSync(at(`${data}/member/log`))).toBe(false);
  };
  const founding = ['--name=m0', `--initial-cluster=m0=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const restore = (data: string, wal: string): ReturnType<typeof kvctl> =>
    kvctl('snapshot', 'restore', at('backup'), ...founding, `--data-dir=${at(data)}`, `--wal-dir=${at(wal)}`);

  await withMember('data', 'wal', async (client) => {
    await client.kv.put('key', 'value');
    expect(kvctl(`--endpoints=127.0.0.1:${clientPort}`, 'snapshot', 'save', at('backup'))[0]).toBe(0);
  });
  expect(restore('refused', 'wal')).toEqual([1, expect.stringMatching(/wal-dir ".*" is not empty/)]);
  expect([existsSync(at('refused')), existsSync(at('wal/000001.segment'))]).toEqual([false, true]);
  expect(restore('new-data', 'new-wal')).toEqual([0, expect.stringContaining('keys 1')]);
  await withMember('new-data', 'new-wal', async (client) => expect(await client.kv.getText('key')).toBe('value'));
}, 60_000);
