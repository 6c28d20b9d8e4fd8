// The client's sagas on a simulated cluster.

import { expect, it } from 'vitest';
import { Code, RpcError, type SagaStep, textOf } from '../../../src/client/index.js';
import { readRun, tombstoneOp } from '../../../src/client/recipes/saga/runs.js';
import { Space } from '../../../src/client/recipes/shared/space.js';
import { intercept } from '../../support/client-spies.js';
import { collect, inScene } from './recipe-scene.js';
import { finish, logged, throws } from './saga-steps.js';

it('runs the steps once, passes results on, and keeps only the record', () =>
  inScene(async ({ client, session }) => {
    const saga = client.saga.define('b', [
      { name: 'price', run: ({ input }) => Number(input) * 2 },
      { name: 'bill', run: ({ tx, results }) => tx.put('bill', String(results['price'])) },
    ]);
    await client.atomically((tx) => saga.startIn(tx, 's', 21));
    expect([await saga.start('s', 1), await saga.forget('s'), await saga.retry('s')]).toEqual([false, false, false]);
    expect(await finish(saga, session)).toMatchObject({ state: 'completed', input: 21, results: { price: 42 } });
    expect([await client.kv.getText('bill'), (await client.kv.prefix('b/')).count]).toEqual(['42', 1]);
    expect((await collect(saga.list())).map(({ id }) => id)).toEqual(['s']);
    expect([await saga.forget('s'), await saga.status('s')]).toEqual([true, undefined]);
    await expect(saga.wait('s')).rejects.toMatchObject({ code: Code.notFound });
  }));

it('does not forget a rerun that has ended in another state than the listed one', () =>
  inScene(async ({ client, session }) => {
    const saga = client.saga.define(
      'b',
      [{ name: 'a', run: ({ input }) => input === 'fails' && throws(), compensateOnFailure: false }],
      {
        attemptsMax: 1,
      },
    );
    await saga.start('s', 'succeeds');
    const { state } = await finish(saga, session);
    expect(await saga.forget('s', { state })).toBe(true);
    await saga.start('s', 'fails');
    await finish(saga, session);
    expect([state, await saga.forget('s', { state })]).toEqual(['completed', false]);
    expect(await saga.status('s')).toMatchObject({ state: 'compensated' });
    await expect(saga.forget('s', { state: 'running' })).rejects.toThrow('completed, compensated or stuck');
  }));

it('gives each step its own attempts, and then compensates in reverse order', () =>
  inScene(async ({ client, session }) => {
    const log: string[] = [];
    const flaky = logged(log, 'b', { run: ({ attempt }) => attempt === 1 && throws() });
    const saga = client.saga.define(
      'b',
      [logged(log, 'a'), flaky, logged(log, 'c', { run: throws, compensateOnFailure: false })],
      {
        attemptsMax: 2,
      },
    );
    await saga.start('s', null);
    expect(await finish(saga, session)).toMatchObject({ state: 'compensated', error: 'declined' });
    expect(log).toEqual(['a 1', 'b 1', 'b 2', 'c 1', 'c 2', 'undo b 1', 'undo a 1']);
  }));

it('drops the writes of an aborted step, and compensates that step on request', () =>
  inScene(async ({ client, session }) => {
    const log: string[] = [];
    const run: SagaStep['run'] = ({ tx, abort }) => {
      tx.put('effect', '');
      abort('no funds');
    };
    const saga = client.saga.define('b', [logged(log, 'a', { run, compensateOnFailure: true })]);
    await saga.start('s', null);
    expect(await finish(saga, session)).toMatchObject({ state: 'compensated', error: 'no funds' });
    expect([log, await client.kv.get('effect')]).toEqual([['a 1', 'undo a 1'], undefined]);
  }));

it('is stuck after a failed compensation, until it is retried', () =>
  inScene(async ({ client, session }) => {
    let isDown = true;
    const steps = [
      logged([], 'a', { compensate: () => isDown && throws() }),
      logged([], 'b', { run: throws, compensateOnFailure: false }),
    ];
    const saga = client.saga.define('b', steps, { attemptsMax: 1 });
    await saga.start('s', null);
    expect(await finish(saga, session)).toMatchObject({ state: 'stuck', step: 'a', compensationError: 'declined' });
    isDown = false;
    expect(await saga.retry('s')).toBe(true);
    expect(await finish(saga, session)).toMatchObject({ state: 'compensated', compensationError: undefined });
  }));

it('continues at the step of a crashed worker, with the same idempotency key', () =>
  inScene(async ({ client, session, process }) => {
    const [log, keys]: [string[], string[]] = [[], []];
    const first = await process('first');
    const run: SagaStep['run'] = ({ attempt, idempotencyKey, tx }) => {
      keys.push(idempotencyKey);
      tx.put(`effect/${attempt}`, '');
      if (attempt === 1) first.client.close();
    };
    const steps = [logged(log, 'a'), logged(log, 'b', { run })];
    const saga = client.saga.define('b', steps);
    await saga.start('s', null);
    await expect(first.client.saga.define('b', steps).work(first.session)).rejects.toThrow('abandoned');
    expect((await finish(saga, session)).state).toBe('completed');
    expect([log, keys]).toEqual([
      ['a 1', 'b 1', 'b 2'],
      ['b/s/b/run', 'b/s/b/run'],
    ]);
    expect((await client.kv.prefix('effect/')).count).toBe(1);
  }));

it('stops between steps, without using an attempt', () =>
  inScene(async ({ client, session }) => {
    const log: string[] = [];
    const stop = new AbortController();
    const saga = client.saga.define('b', [logged(log, 'a', { run: () => stop.abort() }), logged(log, 'b')]);
    await saga.start('s', null);
    await saga.work(session, { signal: stop.signal });
    expect(await saga.status('s')).toMatchObject({ state: 'running', step: 'b' });
    await finish(saga, session);
    expect(log).toEqual(['a 1', 'b 1']);
  }));

