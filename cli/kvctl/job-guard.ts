// Ends the job of a `kvctl lock` that has died, and so no longer renews the lock. See `guard` in job.ts.

import { Family } from './family.js';

const [pid, killAfterMs] = process.argv.slice(2).map(Number) as [number, number];
const family = new Family(pid);
family.signal('SIGTERM', 'SIGCONT');
await family.exited(killAfterMs);
