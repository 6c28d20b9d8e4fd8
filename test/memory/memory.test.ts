import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { KVService, PutRequest } from '../../proto/gen/rpc.js';
import { Code } from '../../src/errors.js';
import { createApi } from '../../src/server/api.js';
import { createMethods } from '../../src/server/methods.js';
import { FakeNode } from '../fakes/node.js';
import { Cluster } from '../harness/cluster.js';
import { Flood } from './flood.js';
import { ROWS, VALUE_BYTES } from './rows.js';
import { runRow, work } from './run.js';

it('the table has a row for every RPC', async () => {
  const methods = createMethods(createApi((await FakeNode.create()).services));
  expect(new Set(ROWS.map(({ path }) => path))).toEqual(new Set(methods.map(({ path }) => path)));
});

it.runIf(process.platform === 'linux').each(['Auth/Authenticate', 'KV/Txn, reading', 'Watch/Watch'])(
  'a member with 1 GiB serves another user during 1,000 times %s',
  async (name) => {
    const [row] = ROWS.filter((each) => each.name === name);
    if (row === undefined) throw new Error(`no row ${name}`);
    await runRow(row, 2_000);
  },
);

it('a burst of 1,000 large puts does not cost the leader its leadership', { timeout: 180_000 }, async () => {
  // The whole burst writes 9 GB to three members; its first seconds are the worst.
  const burstMs = process.env['HEXKEEP_WHOLE_BURST'] === undefined ? 4_000 : 150_000;
  await using cluster = await Cluster.start({ kind: 'hexkeep' });
  const leader = await cluster.leader();
  const { raftTerm } = await cluster.status(leader);
  const request = PutRequest.encode({ key: Buffer.from('a/k'), value: Buffer.alloc(VALUE_BYTES) });
  const options = { path: KVService.put.path, request, token: undefined, count: 1_000, isStream: false, reads: true };
  const flood = new Flood(leader.endpoint, options);
  const follower = cluster.members.find((member) => member !== leader) ?? leader;
  try {
    for (const endMs = performance.now() + burstMs; performance.now() < endMs && flood.outcomes.length < 1_000; ) {
      await work(cluster.caller(follower));
      await sleep(50);
    }
  } finally {
    flood.close();
  }
  expect(new Set(flood.outcomes.map(({ code }) => code))).toEqual(new Set([Code.ok]));
  for (const member of cluster.members) expect((await cluster.status(member, 5_000)).raftTerm).toBe(raftTerm);
});
