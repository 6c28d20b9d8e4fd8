// Sends and timers of services, including the mistakes that other actor systems have made with them.

import { describe, expect, it } from 'vitest';
import { type Client, Code, type FinishedCall, type Keys, typed } from '../../../src/client/index.js';
import { SEND_ATTEMPTS_MAX } from '../../../src/client/recipes/service/stored/failures.js';
import { stampOf } from '../../../src/client/recipes/service/stored/stamps.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';
import { keysOfCell, storeTimer } from './service-store.js';

const IDLE_MS = 120_000;
const KEYS = cellKeys('journal', 'a');
const onError = (): void => {};

/** `broken` has the notes for which `note` throws. */
const journalOf = (client: Keys, broken = new Set<string>()) =>
  client.ownership.group('journal').service({
    state: { notes: typed<{ text: string; atMs: number }[]>() },
    methods: {
      note({ notes, now }, text: string) {
        notes.put('all', [...(notes.get('all') ?? []), { text, atMs: now }]);
        if (broken.has(text)) throw new Error(`${text} is broken`);
        return text.length;
      },
      forward({ send }, { to, texts, fails }: { to: string[]; texts: string[]; fails?: boolean }) {
        for (const cell of to) for (const text of texts) send(cell, this.note, text);
        if (fails) throw new Error('failed');
      },
      remind({ timers, now }, { name, ms, text }: { name: string; ms: number; text: string }) {
        timers.set(name, ms, this.note, text);
        return now;
      },
      cancel: ({ timers }, name: string) => timers.cancel(name),
      has: ({ timers }, name: string) => timers.has(name),
      countDown(context, left: number) {
        this.note(context, `${left} ${context.timers.has('count')}`);
        if (left > 0) context.timers.set('count', 0, this.countDown, left - 1);
      },
      race({ timers }) {
        timers.set('first', 100, this.cancel, 'second');
        timers.set('second', 100, this.note, 'cancelled');
        timers.set('third', 100, this.remind, { name: 'fourth', ms: 5_000, text: 'new' });
        timers.set('fourth', 100, this.note, 'replaced');
      },
      sendToStranger: ({ send }) => send('a', () => {}),
    },
    queries: {
      texts: ({ notes }) => (notes.get('all') ?? []).map(({ text }) => text),
      times: ({ notes }) => (notes.get('all') ?? []).map(({ atMs }) => atMs),
    },
  });

const keysUnder = async (client: Client, prefix: string): Promise<string[]> =>
  (await client.kv.prefix(prefix)).kvs.map(({ key }) => Buffer.from(key).toString().slice(prefix.length));

