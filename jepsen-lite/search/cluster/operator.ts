// Administrative requests beside the workload. Any of them may fail, but none may change what the workload sees.

import { RoutingService } from '../../../proto/gen/hexkeep.js';
import { sleep } from '../../../src/runtime/sleep.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Dice } from '../model/profile.js';
import type { Scenario } from './scenario.js';

/** The first folders of the workload's keys. */
const PREFIXES = ['a/', 'b/', 'c/'];

export async function operate(cluster: SimCluster, { plan, changesRules }: Scenario, dice: Dice): Promise<void> {
  const { world } = cluster;
  const endMs = world.nowMs + plan.safetyMs;
  const weights = { ...dice.swarm({ defragment: 1, hash: 1, snapshot: 1 }), rule: changesRules ? 8 : 0, nothing: 1 };
  while (world.nowMs < endMs) {
    const client = cluster.client('operator', { endpoints: [`${dice.pick(cluster.names)}:2379`] });
    const prefix = Buffer.from(dice.pick(PREFIXES));
    const actions: Record<keyof typeof weights, () => Promise<unknown>> = {
      defragment: () => client.maintenance.defragment(),
      hash: () => client.maintenance.hashKv(),
      async snapshot() {
        for await (const _piece of client.maintenance.snapshot());
      },
      rule: () =>
        dice.chance(0.6)
          ? client.call(RoutingService.add, { rule: { prefix, segments: 1 } }, 'write')
          : client.call(RoutingService.remove, { prefix }, 'write'),
      async nothing() {},
    };
    const close = (): void => client.close();
    void actions[dice.weighted(weights)]().then(close, close);
    await sleep(world, dice.scale(20, 2_000));
  }
}
