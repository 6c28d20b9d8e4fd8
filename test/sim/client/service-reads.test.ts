// Queries, copies of other cells, and following one value.

import { describe, expect, it } from 'vitest';
import { type Client, type FinishedCall, typed } from '../../../src/client/index.js';
import { otherTask } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

const shelvesOf = (client: Client, during: () => unknown = () => {}) =>
  client.ownership.group('shelves').service({
    state: { items: typed<number>() },
    stored: { totals: typed<number>() },
    methods: {
      fill({ items }, count: number) {
        for (let i = 0; i < count; i++) items.put(`item-${i}`, 0);
      },
      add({ items, totals }, id: string) {
        const next = (items.get(id) ?? 0) + 1;
        items.put(id, next);
        totals.put(id, next);
      },
      seen: async ({ peek }, cell: string) => [...(await peek(cell)).items.entries()],
      async give(context, to: string) {
        context.inCell(to).items.put('gift', 1);
        return [...(await context.peek(to)).items.entries()];
      },
      remove: ({ items }, id: string) => items.delete(id),
      async take({ items, peek, inCell }, from: string) {
        const [[id] = []] = [...(await peek(from)).items.entries()];
        if (id === undefined) return undefined;
        const value = await inCell(from).items.get(id);
        await otherTask(during);
        if (value === undefined) return undefined;
        inCell(from).items.delete(id);
        items.put(`${from}/${id}`, value);
        return (await peek(from)).items.has(id) ? 'still there' : value;
      },
    },
    queries: {
      count: ({ items }) => items.size,
      async both({ items, totals }, id: string) {
        await otherTask(during);
        const total = await totals.get(id);
        return [items.get(id), total];
      },
    },
  });

describe.each([3, 500])('a query of %i values', (size) => {
  it('sees every acknowledged call, needs no worker, and writes nothing', () =>
    inScene(
      async ({ client, cluster }) => {
        const worker = await shelvesOf(client).serve();
        const writer = shelvesOf(client).at('a');
        const reader = shelvesOf(cluster.client('reader')).at('a');
        expect(await reader.count()).toBe(0);
        await writer.fill(size);
        for (let i = 1; i <= 10; i++) {
          await writer.add('x');
          expect(await reader.both('x')).toEqual([i, i]);
        }
        await writer.remove('x');
        await worker.close();
        const revision = async () => (await client.kv.prefix('none')).header?.revision;
        const before = await revision();
        expect(await reader.count()).toBe(size);
        expect(await shelvesOf(client).at('never used').count()).toBe(0);
        expect(await revision()).toBe(before);
      },
      3,
      2,
    ));

  it('sees a call that its watch has missed during an outage', () =>
    inScene(async ({ client, cluster, sleep }) => {
      await using _worker = await shelvesOf(client).serve();
      const writer = shelvesOf(client).at('a');
      const reader = shelvesOf(cluster.client('reader')).at('a');
      await writer.fill(size);
      for (let added = 0; added < 4; added++) {
        expect(await reader.count()).toBe(size + added);
        await sleep(100);
        for (const name of cluster.names) cluster.network.cut('reader', name);
        await writer.add(`new-${added}`);
        await sleep(30_000);
        cluster.network.healAll();
      }
    }));

  it('sees one revision while it awaits something', () =>
    inScene(async ({ client, sleep }) => {
      await using _worker = await shelvesOf(client).serve();
      const cell = shelvesOf(client).at('a');
      await cell.fill(size);
      await cell.add('x');
      // The first query of a client uses no copy, because the server has not yet identified itself.
      await cell.count();
      await sleep(100);
      const slow = shelvesOf(client, () => cell.add('x').then(() => sleep(100)));
      expect(await slow.at('a').both('x')).toEqual([1, 1]);
      expect(await cell.both('x')).toEqual([2, 2]);
    }));

  it('runs again if its revision is compacted meanwhile', () =>
    inScene(async ({ client }) => {
      await using _worker = await shelvesOf(client).serve();
      const cell = shelvesOf(client).at('a');
      await cell.fill(size);
      let runs = 0;
      const compact = async (): Promise<void> => {
        await cell.add('x');
        await client.kv.compact((await client.kv.put('other', '')).revision);
      };
      const slow = shelvesOf(client, () => runs++ === 0 && compact());
      expect(await slow.at('a').both('x')).toEqual([1, 1]);
    }));
});

