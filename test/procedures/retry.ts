// An operator repeats a command that is refused: both products reject membership changes until every member has been
// connected for five seconds, and requests fail during an election.

import { sleep } from '../harness/wait.js';

/** A command that has not succeeded after this time has failed. It is the same for both products. */
export const COMMAND_MS = 45_000;
const PAUSE_MS = 250;

/** Rejects with the last error. `command` gets the number of the attempt, from 0. */
export async function retry<T>(what: string, command: (attempt: number) => Promise<T>): Promise<T> {
  const deadline = performance.now() + COMMAND_MS;
  for (let attempt = 0; ; attempt++) {
    try {
      return await command(attempt);
    } catch (error) {
      if (performance.now() > deadline) {
        throw new Error(`${what} failed for ${COMMAND_MS / 1_000} s: ${(error as Error).message}`, { cause: error });
      }
    }
    await sleep(PAUSE_MS);
  }
}
