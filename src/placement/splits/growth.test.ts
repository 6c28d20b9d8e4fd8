import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { History, Standing } from '../../../proto/gen/remote.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { AlarmType, type RangeRequest } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import { testJobs } from '../../../test/support/fakes/jobs.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { NEWEST_CLUSTER_VERSION } from '../../features.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import { wireHistory } from '../../multiraft/remote/history-response.js';
import { movedSlots } from '../migration/key-move.js';
import { NO_SIZE } from '../replicas/partition-status.js';
import type { PlannerView } from '../replicas/planner.js';
import type { Router } from '../routing/router-types.js';
import { parseRules } from '../routing/routing-rules.js';
import { Growth } from './growth.js';

interface Setup {
  readonly members?: number;
  readonly regional?: readonly number[];
  readonly keys?: readonly string[];
  /** Whether the history has writes of the keys. */
  readonly written?: boolean;
  readonly liveBytes?: number;
  readonly sizeBytes?: number;
  readonly quotaBytes?: number;
  /** What becomes of a requested split. By default it is accepted, but never takes effect. */
  readonly outcome?: 'applied' | 'rejected';
}

/** A busy partition on three of nine members, and two unused partitions. */
function start({
  members = 9,
  regional = [],
  keys = ['a', 'b'],
  sizeBytes = 0,
  liveBytes = sizeBytes,
  quotaBytes = 0,
  outcome,
  written = false,
}: Setup = {}) {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const ids = Array.from({ length: members }, (_, i) => BigInt(i + 1));
  const alarms: unknown[] = [];
  const requested: string[] = [];
  const system = {
    leadership: { ready: true, term: 1 },
    onLeadership: () => {},
    store: {
      alarms,
      clusterVersion: NEWEST_CLUSTER_VERSION,
      quotaBytes,
      standby: { isReadOnly: false },
      memberTable: { members: new Map(ids.map((ID) => [ID, { ID }])), version: 1 },
      placement: {
        replicationFactor: 3,
        regions: new Map(regional.map((partition) => [partition, {}])),
        voters: new Map([[1, [1n, 2n, 3n]]]),
      },
      routing: { table: { pending: false }, numbersItself: false },
    },
    callLeader: async (_: unknown, body: Uint8Array) => {
      const { slots } = RoutingEdit.decode(body);
      requested.push(`${slots?.from} to ${slots?.to} after ${scheduler.nowMs / limits.growthSampleMs} polls`);
      if (outcome === 'rejected') throw errors.tooManyRuleChanges();
      if (outcome === 'applied' && slots) view.slots = new SlotMap(3, [], movedSlots(view.slots, slots));
    },
  };
  const kvs = keys.map((key) => ({ ...KeyValue.empty(), key: Buffer.from(key), value: Buffer.of() }));
  const writes = kvs.flatMap((kv) => Array(10).fill({ revision: 1, events: [{ type: 'put', sub: 0, kv }] }));
  const callLeader = async (method: PeerMethod) =>
    method === PeerMethod.readHistory
      ? History.encode(wireHistory(writes, 1))
      : Standing.encode({ leaderMemberId: 1n, busy: 900, appliedIndex: scheduler.nowMs, sizeBytes, liveBytes });
  const reader = {
    closedRevision: async () => (written ? 1 : 0),
    rangeAt: async () => ({ kvs, more: false }),
    range: async ({ key }: RangeRequest) => ({ response: { kvs: [{ key, value: Buffer.of() }] } }),
  };
  const view = { table: { rules: parseRules('') }, slots: new SlotMap(3, [], [{ first: 0, partition: 1 }]) };
  const router = {
    system,
    groups: [1, 2, 3].map((id) => ({ id, callLeader, reader })),
    routes: { view },
  } as unknown as Router;
  const creator = {
    has: (partition: number) => view.slots.owners.includes(partition) || regional.includes(partition),
    foundersFor: () => [2n, 3n, 4n],
    check: () => {},
  };
  const jobs = testJobs(router.system, runtime);
  const places = ids.map((id) => ({ id, zone: '', down: false }));
  const driver = { isIdle: true, view: () => ({ places }) as unknown as PlannerView, sizeOf: () => NO_SIZE };
  const growth = new Growth({ router, creator, driver, self: 1n, runtime, jobs, isConnected: () => true });
  const polls = (count: number) => scheduler.advance(count * limits.growthSampleMs);
  return { jobs, alarms, requested, polls, view, driver, growth, memberTable: system.store.memberTable };
}

