// One recipe of each kind, each with something that needs an operator.

import type { Client } from '../../src/client/index.js';
import { until } from '../support/harness/wait.js';

/**
 * Creates, under `app/`: the group `cells`, with two workers and a blocked resource; the queue `receipts`, with three dead
 * letters and one ready job; the outbox `events`, with two messages; and the saga `billing`, with `t1` stuck and `t2` completed.
 */
export async function createSample(client: Client, error: string): Promise<void> {
  const app = client.namespace('app/');
  const session = await client.lease.session(600);
  const receipts = app.queue.open('receipts');
  for (const trip of [1, 2, 3]) {
    await receipts.enqueue({ trip });
    await (await receipts.claim(session)).fail(error, { retry: false });
  }
  await receipts.enqueue({ trip: 4 });
  for (const trip of [1, 2]) await app.outbox.open('events').add({ trip });

  const billing = app.saga.define('billing', [
    { name: 'charge', run: () => {}, compensate: ({ abort }) => abort('the bank is down') },
    { name: 'payout', run: ({ id, abort }) => id === 't1' && abort('refused') },
  ]);
  const stop = new AbortController();
  const working = billing.work(session, { signal: stop.signal });
  for (const id of ['t1', 't2']) await billing.start(id, null).then(() => billing.wait(id));
  stop.abort();
  await working;

  const cells = app.ownership.group('cells');
  for (const name of ['anna', 'bert']) {
    const options = {
      name,
      address: `${name}:80`,
      session: () => client.lease.session(600),
      loadEveryMs: 100,
      onError: () => {},
    };
    await cells.join(options, (cell) => cell.reportLoad(10));
  }
  await cells.add(['c1', 'c2', 'c3', 'c4']);
  await until('balanced loads', async () => (await cells.status()).workers.every(({ load }) => load === 20));
  await app.kv.put('cells/foreign/owner', 'someone', { lease: session.lease });
  await cells.add(['foreign']);
}
