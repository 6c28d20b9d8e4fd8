import type { Client, KeyValue, SagaContext, SagaStep, Session } from '../../src/client/index.js';
import { checkSaga, STEPS } from '../checkers/saga.js';
import { beforeWrite, Consumer, delayOf, ignoreFailure, valuesOf } from './consumers.js';
import { lastWorker, observed, operate, textOf } from './operate.js';
import type { Worker, Workload } from './types.js';

const NAME = 'saga';
const RECORDS = `${NAME}/progress/`;
const EFFECTS = 'saga-effects/';
const CONSUMERS = 3;

/** The step that aborts the saga, if any. */
type Input = string | null;

const idOf = ({ key }: KeyValue): string => textOf(key).slice(RECORDS.length);
const stateOf = ({ value }: KeyValue): string => (JSON.parse(textOf(value)) as { state: string }).state;

export const saga: Workload = {
  name: 'saga',
  what: 'workers run sagas, fail and lose their sessions: each step takes effect once, or is undone in reverse order',
  create(world) {
    const starter = world.client('c0');
    const consumers = Array.from({ length: CONSUMERS }, (_, i) => new Consumer(world, `c${i + 1}`));
    let [sagas, calls] = [0, 0];

    const define = (client: Client, before: () => Promise<void> = async () => {}) => {
      const write = async ({ id, tx }: SagaContext<Input>, effect: string): Promise<void> => {
        await before();
        tx.put(EFFECTS + ++calls, JSON.stringify({ saga: id, effect }));
      };
      const steps = STEPS.map(
        (name): SagaStep<Input> => ({
          name,
          run: (step) => write(step, name).then(() => step.input === name && step.abort('refused')),
          compensate: (step) => write(step, `undo ${name}`),
        }),
      );
      return client.saga.define(NAME, steps, { attemptsMax: 2, retryDelayMs: delayOf(world, 50) });
    };

    const start = async (worker: Worker): Promise<void> => {
      const input = { saga: `s${++sagas}`, abortsAt: STEPS[world.random.below(2 * STEPS.length)] ?? null };
      await operate(world, worker, 'start', input, 'write', async () => {
        const startOp = await beforeWrite(define(starter).startOp(input.saga, input.abortsAt));
        await starter.kv.txn().do(startOp).commit();
        return input;
      });
      await world.sleep(400);
    };

    const misbehave = async (consumer: Consumer, session: Session): Promise<void> => {
      if (consumer.fails(0.1)) throw new Error('the service is down');
      await consumer.mayStall(session, 0.06);
    };

    const work = (consumer: Consumer): Promise<void> =>
      consumer.shift((session, signal) =>
        define(consumer.client, () => misbehave(consumer, session)).work(session, { signal, onError: () => {} }),
      );

    return {
      workers: 1 + CONSUMERS,
      prepare: async () => {},
      step: (worker) => (worker.number === 0 ? start(worker) : work(consumers[worker.number - 1] as Consumer)),
      async finish() {
        const last = consumers[0] as Consumer;
        const [records = [], effects] = await last.drain(
          [RECORDS, EFFECTS],
          ([records = []]) => records.every((kv) => ['completed', 'compensated'].includes(stateOf(kv))),
          async ([records = []]) => {
            for (const kv of records)
              if (stateOf(kv) === 'stuck') await define(last.client).retry(idOf(kv)).catch(ignoreFailure);
            await work(last);
          },
        );
        const all = valuesOf<{ saga: string; effect: string }>(effects);
        const effectsOf = (id: string): string[] => all.filter((one) => one.saga === id).map(({ effect }) => effect);
        const ended = records.map((kv) => ({ saga: idOf(kv), state: stateOf(kv), effects: effectsOf(idOf(kv)) }));
        observed(world, lastWorker().process, 'final', { sagas: ended });
      },
      check: (history) => [checkSaga(history)],
    };
  },
};
