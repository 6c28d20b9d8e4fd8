// The operations that move a job between the keys of its queue, which stored.ts describes.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { RequestOpInit } from '../../../../proto/gen/rpc.js';
import { wallMs } from '../../base/environment.js';
import { op } from '../../kv/txn.js';
import { NUMBER_DIGITS, sortable } from '../shared/sortable.js';
import type { Space } from '../shared/space.js';
import { DATA, DEAD, decodeState, dueMsOf, encodeState, type JobState, READY, SCHEDULED } from './stored.js';

export const stateOf = ({ value }: KeyValue): JobState => decodeState(Buffer.from(value).toString());

/** Makes a job ready, now or after `delayMs`. */
export function offerOp(space: Space, id: string, state: JobState, delayMs = 0): RequestOpInit {
  if (delayMs === 0) return op.put(space.key(READY, id), encodeState(state));
  const dueMs = Math.ceil(wallMs(space.environment) + delayMs);
  return op.put(space.key(SCHEDULED, `${sortable(dueMs)}-${id}`), encodeState(state));
}

/** The SCHEDULED keys whose names sort before this text are due. */
export const dueBefore = (space: Space): string => sortable(Math.floor(wallMs(space.environment)) + 1);

/** Decodes a SCHEDULED key. A malformed one is due only if its name sorts among those that are. */
export function scheduleOf(space: Space, kv: KeyValue): { readonly id: string; readonly dueMs: number } {
  const name = space.idOf(SCHEDULED, kv);
  const id = name.slice(NUMBER_DIGITS + 1);
  return { id, dueMs: dueMsOf(name) ?? (name < dueBefore(space) ? 0 : Number.POSITIVE_INFINITY) };
}

/** After a failed attempt: offers the job again, or makes it a dead letter if it has no attempts left. */
export const retryOp = (space: Space, id: string, state: JobState, delayMs = 0): RequestOpInit =>
  state.attempts >= state.attemptsMax
    ? op.put(space.key(DEAD, id), encodeState(state))
    : offerOp(space, id, state, delayMs);

/** The operations that create a job. `json` is its value. */
export const createOps = (
  space: Space,
  id: string,
  json: string,
  attemptsMax: number,
  delayMs = 0,
): RequestOpInit[] => [op.put(space.key(DATA, id), json), offerOp(space, id, { attempts: 0, attemptsMax }, delayMs)];
