// Sagas: each transactional effect of a step or a compensation happens once, in order.

import assert from 'node:assert/strict';
import type { Keys, SagaContext } from '../../../src/client/index.js';
import type { Activity, Application } from './application.js';
import { checkSagaEffects } from './saga-effects.js';
import type { Scene } from './scene.js';
import { type Worker, workBriefly, workUntil } from './session-workers.js';
import { Workers } from './workers.js';

/** The input of a saga is the index of the step that aborts it, if it has such a step. */
export function sagas(scene: Scene): Activity {
  const names = ['a', 'b', 'c'];
  const effect = async ({ tx, id }: SagaContext<number>, text: string): Promise<string> => {
    tx.put(`effects/${id}`, text);
    scene.operations++;
    await scene.delay();
    if (scene.chance(0.1)) throw new Error('the step fails');
    return text;
  };
  const define = (keys: Keys, working?: () => Promise<void>) => {
    const steps = names.map((name, i) => ({
      name,
      run: async (step: SagaContext<number>) => {
        await working?.();
        return step.input === i ? step.abort('refused') : effect(step, name);
      },
      compensate: (step: SagaContext<number>) => effect(step, `undo ${step.results[name]}`),
      compensateOnFailure: false,
    }));
    return keys.saga.define('saga', steps, { attemptsMax: 1_000, retryDelayMs: 5 });
  };
  const workers = new Workers(scene, ({ keys }, options, working) =>
    define(keys, working).worker({ ...options, concurrency: scene.pick([1, 4]) }),
  );
  const started = new Map<string, number>();
  const start = async (app: Application): Promise<void> => {
    const [id, saga] = [String(scene.nextId()), app.shared('saga', define)];
    const results = await scene.overlapping(2, async () => {
      const input = scene.random.below(5);
      const traits = { takes: 'signal', hasChosenId: true } as const;
      const result = await app.call(`start ${id}`, (options) => saga.start(id, input, options), traits);
      if (result?.value !== true) return result;
      assert(!started.has(id), `saga ${id} was started twice`);
      return started.set(id, input);
    });
    assert(started.has(id) || results.includes(undefined), `saga ${id} was not started`);
  };
  const worker =
    (saga: ReturnType<typeof define>): Worker =>
    (session, signal) =>
      scene.overlapping(2, () => saga.work(session, { signal, onError: () => {} }));
  scene.later(() => {
    for (const [id, input] of started) {
      const ran = names.slice(0, input);
      const undone = input < names.length ? ran.map((name) => `undo ${name}`).reverse() : [];
      assert.deepEqual(
        scene.history.of(`effects/${id}`).map(({ value }) => value),
        [...ran, ...undone],
      );
    }
  });
  const external = checkSagaEffects(scene).catch(scene.report);
  return {
    steps: [start, workers.step, (app) => workBriefly(scene, app, 'run sagas', worker(app.shared('saga', define)))],
    finish: async (keys, session) => {
      await external;
      const saga = define(keys);
      await workers.finish(async () => (await saga.summary()).inProgress === 0, start);
      return workUntil(scene, session, worker(saga), async () => {
        for (const [id, input] of started)
          assert.equal((await saga.wait(id)).state, input < names.length ? 'compensated' : 'completed');
        return true;
      });
    },
  };
}
