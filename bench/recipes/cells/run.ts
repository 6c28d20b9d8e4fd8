// One run of one system, with new processes and new data.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { track } from '../../../test/support/harness/cleanup.js';
import { withinSeconds } from '../../measure/time-limit.js';
import { note } from '../../note.js';
import type { Outcome } from './load.js';
import { Processes } from './processes.js';
import { ALL_ROWS } from './rows.js';
import type { System } from './system.js';

/** How much longer than its rows a run may take. It only ends a hang. */
const SPARE_SECONDS = 600;

export interface Plan {
  readonly protocol: System['protocol'];
  readonly endpoint: string;
  /** The server and the worker. */
  readonly pids: readonly number[];
  readonly seconds: number;
}

async function measure(system: System, processes: Processes, seconds: number): Promise<Outcome> {
  const endpoint = await system.start(processes);
  const plan: Plan = { protocol: system.protocol, endpoint, pids: processes.pids, seconds };
  const callers = fork(new URL('callers.js', import.meta.url), [JSON.stringify(plan)]);
  track(callers);
  let outcome: Outcome | undefined;
  callers.once('message', (message: Outcome) => {
    outcome = message;
  });
  await once(callers, 'close');
  if (outcome === undefined) throw new Error(`the callers of ${system.title} failed`);
  return outcome;
}

export async function runOnce(system: System, seconds: number): Promise<Outcome> {
  await using processes = new Processes();
  try {
    return await withinSeconds(SPARE_SECONDS + 2 * ALL_ROWS.length * seconds, measure(system, processes, seconds));
  } catch (error) {
    note(processes.log);
    throw error;
  }
}
