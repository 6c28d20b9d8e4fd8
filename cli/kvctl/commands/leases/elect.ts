import type { Client } from '../../../../src/client/index.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { endWithTerminal } from '../../process/hangup.js';
import type { Run } from '../../syntax/command-spec.js';
import { toBytes } from '../../text.js';
import { onBlocked, showHeld, underSession, untilInterrupt } from './session.js';

/** TTL of a candidate's lease; etcd's default for sessions. */
const SESSION_TTL_SECONDS = 60;

export const elect: Run = async (context, [name = '', proposal]) => {
  const { listen } = context.options<{ listen: boolean }>();
  if (proposal === undefined && !listen) refuse('no proposal argument but -l not set');
  if (proposal !== undefined && listen) refuse('proposal given but -l is set');
  if (proposal !== undefined) endWithTerminal();
  if (proposal === undefined) await untilInterrupt(context, (client, signal) => observe(context, client, name, signal));
  else
    await underSession(context, SESSION_TTL_SECONDS, async (client, session, signal) => {
      const leadership = await client.election.campaign(toBytes(name), toBytes(proposal), session, {
        signal,
        onBlocked,
      });
      await showHeld(context, leadership, signal, 'elect: session expired');
    });
};

async function observe(context: Context, client: Client, name: string, signal: AbortSignal): Promise<void> {
  const printer = await context.printer();
  for await (const { kv, header } of client.election.observations(toBytes(name), { signal, onBlocked }))
    printer.get({ header, kvs: [kv], more: false, count: 0 });
  if (!signal.aborted) throw new ExitError(Exit.error, 'elect: observer lost');
}
