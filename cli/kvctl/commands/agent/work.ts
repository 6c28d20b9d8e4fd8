// `agent work`: a worker and producer of a queue, whose handler is a program.

import { whenAborted } from '../../../../src/client/base/cancellation.js';
import { isTransient } from '../../../../src/client/base/timing.js';
import { type EnqueueOptions, type Job, type Queue, type Session, textOf } from '../../../../src/client/index.js';
import { isFenced } from '../../../../src/client/regions/failover.js';
import { Code, RpcError } from '../../../../src/errors.js';
import { refuse } from '../../exit.js';
import { anyAbort } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { toUtf8 } from '../../text.js';
import { Agent } from './agent.js';

interface Options {
  readonly concurrency: number;
  /** Milliseconds. */
  readonly retryDelay: number;
}

const CONCURRENCY_MAX = 1_000;

/** Handles jobs until the agent has left. Rejects if the server refuses a request, from which a worker would try to recover. */
function handleJobs(agent: Agent, queue: Queue, { concurrency, retryDelay }: Options): Promise<void> {
  let latest: Session | undefined;
  const session = async (): Promise<Session> => {
    latest = await agent.openSession();
    return latest;
  };
  const handle = (job: Job): Promise<void> => {
    const { id, token, value, attempt, lastError, signal } = job;
    const key = textOf(job.guard().key as Uint8Array);
    agent.announce();
    return agent.program.run({ id, key, token, value, attempt, lastError }, signal, signal);
  };
  // ABORTED is the worker's own notice that it has lowered its concurrency.
  const isRecoverable = (error: unknown): boolean =>
    error === latest?.signal.reason ||
    isTransient(error) ||
    (error instanceof RpcError && error.code === Code.aborted) ||
    (agent.hasStandby && isFenced(error));
  return new Promise((resolve, reject) => {
    const onError = (error: unknown, job?: Job): void => {
      // The program has reported the errors of its jobs itself.
      if (job !== undefined) return;
      if (isRecoverable(error)) agent.report(error);
      else void worker.close().then(() => reject(error));
    };
    const worker = queue.worker(handle, { concurrency, retryDelayMs: retryDelay, session, onError });
    agent.follow(worker.sync);
    // The program decides how long its last jobs take.
    whenAborted(agent.leaving, () => resolve(worker.close({ timeoutMs: Number.POSITIVE_INFINITY })));
  });
}

export const work: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const options = context.options<Options>();
  if (options.concurrency > CONCURRENCY_MAX) refuse(`--concurrency must be at most ${CONCURRENCY_MAX}`);
  await Agent.run(context, name, (agent) => {
    const queue = agent.client.queue.open(name);
    // The library checks the arguments.
    agent.program.onRequest('enqueue', ({ value, delayMs, attemptsMax }) =>
      queue.enqueue(value, { delayMs, ...(attemptsMax !== undefined && { attemptsMax }) } as EnqueueOptions),
    );
    return () => (options.concurrency === 0 ? anyAbort(agent.leaving) : handleJobs(agent, queue, options));
  });
};
