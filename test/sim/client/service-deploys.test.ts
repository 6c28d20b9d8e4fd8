// A courier service through its versions: the second renames a method, changes an input and changes the shape of a value.

import { expect, it } from 'vitest';
import { z } from 'zod';
import { type Client, Code, type MethodContext, type Service, typed } from '../../../src/client/index.js';
import { collect, inScene } from './recipe-scene.js';

const OFFER_MS = 20_000;
const Parcel1 = z.object({ status: z.string(), km: z.number() });
const Parcel2 = z.object({ status: z.string(), metres: z.number(), isUrgent: z.boolean() });

const first = (client: Client) =>
  client.ownership.group('couriers').service({
    state: { parcels: Parcel1 },
    stored: { counts: typed<number>() },
    methods: {
      offer({ parcels, timers }, id: string): void {
        parcels.put(id, { status: 'offered', km: 2 });
        timers.set(id, OFFER_MS, this.expire, id);
      },
      async expire({ parcels, counts }, id: string) {
        parcels.put(id, { km: 0, ...parcels.get(id), status: 'expired' });
        counts.put('expired', ((await counts.get('expired')) ?? 0) + 1);
      },
    },
    queries: { km: ({ parcels }, id: string) => parcels.get(id)?.km },
  });

type Offer = { id: string; isUrgent: boolean };

const CHANGES = {
  declared: {
    methods: {
      expireOffer: { formerly: 'expire' },
      offer: { version: 2, up: (id: string): Offer => ({ id, isUrgent: false }), down: ({ id }: Offer) => id },
    },
    collections: {
      parcels: {
        version: 2,
        up: ({ status, km }: z.infer<typeof Parcel1>) => ({ status, metres: 1_000 * km, isUrgent: false }),
        down: ({ status, metres }: z.infer<typeof Parcel2>) => ({ status, km: metres / 1_000 }),
      },
    },
  },
  removed: { methods: { offer: { version: 2 } }, collections: { parcels: { version: 2 } } },
  undeclared: {},
};

const second = (client: Client, changes: keyof typeof CHANGES = 'declared') =>
  client.ownership.group('couriers').service({
    state: { parcels: Parcel2 },
    stored: { counts: typed<number>() },
    methods: {
      offer({ parcels, timers }, { id, isUrgent }: Offer): void {
        parcels.put(id, { status: 'offered', metres: 2_000, isUrgent });
        timers.set(id, OFFER_MS, this.expireOffer, id);
      },
      async expireOffer({ parcels, counts }, id: string) {
        parcels.put(id, { metres: 0, isUrgent: false, ...parcels.get(id), status: 'expired' });
        counts.put('expired', ((await counts.get('expired')) ?? 0) + 1);
      },
    },
    queries: { parcel: ({ parcels }, id: string) => parcels.get(id) },
    changes: CHANGES[changes],
  });

const refusal = (text: string) => ({ code: Code.failedPrecondition, message: expect.stringContaining(text) });
const findingsOf = async (service: Pick<Service, 'checkDeploy'>) => {
  const { obstacles, needed } = await service.checkDeploy();
  return [obstacles, needed].map((all) => all.map(({ name, count }) => `${name} ${count}`).sort());
};

it('runs the calls, timers and queries of both versions through a deploy and its rollback', () =>
  inScene(async ({ client, sleep }) => {
    const [old, next] = [first(client), second(client)];
    const oldWorker = await old.serve();
    await old.at('a').offer('p1');
    const worker = await next.serve();
    await oldWorker.close();
    await old.at('a').offer('p2');
    await next.at('a').offer({ id: 'p3', isUrgent: true });
    expect(await next.at('a').parcel('p1')).toEqual({ status: 'offered', metres: 2_000, isUrgent: false });
    expect(await next.at('a').parcel('p3')).toEqual({ status: 'offered', metres: 2_000, isUrgent: true });
    expect(await old.at('a').km('p3')).toBe(2);
    await sleep(OFFER_MS + 100);
    await next.at('a').offer({ id: 'p4', isUrgent: true });

    await old.serve();
    await worker.close();
    await next.at('a').offer({ id: 'p5', isUrgent: false });
    await sleep(OFFER_MS + 100);
    expect((await collect(old.collections('a').parcels.scan())).map(({ value }) => value)).toEqual(
      Array(5).fill({ status: 'expired', km: 2 }),
    );
    expect([await old.collections('a').counts.get('expired'), await collect(next.allSends())]).toEqual([5, []]);
  }));

