// Holds a lock or a leadership until the program is interrupted.

import { KVService } from '../../../../proto/gen/rpc.js';
import type { Client, Held, Session } from '../../../../src/client/index.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { anyAbort, untilInterrupted } from '../../process/signals.js';
import { fromUtf8, writeError } from '../../text.js';

/** Warns that an unrelated key, stored under the name of a lock or election, blocks its queue. */
export const onBlocked = (_kv: unknown, explanation: string): void =>
  writeError(fromUtf8(`Warning: ${escapeControlCharacters(explanation)}\n`));

/**
 * Runs `action` with a client that has no timeout, and warns if no server is reachable. Any failure is thrown as
 * ExitError.
 */
export async function untilInterrupt(
  context: Context,
  action: (client: Client, interrupted: AbortSignal, unreachableWarning: { cancel(): void }) => Promise<void>,
): Promise<void> {
  const client = await context.clientWithoutTimeout();
  const unreachableWarning = context.warnIfUnreachable();
  const interrupted = untilInterrupted();
  try {
    await action(client, interrupted, unreachableWarning);
  } catch (error) {
    if (error instanceof ExitError) throw error;
    throw new ExitError(Exit.error, interrupted.aborted ? 'context canceled' : await context.reason(error));
  }
}

/** Like `untilInterrupt`, but with a session that is closed afterwards. */
export const underSession = (
  context: Context,
  ttlSeconds: number,
  action: (client: Client, session: Session, interrupted: AbortSignal) => Promise<void>,
): Promise<void> =>
  untilInterrupt(context, async (client, interrupted, unreachableWarning) => {
    let session: Session | undefined;
    try {
      session = await client.lease.session(ttlSeconds, { signal: interrupted });
      unreachableWarning.cancel();
      await action(client, session, interrupted);
    } finally {
      await context.leave(session, interrupted.aborted);
    }
  });

/**
 * Prints the key of the acquired lock or leadership and waits for an interrupt. Throws ExitError with the message
 * `lost` if the lock or leadership is lost, and with `gone` if the key is already missing.
 */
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
