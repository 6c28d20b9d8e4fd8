// The workloads of the counter recipes.

import { type Client, type MergeableCounter, op, type RateLimiter, type Sequence } from '../../src/client/index.js';
import { checkCounter, checkSequence } from '../checkers/counter.js';
import { checkMergeableCounter } from '../checkers/mergeable-counter.js';
import { checkRateLimiter } from '../checkers/rate-limiter.js';
import { lastWorker, observed, operate, settled, workload } from './operate.js';
import type { Worker, Workload } from './types.js';

const WORKERS = 3;
const COUNTER = 'counter/n';
/** Usually in another partition than COUNTER. */
const OTHER = 'counter-other/n';
/** Long enough to outlast most faults, because an add with an unknown outcome could hide a duplicate. */
const ADD_MS = 12_000;

export const counter: Workload = {
  name: 'counter',
  what: 'retried adds, alone and in transactions, count exactly once; a sequence hands out no number twice',
  create(world) {
    const clients = Array.from({ length: WORKERS }, (_, i) => world.client(`c${i}`, { retryWrites: true }));
    const sequences = clients.map((client) => client.counter.sequence('counter/ids', { blockSize: 2 }));
    const read = async (client: Client) => ({ sum: await client.counter.open(COUNTER).get() });
    const add = async (client: Client, delta: number, isAlone: boolean) => {
      if (isAlone) return { sum: await client.counter.open(COUNTER).add(delta, { timeoutMs: ADD_MS }) };
      const txn = client.kv.txn().do(op.add(COUNTER, delta), op.add(OTHER, -delta));
      return { sum: Number((await txn.commit({ timeoutMs: ADD_MS })).responses[0]?.responseAdd?.sum) };
    };
    return {
      workers: WORKERS,
      prepare: async () => {},
      async step(worker) {
        const client = clients[worker.number] as Client;
        const [choice, delta] = [world.random.float(), 1 + world.random.below(9)];
        if (choice < 0.55)
          await operate(world, worker, 'add', { delta }, 'write', () => add(client, delta, choice < 0.4));
        else if (choice < 0.7) await operate(world, worker, 'read', null, 'read', () => read(client));
        else {
          await operate(world, worker, 'next', { holder: worker.number }, 'read', async () => ({
            number: await (sequences[worker.number] as Sequence).next(),
          }));
        }
      },
      async finish() {
        await operate(world, lastWorker(), 'read', null, 'read', () =>
          settled(world, () => read(clients[0] as Client)),
        );
      },
      check: (history) => [checkCounter(history), checkSequence(history)],
    };
  },
};

const RATE = { limit: 4, windowSeconds: 2 };
/** How much faster than the observer's clock a member's may run, except under `wildDrift`. */
const RATE_BOUND = 0.045;
const NEW_WINDOW_MS = 20_000;

export const rateLimiter = workload(
  'rate-limiter',
  'clients share a rate limiter: they get no more permits than its windows allow, and new windows open',
  WORKERS,
  (world, clients) => {
    const limiters = new Map(clients.map((client) => [client, client.counter.rateLimiter('rate/api', RATE)]));
    const limiterOf = (client: Client) => limiters.get(client) as RateLimiter;
    return {
      async step(worker, client) {
        await operate(world, worker, 'try', null, 'write', async () => ({
          granted: await limiterOf(client).tryAcquire(),
        }));
        await world.sleep(world.random.below(100));
      },
      async finish() {
        // More than one window holds, so that a new one has to open.
        for (let i = 0; i <= RATE.limit; i++) {
          await operate(world, lastWorker(10_000 + i), 'wait', null, 'write', async () => {
            await settled(world, () => limiterOf(clients[0]).acquire(1, { timeoutMs: NEW_WINDOW_MS / 5 }));
            return { granted: true };
          });
        }
      },
      check(history) {
        const windowMs = world.faults.has('wildDrift') ? 0 : RATE.windowSeconds * 1_000 * (1 - RATE_BOUND);
        return [checkRateLimiter({ limit: RATE.limit, windowMs })(history)];
      },
    };
  },
);

/** Short enough that the key of a process that is cut off is folded while it still runs. */
const MERGING = { syncMs: 300, foldAfterMs: 600 };

export const mergeableCounter = workload(
  'mergeable-counter',
  'processes count locally, also while they are cut off: every addition is merged exactly once',
  WORKERS,
  (world, clients) => {
    const open = (client: Client): MergeableCounter => client.counter.mergeable('mergeable', MERGING);
    const counters: MergeableCounter[] = [];
    const flush = (worker: Worker, call: () => Promise<number>) =>
      operate(world, worker, 'flush', null, 'read', async () => ({ value: await call() }));
    /** Tries until the additions are stored, so that the new counter starts where the old one ended. */
    const reopen = async (worker: Worker, client: Client): Promise<void> => {
      const old = counters[worker.number] as MergeableCounter;
      const isClosed = (): Promise<boolean> =>
        old.close().then(
          () => true,
          () => false,
        );
      while (!(await isClosed())) await world.sleep(MERGING.syncMs);
      counters[worker.number] = open(client);
    };
    return {
      prepare: async () => void counters.push(...clients.map(open)),
      async step(worker, client) {
        const own = counters[worker.number] as MergeableCounter;
        const choice = world.random.float();
        if (choice < 0.02) return reopen(worker, client);
        if (choice < 0.08) return flush(worker, () => own.flush());
        const delta = world.random.below(21) - 8;
        own.add(delta);
        return observed(world, worker.process, 'add', { delta });
      },
      async finish() {
        // The second round must return the exact sum everywhere.
        for (const [i, own] of [...counters.entries(), ...counters.entries()]) {
          await flush(lastWorker(i), () => settled(world, () => own.flush()));
        }
        for (const own of counters) own.abandon();
      },
      check: (history) => [checkMergeableCounter(history)],
    };
  },
);
