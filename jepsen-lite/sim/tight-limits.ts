// A small cluster rarely reaches the server's limits within seconds, yet bugs hide at those limits. Some runs therefore
// tighten them (FoundationDB's simulation calls such settings knobs).

import { crc32 } from 'node:zlib';
import type { Effect, VariedLimit } from '../../src/limits/declare.js';
import { declaredLimits, type LimitName, limits } from '../../src/limits.js';
import { setLimits, setMemberLimits, type TightLimits } from '../runtime/member-limits.js';
import { SimRandom } from '../runtime/random.js';

export type { TightLimits };

export interface DrawnLimits {
  readonly shared: TightLimits;
  /** The local limits of each machine, in the order in which the machines are created. */
  readonly members: readonly TightLimits[];
}

interface DrawOptions {
  /** Default: 1. */
  readonly members?: number;
  /** The effects that the workload tolerates. Default: `slows`. */
  readonly effects?: readonly Effect[];
  /** Limits that every member draws from the test range, whatever the seed selects. */
  readonly always?: readonly LimitName[];
}

const VARIED = new Map(
  Object.entries(declaredLimits).filter(([, limit]) => limit.scope !== 'fixed') as [LimitName, VariedLimit][],
);
/** The share of the limits that a seed varies. Some bugs need several tight limits, and others are masked by one. */
const VARIED_SHARES = [0.1, 0.3, 0.6, 0.9];
/** How often a selected limit keeps its production value, and how often it lies between that and its test range. */
const PRODUCTION_SHARE = 0.1;
const BETWEEN_SHARE = 0.2;

/** Draws the limits of a seed. Each limit has its own random stream, so a new limit does not change the others. */
export function drawLimits(seed: number, options: DrawOptions = {}): DrawnLimits {
  const { effects = ['slows'], always = [] } = options;
  const randomOf = (name: string): SimRandom => new SimRandom(crc32(name, seed >>> 0));
  const share = VARIED_SHARES[randomOf('limits').below(VARIED_SHARES.length)] as number;
  const shared: TightLimits = {};
  const members = Array.from({ length: options.members ?? 1 }, (): TightLimits => ({}));
  for (const [name, limit] of VARIED) {
    const random = randomOf(name);
    const isSelected = random.float() < share && (limit.effect === undefined || effects.includes(limit.effect));
    for (const values of limit.scope === 'shared' ? [shared] : members) {
      if (always.includes(name)) values[name] = inRange(limit, random);
      else if (isSelected) values[name] = anyValue(limit, random);
    }
  }
  return { shared, members };
}

const inRange = ({ range: [least, most] }: VariedLimit, random: SimRandom): number =>
  least + random.below(most - least + 1);

function anyValue(limit: VariedLimit, random: SimRandom): number {
  const [choice, tight] = [random.float(), inRange(limit, random)];
  if (choice < PRODUCTION_SHARE) return limit.value;
  if (choice >= PRODUCTION_SHARE + BETWEEN_SHARE) return tight;
  // Every order of magnitude is equally likely.
  return Math.round((tight + 1) * ((limit.value + 1) / (tight + 1)) ** random.float()) - 1;
}

/** Like `withLimits`, and every `SimNode` runs with the limits of its member. */
export function withDrawnLimits<T>({ shared, members }: DrawnLimits, fn: () => Promise<T>): Promise<T> {
  return withLimits(shared, async () => {
    setMemberLimits(members);
    try {
      return await fn();
    } finally {
      setMemberLimits([]);
    }
  });
}

/** The server must keep working with any value in these ranges. */
const RANGES: Partial<Record<LimitName, readonly [least: number, most: number]>> = {
  appendBytesMax: [100, 2_000],
  inflightAppendsMax: [1, 4],
  committedBytesPerReadyMax: [100, 2_000],
  logCacheBytesMax: [500, 5_000],
  snapshotChunkBytes: [200, 2_000],
  snapshotChunksInFlightMax: [1, 3],
  mvccCacheBytesMax: [500, 5_000],
  rangeBatchKeys: [1, 10],
  watchCatchUpEvents: [1, 20],
  watchMergeBufferBytesMax: [200, 5_000],
  watchStreamBufferBytesMax: [500, 5_000],
  watchBlockedStreamBufferBytesMax: [200, 2_000],
  revisionStride: [5, 500],
  leaseCallsPerMessageMax: [1, 5],
  leaseMessagesInFlightMax: [1, 3],
  observedEventsMax: [1, 5],
  keyIndexBytesMax: [500, 5_000],
  rangeFastPathKeysMax: [1, 5],
};
/** Placement limits, tightened only in plans that move replicas. */
const PLACEMENT_RANGES: typeof RANGES = {
  replicaMovesMax: [1, 16],
  replicaMoveTimeoutMs: [500, 20_000],
  replicaQuarantineMs: [500, 5_000],
};
/**
 * Limits on data sent in parts to members without a replica. Drawn separately, so that existing seeds keep their plans.
 */
const PARTS_RANGES: typeof RANGES = {
  remoteResponseBytesMax: [100, 1_000],
  snapshotBlockRecords: [1, 5],
};
/** Maximum number of partitions of a growing cluster. The plan sets it; it is not drawn. */
const GROWTH_RANGES: typeof RANGES = { partitionsGrownMax: [1, 8] };
/**
 * Batch limits for migrating keys between partitions. The workloads have few keys, so only tiny batches make a
 * migration take several.
 */
