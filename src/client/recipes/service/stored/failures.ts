// What a failure makes of a send or a timer.

import { errors, isQuotaFull } from '../../../../errors.js';
import { messageOf } from '../../../base/callbacks.js';
import { type ClientEnvironment, wallMs } from '../../../base/environment.js';
import { backoffMs } from '../../../base/timing.js';
import type { SendRecord } from './sends.js';

/** With these delays, the last attempt comes 8 to 17 minutes after the first, which outlasts a rolling deploy. */
export const SEND_ATTEMPTS_MAX = 12;
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 256_000;
const ERROR_CHARS_MAX = 300;

/** The record of a send or a timer whose attempt has failed with `error`. That of a dead letter has no `dueMs`. */
export function afterFailure(
  environment: ClientEnvironment,
  record: SendRecord,
  error: unknown,
  mayRetry: boolean,
): SendRecord {
  // A full store is not the fault of the send, which keeps its last attempt until there is space again.
  const isFull = isQuotaFull(error) || errors.noSpace.is(error);
  const failures = Math.min((record.failures ?? 0) + 1, isFull ? SEND_ATTEMPTS_MAX - 1 : Number.POSITIVE_INFINITY);
  const noted = { ...record, failures, error: messageOf(error).slice(0, ERROR_CHARS_MAX) };
  if (!mayRetry || failures >= SEND_ATTEMPTS_MAX) return { ...noted, dueMs: undefined };
  const delayMs = backoffMs(environment, failures - 1, RETRY_MS_MIN, RETRY_MS_MAX);
  return { ...noted, dueMs: Math.ceil(wallMs(environment) + delayMs) };
}
