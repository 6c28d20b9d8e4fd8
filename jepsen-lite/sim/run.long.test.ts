import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { FAULT_KINDS } from '../nemesis/generate.js';
import {
  CLOCK_FAULTS,
  DISK_FAULTS,
  type Fault,
  type FaultKind,
  JOIN_FAULTS,
  OPERATION_FAULTS,
  PARTIAL_FAULTS,
  TRANSIENT_FAULTS,
  VOLUME_FAULTS,
} from '../nemesis/types.js';
import { WORKLOADS } from '../workloads/index.js';
import { makePlan, type Plan } from './plan.js';
import { runPlan } from './run.js';
import { summarize } from './summary.js';

/** `OPERATION_FAULTS` are tested in operations.long.test.ts. */
const GENERAL_KINDS = FAULT_KINDS.filter((kind) => !OPERATION_FAULTS.includes(kind));

const problems = async (plan: Plan) => summarize(await runPlan(plan)).anomalies;

describe('plans', () => {
  it('are equal for the same seed and differ between seeds', () => {
    expect(makePlan(5)).toEqual(makePlan(5));
    expect(makePlan(5)).not.toEqual(makePlan(6));
  });

  it('cover all workloads, fault kinds and cluster sizes, and both log lengths', () => {
    const plans = Array.from({ length: 300 }, (_, seed) => makePlan(seed));
    // The extra workload is the one for routing changes.
    expect(new Set(plans.flatMap((p) => p.workloads)).size).toBe(WORKLOADS.length + 1);
    const ofFeatures = [
      ...JOIN_FAULTS,
      ...CLOCK_FAULTS,
      ...DISK_FAULTS,
      ...VOLUME_FAULTS,
      ...PARTIAL_FAULTS,
      ...TRANSIENT_FAULTS,
    ];
    const drawn = GENERAL_KINDS.filter((kind) => !ofFeatures.includes(kind) && kind !== 'changePassword');
    expect(new Set(plans.flatMap((p) => p.faults.map((f) => f.kind)))).toEqual(new Set(drawn));
    expect(new Set(plans.map((p) => p.nodes))).toEqual(new Set([3, 5]));
    expect(new Set(plans.map((p) => p.partitions))).toEqual(new Set([1, 2, 4, 8]));
    expect(plans.filter((p) => p.snapshotCount < 1_000).length).toBeGreaterThan(50);
  });

  it('of the recipes profile cover the faults of automatic membership', () => {
    const plans = Array.from({ length: 30 }, (_, seed) => makePlan(seed, { profile: 'recipes' }));
    const kinds = new Set(plans.flatMap((p) => p.faults.map((f) => f.kind)));
    expect(JOIN_FAULTS.filter((kind) => !kinds.has(kind))).toEqual([]);
  });

  it('keep everything else when an option replaces a part', () => {
    const { nodes, safetyMs } = makePlan(9);
    expect(makePlan(9, { workloads: ['bank'] })).toMatchObject({ nodes, safetyMs, workloads: ['bank'] });
  });
});

describe('a simulated run', () => {
  it('writes the same trace for the same seed', async () => {
    const traceOf = async (seed: number, partitions: number): Promise<string> => {
      const hash = createHash('sha256');
      let lines = 0;
      await runPlan(makePlan(seed, { partitions, safetyMs: 3_000 }), {
        onTrace: (line) => {
          lines++;
          hash.update(line);
        },
      });
      expect(lines).toBeGreaterThan(1_000);
      return hash.digest('hex');
    };
    // Short runs in which members crash and are replaced.
    const [one, four] = [await traceOf(1, 1), await traceOf(8, 4)];
    expect([await traceOf(1, 1), await traceOf(8, 4)]).toEqual([one, four]);
    expect(one).not.toBe(four);
  });

  it.each(WORKLOADS.map((w) => w.name))('performs the operations of the workload %s', async (name) => {
    const result = await runPlan(makePlan(2, { workloads: [name], faults: ['crash', 'isolate'], nodes: 3 }));
    expect(summarize(result).anomalies).toEqual([]);
    const [workload] = result.workloads;
    const functions = new Map<string, number>();
    for (const { type, f } of workload?.history ?? []) {
      if (type === 'ok') functions.set(f, (functions.get(f) ?? 0) + 1);
    }
    expect(functions.size).toBeGreaterThan(name === 'append' ? 0 : 1);
    for (const [f, count] of functions) expect([f, count > 0]).toEqual([f, true]);
    expect([...functions.values()].reduce((a, b) => a + b, 0)).toBeGreaterThan(50);
  });

  it('restores a continuous backup of a splitting cluster to 20 revisions', async () => {
    const plan = makePlan(2, { workloads: ['restore'], faults: ['crash', 'isolate'], partitions: 4, grows: true });
    const split: Fault = { kind: 'moveSlots', atMs: 500, forMs: 3_000, seed: 1 };
    const result = await runPlan({ ...plan, faults: [...plan.faults, split] });
    expect(summarize(result).anomalies).toEqual([]);
    expect(result.faults.map(({ kind }) => kind)).toContain('moveSlots');
    expect(result.workloads[0]?.verdicts[0]?.stats).toMatchObject({ restores: 20 });
  });

  it('finds no anomaly with encrypted disks', async () => {
    const kinds: readonly FaultKind[] = ['crashAll', 'crashBetweenWrites', 'crashSome'];
    const options = { workloads: ['register', 'past'], faults: kinds, nodes: 3, partitions: 1, safetyMs: 1_500 };
    expect(await problems(makePlan(3, { ...options, encrypted: true }))).toEqual([]);
  });

  it('restarts crashed nodes when the faults are healed', async () => {
    const plan = makePlan(1, { workloads: ['register'], nodes: 3, safetyMs: 3_000 });
    const result = await runPlan({
      ...plan,
      nodes: 1,
      faults: [{ kind: 'crash', atMs: 100, forMs: 100_000, seed: 1 }],
    });
    expect(summarize(result).anomalies).toEqual([]);
    expect(result.nodeChanges.some((c) => c.role === 'down')).toBe(true);
  });
});