describe('a send', () => {
  it('waits for a worker, takes effect once, and leaves nothing behind', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await Promise.all(['c', 'b', 'a'].map((text) => journal.send('a').note(text)));
      await sleep(200_000);
      await using _worker = await journal.serve();
      await sleep(1_000);
      expect(await journal.at('a').texts()).toEqual(['c', 'b', 'a']);
      expect((await keysOfCell(client, KEYS)).filter((key) => /sends|results|replies|ids/.test(key))).toEqual([]);
    }));

  it('with an ID is safe to repeat, and has the result of a call with that ID', () =>
    inScene(async ({ client, sleep }) => {
      const broken = new Set(['once']);
      const journal = journalOf(client, broken);
      const send = () => journal.send('a').note('once', { id: 'x' });
      await using _worker = await journal.serve();
      await expect(journal.at('a').note('once', { id: 'x' })).rejects.toThrow('once is broken');
      broken.clear();
      await Promise.all([send(), send()]);
      await sleep(1_000);
      await send();
      expect(await journal.at('a').note('once', { id: 'x' })).toBe(4);
      expect(await journal.at('a').texts()).toEqual(['once']);
    }));

  it('of a method exists only if the method commits, and keeps its order', () =>
    inScene(
      async ({ client, sleep }) => {
        const journal = journalOf(client);
        await using _worker = await journal.serve();
        const texts = Array.from({ length: 300 }, (_, i) => `${i}`);
        await expect(journal.at('a').forward({ to: ['b'], texts, fails: true })).rejects.toThrow('failed');
        await journal.at('a').forward({ to: ['a', 'b'], texts });
        await journal.at('a').forward({ to: ['a', 'b'], texts: ['last'] });
        await sleep(3_000);
        for (const cell of ['a', 'b']) expect(await journal.at(cell).texts()).toEqual([...texts, 'last']);
        await expect(journal.at('a').sendToStranger()).rejects.toThrow('one of the methods of the service');
      },
      1,
      2,
    ));

  it('wakes each of many cells', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve();
      const to = Array.from({ length: 150 }, (_, i) => `cell-${i}`);
      await journal.at('a').forward({ to, texts: ['hello'] });
      await sleep(5_000);
      expect(await Promise.all(to.map((cell) => journal.at(cell).texts()))).toEqual(to.map(() => ['hello']));
    }));

  it('is retried with backoff while later ones pass it', () =>
    inScene(async ({ client, sleep }) => {
      const broken = new Set(['first']);
      const journal = journalOf(client, broken);
      const errors: unknown[] = [];
      const calls: FinishedCall[] = [];
      await using _worker = await journal.serve({
        onError: (error) => errors.push(error),
        onCall: (call) => calls.push(call),
      });
      await journal.at('a').forward({ to: ['b'], texts: ['first', 'second'] });
      await sleep(3_400);
      expect(await journal.at('b').texts()).toEqual(['second']);
      expect(errors).toMatchObject(Array(3).fill({ message: 'first is broken' }));
      broken.clear();
      await sleep(5_000);
      expect(await journal.at('b').texts()).toEqual(['second', 'first']);
      expect(calls.map(({ kind }) => kind)).toEqual(['call', ...Array(5).fill('send')]);
    }));

  it('that is malformed never runs, and stays', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve({ onError });
      await client.kv.put(`${KEYS.sends}${stampOf(1, 0, 'test')}/note/1`, 'text');
      await storeTimer(client, KEYS, '1', { method: 'note', dueMs: 'soon' });
      await journal.at('a').note('good');
      await sleep(5_000);
      expect(await journal.at('a').texts()).toEqual(['good']);
      for (const key of ['sends/note/1', 'timers/1'])
        expect(JSON.parse((await client.kv.getText(KEYS.dead + key)) ?? '')).toMatchObject({
          failures: 1,
        });
    }));

  it('is refused while too many wait for its cell, and only then', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      const send = (cell: string) => journal.send(cell).cancel('x');
      for (let i = 0; i < 10; i++) await Promise.all(Array.from({ length: 1_020 }, () => send('a')));
      await expect(send('a')).rejects.toMatchObject({ code: Code.resourceExhausted, retryable: true });
      await send('b');
      await client.kv.deletePrefix(KEYS.sends);
      await sleep(1_000);
      await send('a');
    }));
});

