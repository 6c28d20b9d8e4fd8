// The clusters of a seed. Most are small, because the cost of a simulated second grows with the square of the members.

import type { NodeConfig } from '../../../src/config.js';
import type { ClusterEvents } from '../../sim/cluster.js';
import { LARGE_MEMBERS, makeLarge } from '../../sim/large-shape.js';
import { Dice } from '../model/profile.js';
import { Site } from './site.js';

/**
 * - `small`: every member has all keys.
 * - `partitioned`: two or three members have one replica of each partition, and the operator changes the layout.
 * - `large`: see large-shape.ts.
 * - `unreplicated`: three members have one partition each, and one of them may be lost.
 */
const SHAPES = { small: 75, partitioned: 20, large: 0.7, unreplicated: 4.3 };
const STANDBY_SHARE = 0.85;
const GROWS = { partitions: 0, grows: true };

export type Shape = keyof typeof SHAPES;

export interface Clusters {
  readonly shape: Shape;
  readonly cluster: Site;
  /** The standby, and a machine for test clusters. */
  readonly others: { readonly standby: Site; readonly copy: Site } | undefined;
}

function drawSettings(shape: Shape, dice: Dice): { sizes: readonly number[]; config: Partial<NodeConfig> } {
  switch (shape) {
    case 'small':
      return {
        sizes: [1, 1, 1, 1, 1, 1, 1, 1, 1, 3],
        config: dice.pick([{ partitions: 1 }, { partitions: 2 }, GROWS]),
      };
    case 'partitioned':
      return { sizes: [2, 2, 3], config: { ...GROWS, replicationFactor: 1 } };
    case 'large':
      return { sizes: [LARGE_MEMBERS], config: dice.pick([GROWS, GROWS, { partitions: 4 }, { partitions: 6 }]) };
    case 'unreplicated':
      return { sizes: [3], config: { partitions: 3, replicationFactor: 1 } };
  }
}

export function drawClusters(seed: number, events: ClusterEvents): Clusters {
  const dice = new Dice(seed);
  const shape = dice.weighted(SHAPES);
  const { sizes, config } = drawSettings(shape, dice);
  const timing = { heartbeatMs: dice.pick([100, 200, 200, 200]) };
  const cluster = new Site(seed, dice.pick(sizes), { ...config, ...timing }, events);
  const standbySize = shape === 'unreplicated' ? 1 : dice.pick(sizes);
  const standby = dice.chance(STANDBY_SHARE) ? new Site(cluster, standbySize, timing, events) : undefined;
  if (shape === 'large') for (const one of [cluster, standby ?? []].flat()) makeLarge(one);
  return { shape, cluster, others: standby && { standby, copy: new Site(standby, 1, timing, events) } };
}
