// Retries a rejected command, as an operator would. Both products reject membership changes until every member has been
// connected for five seconds, and requests fail during an election.

import { sleep } from '../support/harness/wait.js';

/** Deadline for a command, including its retries. It is the same for both products. */
export const COMMAND_MS = 45_000;
/** The deadline for work that copies the data of a filled cluster. */
export const COPY_MS = 4 * COMMAND_MS;
/** Longer waits have longer pauses, which leaves the processor to the work that they wait for. */
const ATTEMPTS_MAX = 180;

/** Retries `command` until `timeoutMs` has passed, then rejects with the last error. `attempt` counts from 0. */
export async function retry<T>(
  what: string,
  command: (attempt: number) => Promise<T>,
  timeoutMs = COMMAND_MS,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await command(attempt);
    } catch (error) {
      if (performance.now() > deadline) {
        throw new Error(`${what} failed for ${timeoutMs / 1_000} s: ${(error as Error).message}`, { cause: error });
      }
    }
    await sleep(timeoutMs / ATTEMPTS_MAX);
  }
}

export const retryWhileCopying = <T>(what: string, command: (attempt: number) => Promise<T>): Promise<T> =>
  retry(what, command, COPY_MS);