describe('a send to another service', () => {
  const postOf = (client: Client, journal = journalOf(client)) =>
    client.ownership.group('post').service({
      state: { counts: typed<number>() },
      methods: {
        forward({ tx, timers }, { to, texts, fails }: { to: string[]; texts: string[]; fails?: boolean }) {
          for (const cell of to) for (const text of texts) journal.sendIn(tx, cell).note(text);
          timers.set('later', 500_000, this.count);
          if (fails) throw new Error('failed');
        },
        count: ({ counts }) => counts.put('all', (counts.get('all') ?? 0) + 1),
      },
    });

  it.each([1, 2])('wakes its cell, and runs once and in order if its method commits, with %i partitions', (count) =>
    inScene(
      async ({ client, sleep }) => {
        const [journal, post] = [journalOf(client), postOf(client)];
        await using postWorker = await post.serve();
        await using journalWorker = await journal.serve();
        await expect(post.at('a').forward({ to: ['c'], texts: ['lost'], fails: true })).rejects.toThrow('failed');
        // The sender has a timer from here on, and the name of one of its targets.
        await post.at('a').forward({ to: [], texts: [] });
        const texts = Array.from({ length: 20 }, (_, i) => [`${i}a`, `${i}b`]);
        await Promise.all(texts.map((pair) => post.at('a').forward({ to: ['a', 'b'], texts: pair })));
        await sleep(3_000);
        for (const cell of ['a', 'b']) expect(await journal.at(cell).texts()).toEqual(texts.flat());
        expect([journalWorker.owned.toSorted(), postWorker.owned]).toEqual([['a', 'b'], ['a']]);
        expect(await keysOfCell(client, cellKeys('journal', 'c'))).toEqual([]);
      },
      1,
      count,
    ),
  );

  it('may be answered, and shares its order with the sends of the context', () =>
    inScene(async ({ client, sleep }) => {
      const keys = client.namespace('app/');
      const lots = keys.ownership.group('lots').service({
        state: { log: typed<number[]>() },
        methods: {
          close({ tx, cell }) {
            accounts.sendIn(tx, 'ada').charge({ lot: cell, cents: 5 });
            // @ts-expect-error: the input has a type.
            void (() => accounts.sendIn(tx, 'ada').charge(5));
          },
          paid({ tx, send }, cents: number) {
            send('log', this.note, cents);
            lots.sendIn(tx, 'log').note(cents + 1);
            send('log', this.note, cents + 2);
          },
          note: ({ log }, cents: number) => log.put('all', [...(log.get('all') ?? []), cents]),
        },
        queries: { all: ({ log }) => log.get('all') },
      });
      const accounts = keys.ownership.group('accounts').service({
        methods: {
          charge({ tx }, { lot, cents }: { lot: string; cents: number }) {
            lots.sendIn(tx, lot).paid(cents);
          },
        },
      });
      await using _lots = await lots.serve();
      await using _accounts = await accounts.serve();
      await lots.at('vase').close();
      await sleep(5_000);
      expect(await lots.at('log').all()).toEqual([5, 6, 7]);
    }));

  it('is refused outside a method, and across namespaces', () =>
    inScene(async ({ client }) => {
      const outside = client.atomically((tx) => journalOf(client).sendIn(tx, 'a').note('lost'));
      await expect(outside).rejects.toThrow('sendIn takes the tx of a method');
      const post = postOf(client, journalOf(client.namespace('other/')));
      await using _worker = await post.serve({ onError });
      await expect(post.at('a').forward({ to: ['a'], texts: ['lost'] })).rejects.toThrow('in its own namespace');
    }));
});

