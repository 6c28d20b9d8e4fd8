import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { FAULT_KINDS } from '../nemesis/generate.js';
import { type Fault, type FaultKind, GROWTH_FAULTS, MEMBER_FAULTS } from '../nemesis/types.js';
import { WORKLOADS } from '../workloads/index.js';
import { makePlan, type Plan } from './plan.js';
import { runPlan } from './run.js';
import { summarize } from './summary.js';

const problems = async (plan: Plan) => summarize(await runPlan(plan)).anomalies;

describe('plans', () => {
  it('are the same for the same seed, and others for others', () => {
    expect(makePlan(5)).toEqual(makePlan(5));
    expect(makePlan(5)).not.toEqual(makePlan(6));
  });

  it('draw all workloads, all kinds of faults, all sizes and both lengths of log', () => {
    const plans = Array.from({ length: 300 }, (_, seed) => makePlan(seed));
    // And the one for routing rules that change.
    expect(new Set(plans.flatMap((p) => p.workloads)).size).toBe(WORKLOADS.length + 1);
    expect(new Set(plans.flatMap((p) => p.faults.map((f) => f.kind))).size).toBe(FAULT_KINDS.length);
    expect(new Set(plans.map((p) => p.nodes))).toEqual(new Set([3, 5]));
    expect(new Set(plans.map((p) => p.partitions))).toEqual(new Set([1, 2, 4, 8]));
    expect(plans.filter((p) => p.snapshotCount < 1_000).length).toBeGreaterThan(50);
  });

  it('keep everything else when an option replaces a part', () => {
    const { nodes, safetyMs } = makePlan(9);
    expect(makePlan(9, { workloads: ['bank'] })).toMatchObject({ nodes, safetyMs, workloads: ['bank'] });
  });
});

describe('a simulated run', () => {
  it('has no two holders when the member stops that serves a session whose client is cut off', async () => {
    const plan: Plan = {
      seed: 349_440,
      nodes: 3,
      partitions: 4,
      grows: true,
      workloads: ['watch', 'lease', 'lock-session', 'past'],
      safetyMs: 5_692,
      faults: [
        { kind: 'clientsCut', atMs: 1_378, forMs: 3_727, seed: 795_929_707 },
        { kind: 'replaceMember', atMs: 1_413, forMs: 0, seed: 1_266_370_737 },
      ],
      snapshotCount: 10_000,
      catchUpEntries: 5_000,
      pipelining: true,
      routing: false,
      limits: { partitionsGrownMax: 4 },
    };
    expect(await problems(plan)).toEqual([]);
  }, 60_000);

  it('shows a serializable read no empty store when the first split begins', async () => {
    const plan: Plan = {
      seed: 352_408,
      nodes: 3,
      partitions: 4,
      grows: true,
      workloads: ['bank', 'revision', 'snapshot', 'lock-shared', 'repeat'],
      safetyMs: 7_226,
      faults: [
        { kind: 'slowDisk', atMs: 351, forMs: 736, seed: 300_044_459 },
        { kind: 'moveSlots', atMs: 712, forMs: 2_110, seed: 174_932_742 },
      ],
      snapshotCount: 10_000,
      catchUpEntries: 5_000,
      pipelining: false,
      routing: true,
      limits: {
        partitionsGrownMax: 4,
        logCacheBytesMax: 1_075,
        mvccCacheBytesMax: 3_175,
        watchMergeBufferBytesMax: 1_160,
        watchStreamBufferBytesMax: 4_446,
        watchBlockedStreamBufferBytesMax: 737,
        revisionStride: 27,
        leaseCallsPerMessageMax: 3,
        observedEventsMax: 1,
        keyIndexBytesMax: 1_123,
        movePageKeys: 1,
        movePageBytes: 35,
        movePageLooked: 9,
        movePageAnswersBytes: 235,
        moveRetryMs: 40,
      },
    };
    expect(await problems(plan)).toEqual([]);
  }, 60_000);

  it('writes the same trace for the same seed', { timeout: 60_000 }, async () => {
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
    // Short ones, in which members crash and are replaced.
    const [one, four] = [await traceOf(1, 1), await traceOf(8, 4)];
    expect([await traceOf(1, 1), await traceOf(8, 4)]).toEqual([one, four]);
    expect(one).not.toBe(four);
  });

  it.each(WORKLOADS.map((w) => w.name))('does what the workload %s is for', { timeout: 60_000 }, async (name) => {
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

  const fault = (kind: FaultKind, atMs: number, seed: number): Fault => ({ kind, atMs, forMs: 1_500, seed });

  it.each(FAULT_KINDS)('survives the fault %s, which is carried out', { timeout: 60_000 }, async (kind) => {
    // Of one partition, and of those that vote on every node, there is nothing to move.
    const grows = GROWTH_FAULTS.includes(kind);
    const cluster = MEMBER_FAULTS.includes(kind) ? { nodes: 5, partitions: 2 } : { nodes: 3, grows };
    const plan = makePlan(1, { workloads: ['register', 'watch'], ...cluster, safetyMs: 5_000 });
    const faults = [fault(kind, 500, 1), fault(kind, 2_000, 2), fault(kind, 3_500, 3)];
    const result = await runPlan({ ...plan, faults });
    expect(summarize(result).anomalies).toEqual([]);
    expect(result.faults.filter((f) => f.kind === kind).length).toBeGreaterThan(0);
  });

  it('finds nothing wrong with encrypted disks', { timeout: 60_000 }, async () => {
    const kinds: readonly FaultKind[] = ['crashAll', 'crashBetweenWrites', 'crashSome'];
    const options = { workloads: ['register', 'past'], faults: kinds, nodes: 3, partitions: 1, safetyMs: 1_500 };
    expect(await problems(makePlan(3, { ...options, encrypted: true }))).toEqual([]);
  });

  it('finds that locks without tokens do not guard anything', { timeout: 60_000 }, async () => {
    const found = new Set<string>();
    for (let seed = 1; seed < 60 && found.size === 0; seed++) {
      const plan = makePlan(seed, { workloads: ['lock-unfenced'], faults: ['freezeClient'], nodes: 3 });
      for (const { name } of await problems(plan)) found.add(name);
    }
    expect([...found]).toEqual(['unfenced-overwrite']);
  });

  it('starts again what is down when everything is healed', { timeout: 60_000 }, async () => {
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
