// No compensation overtakes a call of its step that is still running.

import { expect, it } from 'vitest';
import { type Keys, type SagaStep, textOf } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';

const quiet = { onError: () => {} };
const hang = (): Promise<never> => new Promise(() => {});

/** A charge that takes as long as `working`, and then a step that aborts. */
function billing(keys: Keys, log: string[], working: SagaStep['run'], attemptsMax = 1) {
  const charge: SagaStep = {
    name: 'charge',
    compensateOnFailure: true,
    run: async (step) => {
      await working(step);
      log.push(`charge ${step.id}`);
    },
    compensate: ({ id, attempt }) => void log.push(`refund ${id} ${attempt}`),
  };
  return keys.saga.define('b', [charge, { name: 'book', run: ({ abort }) => abort('sold out') }], { attemptsMax });
}

const keysOf = async (keys: Keys): Promise<string[]> =>
  (await keys.kv.prefix('b/')).kvs.map(({ key }) => textOf(key)).filter((key) => !key.startsWith('b/waiting/'));

it.each([
  [1, ['charge s', 'refund s 1']],
  [2, ['charge s', 'charge s', 'refund s 1']],
])('waits for a call that has timed out, with %i attempts, and leaves no key', (attemptsMax, calls) =>
  inScene(async ({ client, sleep }) => {
    const [log, keys]: [string[], Keys] = [[], client.namespace('app/')];
    const saga = billing(keys, log, ({ attempt }) => attempt === 1 && sleep(8_000), attemptsMax);
    await using _worker = saga.worker({ ...quiet, timeoutMs: 200 });
    await saga.start('s', null);
    expect([(await saga.wait('s')).state, log, await keysOf(keys)]).toEqual(['compensated', calls, ['b/progress/s']]);
  }),
);

it('waits for a call that has timed out in another process, whose worker has closed', () =>
  inScene(async ({ client, process, sleep }) => {
    const [log, other]: [string[], Awaited<ReturnType<typeof process>>] = [[], await process('other')];
    const saga = billing(client, log, () => {});
    await saga.start('s', null);
    const first = billing(other.client, log, () => sleep(8_000)).worker({ ...quiet, timeoutMs: 200 });
    await sleep(1_000);
    await first.close();
    await using _second = saga.worker(quiet);
    expect([(await saga.wait('s')).state, log]).toEqual(['compensated', ['charge s', 'refund s 1']]);
  }));

it('waits for a call of a worker that the same process has closed', () =>
  inScene(async ({ client, sleep }) => {
    const log: string[] = [];
    const saga = billing(client, log, () => sleep(8_000));
    await saga.start('s', null);
    const first = saga.worker(quiet);
    await sleep(500);
    await first.close({ timeoutMs: 500 });
    await using _second = saga.worker(quiet);
    expect([(await saga.wait('s')).state, log]).toEqual(['compensated', ['charge s', 'refund s 1']]);
  }));

it('keeps a step in doubt through any number of deploys, which do not use up its attempts', () =>
  inScene(async ({ client, process, sleep }) => {
    const attempts: number[] = [];
    const run: SagaStep['run'] = ({ attempt, abort }) => (attempts.push(attempt) < 5 ? hang() : abort('declined'));
    const define = (keys: Keys) => keys.saga.define('b', [{ name: 'a', run }], { attemptsMax: 2 });
    await define(client).start('s', null);
    for (let i = 0; i < 5; i++) {
      const worker = define((await process(`release${i}`)).client).worker(quiet);
      await sleep(500);
      await worker.close({ timeoutMs: 500 });
    }
    expect([(await define(client).wait('s')).state, attempts]).toEqual(['stuck', [1, 2, 2, 2, 2]]);
  }));

it('is stuck behind a call that never ends, which holds up neither other sagas nor close', () =>
  inScene(async ({ client, cluster, process, sleep }) => {
    const log: string[] = [];
    const saga = billing(client, log, ({ id }) => id === 'hung' && hang());
    const worker = saga.worker({ ...quiet, timeoutMs: 200 });
    await saga.start('hung', null);
    await sleep(1_000);
    await saga.start('next', null);
    expect((await saga.wait('next', { timeoutMs: 1_000 })).state).toBe('compensated');
    const stuck = {
      state: 'stuck',
      compensationError: expect.stringContaining('"charge" was given up but has not ended'),
    };
    expect(await saga.wait('hung')).toMatchObject(stuck);
    expect(await keysOf(client)).toEqual(['b/progress/hung', 'b/progress/next', 'b/stuck/hung']);

    await saga.retry('hung');
    expect(await saga.wait('hung')).toMatchObject(stuck);
    const closingAtMs = cluster.world.nowMs;
    await worker.close();
    expect(cluster.world.nowMs - closingAtMs).toBeLessThan(100);

    await using _restarted = billing((await process('restarted')).client, log, hang).worker(quiet);
    await saga.retry('hung');
    expect((await saga.wait('hung')).state).toBe('compensated');
    expect(log).toEqual(['charge next', 'refund next 1', 'refund hung 1']);
  }));

it('compensates no earlier step while a call runs, if the stuck saga is retried too soon', () =>
  inScene(async ({ client, sleep }) => {
    const log: string[] = [];
    const reserve = {
      name: 'reserve',
      compensateOnFailure: false,
      run: () => {},
      compensate: () => log.push('release'),
    };
    const charge = { name: 'charge', run: () => sleep(8_000).then(() => log.push('charge')), compensate: () => {} };
    const saga = client.saga.define('b', [reserve, charge], { attemptsMax: 1 });
    await using _worker = saga.worker({ ...quiet, timeoutMs: 200 });
    await saga.start('s', null);
    expect((await saga.wait('s')).state).toBe('stuck');
    await saga.retry('s');
    expect([(await saga.wait('s')).state, log]).toEqual(['compensated', ['charge', 'release']]);
  }));
