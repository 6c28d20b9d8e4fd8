// The workloads that are profiles of the model (search/model). Each stresses one guarantee, but the model checks all of
// them in every response and event.

import { OPTION_CHANCES, type Profile, REQUEST_WEIGHTS } from '../../search/model/profile.js';
import type { Workload } from '../types.js';
import type { Shape } from './library-target.js';
import { ModelRun } from './run.js';

const zeroed = <K extends string>(values: Readonly<Record<K, number>>): Record<K, number> =>
  Object.fromEntries(Object.keys(values).map((name) => [name, 0])) as Record<K, number>;

/** A few small keys, whose folders hash to different partitions unless the prefix ends the first segment. */
const USUAL = {
  callers: 5,
  pauseMsMax: 0,
  keys: 12,
  folders: 6,
  keyPaddingBytes: 0,
  keysPerPutMax: 4,
  skew: 1,
  valueBytesMax: 16,
  leases: 0,
  watchStreams: 0,
  watchesPerStream: 2,
  watchActionChance: 0.1,
} as const;

type LeaseRequest = 'grant' | 'revoke' | 'keepAlive' | 'timeToLive' | 'leases';

/**
 * Requests and options that are not named are not used. No profile may compact, which would disturb other workloads, or
 * grant leases, which would outlive the run.
 */
interface Definition extends Omit<Shape, 'profile'>, Partial<Omit<Profile, 'weights' | 'chances' | 'leases'>> {
  readonly weights: Partial<Omit<Profile['weights'], 'compact' | 'invalid' | LeaseRequest>>;
  readonly chances: Partial<Profile['chances']>;
}

function profileOfModel(name: string, what: string, definition: Definition): Workload {
  const { prefix, retriesWrites = false, checksMembers = false, weights, chances, ...sizes } = definition;
  const profile = {
    ...USUAL,
    ...sizes,
    weights: { ...zeroed(REQUEST_WEIGHTS), ...weights },
    chances: { ...zeroed(OPTION_CHANCES), ...chances },
  };
  return { name, what, create: (world) => new ModelRun(world, { prefix, retriesWrites, checksMembers, profile }) };
}

export const set = profileOfModel('set', 'keys are added and read with pagination: none is lost or invented', {
  prefix: 'set/',
  callers: 4,
  keys: 2_000,
  weights: { put: 30, list: 1 },
  chances: { wide: 1, limit: 0.7, nextPage: 0.8 },
});

export const revision = profileOfModel(
  'revision',
  'writes and reads of many keys: revisions are unique and follow real time, whatever the key',
  { prefix: 'revision-', weights: { put: 3, get: 2 }, chances: {} },
);

export const past = profileOfModel(
  'past',
  'reads of many keys at revisions that are about to be compacted: they are complete or rejected',
  { prefix: 'past-', weights: { put: 10, delete: 1, list: 10 }, chances: { past: 1, wide: 0.7 } },
);

export const snapshot = profileOfModel(
  'snapshot',
  'multi-key reads, also serializable ones: each is a consistent snapshot within its staleness bound',
  {
    prefix: 'snapshot-',
    checksMembers: true,
    keys: 8,
    stalenessMs: [0, 0, 50, 300, 1_500],
    weights: { put: 1, putMany: 3, get: 1, list: 4, readTxn: 1 },
    chances: { serializable: 0.4, wide: 0.5, rangeInTxn: 0.3 },
  },
);

const WATCHED = {
  callers: 4,
  watchStreams: 2,
  watchActionChance: 0.5,
  weights: { put: 4, putMany: 4, delete: 2, deleteMany: 0.5, txn: 1, list: 0.5 },
  chances: { slowWatch: 0.3, contendedKey: 0.3, wide: 0.3 },
} as const;

export const watch = profileOfModel(
  'watch',
  'watches that begin in the past or the present: every event once, in order, transactions whole, equal to the state',
  { ...WATCHED, prefix: 'watch-', keys: 24 },
);

/** All keys share their first segment and thus one partition, unless the `reroute` fault moves some folders elsewhere. */
export const cells = profileOfModel('cells', 'like watch, with keys in one partition unless routing rules move them', {
  ...WATCHED,
  prefix: 'cells/',
});

export const repeat = profileOfModel(
  'repeat',
  'writes that the library retries until their outcome is known: none is applied twice',
  {
    prefix: 'repeat-',
    retriesWrites: true,
    // Long enough for a leader to change or for keys to move.
    retryPauseMs: 300,
    keys: 6,
    weights: { put: 4, putMany: 2, compareAndSet: 1, txn: 1 },
    chances: { prevKv: 0.5, idempotent: 0.5 },
  },
);
