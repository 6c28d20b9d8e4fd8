import { expect, it } from 'vitest';
import { Standing } from '../../../proto/gen/remote.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import type { RangeRequest } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import { testJobs } from '../../../test/support/fakes/jobs.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { movedSlots } from '../migration/key-move.js';
import type { Router } from '../routing/router-types.js';
import { parseRules } from '../routing/routing-rules.js';
import { Growth } from './growth.js';

interface Setup {
  readonly members?: number;
  readonly regional?: readonly number[];
  readonly keys?: readonly string[];
  readonly valueBytes?: number;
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
  valueBytes = 0,
  sizeBytes = 0,
  quotaBytes = 0,
  outcome,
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
      quotaBytes,
      standby: { isReadOnly: false },
      memberTable: { members: new Map(ids.map((ID) => [ID, { ID }])), leaving: new Set() },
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
  const callLeader = async () =>
    Standing.encode({ leaderMemberId: 1n, busy: 900, appliedIndex: scheduler.nowMs, sizeBytes });
  const kvs = keys.map((key) => ({ key: Buffer.from(key), lease: 0n, value: Buffer.of() }));
  const value = Buffer.alloc(valueBytes);
  const reader = {
    closedRevision: async () => 0,
    rangeAt: async () => ({ kvs, more: false }),
    range: async ({ key }: RangeRequest) => ({ response: { kvs: [{ key, value }] } }),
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
  new Growth({ router, creator, self: 1n, runtime, jobs, isConnected: () => true });
  const polls = (count: number) => scheduler.advance(count * limits.growthSampleMs);
  return { jobs, alarms, requested, polls, view };
}

it('requests a split after enough consecutive samples, and counts again from zero afterwards', async () => {
  const { jobs, alarms, requested, polls } = start();
  // The first sample gives no write rate yet.
  const first = 1 + limits.growthSamplesToSplit;
  await polls(first + limits.growthSamplesToSplit);
  const steps = [first, first + limits.growthSamplesToSplit];
  expect(requested).toEqual(steps.map((poll) => `1 to 2 after ${poll} polls`));
  await polls(limits.growthSamplesToSplit - 1);
  alarms.push('no space');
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

it.each([
  [300, 1],
  [400, 0],
])('checks the quota against the estimated size of the moved keys (%i bytes)', async (valueBytes, splits) => {
  // The planner assumes that half of the reported size moves, which fits.
  const { jobs, requested, polls } = start({ valueBytes, sizeBytes: 550, quotaBytes: 1_000 });
  await polls(FIRST_DECISION);
  expect(requested).toHaveLength(splits);
  jobs.close();
});

it('waits longer after each failed attempt', async () => {
  const { jobs, requested, polls } = start({ outcome: 'rejected' });
  await polls(45);
  expect(requested).toEqual([4, 7, 12, 23].map((poll) => `1 to 2 after ${poll} polls`));
  jobs.close();
});

it('reconsiders an indivisible partition as soon as an operator adds a rule', async () => {
  const { jobs, requested, polls, view } = start({ keys: ['a/x/1', 'a/x/2'] });
  view.table.rules = parseRules('a/ +1');
  view.slots = new SlotMap(3, view.table.rules, view.slots.runs);
  await polls(FIRST_DECISION);
  expect(requested).toEqual([]);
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
  ['an alarm is raised', 1, ({ alarms }) => alarms.push('no space')],
])('plans two splits for three busy slots; if %s, it requests %i', async (_, splits, interfere) => {
  const cluster = start({ keys: ['a', 'b', 'c'], outcome: 'applied' });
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
  const { jobs, requested, polls } = start({ members, keys: ['a', 'b', 'c'], outcome: 'applied' });
  await polls(3 * FIRST_DECISION);
  expect(requested).toHaveLength(splits);
  jobs.close();
});

it.each([
  ['its current keys', limits.partitionSplitBytes / 512, 1],
  ['history', 0, 0],
])('on four members, splits a busy partition whose size is %s only for its size', async (_, valueBytes, splits) => {
  const keys = Array.from({ length: 512 }, (_, i) => `key${i}`);
  const { jobs, requested, polls } = start({ members: 4, keys, valueBytes, sizeBytes: limits.partitionSplitBytes });
  await polls(FIRST_DECISION);
  expect(requested).toHaveLength(splits);
  jobs.close();
});
