// `atomically` has a second way to commit, for when it cannot compare leases. The guard must hold there too.

import { expect, it, onTestFinished } from 'vitest';
import { startCluster } from '../../node/embedded.js';
import { Client, Code } from '../index.js';

it('a lost guard stops a commit that has no room to compare leases', async () => {
  const cluster = await startCluster({ nodes: 1 });
  onTestFinished(() => cluster.close());
  using client = new Client({ endpoints: cluster.endpoints });
  const session = await client.lease.session(30);
  const lock = await client.lock.acquire('job', session);
  const guard = lock.guard();
  // With the guard, the comparisons of 128 leases exceed the server's limit of 128 operations.
  const writeAll = (value: string): Promise<void> =>
    client.atomically(
      (attempt) => {
        for (let i = 0; i < 128; i++) attempt.put(`data/${i}`, value);
      },
      { guard },
    );

  await writeAll('held');
  await session.close();
  await expect(writeAll('lost')).rejects.toMatchObject({ code: Code.failedPrecondition });
  expect(await client.kv.getText('data/0')).toBe('held');
});
