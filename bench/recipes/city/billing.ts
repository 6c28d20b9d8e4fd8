// The process of the city that bills the fares. It stores only their sum, so that the store does not grow with the rides.

import { cityOf } from '../../../examples/dispatch/city-service.js';
import { Client, typed } from '../../../src/client/index.js';
import { Parent } from './processes.js';

const parent = new Parent();
const client = new Client(parent.plan.access);
const accounts = client.collection('accounts/', typed<number>());

cityOf(client).fares.batchWorker(async ({ messages, ackIn }) => {
  await client.atomically(async (tx) => {
    const before = (await accounts.in(tx).get('revenue')) ?? 0;
    const after = messages.reduce((cents, { value }) => cents + value.cents, before);
    accounts.in(tx).put('revenue', after);
    ackIn(tx);
  });
  parent.observed.billed.push(...messages.map(({ value }) => value.ride));
});
parent.serve();