it('requests a split after enough consecutive samples, and counts again from zero afterwards', async () => {
  const { jobs, alarms, requested, polls } = start();
  // The first sample gives no write rate yet.
  const first = 1 + limits.growthSamplesToSplit;
  await polls(2 * first);
  expect(requested).toEqual([first, 2 * first].map((poll) => `1 to 2 after ${poll} polls`));
  await polls(first - 1);
  alarms.push({ alarm: AlarmType.CORRUPT });
  await polls(1);
  alarms.pop();
  await polls(limits.growthSamplesToSplit - 1);
  expect(requested).toHaveLength(2);
  await polls(1);
  expect(requested).toHaveLength(3);
  jobs.close();
});

it('never splits into the partition of a placement rule', async () => {
  const { jobs, requested, polls } = start({ regional: [2, 3] });
  await polls(2 * limits.growthSamplesToSplit);
  expect(requested).toEqual([]);
  jobs.close();
});

const FIRST_DECISION = 1 + limits.growthSamplesToSplit;

it('waits while replicas move', async () => {
  const { jobs, requested, polls, driver } = start();
  driver.isIdle = false;
  await polls(2 * FIRST_DECISION);
  expect(requested).toEqual([]);
  driver.isIdle = true;
  await polls(FIRST_DECISION);
  expect(requested).toHaveLength(1);
  jobs.close();
});

it('reconsiders an indivisible partition when the members change', async () => {
  const { jobs, polls, growth, memberTable } = start({ keys: ['a'] });
  await polls(FIRST_DECISION);
  expect(growth.indivisible).toHaveLength(1);
  memberTable.version++;
  expect(growth.indivisible).toEqual([]);
  jobs.close();
});

it('waits longer after each failed attempt', async () => {
  const { jobs, requested, polls } = start({ outcome: 'rejected' });
  await polls(45);
  expect(requested).toEqual([4, 7, 12, 23].map((poll) => `1 to 2 after ${poll} polls`));
  jobs.close();
});

it('reconsiders an indivisible partition as soon as an operator adds a rule', async () => {
  const { jobs, requested, polls, view, growth } = start({ keys: ['a/x/1', 'a/x/2'] });
  view.table.rules = parseRules('a/ +1');
  view.slots = new SlotMap(3, view.table.rules, view.slots.runs);
  await polls(FIRST_DECISION);
  expect(requested).toEqual([]);
  expect(growth.indivisible).toEqual([{ partition: 1, goal: 'load', reason: expect.stringContaining('"a/x/"') }]);
  view.table.rules = parseRules('a/ +2');
  view.slots = new SlotMap(3, view.table.rules, view.slots.runs);
  await polls(limits.growthSamplesToSplit);
  expect(requested).toHaveLength(1);
  jobs.close();
});

it.each<[string, number, (cluster: ReturnType<typeof start>) => void]>([
  ['nothing else happens', 2, () => {}],
  ['an operator changes the rules', 1, ({ view }) => view.table.rules.push(...parseRules('x/ +1'))],
  ['an operator undoes the first', 1, ({ view }) => (view.slots = new SlotMap(3, [], [{ first: 0, partition: 1 }]))],
  ['an alarm is raised', 1, ({ alarms }) => alarms.push({ alarm: AlarmType.NOSPACE })],
])('plans two splits for three busy slots; if %s, it requests %i', async (_, splits, interfere) => {
  const cluster = start({ keys: ['a', 'b', 'c'], outcome: 'applied', written: true });
  await cluster.polls(FIRST_DECISION);
  interfere(cluster);
  await cluster.polls(1);
  cluster.alarms.length = 0;
  await cluster.polls(1);
  expect(cluster.requested).toHaveLength(splits);
  cluster.jobs.close();
});

it.each([
  [5, 0],
  [6, 1],
  [8, 1],
  [9, 2],
])('splits three busy slots only as far as %i members can hold the partitions apart', async (members, splits) => {
  const { jobs, requested, polls } = start({ members, keys: ['a', 'b', 'c'], outcome: 'applied', written: true });
  await polls(FIRST_DECISION + 2);
  expect(requested).toHaveLength(splits);
  jobs.close();
});

it.each([
  [700, 700, 1],
  [700, 100, 0],
  [500, 500, 0],
])('on five members, with %i bytes of which %i are current, splits %i times', async (sizeBytes, liveBytes, splits) => {
  const keys = Array.from({ length: 512 }, (_, i) => `key${i}`);
  const { jobs, requested, polls } = start({ members: 5, keys, sizeBytes, liveBytes, quotaBytes: 1_000 });
  await polls(limits.growthSamplesToSplit);
  expect(requested).toHaveLength(splits);
  jobs.close();
});
