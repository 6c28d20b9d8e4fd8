// A cluster works as before after years of use (docs/design/ageing.md).

import { expect, it } from 'vitest';
import { type Age, ageCluster } from '../../../jepsen-lite/sim/ageing.js';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { makePlan } from '../../../jepsen-lite/sim/plan.js';
import { runPlan } from '../../../jepsen-lite/sim/run.js';
import { summarize } from '../../../jepsen-lite/sim/summary.js';
import { limits } from '../../../src/limits.js';
import { seeds } from '../../support/seeds.js';

const WAIT_MS = 20_000;
const RESTARTS = 2_000;
const FORMER_MEMBERS = 5_000;

const ageOf = (at: number): Age => ({ index: at, term: at, revision: at, uptimeMs: at, formerMembers: FORMER_MEMBERS });

it.each(seeds(6))('an aged cluster has no anomaly under faults, seed %i', async (seed) => {
  const plan = makePlan(seed, { features: ['aged'], safetyMs: 3_000 });
  expect(summarize(await runPlan(plan)).anomalies).toEqual([]);
});

it.each([
  { boundary: 2 ** 31, partitions: 1 },
  { boundary: 2 ** 32, partitions: 2 },
])('counts across $boundary, and replaces a member after 5,000 others', async ({ boundary, partitions }) => {
  const cluster = new SimCluster(1, 3, { partitions, strictReconfigCheck: false });
  const { world } = cluster;
  const start = boundary - 2;
  await cluster.startAll();
  await ageCluster(cluster, ageOf(start));
  const client = cluster.client('client');
  const revisions: number[] = [];
  for (const value of ['a', 'b', 'c', 'd']) {
    for (const name of cluster.names) cluster.crash(name);
    await cluster.startAll();
    revisions.push((await world.wait(client.kv.put('key', value), WAIT_MS)).revision);
  }
  if (partitions === 1) expect(revisions).toEqual([1, 2, 3, 4].map((i) => start + i));
  else expect([...new Set([start, ...revisions])].sort((a, b) => a - b)).toEqual([start, ...revisions]);

  const removed = cluster.node('n3')?.services.memberId as bigint;
  cluster.forget('n3');
  await world.wait(client.cluster.remove(removed), WAIT_MS);
  const member = await world.wait(client.cluster.add([peerUrlOf('n4')]), WAIT_MS);
  cluster.addNode('n4', member?.ID);
  await cluster.startAll();
  await world.until('the new member has its replicas', WAIT_MS, () => cluster.isPlaced);

  const joined = cluster.client('joined', { endpoints: ['n4:2379'] });
  const past = await world.wait(joined.kv.get('key', { revision: revisions[2] as number }), WAIT_MS);
  expect(past).toMatchObject({ createRevision: revisions[0], modRevision: revisions[2], version: 3 });
  const system = cluster.node('n4')?.services.router.system;
  expect(system?.status().term).toBeGreaterThan(boundary);
  expect(system?.status().applied).toBeGreaterThan(boundary);
  expect(system?.store.memberTable.removed.size).toBe(FORMER_MEMBERS + 1);
  expect(cluster.failures).toEqual([]);
  cluster.closeClients();
});

it('leaves no more files and records after thousands of restarts and terms than after a hundred', async () => {
  const cluster = new SimCluster(1, 1, { snapshotCount: 50, catchUpEntries: 10 });
  const { world } = cluster;
  const { disk } = cluster.machine('n1');
  const client = cluster.client('client');
  const [files, records]: [number[], number[]] = [[], []];
  for (let life = 1; life <= RESTARTS; life++) {
    await cluster.startAll();
    const { revision } = await world.wait(client.kv.put(`key${life % 20}`, `${life}`), WAIT_MS);
    if (life % 50 === 0) {
      await world.wait(client.kv.compact(revision, { physical: true }), WAIT_MS);
      await world.advance(2_000);
      files.push(disk.blockFiles('/n1/member/state').size);
      records.push(disk.contents('/n1/member/state').size);
    }
    if (life % 2 === 0) await world.wait(cluster.node('n1')?.stop() as Promise<void>, WAIT_MS);
    cluster.crash('n1');
  }
  await cluster.startAll();
  expect(cluster.status('n1')?.term).toBeGreaterThan(RESTARTS);
  expect(Math.max(...files)).toBeLessThanOrEqual(limits.shortSegmentsMerged + 1);
  expect(Math.max(...records)).toBeLessThan(2 * (records[1] as number));
  expect(cluster.failures).toEqual([]);
  cluster.closeClients();
});
