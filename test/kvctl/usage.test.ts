// Tests `kvctl du` and `kvctl top` against a real member.

import { credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KV } from '../../src/client/grpc.js';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { type Outcome, ResidentKvctl, requireKvctl } from './run.js';

let cluster: Cluster;
let resident: ResidentKvctl;
let writer: Client;

const kvctl = (line: string): Promise<Outcome> =>
  resident.run(line.split(' '), { env: { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' } });

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  writer = new Client({ endpoints: cluster.endpoints });
  await Promise.all(Array.from({ length: 20 }, (_, i) => writer.kv.put(`big/a/${i}`, 'x'.repeat(10_000))));
  await Promise.all(Array.from({ length: 300 }, () => writer.kv.put('hot/k', 'v')));
  await writer.kv.put(Buffer.from('\x1b[2J\n\xff', 'latin1'), '');
}, 40_000);

afterAll(async () => {
  writer.close();
  resident.close();
  await cluster.close();
});

test('du shows a tree with readable sizes and escaped keys', async () => {
  expect((await kvctl('du --depth=2')).stdout.split('\n').slice(0, 7)).toEqual([
    '    TOTAL  SHARE       LIVE   HISTORY  KEYS  PREFIX',
    '206.3 KiB   100%  195.5 KiB  10.2 KiB    22  *',
    '196.0 KiB    95%  195.5 KiB       0 B    20    big/*',
    '196.0 KiB    95%  195.5 KiB       0 B    20      big/a/*',
    ' 10.3 KiB     5%        6 B  10.2 KiB     1    hot/*',
    ' 10.3 KiB     5%        6 B  10.2 KiB     1      hot/k',
    '     35 B     0%        6 B       0 B     1    "\\x1b[2J\\n\\xff"',
  ]);
});

test('du sorts, limits and prints JSON', async () => {
  expect(JSON.parse((await kvctl('du --sort=history --limit=1 -w json')).stdout).prefixes).toMatchObject([
    { keys: 22 },
    { prefix: 'hot/', kind: 'prefix', keys: 1, live_bytes: 6, history_bytes: 299 * 35 },
    { kind: 'other', keys: 21 },
  ]);
});

test.each(['du a b', 'du --depth=7', 'du --sort=size', 'du --separator=::', 'top --window=1h', 'top --limit=0'])(
  '"%s" is refused',
  async (line) =>
    expect(await kvctl(line)).toMatchObject({ code: 128, stderr: expect.stringMatching(/^Error: .*must|accepts/) }),
);

test('top blames the readers of large ranges, not the client with the most requests', async () => {
  using reader = new Client({ endpoints: cluster.endpoints });
  for (let i = 0; i < 4; i++) await reader.kv.prefix('big/');
  const streamer = new KV(cluster.endpoints[0]?.replace('http://', '') ?? '', credentials.createInsecure());
  for (let i = 0; i < 3; i++)
    await streamer.rangeStream({ key: Buffer.from('big/'), rangeEnd: Buffer.from('big0') }).toArray();
  streamer.close();
  const { callers, prefixes } = JSON.parse((await kvctl('top --interval=100ms -w json')).stdout);
  const roles = callers.map(
    ({ prefix, reads = 0, writes = 0 }: { prefix: string; reads?: number; writes?: number }) => [
      prefix,
      reads > 0,
      writes > 0,
    ],
  );
  expect(roles).toEqual([
    ['big/', true, false],
    ['big/', true, false],
    ['big/', false, true],
  ]);
  expect(prefixes[0]).toMatchObject({ prefix: 'big/', caller: callers[0].caller });
  const { stdout } = await kvctl('top --interval=100ms --sort=writes');
  expect(stdout).toMatch(/\n\nLOAD .* PREFIX +MAIN CALLER\n/);
  expect(stdout.endsWith('\n')).toBe(true);
  expect(stdout).toMatch(/HOT KEY +MAIN CALLER\n.* hot\/k +127\.0\.0\.1:\d+\n/);
  expect(stdout).not.toContain('\x1b');
});
