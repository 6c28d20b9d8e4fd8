// A dispatcher process of one region. Its arguments are its name and the region's layout file. It uses only the local cluster.

import { jsonOf, type KeyValue, type OwnedResource, op, textOf, when } from '../../../src/client/index.js';
import { retried } from '../waiting.js';
import { connect } from './access.js';
import { type Assignment, assignedOf, FARE, groupOf, ridesOf } from './keys.js';

const [name = '', layoutFile = ''] = process.argv.slice(2);
const regions = connect(layoutFile, process.env['DISPATCH_PASSWORD'] ?? '');
const { local } = regions;
const config = await retried('reading the fare', () => local.cache(FARE));

async function assign(cell: OwnedResource, waiting: KeyValue): Promise<void> {
  const ride = textOf(waiting.value);
  const assignment: Assignment = { ride, fare: jsonOf<number>(config.get(FARE)?.value as Uint8Array) };
  await regions.kv
    .txn()
    .if(cell.guard(), when.exists(waiting.key))
    .do(op.delete(waiting.key), op.put(assignedOf(local.name) + ride, JSON.stringify(assignment)))
    .commit();
}

async function serve(cell: OwnedResource): Promise<void> {
  const { kvs, watch } = await local.snapshotThenWatch(ridesOf(local.name, cell.id), { signal: cell.signal });
  for (const waiting of kvs) await assign(cell, waiting);
  for await (const { events } of watch) for (const { kv } of events) if (kv && kv.version > 0) await assign(cell, kv);
}

// Every write has a guard, so the session need not end by the local clock. The grace period decides how soon a crash is noticed.
const session = () => local.lease.session(10, { graceMs: 250, guarded: true });
await retried('joining the group', () => local.ownership.group(groupOf(local.name)).join({ name, session }, serve));
// Exits when the parent is gone, because nothing else would stop this process.
process.on('disconnect', () => process.exit(0));
if (!process.connected) process.exit(0);
process.send?.('joined');