const PAGE_RANGES: typeof RANGES = {
  movePageKeys: [1, 4],
  movePageBytes: [1, 500],
  movePageScanKeys: [1, 10],
  movePageIdempotencyBytes: [1, 500],
  moveRetryMs: [10, 90],
};
/** Page and table sizes of encrypted data. */
const ENCRYPTION_RANGES: typeof RANGES = { encryptedPageBytes: [200, 2_000], encryptedTableBytes: [500, 20_000] };
/** The workloads delete a few keys at a time, so only tiny limits make those mass deletions. */
const DELETION_RANGES: typeof RANGES = {
  massDeletionKeys: [0, 1],
  massDeletionSliceKeys: [1, 2],
  historyRevisionEventsMax: [1, 3],
  watchSliceEvents: [1, 2],
  // Otherwise a crash hardly ever finds an unfinished sweep on disk.
  flushRecords: [1, 4],
};
const DELETION_RUNS = 0.3;
/** The workloads write a few bytes at a time, so only tiny limits fill segments and keep values out of LevelDB. */
const SEGMENT_RANGES: typeof RANGES = { segmentBytes: [100, 4_000], inlineValueBytesMax: [0, 2] };
/** For the `lease-checkpoints` workload. Its leases last seconds, so only tiny intervals give them checkpoints. */
const CHECKPOINT_RANGES: typeof RANGES = {
  leaseCheckpointIntervalMs: [50, 400],
  leaseCheckpointGraceMs: [1, 100],
  leaseCheckpointsPerEntryMax: [1, 5],
};
/** The workloads have little data, so only tiny writes and long pauses make a conversion last until the next fault. */
const CONVERSION_RANGES: typeof RANGES = {
  conversionTurnBytesMin: [0, 20_000],
  conversionTurnStalledMs: [1_000, 5_000],
  conversionCheckMs: [50, 500],
  conversionSliceMs: [0, 0],
  conversionPauseMsMin: [1, 200],
  conversionLastRoundChanges: [1, 20],
  conversionWriteRecords: [2, 40],
};
const ALL_RANGES = {
  ...CONVERSION_RANGES,
  ...CHECKPOINT_RANGES,
  ...DELETION_RANGES,
  ...SEGMENT_RANGES,
  ...RANGES,
  ...PLACEMENT_RANGES,
  ...PARTS_RANGES,
  ...GROWTH_RANGES,
  ...PAGE_RANGES,
  ...ENCRYPTION_RANGES,
};
const RUNS = 0.5;
const SHARE = 0.3;

export const tightLimits = (random: SimRandom): TightLimits => tightOf(RANGES, random);
export const tightPlacement = (random: SimRandom): TightLimits => tightOf(PLACEMENT_RANGES, random);
export const smallPages = (random: SimRandom): TightLimits => drawn(PAGE_RANGES, Object.keys(PAGE_RANGES), random);
export const smallTables = (random: SimRandom): TightLimits =>
  drawn(ENCRYPTION_RANGES, Object.keys(ENCRYPTION_RANGES), random);
export const tightDeletions = (random: SimRandom): TightLimits =>
  random.float() < DELETION_RUNS ? drawn(DELETION_RANGES, Object.keys(DELETION_RANGES), random) : {};
export const smallSegments = (random: SimRandom): TightLimits =>
  random.float() < RUNS ? drawn(SEGMENT_RANGES, Object.keys(SEGMENT_RANGES), random) : {};
export const tightCheckpoints = (random: SimRandom): TightLimits =>
  drawn(CHECKPOINT_RANGES, Object.keys(CHECKPOINT_RANGES), random);
export const slowConversion = (random: SimRandom): TightLimits =>
  drawn(CONVERSION_RANGES, Object.keys(CONVERSION_RANGES), random);
export const tightParts = (random: SimRandom): TightLimits => tightOf(PARTS_RANGES, random);

function tightOf(ranges: typeof RANGES, random: SimRandom): TightLimits {
  if (random.float() >= RUNS) return {};
  const picked = Object.keys(ranges).filter(() => random.float() < SHARE);
  return drawn(ranges, picked, random);
}

const drawn = (ranges: typeof RANGES, names: readonly string[], random: SimRandom): TightLimits =>
  Object.fromEntries(
    names.map((name) => {
      const [least, most] = ranges[name as LimitName] as readonly [number, number];
      return [name, least + random.below(most - least + 1)];
    }),
  );

/** Throws a RangeError for an unknown limit or a value that is not a number. */
export function checkLimits(tight: TightLimits): void {
  for (const [name, value] of Object.entries(tight)) {
    if (!Object.hasOwn(ALL_RANGES, name)) throw new RangeError(`there is no limit "${name}" that a plan can tighten`);
    if (!Number.isFinite(value)) throw new RangeError(`the limit "${name}" is not a number`);
  }
}

/** Runs `fn` with tighter limits. Limits are global to the process, so nothing else may run meanwhile. */
export async function withLimits<T>(tight: TightLimits, fn: () => Promise<T>): Promise<T> {
  const all = limits as Record<LimitName, number>;
  const before = { ...limits };
  Object.assign(all, tight);
  try {
    return await fn();
  } finally {
    Object.assign(all, before);
  }
}

/** Restores the limits that have an `Effect`. Call it when the faults end, before liveness is checked. */
export function restoreCatchUpSpeed(): void {
  const noticed = [...VARIED].filter(([, { effect }]) => effect !== undefined);
  setLimits(Object.fromEntries(noticed.map(([name, { value }]) => [name, value])));
}
