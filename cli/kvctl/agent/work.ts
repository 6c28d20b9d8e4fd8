// `agent work`: a worker and producer of a queue, whose handler is a program.

import { isTransient } from '../../../src/client/base/timing.js';
import { type EnqueueOptions, type Job, type Queue, textOf } from '../../../src/client/index.js';
import { isFenced } from '../../../src/client/regions/failover.js';
import { pause } from '../../../src/timer.js';
import type { Run } from '../command-spec.js';
import { refuse } from '../exit.js';
import { anyAbort } from '../signals.js';
import { toUtf8 } from '../text.js';
import { Agent } from './agent.js';

interface Options {
  readonly concurrency: number;
  /** Milliseconds. */
  readonly retryDelay: number;
}

const CONCURRENCY_MAX = 1_000;
const REOPEN_MS = 500;

function interrupted(agent: Agent, error: unknown): void {
  agent.sendSync({ state: 'stale', error });
  agent.report(error);
}

/** Handles jobs until the agent leaves or one session ends. Rejects if the server refuses a request. */
async function workInSession(agent: Agent, queue: Queue, { concurrency, retryDelay }: Options): Promise<void> {
  const session = await agent.openSession();
  const handle = (job: Job): Promise<void> => {
    const { id, token, value, attempt, lastError, signal } = job;
    const key = textOf(job.guard().key as Uint8Array);
    agent.announce();
    return agent.program.run({ id, key, token, value, attempt, lastError }, signal, signal);
  };
  // The program has reported the errors of its jobs itself.
  const options = { signal: agent.leaving, retryDelayMs: retryDelay, onError: () => {}, onSync: agent.sendSync };
  agent.sendSync({ state: 'current' });
  try {
    await Promise.all(Array.from({ length: concurrency }, () => queue.work(session, handle, options)));
  } catch (error) {
    if (session.alive) throw error;
    interrupted(agent, error);
  } finally {
    await session.close().catch(agent.report);
  }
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
    return async () => {
      if (options.concurrency === 0) await anyAbort(agent.leaving);
      while (!agent.leaving.aborted) {
        await workInSession(agent, queue, options).catch(async (error: unknown) => {
          if (error === agent.leaving.reason) return;
          if (!isTransient(error) && !(agent.hasStandby && isFenced(error))) throw error;
          interrupted(agent, error);
          await pause(REOPEN_MS);
        });
      }
    };
  });
};
