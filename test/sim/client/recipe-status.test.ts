// The status of queues, outboxes and sagas, and the search for recipes, on a simulated cluster.

import { expect, it } from 'vitest';
import { type Client, op, prefixRange, textOf } from '../../../src/client/index.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import { findRecipes } from '../../../src/client/recipes/status/search.js';
import { inScene } from './recipe-scene.js';

/** The time map has a resolution of about a second. */
const about = (ms: number) => expect.toSatisfy((actual: number) => Math.abs(actual - ms) < 1_500);

async function putAll(client: Client, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 100)
    await client.kv
      .txn()
      .do(...keys.slice(at, at + 100).map((key) => op.put(key, '')))
      .commit();
}

it('reports the depth and the age of a queue, also of due jobs that no worker has seen', () =>
  inScene(async ({ client, session, sleep }) => {
    const queue = client.namespace('ä/').queue.open('q');
    expect(await queue.status()).toEqual({ ready: 0, delayed: 0, active: 0, dead: 0, idleWorkers: 0, ageMs: 0 });
    await sleep(3_000);
    await queue.enqueue('old');
    await sleep(10_000);
    await queue.enqueue('new');
    expect(await queue.status()).toMatchObject({ ready: 2, ageMs: about(10_000) });
    await (await queue.claim(session)).fail('no', { retry: false });
    await queue.claim(session);
    await queue.enqueue('later', { delayMs: 5_000 });
    expect(await queue.status()).toMatchObject({ ready: 0, delayed: 1, active: 1, dead: 1, ageMs: 0 });
    await sleep(12_000);
    expect((await queue.status()).ageMs).toEqual(about(7_000));
  }));

it('reports the lag of an outbox, and the message that blocks it', () =>
  inScene(async ({ client, session, sleep }) => {
    const outbox = client.outbox.open('o');
    await sleep(3_000);
    const late = await outbox.addOp('second');
    await outbox.add('first');
    await sleep(10_000);
    await client.kv.txn().do(late).commit();
    const stop = new AbortController();
    const check = async ({ id }: { id: string }): Promise<void> => {
      expect(await outbox.status()).toEqual({ messages: 2, lagMs: about(10_000), consumers: 1, oldest: id });
      stop.abort();
    };
    await outbox.consume(session, check, { signal: stop.signal });
    expect(await outbox.status()).toMatchObject({ messages: 1, consumers: 0 });
  }));

it('counts stuck sagas behind many finished ones, and those that the index lacks or has left', () =>
  inScene(async ({ client, session }) => {
    const saga = client.saga.define('b', [
      { name: 'a', run: () => {}, compensate: ({ abort }) => abort('no refund') },
      { name: 'b', run: ({ id, abort }) => id.endsWith('stuck') && abort('refused') },
    ]);
    const stop = new AbortController();
    const worker = saga.work(session, { signal: stop.signal });
    const ids = ['a-stuck', ...Array.from({ length: 100 }, (_, i) => `done${i}`), 'y-stuck', 'z-stuck'];
    for (const id of ids) await saga.start(id, null);
    await saga.wait('z-stuck');
    stop.abort();
    await worker;
    // As workers of an earlier release would leave the index.
    await client.kv.txn().do(op.delete('b/stuck/a-stuck'), op.put('b/stuck/done1', '')).commit();
    const records = client.saga.open('b');
    expect(await records.retry('y-stuck')).toBe(true);
    const summary = await records.summary();
    expect(summary).toMatchObject({ inProgress: 1, stuck: 2, finished: 100 });
    expect(summary.firstStuck.map(({ id }) => id).sort()).toEqual(['a-stuck', 'z-stuck']);
    await records.forget('z-stuck');
    expect((await client.kv.prefix('b/stuck/')).kvs.map(({ key }) => textOf(key))).toEqual(['b/stuck/done1']);
  }));

it('finds each kind of recipe among other keys, and names the folders that it skips', () =>
  inScene(async ({ client, cluster }) => {
    await putAll(
      client,
      Array.from({ length: 600 }, (_, i) => `app/bulk/${i >> 1}/${i & 1}`),
    );
    await putAll(client, ['app/course/progress/1', 'app/course/ready/now']);
    await client.kv.put(Buffer.from('app/\xff/progress/1', 'latin1'), '');
    await client.queue.open('app/bulk/99/jobs').enqueue(1);
    await client.ownership.group('app/cells').add(['c1']);
    await client.queue.open('app/cells/c1/jobs').enqueue(1, { delayMs: 1_000 });
    await client.outbox.open('app/évents').add(1);
    await client.saga.define('billing', [{ name: 'a', run: () => {} }]).start('s', null);
    const find = async (prefix: string) => {
      const reader = readerOf(cluster.connection('main'), {});
      const { recipes, skipped } = await findRecipes(reader, Buffer.from(prefix), [prefixRange(prefix)]);
      return [recipes.map(({ kind, name }) => `${kind} ${name}`), skipped.map((key) => textOf(key))];
    };
    expect(await find('')).toEqual([
      ['ownership app/cells', 'queue app/cells/c1/jobs', 'outbox app/évents', 'saga billing'],
      ['app/bulk/'],
    ]);
    expect(await find('app/bulk/')).toEqual([['queue app/bulk/99/jobs'], []]);
  }));

it('finds the recipes behind another recipe, or behind keys that look like one, each once', () =>
  inScene(async ({ client, cluster, session }) => {
    await client.lock.acquire('app/consumer', session);
    for (const name of ['app/jobs', 'app/jobs/urgent', 'web/work']) await client.queue.open(name).enqueue(1);
    await client.saga.define('billing', [{ name: 'a', run: () => {} }]).start('s', null);
    await putAll(client, ['web/waiting/rider-42', ...Array.from({ length: 300 }, (_, i) => `billing/stuck/${i}`)]);
    const reader = readerOf(cluster.connection('main'), {});
    const { recipes, skipped } = await findRecipes(reader, Buffer.of(), [prefixRange('')]);
    // A lock with this name has the keys of an empty outbox.
    expect([recipes.map(({ kind, name }) => `${kind} ${name}`), skipped]).toEqual([
      ['outbox app', 'queue app/jobs', 'queue app/jobs/urgent', 'saga billing', 'queue web/work'],
      [],
    ]);
  }));
