// A cluster without routing rules grows from 3 to 12 members and shrinks again, while the guide's dispatchers and a stock
// etcd client use it. The operator only adds and removes members.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFailed } from 'vitest';
import type { DoctorResponse } from '../../proto/gen/diagnostics.js';
import { PartitionsService, type RingPartition } from '../../proto/gen/hexkeep.js';
import { Client } from '../../src/client/index.js';
import type { LimitName } from '../../src/limits.js';
import { ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';
import { GuideCluster } from './guide-cluster.js';
import { GuideDispatchers } from './guide-dispatchers.js';
import { type SeenEvent, StockRides } from './stock-rides.js';

const [MEMBERS_MIN, MEMBERS_MAX, DISPATCHERS, LATE_LEASES] = [3, 12, 3, 8];
const CELLS = Array.from({ length: 200 }, (_, i) => `cell-${i}`);
const SETTLE_MS = 120_000;
const DOCTOR_MS = 30_000;
const POLL_MS = 500;

/** Members that share a few cores cannot be busy, so any steady load counts as busy, and decisions take seconds. */
const SCALED_LIMITS = {
  partitionSplitBusy: 0.001,
  partitionSplitWrites: 20,
  growthSampleMs: 1_500,
  growthSamplesToMerge: 5,
} satisfies Partial<Record<LimitName, number>>;

const ENVIRONMENT = {
  NODE_OPTIONS: `--import=${pathToFileURL(join(ROOT, 'dist/bench/scale-out/member/override-limits.js'))}`,
  HEXKEEP_BENCH_LIMITS: JSON.stringify(SCALED_LIMITS),
  // Without compaction, the dispatchers would print a warning.
  ETCD_COMPACT_BEFORE_QUOTA: 'true',
};

/** Waits until `count` partitions own the slots, each with a leader and with `replicas` members of its own. */
function untilBalanced(cluster: GuideCluster, count: number, replicas: number): Promise<RingPartition[]> {
  const probe = async (): Promise<RingPartition[] | false> => {
    const ring = await cluster.caller.unary(PartitionsService.ring, {});
    const used = ring.partitions.filter(({ slots }) => slots > 0);
    const voters = used.flatMap((partition) => partition.voters);
    const isApart = voters.length === count * replicas && new Set(voters).size === voters.length;
    const isLed = used.every(({ leaderMemberId }) => leaderMemberId !== 0n);
    return ring.keyMove === undefined && used.length === count && isApart && isLed && used;
  };
  return until(`${count} partitions with members of their own`, probe, SETTLE_MS, POLL_MS);
}

/** Checks that each acknowledged ride was requested and assigned once, in both the events and the stored keys. */
async function checkRides(rides: StockRides, dispatchers: GuideDispatchers): Promise<void> {
  const isRide = ({ key }: SeenEvent): boolean => key.includes('/ride-');
  const seen = (): SeenEvent[] => rides.events.filter(isRide);
  const { size } = rides.requested;
  await until('the last rides', () => dispatchers.assigned.length >= size && seen().length >= 3 * size, SETTLE_MS);
  const stored = (await rides.list('cells/')).filter(({ key }) => key.includes('/ride-'));
  const assignedAt = new Map(stored.map(({ key, mod_revision }) => [String(key), Number(mod_revision)]));
  const expected = [...rides.requested].flatMap(([request, revision]): SeenEvent[] => {
    const assignment = request.replace('/requests/', '/assigned/');
    const at = assignedAt.get(assignment) ?? 0;
    return [
      { type: 'Put', key: request, revision },
      { type: 'Delete', key: request, revision: at },
      { type: 'Put', key: assignment, revision: at },
    ];
  });
  expect(seen()).toEqual(expected.sort((a, b) => a.revision - b.revision));
  expect([stored.length, dispatchers.assigned.length, new Set(dispatchers.assigned).size]).toEqual([size, size, size]);
}

/** Whether each of the `count` partitions has about as many cells. */
async function isEven(cluster: GuideCluster, count: number, replicas: number): Promise<boolean> {
  const used = await untilBalanced(cluster, count, replicas);
  const locate = (cell: string) =>
    cluster.caller.unary(PartitionsService.locate, { key: Buffer.from(`cells/${cell}/owner`) });
  const places = await Promise.all(CELLS.map(locate));
  const shareOf = ({ number }: RingPartition): number =>
    places.filter(({ partition }) => partition === number).length / (CELLS.length / count);
  return used.map(shareOf).every((share) => share > 0.65 && share < 1.35);
}

/** Waits until `kvctl doctor` names a limit that matches, and resolves to all limits that it names. */
async function untilLimit(cluster: GuideCluster, pattern: RegExp): Promise<string> {
  let text = '';
  const probe = async (): Promise<boolean> => {
    // The exit code is ignored, because an overloaded test machine causes other findings.
    const { findings } = JSON.parse((await cluster.run('doctor', '-w', 'json')).stdout) as DoctorResponse;
    const notes = findings.filter(({ check }) => check === 'scale-limit');
    text = notes.map(({ summary, cause, action }) => `${summary} ${cause} ${action}`).join('\n');
    return pattern.test(text);
  };
  await until(`the finding ${pattern}`, probe, DOCTOR_MS, 2 * POLL_MS).catch((cause: unknown) => {
    throw new Error(`kvctl doctor says: ${text}`, { cause });
  });
  return text;
}

/** Writes pairs of cells together until `kvctl doctor` names that as the limit. */
async function crossPartitions(cluster: GuideCluster, rides: StockRides): Promise<void> {
  let isDone = false;
  const write = async (first: number): Promise<void> => {
    for (let i = first; !isDone; i++)
      await rides.putTogether([i, 7 * i + 1].map((n) => `cells/${CELLS[n % CELLS.length]}/total`));
  };
  const noticed = untilLimit(cluster, /^Transactions across partitions limit the writes\. \d+% of/m).finally(() => {
    isDone = true;
  });
  await Promise.all([noticed, write(0), write(CELLS.length / 2)]);
}

it.each([
  { settings: 'TLS, a login and automatic membership', isProduction: true, replicas: 5 },
  { settings: 'three replicas and kvctl member add', isProduction: false, replicas: 3 },
])('splits, balances and merges by itself with $settings', async ({ isProduction, replicas }) => {
  await using cluster = new GuideCluster({ isProduction, prefixes: ['cells/', 'riders/'], environment: ENVIRONMENT });
  onTestFailed(() => void process.stderr.write(cluster.logs()));
  const startMs = performance.now();
  const reached = (step: string): void =>
    console.log(`${Math.round((performance.now() - startMs) / 1_000)} s: ${step}`);
  await cluster.found(MEMBERS_MIN);
  if (replicas === 3) await cluster.kvctl('partition', 'balance', '--replication-factor=3');

  using client = new Client(cluster.access);
  const group = client.ownership.group('cells');
  await group.add(CELLS);
  await using dispatchers = new GuideDispatchers();
  await dispatchers.start(DISPATCHERS, cluster.access);
  const isShared = async (): Promise<boolean> => {
    const { workers, resources, unowned } = await group.status();
    const withShare = workers.filter((worker) => Math.abs(worker.resources - resources.length / DISPATCHERS) < 1);
    return unowned.length === 0 && withShare.length === DISPATCHERS;
  };
  await until('the dispatchers to share the cells', isShared, SETTLE_MS, POLL_MS);
  await using rides = new StockRides(cluster.access);
  await rides.hold('riders/early');
  await rides.start(CELLS);
  // A session that ends takes its keys with it, and its cells get new tokens.
  const owners = async (): Promise<unknown> =>
    (await group.status()).resources.map(({ id, owner }) => [id, owner?.name, owner?.token]);
  const ownersAtStart = await owners();
  await untilLimit(cluster, new RegExp(`Add members: ${2 * replicas} would divide the writes over 2 partitions\\.$`));
  reached('three members are busy');

  await cluster.grow(MEMBERS_MAX - MEMBERS_MIN);
  reached('twelve members are ready');
  const count = Math.floor(MEMBERS_MAX / replicas);
  await until('about as many cells in each partition', () => isEven(cluster, count, replicas), SETTLE_MS, 2 * POLL_MS);
  reached(`${count} partitions are even`);
  expect(await cluster.kvctl('routing', 'list')).toContain('cells/');
  const advice = `the cluster has 12\\. Add members: 15 would divide the writes over ${count + 1} partitions`;
  expect(await untilLimit(cluster, new RegExp(advice))).not.toMatch(/across partitions|does not split/);
  await crossPartitions(cluster, rides);
  // New leases are spread over the partitions, so some must outlive the merge of their partition.
  for (let i = 0; i < LATE_LEASES; i++) await rides.hold(`riders/late-${i}`);

  for (const member of cluster.members.slice(MEMBERS_MIN).reverse()) await cluster.remove(member);
  reached('nine members have left');
  await untilBalanced(cluster, 1, MEMBERS_MIN);
  reached('the partitions are merged');

  await rides.stop();
  reached(`${rides.requested.size} rides were requested`);
  expect([...rides.problems, ...dispatchers.problems]).toEqual([]);
  expect(await owners()).toEqual(ownersAtStart);
  expect(await rides.list('riders/')).toHaveLength(1 + LATE_LEASES);
  await checkRides(rides, dispatchers);
  expect(rides.requested.size).toBeGreaterThan(1_000);
});
