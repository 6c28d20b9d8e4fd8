// Jest loads the packages anew for each test file of a worker. Prints what the process holds after this one.

import { readdirSync, writeSync } from 'node:fs';
import { giveOneRide, withCluster } from './checks.mjs';

test('a cluster starts and closes', async () => {
  await withCluster(1, (_, client) => giveOneRide(client));
  const listeners = process.stdout.listenerCount('error') + process.stderr.listenerCount('error');
  writeSync(1, `${JSON.stringify({ files: readdirSync('/proc/self/fd').length, listeners })}\n`);
});
