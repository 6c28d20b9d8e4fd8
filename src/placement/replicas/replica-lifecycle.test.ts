import { expect, it } from 'vitest';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
import { type MovableGroup, ReplicaLifecycle, type ReplicaLifecycleOptions } from './replica-lifecycle.js';

it('keeps a replica for the grace period each time it becomes unwanted', async () => {
  const scheduler = new Scheduler();
  const voters = new Map<number, readonly NodeId[]>([[1, [2n, 3n]]]);
  let queries = 0;
  const group = {
    id: 1,
    isHere: true,
    leadership: { isLeader: false },
    store: { confState: { voters: [1n, 2n], votersOutgoing: [], learners: [], learnersNext: [] } },
    setElsewhere: () => {},
    // Called to check whether the replica may be discarded.
    callLeader: async () => {
      queries++;
      throw errors.noLeader();
    },
  } as unknown as MovableGroup;
  const store = {
    memberTable: { members: new Map(), regions: new Map() },
    placement: { voters, founders: new Map(), regions: new Map() },
  };
  const lifecycle = new ReplicaLifecycle({
    groups: [group],
    system: { store } as unknown as ReplicaLifecycleOptions['system'],
    existing: { has: () => true },
    self: 1n,
    runtime: scheduler.host().runtime,
    fail: (error) => expect.fail(String(error)),
  });
  const pollAfter = async (ms: number): Promise<number> => {
    await scheduler.advance(ms);
    lifecycle.poll();
    return queries;
  };
  expect(await pollAfter(0)).toBe(0);
  voters.set(1, [1n, 2n]);
  await pollAfter(limits.replicaKeepMs - 1);
  voters.set(1, [2n, 3n]);
  expect(await pollAfter(1)).toBe(0);
  expect(await pollAfter(limits.replicaKeepMs - 1)).toBe(0);
  expect(await pollAfter(1)).toBe(1);
  lifecycle.close();
});
