// A cluster serves soon after it starts, without waiting for an election timeout (one second here).

import { describe, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { seeds } from '../../support/seeds.js';

const SOON_MS = 250;

const shapes = [1, 3, 5].flatMap((nodes) => [1, 4].map((partitions) => ({ nodes, partitions })));

describe('starting a cluster', () => {
  it.each(shapes)(
    'takes less than an election timeout, on bootstrap and on restart ($nodes nodes, $partitions partitions)',
    async (shape) => {
      for (const seed of seeds(5)) {
        const cluster = new SimCluster(seed, shape.nodes, { partitions: shape.partitions });
        await cluster.startAll(SOON_MS);
        for (const name of cluster.names) cluster.crash(name);
        await cluster.startAll(SOON_MS);
      }
    },
  );
});
