// What sends, timers, jobs and sagas have in common when they fail: the policy, PermanentError, the stored error and suspects.

import { describe, expect, it } from 'vitest';
import {
  type Client,
  type FailedCall,
  MethodError,
  PermanentError,
  type RetryOptions,
} from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene, type Scene } from './recipe-scene.js';
import { finish, logged } from './saga-steps.js';

const quietly = { onError: (): void => {} };
const cause = Object.assign(new Error('no such card'), { code: 'E_CARD' });
const STORED = 'declined; caused by: no such card [E_CARD]';
const declines = (): never => {
  throw new Error('declined', { cause });
};
const declinesForGood = (): never => {
  throw new PermanentError('declined', { cause });
};

const shopOf = (client: Client, during: () => unknown, options: RetryOptions = {}) =>
  client.ownership.group('shop').service({
    ...options,
    methods: {
      async pay(): Promise<void> {
        await during();
      },
      payLater({ timers }): void {
        timers.set('due', 100, this.pay);
      },
    },
  });

describe('the options of retries', () => {
  const DELAYS = { retryDelayMs: 1_000, retryDelayMsMax: 2_000 };
  const POLICY = { ...DELAYS, attemptsMax: 6 };
  const starts: Record<string, (client: Client, attempt: () => void) => Promise<AsyncDisposable>> = {
    async send(client, attempt) {
      const shop = shopOf(client, attempt, POLICY);
      await shop.send('a').pay();
      return shop.serve(quietly);
    },
    async timer(client, attempt) {
      const shop = shopOf(client, attempt, POLICY);
      await shop.send('a').payLater();
      return shop.serve(quietly);
    },
    async job(client, attempt) {
      const queue = client.queue.open('q');
      await queue.enqueue(1, { attemptsMax: POLICY.attemptsMax });
      return queue.worker(attempt, { ...DELAYS, ...quietly });
    },
    async step(client, attempt) {
      const saga = client.saga.define('b', [{ name: 'a', run: attempt }], POLICY);
      await saga.start('s', null);
      return saga.worker(quietly);
    },
    async message(client, attempt) {
      const outbox = client.outbox.open('o');
      await outbox.add(1);
      let attempts = 0;
      return outbox.worker(() => ++attempts > POLICY.attemptsMax || attempt(), { ...DELAYS, ...quietly });
    },
  };

  it.each(Object.entries(starts))('set the attempts and the pauses of a %s', (_, start) =>
    inScene(async ({ client, cluster, sleep }) => {
      const timesMs: number[] = [];
      await using _worker = await start(client, () => timesMs.push(cluster.world.nowMs) && declines());
      await sleep(20_000);
      const pausesMs = timesMs.slice(1).map((ms, i) => ms - (timesMs[i] as number));
      expect(pausesMs).toHaveLength(5);
      for (const [i, ms] of pausesMs.entries()) {
        const limitMs = i === 0 ? 1_000 : 2_000;
        expect(ms).toBeGreaterThanOrEqual(limitMs / 2);
        expect(ms).toBeLessThan(limitMs + 200);
      }
    }),
  );

  it.each([{ attemptsMax: 0 }, { retryDelayMs: -1 }, { retryDelayMsMax: Number.NaN }])('are refused as %o', (options) =>
    inScene(async ({ client }) => {
      const name = Object.keys(options)[0] as string;
      expect(() => shopOf(client, declines, options)).toThrow(`definition.${name}`);
      expect(() => client.saga.define('b', [logged([], 'a')], options)).toThrow(`options.${name}`);
    }),
  );
});

describe('a PermanentError', () => {
  it('makes a send and a timer dead letters at once, and onError names them', () =>
    inScene(async ({ client, sleep }) => {
      const shop = shopOf(client, declinesForGood);
      const failed: (FailedCall | undefined)[] = [];
      await using _worker = await shop.serve({ onError: (_, call) => failed.push(call) });
      await shop.send('a').pay(undefined, { id: 'order-1' });
      await shop.at('a').payLater();
      await sleep(5_000);
      const dead = { failures: 1, error: STORED };
      expect(await collect(shop.deadLetters('a'))).toMatchObject([dead, dead]);
      expect(failed).toEqual([
        { kind: 'send', cell: 'a', method: 'pay', id: 'order-1' },
        { kind: 'timer', cell: 'a', method: 'pay', id: 'due' },
      ]);
    }));

  it('makes a job a dead letter at once, whether it is thrown or passed to fail', () =>
    inScene(async ({ client, sleep }) => {
      const queue = client.queue.open<string>('q');
      for (const value of ['throws', 'fails']) await queue.enqueue(value);
      const errors: unknown[] = [];
      await using _worker = queue.worker(
        (job) => (job.value === 'throws' ? declinesForGood() : job.fail(new PermanentError('declined', { cause }))),
        { onError: (error) => errors.push(error) },
      );
      await sleep(5_000);
      const dead = { attempts: 1, error: STORED };
      expect([await collect(queue.deadLetters()), errors]).toMatchObject([[dead, dead], [{ message: 'declined' }]]);
    }));

  it.each([
    [undefined, 'stuck', []],
    [false, 'compensated', ['undo a 1']],
    [true, 'compensated', ['undo b 1', 'undo a 1']],
  ])('ends a step in doubt, with compensateOnFailure %s', (compensateOnFailure, state, undone) =>
    inScene(async ({ client, session }) => {
      const log: string[] = [];
      const declared = compensateOnFailure === undefined ? {} : { compensateOnFailure };
      const saga = client.saga.define('b', [logged(log, 'a'), logged(log, 'b', { ...declared, run: declinesForGood })]);
      await saga.start('s', null);
      expect([await finish(saga, session), log]).toMatchObject([{ state, error: STORED }, ['a 1', 'b 1', ...undone]]);
    }),
  );

  it('leaves a saga stuck after one attempt of a compensation, and reaches onError', () =>
    inScene(async ({ client }) => {
      const log: string[] = [];
      const saga = client.saga.define('b', [
        logged(log, 'a', { compensate: declinesForGood }),
        logged(log, 'b', { run: ({ abort }) => abort('sold out') }),
      ]);
      await saga.start('s', null);
      const ids: unknown[] = [];
      const worker = saga.worker({ onError: (_, id) => ids.push(id) });
      expect(await saga.wait('s')).toMatchObject({ state: 'stuck', error: 'sold out', compensationError: STORED });
      await worker.close();
      expect([log, ids]).toEqual([['a 1', 'b 1', 'undo a 1'], ['s']]);
    }));
});

