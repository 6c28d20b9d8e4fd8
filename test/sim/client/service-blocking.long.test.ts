// A send or a timer that cannot commit must not block its cell.

import { expect, it } from 'vitest';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { type Client, Code, typed } from '../../../src/client/index.js';
import { stampOf } from '../../../src/client/recipes/service/stored/stamps.js';
import { FIVE, regionsTest } from '../../support/harness/regions-test.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';

const onError = (): void => {};
const KEYS = cellKeys('cells', 'a');
/** A placement rule for this prefix keeps the lane of `cell` apart from its group. */
const lanePrefixOf = (cell: string): string => cellKeys('cells', cell).lane.prefix;

const cellsOf = (client: Client) => {
  const cells = client.ownership.group('cells').service({
    state: { counts: typed<number>() },
    methods: {
      count({ counts }, id = 'all') {
        counts.put(id, (counts.get(id) ?? 0) + 1);
      },
      countAndCancel(context, id: string) {
        this.count(context, id);
        context.timers.cancel('missing');
      },
      cancel: ({ timers }) => timers.cancel('missing'),
      countLater({ timers }) {
        timers.set('t', 100, this.count, 'all');
      },
      deleteKey({ counts, tx }, key: string) {
        if (key === 'other/k') counts.put('all', 100);
        tx.delete(key);
      },
      deleteKeyLater({ timers }, key: string) {
        for (const name of ['t', 'u', 'v', 'w', 'x']) timers.set(name, 8_000, this.deleteKey, key);
      },
      readKey: async ({ tx }, key: string) => void (await tx.get(key)),
      readKeyLater({ timers }, key: string) {
        for (const name of ['t', 'u', 'v', 'w', 'x']) timers.set(name, 8_000, this.readKey, key);
      },
      forward({ send }, to: string) {
        send(to, this.count, 'all');
      },
      fail(_, _input: unknown) {
        throw new Error('failed');
      },
      ask: (): Promise<unknown> => cells.at('b').total(),
    },
    queries: { total: ({ counts }) => counts.get('all'), lazy: ({ counts }) => counts.values() },
  });
  return cells;
};

const timerOf = async (client: Client): Promise<unknown> =>
  JSON.parse((await client.kv.getText(`${KEYS.timers}t`)) ?? 'null');

regionsTest('a timer that a placement rule refuses has failed', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set('cells/', { regions: ['eu'] }));
  const cells = cellsOf(client);
  const worker = await scene.wait(cells.serve({ onError }));
  await scene.wait(cells.at('a').deleteKeyLater('other/k'));
  await scene.cluster.world.advance(10_000);
  await scene.wait(cells.at('a').count());
  expect(await scene.wait(timerOf(client))).toMatchObject({ error: expect.stringContaining('placement rule') });
  await scene.wait(worker.close());
});

regionsTest('a cell whose lane has a placement rule of its own takes sends and timers', FIVE, async (scene) => {
  const client = scene.client('eu');
  for (const cell of ['a', 'b', 'c']) await scene.wait(client.placement.set(lanePrefixOf(cell), { regions: ['eu'] }));
  const cells = cellsOf(client);
  const worker = await scene.wait(cells.serve({ onError }));
  await scene.wait(cells.at('a').countLater());
  await scene.wait(cells.send('b').count());
  await scene.wait(cells.at('a').forward('c'));
  await scene.cluster.world.advance(130_000);
  for (const cell of ['a', 'b', 'c']) expect(await scene.wait(cells.at(cell).total())).toBe(1);
  await scene.wait(cells.send('b').count());
  await scene.cluster.world.advance(2_000);
  expect(await scene.wait(cells.at('b').total())).toBe(2);
  await scene.wait(worker.close());
});

regionsTest('a placed cell takes a send from another service', FIVE, async (scene) => {
  const client = scene.client('eu');
  for (const prefix of [KEYS.lane.prefix, 'post/']) await scene.wait(client.placement.set(prefix, { regions: ['eu'] }));
  const cells = cellsOf(client);
  const post = client.ownership
    .group('post')
    .service({ methods: { forward: ({ tx }) => cells.sendIn(tx, 'a').count() } });
  const workers = await scene.wait(Promise.all([cells.serve({ onError }), post.serve({ onError })]));
  await scene.wait(post.at('a').forward());
  await scene.cluster.world.advance(5_000);
  expect(workers[0].owned).toEqual(['a']);
  expect(await scene.wait(cells.at('a').total())).toBe(1);
  for (const worker of workers) await scene.wait(worker.close());
});

