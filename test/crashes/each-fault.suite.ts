// Injects each simulated fault by itself. Those of `OPERATION_FAULTS` are in jepsen-lite/sim/operations.long.test.ts.

import { expect, it } from 'vitest';
import { FAULT_KINDS } from '../../jepsen-lite/nemesis/generate.js';
import {
  type Fault,
  type FaultKind,
  GROWTH_FAULTS,
  MEMBER_FAULTS,
  OPERATION_FAULTS,
} from '../../jepsen-lite/nemesis/types.js';
import { makePlan } from '../../jepsen-lite/sim/plan.js';
import { runPlan } from '../../jepsen-lite/sim/run.js';
import { summarize } from '../../jepsen-lite/sim/summary.js';

const KINDS = FAULT_KINDS.filter((kind) => !OPERATION_FAULTS.includes(kind));

const fault = (kind: FaultKind, atMs: number, seed: number): Fault => ({ kind, atMs, forMs: 1_500, seed });

it.each(KINDS)('injects the fault %s and survives it', { timeout: 60_000 }, async (kind) => {
  // Member faults need a larger cluster: with one partition, or a replica on every node, there is nothing to move.
  const grows = GROWTH_FAULTS.includes(kind);
  const cluster = MEMBER_FAULTS.includes(kind) ? { nodes: 5, partitions: 2 } : { nodes: 3, grows };
  const plan = makePlan(1, { workloads: ['register', 'watch'], ...cluster, safetyMs: 5_000 });
  const faults = [fault(kind, 500, 1), fault(kind, 2_000, 2), fault(kind, 3_500, 3)];
  const result = await runPlan({ ...plan, faults, ...(kind === 'changePassword' && { tokens: 'simple' }) });
  expect(summarize(result).anomalies).toEqual([]);
  expect(result.faults.filter((f) => f.kind === kind).length).toBeGreaterThan(0);
});
