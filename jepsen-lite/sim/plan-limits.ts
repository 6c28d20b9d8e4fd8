// Limits that a plan tightens together, because its faults or workloads need all of them to reach some code. The values come
// from the declared test ranges. A change to a list changes the plans of all seeds; `withAllLimits` needs no list.

import type { LimitName } from '../../src/limits.js';
import { SimRandom } from '../runtime/random.js';
import type { Plan } from './plan-types.js';
import { drawLimits, type TightLimits, tightValues } from './tight-limits.js';

type Draw = (random: SimRandom) => TightLimits;

const SOME_SHARE = 0.3;
const REJECTING_SHARE = 0.25;
const REJECTING_SEED = 0x72656a65;

const all =
  (...names: LimitName[]): Draw =>
  (random) =>
    tightValues(names, random);
const some =
  (...names: LimitName[]): Draw =>
  (random) =>
    tightValues(
      names.filter(() => random.float() < SOME_SHARE),
      random,
    );
const sometimes =
  (share: number, draw: Draw): Draw =>
  (random) =>
    random.float() < share ? draw(random) : {};

export const tightLimits = sometimes(
  0.5,
  some(
    'appendBytesMax',
    'inflightAppendsMax',
    'committedBytesPerReadyMax',
    'logCacheBytesMax',
    'snapshotChunkBytes',
    'snapshotChunksInFlightMax',
    'mvccCacheBytesMax',
    'rangeBatchKeys',
    'watchCatchUpEvents',
    'watchMergeBufferBytesMax',
    'watchStreamBufferBytesMax',
    'watchBlockedStreamsBytes',
    'revisionStride',
    'leaseCallsPerMessageMax',
    'leaseMessagesInFlightMax',
    'observedEventsMax',
    'keyIndexBytesMax',
    'rangeFastPathKeysMax',
  ),
);
/** For plans that move replicas. */
export const tightPlacement = sometimes(0.5, some('replicaMovesMax', 'replicaMoveTimeoutMs', 'replicaQuarantineMs'));
/** For data that is sent in parts to members without a replica. */
export const tightParts = sometimes(0.5, some('remoteResponseBytesMax', 'snapshotBlockRecords'));
/** Makes a migration of a few keys take several batches. */
export const smallPages = all('movePageKeys', 'movePageBytes', 'movePageScanKeys', 'idempotencyPageBytes');
export const smallTables = all('encryptedPageBytes', 'encryptedTableBytes');
/** Makes mass deletions of a few keys. Without frequent flushes, a crash hardly ever finds an unfinished sweep on disk. */
export const tightDeletions = sometimes(
  0.3,
  all('massDeletionKeys', 'massDeletionSliceKeys', 'historyRevisionEventsMax', 'watchSliceEvents', 'flushRecords'),
);
export const smallSegments = sometimes(0.5, all('segmentBytes', 'inlineValueBytesMax'));
/** Gives checkpoints to leases that last seconds. */
export const tightCheckpoints = all(
  'leaseCheckpointIntervalMs',
  'leaseCheckpointGraceMs',
  'leaseCheckpointsPerEntryMax',
);

/** Also draws from every declared range, with different local limits for each member. */
export function withAllLimits(plan: Plan): Plan {
  const rejects = new SimRandom(plan.seed ^ REJECTING_SEED).float() < REJECTING_SHARE;
  const { members } = drawLimits(plan.seed, {
    members: plan.nodes,
    effects: rejects ? ['slows', 'rejects'] : ['slows'],
  });
  // A shared limit cannot be restored during a run, so one that rejects requests would fail the liveness checks.
  const { shared } = drawLimits(plan.seed, { effects: [] });
  return { ...plan, limits: { ...shared, ...plan.limits }, memberLimits: members };
}
