// The tests of the service, which every test runner gets.

import assert from 'node:assert/strict';
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startCluster } from 'hexkeep/embedded';
import { createFront, createNodeConfig, openRuntime, startNode } from 'hexkeep/server';
import { Client, Code } from 'hexkeep-client';
import { Auth, grpc } from 'hexkeep-client/grpc';
import { cityOf } from './city.mjs';

export async function withCluster(nodes, use) {
  const cluster = await startCluster({ nodes });
  const client = new Client({ endpoints: cluster.endpoints });
  try {
    await use(cluster, client);
  } finally {
    client.close();
    await cluster.close();
  }
}

export async function giveOneRide(client) {
  const worker = await cityOf(client).serve();
  const north = cityOf(client).at('north');
  await north.addDriver('ada');
  assert.deepEqual([await north.requestRide(), await north.requestRide()], ['ada', 'no driver']);
  await worker.close();
}

export const CHECKS = {
  'a driver gets one ride, although the owner is cut off': () =>
    withCluster(1, async (cluster, client) => {
      const proxy = await cluster.proxy();
      const flaky = new Client({ endpoints: proxy.endpoints });
      // It would warn of its lost session, if it learns of that before it is closed.
      const old = await cityOf(flaky).serve({ name: 'old', onError() {} });
      const north = cityOf(client).at('north');
      await north.addDriver('ada');
      const [{ lease }] = await client.ownership.group('city').workers();

      proxy.disconnect();
      const ride = north.requestRide();
      await cluster.endSession(lease);
      const next = await cityOf(client).serve({ name: 'next' });
      assert.equal(await ride, 'ada');

      proxy.reconnect();
      assert.equal(await north.requestRide(), 'no driver');
      await Promise.all([old.close(), next.close()]);
      flaky.close();
    }),

  'members restart with their data, and a skip of time reaches the client': () =>
    withCluster(3, async (cluster, client) => {
      await client.kv.put('kept', 'yes');
      for (const index of [0, 1, 2]) await cluster.stop(index);
      await Promise.all([0, 1, 2].map((index) => cluster.start(index)));
      assert.equal(await client.kv.getText('kept'), 'yes');

      const queue = client.queue.open('later');
      await queue.enqueue('job', { delayMs: 3_600_000 });
      await cluster.advanceTime(3_600_000);
      const job = await queue.tryClaim(await client.lease.session());
      assert.equal(job?.value, 'job');
    }),

  "the library takes values that Node's own modules have created": () =>
    withCluster(1, async (_, client) => {
      await client.kv.put(
        new TextEncoder().encode('a'),
        await readFile('package.json'),
        structuredClone({ prevKv: true }),
      );
      assert.equal((await client.kv.getJson('a')).private, true);
      await client.kv.putJson('b', await new Response('{"list":[{}]}').json());
      assert.equal(await client.kv.getText('b'), '{"list":[{}]}');
      await assert.rejects(client.kv.get('a', { signal: AbortSignal.abort() }), { code: Code.canceled });

      const files = client.ownership
        .group('files')
        .service({ state: {}, methods: { read: () => readFile('missing') } });
      const worker = await files.serve();
      await assert.rejects(files.at('one').read(), { message: "ENOENT: no such file or directory, open 'missing'" });
      await worker.close();
    }),

  // A member loads bcrypt only when it needs it, and computes scrypt in worker threads.
  'a member of hexkeep/server lets users log in': async () => {
    const urls = ['http://127.0.0.1:0'];
    const dataDir = await mkdtemp(join(tmpdir(), 'member-'));
    // This format asks for bcrypt, which takes no long passwords.
    const config = createNodeConfig({ dataDir, listenClientUrls: urls, listenPeerUrls: urls, snapshotFormat: 'etcd' });
    const passwords = { root: 'secret', other: 'long'.repeat(20) };
    const runtime = await openRuntime(config, { logLevel: 'error', logDestination: 'stderr' });
    const node = await startNode(config, runtime, { createFront });
    await node.ready;
    const endpoints = node.clientAddresses;
    const client = new Client({ endpoints });
    for (const [name, password] of Object.entries(passwords)) await client.users.add(name, password);
    await client.users.grantRole('root', 'root');
    await client.users.enable();
    client.close();

    const auth = new Auth(endpoints[0], grpc.credentials.createInsecure());
    const logIn = (name, password) => promisify(auth.authenticate).call(auth, { name, password });
    for (const [name, password] of Object.entries(passwords)) {
      assert.notEqual((await logIn(name, password)).token, '');
      await assert.rejects(logIn(name, 'wrong'), { code: Code.invalidArgument });
    }
    auth.close();
    await node.stop();
  },
};