it('refuses an undeclared version, and names what it would break', () =>
  inScene(async ({ client }) => {
    await using _ = await first(client).serve();
    for (const cell of ['a', 'b']) await first(client).at(cell).offer('p1');
    const next = second(client, 'undeclared');
    expect(await findingsOf(next)).toEqual([['expire 2', 'parcels 2'], []]);
    await expect(next.serve()).rejects.toMatchObject(refusal('waits for the missing method "expire"'));
    await expect(next.serve()).rejects.toMatchObject(refusal('a value of "parcels" does not fit the schema'));
    await expect(second(client, 'removed').serve()).rejects.toMatchObject(refusal('a running worker has version 1'));
  }));

it('shows when the changes are no longer needed, and serves without them only then', () =>
  inScene(async ({ client, sleep }) => {
    const [old, next, last] = [first(client), second(client), second(client, 'removed')];
    const oldWorker = await old.serve();
    await old.at('a').offer('p1');
    const worker = await next.serve();
    expect(await findingsOf(next)).toEqual([
      [],
      ['expireOffer 1', 'expireOffer 1', 'offer 1', 'parcels 1', 'parcels 1'],
    ]);
    await oldWorker.close();
    await expect(last.serve()).rejects.toMatchObject(refusal('a value of "parcels" has version 1'));
    expect([await next.convertAll(), await next.convertAll(), await findingsOf(next)]).toEqual([2, 0, [[], []]]);

    await old.at('b').offer('p2');
    await sleep(100);
    await expect(last.serve()).rejects.toMatchObject(refusal('a program has called "offer", with version 1'));
    await sleep(91_000);
    await next.at('c').offer({ id: 'p3', isUrgent: true });
    await last.serve();
    await worker.close();
    await sleep(OFFER_MS + 100);
    expect(await last.at('c').parcel('p3')).toEqual({ status: 'expired', metres: 2_000, isUrgent: true });
    await expect(old.at('c').km('p3')).rejects.toThrow('has version 2, and this definition has version 1: upgrade');
    await expect(old.at('c').offer('p4')).rejects.toMatchObject(refusal('the input of "offer" has version 1'));
    await expect(old.serve()).rejects.toMatchObject(refusal('without "down"'));
  }));

it('refuses a `down` that `up` cannot undo, and repairs what a mistaken one has stored', () =>
  inScene(async ({ client }) => {
    const withDown = (down?: (parcel: z.infer<typeof Parcel2>) => unknown) =>
      client.ownership.group('couriers').service({
        state: { parcels: Parcel2 },
        stored: { counts: typed<number>() },
        methods: {
          offer: ({ parcels }, id: string) => parcels.put(id, { status: 'offered', metres: 3_000, isUrgent: true }),
          expire(): void {},
        },
        changes: {
          collections: { parcels: { version: 2, up: CHANGES.declared.collections.parcels.up, ...(down && { down }) } },
        },
      });
    const [old, right] = [first(client), withDown(CHANGES.declared.collections.parcels.down)];
    const oldWorker = await old.serve();
    await old.at('a').offer('p1');
    await expect(withDown(({ status }) => ({ status })).serve()).rejects.toMatchObject(refusal('what "down" makes'));
    await expect(withDown().convertAll()).rejects.toMatchObject(refusal('a running worker has version 1'));

    const mistaken = withDown(({ status, metres }) => ({ status, km: metres }));
    await mistaken.serve();
    await oldWorker.close();
    await mistaken.at('a').offer('p1');
    expect(await old.at('a').km('p1')).toBe(3_000);
    await right.serve();
    expect([await right.convertAll(), await right.convertAll(), await old.at('a').km('p1')]).toEqual([1, 0, 3]);
    await expect(mistaken.convertAll()).rejects.toMatchObject(refusal('is not the one that is served'));
    expect(await old.at('a').km('p1')).toBe(3);
  }));

