// A child process for regions.ts. It holds a lock with a session in the lock's region, until it is killed.

import { Client } from '../../src/client/index.js';

const [endpoints = '', name = ''] = process.argv.slice(2);
const client = new Client({ endpoints: endpoints.split(',') });
await client.lock.acquire(name, await client.lease.session(2, { home: name, graceMs: 50 }));
process.send?.('held');
process.on('disconnect', () => process.exit());
