// The workload of a seed: few keys in many folders, so that most transactions and ranges span partitions.

import type { Goal } from '../../../src/placement/splits/cluster-load.js';
import { type Dice, drawProfile, type Profile } from '../model/profile.js';

export const VALUE_PREFIX = 'value:';

export function drawScaleProfile(dice: Dice, growsFor: Goal | undefined): Profile {
  const drawn = drawProfile(dice);
  const usesLeases = dice.chance(0.4);
  return {
    ...drawn,
    callers: dice.scale(40, 200),
    pauseMsMax: dice.pick([0, 0, 5]),
    keys: dice.scale(12, 150),
    folders: dice.chance(0.1) ? 1 : dice.scale(4, 20),
    keysPerPutMax: dice.pick([3, 10, 30]),
    // History cannot move, so it must not be what fills the cluster.
    valueBytesMax: dice.scale(8, growsFor === 'space' ? 100 : 1_000),
    valuePrefix: VALUE_PREFIX,
    watchStreams: dice.below(7),
    watchesPerStream: dice.scale(1, 4),
    watchActionChance: dice.pick([0.05, 0.1, 0.3]),
    weights: {
      ...drawn.weights,
      get: dice.scale(5, 60),
      txn: dice.scale(10, 80),
      putMany: dice.scale(1, 15),
      // A partition is not split for load if many transactions would span the two parts.
      ...(growsFor === 'load' && { txn: 2, putMany: 0.3 }),
      ...(usesLeases && { put: 30, grant: 3, revoke: 5, keepAlive: 2, timeToLive: 2 }),
      // Callers spend most of their time waiting for transactions. These requests are cheap, and fit in between.
      ...(growsFor === undefined && { get: dice.scale(150, 600), list: dice.scale(10, 60), put: dice.scale(30, 100) }),
    },
    chances: {
      ...drawn.chances,
      lease: usesLeases ? 0.6 : 0.05,
      // The run lasts until these leases have expired.
      shortTtl: dice.chance(0.15) ? 0.4 : 0,
      idempotent: dice.pick([0, 0.2, 0.7]),
    },
  };
}
