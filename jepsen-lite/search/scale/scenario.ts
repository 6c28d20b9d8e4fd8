// What a seed decides about its cluster and its faults. Node heartbeats cost the square of the member count for every
// simulated second, so a run is short, and so are its faults.

import type { Goal } from '../../../src/placement/splits/cluster-load.js';
import { generateFaults } from '../../nemesis/generate.js';
import { type Fault, type FaultKind, PARTIAL_FAULTS, TRANSIENT_FAULTS } from '../../nemesis/types.js';
import { LARGE_CONFIG, LARGE_MEMBERS } from '../../sim/large-shape.js';
import { drawLimits, type TightLimits } from '../../sim/tight-limits.js';
import { EPOCH_MS, type Scenario, TOKEN_TTL_SECONDS } from '../cluster/scenario.js';
import type { Dice } from '../model/profile.js';

export const MEMBERS_MAX = 12;
/** The large shape gets its data in this time, before the faults. */
export const FILL_MS = 500;
const REQUESTS = 1_500;
/** A run with automatic growth is longer, and has requests of its own. */
const GROWTH_REQUESTS = 80;
/** Their history must fit beside the data of the large shape. */
const LARGE_REQUESTS = 250;
const PROCESS_FAULTS: readonly FaultKind[] = [
  'crash',
  'crashLeader',
  'crashSome',
  'crashAll',
  'crashBetweenWrites',
  'freeze',
  'block',
  'slowDisk',
  'drift',
  'hungDisk',
  'diskFills',
  ...TRANSIENT_FAULTS,
];
const NETWORK_FAULTS: readonly FaultKind[] = [
  ...PARTIAL_FAULTS,
  'isolate',
  'isolateLeader',
  'halves',
  'bridge',
  'oneWay',
  'delay',
  'reset',
  'duplicate',
  'reorder',
  'lateOutcomes',
  'lateOutcomes',
  'clientsDelay',
];
/** The limits of work between members. Those of storage make a run slow, and other worlds vary them. */
const VARIED_LIMITS =
  /^(txn|move|remote|forward|follow|read|watch|lease|revision|rerout|growth|history|applyRead|massDeletion)/;

export interface ScaleScenario extends Scenario {
  /** From each of these times, a fault waits for a request between members. */
  readonly aimedMs: readonly number[];
  /** When members are added or removed. */
  readonly resizesMs: readonly number[];
  /** What makes the cluster split its partitions by itself, if anything. */
  readonly growsFor: Goal | undefined;
  /** Multiplies the latency of a local network. Transactions then overlap more with each other and with faults. */
  readonly networkSlowness: number;
  readonly isLarge?: boolean;
  /** What the run ends with. */
  readonly recoversFrom?: 'snapshot' | 'backup' | 'standby';
}

function drawFaults(dice: Dice, lengthMs: number, changes: Record<'keys' | 'replicas' | 'members', boolean>): Fault[] {
  const schedule = (isWanted: boolean, kinds: readonly FaultKind[], everyMs: number): Fault[] =>
    isWanted ? generateFaults({ seed: dice.below(2 ** 31), lengthMs, kinds, everyMs }) : [];
  const some = (kinds: readonly FaultKind[]): FaultKind[] =>
    Array.from({ length: dice.scale(1, 4) }, () => dice.pick(kinds));
  return [
    ...schedule(dice.chance(0.4), some(PROCESS_FAULTS), 1_500),
    ...schedule(dice.chance(0.7), some(NETWORK_FAULTS), 800),
    ...schedule(changes.keys, ['moveSlots'], 1_300),
    ...schedule(dice.chance(0.5), ['moveLeader'], 600),
    ...schedule(changes.replicas, ['moveReplica'], 600),
    ...schedule(changes.members, ['replaceMember', 'loseMember'], 3_000),
  ].map((fault) => ({ ...fault, forMs: Math.round(fault.forMs * dice.pick([0.1, 0.3, 0.6])) }));
}

/** A policy under which a few kilobytes cause splits and merges within a run. */
const drawGrowth = (dice: Dice, nodes: number): TightLimits => ({
  growthSampleMs: dice.scale(60, 150),
  growthSamplesToSplit: dice.pick([1, 2, 3]),
  growthSamplesToMerge: dice.pick([3, 5]),
  growthMergeDelayFactorMax: 2,
  growthIndivisibleMs: 500,
  partitionSplitWrites: 10,
  partitionSplitReplicasPerMemberMax: nodes === 4 || nodes === 5 ? 2 : 1,
});

