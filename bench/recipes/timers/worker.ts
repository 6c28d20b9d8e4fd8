// A worker process of the benchmark of distant timers. Its argument is the endpoints, and it needs --expose-gc.

import { Client } from '../../../src/client/index.js';
import { remindersOf } from './service.js';

/** The process joins the group only at `serve`. It answers each command with a report, and so it does when it has started. */
export type Command = 'serve' | 'count' | 'collect';

export interface Report {
  /** The sends that have taken effect in this worker. */
  readonly sends: number;
  readonly heapBytes: number;
}

const reminders = remindersOf(new Client({ endpoints: (process.argv[2] ?? '').split(',') }));
let sends = 0;

const report = (): unknown => process.send?.({ sends, heapBytes: process.memoryUsage().heapUsed } satisfies Report);

process.on('message', async (command: Command) => {
  if (command === 'collect') globalThis.gc?.();
  if (command === 'serve')
    await reminders.serve({
      onCall({ kind, error }) {
        if (kind === 'send' && error === undefined) sends++;
      },
    });
  report();
});
process.on('disconnect', () => process.exit(0));
report();
