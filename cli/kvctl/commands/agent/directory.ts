// `agent directory`: tells a program who owns the resources of a group.

import type { OwnerDirectory, OwnerWaitOptions } from '../../../../src/client/index.js';
import { anyAbort } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { toUtf8 } from '../../text.js';
import { Agent } from './agent.js';

const LOOKUP_TIMEOUT_MS_DEFAULT = 30_000;

export const directory: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  await Agent.run(context, name, (agent) => {
    const { program } = agent;
    // The agent finishes its requests before it exits, so from then on lookups get only the owners that are known.
    const signal = AbortSignal.any([agent.leaving, program.ended]);
    const opening: Promise<OwnerDirectory> = agent.client.ownership.group(name).directory({ onError: agent.report });
    // The work reports the failure, but may begin later.
    opening.catch(() => {});
    // The library checks the arguments.
    program.onRequest('lookup', async ({ id, afterToken, timeoutMs = LOOKUP_TIMEOUT_MS_DEFAULT }) => {
      const owners = await opening;
      return owners.waitFor(id as string, { afterToken, timeoutMs, signal } as OwnerWaitOptions).catch((error) => {
        const known = error === signal.reason ? owners.lookup(id as string) : undefined;
        if (known === undefined || known.token <= Number(afterToken ?? 0)) throw error;
        return known;
      });
    });
    return async () => {
      const owners = await opening;
      agent.follow(owners.sync);
      owners.onChange((ids) => {
        for (const id of ids) program.sendLatest(id, { type: 'owner', id, owner: owners.lookup(id) ?? null });
      });
      await anyAbort(agent.leaving);
    };
  });
};
