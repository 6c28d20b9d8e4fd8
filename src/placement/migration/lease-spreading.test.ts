import { expect, it } from 'vitest';
import { RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { testJobs } from '../../../test/support/fakes/jobs.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import type { Runtime } from '../../runtime/ports.js';
import { startLeaseSpreading } from './lease-spreading.js';

const READY = { clusterVersion: 5, standby: { isReadOnly: false }, placement: { recovery: undefined } };

const settled = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

it.each([
  ['the cluster is a standby', { standby: { isReadOnly: true } }],
  ['a partition is being recovered', { placement: { recovery: { phase: RecoveryPhase.FENCED } } }],
])('assigns no lease range while %s, and does so afterwards', async (_, obstacle) => {
  const slots = [{ partition: 1 }, { partition: 2 }];
  const routing = { table: RoutingTable.decode(RoutingTable.encode({ leaseHomes: 1, slots })) };
  const store = { ...READY, ...obstacle, routing };
  const retries: (() => void)[] = [];
  const runtime = {
    clock: { wallMs: () => 1 },
    timers: { after: (_ms: number, retry: () => void) => retries.push(retry) },
  } as unknown as Runtime;
  const system = { store, leadership: { ready: true, term: 1 }, onLeadership() {} } as unknown as GroupHandle;
  startLeaseSpreading(system, testJobs(system, runtime), {
    exclusively: (work) => work({} as LeaderTerm),
    publish: async (_before, table) => void Object.assign(routing, { table }),
    usedPrefixes: async () => [],
  });
  await settled();
  expect(routing.table.leaseRanges).toEqual([]);

  Object.assign(store, READY);
  for (const retry of retries) retry();
  await settled();
  expect(routing.table.leaseRanges).toMatchObject([{ partition: 2, active: true }]);
});
