import { append } from './append.js';
import { backup } from './backup.js';
import { bank } from './bank.js';
import { counter, mergeableCounter, rateLimiter } from './counters.js';
import { election } from './election.js';
import { headers } from './headers.js';
import { lease } from './lease.js';
import { leaseCheckpoints } from './lease-checkpoints.js';
import { lock, lockService, sessionLock, sharedLock, sharedLockService, unfencedLock } from './lock.js';
import { cells, past, repeat, revision, set, snapshot, watch } from './model/profiles.js';
import { outbox } from './outbox.js';
import { ownership } from './ownership.js';
import { queue } from './queue.js';
import { regions } from './regions.js';
import { register } from './register.js';
import { registry } from './registry.js';
import { restore } from './restore.js';
import { saga } from './saga.js';
import type { Workload } from './types.js';

/** The workloads that plans normally choose from. */
export const USUAL_WORKLOADS: readonly Workload[] = [
  register,
  append,
  bank,
  set,
  revision,
  lock,
  lockService,
  election,
  lease,
  watch,
];

/** Chosen by a separate draw in a fraction of the plans, so that adding one does not change existing seeds' plans. */
export const LATER_WORKLOADS: readonly Workload[] = [
  snapshot,
  backup,
  sessionLock,
  sharedLock,
  repeat,
  sharedLockService,
  past,
  headers,
];

/** The workloads of the client recipes. Only the `recipes` profile chooses them. */
export const RECIPE_WORKLOADS: readonly Workload[] = [
  ownership,
  leaseCheckpoints,
  regions,
  counter,
  rateLimiter,
  mergeableCounter,
  registry,
  queue,
  outbox,
  saga,
];

/** Workloads whose guarantees must hold under every fault. */
export const WORKLOADS: readonly Workload[] = [...USUAL_WORKLOADS, ...LATER_WORKLOADS];

/**
 * All workloads, including one for plans that change routing rules, one that is expected to fail, and one that runs only
 * on request and in the simulator.
 */
export const ALL_WORKLOADS: readonly Workload[] = [...WORKLOADS, ...RECIPE_WORKLOADS, cells, unfencedLock, restore];

export function workloadNamed(name: string): Workload {
  const found = ALL_WORKLOADS.find((w) => w.name === name);
  if (found !== undefined) return found;
  throw new RangeError(`there is no workload "${name}": choose from ${ALL_WORKLOADS.map((w) => w.name).join(', ')}`);
}
