import { describe, expect, it } from 'vitest';
import { MANUAL_FAULTS } from '../nemesis/types.js';
import { featuresOf } from './features.js';
import { FEATURES, makePlan, type PlanOptions, parsePlan } from './plan.js';
import { runPlan } from './run.js';
import { summarize } from './summary.js';

const plansOf = (options: PlanOptions = {}) =>
  Array.from({ length: 500 }, (_, seed) => makePlan(seed, { features: 'random', ...options }));

describe('random features', () => {
  it('occur in every compatible pair, and each also without the others', () => {
    const drawn = plansOf().map(featuresOf);
    const names = [...Object.keys(FEATURES), 'partitions'];
    const pairs = names.flatMap((a, i) => names.slice(i + 1).map((b) => [a, b] as const));
    const missing = pairs.filter(([a, b]) => !drawn.some((has) => has.includes(a) && has.includes(b)));
    expect(missing.map(String)).toEqual(['placement,operations', 'join,operations', 'recipes,operations']);
    expect(drawn).toContainEqual([]);
  });

  it('give plans that survive a round trip through JSON, and leave automatic membership without an operator', () => {
    for (const plan of plansOf()) {
      expect(parsePlan(JSON.parse(JSON.stringify(plan)))).toEqual(plan);
      if (featuresOf(plan).includes('join'))
        expect(plan.faults.filter((f) => MANUAL_FAULTS.includes(f.kind))).toEqual([]);
    }
  });

  it('give most runs of the recipes a compaction, and with authentication a password change', () => {
    const plans = plansOf({ profile: 'recipes' });
    const shareOf = (some: typeof plans, kind: string): number =>
      some.filter(({ faults }) => faults.some((fault) => fault.kind === kind)).length / some.length;
    expect(shareOf(plans, 'compact')).toBeGreaterThan(0.8);
    const withUsers = plans.filter(({ tokens }) => tokens !== undefined);
    expect(shareOf(withUsers, 'changePassword')).toBeGreaterThan(0.8);
  });

  it('override no option', () => {
    for (const plan of plansOf({ workloads: ['bank'] })) expect(plan.workloads).toEqual(['bank']);
    for (const plan of plansOf({ nodes: 3 })) expect(plan.nodes).toBe(3);
    for (const plan of plansOf({ partitions: 1 })) expect(plan.partitions).toBe(1);
    const kinds = plansOf({ faults: ['crash'] }).flatMap(({ faults }) => faults.map(({ kind }) => kind));
    expect(new Set(kinds)).toEqual(new Set(['crash']));
  });
});

describe('named features', () => {
  it('leave the plan unchanged if there are none', () => {
    expect(makePlan(3, { features: [] })).toEqual(makePlan(3));
  });

  it('are refused if they contradict each other or the profile', () => {
    expect(() => makePlan(1, { features: ['operations', 'join'] })).toThrow('cannot be combined with "join"');
    expect(() => makePlan(1, { features: ['placement'], profile: 'operations' })).toThrow('with "placement"');
  });

  it('run together without an anomaly', async () => {
    const features = ['jwt', 'encryption', 'backup', 'join', 'clocks'] as const;
    const plan = makePlan(1, { features, nodes: 3, partitions: 2, safetyMs: 2_500 });
    expect(featuresOf(plan)).toEqual(expect.arrayContaining([...features, 'authentication', 'partitions']));
    const { anomalies, operations } = summarize(await runPlan(plan));
    expect(anomalies).toEqual([]);
    for (const name of plan.workloads) expect(operations[name]?.ok, name).toBeGreaterThan(10);
  });
});
