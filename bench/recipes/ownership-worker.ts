// A child process for ownership.ts. It is one worker, and reports how many cells it owns until it is killed.

import { Client } from '../../src/client/index.js';
import { briefSession } from '../rows/short-session.js';

/** etcd's shortest TTL. Hexkeep also revokes the lease after the grace period, once the connection has closed. */
const TTL_SECONDS = 2;
const REPORT_EVERY_MS = 50;

const [endpoints = '', graceMs] = process.argv.slice(2);
const client = new Client({ endpoints: endpoints.split(',') });
const session = () => briefSession(client, TTL_SECONDS, Number(graceMs));
const worker = await client.ownership.group('cells').join({ name: 'victim', session }, () => {});
setInterval(() => process.send?.(worker.owned.length), REPORT_EVERY_MS);
process.on('disconnect', () => process.exit());
