// The queue and the outbox of a client library.

import type { Client, Job, RecipeWorker } from '../../../src/client/index.js';
import type { Subject } from './subject.js';

const closerOf = (worker: RecipeWorker) => () => worker.close();

/** Disposing of the result closes `client`. */
export function subjectOf(client: Client): Subject {
  return {
    queue(name) {
      const queue = client.queue.open<{ value: number }>(name);
      return {
        add: (value) => queue.enqueue({ value }),
        consume(concurrency, handler) {
          const handle = (job: Job<{ value: number }>): void => handler(job.value.value);
          return closerOf(queue.worker(handle, { concurrency }));
        },
      };
    },
    outbox(name) {
      const outbox = client.outbox.open<number>(name);
      return {
        add: (value) => client.atomically((tx) => outbox.addIn(tx, value)),
        consume(_, handler) {
          const deliver = ({ value }: { value: number }): void => handler(value);
          return closerOf(outbox.worker(deliver));
        },
      };
    },
    [Symbol.asyncDispose]: async () => client.close(),
  };
}
