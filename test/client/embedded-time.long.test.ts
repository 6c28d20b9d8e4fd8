// `advanceTime` of the test kit. Every delay is an hour or more, so a test that waited for one would hang.

import { once } from 'node:events';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { grpc, Lease } from '../../src/client/grpc.js';
import { Client } from '../../src/client/index.js';
import { type EmbeddedCluster, startCluster } from '../../src/node/embedded.js';
import { until } from '../support/harness/wait.js';

const HOUR_SECONDS = 3_600;
const HOUR_MS = 3_600_000;

let cluster: EmbeddedCluster;
let client: Client;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, partitions: 2 });
  client = new Client({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  client.close();
  await cluster.close();
});

it('expires a key when the skips add up to its TTL, with any number of nodes, and only in that cluster', async () => {
  await using three = await startCluster({ electionMs: 2_000 });
  using other = new Client({ endpoints: three.endpoints });
  for (const { kv } of [client, other]) await kv.put('offer', '', { ttlSeconds: 2 * HOUR_SECONDS });
  await client.queue.open('apart').enqueue(1, { delayMs: HOUR_MS });
  await three.advanceTime(HOUR_MS);
  expect(await other.kv.getText('offer')).toBe('');
  await three.advanceTime(HOUR_MS);
  expect([await other.kv.getText('offer'), await client.kv.getText('offer')]).toEqual([undefined, '']);
  expect((await client.queue.open('apart').status()).ageMs).toBe(0);
});

it('spares the leases that are kept alive, and no others', async () => {
  const proxy = await cluster.proxy();
  using flaky = new Client({ endpoints: proxy.endpoints });
  const open = ({ lease }: Client) => lease.session(HOUR_SECONDS);
  const [abandoned, live, cutOff] = [await open(client), await open(client), await open(flaky)];
  const [renewedOnce, foreign] = [await client.lease.grant(HOUR_SECONDS), await client.lease.grant(HOUR_SECONDS)];
  await client.lease.keepAliveOnce(renewedOnce.id);
  const plain = new Lease(cluster.endpoints[0] ?? '', grpc.credentials.createInsecure());
  const stream = plain.leaseKeepAlive();
  stream.write({ ID: foreign.id });
  await once(stream, 'data');
  abandoned.abandon();
  proxy.disconnect();

  await cluster.advanceTime(24 * HOUR_MS);
  expect(new Set(await client.lease.list())).toEqual(new Set([live.lease, foreign.id]));
  expect([live.alive, cutOff.alive]).toEqual([true, false]);
  await once(stream.end().resume(), 'end');
  plain.close();
  await cluster.advanceTime(HOUR_MS);
  expect(await client.lease.list()).toEqual([live.lease]);
});

it('counts only the time skipped since a message was added as its lag', async () => {
  const outbox = client.outbox.open('lagging');
  await cluster.advanceTime(HOUR_MS);
  await outbox.add(1);
  await cluster.advanceTime(2 * HOUR_MS);
  expect(((await outbox.status()).lagMs ?? 0) / HOUR_MS).toBeCloseTo(2, 1);
});

it('makes a delayed job due, and not before its time', async () => {
  const queue = client.queue.open('delayed');
  const session = await client.lease.session(HOUR_SECONDS);
  await queue.enqueue('reminder', { delayMs: 2 * HOUR_MS });
  const claimed = queue.claim(session);
  await cluster.advanceTime(HOUR_MS);
  expect(await queue.status()).toMatchObject({ delayed: 1, active: 0 });
  await cluster.advanceTime(HOUR_MS);
  expect((await claimed).value).toBe('reminder');
});

const slowly = { retryDelayMs: HOUR_MS };
const quietly = { onError: () => {} };
const WORKERS: Record<string, (handler: () => void) => Promise<AsyncDisposable>> = {
  async queue(handler) {
    const queue = client.queue.open('jobs');
    await queue.enqueue(1);
    return queue.worker(handler, { ...slowly, ...quietly });
  },
  async outbox(handler) {
    const outbox = client.outbox.open('messages');
    await outbox.add(1);
    return outbox.worker(handler, { ...slowly, ...quietly });
  },
  async saga(run) {
    const saga = client.saga.define('sagas', [{ name: 'step', run }], slowly);
    await saga.start('1', null);
    return saga.worker(quietly);
  },
};

it.each(Object.entries(WORKERS))('ends the backoff of the %s worker, which keeps its session', async (_, start) => {
  let attempts = 0;
  await using _worker = await start(() => {
    if (++attempts < 3) throw new Error('not yet');
  });
  await until('the first attempt', () => attempts === 1);
  const leases = await client.lease.list();
  await cluster.advanceTime(HOUR_MS / 4);
  expect(attempts).toBe(1);
  for (const expected of [2, 3]) {
    await cluster.advanceTime(2 * HOUR_MS);
    // An idle worker also reads its queue every ten seconds, which must not be what finds the job.
    await until('the retry', () => attempts === expected, 8_000);
  }
  expect(await client.lease.list()).toEqual(leases);
});

it('does not time out a running handler', async () => {
  const queue = client.queue.open('running');
  await queue.enqueue(1);
  const aborted: boolean[] = [];
  await using _worker = queue.worker(
    async ({ signal }) => {
      await cluster.advanceTime(2 * HOUR_MS);
      aborted.push(signal.aborted);
    },
    { timeoutMs: HOUR_MS },
  );
  await until('the handler', () => aborted.length > 0);
  expect(aborted).toEqual([false]);
});

it('remembers the ID of a job for a day from its end', async () => {
  const queue = client.queue.open('unique');
  const enqueue = (id: string) => queue.enqueue(1, { id });
  const finishNext = async (): Promise<void> => {
    await using session = await client.lease.session();
    await (await queue.claim(session)).ack();
  };
  const [early, late] = [await enqueue('early'), await enqueue('late')];
  await finishNext();
  await cluster.advanceTime(23 * HOUR_MS);
  await finishNext();
  await cluster.advanceTime(2 * HOUR_MS);
  expect(await enqueue('early')).not.toBe(early);
  expect(await enqueue('late')).toBe(late);
});

it.each([undefined, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 1e13, '5'])('refuses to skip %s', async (ms) => {
  await expect(cluster.advanceTime(ms as number)).rejects.toThrow('give a whole number');
});
