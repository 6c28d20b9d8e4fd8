// A deletion over several partitions whose keys do not fit in one log entry.

import { afterEach, beforeEach, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { KVService, type RequestOpInit, TxnRequest } from '../../../proto/gen/rpc.js';
import { cut } from '../../../src/backup/cluster-snapshot.js';
import { limits } from '../../../src/limits.js';
import { stateAt } from '../../../src/mvcc/state-transfer.js';
import { Usage } from '../../../src/server/quotas/usage.js';
import { WatchClient } from '../../support/fakes/watch-client.js';

const WAIT_MS = 60_000;
const keysOf = (name: string): string[] => Array.from({ length: 36 }, (_, i) => `${name}${10 + (i >> 1)}/${i % 2}`);
const rangeOf = (name: string) => ({ key: Buffer.from(name), rangeEnd: Buffer.from(`${name}~`) });
const putOf = (key: string): RequestOpInit => ({ requestPut: { key: Buffer.from(key), value: Buffer.from(key) } });
const valuesOf = (kvs: readonly KeyValue[] = []): string[] => kvs.map(({ value }) => String(value));

const usual = { ...limits };
beforeEach(() => void Object.assign(limits, { massDeletionKeys: 5, historyRevisionEventsMax: 8, rangeBatchKeys: 6 }));
afterEach(() => {
  Object.assign(limits, usual);
});

async function scene(size: number) {
  const cluster = new SimCluster(1, size, { partitions: 3, replicationFactor: 3 });
  await cluster.startAll();
  const { world } = cluster;
  await world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, WAIT_MS);
  const clients = cluster.names.map((name) =>
    cluster.client(`client-of-${name}`, { endpoints: [`${name}:2379`], callTimeoutMs: 20_000 }),
  );
  const send = (member: number, ops: RequestOpInit[], idempotencyKey?: string) => {
    const { success } = TxnRequest.decode(TxnRequest.encode({ success: ops }));
    const txn = (clients[member] ?? expect.unreachable()).kv.txn().do(...success);
    return txn.commit(idempotencyKey === undefined ? {} : { idempotencyKey });
  };
  const filled = (await wait(send(0, [...keysOf('a'), ...keysOf('b')].map(putOf)))).header?.revision ?? 0;
  Object.assign(limits, { txnChangesBytesMax: 500, txnResponseBytesMax: 1_000, applyReadKeysMax: 2 });
  const nodes = cluster.names.map((name) => cluster.node(name)?.services ?? expect.unreachable());
  return { world, wait, client: clients[0] ?? expect.unreachable(), send, filled, nodes };
}

/** The keys of the events are not in key order as a whole. */
const OPS = [
  putOf('z1/0'),
  { requestDeleteRange: { ...rangeOf('b'), prevKv: true } },
  putOf('y1/0'),
  putOf('x2/0'),
  { requestDeleteRange: rangeOf('a') },
  putOf('0/0'),
  { requestRange: { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true } },
];
const CHANGED = ['z1/0', ...keysOf('b'), 'y1/0', 'x2/0', ...keysOf('a'), '0/0'];

it.each([3, 5])('has one revision, ordered events, and the same response for a retry, on %i members', async (size) => {
  const { world, wait, send, filled, nodes } = await scene(size);
  const watchers = nodes.map(({ watch }) => new WatchClient(watch));
  for (const watcher of watchers) watcher.create('\0', { end: '\0', startRevision: filled + 1 });
  const { header, responses } = await wait(send(0, OPS, 'once'));
  const deletions = responses.flatMap(({ responseDeleteRange }) => responseDeleteRange ?? []);
  expect(deletions.map(({ deleted, prevKvs }) => [deleted, valuesOf(prevKvs)])).toEqual([
    [36, keysOf('b')],
    [36, []],
  ]);
  expect(responses.at(-1)?.responseRange?.count).toBe(4);
  await world.until('the watches have the events', WAIT_MS, () =>
    watchers.every(({ received }) => received.length > 1),
  );
  for (const { received } of watchers) {
    const events = received[1]?.events.map(({ kv }) => `${kv?.key}@${kv?.modRevision}`);
    expect(events).toEqual(CHANGED.map((key) => `${key}@${header?.revision}`));
  }
  await wait(send(0, [putOf('b10/0')]));
  expect((await wait(send(size - 1, OPS, 'once'))).responses).toEqual(responses);
  const [left] = (await wait(send(1, [{ requestRange: rangeOf('b') }]))).responses;
  expect(valuesOf(left?.responseRange?.kvs)).toEqual(['b10/0']);
});

it('is serialized with the transactions that arrive with it, and lowers the usage of a quota', async () => {
  const { wait, client, send, nodes } = await scene(3);
  const usage = new Usage(nodes[0] ?? expect.unreachable());
  usage.follow(new Set(['a']));
  const add = (i: number) => send(0, [putOf(`a1${i}/new`), { requestRange: { ...rangeOf('a'), countOnly: true } }]);
  const before = [add(0), add(1)];
  const deletion = client.call(KVService.deleteRange, rangeOf('a'), 'once');
  const added = await wait(Promise.all([...before, add(2), add(3)]));
  const { header, deleted } = await wait(deletion);
  const counts = (isBefore: boolean): number[] =>
    added
      .filter((one) => (one.header?.revision ?? 0) < (header?.revision ?? 0) === isBefore)
      .map(({ responses }) => responses[1]?.responseRange?.count ?? 0)
      .sort();
  expect([counts(true), deleted, counts(false)]).toEqual([[37, 38], 38, [1, 2]]);
  expect((await wait(client.call(KVService.range, rangeOf('a'), 'once'))).count).toBe(2);
  await wait(Promise.all(nodes[0]?.router.groups.map(({ store }) => store.massDeletion) ?? []));
  expect(usage.of(Buffer.from('a')).keys).toBe(2);
});

it('has ordered and distinct sub-revisions in a snapshot', async () => {
  const { wait, client, send, filled, nodes } = await scene(3);
  const revision = (await wait(send(0, OPS))).header?.revision ?? 0;
  await wait(client.call(KVService.range, rangeOf('a'), 'once'));
  const { groups } = nodes[0]?.router ?? expect.unreachable();
  const read = async () => {
    const blocks = cut({
      newest: async () => ({ revision, partitions: [1, 2, 3] }),
      async *readPart(partition) {
        yield* stateAt(await (groups[partition - 1] ?? expect.unreachable()).store.frozen(), revision);
      },
    });
    const all = [];
    for await (const { events } of blocks) all.push(...events.filter(({ kv }) => (kv?.modRevision ?? 0) > filled));
    return all;
  };
  const events = await wait(read());
  expect(events.map(({ kv }) => String(kv?.key))).toEqual(CHANGED);
  const subs = events.map(({ sub }) => sub);
  expect(subs).toEqual([...new Set(subs)].sort((a, b) => a - b));
});
