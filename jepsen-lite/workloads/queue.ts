import { type Job, type KeyValue, op, type Session } from '../../src/client/index.js';
import { ATTEMPTS_MAX, type Claimed, checkQueue } from '../checkers/queue.js';
import { beforeWrite, Consumer, delayOf, ignoreFailure, valuesOf } from './consumers.js';
import { lastWorker, NoEffect, observed, operate, textOf } from './operate.js';
import type { Worker, Workload } from './types.js';

const NAME = 'queue';
/** Hashed separately from the queue, so that an acknowledgement may span partitions. */
const EFFECTS = 'queue-effects/';
const CONSUMERS = 3;

export const queue: Workload = {
  name: 'queue',
  what: 'workers claim, fail and acknowledge jobs, and lose their sessions: each job takes effect once or is a dead letter',
  create(world) {
    const producer = world.client('c0');
    const consumers = Array.from({ length: CONSUMERS }, (_, i) => new Consumer(world, `c${i + 1}`));
    let jobs = 0;

    const enqueue = async (worker: Worker): Promise<void> => {
      const job = ++jobs;
      const options = { attemptsMax: ATTEMPTS_MAX, delayMs: delayOf(world, job % 5 === 0 ? 300 : 0) };
      await operate(world, worker, 'enqueue', { job }, 'write', async () => {
        const create = await beforeWrite(producer.queue.open(NAME).enqueueOp(job, options));
        await producer.kv.txn().do(create).commit();
        return { job };
      });
      await world.sleep(100);
    };

    const handle = async (worker: Worker, consumer: Consumer, session: Session, job: Job<number>): Promise<void> => {
      const claimed = { job: job.value, token: job.token };
      observed(world, worker.process, 'claim', { ...claimed, attempt: job.attempt });
      if (consumer.fails(0.15)) return job.fail('declined', { delayMs: delayOf(world, 100 * world.random.below(2)) });
      if (consumer.fails(0.05)) return job.release();
      await consumer.mayStall(session, 0.1);
      if (consumer.fails(0.5)) await world.sleep(world.random.below(200));
      const acknowledged = await operate(world, worker, 'ack', claimed, 'write', async () => {
        const effect = op.put(`${EFFECTS}${job.value}/${job.token}`, JSON.stringify(claimed));
        const { succeeded } = await consumer.client.kv.txn().if(job.guard()).do(job.ackOp(), effect).commit();
        if (!succeeded) throw new NoEffect('the claim has ended');
        return claimed;
      });
      if (acknowledged === undefined) await job.release();
    };

    const consume = (worker: Worker, consumer: Consumer): Promise<void> =>
      consumer.shift(async (session, signal) => {
        // A cancelled claim keeps its session, so that a job that stays claimed by mistake is never finished.
        const job = await consumer.client.queue.open<number>(NAME).claim(session, { signal }).catch(ignoreFailure);
        if (job !== undefined) await handle(worker, consumer, session, job);
      });

    return {
      workers: 1 + CONSUMERS,
      prepare: async () => {},
      step: (worker) =>
        worker.number === 0 ? enqueue(worker) : consume(worker, consumers[worker.number - 1] as Consumer),
      async finish() {
        const last = consumers[0] as Consumer;
        const worker = { number: 0, process: 10_001, retire: () => void worker.process++ };
        const prefixes = [`${NAME}/data/`, `${NAME}/dead/`, EFFECTS];
        const [data = [], dead = [], effects] = await last.drain(
          prefixes,
          ([data, dead]) => data?.length === dead?.length,
          () => consume(worker, last),
        );
        const idOf = ({ key }: KeyValue): string => textOf(key).split('/')[2] as string;
        const deadIds = new Set(dead.map(idOf));
        observed(world, lastWorker().process, 'final', {
          effects: valuesOf<Claimed>(effects),
          dead: valuesOf<number>(data.filter((kv) => deadIds.has(idOf(kv)))),
          unfinished: valuesOf<number>(data.filter((kv) => !deadIds.has(idOf(kv)))),
        });
      },
      check: (history) => [checkQueue(history)],
    };
  },
};
