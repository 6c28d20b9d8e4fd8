// The search world "cluster": the model's workload on a simulated cluster, while keys and replicas move and members fail.

import { features } from '../../../src/features.js';
import type { SimDiskBehaviour } from '../../runtime/disk-behaviour.js';
import type { SimCluster } from '../../sim/cluster.js';
import { type Load, runPlan } from '../../sim/run.js';
import { Dice, drawProfile } from '../model/profile.js';
import { Workload } from '../model/workload.js';
import type { SeedResult } from '../types.js';
import { Bursts } from './bursts.js';
import { ClusterTarget } from './cluster-target.js';
import { forwardAsEarlierRelease } from './earlier-peers.js';
import { logIn } from './logins.js';
import { operator } from './operator.js';
import { runProcedure } from './procedures.js';
import { quotas } from './quotas.js';
import { drawScenario } from './scenario.js';
import { Scene } from './scene.js';
import { sessions } from './sessions.js';
import { standby } from './standby.js';
import { CheckingTracer } from './tracer.js';
import { userChanges } from './user-changes.js';

const KEYS_MAX = 500;
const VALUE_BYTES_MAX = 4_000;
/** Longer than the workload waits, so that it reports what is missing. */
const FINISH_MS = 1_000_000;

export async function runSeed(
  seed: number,
  trace?: (line: string) => void,
  requestsMax = Infinity,
): Promise<SeedResult> {
  const dice = new Dice(seed);
  const scenario = drawScenario(seed, dice);
  const { plan, config, focus } = scenario;
  const drawn = drawProfile(dice);
  const profile = {
    ...drawn,
    // Leases and compactions span partitions, and the usual mix has few of them in a run of this length.
    weights: {
      ...drawn.weights,
      ...(dice.chance(0.3) && { grant: 4, revoke: 4, keepAlive: 8, timeToLive: 4, leases: 1 }),
      ...(dice.chance(0.3) && { compact: 4 }),
      ...focus?.weights,
      // The model does not know the leases of the sessions.
      ...(scenario.hasSessions && { leases: 0 }),
      // A standby stops for good if its source compacts what it lacks.
      ...(scenario.hasStandby && dice.chance(0.6) && { compact: 0 }),
    },
    chances: { ...drawn.chances, ...(dice.chance(0.3) && { lease: 0.7, shortTtl: 0.7 }), ...focus?.chances },
    watchStreams: dice.below(6),
    keys: Math.min(drawn.keys, KEYS_MAX),
    valueBytesMax: Math.min(drawn.valueBytesMax, VALUE_BYTES_MAX),
    // Many callers share each round of consensus, which makes a request cheap.
    callers: dice.scale(16, 200),
    pauseMsMax: dice.pick([0, 0, 5]),
    ...focus?.profile,
  };
  trace?.(JSON.stringify({ ...scenario, profile }));
  const result = { operations: 0, anomalies: [] as string[] };
  const tracer = scenario.isTraced ? new CheckingTracer(result.anomalies) : undefined;
  const load = async (cluster: SimCluster): Promise<Load> => {
    const { world } = cluster;
    const disks: SimDiskBehaviour[] = [...cluster.nodes.values()].map(({ disk }) => disk);
    for (const disk of disks) disk.entriesPerRead = dice.pick([5, 100, 1_000, 1_000]);
    const target = new ClusterTarget(cluster, scenario, dice, await world.wait(logIn(cluster, dice), FINISH_MS));
    const workload = new Workload({ world, target, dice, profile, trace });
    const scene = new Scene({ cluster, scenario, dice, workload, target, result, trace });
    const activities = [
      operator(scene),
      ...(scenario.hasSessions ? [sessions(scene)] : []),
      ...(dice.chance(0.3) ? [userChanges(scene)] : []),
      ...(dice.chance(0.3) ? [quotas(scene)] : []),
      ...(scenario.hasStandby ? [standby(scene)] : []),
    ];
    const finish = async (): Promise<void> => {
      await scene.untilShortLeasesExpire();
      const { operations, anomalies } = await workload.finish().finally(() => target.close());
      result.operations += operations;
      result.anomalies.push(...anomalies);
      for (const activity of activities) if (result.anomalies.length === 0) await activity.check?.();
      if (result.anomalies.length === 0) await runProcedure(scene);
    };
    return {
      async run() {
        if ((config.firstClusterVersion ?? Infinity) < features.deferredReads.since)
          forwardAsEarlierRelease(cluster, plan.upgradeAtMs ?? 0);
        const bursts = new Bursts(world, plan, dice, Math.min(scenario.requests, requestsMax));
        await Promise.all([workload.run(() => bursts.isOver()), ...activities.map((activity) => activity.run())]);
      },
      finish: () => world.wait(finish(), FINISH_MS),
    };
  };
  const { failures } = await runPlan(plan, {
    config,
    load,
    depsOf: () => ({ tracer }),
    ...(trace && { onTrace: trace }),
  });
  return { operations: result.operations, anomalies: [...failures, ...result.anomalies] };
}
