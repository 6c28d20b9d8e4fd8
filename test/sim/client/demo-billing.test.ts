// The billing of the dispatch demo on a simulated cluster.

import { expect, it } from 'vitest';
import { bill } from '../../../examples/dispatch/billing.js';
import { cityOf } from '../../../examples/dispatch/city-service.js';
import { LEDGER, ledgerKey } from '../../../examples/dispatch/keys.js';
import { textOf } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';

it('bills each fare of the outbox once, although its consumer crashes after starting a saga', () =>
  inScene(async ({ client, process, sleep }) => {
    const errors: unknown[] = [];
    const { fares } = cityOf(client);
    const rides = Array.from({ length: 70 }, (_, i) => `ride-${i + 1}`);
    const add = (ride: string): Promise<void> => fares.add({ ride, driver: 'ada', cents: 500 });
    for (const ride of rides.slice(0, 10)) await add(ride);
    const { client: first } = await process('first');
    // The handler has committed its batch by then, but has not returned.
    await new Promise<void>((resolve) => {
      const crash = async (): Promise<void> => resolve(first.close());
      bill(first, cityOf(first).fares, () => {}, crash);
    });
    for (const ride of rides.slice(10)) await add(ride);
    const onError = (error: unknown): void => void errors.push(error);
    bill(client, fares, onError, () => sleep(100));
    await sleep(20_000);
    const { kvs } = await client.kv.prefix(LEDGER);
    const entries = rides.flatMap((ride) => [
      ledgerKey(ride, 'charge'),
      ledgerKey(ride, ride.endsWith('3') ? 'refund' : 'payout'),
    ]);
    expect(kvs.map(({ key, value, version }) => [textOf(key), textOf(value), version])).toEqual(
      entries.sort().map((key) => [key, '500', 1]),
    );
    expect([await fares.count(), errors]).toEqual([0, []]);
  }));
