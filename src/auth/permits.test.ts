// Rule U4 of docs/design/rules.md for removed members: a disconnected one keeps serving until its last authorization
// lease (permit) expires.

import { expect, it, vi } from 'vitest';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { track } from '../../test/support/fakes/txn-cluster.js';
import { FakeTxnGroup } from '../../test/support/fakes/txn-group.js';
import type { NodeId } from '../raft/raft-types.js';
import { Permits } from './permits.js';

const ELECTION_MS = 1_000;
const PERMIT_MS = 4 * ELECTION_MS;

it.each([
  ['just before', 0, PERMIT_MS],
  ['one permit period before', PERMIT_MS, PERMIT_MS],
  ['long before', 2 * PERMIT_MS, 0],
])('a user change waits for any permit of a member that was removed %s the election', async (_, agoMs, waitMs) => {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const system = await FakeTxnGroup.open({ id: 0, take: async () => 1, timers: runtime.timers });
  const permits = new Permits({ system, self: 1n, runtime, electionMs: ELECTION_MS });
  (system.store.memberTable.removed as Set<NodeId>).add(2n);
  permits.follow(1, true);
  await scheduler.advance(agoMs);
  await system.lead();

  const settled = track(permits.settle(1).then(() => scheduler.nowMs - agoMs));
  await scheduler.advance(2 * PERMIT_MS);
  expect(settled.value).toBe(waitMs);
  permits.close();
});

it('reports the expiry of a permit after it has happened, although the timer fires early', async () => {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const system = await FakeTxnGroup.open({ id: 0, take: async () => 1, timers: runtime.timers });
  await system.lead();
  const after = runtime.timers.after.bind(runtime.timers);
  vi.spyOn(runtime.timers, 'after').mockImplementation((ms, fn) => after(ms > 1 ? ms - 1 : ms, fn));
  const permits = new Permits({ system, self: 1n, runtime, electionMs: ELECTION_MS });
  Object.defineProperty(system.store.users, 'enabled', { value: true });
  const validity: boolean[] = [];
  permits.onLapse = () => validity.push(permits.isValid);
  permits.follow(1, false);
  await scheduler.advance(2 * PERMIT_MS);
  expect(validity).toEqual([false]);
  permits.close();
});
