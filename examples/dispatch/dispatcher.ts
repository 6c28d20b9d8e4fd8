// A dispatcher process. It serves its share of the city's cells, and takes part in the billing.

import { Client, Code, type FinishedCall, type RpcError, type Session } from '../../src/client/index.js';
import { bill } from './billing.js';
import { cityOf } from './city-service.js';
import type { FromDispatcher, Start } from './messages.js';
import { signing } from './signatures.js';
import { retried } from './waiting.js';

const report = (message: FromDispatcher): void => void process.send?.(message);

/** Replaces the default session, because the demo's flags set its times and the demo revokes its lease. */
async function openSession({ lease }: Client, { prefix, session: { ttlSeconds, graceMs } }: Start): Promise<Session> {
  // `home` keeps the lease in the city's region.
  const options = { guarded: true, ...(prefix !== '' && { home: prefix }) };
  const session = await lease.session(ttlSeconds, { ...options, graceMs }).catch((error: RpcError) => {
    // etcd does not support `graceMs`.
    if (error.code === Code.unimplemented) return lease.session(ttlSeconds, options);
    throw error;
  });
  report({ type: 'session', lease: session.lease.toString(16) });
  return session;
}

async function run(start: Start): Promise<void> {
  const { name, endpoints, prefix } = start;
  const client = new Client({ endpoints });
  const city = prefix === '' ? client : client.namespace(prefix);
  const { cells, fares } = cityOf(signing(city, name));
  const onError = (error: unknown): void => report({ type: 'trouble', text: `${name}: ${error}` });
  const onCall = ({ conflictingKey }: FinishedCall): void => {
    if (conflictingKey !== undefined) report({ type: 'conflict' });
  };
  const options = { name, session: () => openSession(client, start), onError, onCall };
  await retried('joining', () => cells.serve(options), { stallMs: Number.POSITIVE_INFINITY });
  bill(city, fares, onError);
}

process.once('message', (start: Start) => void run(start));
report({ type: 'ready' });
// Exits when the parent is gone, because nothing else would stop this process.
process.on('disconnect', () => process.exit(0));
process.on('error', () => process.exit(0));
