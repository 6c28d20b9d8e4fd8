// Cancellation of calls that wait as long as a session lasts.

import { queueErrors } from '../../../errors/queue-errors.js';
import { clientErrors } from '../../../errors.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { withCancellation } from '../../base/timing.js';
import type { CallOptions } from '../../connection/options.js';

/**
 * Runs `action` with a signal that aborts when `lifetime` or the caller's signal does, or after `timeoutMs`. It then
 * rejects with the reason of `lifetime`, CANCELLED or DEADLINE_EXCEEDED.
 */
export async function within<T>(
  environment: ClientEnvironment,
  lifetime: AbortSignal | undefined,
  { signal, timeoutMs }: CallOptions,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  lifetime?.throwIfAborted();
  if (signal?.aborted === true) throw clientErrors.canceled();
  const run = async (stop: AbortSignal): Promise<T> => {
    try {
      return await action(stop);
    } catch (error) {
      if (!stop.aborted) throw error;
      throw stop.reason === signal?.reason && stop.reason !== lifetime?.reason ? clientErrors.canceled() : stop.reason;
    }
  };
  // Creating a signal is slow, and every acknowledgement comes here.
  if (lifetime !== undefined && signal === undefined && timeoutMs === undefined) return run(lifetime);
  return withCancellation(environment, [lifetime, signal], timeoutMs, queueErrors.waitTimedOut, run);
}
