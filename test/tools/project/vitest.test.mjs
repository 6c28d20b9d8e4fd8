import { test, vi } from 'vitest';
import { CHECKS, giveOneRide, withCluster } from './checks.mjs';

for (const [name, check] of Object.entries(CHECKS)) test(name, check);

test('a cluster works with a fake Date', async ({ onTestFinished }) => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => vi.useRealTimers());
  await withCluster(1, (_, client) => giveOneRide(client));
});