describe('the error of a method', () => {
  it('reaches its caller with its code, its causes and its errors', () =>
    inScene(async ({ client }) => {
      const shop = shopOf(client, () => {
        throw Object.assign(new TypeError('outer', { cause: new AggregateError([cause]) }), { code: 7 });
      });
      const failed: unknown[] = [];
      await using _worker = await shop.serve({ onError: (_, call) => failed.push(call) });
      const call = shop.at('a').pay(undefined, { id: 'x' });
      const error = (await call.catch((thrown: unknown) => thrown)) as MethodError;
      const errors = [{ message: 'no such card', code: 'E_CARD' }];
      expect(error).toMatchObject({ name: 'TypeError', code: 7, cause: { name: 'AggregateError', errors } });
      expect(error.cause).toBeInstanceOf(MethodError);
      expect(failed).toEqual([{ kind: 'call', cell: 'a', method: 'pay', id: 'x' }]);
    }));

  it('is stored although none of its properties can be read', () =>
    inScene(async ({ client, sleep }) => {
      const unreadable = new Error();
      for (const name of ['stack', 'name', 'message', 'code', 'cause', 'errors'])
        Object.defineProperty(unreadable, name, { get: declines });
      const shop = shopOf(client, () => Promise.reject(unreadable), { attemptsMax: 1 });
      await using _worker = await shop.serve(quietly);
      await expect(shop.at('a').pay()).rejects.toThrow('cannot be read');
      await shop.send('a').pay();
      await sleep(1_000);
      expect(await collect(shop.deadLetters('a'))).toMatchObject([{ error: 'a value that cannot be read was thrown' }]);
    }));
});

describe('a suspect job and a suspect call in one process', () => {
  /** Makes suspects of the only job of the queue `q`, and of the call `pay/x` of the cell `a`. */
  async function storeSuspects({ client, process }: Scene): Promise<void> {
    const victim = await process('victim');
    await client.queue.open('q').enqueue(1, { attemptsMax: 2 });
    await victim.client.queue.open('q').claim(victim.session);
    await victim.session.close();
    await client.kv.put(cellKeys('shop', 'a').attempts, '{"pay/x":1}');
  }

  it.each(['job', 'call'])('run one after the other if the %s begins', (first) =>
    inScene(async (scene) => {
      const { client, sleep } = scene;
      await storeSuspects(scene);
      const log: string[] = [];
      const work = (name: string) => async (): Promise<void> => {
        log.push(name);
        await sleep(1_000);
        log.push(`end of ${name}`);
      };
      const shop = shopOf(client, work('call'));
      await using _service = await shop.serve();
      await shop.at('b').pay();
      log.length = 0;
      const call = sleep(first === 'call' ? 0 : 300).then(() => shop.at('a').pay(undefined, { id: 'x' }));
      await sleep(first === 'job' ? 0 : 300);
      await using _worker = client.queue.open('q').worker(work('job'));
      await Promise.all([call, sleep(6_000)]);
      const second = first === 'job' ? 'call' : 'job';
      expect(log).toEqual([first, `end of ${first}`, second, `end of ${second}`]);
    }),
  );

  it('both succeed if the job makes the call', () =>
    inScene(async (scene) => {
      const { client, sleep } = scene;
      await storeSuspects(scene);
      const shop = shopOf(client, () => {});
      await using _service = await shop.serve();
      await using _worker = client.queue.open('q').worker(() => shop.at('a').pay(undefined, { id: 'x' }));
      await sleep(5_000);
      expect((await client.kv.prefix('q/data/')).count).toBe(0);
    }));
});
