// The queue and the outbox of a client library. It also runs that of 0.4.0, which has no workers.

import type { Client, Job, RecipeWorker } from '../../../src/client/index.js';
import type { Subject } from './subject.js';

const TTL_SECONDS = 60;

const closerOf = (worker: RecipeWorker) => () => worker.close();

function startLoops(count: number, loop: (signal: AbortSignal) => Promise<void>): () => Promise<unknown> {
  const stop = new AbortController();
  const stopped = Promise.all(Array.from({ length: count }, () => loop(stop.signal)));
  return () => {
    stop.abort();
    return stopped;
  };
}

/** Disposing of the result closes `client`. */
export async function subjectOf(client: Client): Promise<Subject> {
  const session = await client.lease.session(TTL_SECONDS);
  return {
    queue(name) {
      const queue = client.queue.open<{ value: number }>(name);
      return {
        add: (value) => queue.enqueue({ value }),
        consume(concurrency, handler) {
          const handle = (job: Job<{ value: number }>): void => handler(job.value.value);
          return queue.worker
            ? closerOf(queue.worker(handle, { concurrency }))
            : startLoops(concurrency, (signal) => queue.work(session, handle, { signal }));
        },
      };
    },
    outbox(name) {
      const outbox = client.outbox.open<number>(name);
      return {
        add: (value) => client.atomically((tx) => outbox.addIn(tx, value)),
        consume(_, handler) {
          const deliver = ({ value }: { value: number }): void => handler(value);
          return outbox.worker
            ? closerOf(outbox.worker(deliver))
            : startLoops(1, (signal) => outbox.consume(session, deliver, { signal }));
        },
      };
    },
    [Symbol.asyncDispose]: async () => client.close(),
  };
}