it('is stuck rather than skip a step that is no longer defined', () =>
  inScene(async ({ client, session }) => {
    await client.saga.define('b', [logged([], 'old')]).start('s', null);
    const status = await finish(client.saga.define('b', [logged([], 'new')], { attemptsMax: 1 }), session);
    expect(status).toMatchObject({
      state: 'stuck',
      error:
        'this process has no definition of the step "old": define the saga with the same steps in every process [FailedPrecondition]',
    });
  }));

it('gives the sagas of different namespaces different idempotency keys, and needs no input', () =>
  inScene(async ({ client, session }) => {
    const keys: string[] = [];
    for (const [space, name] of [
      [client.namespace('ä/'), 'b'],
      [client.namespace('z/'), 'b'],
      [client, 'ä/b'],
    ] as const) {
      const saga = space.saga.define(name, [{ name: 'a', run: (step) => keys.push(step.idempotencyKey) }]);
      await saga.start('s', undefined);
      await finish(saga, session);
      await saga.forget('s');
    }
    expect(keys).toEqual([
      '%C3%A4%2Fb/s/a/run',
      'z%2Fb/s/a/run',
      expect.stringMatching(/^%C3%A4%2Fb\/s\/a\/run\/\d+$/),
    ]);
  }));

it('commits a step once if its saga is deleted and started again meanwhile', () =>
  inScene(async ({ client, session, sleep }) => {
    const run: SagaStep['run'] = async ({ input, tx }) => {
      await sleep(input === 'old' ? 500 : 5_000);
      tx.put(`effect/${input}`, '');
    };
    const [saga, stop] = [client.saga.define('b', [{ name: 'a', run }]), new AbortController()];
    const other = saga.work(session, { signal: stop.signal, onError: () => {} });
    await saga.start('s', 'old');
    await sleep(200);
    await client.kv.deletePrefix('b/progress/');
    await saga.start('s', 'new');
    expect(await finish(saga, session)).toMatchObject({ state: 'completed', input: 'new' });
    await sleep(10_000);
    stop.abort();
    await other;
    expect((await client.kv.prefix('effect/')).kvs.map(({ key, version }) => `${textOf(key)} ${version}`)).toEqual([
      'effect/new 1',
    ]);
  }));

it('keeps its job if the server refuses to schedule the next attempt', () =>
  inScene(async ({ client, session }) => {
    const saga = client.saga.define('b', [{ name: 'a', run: throws }]);
    await saga.start('s', null);
    intercept(async ({ success = [] }, send) => {
      const schedules = success.some(({ requestPut: put }) => put?.key && textOf(put.key).includes('/scheduled/'));
      if (schedules) throw new RpcError(Code.failedPrecondition, 'refused');
      return send();
    });
    await expect(saga.work(session, { onError: () => {} })).rejects.toThrow('refused');
    expect((await client.queue.open('b').counts()).active).toBe(1);
  }));

it('refuses invalid definitions, and ends a wait when the client closes', () =>
  inScene(async ({ client, sleep }) => {
    const step = logged([], 'a');
    expect(() => client.saga.define('b', [])).toThrow('steps is');
    expect(() => client.saga.define('b', [step, step])).toThrow('steps[1].name is');
    expect(() => client.saga.define('b', [{ name: 'a' } as never])).toThrow('steps[0].run is');
    const saga = client.saga.define('b', [step]);
    await saga.start('s', null);
    void sleep(100).then(() => client.close());
    await expect(saga.wait('s')).rejects.toMatchObject({ code: Code.canceled });
  }));

it('gives each run of an ID its own idempotency keys, and keeps them when the run is retried', () =>
  inScene(async ({ client, session }) => {
    const keys: string[] = [];
    const charge: SagaStep = {
      name: 'a',
      run: ({ idempotencyKey }) => keys.push(idempotencyKey),
      compensate: ({ idempotencyKey, input }) => keys.push(idempotencyKey) === input && throws(),
    };
    const saga = client.saga.define('b', [charge, { name: 'b', run: throws, compensateOnFailure: false }], {
      attemptsMax: 1,
    });
    for (const failsAtCall of [0, 4, 0]) {
      await saga.start('s', failsAtCall);
      await finish(saga, session);
      if (await saga.retry('s')) await finish(saga, session);
      await saga.forget('s');
    }
    // Workers of earlier releases derive the same keys for the first run.
    expect(keys.slice(0, 2)).toEqual(['b/s/a/run', 'b/s/a/compensate']);
    expect([keys.length, new Set(keys).size, keys[3]]).toEqual([7, 6, keys[4]]);
  }));

it('keeps a bounded number of tombstones, without changing the keys of a saga in flight', () =>
  inScene(async ({ client, cluster }) => {
    const space = new Space(cluster.connection('main'), client.watch, 'b');
    const saga = client.saga.define('b', [logged([], 'a')]);
    const suffixOf = async (id: string) => (await readRun(space, id, {}, { tombstonesMax: 2 }))?.suffix;
    await saga.start('early', null);
    for (const id of ['x', 'y', 'z'])
      await client.kv
        .txn()
        .do(tombstoneOp(space, id, 2))
        .commit();
    await saga.start('z', null);
    expect([await suffixOf('early'), await suffixOf('z')]).toEqual(['', expect.stringMatching(/^\/\d+$/)]);
    const { kvs } = await client.kv.prefix('b/forgotten/');
    expect(kvs.map(({ key }) => textOf(key))).toEqual(['b/forgotten/', 'b/forgotten/x', 'b/forgotten/y']);
  }));