it("repairs the former shape of a timer's input, and keeps a method's `down` while older workers run", () =>
  inScene(async ({ client, sleep }) => {
    const seen: number[] = [];
    const methods = {
      note: (_: unknown, n: number) => void seen.push(n),
      plan: ({ timers }: MethodContext<Record<never, never>>, n: number): void =>
        timers.set('t', OFFER_MS, methods.note, n),
    };
    const group = client.ownership.group('notes');
    const withDown = (down?: (n: number) => number) =>
      group.service({
        methods,
        changes: { methods: { note: { version: 2, up: (n: number) => n * 10, ...(down && { down }) } } },
      });
    const [old, mistaken, right] = [group.service({ methods }), withDown((n) => n), withDown((n) => n / 10)];
    const [oldWorker, mistakenWorker] = [await old.serve(), await mistaken.serve()];
    await expect(withDown().serve()).rejects.toMatchObject(refusal('a running worker has version 1'));
    await oldWorker.close();
    await mistaken.at('a').plan(70);
    const rightWorker = await right.serve();
    expect([await right.convertAll(), await right.convertAll()]).toEqual([1, 0]);
    await old.serve();
    await Promise.all([mistakenWorker.close(), rightWorker.close()]);
    await sleep(OFFER_MS + 100);
    expect(seen).toEqual([7]);
  }));

it('compares a definition with the running one, although an old worker was the last to start', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('notes');
    const methods = { nothing: () => {} };
    const [old, next] = [group.service({ methods }), group.service({ state: { notes: typed<string>() }, methods })];
    const workers = [await old.serve(), await next.serve(), await old.serve()];
    await Promise.all([workers[0]?.close(), workers[2]?.close()]);
    await next.collections('a').notes.put('1', 'kept');
    const third = group.service({ methods: { ...methods, more: () => {} } });
    await expect(third.serve()).rejects.toMatchObject(refusal('which would be hidden'));
  }));

it('lets a chosen ID take effect once, whichever versions repeat it', () =>
  inScene(async ({ client }) => {
    const [old, next, last] = [first(client), second(client), second(client, 'removed')];
    await using _ = await next.serve();
    const expireBy = [old.at('a').expire, next.at('a').expireOffer, last.at('a').expireOffer];
    for (const [id, order] of [
      [0, 1],
      [1, 0],
      [1, 2],
      [2, 1],
      [0, 2],
      [2, 0],
    ].entries())
      for (const i of order) await expireBy[i]?.('p', { id: String(id) });
    expect(await next.collections('a').counts.get('expired')).toBe(6);

    await old.at('a').offer('p', { id: 'x' });
    await next.at('a').offer({ id: 'p', isUrgent: false }, { id: 'x' });
    await next.at('a').offer({ id: 'q', isUrgent: true }, { id: 'y' });
    await last.at('a').offer({ id: 'q', isUrgent: true }, { id: 'y' });
    await expect(next.at('a').offer({ id: 'q', isUrgent: false }, { id: 'y' })).rejects.toThrow('with another input');
  }));

it('refuses a version that returns with another meaning, until its abandoned shapes are removed', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('trips');
    const base = { state: { lengths: typed<number>() }, methods: { nothing: () => {} } };
    const inUnits = (perKm: number, up: (km: number) => number) =>
      group.service({ ...base, changes: { collections: { lengths: { version: 2, up, down: (n) => n / perKm } } } });
    const [km, metres, cm] = [group.service(base), inUnits(1e3, (n) => n * 1e3), inUnits(1e5, (n) => n * 1e5)];
    await using _ = await km.serve();
    for (const one of [metres, km, metres]) await (await one.serve()).close();
    await metres.collections('a').lengths.put('1', 2_000);
    const canary = await metres.serve();
    expect(await km.convertAll()).toBe(0);
    await canary.close();
    await expect(cm.serve()).rejects.toMatchObject(refusal('of a definition that was rolled back'));
    expect(await km.convertAll()).toBe(1);
    await cm.serve();
    expect(await cm.collections('a').lengths.get('1')).toBe(200_000);
  }));

it('checks a collection that returns, converts what fits, and admits an old worker beside its peers', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('notes');
    const methods = { nothing: () => {} };
    const withNotes = (notes: z.ZodType, changes = {}) => group.service({ state: { notes }, methods, changes });
    const [without, texts] = [group.service({ methods }), withNotes(z.string())];
    for (const one of [without, texts]) await (await one.serve()).close();
    for (const text of ['7', 'x']) await texts.collections('a').notes.put(text, text);
    await without.serve();
    await expect(withNotes(z.number()).serve()).rejects.toMatchObject(refusal('does not fit the schema'));
    const up = (text: string) => (text === 'x' ? text : Number(text));
    const converting = withNotes(z.number(), { collections: { notes: { version: 2, up } } });
    await expect(converting.convertAll()).rejects.toMatchObject(refusal('1 keys were converted, and 1 were left'));
    expect([await converting.collections('a').notes.get('7'), await texts.collections('a').notes.get('x')]).toEqual([
      7,
      'x',
    ]);

    const added = group.service({
      methods: {
        ...methods,
        later({ timers }): void {
          timers.set('t', 1e6, this.later);
        },
      },
    });
    await added.serve();
    await added.send('b').later();
    await without.serve({ onError: () => {} });
  }));

