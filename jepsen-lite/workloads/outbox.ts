import { type OutboxMessage, op } from '../../src/client/index.js';
import { checkOutbox } from '../checkers/outbox.js';
import { beforeWrite, Consumer, valuesOf } from './consumers.js';
import { lastWorker, NoEffect, observed, operate } from './operate.js';
import type { Worker, Workload } from './types.js';

const NAME = 'outbox';
const CHANGES = 'outbox-changes/';
const EFFECTS = 'outbox-effects/';
const PRODUCERS = 2;
const CONSUMERS = 2;
const DELIVERING = 20_000;

export const outbox: Workload = {
  name: 'outbox',
  what: 'changes commit with their messages while consumers come and go: each message is delivered, in commit order',
  create(world) {
    const producers = Array.from({ length: PRODUCERS }, (_, i) => world.client(`c${i}`));
    const consumers = Array.from({ length: CONSUMERS }, (_, i) => new Consumer(world, `c${PRODUCERS + i}`));
    let messages = 0;

    const add = (worker: Worker): Promise<unknown> => {
      const client = producers[worker.number] as (typeof producers)[number];
      const message = ++messages;
      return operate(world, worker, 'add', { message }, 'write', async () => {
        const addOp = await beforeWrite(client.outbox.open(NAME).addOp(message));
        // Lets the other producer overtake, so that commit order differs from key order.
        await world.sleep(world.random.below(600));
        await client.kv
          .txn()
          .do(op.put(CHANGES + message, String(message)), addOp)
          .commit();
        return { message };
      });
    };

    const consume = (consumer: Consumer): Promise<void> =>
      consumer.shift((session, signal) => {
        const deliver = async (message: OutboxMessage<number>): Promise<void> => {
          if (consumer.fails(0.1)) throw new NoEffect('the receiver is down');
          await consumer.mayStall(session, 0.1);
          const isTransactional = message.value % 2 === 0;
          observed(world, DELIVERING, 'deliver', { message: message.value, isTransactional });
          if (!isTransactional) return;
          await consumer.client.atomically((tx) => {
            tx.put(`${EFFECTS}${message.value}/${message.token}`, String(message.value));
            message.ackIn(tx);
          });
        };
        return consumer.client.outbox.open<number>(NAME).consume(session, deliver, { signal });
      });

    return {
      workers: PRODUCERS + CONSUMERS,
      prepare: async () => {},
      async step(worker) {
        await (worker.number < PRODUCERS ? add(worker) : consume(consumers[worker.number - PRODUCERS] as Consumer));
      },
      async finish() {
        const last = consumers[0] as Consumer;
        const [, changes, effects] = await last.drain(
          [`${NAME}/messages/`, CHANGES, EFFECTS],
          ([waiting]) => waiting?.length === 0,
          () => consume(last),
        );
        observed(world, lastWorker().process, 'final', {
          committed: valuesOf<number>(changes),
          effects: valuesOf<number>(effects),
        });
      },
      check: (history) => [checkOutbox(history)],
    };
  },
};
