// Long-lived objects of the client library and of embedded members retain no slab of Node's buffer pool.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const built = (path: string): string => JSON.stringify(pathToFileURL(join(ROOT, 'dist', path)));

/** Creates objects of each kind, with a slab of garbage between any two, and prints the KiB of buffers that each retains. */
const SCRIPT = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { Client } from ${built('src/client/index.js')};
  import { Election, grpc } from ${built('src/client/grpc.js')};
  import { startCluster } from ${built('src/node/embedded.js')};

  Buffer.poolSize = 64 * 1024;
  const COUNT = 40;
  const cluster = await startCluster({ nodes: 3, electionMs: 2_000 });
  // The leader keeps log entries in memory for a member that is down.
  await cluster.stop(2);
  const client = new Client({ endpoints: cluster.endpoints.slice(0, 2), callTimeoutMs: 60_000 });
  const elections = new Election(cluster.endpoints[0], grpc.credentials.createInsecure());
  const [session, other] = [await client.lease.session(600), await client.lease.session(600)];
  await client.cache('cached/');
  const names = Array.from({ length: COUNT }, (_, i) => Buffer.from('election' + i));
  const kinds = {
    put: (i) => client.kv.put('key/' + i, 'value'),
    cachedKey: (i) => client.kv.put('cached/' + i, 'value'),
    response: (i) => client.kv.get('key/' + i),
    watch: (i) => client.watch.prefix('watched/' + i),
    lock: (i) => client.lock.acquire('lock' + i, session),
    waiter: (i) => void client.lock.acquire('lock' + i, other).catch(() => {}),
    leadership: (i) => client.election.campaign('election' + i, 'value', session),
    observer: (i) => elections.observe({ name: names[i] }).resume(),
    registration: (i) => client.registry.register('service', 'instance' + i, {}),
  };
  async function retainedBytes() {
    for (let i = 0; i < 2; i++) await sleep(50).then(() => gc());
    return process.memoryUsage().arrayBuffers;
  }
  globalThis.kept = [];
  const result = {};
  for (const [kind, create] of Object.entries(kinds)) {
    const before = await retainedBytes();
    for (let i = 0; i < COUNT; i++) {
      kept.push(await create(i));
      await client.kv.get('absent');
      for (let j = 0; j < 64; j++) Buffer.allocUnsafe(1024);
    }
    result[kind] = Math.round(((await retainedBytes()) - before) / COUNT / 1024);
  }
  console.log(JSON.stringify(result));
  await cluster.close();
  process.exit(0);`;

it('no kind of object retains more than a quarter of a slab', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', '--input-type=module', '-e', SCRIPT]);
  const retainedKiB = Object.entries(JSON.parse(stdout) as Record<string, number>);
  expect(retainedKiB).toHaveLength(9);
  expect(retainedKiB.filter(([, kiB]) => kiB > 16)).toEqual([]);
});
