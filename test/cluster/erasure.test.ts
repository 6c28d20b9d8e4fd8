// Erasing data on real members: also in LevelDB's own files, and in reused log files.

import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { Client, op } from '../../src/client/index.js';
import { occurrences, placesIn } from '../support/disk-search.js';
import { Cluster } from '../support/harness/cluster.js';

const TIMEOUT_MS = 60_000;
const secret = (): string => randomBytes(18).toString('base64url');

it('no file of three members has a deleted key or value after a compaction and a defragmentation', async () => {
  await using cluster = await Cluster.start({ kind: 'hexkeep', flags: ['--partitions=3'] });
  using client = new Client({ endpoints: cluster.endpoints, callTimeoutMs: TIMEOUT_MS });
  const { kv } = client;
  const defragmentAll = async (): Promise<void> => {
    for (const endpoint of cluster.endpoints) {
      using one = new Client({ endpoints: [endpoint] });
      await one.maintenance.defragment({ timeoutMs: TIMEOUT_MS });
    }
  };
  const people = Array.from({ length: 12 }, () => ({ name: secret(), small: secret(), large: secret() }));
  const puts = people.flatMap(({ name, small, large }) => [
    op.put(`${name}/small`, small),
    op.put(`${name}/large`, large + randomBytes(100_000).toString('hex')),
  ]);
  for (let at = 0; at < puts.length; at += 6)
    await kv
      .txn()
      .do(...puts.slice(at, at + 6))
      .commit();
  const kept = secret();
  await kv.put('kept', kept);
  // This moves the keys into LevelDB's tables.
  await defragmentAll();
  for (const { name } of people) await kv.deletePrefix(`${name}/`, { prevKv: true, idempotencyKey: secret() });
  await kv.compact((await kv.put('later', '')).revision, { physical: true });
  const secrets = people.flatMap((person) => Object.values(person));
  const found = (needles: readonly string[]): string[][] =>
    cluster.members.map(({ options }) => occurrences(placesIn(options.dataDir), needles));
  for (const one of found(secrets)) expect(one).not.toEqual([]);

  let isWriting = true;
  const writes = (async (): Promise<number> => {
    let count = 0;
    while (isWriting) await kv.put('busy', `${++count}`);
    return count;
  })();
  await defragmentAll().finally(() => {
    isWriting = false;
  });
  const count = await writes;
  expect(found(secrets)).toEqual([[], [], []]);
  for (const one of found([kept])) expect(one).not.toEqual([]);
  expect(cluster.logs(200_000)).not.toContain('sending a snapshot');

  await Promise.all(cluster.members.map((member) => member.stop()));
  await cluster.startAll();
  expect([await kv.getText('kept'), await kv.getText('busy')]).toEqual([kept, `${count}`]);
  expect(found(secrets)).toEqual([[], [], []]);
});
