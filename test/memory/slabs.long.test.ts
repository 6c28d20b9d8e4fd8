// Long-lived objects of the client library and of an embedded member retain no slab of Node's buffer pool.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { SLAB_BYTES } from '../../proto/buffers.js';
import { stamp, unrequestedCommand } from '../../src/mvcc/format/command.js';
import { CommandKind } from '../../src/mvcc/state-machine-types.js';
import { ROOT } from '../support/harness/paths.js';

const built = (path: string): string => JSON.stringify(pathToFileURL(join(ROOT, 'dist', path)));

/** Creates objects of each kind, each while a new slab is in use, and prints the share of these slabs that is retained. */
const SCRIPT = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { Client, typed } from ${built('src/client/index.js')};
  import { Election, grpc } from ${built('src/client/grpc.js')};
  import { startCluster } from ${built('src/node/embedded.js')};

  Buffer.poolSize = 64 * 1024;
  const COUNT = 40;
  const cluster = await startCluster({ nodes: 1, electionMs: 2_000 });
  const client = new Client({ endpoints: cluster.endpoints, callTimeoutMs: 60_000 });
  const elections = new Election(cluster.endpoints[0], grpc.credentials.createInsecure());
  const [session, other] = [await client.lease.session(600), await client.lease.session(600)];
  await client.cache('cached/');
  const names = Array.from({ length: COUNT }, (_, i) => Buffer.from('election' + i));
  const service = client.ownership.group('cells').service({
    state: { values: typed() },
    methods: {
      put: ({ values }, id) => values.put(id, 'value'),
      plan({ timers }, id) { timers.set(id, 3_600_000, this.put, id); },
    },
  });
  await service.serve();
  const kinds = {
    put: (i) => client.kv.put('key/' + i, 'value'),
    cachedKey: (i) => client.kv.put('cached/' + i, 'value'),
    response: (i) => client.kv.get('key/' + i),
    watch: (i) => client.watch.prefix('watched/' + i),
    lock: (i) => client.lock.acquire('lock' + i, session),
    waiter: (i) => void client.lock.acquire('lock' + i, other).catch(() => {}),
    leadership: (i) => client.election.campaign('election' + i, 'value', session),
    observer: (i) => elections.observe({ name: names[i] }).on('error', () => {}).resume(),
    registration: (i) => client.registry.register('service', 'instance' + i, {}),
    cell: (i) => service.at('cell' + i).put('id'),
    cellValue: (i) => service.at('cell0').put('id' + i),
    timer: (i) => service.at('cell0').plan('id' + i),
    follower: (i) => { const values = service.collections('cell0').values.follow('id' + i); return values.next().then(() => values); },
  };
  globalThis.kept = [];
  const result = {};
  for (const [kind, create] of Object.entries(kinds)) {
    const slabs = [];
    for (let i = 0; i < COUNT; i++) {
      for (const { buffer } = Buffer.allocUnsafe(1); Buffer.allocUnsafe(512).buffer === buffer; );
      slabs.push(new WeakRef(Buffer.allocUnsafe(1).buffer));
      kept.push(await create(i));
      await client.kv.get('absent');
    }
    for (let i = 0; i < 2; i++) await sleep(50).then(() => gc());
    result[kind] = slabs.filter((slab) => slab.deref() !== undefined).length / COUNT;
  }
  console.log(JSON.stringify(result));
  await cluster.close();
  process.exit(0);`;

it('no kind of object retains the slab that was in use when it was created', { timeout: 300_000 }, async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', '--input-type=module', '-e', SCRIPT]);
  const retained = Object.entries(JSON.parse(stdout) as Record<string, number>);
  expect(retained).toHaveLength(13);
  // A holder retains every slab. A few remain for the cached encodings of events, and for frames that grpc-js has sent.
  expect(retained.filter(([, share]) => share > 0.75)).toEqual([]);
});

it('the log entries that a leader caches share their slabs', () => {
  const entries = Array.from({ length: 20 }, (_, revision) => {
    for (let i = 0; i < 64; i++) Buffer.allocUnsafe(1024);
    return stamp(unrequestedCommand(CommandKind.put, Buffer.alloc(10)), revision);
  });
  const slabs = [...new Set(entries.map(({ buffer }) => buffer))];
  expect(slabs.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThanOrEqual(2 * SLAB_BYTES);
});
