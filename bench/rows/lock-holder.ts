// A child process for takeover.ts. It acquires a lock, notifies its parent, and holds the lock until it is killed or
// stopped.

import { Client } from '../../src/client/index.js';
import { briefSession } from './short-session.js';

const [endpoints = '', name = '', ttlSeconds, graceMs] = process.argv.slice(2);
const client = new Client({ endpoints: endpoints.split(',') });
const session = await briefSession(client, Number(ttlSeconds), Number(graceMs));
await client.lock.acquire(name, session);
process.send?.('held');
process.on('disconnect', () => process.exit());
