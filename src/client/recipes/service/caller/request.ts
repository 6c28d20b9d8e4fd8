// Checks the arguments of a call.

import { serviceErrors } from '../../../../errors/service.js';
import { clientErrors, type RpcError } from '../../../../errors.js';
import { checkOptions, type Fields, type Kind, nonEmptyText, protective, signal } from '../../../base/arguments.js';
import { storable } from '../../../base/storable.js';
import { CALL_TIMEOUT_MS_DEFAULT } from '../../../connection/options.js';
import { resourceId } from '../../ownership/context.js';
import { isLane } from '../../ownership/lanes.js';
import type { Addressed } from '../deploy/routes.js';
import { hashOfInput } from '../stored/input-hash.js';
import { type Request, withFields } from '../stored/results.js';

export interface ServiceCallOptions {
  /**
   * Identifies the call among those of its cell and method. For five minutes after it has succeeded, a call with this ID
   * gets its result and does not run. One with another input is refused with INVALID_ARGUMENT, also while the first one waits
   * or is a dead letter. Default: a generated ID, which covers the library's own retries.
   */
  readonly id?: string;
  /** Up to 120,000. A call that has no result by then is withdrawn, which may take another second. Default: 10,000. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/** A call and its lease must end before its result does, or a late request could repeat it. */
const TIMEOUT_MS_MAX = 120_000;
const ID_CHARS_MAX = 1_024;

/** The ID of a call, or the name of a timer. */
export const callId: Kind = {
  takes: `a non-empty string of up to ${ID_CHARS_MAX} characters`,
  accepts: (id) => nonEmptyText.accepts(id) && (id as string).length <= ID_CHARS_MAX,
};

export const serviceCallOptions: Fields<ServiceCallOptions> = {
  id: protective(callId, 'a repeated call takes effect again'),
  timeoutMs: {
    takes: `a number of milliseconds above 0 and up to ${TIMEOUT_MS_MAX}`,
    accepts: (ms) => typeof ms === 'number' && ms > 0 && ms <= TIMEOUT_MS_MAX,
  },
  signal,
};

/** The name of a cell that gets a call or a send. It is part of every key and report of the cell. A router takes `.lane-NN` for a lane. */
export const cellName: Kind = {
  takes: `${resourceId.takes}, of up to ${ID_CHARS_MAX} characters, that names no lane`,
  accepts: (name) => resourceId.accepts(name) && (name as string).length <= ID_CHARS_MAX && !isLane(name as string),
};

/** `newId` generates an ID for a call that has none. */
export function requestOf(
  newId: () => string,
  cell: string,
  { method, aliases, input }: Addressed,
  options: ServiceCallOptions = {},
): Request {
  checkOptions(options, serviceCallOptions);
  const { id = newId(), timeoutMs = CALL_TIMEOUT_MS_DEFAULT, signal } = options;
  const json = Buffer.from(JSON.stringify({ input: storable('input', input), aliases }));
  const isIdChosen = options.id !== undefined;
  const inputHash = isIdChosen ? hashOfInput(json) : undefined;
  const stored = isIdChosen ? withFields(json, { inputHash }) : json;
  const request = { method, id, isIdChosen, inputHash, name: `${method}/${id}`, json: stored, timeoutMs, signal };
  if (signal?.aborted === true)
    throw unsentError(cell, request, clientErrors.canceled(), serviceErrors.cancelled(cell));
  return request;
}

/**
 * The error of a call that has ended for `cause` before the store has seen it. That is `ordinary`, unless the program has
 * chosen the ID: only the store can say that no call with that ID has taken effect.
 */
export const unsentError = (cell: string, { id, isIdChosen }: Request, cause: RpcError, ordinary = cause): RpcError =>
  isIdChosen ? serviceErrors.outcomeUnknown(cause.code, cell, id, cause) : ordinary;
