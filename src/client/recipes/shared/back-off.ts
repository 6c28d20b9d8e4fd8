// The delay between the retries of a recipe's background work.

import { backoffMs, pause } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';

const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 1_000;

/** Waits before the retry after `failures` consecutive failures. Resolves early when `signal` aborts. */
export const backOff = (
  { environment }: Pick<Connection, 'environment'>,
  failures: number,
  signal: AbortSignal,
): Promise<void> =>
  pause(environment, backoffMs(environment, failures, RETRY_MS_MIN, RETRY_MS_MAX), signal).catch(() => {});
