// Sends and timers that wait for the store, or for one of its partitions. That wait is no failure of their method.

import { describe, expect, it } from 'vitest';
import { PLACES_MAX } from '../../../src/client/recipes/service/worker/places.js';
import { Code, clientErrors } from '../../../src/errors.js';
import { intercept, otherTask } from '../../support/client-spies.js';
import { LOSABLE, placeInEu } from '../../support/harness/lost-region.js';
import { regionsTest, VIENNA } from '../../support/harness/regions-test.js';
import { cellKeys, cellOutsideLanesOf, cellsInLaneOf } from '../../support/service-keys.js';
import { inScene, type Scene } from './recipe-scene.js';
import { logOf, numbered, QUIET, startWorker, textsOf } from './service-log.js';

const STEPS = ['accepted', 'picked up', 'delivered'];

type Outage = (scene: Scene, ms: number) => Promise<void>;

const OUTAGES: Record<string, Outage> = {
  async 'a restart of the store'({ cluster, sleep }, ms) {
    cluster.crash('n1', false);
    await sleep(ms);
    await cluster.start('n1');
  },
  async 'a silent network'({ cluster, sleep }, ms) {
    cluster.network.stall('worker', 'n1', ms);
    await sleep(ms);
  },
};

describe.each(Object.entries(OUTAGES))('through %s', (_, outage) => {
  it.each([1_000, 7_000, 40_000])('of %i ms, sends keep their order and have no failed attempt', (ms) =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      for (const step of STEPS) await log.send('a').file(step);
      const ended = Promise.withResolvers<void>();
      let isBegun = false;
      const during = (): void => {
        if (!isBegun) ended.resolve(otherTask(() => outage(scene, ms)));
        isBegun = true;
      };
      const client = scene.cluster.client('worker');
      const failures: unknown[] = [];
      await using _worker = await logOf(client, during).serve({
        ...QUIET,
        session: () => client.lease.session(60),
        onCall: ({ error }) => error && failures.push(error),
      });
      await ended.promise;
      await scene.sleep(20_000);
      expect([await log.at('a').filed(), failures]).toEqual([STEPS, []]);
    }),
  );

  it('a backlog keeps its order, and the timers that were due run once', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const texts = numbered('', 400);
      await startWorker(scene, 'worker', { during: () => scene.sleep(5), ttlSeconds: 60 });
      await log.at('b').remind({ name: 'timer', ms: 2_000 });
      await log.at('b').forward({ to: 'a', texts });
      await scene.sleep(500);
      await outage(scene, 12_000);
      await scene.sleep(20_000);
      expect(await textsOf(log, ['a', 'b'])).toEqual([texts, ['timer']]);
    }));
});

const FAR = `${VIENNA}k`;

for (const method of ['readAndNote', 'deleteAndNote'] as const)
  regionsTest(
    `sends of ${method} to a lost partition delay only their cell, and keep their order`,
    LOSABLE,
    async (scene) => {
      const { world, network } = scene.cluster;
      const log = logOf(await placeInEu(scene));
      const others = [...cellsInLaneOf('a', 1), cellOutsideLanesOf('a')];
      const failures: unknown[] = [];
      const worker = await scene.wait(log.serve({ ...QUIET, onCall: ({ error }) => error && failures.push(error) }));
      await scene.wait(log.at('a').noted());
      scene.cutOff('eu');
      await world.advance(5_000);
      await scene.wait(log.send('a')[method]({ key: FAR, text: 'accepted' }));
      for (const step of STEPS.slice(1)) await scene.wait(log.send('a').note(step));
      const rounds = numbered('', 40);
      for (const name of rounds) {
        await scene.wait(Promise.all(others.map((cell) => log.at(cell).remind({ name, ms: 0 }, { timeoutMs: 500 }))));
        await world.advance(1_000);
      }
      expect(await scene.wait(textsOf(log, others))).toEqual([rounds, rounds]);
      expect(await scene.wait(log.at('a').noted())).toBe(0);
      network.healAll();
      await world.advance(30_000);
      expect([await scene.wait(log.at('a').texts()), failures]).toEqual([STEPS, []]);
      await scene.wait(worker.close());
    },
  );

for (const method of ['readAndNote', 'deleteAndNote'] as const)
  regionsTest(
    `more cells than places wait for a lost partition in ${method}, and the others go on`,
    LOSABLE,
    async (scene) => {
      const { world, network } = scene.cluster;
      const log = logOf(await placeInEu(scene));
      const worker = await scene.wait(log.serve(QUIET));
      await scene.wait(log.at('a').noted());
      scene.cutOff('eu');
      await world.advance(5_000);
      const cells = cellsInLaneOf('a', 2 * PLACES_MAX);
      await scene.wait(Promise.all(cells.map((cell) => log.send(cell)[method]({ key: FAR + cell, text: 'sent' }))));
      for (let i = 0; i < 20; i++) {
        await scene.wait(log.at('a').noted(undefined, { timeoutMs: 2_000 }));
        await world.advance(1_000);
      }
      network.healAll();
      await world.advance(30_000);
      expect(await scene.wait(textsOf(log, cells))).toEqual(cells.map(() => ['sent']));
      await scene.wait(worker.close());
    },
  );

regionsTest('a lane in a lost partition delays only its cells', LOSABLE, async (scene) => {
  const { world, network } = scene.cluster;
  const client = await placeInEu(scene);
  await scene.wait(client.placement.set(cellKeys('log', 'a').lane.prefix, { regions: ['eu'] }));
  const log = logOf(client);
  const near = cellOutsideLanesOf('a');
  const worker = await scene.wait(log.serve(QUIET));
  await scene.wait(log.at(near).noted());
  await scene.wait(log.at('a').remind({ name: 'timer', ms: 8_000 }));
  scene.cutOff('eu');
  await world.advance(5_000);
  const rounds = numbered('', 20);
  for (const name of rounds) {
    await scene.wait(log.at(near).remind({ name, ms: 0 }, { timeoutMs: 500 }));
    await world.advance(1_000);
  }
  expect(await scene.wait(log.at(near).texts())).toEqual(rounds);
  network.healAll();
  await world.advance(30_000);
  expect(await scene.wait(log.at('a').texts())).toEqual(['timer']);
  await scene.wait(worker.close());
});

it('reports a send that has taken effect without a response, although its cell is unloaded meanwhile', () =>
  inScene(async (scene) => {
    const client = scene.cluster.client('worker');
    let runs = 0;
    let isLost = false;
    intercept((_, send) => {
      if (runs === 0 || isLost) return send();
      isLost = true;
      void scene.sleep(1).then(send);
      return Promise.reject(clientErrors.requestAborted(Code.deadlineExceeded, 'no response', true));
    });
    const during = (): void => void runs++;
    const reported: string[] = [];
    await using _worker = await logOf(client, during).serve({
      ...QUIET,
      memoryBytes: 1,
      session: () => client.lease.session(60),
      onCall: ({ method }) => void reported.push(method),
    });
    const log = logOf(scene.client);
    await log.send('a').note('once');
    await scene.sleep(3_000);
    expect([await log.at('a').texts(), runs, reported]).toEqual([['once'], 1, ['note']]);
  }));