function drawAnyShape(seed: number, dice: Dice): ScaleScenario {
  const growsFor = dice.chance(0.3) ? dice.pick(['space', 'space', 'load']) : undefined;
  const splitsByItself = growsFor !== undefined;
  const nodes =
    growsFor === 'space'
      ? dice.pick([3, 3, 3, 4, 6])
      : dice.pick([4, 4, 4, 5, 6, 6, 6, 6, 7, 7, 8, 9, dice.pick([10, 11]), MEMBERS_MAX]);
  const partitions = growsFor === 'space' ? dice.pick([4, 4, 5, 6]) : dice.pick([2, 3, 3, 4, 4, 5, 6]);
  const replicationFactor = dice.chance(splitsByItself ? 0.95 : 0.85) ? 3 : dice.pick([1, 5]);
  const safetyMs = (growsFor === 'space' ? 4_000 : 2_500) + dice.below(2_000);
  const [grows, upgrades] = [splitsByItself || dice.chance(0.1), dice.chance(0.3)];
  const changes = {
    // The policy waits while an operator's move is in progress.
    keys: splitsByItself ? dice.chance(0.1) : grows || dice.chance(0.35),
    // An operator's move pins the partition, which may keep a full member full.
    replicas: growsFor !== 'space' && dice.chance(0.3),
    members: replicationFactor > 1 && dice.chance(0.1),
  };
  const times = (count: number): number[] => Array.from({ length: count }, () => dice.below(0.85 * safetyMs));
  const effects = (['slows', 'rejects'] as const).filter(() => dice.chance(0.2));
  const drawn = drawLimits(seed, { effects });
  // The members of the previous release keep their production limits, and the others must agree with them.
  const tight = Object.entries(dice.chance(0.6) ? { ...drawn.members[0], ...(!upgrades && drawn.shared) } : {});
  const hasShortLog = dice.chance(0.5);
  const scenario: ScaleScenario = {
    requests: splitsByItself ? GROWTH_REQUESTS : REQUESTS,
    randomBurstsMax: 6,
    routesReads: dice.chance(0.2),
    networkSlowness: dice.pick([1, 4, 10, 20]),
    plan: {
      seed,
      nodes,
      partitions,
      grows,
      safetyMs,
      // Earlier releases do not recover from I/O errors.
      faults: drawFaults(dice, 0.85 * safetyMs, changes).filter(({ kind }) => !upgrades || kind !== 'ioErrors'),
      workloads: [],
      snapshotCount: hasShortLog ? dice.scale(15, 100) : 10_000,
      catchUpEntries: hasShortLog ? dice.scale(3, 30) : 5_000,
      epochMs: EPOCH_MS,
      ...(upgrades && { upgradeAtMs: Math.round(safetyMs * (0.5 + 0.3 * dice.float())) }),
      ...(dice.chance(0.15) && { tokens: 'simple' }),
      limits: {
        ...Object.fromEntries(tight.filter(([name]) => VARIED_LIMITS.test(name))),
        ...(grows && { partitionsGrownMax: partitions }),
        ...(splitsByItself && drawGrowth(dice, nodes)),
      },
    },
    config: {
      replicationFactor,
      heartbeatMs: dice.pick([100, 200, 200]),
      authToken: { ttlSeconds: TOKEN_TTL_SECONDS },
      watchProgressIntervalMs: dice.scale(300, 5_000),
      ...(growsFor === 'space' && { quotaBytes: dice.scale(60_000, 200_000) }),
    },
    aimedMs: times(dice.below(6)),
    resizesMs: times(growsFor !== 'space' && dice.chance(0.15) ? dice.pick([1, 2]) : 0).map((atMs) => atMs / 2),
    growsFor,
    changesRules: dice.chance(splitsByItself ? 0.1 : 0.2),
    restarts: false,
    focus: undefined,
    hasSessions: false,
    raisesAlarms: false,
    isTraced: !upgrades && dice.chance(0.1),
    hasStandby: false,
    isUndisturbed: false,
  };
  if (grows || upgrades || effects.length > 0 || dice.chance(0.8)) return scenario;
  // Only a run without faults shows requests that block each other until one times out.
  const plan = { ...scenario.plan, faults: [], safetyMs: 1_000 };
  return { ...scenario, plan, aimedMs: [], resizesMs: [], changesRules: false, isUndisturbed: true };
}

/** Keeps the members and the release of a cluster as they are, and ends its run with a recovery. */
function drawRecovery(seed: number, dice: Dice, isLarge: boolean): ScaleScenario {
  let base = drawAnyShape(seed, dice);
  while (base.growsFor !== undefined || base.plan.upgradeAtMs !== undefined || base.isUndisturbed)
    base = drawAnyShape(seed, dice);
  const { plan, config, aimedMs } = base;
  const grows = !isLarge || dice.chance(0.5);
  const partitions = isLarge ? dice.pick([4, 6]) : plan.partitions;
  const faults = drawFaults(dice, 0.85 * plan.safetyMs, { keys: !isLarge, replicas: dice.chance(0.3), members: false })
    // A full disk explains NOSPACE.
    .filter(({ kind }) => !isLarge || kind !== 'diskFills')
    .map((fault) => ({ ...fault, atMs: fault.atMs + FILL_MS }));
  return {
    ...base,
    isLarge,
    recoversFrom: dice.weighted({ snapshot: 1, backup: 2, standby: isLarge ? 2 : 7 }),
    requests: isLarge ? LARGE_REQUESTS : REQUESTS / 3,
    plan: {
      ...plan,
      nodes: isLarge ? LARGE_MEMBERS : dice.pick([2, 3]),
      partitions,
      grows,
      faults,
      safetyMs: plan.safetyMs + FILL_MS,
      limits: { ...plan.limits, partitionsGrownMax: partitions },
    },
    config: { ...config, ...(isLarge ? LARGE_CONFIG : { replicationFactor: 1 }) },
    aimedMs: aimedMs.map((atMs) => atMs + FILL_MS),
    resizesMs: [],
    changesRules: !isLarge && dice.chance(0.6),
  };
}

/** Of eight seeds, one has the large shape, and one has two or three members with one replica of each partition. */
export const drawScenario = (seed: number, dice: Dice): ScaleScenario =>
  seed % 4 === 0 ? drawRecovery(seed, dice, seed % 8 === 0) : drawAnyShape(seed, dice);
