// The search world "cluster": the model's workload on a simulated cluster, while keys and replicas move and members fail.

import type { SimCluster } from '../../sim/cluster.js';
import { Dice, drawProfile } from '../model/profile.js';
import type { SeedResult } from '../types.js';
import { AuditLogs } from './audit.js';
import { useGateway } from './gateway.js';
import { MemoryAccounts } from './memory.js';
import { operator } from './operator.js';
import { endsWithOverwrites, overwrites } from './overwrites.js';
import { runProcedure } from './procedures.js';
import { quotas } from './quotas.js';
import { regionLinks } from './region-links.js';
import { runScenario } from './run-scenario.js';
import { drawScenario } from './scenario.js';
import type { Activity, Scene } from './scene.js';
import { sessions } from './sessions.js';
import { standby } from './standby.js';
import { userChanges } from './user-changes.js';

const KEYS_MAX = 500;
const VALUE_BYTES_MAX = 4_000;

export async function runSeed(
  seed: number,
  trace?: (line: string) => void,
  requestsMax = Infinity,
): Promise<SeedResult> {
  const dice = new Dice(seed);
  const scenario = drawScenario(seed, dice);
  const { focus } = scenario;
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
  const memory = new MemoryAccounts();
  const audit = dice.chance(0.3) ? new AuditLogs() : undefined;
  const prepare = (cluster: SimCluster): void => {
    if (focus?.isBusy) for (const { workload } of cluster.nodes.values()) workload.busy = 0.9;
    if (dice.chance(0.2)) useGateway(cluster, dice);
    audit?.prepare(cluster);
    memory.prepare(cluster);
  };
  const activities = (scene: Scene): Activity[] => [
    ...(audit === undefined ? [] : [audit.activity(scene)]),
    // A world has only one other cluster.
    ...(dice.chance(0.2) && !scenario.hasStandby ? [regionLinks(scene)] : []),
    operator(scene),
    ...(scenario.hasSessions ? [sessions(scene)] : []),
    ...(dice.chance(0.3) ? [userChanges(scene)] : []),
    ...(dice.chance(0.3) ? [quotas(scene)] : []),
    ...(scenario.hasStandby ? [standby(scene)] : []),
    memory.activity(scene),
    { check: () => (endsWithOverwrites(seed) && !scenario.hasStandby ? overwrites(scene) : runProcedure(scene)) },
  ];
  const requests = Math.min(scenario.requests, requestsMax);
  return runScenario({ ...scenario, requests }, { dice, profile, activities, prepare, trace });
}
