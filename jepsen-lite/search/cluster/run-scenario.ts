// Runs the model's workload and other activities on the cluster of a scenario.

import type { SimDiskBehaviour } from '../../runtime/disk-behaviour.js';
import type { SimCluster } from '../../sim/cluster.js';
import { type Load, type RunOptions, runPlan } from '../../sim/run.js';
import type { Dice, Profile } from '../model/profile.js';
import { Workload } from '../model/workload.js';
import type { SeedResult } from '../types.js';
import { Bursts } from './bursts.js';
import { ClusterTarget } from './cluster-target.js';
import { logIn } from './logins.js';
import type { Scenario } from './scenario.js';
import { type Activity, Scene } from './scene.js';
import { CheckingTracer } from './tracer.js';

/** Longer than the workload waits, so that it reports what is missing. */
const FINISH_MS = 1_000_000;
const SET_UP_MS = 60_000;

interface ScenarioOptions extends Pick<RunOptions, 'prepare'> {
  readonly dice: Dice;
  readonly profile: Profile;
  /** Runs when the cluster has started, before the workload and the faults. */
  readonly setUp?: ((cluster: SimCluster) => Promise<void>) | undefined;
  readonly activities: (scene: Scene) => readonly Activity[];
  /** Times at which requests should be in flight, besides those of the plan's faults. */
  readonly eventsMs?: readonly number[];
  readonly trace: ((line: string) => void) | undefined;
}

export async function runScenario(scenario: Scenario, options: ScenarioOptions): Promise<SeedResult> {
  const { plan, config } = scenario;
  const { dice, profile, trace, eventsMs = [] } = options;
  trace?.(JSON.stringify({ ...scenario, profile }));
  const result = { operations: 0, anomalies: [] as string[] };
  const tracer = scenario.isTraced ? new CheckingTracer(result.anomalies) : undefined;
  const prepare = (cluster: SimCluster): void => {
    const { startNode } = cluster;
    cluster.startNode = (settings, runtime, deps) => startNode(settings, runtime, { ...deps, tracer });
    options.prepare?.(cluster);
  };
  const load = async (cluster: SimCluster): Promise<Load> => {
    const { world } = cluster;
    if (options.setUp !== undefined) await world.wait(options.setUp(cluster), SET_UP_MS);
    const disks: SimDiskBehaviour[] = [...cluster.nodes.values()].map(({ disk }) => disk);
    for (const disk of disks) disk.entriesPerRead = dice.pick([5, 100, 1_000, 1_000]);
    const logins = await world.wait(logIn(cluster, scenario, dice), FINISH_MS);
    const target = new ClusterTarget(cluster, scenario, dice, logins);
    const workload = new Workload({ world, target, dice, profile, trace });
    const scene = new Scene({ cluster, scenario, dice, workload, target, result, trace });
    const activities = options.activities(scene);
    const finish = async (): Promise<void> => {
      for (const activity of activities) await activity.settle?.();
      await scene.untilShortLeasesExpire();
      const { operations, anomalies } = await workload.finish().finally(() => target.close());
      result.operations += operations;
      result.anomalies.push(...anomalies);
      for (const activity of activities) if (result.anomalies.length === 0) await activity.check?.();
    };
    return {
      async run(nemesis) {
        const bursts = new Bursts(world, scenario, dice, eventsMs);
        await Promise.all([workload.run(() => bursts.isOver()), ...activities.map((one) => one.run?.(nemesis))]);
      },
      finish: () => world.wait(finish(), FINISH_MS),
    };
  };
  const { failures } = await runPlan(plan, {
    config,
    load,
    prepare,
    checksAvailability: true,
    ...(trace && { onTrace: trace }),
  });
  return { operations: result.operations, anomalies: [...failures, ...result.anomalies] };
}