describe.each(['this worker', 'no worker'])('a method that peeks at a cell of %s', (owner) => {
  /** Takes `item-0` from the cell `b`, in which `changed` is written during the first run. */
  const take = (changed: string, expected: Pick<FinishedCall, 'runs'> & { value: number }) =>
    inScene(async ({ client }) => {
      const calls: FinishedCall[] = [];
      const { items } = shelvesOf(client).collections('b');
      let runs = 0;
      const shelves = shelvesOf(client, () => runs++ === 0 && outside());
      // A write from the method's own async context would be refused.
      let outside = (): Promise<unknown> => Promise.resolve();
      const asked = new Promise<() => void>((resolve) => {
        outside = () => new Promise<void>((done) => resolve(done));
      });
      const written = asked.then((done) => items.put(changed, 7).then(done));
      await using worker = await shelves.serve({ onCall: (call) => calls.push(call) });
      for (const id of ['item-0', 'item-1']) await items.put(id, 0);
      if (owner === 'this worker') await shelves.at('b').fill(0);
      expect(await shelves.at('a').take('b')).toBe(expected.value);
      await written;
      expect([await shelves.at('a').count(), await shelves.at('b').count()]).toEqual([1, 1]);
      await worker.close();
      expect(calls.at(-1)).toMatchObject({ method: 'take', runs: expected.runs });
    });

  it('does not conflict with changes of other values', () => take('item-1', { runs: 1, value: 0 }));
  it('runs again if the value that it has read changes', () => take('item-0', { runs: 2, value: 7 }));
});

it('a peek lists the values that its call has added', () =>
  inScene(async ({ client }) => {
    await using _worker = await shelvesOf(client).serve();
    expect(await shelvesOf(client).at('a').give('b')).toEqual([['gift', 1]]);
  }));

it('a peek keeps following a cell that its worker has given up', () =>
  inScene(async ({ client, cluster, sleep }) => {
    const shelves = shelvesOf(client);
    await using first = await shelves.serve({ name: 'first' });
    const cells = Array.from({ length: 10 }, (_, i) => `cell-${i}`);
    for (const cell of cells) await shelves.at(cell).add('x');
    await using next = await shelvesOf(cluster.client('next')).serve({ name: 'next' });
    await sleep(10_000);
    for (const cell of cells) await shelves.at(cell).fill(0);
    const [[kept = expect.fail('no cell')], [moved = expect.fail('no cell')]] = [first.owned, next.owned];
    await shelves.collections(moved).items.put('x', 2);
    expect(await shelves.at(kept).seen(moved)).toEqual([['x', 2]]);
  }));

it('follow yields the current value and each change, and continues after a compaction', () =>
  inScene(async ({ client, cluster, sleep }) => {
    const { items } = shelvesOf(client).collections('a');
    const stop = new AbortController();
    const seen: (number | undefined)[] = [];
    await items.put('x', 1);
    const following = (async () => {
      const followed = shelvesOf(cluster.client('reader')).collections('a').items;
      for await (const value of followed.follow('x', { signal: stop.signal })) seen.push(value);
    })();
    await sleep(500);
    await items.put('x', 2);
    await items.put('xy', 9);
    await items.delete('x');
    await sleep(500);
    for (const name of cluster.names) cluster.network.cut('reader', name);
    await sleep(30_000);
    await items.put('x', 3);
    await items.put('x', 4);
    await client.kv.compact((await items.put('xy', 9)).revision);
    cluster.network.healAll();
    await sleep(30_000);
    await items.put('x', 5);
    await sleep(500);
    stop.abort();
    await following;
    expect(seen).toEqual([1, 2, undefined, 4, 5]);
  }));
