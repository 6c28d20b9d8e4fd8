// The billing of the dispatch demo on a simulated cluster.

import { expect, it } from 'vitest';
import { Billing, makeDue } from '../../../examples/dispatch/billing.js';
import { finishedKey } from '../../../examples/dispatch/keys.js';
import { audit } from '../../../examples/dispatch/ledger.js';
import { inScene } from './recipe-scene.js';

it('bills each ride once although two leaders start overlapping batches', () =>
  inScene(async ({ client, sleep }) => {
    const errors: unknown[] = [];
    const billing = new Billing(client, (error) => errors.push(error), 'd');
    const complete = (number: number) => {
      const ride = `ride-${number}`;
      return client.atomically((tx) => {
        tx.put(finishedKey('871e15b71ffffff', ride), '');
        makeDue(tx, 'd', { ride, fareCents: 500 });
      });
    };
    for (let number = 2; number <= 70; number++) await complete(number);
    // If the batches start with different rides, their sagas have different IDs.
    await Promise.all([billing.startBatch(), complete(1), billing.startBatch()]);
    while (await billing.startBatch());
    let isLeader = true;
    void billing.workWhile(() => isLeader);
    await sleep(5_000);
    isLeader = false;
    expect(audit((await client.kv.prefix('')).kvs)).toEqual({ paid: 67, refunded: 3, violations: [] });
    expect(errors).toEqual([]);
  }));
