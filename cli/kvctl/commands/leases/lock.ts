import type { Client, HeldLock, Session } from '../../../../src/client/index.js';
import { errorText } from '../../connection/rpc-error.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { endWithTerminal } from '../../process/hangup.js';
import type { Run } from '../../syntax/command-spec.js';
import { toBytes, writeError } from '../../text.js';
import { Job } from './job.js';
import { onBlocked, showHeld, underSession } from './session.js';

interface Options {
  /** Milliseconds. */
  readonly killAfter: number;
  readonly try: boolean;
  readonly permits: number;
  readonly shared: boolean;
  /** Seconds. */
  readonly ttl: number;
}

export const lock: Run = async (context, [name = '', ...command]) => {
  const options = context.options<Options>();
  if (options.permits < 1) refuse('--permits must be 1 or more');
  if (options.shared && options.permits > 1)
    refuse('--shared and --permits are mutually exclusive: a shared lock has no limit on its holders');
  if (options.killAfter < 0) refuse('--kill-after must not be negative');
  if (command.length === 0) endWithTerminal();
  await underSession(context, options.ttl, async (client, session, interrupted) => {
    const held = await acquire(client, toBytes(name), session, options, interrupted);
    if (held === undefined) throw new ExitError(Exit.error, `${name} is taken`);
    if (command.length > 0) await hold(context, name, held, command);
    else await showHeld(context, held, interrupted, 'session expired', 'lock lost on init');
  });
};

function acquire(
  client: Client,
  name: Uint8Array,
  session: Session,
  { try: tries, permits, shared }: Options,
  signal: AbortSignal,
): Promise<HeldLock | undefined> {
  const how = tries ? 'tryAcquire' : 'acquire';
  if (permits > 1) return client.semaphore[how](name, permits, session, { signal, onBlocked });
  return client.lock[how](name, session, { signal, shared, onBlocked });
}

/** Runs the command while the lock is held, and terminates it if the lock is lost. */
async function hold(context: Context, name: string, held: HeldLock, command: readonly string[]): Promise<void> {
  const key = Buffer.from(held.key).toString('utf8');
  const env = { ...context.env, ETCD_LOCK_KEY: key, ETCD_LOCK_REV: String(held.token) };
  const job = new Job(command, env, context.options<Options>().killAfter);
  const lose = (): void => {
    const reason = errorText(held.signal.reason);
    writeError(`Error: the lock ${name} is lost (${reason}): terminating the command\n`);
    job.end();
  };
  held.signal.addEventListener('abort', lose, { once: true });
  if (held.signal.aborted) lose();
  const failure = await job.ended();
  held.signal.removeEventListener('abort', lose);
  if (failure !== undefined) throw new ExitError(failure.exit, failure.text);
  if (!held.held) throw new ExitError(Exit.error, 'session expired');
}
