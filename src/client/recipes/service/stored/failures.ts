// What a failure makes of a send or a timer.

import { errors, isQuotaFull } from '../../../../errors.js';
import { type ClientEnvironment, wallMs } from '../../../base/environment.js';
import { isPermanent } from '../../shared/permanent-error.js';
import { delayAfter, type RetryOptions, type RetryPolicy, retryPolicyOf } from '../../shared/retry-policy.js';
import { describeError, ERROR_CHARS_MAX, propertyOf } from '../../shared/stored-error.js';
import { framesOf } from './results.js';
import type { SendRecord } from './sends.js';

/** With these defaults, the last attempt comes 8 to 17 minutes after the first, which outlasts a rolling deploy. */
export const SEND_ATTEMPTS_MAX = 12;
const DELAY_GROWTH_MAX = 256;
/** The attempts in a full store have no limit, so a policy without pauses must not repeat them at once. */
const FULL_STORE_DELAY_MS_MIN = 500;

const FRAME_CHARS_MAX = 200;

export const sendPolicyOf = (options: RetryOptions): RetryPolicy =>
  retryPolicyOf(options, { attemptsMax: SEND_ATTEMPTS_MAX, growthMax: DELAY_GROWTH_MAX });

/** A message such as `Cannot read properties of undefined` helps only with its line. */
function placeOf(error: unknown): string {
  const name = propertyOf(error, 'name');
  if ((name !== 'TypeError' && name !== 'ReferenceError') || propertyOf(error, 'cause') !== undefined) return '';
  const frame = framesOf(error)?.split('\n')[0]?.trim().slice(0, FRAME_CHARS_MAX);
  return frame === undefined ? '' : `; ${frame}`;
}

/** The record of a send or a timer whose attempt has failed with `error`. That of a dead letter has no `dueMs`. */
export function afterFailure(
  environment: ClientEnvironment,
  record: SendRecord,
  error: unknown,
  mayRetry: boolean,
  policy: RetryPolicy,
): SendRecord {
  const { attemptsMax } = policy;
  // A full store is not the fault of the send, which keeps its last attempt until there is space again.
  const isFull = isQuotaFull(error) || errors.noSpace.is(error);
  const failures = Math.min((record.failures ?? 0) + 1, isFull ? attemptsMax - 1 : Number.POSITIVE_INFINITY);
  const place = placeOf(error);
  const noted = { ...record, failures, error: describeError(error, ERROR_CHARS_MAX - place.length) + place };
  if (!mayRetry || isPermanent(error) || failures >= attemptsMax) return { ...noted, dueMs: undefined };
  const delayMs = Math.max(delayAfter(policy, failures, environment.random()), isFull ? FULL_STORE_DELAY_MS_MIN : 0);
  return { ...noted, dueMs: Math.ceil(wallMs(environment) + delayMs) };
}
