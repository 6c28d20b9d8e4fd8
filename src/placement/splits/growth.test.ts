import { expect, it } from 'vitest';
import { Standing } from '../../../proto/gen/remote.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { SlotMap } from '../../../proto/slots.js';
import { Scheduler } from '../../../test/fakes/scheduler.js';
import { limits } from '../../limits.js';
import type { Router } from '../routing/router-types.js';
import { Growth } from './growth.js';

/** A busy partition on three of four members, and one unused partition. Requested splits never take effect. */
function start(regional: readonly number[] = []) {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const alarms: unknown[] = [];
  const requested: string[] = [];
  const system = {
    leadership: { ready: true },
    store: {
      alarms,
      quotaBytes: 0,
      standby: { isReadOnly: false },
      memberTable: { members: new Map([1n, 2n, 3n, 4n].map((ID) => [ID, { ID }])), leaving: new Set() },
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
    },
  };
  const callLeader = async () => Standing.encode({ leaderMemberId: 1n, busy: 900, appliedIndex: scheduler.nowMs });
  const kvs = ['a', 'b'].map((key) => ({ key: Buffer.from(key), lease: 0n, value: Buffer.of() }));
  const reader = { closedRevision: async () => 0, rangeAt: async () => ({ kvs, more: false }) };
  const router = {
    system,
    groups: [1, 2].map((id) => ({ id, callLeader, reader })),
    routes: { view: { table: { rules: [] }, slots: new SlotMap(2, [], [{ first: 0, partition: 1 }]) } },
  } as unknown as Router;
  const creator = {
    has: (partition: number) => partition === 1 || regional.includes(partition),
    foundersFor: () => [2n, 3n, 4n],
    check: () => {},
  };
  const growth = new Growth({ router, creator, self: 1n, runtime, isConnected: () => true });
  const polls = (count: number) => scheduler.advance(count * limits.growthSampleMs);
  return { growth, alarms, requested, polls };
}

it('requests a split after enough consecutive samples, and counts again from zero afterwards', async () => {
  const { growth, alarms, requested, polls } = start();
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
  growth.close();
});

it('never splits into the partition of a placement rule', async () => {
  const { growth, requested, polls } = start([2]);
  await polls(2 * limits.growthSamplesToSplit);
  expect(requested).toEqual([]);
  growth.close();
});