describe('a timer', () => {
  it('runs once when it is due, in the version that was set last', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      const cell = journal.at('a');
      await using _worker = await journal.serve();
      await cell.remind({ name: 't', ms: 1_000, text: 'early' });
      await cell.remind({ name: 't', ms: 90_000, text: 'late' });
      const setMs = await cell.remind({ name: 't', ms: 25_000, text: 'last' });
      expect(await cell.has('t')).toBe(true);
      await sleep(100_000);
      expect(await cell.texts()).toEqual(['last']);
      const [ranMs = 0] = await cell.times();
      expect(ranMs - setMs).toBeGreaterThanOrEqual(25_000);
      expect(ranMs - setMs).toBeLessThan(25_050);
      expect(await cell.has('t')).toBe(false);
    }));

  it('does not wait for a later one that was set before it', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve();
      await journal.at('a').remind({ name: 'late', ms: 8_000, text: 'late' });
      await journal.at('a').remind({ name: 'early', ms: 100, text: 'early' });
      await sleep(200);
      expect(await journal.at('a').texts()).toEqual(['early']);
    }));

  it('does not run if a call of its own commit cancels or replaces it', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve();
      await journal.at('a').race();
      await sleep(4_000);
      expect(await journal.at('a').texts()).toEqual([]);
      await sleep(2_000);
      expect(await journal.at('a').texts()).toEqual(['new']);
    }));

  it('can set itself again for now', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve();
      await journal.at('a').countDown(3);
      await sleep(1_000);
      expect(await journal.at('a').texts()).toEqual(['3 false', '2 false', '1 false', '0 false']);
    }));

  it('moves with its cell, runs late instead of never, and stays cancelled', () =>
    inScene(async ({ client, cluster, sleep }) => {
      const journal = journalOf(client);
      const first = cluster.client('first');
      await journalOf(first).serve({ onError });
      for (const name of ['kept', 'cancelled']) await journal.at('a').remind({ name, ms: 5_000, text: name });
      await journal.at('a').remind({ name: 'distant', ms: 2 ** 33, text: 'distant' });
      await journal.at('a').cancel('cancelled');
      first.close();
      await sleep(60_000);
      await using _next = await journal.serve();
      await sleep(30_000);
      expect(await journal.at('a').texts()).toEqual(['kept']);
      expect(await keysUnder(client, KEYS.timers)).toEqual(['distant']);
    }));

  it('runs although its cell has been idle, as does a later send', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using worker = await journal.serve();
      await journal.at('a').remind({ name: 't', ms: IDLE_MS + 20_000, text: 'awake' });
      await sleep(IDLE_MS + 21_000);
      expect(await journal.at('a').texts()).toEqual(['awake']);
      await sleep(IDLE_MS + 1_000);
      expect(worker.owned).toEqual([]);
      await journal.send('a').note('woken');
      await sleep(1_000);
      expect(await journal.at('a').texts()).toEqual(['awake', 'woken']);
    }));

  it('that has used up its attempts stays, does not count as set, and can be replaced', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client, new Set(['bad']));
      await using _worker = await journal.serve({ onError });
      await journal.at('a').note('start');
      const key = `${KEYS.dead}timers/t`;
      await storeTimer(client, KEYS, 't', { method: 'note', input: 'bad', failures: SEND_ATTEMPTS_MAX - 2 });
      await sleep(280_000);
      const stored = JSON.parse((await client.kv.getText(key)) ?? '');
      expect(stored).toMatchObject({ failures: SEND_ATTEMPTS_MAX, error: 'bad is broken' });
      expect(await journal.at('a').has('t')).toBe(false);
      await journal.at('a').remind({ name: 't', ms: 0, text: 'good' });
      await sleep(1_000);
      expect(await journal.at('a').texts()).toEqual(['start', 'good']);
      expect(await client.kv.getText(key)).toBeUndefined();
    }));
});

it('a method that returns an expression with `this` keeps the types of its service if it has a return type', () =>
  inScene(async ({ client }) => {
    const service = client.ownership.group('typed').service({
      methods: {
        double: (_, value: number) => 2 * value,
        ask(context, value: number): number {
          return this.double(context, value);
        },
        tell({ send }, value: number): void {
          return send('b', this.double, value);
        },
      },
    });
    await using _worker = await service.serve();
    await service.at('a').tell(1);
    expect((await service.at('a').ask(2)) satisfies number).toBe(4);
  }));

it('a collection or method keeps a name that the context has too', () =>
  inScene(async ({ client }) => {
    const service = client.ownership.group('names').service({
      state: { timers: typed<number>(), now: typed<number>() },
      stored: { send: typed<number>() },
      methods: {
        async send({ timers, now, send }) {
          timers.put('a', 1);
          now.put('a', 2);
          send.put('a', 3);
          return [timers.get('a'), now.get('a'), await send.get('a')];
        },
      },
      queries: { peek: ({ now }) => now.get('a') },
    });
    await using _worker = await service.serve();
    expect(await service.at('a').send()).toEqual([1, 2, 3]);
    expect(await service.at('a').peek()).toBe(2);
  }));
