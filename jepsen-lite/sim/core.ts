// Runs only the Raft core, on random schedules with membership changes, at thousands of steps a second. Every safety
// property of the Raft thesis (figure 3.2) is checked after each step.

import { TestCluster } from '../raft/cluster.js';
import type { Faults } from '../raft/faults.js';
import { SimRandom } from '../runtime/random.js';
import { type SeedSummary, summaryOf } from './summary.js';

const STEPS_PER_NODE = 1_500;
const SETTLE_ROUNDS = 150;
/** Isolates leaders, to exercise the rules for committing entries of earlier terms. Needs five nodes. */
const STRANDED: Faults = { loss: 0.01, duplicate: 0.02, crash: 0.0005, confChange: 0, compact: 0, strand: 0.03 };
const STRANDED_SHARE = 0.4;

/**
 * Stalls a state machine while the membership changes, so that its member could campaign with an obsolete
 * configuration.
 */
const STALLED: Faults = {
  loss: 0.02,
  duplicate: 0.02,
  crash: 0,
  confChange: 0.9,
  compact: 0.1,
  lag: 0.1,
  stall: 0.002,
};
const STALLED_SHARE = 0.15;

/**
 * Members discard their replicas, then meet a peer that still counts on them. Drawn separately, so other seeds keep
 * their schedules.
 */
const FORGETFUL: Faults = {
  loss: 0.02,
  duplicate: 0.02,
  crash: 0.001,
  confChange: 0.3,
  compact: 0.3,
  forget: 0.3,
};
const FORGETFUL_SHARE = 0.1;
const FORGETFUL_SEED = 0x666f7267;

/** Nominal duration of a step, for reports. The core's steps have no simulated time. */
const STEP_MS = 2;

const SHAPES: readonly Faults[] = [
  { loss: 0.02, duplicate: 0.02, crash: 0, confChange: 0, compact: 0 },
  { loss: 0.1, duplicate: 0.05, crash: 0.008, confChange: 0, compact: 0.3 },
  { loss: 0.05, duplicate: 0.05, crash: 0.004, confChange: 0.5, compact: 0.5 },
  { loss: 0.05, duplicate: 0.05, crash: 0.004, confChange: 0.5, compact: 0.5, lag: 0.9 },
];

/**
 * Fault mixes for testing leader leases: leaders are repeatedly cut off, and the others would elect a new one at once.
 */
const LEASED: readonly Faults[] = [
  { loss: 0.02, duplicate: 0.02, crash: 0.004, confChange: 0, compact: 0, leases: true },
  { loss: 0.05, duplicate: 0.05, crash: 0.004, confChange: 0.5, compact: 0.5, leases: true },
];

export function runLeases(seed: number): SeedSummary {
  const random = new SimRandom(seed);
  return runShape('leases', seed, random.float() < 0.5 ? 3 : 5, LEASED[random.below(LEASED.length)] as Faults);
}

export function runCore(seed: number): SeedSummary {
  const random = new SimRandom(seed);
  const any = SHAPES[random.below(SHAPES.length)] as Faults;
  const stranded = random.float() < STRANDED_SHARE;
  const nodes = stranded || random.float() < 0.3 ? 5 : 3;
  const stalled = !stranded && random.float() < STALLED_SHARE;
  const forgetful = new SimRandom(seed ^ FORGETFUL_SEED).float() < FORGETFUL_SHARE;
  const shape = forgetful ? FORGETFUL : stranded ? STRANDED : stalled ? STALLED : any;
  return runShape('core', seed, nodes, shape);
}

function runShape(world: string, seed: number, nodes: number, shape: Faults): SeedSummary {
  const begin = performance.now();
  const cluster = new TestCluster(seed, nodes, shape);
  let problem: string | undefined;
  try {
    cluster.run(STEPS_PER_NODE * nodes);
    cluster.settle(SETTLE_ROUNDS);
    problem = disagreement(cluster);
  } catch (error) {
    problem = (error as Error).message;
  }
  return summaryOf(world, 'unsafe', seed, begin, {
    problems: problem === undefined ? [] : [problem],
    simulatedMs: STEPS_PER_NODE * nodes * STEP_MS,
    counts: { ok: cluster.committed.size + cluster.readsAnswered, fail: 0, info: 0 },
    faults: { membership: cluster.confChanges, snapshot: cluster.snapshots },
  });
}

/** Checks that all voters have applied the same entries after the faults have ended. Returns the problem, if any. */
function disagreement(cluster: TestCluster): string | undefined {
  const leaders = [...cluster.members.values()].filter((m) => m.core.role === 'leader');
  if (leaders.length === 0) return 'there is no leader after all faults have ended';
  const leader = leaders.reduce((a, b) => (a.core.term > b.core.term ? a : b));
  const behind = leader.conf.voters.filter((id) => cluster.members.get(id)?.applied !== leader.applied);
  if (behind.length > 0) return `members ${behind.join(', ')} have not applied what the leader has`;
  return leader.applied === cluster.committed.size ? undefined : 'the leader has not applied what was committed';
}
