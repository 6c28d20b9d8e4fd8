// What all agents share: a session that lasts only while the program responds, the messages about the cluster, and the
// end of the process.

import { messageOf } from '../../../../src/client/base/callbacks.js';
import { unlessAborted, whenAborted } from '../../../../src/client/base/cancellation.js';
import { persistently } from '../../../../src/client/base/timing.js';
import { grpcEnvironment } from '../../../../src/client/connection/grpc-environment.js';
import type { CallOptions, Region, Session, Sync, SyncStatus } from '../../../../src/client/index.js';
import { Code, RpcError } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { anyAbort, untilInterrupted } from '../../process/signals.js';
import { fromUtf8, warn } from '../../text.js';
import { AgentConnection } from './connection.js';
import { Program } from './program.js';

interface AgentOptions {
  /** Seconds. */
  readonly ttl: number;
  /** Milliseconds. */
  readonly grace: number;
}

/** Replaces the library's name of an option, such as `options.joinDelayMs`, by that of its flag. */
const inFlags = (text: string): string =>
  text.replace(/^options\.(\w+?)(?:Ms)?\b/, (_, name: string) => `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`);

export class Agent {
  readonly client: Region;
  readonly program: Program;
  /** Aborts when the agent should hand over its work and exit: after "leave" or a signal. */
  readonly leaving: AbortSignal;
  readonly #context: Context;
  readonly #connection: AgentConnection;
  #session: Session | undefined;
  /** The endpoints in the last "cluster" message. */
  #announced = '';
  /** The last "sync" message. */
  #synced: { readonly state?: string; readonly error?: string | undefined } = {};
  /** The last warning about a failed request. It is not repeated until the agent has been current again. */
  #warned: string | undefined;
  #closing: Promise<void> | undefined;

  private constructor(context: Context, connection: AgentConnection) {
    const left = new AbortController();
    this.#context = context;
    this.#connection = connection;
    this.client = connection.client;
    connection.onMove = (isForced) => void this.#moved(isForced);
    this.program = new Program(process.stdout, context.options<AgentOptions>().ttl * 1_000);
    this.program.on('leave', () => left.abort());
    this.leaving = AbortSignal.any([left.signal, untilInterrupted()]);
  }

  /**
   * `name` is that of the group or queue. `prepare` registers its messages, and returns the work that lasts until the agent
   * has left. Throws ExitError.
   */
  static async run(context: Context, name: string, prepare: (agent: Agent) => () => Promise<void>): Promise<void> {
    const { ttl, grace } = context.options<AgentOptions>();
    if (ttl < 1 || grace < 0) refuse('--ttl must be 1 or more, and --grace must not be negative');
    const agent = new Agent(context, await AgentConnection.open(context));
    const { program } = agent;
    // Otherwise kvctl would exit at the first write to a dead program, before it has revoked the lease.
    process.stdout.removeAllListeners('error');
    try {
      const work = prepare(agent);
      program.listen(process.stdin);
      const working = agent.#connection.locate().then(() => {
        agent.announce();
        return program.ended.aborted || agent.leaving.aborted ? undefined : work();
      });
      await Promise.race([anyAbort(program.ended), working]);
    } catch (error) {
      if (error instanceof TypeError || error instanceof RangeError) refuse(fromUtf8(inFlags(error.message)));
      const isDenied = error instanceof RpcError && error.code === Code.permissionDenied;
      const hint = isDenied ? `: the user needs permissions for the prefix ${fromUtf8(name)}/` : '';
      throw new ExitError(Exit.error, (await context.reason(error)) + hint);
    } finally {
      program.end();
      await Promise.all([agent.#closing, program.responded()]);
    }
    if (program.problem !== undefined) throw new ExitError(Exit.invalidInput, fromUtf8(program.problem));
  }

  get hasStandby(): boolean {
    return this.#connection.hasStandby;
  }

  /** Sends "cluster" if the endpoints have changed. Invariant: this precedes all work that comes from those endpoints. */
  announce(): void {
    const endpoints = this.#connection.urls;
    if (endpoints.join() === this.#announced) return;
    if (this.#announced !== '') warn(`switched to the cluster at ${endpoints.join()}`);
    this.#announced = endpoints.join();
    this.program.send({ type: 'cluster', endpoints });
  }

  /**
   * A standby has a copy of the session's lease, so the program's guards would hold there although writes have been lost.
   * The program's client does not notice that, so it learns of the standby only after the lease has been revoked.
   */
  async #moved(isForced: boolean): Promise<void> {
    const session = this.#session;
    if (isForced && session !== undefined) {
      const revoke = (options: CallOptions) => this.client.lease.revoke(session.lease, options);
      await persistently(grpcEnvironment, this.program.ended, revoke).catch(() => {});
    }
    this.announce();
  }

  /** Sends "sync" now, and at each change. */
  follow(sync: Sync): void {
    sync.onChange(this.sendSync);
    this.sendSync(sync);
  }

  /** Only the states `current` and `stale` are sent: the program sees the end of the agent as the end of its output. */
  readonly sendSync = ({ state, error }: { state: SyncStatus['state']; error?: unknown }): void => {
    if (state !== 'current' && state !== 'stale') return;
    const message = { type: 'sync', state, error: error === undefined ? undefined : messageOf(error) };
    if (state === this.#synced.state && message.error === this.#synced.error) return;
    if (state === 'stale' && this.#synced.state !== 'stale') this.report(error);
    this.#synced = message;
    this.program.send(message);
    if (state === 'current') this.#warned = undefined;
  };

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
    const text = messageOf(error);
    // A stale state has the same message, after the name of its object.
    if (!this.program.ended.aborted && this.#warned?.endsWith(text) !== true) warn(fromUtf8(text));
    if (error instanceof RpcError) this.#warned = text;
  };
}
