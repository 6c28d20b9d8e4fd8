// Nothing takes a lease from a keys-only range, in which etcd 3.7 reports 0 for every key.

import { describe, expect, it } from 'vitest';
import { KVService } from '../../../proto/gen/rpc.js';
import { type Client, op, typed, when } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene, type Scene } from './recipe-scene.js';

const NO_LEASES = /^a range with keysOnly has no leases/;

/** Runs `test` with a client that gets the responses of etcd 3.7, and a lease that outlasts the test. */
const onEtcd37 = (test: (client: Client, lease: bigint, scene: Scene) => Promise<void>, pipelining = false) =>
  inScene(async (scene) => {
    scene.cluster.hasLeaselessRanges = true;
    const client = scene.cluster.client('app', { pipelining });
    await test(client, (await client.lease.grant(600)).id, scene);
  });

const leasesUnder = async ({ kv }: Client, prefix: string): Promise<bigint[]> =>
  (await kv.prefix(prefix)).kvs.map(({ lease }) => lease);

it.each([false, true])('the simulation drops leases as etcd 3.7 does (pipelining: %s)', (pipelining) =>
  onEtcd37(async (client, lease) => {
    await client.kv.put('a', 'value', { lease });
    const requestRange = { key: Buffer.from('a'), keysOnly: true };
    expect((await client.call(KVService.range, requestRange, 'read')).kvs).toMatchObject([{ lease: 0n }]);
    const { responses } = await client.call(
      KVService.txn,
      { success: [op.txn({ success: [{ requestRange }] })] },
      'read',
    );
    expect(responses[0]?.responseTxn?.responses[0]?.responseRange?.kvs).toMatchObject([{ lease: 0n }]);
  }, pipelining),
);

describe('a put keeps the lease of a key that it has not read', () => {
  it('in the first attempt of a transaction', () =>
    onEtcd37(async (client, lease) => {
      await client.kv.put('drivers/ada', 'free', { lease });
      await client.atomically(async (tx) => tx.put('drivers/ada', 'busy'), { attemptsMax: 1 });
      expect(await client.kv.get('drivers/ada')).toMatchObject({ value: Buffer.from('busy'), lease });
    }));

  it.each([1, 200])('in a method that changes %i values', (count) =>
    onEtcd37(async (client, lease) => {
      const seats = Array.from({ length: count }, (_, seat) => `${seat}`);
      const service = client.ownership.group('city').service({
        stored: { holds: typed<number>() },
        methods: {
          reprice({ holds }, cents: number) {
            for (const seat of seats) holds.put(seat, cents);
          },
        },
      });
      await service.serve();
      await Promise.all(seats.map((seat) => service.collections('hall').holds.put(seat, 100, { lease })));
      await service.at('hall').reprice(120);
      expect(await service.collections('hall').holds.get('0')).toBe(120);
      expect(await leasesUnder(client, `${cellKeys('city', 'hall').stored}holds/`)).toEqual(seats.map(() => lease));
    }),
  );
});

it('a put with a TTL revokes the lease of the previous one', () =>
  onEtcd37(async (client, _, { sleep }) => {
    await client.kv.put('seen', 'old', { ttlSeconds: 600 });
    const [previous] = await leasesUnder(client, 'seen');
    await client.kv.put('seen', 'new', { ttlSeconds: 600 });
    await sleep(100);
    expect(await client.lease.list()).not.toContain(previous);
  }));

describe('the option keysOnly', () => {
  it('gives the lease of one key, and of a range that is sorted by value', () =>
    onEtcd37(async ({ kv }, lease) => {
      await kv.put('a', 'value', { lease });
      const { responses } = await kv
        .txn()
        .do(op.get('a', { keysOnly: true, sortBy: 'MOD' }))
        .commit();
      const found = [
        await kv.get('a', { keysOnly: true }),
        responses[0]?.responseRange?.kvs[0],
        (await kv.prefix('a', { keysOnly: true, sortBy: 'VALUE' })).kvs[0],
      ];
      for (const one of found) expect([one?.lease, one?.value.length]).toEqual([lease, 0]);
    }));

  it.each([false, true])('refuses to give the leases of any other range (etcd 3.7: %s)', (isEtcd37) =>
    inScene(async ({ cluster, session }) => {
      cluster.hasLeaselessRanges = isEtcd37;
      const { kv } = cluster.client('app').namespace('app/');
      for (const key of ['a1', 'a2']) await kv.put(key, 'value', { lease: session.lease });
      const options = { keysOnly: true };
      const read = op.prefix('a', options);
      const { responses } = await kv
        .txn()
        .if(when.exists('missing'))
        .else(read, op.txn({ success: [read] }))
        .commit();
      const lists = [
        (await kv.prefix('a', options)).kvs,
        (await kv.range('a', 'b', options)).kvs,
        (await kv.from('a', options)).kvs,
        await collect(kv.scan('a', { ...options, pageKeys: 1 })),
        responses[0]?.responseRange?.kvs ?? [],
        responses[1]?.responseTxn?.responses[0]?.responseRange?.kvs ?? [],
      ];
      for (const kvs of lists) {
        expect(kvs.map(({ key, version }) => `${key} ${version}`)).toEqual(['a1 1', 'a2 1']);
        for (const one of kvs) expect(() => one.lease).toThrow(NO_LEASES);
        expect(JSON.stringify(structuredClone(kvs))).not.toContain('lease');
      }
    }),
  );
});
