// `agent own`: a worker of an ownership group, whose handler is a program.

import {
  type JoinOptions,
  type OwnedResource,
  type OwnershipWorker,
  type ResourceSpec,
  textOf,
  type UpcomingResource,
} from '../../../../src/client/index.js';
import { refuse } from '../../exit.js';
import { anyAbort } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import type { Flag } from '../../syntax/flag.js';
import { toUtf8 } from '../../text.js';
import { Agent } from './agent.js';

/** Durations are in milliseconds. */
interface Options {
  readonly name: string;
  readonly address: string;
  readonly weight: number;
  readonly zone: string;
  readonly resourcesMax: number;
  readonly restartDelay: number;
  readonly joinDelay: number;
  readonly handoverTimeout: number;
  readonly prepare: boolean;
  readonly prepareTimeout: number;
}

const traitsOf = (options: Options, given: readonly Flag[]): Omit<JoinOptions, 'session'> => ({
  name: toUtf8(options.name),
  address: toUtf8(options.address),
  zone: toUtf8(options.zone),
  weight: options.weight,
  ...(options.resourcesMax > 0 && { resourcesMax: options.resourcesMax }),
  restartDelayMs: options.restartDelay,
  joinDelayMs: options.joinDelay,
  // Unlike its default, this option also limits how long a leaving worker waits for others to prepare.
  ...(given.some(({ title }) => title === 'handover-timeout') && { handoverTimeoutMs: options.handoverTimeout }),
});

export const own: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const options = context.options<Options>();
  const traits = traitsOf(options, [...context.commandLine.given.keys()]);
  if (traits.name === '') refuse('--name is missing: give the worker a name');
  await Agent.run(context, name, (agent) => {
    const { program } = agent;
    const group = agent.client.ownership.group(name);
    let worker: OwnershipWorker | undefined;
    // The library checks the arguments.
    program.onRequest('add', ({ resources }) => group.add(resources as ResourceSpec[]));
    program.onRequest('remove', ({ ids }) => group.remove(ids as string[]));
    program.on('load', ({ id, count, level }) => {
      const resource = worker?.get(id as string);
      if (level !== undefined) resource?.reportLoad(level as number);
      if (count !== undefined || level === undefined) resource?.countLoad(count as number | undefined);
    });
    const serve = async ({ id, key, token, signal }: OwnedResource): Promise<void> => {
      const lost = agent.sessionSignal;
      agent.announce();
      await program.run({ id, key: textOf(key), token }, signal, lost).catch((error: unknown) => {
        if (!lost.aborted) throw error;
      });
      // The library would keep a resource whose handler has returned, although nothing serves it.
      if (!signal.aborted && !lost.aborted)
        throw new Error(`the program sent "done" for ${JSON.stringify(id)} before it got "stop"`);
    };
    const prepare = ({ id, signal }: UpcomingResource): Promise<void> => {
      agent.announce();
      return program.prepare(id, signal);
    };
    const preparing = options.prepare && { prepare, prepareTimeoutMs: options.prepareTimeout };
    return async () => {
      worker = await group.join({ ...traits, ...preparing, session: agent.openSession, onError: agent.report }, serve);
      agent.follow(worker.sync);
      await anyAbort(agent.leaving);
      await worker.leave();
    };
  });
};
