// A cluster without routing rules grows from 3 to 12 members and shrinks again, while the guide's dispatchers and a stock
// etcd client use it. The operator only adds and removes members.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFailed } from 'vitest';
import { PartitionsService, type RingPartition } from '../../proto/gen/hexkeep.js';
import { Client } from '../../src/client/index.js';
import type { LimitName } from '../../src/limits.js';
import type { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';
import { Deployment } from './deployment.js';
import { GuideDispatchers } from './guide-dispatchers.js';
import { type SeenEvent, StockRides } from './stock-rides.js';

const [MEMBERS_MIN, MEMBERS_MAX, DISPATCHERS] = [3, 12, 3];
const CELLS = Array.from({ length: 200 }, (_, i) => `cell-${i}`);
const SETTLE_MS = 120_000;
const POLL_MS = 500;

/** Members that share a few cores cannot be busy, so any steady load counts as busy, and decisions take seconds. */
const SCALED_LIMITS = {
  partitionSplitBusy: 0.001,
  partitionSplitWrites: 20,
  growthSampleMs: 1_000,
  growthSamplesToMerge: 5,
} satisfies Partial<Record<LimitName, number>>;

const ENVIRONMENT = {
  NODE_OPTIONS: `--import=${pathToFileURL(join(ROOT, 'dist/bench/scale-out/member/override-limits.js'))}`,
  HEXKEEP_BENCH_LIMITS: JSON.stringify(SCALED_LIMITS),
};

/** Waits until `count` partitions own the slots, each with a leader and with `replicas` members of its own. */
function untilBalanced(deployment: Deployment, count: number, replicas: number): Promise<RingPartition[]> {
  const probe = async (): Promise<RingPartition[] | false> => {
    const ring = await deployment.caller(deployment.members[0] as Member).unary(PartitionsService.ring, {});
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

it.each([
  { settings: 'default settings', variables: {}, replicas: 5 },
  { settings: 'three replicas', variables: { ETCD_REPLICATION_FACTOR: '3' }, replicas: 3 },
])('splits, balances and merges by itself with $settings', async ({ variables, replicas }) => {
  const deployment = new Deployment('hexkeep');
  await using _ = { [Symbol.asyncDispose]: () => deployment.close() };
  onTestFailed(() => void process.stderr.write(deployment.logs()));
  deployment.environment = { ...ENVIRONMENT, ...variables };
  await deployment.bootstrap(MEMBERS_MIN);
  const endpoints = deployment.members.map(({ endpoint }) => endpoint);

  using client = new Client({ endpoints });
  const group = client.ownership.group('cells');
  await group.add(CELLS);
  await using dispatchers = new GuideDispatchers();
  await dispatchers.start(DISPATCHERS, endpoints);
  const isShared = async (): Promise<boolean> => {
    const { workers, unowned } = await group.status();
    const hasShare = workers.map(({ state, resources }) => state === 'active' && resources > 0.3 * CELLS.length);
    return unowned.length === 0 && hasShare.filter(Boolean).length === DISPATCHERS;
  };
  await until('the dispatchers to share the cells', isShared, SETTLE_MS, POLL_MS);
  await using rides = new StockRides(endpoints);
  await rides.start(CELLS);
  // A session that ends takes its keys with it, and its cells get new tokens.
  const held = async (): Promise<unknown> => ({
    owners: (await group.status()).resources.map(({ id, owner }) => [id, owner?.name, owner?.token]),
    rider: (await rides.list('riders/')).map(({ lease, create_revision }) => [lease, create_revision]),
  });
  const heldAtStart = await held();

  while (deployment.members.length < MEMBERS_MAX) await deployment.add();
  const count = Math.floor(MEMBERS_MAX / replicas);
  await untilBalanced(deployment, count, replicas);
  const isEven = async (): Promise<boolean> => {
    const caller = deployment.caller(deployment.members[0] as Member);
    const locate = (cell: string) => caller.unary(PartitionsService.locate, { key: Buffer.from(`cells/${cell}/x`) });
    const places = await Promise.all(CELLS.map(locate));
    const shares = (await untilBalanced(deployment, count, replicas)).map(
      ({ number }) => places.filter(({ partition }) => partition === number).length / (CELLS.length / count),
    );
    return shares.every((share) => share > 0.65 && share < 1.35);
  };
  await until('the partitions to have about as many cells each', isEven, SETTLE_MS, 2 * POLL_MS);

  while (deployment.members.length > MEMBERS_MIN) await deployment.remove(deployment.members.at(-1) as Member);
  await untilBalanced(deployment, 1, MEMBERS_MIN);

  await rides.stop();
  expect([...rides.problems, ...dispatchers.problems]).toEqual([]);
  expect(await held()).toEqual(heldAtStart);
  await checkRides(rides, dispatchers);
  expect(rides.requested.size).toBeGreaterThan(1_000);
});
