// The loop of a recipe's background work, and the delay between its retries.

import type { ClientEnvironment } from '../../base/environment.js';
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

export interface Repetition {
  readonly environment: ClientEnvironment;
  /** Ends the loop, and its wait. */
  readonly signal: AbortSignal;
  /** Ends the loop before its next round. */
  readonly isDone?: () => boolean;
  /** Gets the error of each round, also after `signal` has aborted. It must not throw. */
  readonly onFailure: (error: unknown) => void;
  /** A round that fails after this long starts a new series of failures. Default: only a success does. */
  readonly stableMs?: number;
  /** Replaces `backOff`. It gets the number of failures in the series before the latest one, and must not reject. */
  readonly wait?: (failures: number) => Promise<void>;
}

/** Runs one round after another, with a backoff after each failure. It never rejects. */
export async function repeat(repetition: Repetition, round: (isRetry: boolean) => Promise<void>): Promise<void> {
  const { environment, signal, isDone, onFailure, stableMs, wait } = repetition;
  let failures = 0;
  while (!signal.aborted && isDone?.() !== true) {
    const beganMs = environment.nowMs();
    try {
      await round(failures > 0);
      failures = 0;
    } catch (error) {
      onFailure(error);
      if (signal.aborted) return;
      if (stableMs !== undefined && environment.nowMs() - beganMs >= stableMs) failures = 0;
      await (wait === undefined ? backOff(repetition, failures, signal) : wait(failures));
      failures++;
    }
  }
}
