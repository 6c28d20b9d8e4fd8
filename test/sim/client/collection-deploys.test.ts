// Two versions of a program use the same collections and cells. Neither may lose or hide what the other has stored.

import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { type Client, Code, typed } from '../../../src/client/index.js';
import { collect, inScene } from './recipe-scene.js';

const Trip = z.object({ stops: z.number() });
const TIPPED = { stops: 1, tip: 500 };

describe.each([
  ['a synchronous schema', Trip],
  ['an asynchronous schema', Trip.refine(async () => true)],
])('an older program with %s', (_, schema) => {
  const open = async (client: Client) => {
    await client.kv.putJson('trips/7', TIPPED);
    return { trips: client.collection('trips/', schema), stored: () => client.kv.getJson('trips/7') };
  };

  it('keeps the fields that it does not know, and does not read them', () =>
    inScene(async ({ client }) => {
      const { trips, stored } = await open(client);
      const puts = [
        (stops: number) => trips.put('7', { stops }),
        (stops: number) => trips.put('7', { stops }, { ttlSeconds: 60 }),
        (stops: number) => trips.put('7', { stops }, { keepLease: true }),
        (stops: number) => client.atomically((tx) => trips.in(tx).put('7', { stops })),
        (stops: number) =>
          client.atomically(async (tx) => trips.in(tx).put('7', { ...(await trips.in(tx).get('7')), stops })),
        (stops: number) =>
          client.atomically((tx) => void [0, stops].map((one) => trips.in(tx).put('7', { stops: one }))),
      ];
      for (const [i, put] of puts.entries()) {
        await put(i);
        expect([await stored(), await trips.get('7')]).toEqual([{ stops: i, tip: 500 }, { stops: i }]);
        expect((await client.kv.get('trips/7'))?.lease !== 0n).toBe(i > 0);
      }
    }));

  it('removes them on purpose', () =>
    inScene(async ({ client }) => {
      const { trips, stored } = await open(client);
      for (const replace of [
        () => trips.put('7', { stops: 2 }, { replace: true }),
        () => client.atomically((tx) => trips.in(tx).put('7', { stops: 2 }, { replace: true })),
        () =>
          client.atomically((tx) => {
            trips.in(tx).delete('7');
            trips.in(tx).put('7', { stops: 2 });
          }),
      ]) {
        await open(client);
        await replace();
        expect(await stored()).toEqual({ stops: 2 });
      }
    }));

  it('repeats a put with an idempotency key without an effect, also after other writes', () =>
    inScene(async ({ client }) => {
      const { trips, stored } = await open(client);
      const put = (stops: number) => trips.put('7', { stops }, { idempotencyKey: 'stop' });
      const [first, second] = await Promise.all([put(2), put(2)]);
      expect([second, await stored()]).toEqual([first, { stops: 2, tip: 500 }]);
      await client.kv.putJson('trips/7', { stops: 3, tip: 600 });
      expect([await put(2), await stored()]).toEqual([first, { stops: 3, tip: 600 }]);
      await expect(put(4)).rejects.toThrow('already used for a different write');
    }));

  it('puts as many unread values as a transaction can hold', () =>
    inScene(async ({ client }) => {
      const trips = client.collection('trips/', schema);
      const ids = Array.from({ length: 128 }, (_, i) => `${i}`);
      await Promise.all(ids.map((id) => client.kv.putJson(`trips/${id}`, TIPPED)));
      await client.atomically((tx) => void ids.map((id) => trips.in(tx).put(id, { stops: 2 })));
      const all = await collect(client.collection('trips/').scan());
      expect(all.map(({ value }) => value)).toEqual(ids.map(() => ({ stops: 2, tip: 500 })));
    }));

  it('replaces the value if it may not read it', () =>
    inScene(async ({ client, cluster }) => {
      await client.roles.add('writer');
      await client.roles.grant('writer', 'write', { prefix: 'trips/' });
      for (const name of ['root', 'writer']) {
        await client.users.add(name, 'secret');
        await client.users.grantRole(name, name);
      }
      await client.users.enable();
      const login = (username: string) => cluster.client(username, { credentials: { username, password: 'secret' } });
      const [{ stored }, writer] = [await open(login('root')), login('writer')];
      const trips = writer.collection('trips/', schema);
      await trips.put('7', { stops: 2 });
      await trips.put('7', { stops: 4 }, { idempotencyKey: 'stop' });
      expect(await stored()).toEqual({ stops: 4 });
      await writer.atomically((tx) => trips.in(tx).put('7', { stops: 5 }));
      expect(await stored()).toEqual({ stops: 5 });
    }));
});

