// The server refuses each watch of a stream with an outdated token, and leaves the stream open.

import { expect, it } from 'vitest';
import { enableAuthentication, JWT_CONFIG } from '../../../jepsen-lite/sim/authentication.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

it('a client that only watches logs in again when its token has expired', async () => {
  const cluster = new SimCluster(1, 1, JWT_CONFIG);
  const { world } = cluster;
  await cluster.startAll();
  await enableAuthentication(cluster);
  const [reader, writer] = [cluster.client('reader'), cluster.client('writer')];
  await world.wait(reader.kv.get('a'), 5_000);
  // The reader's token expires.
  cluster.machine('n1').clock.wallOffsetMs = 30 * 24 * 3_600_000;
  await world.advance(5_000);
  const first = reader.watch.key('a')[Symbol.asyncIterator]();
  const second = reader.watch.key('b')[Symbol.asyncIterator]();
  const batches = Promise.all([first.next(), second.next()]);
  await world.advance(1_000);
  for (const key of ['a', 'b']) await world.wait(writer.kv.put(key, key), 5_000);
  const values = (await world.wait(batches, 5_000)).map(({ value }) => String(value?.events[0]?.kv?.value));
  expect(values).toEqual(['a', 'b']);
  cluster.closeClients();
});
