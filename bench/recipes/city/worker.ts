// A process of the city that serves cells.

import { cityOf } from '../../../examples/dispatch/city-service.js';
import { Client, type FinishedCall } from '../../../src/client/index.js';
import { Parent } from './processes.js';
import { countFailure } from './tally.js';

const parent = new Parent();

function onCall({ kind, method, runs, error }: FinishedCall): void {
  const { tally } = parent.observed;
  tally.counts.repeatedRuns += Math.max(0, runs - 1);
  // The gateway counts the failures of the calls that it waits for.
  if (kind === 'call') return;
  if (error !== undefined) countFailure(tally, `${kind} ${method}`, error);
  else tally.counts[kind === 'send' ? 'sendsRun' : 'timersRun']++;
}

await cityOf(new Client(parent.plan.access)).cells.serve({ onCall });
parent.serve();
