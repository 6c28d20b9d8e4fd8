import { describe, expect, it } from 'vitest';
import { type FaultKind, OPERATION_FAULTS, REPLICA_MOVED_WITH_KEYS, STARTED_ON_EMPTY_DISK } from '../nemesis/types.js';
import type { RunResult } from '../report/types.js';
import { makePlan, type Plan, parsePlan } from './plan.js';
import { runPlan } from './run.js';
import { summarize } from './summary.js';

const kindsIn = (plans: readonly Plan[]): FaultKind[] => plans.flatMap(({ faults }) => faults.map(({ kind }) => kind));

/** Runs one fault alone, and expects no anomaly. */
async function survive(kind: FaultKind, cluster: Partial<Plan>, seed = 1): Promise<RunResult> {
  const result = await runPlan({
    ...makePlan(1, { workloads: ['register', 'set'], nodes: 3, partitions: 1, safetyMs: 2_000, faults: [kind] }),
    pauseMs: 500,
    faults: [{ kind, atMs: 200, forMs: 1_500, seed }],
    ...cluster,
  });
  expect(summarize(result).anomalies).toEqual([]);
  expect(result.faults.map((band) => band.kind)).toContain(kind);
  return result;
}

describe('plans of the operations profile', () => {
  const plans = Array.from({ length: 100 }, (_, seed) => makePlan(seed, { profile: 'operations' }));

  it('cover every operational fault, also with default settings in a cluster grown from one member', () => {
    expect(kindsIn(plans)).toEqual(expect.arrayContaining([...OPERATION_FAULTS]));
    const grown = plans.filter(({ defaults, grownFromOne }) => defaults === true && grownFromOne === true);
    expect(kindsIn(grown)).toEqual(expect.arrayContaining(['emptyDisk', 'replaceChain']));
    expect(kindsIn(plans.filter(({ encrypted }) => encrypted === true))).toContain('maintain');
  });

  it('survive a round trip through JSON', () => {
    for (const plan of plans) expect(parsePlan(JSON.parse(JSON.stringify(plan)))).toEqual(plan);
  });
});

describe('a simulated cluster', () => {
  it('replaces a member that restarted on an empty disk', async () => {
    const { nodes, faults } = await survive('emptyDisk', { defaults: true });
    expect(faults.map(({ kind }) => kind)).toContain(STARTED_ON_EMPTY_DISK);
    expect(nodes).toHaveLength(3);
    expect(nodes).toContain('n4');
  });

  it('keeps two histories apart when a majority restarts on empty disks', async () => {
    const variants = new Set<string | undefined>();
    for (const seed of [1, 2, 3]) {
      const { faults } = await survive('emptyMajority', { defaults: true, safetyMs: 300 }, seed);
      variants.add(faults[0]?.what.split('; ')[1]);
    }
    expect(variants.size).toBe(3);
  });

  it('survives the replacement of all its founders after growing from one member', async () => {
    const { nodes } = await survive('replaceChain', { defaults: true, grownFromOne: true, pauseMs: 2_000 });
    expect(nodes).toHaveLength(3);
    expect(nodes.filter((name) => ['n1', 'n2', 'n3'].includes(name))).toEqual([]);
  });

  it('keeps its data under concurrent maintenance of an encrypted member', async () => {
    const limits = { encryptedPageBytes: 300, encryptedTableBytes: 1_000 };
    await survive('maintain', { encrypted: true, pauseMs: 70, limits });
  });

  it('moves replicas while keys move', async () => {
    const { faults } = await survive('moveBoth', { nodes: 5, partitions: 2, limits: { movePageKeys: 1 } });
    expect(faults.map(({ kind }) => kind)).toContain(REPLICA_MOVED_WITH_KEYS);
  });
});