regionsTest('a placed cell takes a send whose ID has failed before', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set(KEYS.lane.prefix, { regions: ['eu'] }));
  const cells = cellsOf(client);
  const worker = await scene.wait(cells.serve({ onError }));
  await expect(scene.wait(cells.at('a').fail(0, { id: 'x' }))).rejects.toThrow('failed');
  await scene.wait(cells.send('a').fail(0, { id: 'x' }));
  expect(await scene.wait(client.kv.getText(`${KEYS.ids}fail/x`))).toBeDefined();
  await scene.wait(worker.close());
});

regionsTest('a call that a placement rule refuses does not fail the others of its commit', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set('cells/', { regions: ['eu'] }));
  const cells = cellsOf(client);
  const worker = await scene.wait(cells.serve({ onError }));
  const cell = cells.at('a');
  await scene.wait(cell.count());
  const settled = await scene.wait(Promise.allSettled([cell.count(), cell.forward('b'), cell.deleteKey('other/k')]));
  expect(settled.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected']);
  await scene.cluster.world.advance(2_000);
  expect(await scene.wait(cells.at('b').total())).toBe(1);
  await scene.wait(worker.close());
});

for (const [verb, later, timeoutMs] of [
  ['write to', 'deleteKeyLater', 4_000],
  ['read', 'readKeyLater', 7_000],
] as const)
  regionsTest(
    `calls pass timers that ${verb} a lost partition`,
    ['eu', 'eu', 'eu', 'eu', 'us', 'us', 'us'],
    async (scene) => {
      const client = scene.client('eu');
      await scene.wait(client.placement.set('far/', { regions: ['us'] }));
      await scene.wait(client.placement.set('cells/', { regions: ['eu'] }));
      await scene.wait(client.placement.pinSequencer('eu'));
      await scene.cluster.world.advance(5_000);
      const cells = cellsOf(client);
      const worker = await scene.wait(cells.serve({ onError }));
      await scene.wait(cells.at('a')[later]('far/k'));
      scene.cutOff('us');
      // The first commit takes the whole timeout of a request.
      await scene.cluster.world.advance(18_000);
      for (let i = 0; i < 20; i++) {
        await scene.wait(cells.at('a').count('all', { timeoutMs }));
        await scene.cluster.world.advance(1_000);
      }
      // Waiting for the store is no failed attempt.
      expect(await scene.wait(timerOf(client))).toMatchObject({ input: 'far/k' });
      expect(await scene.wait(timerOf(client))).not.toHaveProperty('failures');
      await scene.wait(worker.close());
    },
  );

it('calls pass a send whose failure cannot be stored, and the send stays', () =>
  inScene(async ({ client, sleep }) => {
    const cells = cellsOf(client);
    await using _worker = await cells.serve({ onError });
    await expect(cells.send('a').fail('y'.repeat(2 ** 20))).rejects.toThrow('at most 1 MiB');
    const keyOf = (sequence: number): string => `${KEYS.sends}${stampOf(1, sequence, 'test')}/fail`;
    await client.kv.put(keyOf(0), '{"input":1e999}');
    await client.kv.put(keyOf(1), JSON.stringify({ input: 'y'.repeat(1.5 * 2 ** 20 - 130) }));
    for (let i = 0; i < 3; i++) {
      await cells.at('a').count();
      await sleep(6_000);
    }
    expect(await Array.fromAsync(cells.sends('a'))).toHaveLength(2);
  }));

it('the cancellation of a missing timer delays no call', () =>
  inScene(async ({ client, sleep }) => {
    await using worker = await cellsOf(client).serve();
    await sleep(5_000);
    for (const id of ['1', '2']) await worker.handle('a', 'cancel', undefined, { id, timeoutMs: 100 });
    expect(await cellsOf(client).at('a').total()).toBeUndefined();
  }));

it('the cancellation of a missing timer frees nothing at a full quota', () =>
  inScene(async ({ client, sleep }) => {
    const cell = cellsOf(client).at('a');
    await using _worker = await cellsOf(client).serve({ onError });
    await cell.count('0');
    await client.call(LimitsService.set, { limit: { name: 'cells', prefix: Buffer.from('cells/'), keys: 3 } }, 'write');
    await sleep(3_000);
    await expect(cell.countAndCancel('1')).rejects.toMatchObject({ code: Code.resourceExhausted });
    await cell.cancel();
  }));

it('refuses a query in a method, and a result that would go on reading', () =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    await using _worker = await cells.serve({ onError });
    await expect(cells.at('a').ask()).rejects.toThrow('a method must not call a service');
    await expect(cells.at('a').lazy()).rejects.toThrow(TypeError);
  }));
