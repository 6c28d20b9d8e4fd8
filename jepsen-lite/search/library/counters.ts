// Counters, sequences and rate limiters, each shared by the tasks of an application.

import assert from 'node:assert/strict';
import { Code, type RpcError } from '../../../src/client/index.js';
import type { Activity, Application } from './application.js';
import type { Scene } from './scene.js';
import { isConflict } from './transactions.js';

export function counter(scene: Scene): Activity {
  const { history } = scene;
  const acknowledged: string[] = [];
  const uncertain: number[] = [];
  const hadValue = (floor: number, holds: (value: number) => boolean): boolean =>
    history.everSince(floor, ['counter'], (revision) => holds(Number(history.at('counter', revision)?.value ?? 0)));
  const add = async (app: Application): Promise<void> => {
    const [delta, max, { floor }] = [scene.pick([-3, -1, 1, 3]), scene.pick([4, 1_000]), scene];
    const shared = app.shared('counter', (keys) => keys.counter.open('counter'));
    let isRefused = false;
    const allows = (error: RpcError): boolean => {
      isRefused = error.code === Code.outOfRange;
      return isRefused || isConflict(error);
    };
    const sum = await app.call(`add ${delta}`, (options) => shared.add(delta, { ...options, min: -max, max }), {
      allows,
    });
    assert(Math.abs(sum?.value ?? 0) <= max, 'a sum is out of bounds');
    if (sum !== undefined) acknowledged.push(`${delta} ${sum.value}`);
    else if (!isRefused) uncertain.push(delta);
    else
      scene.later(() =>
        assert(
          hadValue(floor, (value) => Math.abs(value + delta) > max),
          'a valid add was refused',
        ),
      );
    const read = scene.chance(0.3) && (await app.call('get counter', (options) => shared.get(options)));
    if (read)
      scene.later(() =>
        assert(
          hadValue(floor, (value) => value === read.value),
          'a counter is stale',
        ),
      );
  };
  const take = <T>(list: T[], item: T): boolean => list.includes(item) && list.splice(list.indexOf(item), 1).length > 0;
  scene.later(() => {
    let before = 0;
    for (const { value } of history.of('counter')) {
      const delta = Number(value) - before;
      assert(take(acknowledged, `${delta} ${value}`) || take(uncertain, delta), `no call added ${delta} to ${before}`);
      before += delta;
    }
    assert.deepEqual(acknowledged, [], 'acknowledged adds are lost');
  });
  return { steps: [(app) => scene.overlapping(4, () => add(app))] };
}

export function sequence(scene: Scene): Activity {
  const blockSize = scene.pick([1, 2, 7]);
  const issued = new Set<number>();
  const highest = new Map<string, number>();
  const next = async (app: Application): Promise<void> => {
    const shared = app.shared('sequence', (keys) => keys.counter.sequence('sequence', { blockSize }));
    const scope = blockSize === 1 ? 'all' : app.name;
    const floor = highest.get(scope) ?? 0;
    const number = (await app.call('next', () => shared.next(), { takes: 'nothing' }))?.value;
    if (number === undefined) return;
    assert(number > floor && !issued.has(number), `the number ${number} is a duplicate, or not above ${floor}`);
    issued.add(number);
    highest.set(scope, Math.max(number, highest.get(scope) ?? 0));
    scene.later(() => assert((number - 1) % blockSize === 0 || issued.has(number - 1), `${number - 1} was skipped`));
  };
  return { steps: [(app) => scene.overlapping(5, () => next(app))] };
}

export function mergeableCounter(scene: Scene): Activity {
  /** All additions of a seed have one sign, so the value lies between the flushed and the added amount. */
  const sign = scene.pick([1, -1]);
  const options = { syncMs: scene.pick([200, 1_000]), foldAfterMs: scene.pick([1, 600_000]), onError: () => {} };
  const total = { added: 0, flushed: 0 };
  const checkValue = (value: number, least: number): void =>
    assert(
      sign * value >= least && sign * value <= total.added,
      `${sign * value} is not in [${least}, ${total.added}]`,
    );
  const add = async (app: Application): Promise<void> => {
    const own = app.shared('tally', (keys) => ({
      counter: keys.counter.mergeable('tally', options),
      added: 0,
      flushed: 0,
    }));
    own.counter.add(sign);
    total.added++;
    const [added, least] = [++own.added, total.flushed];
    checkValue(own.counter.value, added);
    const method = scene.chance(0.1) ? 'close' : 'flush';
    if (method === 'close') app.forget('tally');
    await scene.overlapping(2, async () => {
      if ((await app.call<unknown>(`${method} tally`, () => own.counter[method](), { takes: 'nothing' })) === undefined)
        return;
      checkValue(own.counter.value, least);
      total.flushed += Math.max(0, added - own.flushed);
      own.flushed = Math.max(added, own.flushed);
    });
  };
  return {
    steps: [add],
    finish: async (keys) => checkValue(await keys.counter.mergeable('tally').flush(), total.flushed),
  };
}

export function rateLimiter(scene: Scene): Activity {
  const { history } = scene;
  const settings = { limit: scene.pick([3, 40]), windowSeconds: scene.pick([2, 2, 60]) };
  const startMs = scene.nowMs;
  let [granted, uncertain] = [0, 0];
  const acquire = async (app: Application): Promise<void> => {
    const limiter = app.shared('limiter', (keys) => keys.counter.rateLimiter('limiter', settings));
    const [permits, { floor }] = [1 + scene.random.below(3), scene];
    const result = await (scene.chance(0.9)
      ? app.call('try permits', (options) => limiter.tryAcquire(permits, options), { allows: isConflict })
      : app.call('wait for permits', (options) => limiter.acquire(permits, options), {
          waitMs: 300,
          allows: isConflict,
        }));
    const isFull = (revision: number): boolean =>
      Number(history.at('limiter', revision)?.value) + permits > settings.limit;
    if (result === undefined) uncertain += permits;
    else if (result.value !== false) granted += permits;
    else scene.later(() => assert(history.everSince(floor, ['limiter'], isFull), 'free permits were refused'));
    const windows = 1 + Math.floor((scene.nowMs - startMs) / (settings.windowSeconds * 1_000));
    assert(granted <= windows * settings.limit, `${granted} permits were granted in ${windows} windows`);
  };
  scene.later(() => {
    const counts = history.of('limiter').map(({ value }) => Number(value ?? 0));
    const used = counts.reduce((sum, count, i) => sum + Math.max(0, count - (counts[i - 1] ?? 0)), 0);
    assert(Math.max(...counts) <= settings.limit, 'a window exceeds its limit');
    assert(used >= granted && used <= granted + uncertain, `${granted} permits were granted, but ${used} were counted`);
  });
  return { steps: [(app) => scene.overlapping(3, () => acquire(app))] };
}
