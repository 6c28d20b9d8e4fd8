// The keys of a work queue (docs/design/recipes.md).
//
// Invariant: a job has its `data` key and exactly one of `ready`, `scheduled`, `active` and `dead`, whose value is its
// JobState. A `claim` key exists only beside an `active` key. An `active` key without one belongs to a lost session.
//
// The dashboard bundles this file, so it uses nothing of Node.js.

import { NUMBER_DIGITS, sortable } from '../shared/sortable.js';
export const DATA = 'data';
export const READY = 'ready';
/** Follows READY in key order, so that one watch covers both. */
export const SCHEDULED = 'scheduled';
export const ACTIVE = 'active';
/** Follows ACTIVE in key order, for the same reason. */
export const CLAIM = 'claim';
export const DEAD = 'dead';
export const WAITING = 'waiting';
/** Maps an ID that a producer has chosen to its job, until the key's lease expires. ids.ts describes these three. */
export const IDS = 'ids';
/** Like IDS, but for as long as the job exists. */
export const HELD = 'held';
/** Maps a job to the ID that its producer has chosen. */
export const NAMES = 'names';

export const ATTEMPTS_MAX_DEFAULT = 5;

/** The due time in the name of a SCHEDULED key, or undefined if the name is malformed. */
export function dueMsOf(name: string): number | undefined {
  const dueMs = Number(`0x${name.slice(0, NUMBER_DIGITS)}`);
  return Number.isFinite(dueMs) && name.startsWith(sortable(dueMs)) ? dueMs : undefined;
}

export interface JobState {
  /** The claims so far, without those that were released. */
  readonly attempts: number;
  readonly attemptsMax: number;
  /** Why the latest failed attempt failed. */
  readonly error?: string | undefined;
}

/** The state of a new job with the default limit is empty, because every claim reads the states of several jobs. */
export function encodeState({ attempts, attemptsMax, error }: JobState): string {
  const isNew = attempts === 0 && attemptsMax === ATTEMPTS_MAX_DEFAULT && error === undefined;
  return isNew ? '' : JSON.stringify({ attempts, attemptsMax, error });
}

/** A malformed state counts as that of a new job, so that it cannot block the queue. */
export function decodeState(text: string): JobState {
  try {
    const state = text === '' ? undefined : (JSON.parse(text) as JobState);
    const hasCounts = Number.isSafeInteger(state?.attempts) && Number.isSafeInteger(state?.attemptsMax);
    if (state !== undefined && hasCounts && state.attemptsMax >= 1)
      return typeof state.error === 'string' ? state : { ...state, error: undefined };
  } catch {
    // Falls through to the default.
  }
  return { attempts: 0, attemptsMax: ATTEMPTS_MAX_DEFAULT };
}
