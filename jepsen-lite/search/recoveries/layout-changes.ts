// An operator's splits, merges and routing rules.

import { PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Scene } from '../library/scene.js';

const PREFIXES = ['eu/', 'eu/rides/', 'fares/', 'tolls/'];

/** Requests one change that is valid in the current layout, and resolves when its keys have moved. */
export async function changeLayout(scene: Scene, cluster: SimCluster): Promise<void> {
  const view = cluster.node(cluster.leader ?? '')?.services.router.routes.view;
  if (view === undefined || view.table.pending) return;
  const { owners, table } = view;
  const from = scene.pick(owners);
  const to = [1, 2, 3, 4].find((partition) => !owners.includes(partition));
  const operator = cluster.client('operator', { callTimeoutMs: 30_000 });
  try {
    if (to !== undefined && scene.chance(1 / owners.length)) {
      scene.trace?.(`a split of ${from} to ${to}`);
      await operator.call(PartitionsService.split, { from, to }, 'write');
    } else if (scene.chance(0.4)) {
      const into = scene.pick(owners.filter((partition) => partition !== from));
      scene.trace?.(`a merge of ${from} into ${into}`);
      await operator.call(PartitionsService.merge, { from, into }, 'write');
    } else {
      const prefix = Buffer.from(scene.pick(PREFIXES));
      const exists = table.rules.some((rule) => prefix.equals(rule.prefix));
      scene.trace?.(`the rule for ${prefix} is ${exists ? 'removed' : 'added'}`);
      if (exists) await operator.call(RoutingService.remove, { prefix }, 'write');
      else await operator.call(RoutingService.add, { rule: { prefix, segments: 1 } }, 'write');
    }
  } finally {
    operator.close();
  }
}