it('checks a changed schema during a rollout, although running workers have its names', () =>
  inScene(async ({ client }) => {
    await using _old = await first(client).serve();
    await first(client).at('a').offer('p1');
    await using _next = await second(client).serve();
    const methods = { offer: () => {}, expire: () => {} };
    const reshaped = { state: { parcels: Parcel2 }, stored: { counts: typed() }, methods };
    await expect(client.ownership.group('couriers').service(reshaped).serve()).rejects.toMatchObject(
      refusal('does not fit the schema'),
    );
  }));

it('checks a version again after the rollback of its unfinished rollout', () =>
  inScene(async ({ client }) => {
    const [old, next] = [first(client), second(client, 'undeclared')];
    await using _kept = await old.serve();
    await (await next.serve()).close();
    await using _restarted = await old.serve();
    await old.at('a').offer('p1');
    await expect(next.serve()).rejects.toMatchObject(refusal('waits for the missing method "expire"'));
  }));

it('takes the input of a direct call only with its version', () =>
  inScene(async ({ client, sleep }) => {
    const next = second(client);
    await using worker = await next.serve();
    await sleep(1_000);
    await expect(worker.handle('a', 'offer', 'p1', { id: '1' })).rejects.toThrow('options.version is missing');
    await worker.handle('a', 'offer', 'p1', { id: '1', version: 1 });
    await worker.handle('a', 'offer', { id: 'p2', isUrgent: true }, { id: '2', version: 2 });
    await worker.handle('a', 'expire', 'p1', { id: '3' });
    expect([await next.at('a').parcel('p1'), await next.at('a').parcel('p2')]).toMatchObject([
      { status: 'expired' },
      { isUrgent: true },
    ]);
  }));

it('refuses to hide a collection, except in a rollback or if it is dropped', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('notes');
    const methods = { nothing: () => {} };
    const [without, added] = [group.service({ methods }), group.service({ state: { notes: typed() }, methods })];
    await without.serve();
    await added.serve();
    await added.collections('a').notes.put('1', 'kept');
    const renamed = { state: { texts: typed() }, methods };
    for (const definition of [renamed, { stored: { notes: typed() }, methods }])
      await expect(group.service(definition).serve()).rejects.toMatchObject(refusal('"notes" has values in "state"'));
    await without.serve();
    await added.serve();
    await group.service({ ...renamed, changes: { dropped: ['notes'] } }).serve();
  }));

it('lets no name of a caller stop a start, and keeps a value that looks like stored forms', () =>
  inScene(async ({ client }) => {
    const group = client.ownership.group('notes');
    const service = group.service({ state: { notes: typed() }, methods: { echo: (_, input: unknown) => input } });
    await (await service.serve()).close();
    await group
      .service({ methods: { typo: () => {} } })
      .send('a')
      .typo();
    await using _ = await service.serve({ onError: () => {} });
    const lookalike = { 'hexkeep.forms': [{ version: 1, value: 7 }] };
    await service.collections('b').notes.put('1', lookalike);
    expect([await service.at('b').echo(lookalike), await service.collections('b').notes.get('1')]).toEqual([
      lookalike,
      lookalike,
    ]);
  }));

it.each([
  [
    {
      methods: new (class {
        add(): void {}
      })(),
    },
    'definition.methods inherits "add"',
  ],
  [{ methods: { a: String, b: String } }, 'one function as "a" and "b"'],
  [{ methods: { a: String }, changes: { methods: { b: { formerly: 'a' } } } }, 'names none'],
  [{ methods: { a: String, b: Number }, changes: { methods: { b: { formerly: 'a' } } } }, 'which is in use'],
  [{ methods: { a: String }, changes: { methods: { a: { up: String } } } }, 'a.version'],
  [{ methods: { a: String }, changes: { methods: { a: { version: 2, down: String } } } }, 'a.up'],
  [{ methods: { a: String }, changes: { methods: { a: [{ version: 3 }, { version: 2 }] } } }, 'in their order'],
])('refuses the definition %#', (definition, message) =>
  inScene(async ({ client }) => {
    expect(() => client.ownership.group('g').service(definition as never)).toThrow(message);
  }),
);
