// The search world "scale": the model's workload on up to 12 members, most of which have no replica of a given partition.

import type { SimCluster } from '../../sim/cluster.js';
import { makeLarge, spread } from '../../sim/large-shape.js';
import { operator } from '../cluster/operator.js';
import { runScenario } from '../cluster/run-scenario.js';
import type { Activity, Scene } from '../cluster/scene.js';
import { userChanges } from '../cluster/user-changes.js';
import { Dice } from '../model/profile.js';
import type { SeedResult } from '../types.js';
import { aimedFaults } from './aimed-faults.js';
import { largeCluster, restored, switchedOver } from './disasters.js';
import { automaticGrowth, resizes } from './growth.js';
import { checkSystemLog, finalState } from './invariants.js';
import { loadPreviousRelease } from './previous-release.js';
import { drawScaleProfile } from './profile.js';
import { RollingUpgrade } from './rolling-upgrade.js';
import { drawScenario } from './scenario.js';

export async function runSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const dice = new Dice(seed);
  const scenario = drawScenario(seed, dice);
  const { plan, aimedMs, resizesMs, isLarge, recoversFrom } = scenario;
  const { upgradeAtMs } = plan;
  const previous = upgradeAtMs === undefined ? undefined : await loadPreviousRelease();
  const profile = isLarge
    ? { ...drawScaleProfile(dice, 'space'), deletesFrom: 'a' }
    : drawScaleProfile(dice, scenario.growsFor);
  let upgrade: RollingUpgrade | undefined;
  const prepare = (cluster: SimCluster): void => {
    cluster.network.slowness = scenario.networkSlowness;
    if (isLarge) makeLarge(cluster);
    checkSystemLog(cluster);
    if (previous !== undefined) upgrade = new RollingUpgrade(cluster, dice, previous);
  };
  const activities = (scene: Scene): Activity[] => [
    aimedFaults(scene, aimedMs),
    resizes(scene, resizesMs),
    ...(upgrade === undefined ? [] : [upgrade.activity(scene)]),
    ...(scenario.growsFor === undefined ? [] : [automaticGrowth(scene, scenario.growsFor)]),
    ...(scenario.changesRules || dice.chance(0.1) ? [operator(scene)] : []),
    ...(plan.tokens !== undefined && dice.chance(0.5) ? [userChanges(scene)] : []),
    ...(isLarge ? [largeCluster(scene)] : []),
    ...(recoversFrom === 'standby' ? [switchedOver(scene)] : []),
    ...(recoversFrom === 'snapshot' || recoversFrom === 'backup' ? [restored(scene, recoversFrom)] : []),
    finalState(scene),
  ];
  const eventsMs = [...aimedMs, ...resizesMs, ...(upgradeAtMs === undefined ? [] : [upgradeAtMs, upgradeAtMs])];
  const setUp = isLarge ? spread : undefined;
  return runScenario(scenario, { dice, profile, activities, eventsMs, prepare, setUp, trace });
}
