// The entries that a replica applies during NOSPACE. They bypass the checks of the member that admits a request.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { AlarmAction, AlarmType, MaintenanceService, SpaceReserve, TxnRequest } from '../../../proto/gen/rpc.js';
import { op } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { type ApplyResult, CommandKind } from '../../../src/mvcc/state-machine-types.js';

const WAIT_MS = 10_000;

it.each([
  [9, 'FULL_RESERVE', 'refused, as by release 0.5.0'],
  [10, 'NO_RESERVE', 'refused'],
  [10, 'FULL_RESERVE', 'applied'],
] as const)('at cluster version %i, a transaction with %s is %s', async (clusterVersion, reserve, outcome) => {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  await cluster.startAll();
  using client = cluster.client('main');
  const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE };
  await cluster.world.wait(client.call(MaintenanceService.alarm, alarm, 'write'), WAIT_MS);
  const system = cluster.node('n1')?.services.router.system;
  // This is the version at which an old log replays the entry.
  Object.assign(system?.store.memberTable ?? {}, { clusterVersion });
  const entry = TxnRequest.encode({ success: [op.put('a', '')], reserve: SpaceReserve[reserve] });
  const proposed = new Promise<ApplyResult | undefined>((resolve) =>
    cluster.machine('n1').run(() => resolve(system?.propose(CommandKind.txn, entry, WAIT_MS))),
  );
  const result = await cluster.world.wait(proposed, WAIT_MS);
  expect(errors.noSpace.is(result?.error)).toBe(outcome !== 'applied');
  expect((await cluster.world.wait(client.kv.get('a'), WAIT_MS)) !== undefined).toBe(outcome === 'applied');
});
