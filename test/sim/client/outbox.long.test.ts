// The client's transactional outbox on a simulated cluster.

import { expect, it, vi } from 'vitest';
import { Code, Kv, type Outbox, type OutboxMessage, type Session, when } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';

/** Consumes `count` messages and returns their values. */
async function take<T>(outbox: Outbox<T>, session: Session, count: number): Promise<T[]> {
  const values: T[] = [];
  const stop = new AbortController();
  await outbox.consume(session, ({ value }) => values.push(value) === count && stop.abort(), { signal: stop.signal });
  return values;
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

it('delivers only committed messages, and wakes for new ones', () =>
  inScene(async ({ client, session, sleep }) => {
    const outbox = client.namespace('app/').outbox.open('o');
    const taken = take(outbox, session, 2);
    await sleep(500);
    await client.kv
      .txn()
      .if(when.exists('missing'))
      .do(await outbox.addOp('never'))
      .commit();
    await client.atomically((tx) => {
      outbox.addIn(tx, 'a');
      outbox.addIn(tx, 'b');
    });
    expect([await taken, (await client.kv.prefix('app/')).count]).toEqual([['a', 'b'], 0]);
  }));

it('delivers several pages in commit order after a compaction, whatever the order of their keys', () =>
  inScene(async ({ client, session }) => {
    const outbox = client.outbox.open<number>('o');
    const batches = [];
    for (let at = 500; at >= 0; at -= 100) {
      batches.unshift(await Promise.all(range(at, at + 100).map((i) => outbox.addOp(i))));
      await client.kv.put('other', '');
    }
    for (const batch of batches)
      await client.kv
        .txn()
        .do(...batch)
        .commit();
    await client.kv.compact((await client.kv.put('other', '')).revision);
    expect(await take(outbox, session, 600)).toEqual(range(0, 600));
  }));

it('keeps the order within a transaction that a page boundary divides', () =>
  inScene(async ({ client, session, sleep }) => {
    const outbox = client.outbox.open<number>('o');
    const { range: read } = Kv.prototype;
    const batches = [];
    for (let at = 500; at >= 0; at -= 100) {
      // The first message of each transaction reads the revision last, so its key sorts after the others.
      const spy = vi.spyOn(Kv.prototype, 'range').mockImplementationOnce(async function (this: Kv, ...args) {
        await sleep(500);
        await client.kv.put('other', '');
        return read.apply(this, args);
      });
      const operations = Promise.all(range(at, at + 100).map((i) => outbox.addOp(i)));
      batches.unshift(await operations.finally(() => spy.mockRestore()));
    }
    for (const batch of batches)
      await client.kv
        .txn()
        .do(...batch)
        .commit();
    expect(await take(outbox, session, 600)).toEqual(range(0, 600));
  }));

it('continues if the oldest messages are discarded while it reads them', () =>
  inScene(async ({ client, session }) => {
    const outbox = client.outbox.open<number>('o');
    for (let at = 0; at < 300; at += 100)
      await client.atomically((tx) => {
        for (const i of range(at, at + 100)) outbox.addIn(tx, i);
      });
    const { kvs } = await client.kv.prefix('o/messages/');
    const { range: read } = Kv.prototype;
    const spy = vi.spyOn(Kv.prototype, 'range').mockImplementation(async function (this: Kv, key, end, options) {
      if (options?.maxCreateRevision !== undefined) await client.kv.deleteRange('o/messages/', kvs[200]?.key ?? '');
      return read.call(this, key, end, options);
    });
    expect(await take(outbox, session, 1).finally(() => spy.mockRestore())).toEqual([200]);
  }));

it('lets a standby repeat the message of a lost consumer, and fences that consumer', () =>
  inScene(async ({ client, session, process, sleep }) => {
    const outbox = client.outbox.open('o');
    for (const value of ['a', 'b', 'c']) await outbox.add(value);
    const first = await process('first');
    let stale: OutboxMessage | undefined;
    void first.client.outbox.open('o').consume(first.session, (message) => {
      stale = message;
      return message.value === 'b' ? new Promise(() => {}) : undefined;
    });
    await sleep(500);
    const standby = take(outbox, session, 2);
    await sleep(5_000);
    expect(await outbox.count()).toBe(2);
    await first.session.close();
    await expect(client.atomically((tx) => stale?.ackIn(tx))).rejects.toMatchObject({ code: Code.failedPrecondition });
    expect([await standby, stale?.signal.aborted]).toEqual([['b', 'c'], true]);
  }));

it('keeps a message whose handler throws or whose value is malformed, until it is discarded', () =>
  inScene(async ({ client, session }) => {
    const outbox = client.outbox.open('o');
    for (const value of ['a', 'b']) await outbox.add(value);
    let id = '';
    const failing = outbox.consume(session, (message) => {
      id = message.id;
      throw new Error('the broker is down');
    });
    await expect(failing).rejects.toThrow('the broker is down');
    await client.kv.put(`o/messages/${id}`, '{');
    await expect(take(outbox, session, 1)).rejects.toMatchObject({
      code: Code.dataLoss,
      message: expect.stringContaining(id),
    });
    expect([await outbox.discard(id), await outbox.discard(id)]).toEqual([true, false]);
    expect(await take(outbox, session, 1)).toEqual(['b']);
  }));

it('rejects when the session of an idle consumer ends', () =>
  inScene(async ({ client, session, sleep }) => {
    const closed = sleep(500).then(() => session.close());
    await expect(take(client.outbox.open('o'), session, 1)).rejects.toThrow('the session was closed');
    await closed;
  }));
