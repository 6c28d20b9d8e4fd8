// A dispatcher with default options. It assigns the rides that it receives over HTTP, and tells the sink, with its token.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { cells, op, regions, report, settings, when } from './application.mjs';

const PREPARE_MS = 500;
const { name } = settings;

/** For each owned cell, a function that resolves to whether the ride has been assigned. */
const assigners = new Map();

const server = createServer(async (request, response) => {
  const [, cell, ride] = (request.url ?? '').split('/');
  const isAssigned = await assigners
    .get(cell)?.(ride)
    .catch(() => false);
  response.writeHead(isAssigned ? 200 : 421).end();
}).listen(0, '127.0.0.1');
await once(server, 'listening');

async function assign(cell, ride) {
  const key = `vienna/cells/${cell.id}/rides/${ride}`;
  const { succeeded, responses } = await regions.kv
    .txn()
    .if(cell.guard(), when.missing(key))
    .do(op.put(key, name))
    .else(op.get(key))
    .commit();
  if (succeeded) await report({ name, cell: cell.id, token: cell.token, ride });
  return succeeded || responses[0].responseRange.kvs.length > 0;
}

await cells.add(settings.cells);
const worker = await cells.join(
  {
    name,
    address: `http://127.0.0.1:${server.address().port}`,
    session: async () => {
      const session = await regions.local.lease.session();
      await report({ sessionOf: name });
      return session;
    },
    prepare: ({ signal }) => sleep(PREPARE_MS, undefined, { signal }),
  },
  async (cell) => {
    await report({ name, cell: cell.id, token: cell.token });
    const running = new Set();
    assigners.set(cell.id, (ride) => {
      const assignment = assign(cell, ride).finally(() => running.delete(assignment));
      running.add(assignment);
      return assignment;
    });
    if (!cell.signal.aborted) await once(cell.signal, 'abort');
    assigners.delete(cell.id);
    await Promise.allSettled(running);
  },
);

process.once('SIGTERM', async () => {
  await worker.leave();
  regions.close();
  server.close();
  server.closeAllConnections();
});
