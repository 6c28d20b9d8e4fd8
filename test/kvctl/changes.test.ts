// `kvctl changes` against a real member.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { type Outcome, type RunOptions, requireKvctl, run } from './run.js';

let cluster: Cluster;
let client: Client;
let lease: bigint;

beforeAll(async () => {
  requireKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
  lease = (await client.lease.grant(600)).id;
  await client.kv.put('other', 'x');
  await client.kv.put('jobs/ä', 'one\ntwo', { lease });
  await client.kv.put(Buffer.from('jobs/\xff', 'latin1'), Buffer.of(0x80));
  await client.kv.deletePrefix('jobs/');
  await client.kv.compact(3);
  await client.roles.add('jobs');
  await client.roles.grant('jobs', 'read', { prefix: 'jobs/' });
  for (const [user, role] of [
    ['root', 'root'],
    ['alice', 'jobs'],
  ] as const) {
    await client.users.add(user, 'secret');
    await client.users.grantRole(user, role);
  }
  await client.users.enable();
}, 40_000);

afterAll(async () => {
  client.close();
  await cluster.close();
});

const changes = (line: string, options: RunOptions = {}): Promise<Outcome> =>
  run('kvctl', ['changes', `--endpoints=${cluster.endpoints[0]}`, '--user=alice:secret', ...line.split(' ')], options);

test('prints the changes under a prefix for a user who may read only that prefix', async () => {
  const { code, stdout, stderr } = await changes('jobs/ --from-revision=3', { until: /"resume":6}\n/ });
  const lines = Buffer.from(stdout, 'latin1').toString().trimEnd().split('\n');
  const binary = { key_base64: 'am9icy//' };
  const hex = lease.toString(16).padStart(16, '0');
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    {
      revision: 3,
      type: 'put',
      key: 'jobs/ä',
      value: 'one\ntwo',
      create_revision: 3,
      version: 1,
      lease: hex,
      resume: 4,
    },
    { revision: 4, type: 'put', ...binary, value_base64: 'gA==', create_revision: 4, version: 1, resume: 5 },
    // A reader that stops here has not seen all of revision 5.
    { revision: 5, type: 'delete', key: 'jobs/ä', resume: 5 },
    { revision: 5, type: 'delete', ...binary, resume: 6 },
  ]);
  expect([code, stderr]).toEqual([0, '']);
});

test.each([
  ['jobs/ --from-revision=2', 'history before revision 3 has been compacted'],
  ['jobs/ --from-revision=7', 'is in the future: the cluster is at revision 5'],
  ['--from-revision=3', 'permission denied'],
])('%s fails', async (line, message) => {
  expect(await changes(line)).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(message) });
});
