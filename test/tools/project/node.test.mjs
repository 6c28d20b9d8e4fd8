import { test } from 'node:test';
import { CHECKS, giveOneRide, withCluster } from './checks.mjs';

for (const [name, check] of Object.entries(CHECKS)) test(name, check);

test('a cluster works with a fake Date', async ({ mock }) => {
  mock.timers.enable({ apis: ['Date'] });
  await withCluster(1, (_, client) => giveOneRide(client));
});
