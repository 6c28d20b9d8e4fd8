import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { FAULT_KINDS } from '../nemesis/generate.js';
import {
  CLOCK_FAULTS,
  DISK_FAULTS,
  type Fault,
  type FaultKind,
  GROWTH_FAULTS,
  JOIN_FAULTS,
  MEMBER_FAULTS,
  OPERATION_FAULTS,
  PARTIAL_FAULTS,
  VOLUME_FAULTS,
} from '../nemesis/types.js';
import { WORKLOADS } from '../workloads/index.js';
import { makePlan, type Plan } from './plan.js';
import { runPlan } from './run.js';
import { summarize } from './summary.js';

/** `OPERATION_FAULTS` are tested in operations.test.ts. */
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
    const ofFeatures = [...JOIN_FAULTS, ...CLOCK_FAULTS, ...DISK_FAULTS, ...VOLUME_FAULTS, ...PARTIAL_FAULTS];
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
  it("never has two lock holders when a session's client is cut off and its member stops", async () => {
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

  it('does not show an empty store to a serializable read when the first split begins', async () => {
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
        movePageScanKeys: 9,
        movePageIdempotencyBytes: 235,
        moveRetryMs: 40,
      },
    };
    expect(await problems(plan)).toEqual([]);
  }, 60_000);

  it('assigns no revision twice when the first partition loses its leader and that replica during the handover to the sequencer', async () => {
    const plan: Plan = {
      seed: 356_040,
      nodes: 3,
      partitions: 4,
      grows: true,
      workloads: ['append', 'election', 'backup', 'past'],
      safetyMs: 5_336,
      faults: [
        { kind: 'moveSlots', atMs: 550, forMs: 1_773, seed: 1_322_735_113 },
        { kind: 'replaceMember', atMs: 580, forMs: 0, seed: 2_059_456_282 },
        { kind: 'halves', atMs: 661, forMs: 2_678, seed: 382_791_013 },
        { kind: 'moveSlots', atMs: 1_018, forMs: 670, seed: 1_186_329_837 },
        { kind: 'replaceMember', atMs: 2_374, forMs: 0, seed: 1_321_368_524 },
        { kind: 'replaceMember', atMs: 3_574, forMs: 0, seed: 923_157_096 },
        { kind: 'replaceMember', atMs: 3_621, forMs: 0, seed: 1_473_911_335 },
        { kind: 'crashSome', atMs: 4_995, forMs: 1_863, seed: 1_588_380_165 },
        { kind: 'moveSlots', atMs: 5_161, forMs: 2_737, seed: 846_744_966 },
        { kind: 'settle', atMs: 2_939, forMs: 0, seed: 1_404_473_471 },
      ],
      snapshotCount: 10_000,
      catchUpEntries: 5_000,
      pipelining: true,
      routing: true,
      limits: {
        partitionsGrownMax: 4,
        logCacheBytesMax: 3_928,
        rangeBatchKeys: 7,
        watchCatchUpEvents: 20,
        watchMergeBufferBytesMax: 1_613,
        leaseMessagesInFlightMax: 2,
        observedEventsMax: 5,
        movePageKeys: 4,
        movePageBytes: 440,
        movePageScanKeys: 10,
        movePageIdempotencyBytes: 139,
        moveRetryMs: 16,
      },
    };
    expect(await problems(plan)).toEqual([]);
  }, 60_000);

  it('does not return an empty snapshot from a member that has just learned of the handover to the sequencer', async () => {
    const plan: Plan = {
      seed: 354_281,
      nodes: 3,
      partitions: 4,
      grows: true,
      workloads: ['lock-service', 'lease', 'snapshot', 'backup', 'lock-kinds', 'past'],
      safetyMs: 8_387,
      faults: [
        { kind: 'delay', atMs: 602, forMs: 533, seed: 357_194_395 },
        { kind: 'isolate', atMs: 780, forMs: 4_286, seed: 433_399_084 },
        { kind: 'slowDisk', atMs: 872, forMs: 1_460, seed: 1_663_577_313 },
        { kind: 'slowDisk', atMs: 1_418, forMs: 3_548, seed: 298_758_057 },
        { kind: 'delay', atMs: 2_375, forMs: 603, seed: 366_833_344 },
        { kind: 'delay', atMs: 2_872, forMs: 778, seed: 805_891_385 },
        { kind: 'slowDisk', atMs: 2_926, forMs: 3_886, seed: 1_781_577_976 },
        { kind: 'isolate', atMs: 5_115, forMs: 3_479, seed: 693_739_038 },
        { kind: 'slowDisk', atMs: 7_854, forMs: 2_444, seed: 2_092_232_055 },
        { kind: 'isolateLeader', atMs: 8_294, forMs: 3_216, seed: 2_122_393_358 },
        { kind: 'isolateLeader', atMs: 8_356, forMs: 4_936, seed: 420_211_283 },
        { kind: 'settle', atMs: 2_235, forMs: 0, seed: 1_075_321_828 },
      ],
      snapshotCount: 182,
      catchUpEntries: 15,
      pipelining: true,
      routing: false,
      limits: {
        partitionsGrownMax: 4,
        watchCatchUpEvents: 13,
        watchMergeBufferBytesMax: 4_246,
        watchStreamBufferBytesMax: 3_285,
        revisionStride: 197,
      },
    };
    expect(await problems(plan)).toEqual([]);
  }, 60_000);

  it('reports no anomaly for a spare partition that stays quiescent during a long key move', async () => {
    const plan: Plan = {
      seed: 356_788,
      nodes: 3,
      partitions: 4,
      grows: true,
      workloads: ['watch', 'election', 'lock-shared', 'repeat', 'past'],
      safetyMs: 8_307,
      faults: [
        { kind: 'moveSlots', atMs: 304, forMs: 1_206, seed: 302_823_667 },
        { kind: 'freeze', atMs: 333, forMs: 873, seed: 1_948_694_305 },
        { kind: 'freeze', atMs: 402, forMs: 3_636, seed: 1_512_687_509 },
        { kind: 'crashLeader', atMs: 1_167, forMs: 1_538, seed: 794_908_290 },
        { kind: 'moveSlots', atMs: 1_967, forMs: 1_038, seed: 1_904_858_237 },
        { kind: 'halves', atMs: 2_210, forMs: 4_386, seed: 1_210_245_626 },
        { kind: 'freeze', atMs: 2_349, forMs: 4_424, seed: 1_424_967_876 },
        { kind: 'moveReplica', atMs: 2_378, forMs: 0, seed: 2_128_939_173 },
        { kind: 'moveSlots', atMs: 2_698, forMs: 2_364, seed: 1_617_890_004 },
        { kind: 'moveReplica', atMs: 3_324, forMs: 0, seed: 377_658_800 },
        { kind: 'crashLeader', atMs: 3_636, forMs: 3_625, seed: 1_646_642_586 },
        { kind: 'freeze', atMs: 3_739, forMs: 860, seed: 888_676_201 },
        { kind: 'freeze', atMs: 4_722, forMs: 4_154, seed: 1_532_620_453 },
        { kind: 'slowDisk', atMs: 4_931, forMs: 3_355, seed: 738_692_026 },
        { kind: 'freeze', atMs: 5_580, forMs: 2_978, seed: 1_211_674_158 },
        { kind: 'crashLeader', atMs: 6_046, forMs: 4_037, seed: 713_287_214 },
        { kind: 'slowDisk', atMs: 6_451, forMs: 2_157, seed: 1_178_283_858 },
        { kind: 'crashLeader', atMs: 7_475, forMs: 667, seed: 676_462_130 },
        { kind: 'moveReplica', atMs: 7_509, forMs: 0, seed: 1_171_319_101 },
        { kind: 'delay', atMs: 7_572, forMs: 770, seed: 555_339_778 },
        { kind: 'delay', atMs: 7_882, forMs: 1_252, seed: 1_409_928_649 },
        { kind: 'settle', atMs: 735, forMs: 0, seed: 1_979_474_731 },
      ],
      snapshotCount: 137,
      catchUpEntries: 31,
      pipelining: true,
      routing: false,
      limits: {
        partitionsGrownMax: 4,
        replicaMovesMax: 9,
        replicaMoveTimeoutMs: 7_123,
        movePageKeys: 2,
        movePageBytes: 439,
        movePageScanKeys: 1,
        movePageIdempotencyBytes: 322,
        moveRetryMs: 59,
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
    // Short runs in which members crash and are replaced.
    const [one, four] = [await traceOf(1, 1), await traceOf(8, 4)];
    expect([await traceOf(1, 1), await traceOf(8, 4)]).toEqual([one, four]);
    expect(one).not.toBe(four);
  });

  it.each(WORKLOADS.map((w) => w.name))(
    'performs the operations of the workload %s',
    { timeout: 60_000 },
    async (name) => {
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
    },
  );

  it('restores a continuous backup of a splitting cluster to 20 revisions', { timeout: 60_000 }, async () => {
    const plan = makePlan(2, { workloads: ['restore'], faults: ['crash', 'isolate'], partitions: 4, grows: true });
    const split: Fault = { kind: 'moveSlots', atMs: 500, forMs: 3_000, seed: 1 };
    const result = await runPlan({ ...plan, faults: [...plan.faults, split] });
    expect(summarize(result).anomalies).toEqual([]);
    expect(result.faults.map(({ kind }) => kind)).toContain('moveSlots');
    expect(result.workloads[0]?.verdicts[0]?.stats).toMatchObject({ restores: 20 });
  });

  const fault = (kind: FaultKind, atMs: number, seed: number): Fault => ({ kind, atMs, forMs: 1_500, seed });

  it.each(GENERAL_KINDS)('injects the fault %s and survives it', { timeout: 60_000 }, async (kind) => {
    // Member faults need a larger cluster: with one partition, or a replica on every node, there is nothing to move.
    const grows = GROWTH_FAULTS.includes(kind);
    const cluster = MEMBER_FAULTS.includes(kind) ? { nodes: 5, partitions: 2 } : { nodes: 3, grows };
    const plan = makePlan(1, { workloads: ['register', 'watch'], ...cluster, safetyMs: 5_000 });
    const faults = [fault(kind, 500, 1), fault(kind, 2_000, 2), fault(kind, 3_500, 3)];
    const result = await runPlan({ ...plan, faults, ...(kind === 'changePassword' && { tokens: 'simple' }) });
    expect(summarize(result).anomalies).toEqual([]);
    expect(result.faults.filter((f) => f.kind === kind).length).toBeGreaterThan(0);
  });

  it('finds no anomaly with encrypted disks', { timeout: 60_000 }, async () => {
    const kinds: readonly FaultKind[] = ['crashAll', 'crashBetweenWrites', 'crashSome'];
    const options = { workloads: ['register', 'past'], faults: kinds, nodes: 3, partitions: 1, safetyMs: 1_500 };
    expect(await problems(makePlan(3, { ...options, encrypted: true }))).toEqual([]);
  });

  it('detects that locks without fencing tokens are unsafe', { timeout: 60_000 }, async () => {
    const found = new Set<string>();
    for (let seed = 1; seed < 60 && found.size === 0; seed++) {
      const plan = makePlan(seed, { workloads: ['lock-unfenced'], faults: ['freezeClient'], nodes: 3 });
      for (const { name } of await problems(plan)) found.add(name);
    }
    expect([...found]).toEqual(['unfenced-overwrite']);
  });

  it('restarts crashed nodes when the faults are healed', { timeout: 60_000 }, async () => {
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
