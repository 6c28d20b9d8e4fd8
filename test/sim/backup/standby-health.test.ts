// What `kvctl endpoint health` says about a cluster that no longer serves.

import { expect, it } from 'vitest';
import { probeQuorum } from '../../../cli/kvctl/quorum-probe.js';
import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { FORCE, promote, withStandby } from './two-sites.js';

function probe(cluster: SimCluster): Promise<void> {
  const connection = cluster.connection('operator');
  return probeQuorum(connection).finally(() => connection.close());
}

it('finds a former primary healthy after a switchover, but not once it is superseded', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    await scene.sleep(2_000);
    await expect(probe(first)).resolves.toBeUndefined();
    await promote(first, FORCE);
    await scene.sleep(5_000);
    await expect(probe(second)).rejects.toThrow(/switched over/);
  }));
