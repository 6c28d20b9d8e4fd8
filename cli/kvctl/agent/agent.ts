// What both agents share: a session that lasts only while the program responds, and the end of the process.

import { messageOf } from '../../../src/client/callbacks.js';
import { unlessAborted, whenAborted } from '../../../src/client/connection/timing.js';
import type { Client, Session } from '../../../src/client/index.js';
import type { Context } from '../context.js';
import { Exit, ExitError, refuse } from '../exit.js';
import { anyAbort, untilInterrupted } from '../signals.js';
import { fromUtf8, warn } from '../text.js';
import { Program } from './program.js';

interface AgentOptions {
  /** Seconds. */
  readonly ttl: number;
  /** Milliseconds. */
  readonly grace: number;
}

export class Agent {
  readonly client: Client;
  readonly program: Program;
  /** Aborts when the agent should hand over its work and exit: after "leave" or a signal. */
  readonly leaving: AbortSignal;
  readonly #context: Context;
  #session: Session | undefined;
  #closing: Promise<void> | undefined;

  private constructor(context: Context, client: Client) {
    const left = new AbortController();
    this.#context = context;
    this.client = client;
    this.program = new Program(process.stdout, context.options<AgentOptions>().ttl * 1_000);
    this.program.on('leave', () => left.abort());
    this.leaving = AbortSignal.any([left.signal, untilInterrupted()]);
  }

  /** `prepare` registers its messages, and returns the work that lasts until the agent has left. Throws ExitError. */
  static async run(context: Context, prepare: (agent: Agent) => () => Promise<void>): Promise<void> {
    const { ttl, grace } = context.options<AgentOptions>();
    if (ttl < 1 || grace < 0) refuse('--ttl must be 1 or more, and --grace must not be negative');
    const agent = new Agent(context, await context.client());
    const { program } = agent;
    // Otherwise kvctl would exit at the first write to a dead program, before it has revoked the lease.
    process.stdout.removeAllListeners('error');
    try {
      const work = prepare(agent);
      program.listen(process.stdin);
      await Promise.race([anyAbort(program.ended), work()]);
    } catch (error) {
      if (error instanceof TypeError || error instanceof RangeError) refuse(fromUtf8(error.message));
      throw new ExitError(Exit.error, await context.reason(error));
    } finally {
      program.end();
      await Promise.all([agent.#closing, program.responded()]);
    }
    if (program.problem !== undefined) throw new ExitError(Exit.invalidInput, fromUtf8(program.problem));
  }

  /** The signal of the latest session. */
  get sessionSignal(): AbortSignal {
    return (this.#session as Session).signal;
  }

  /** Waits until the program is responsive. The session is closed when it no longer is, which frees its work at once. */
  readonly openSession = async (): Promise<Session> => {
    const { ttl, grace: graceMs } = this.#context.options<AgentOptions>();
    const responsive = await unlessAborted(this.program.responsive(), this.leaving);
    const session = await this.client.lease.session(ttl, graceMs > 0 ? { graceMs } : {});
    this.#session = session;
    const close = (): void => {
      if (!this.program.ended.aborted) warn(`the program has not responded for ${ttl} s; releasing its work`);
      this.#closing = this.#context.leave(session, false);
    };
    if (responsive.aborted) close();
    else whenAborted(session.signal, whenAborted(responsive, close));
    return session;
  };

  /** Reports an error from which the agent recovers. */
  readonly report = (error: unknown): void => {
    if (!this.program.ended.aborted) warn(fromUtf8(messageOf(error)));
  };
}
