// What is held until the program is interrupted: a lock, or a leadership.

import { KVService } from '../../proto/gen/rpc.js';
import type { Client, Held, Session } from '../../src/client/index.js';
import { escapeControlCharacters } from '../../src/terminal-text.js';
import type { Context } from './context.js';
import { Exit, ExitError } from './exit.js';
import { anyAbort, untilInterrupted } from './signals.js';
import { fromUtf8, writeError } from './text.js';

/** Warns that a key which is not a candidate blocks the lock or election. */
export const onBlocked = (_kv: unknown, explanation: string): void =>
  writeError(fromUtf8(`Warning: ${escapeControlCharacters(explanation)}\n`));

/** Waits as long as it takes, for servers too, and says so. Throws ExitError for whatever `action` fails with. */
export async function untilInterrupt(
  context: Context,
  action: (client: Client, interrupted: AbortSignal, alone: { cancel(): void }) => Promise<void>,
): Promise<void> {
  const client = await context.patientClient();
  const alone = context.tellWhileAlone();
  const interrupted = untilInterrupted();
  try {
    await action(client, interrupted, alone);
  } catch (error) {
    if (error instanceof ExitError) throw error;
    throw new ExitError(Exit.error, interrupted.aborted ? 'context canceled' : await context.reason(error));
  }
}

/** As `untilInterrupt`, under a session that is given up in the end. */
export const underSession = (
  context: Context,
  ttlSeconds: number,
  action: (client: Client, session: Session, interrupted: AbortSignal) => Promise<void>,
): Promise<void> =>
  untilInterrupt(context, async (client, interrupted, alone) => {
    let session: Session | undefined;
    try {
      session = await client.lease.session(ttlSeconds, { signal: interrupted });
      alone.cancel();
      await action(client, session, interrupted);
    } finally {
      await context.leave(session, interrupted.aborted);
    }
  });

/** Prints the key, and waits. Throws ExitError with `lost` when it is held no more; with `gone` when there is no key to print. */
export async function showHeld(
  context: Context,
  held: Held,
  interrupted: AbortSignal,
  lost: string,
  gone?: string,
): Promise<void> {
  const response = await context.ask(KVService.range, { key: held.key }, 'read');
  if (response.kvs.length === 0 && gone !== undefined) throw new ExitError(Exit.error, gone);
  (await context.printer()).get(response);
  await anyAbort(held.signal, interrupted);
  if (!interrupted.aborted) throw new ExitError(Exit.error, lost);
}
