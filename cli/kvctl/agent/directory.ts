// `agent directory`: tells a program who owns the resources of a group.

import { unlessAborted } from '../../../src/client/connection/timing.js';
import type { OwnerDirectory, OwnerWaitOptions, SyncStatus } from '../../../src/client/index.js';
import type { Run } from '../command-spec.js';
import { onlyArgument } from '../exit.js';
import { anyAbort } from '../signals.js';
import { toUtf8 } from '../text.js';
import { Agent } from './agent.js';

const LOOKUP_TIMEOUT_MS_DEFAULT = 30_000;

export const directory: Run = async (context, args) => {
  const name = toUtf8(onlyArgument(args, 'agent directory needs one argument: the name of the group'));
  await Agent.run(context, (agent) => {
    const { program } = agent;
    // The agent finishes its requests before it exits, so lookups must not keep waiting.
    const signal = AbortSignal.any([agent.leaving, program.ended]);
    const opening: Promise<OwnerDirectory> = agent.client.ownership.group(name).directory({ onError: agent.report });
    // The library checks the arguments.
    program.onRequest('lookup', async ({ id, afterToken, timeoutMs = LOOKUP_TIMEOUT_MS_DEFAULT }) => {
      const owners = await unlessAborted(opening, signal);
      return owners.waitFor(id as string, { afterToken, timeoutMs, signal } as OwnerWaitOptions);
    });
    return async () => {
      const owners = await opening;
      const sendSync = ({ state, error }: SyncStatus): void =>
        program.send({ type: 'sync', state, error: error?.message });
      owners.sync.onChange(sendSync);
      sendSync(owners.sync);
      owners.onChange((ids) => {
        for (const id of ids) program.send({ type: 'owner', id, owner: owners.lookup(id) ?? null });
      });
      await anyAbort(agent.leaving);
    };
  });
};
