// What a seed decides about its cluster, its faults and its limits.

import type { NodeConfig } from '../../../src/config.js';
import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../../../src/features.js';
import { generateFaults, USUAL_KINDS } from '../../nemesis/generate.js';
import {
  CLOCK_FAULTS,
  DISK_FAULTS,
  type FaultKind,
  LATER_FAULTS,
  MEMBER_FAULTS,
  PARTIAL_FAULTS,
  TRANSIENT_FAULTS,
  WRITE_FAULTS,
} from '../../nemesis/types.js';
import type { Plan } from '../../sim/plan.js';
import { drawLimits, tightValues } from '../../sim/tight-limits.js';
import type { Dice } from '../model/profile.js';
import { FOCUSES, type Focus } from './focus.js';

/** The model must know every compaction, and relies on the bound on clock drift. */
const EXCLUDED: readonly FaultKind[] = ['compact', 'wildDrift'];
const FAILURES = [
  ...USUAL_KINDS,
  ...LATER_FAULTS,
  ...WRITE_FAULTS,
  ...DISK_FAULTS,
  ...CLOCK_FAULTS,
  ...PARTIAL_FAULTS,
  ...TRANSIENT_FAULTS,
].filter((kind) => !EXCLUDED.includes(kind));
const SINGLE_MEMBER_FAILURES: readonly FaultKind[] = [
  'crash',
  'crashLoop',
  'crashBetweenWrites',
  'freeze',
  'block',
  'slowDisk',
  'ioErrors',
  'clientsCut',
  'clientsDelay',
];
/** Wall clocks start here, so that they stay positive after a step back. */
export const EPOCH_MS = Date.UTC(2026, 0);
/** The callers log in once, so their tokens must outlast every step of the clocks. */
export const TOKEN_TTL_SECONDS = 1e9;
/** The cluster versions from which an upgrade can start. There are none unless this release adds a version. */
const EARLIER_VERSIONS = Array.from(
  { length: NEWEST_CLUSTER_VERSION - OLDEST_CLUSTER_VERSION },
  (_, at) => OLDEST_CLUSTER_VERSION + at,
);
const REQUESTS_MAX = 5_000;
/** The requests of a focus are more expensive. */
const FOCUSED_REQUESTS_MAX = 1_500;
/** This many tight limits make a request about twice as expensive. */
const LIMITS_PER_DOUBLING = 30;

export interface Scenario {
  readonly plan: Plan;
  readonly config: Partial<NodeConfig>;
  readonly requests: number;
  /** The most bursts of requests besides those at faults. Few large bursts are batched better, and so cost less. */
  readonly randomBurstsMax?: number;
  /** Whether some gets go through the client library, which chooses a replica for them. */
  readonly routesReads?: boolean;
  readonly changesRules: boolean;
  /** Whether members are stopped cleanly and started again. */
  readonly restarts: boolean;
  readonly focus: Focus | undefined;
  readonly hasSessions: boolean;
  readonly raisesAlarms: boolean;
  readonly isTraced: boolean;
  readonly hasStandby: boolean;
  /** Whether nothing explains a timeout or an unavailable member. */
  readonly isUndisturbed: boolean;
}

export function drawScenario(seed: number, dice: Dice): Scenario {
  const focus = dice.chance(0.5) ? dice.pick(FOCUSES) : undefined;
  const nodes = dice.pick(focus ? (focus.nodes ?? [3, 3, 3, 4]) : [1, 1, 2, 3, 3, 3, 4, 5]);
  const partitions = dice.pick(focus?.partitions ?? [1, 2, 2, 3, 4, 1 + dice.below(8)]);
  const replicationFactor = focus?.replicationFactor ?? dice.pick([1, 1, 3, 3, 3]);
  const grows = focus?.grows ?? (partitions > 1 && dice.chance(0.3));
  const safetyMs = 3_000 + dice.below(7_000);
  const schedule = (isWanted: boolean, kinds: readonly FaultKind[], everyMs = 500 + dice.below(1_500)) =>
    isWanted ? generateFaults({ seed: dice.below(2 ** 31), lengthMs: safetyMs, kinds, everyMs }) : [];
  const failures = Array.from({ length: dice.scale(1, 8) }, () =>
    dice.pick(nodes > 1 ? FAILURES : SINGLE_MEMBER_FAILURES),
  );
  const faults = [
    ...schedule(focus !== undefined, focus?.faults ?? [], 700),
    ...schedule(dice.chance(focus ? 0.3 : 0.6), failures),
    ...schedule(grows || (partitions > 1 && dice.chance(0.4)), ['moveSlots'], 2_000),
    ...schedule(nodes > 1 && dice.chance(0.4), ['moveReplica', 'moveLeader'], 500),
    ...schedule(nodes >= 3 && replicationFactor === 3 && dice.chance(0.2), MEMBER_FAULTS),
  ];
  const effects = (['slows', 'rejects'] as const).filter(() => dice.chance(0.2));
  const drawn = drawLimits(seed, { members: nodes, effects, always: focus?.limits ?? [] });
  const hasShortLog = dice.chance(0.6);
  const changesRules = partitions > 1 && dice.chance(0.3);
  const restarts = dice.chance(0.2);
  const upgrades = dice.chance(0.2) && EARLIER_VERSIONS.length > 0;
  const firstClusterVersion = upgrades ? dice.pick(EARLIER_VERSIONS) : NEWEST_CLUSTER_VERSION;
  const encrypted = dice.chance(0.05);
  // Production limits allow the most requests.
  const { shared, members } = dice.chance(focus ? 0.7 : 0.3)
    ? { shared: {}, members: drawn.members.map(() => tightValues(focus?.limits ?? [], dice)) }
    : drawn;
  const cost = (1 + Object.keys(members[0] ?? {}).length / LIMITS_PER_DOUBLING) * (encrypted ? 2 : 1);
  const isCalm = faults.length === 0 && effects.length === 0 && !changesRules && !restarts;
  const raisesAlarms = isCalm && dice.chance(0.4);
  return {
    requests: Math.round((focus ? FOCUSED_REQUESTS_MAX : REQUESTS_MAX) / cost),
    plan: {
      seed,
      nodes,
      partitions,
      grows,
      safetyMs,
      faults,
      workloads: [],
      snapshotCount: hasShortLog ? 40 + dice.below(400) : 10_000,
      catchUpEntries: hasShortLog ? 5 + dice.below(100) : 5_000,
      encrypted,
      epochMs: EPOCH_MS,
      ...(upgrades && { upgradeAtMs: dice.below(safetyMs) }),
      ...(dice.chance(0.35) && { tokens: 'simple' }),
      limits: {
        ...shared,
        ...tightValues(focus?.sharedLimits ?? [], dice),
        ...(grows && { partitionsGrownMax: partitions }),
      },
      memberLimits: members,
    },
    config: {
      leaseCheckpoints: dice.chance(0.9),
      preVote: dice.chance(0.9),
      authToken: { ttlSeconds: TOKEN_TTL_SECONDS },
      ...(upgrades && { firstClusterVersion }),
      ...(partitions > 1 && { replicationFactor }),
      watchProgressIntervalMs: dice.scale(100, 5_000),
    },
    changesRules,
    restarts,
    focus,
    hasSessions: dice.chance(0.3),
    raisesAlarms,
    isTraced: dice.chance(0.2),
    hasStandby: !upgrades && dice.chance(0.2),
    isUndisturbed: isCalm && !raisesAlarms,
  };
}