it('fails all waiting puts of a key together in an outage', () =>
  inScene(async ({ cluster, sleep }) => {
    for (const name of cluster.names) cluster.network.cut('writer', name);
    const trips = cluster.client('writer').collection('trips/', Trip);
    const puts = Array.from({ length: 64 }, (_, stops) => trips.put('7', { stops }).catch((error) => error.retryable));
    expect(await Promise.race([Promise.all(puts), sleep(25_000)])).toEqual(puts.map(() => true));
  }));

it.each(['state', 'stored'] as const)('a cell keeps unknown fields in its %s', (place) =>
  inScene(async ({ client }) => {
    const service = client.ownership.group('cells').service({
      state: { state: Trip },
      stored: { stored: Trip },
      methods: {
        own: (context, replace: boolean) => context[place].put('7', { stops: 2 }, { replace }),
        other: ({ inCell }, replace: boolean) => inCell('north')[place].put('7', { stops: 2 }, { replace }),
      },
    });
    await using _worker = await service.serve();
    const trips = service.collections('north')[place];
    for (const replace of [false, true])
      for (const put of [
        () => service.at('north').own(replace),
        () => service.at('north').other(replace),
        () => service.at('south').other(replace),
        () => trips.put('7', { stops: 2 }, { replace }),
      ]) {
        await client.kv.putJson(`${trips.prefix}7`, TIPPED);
        await put();
        expect(await client.kv.getJson(`${trips.prefix}7`)).toEqual({ stops: 2, ...(!replace && { tip: 500 }) });
      }
  }),
);

it.each([
  ['state', 'stored'],
  ['stored', 'state'],
] as const)('a collection that has moved from %s to %s is refused until its values have moved too', (from, to) =>
  inScene(async ({ client, process }) => {
    const hallsOf = (one: Client, place: 'state' | 'stored') =>
      one.ownership.group('halls').service({
        // The methods await each read, so they suit both places.
        ...({ [place]: { seats: typed<string>() } } as { state: { seats: ReturnType<typeof typed<string>> } }),
        methods: {
          sell: ({ seats }, buyer: string) => seats.put('A1', buyer),
          own: async ({ seats }) => await seats.get('A1'),
          read: ({ inCell }) => inCell('main').seats.get('A1'),
          remove: ({ inCell }) => inCell('main').seats.delete('A1'),
          ping: () => 'pong',
        },
        queries: { buyer: async ({ seats }) => await seats.get('A1') },
      });
    const [earlier, later] = [hallsOf(client, from), hallsOf((await process('later')).client, to)];
    const old = await earlier.serve();
    await earlier.at('main').ping();
    await using _worker = await later.serve({ onError: () => {} });
    await earlier.collections('main').seats.put('A1', 'ada');
    await old.close();

    const [main, side] = [later.at('main'), later.at('side')];
    const reads = [() => main.own(), () => main.read(), () => main.buyer(), () => side.read()];
    const refusal = {
      code: Code.failedPrecondition,
      message: expect.stringContaining(`has values of it in "${from}"`),
    };
    for (const call of [...reads, () => main.sell('bob'), () => side.remove()])
      await expect(call()).rejects.toMatchObject(refusal);
    expect([await main.ping(), await side.own()]).toEqual(['pong', undefined]);

    await later.collections('main').seats.put('A1', 'ada');
    await earlier.collections('main').seats.delete('A1');
    await main.sell('ada');
    for (const read of reads) expect(await read()).toBe('ada');
  }),
);
