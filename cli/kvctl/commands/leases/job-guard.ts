// Ends the job of a `kvctl lock` that has died, and so no longer renews the lock. See `guard` in job.ts.

import { Family } from '../../process/family.js';

const [pid, killAfterMs, ...known] = process.argv.slice(2);
const family = new Family(Number(pid), known);
family.signal('SIGTERM', 'SIGCONT');
await family.exited(Number(killAfterMs));
