// A connection to a region's cluster, which moves to the region's standby once an operator has promoted that.

import { ServerService } from '../../../proto/gen/hexkeep.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { regionalErrors } from '../../errors/regional-client.js';
import { EndpointsConnection, type OwnConnection } from '../connection/connection.js';
import type { ClientEnvironment } from '../connection/environment.js';
import type { CallKind, StreamOptions, UnaryOptions } from '../connection/options.js';
import type { ClientStream, StreamHandlers } from '../connection/stream.js';
import { pause } from '../connection/timing.js';
import type { RegionOptions } from './options.js';

/** The pause between two queries of the standby, and the timeout of each. */
const POLL_MS = 1_000;

/**
 * States: at the primary; at the standby. It never returns to the primary, which may come back with a history that the
 * region has abandoned.
 */
export class FailoverConnection implements OwnConnection {
  readonly #region: string;
  readonly #standby: EndpointsConnection | undefined;
  readonly #closing = new AbortController();
  /** Each ends one open stream to the primary. */
  readonly #streams = new Set<() => void>();
  #current: EndpointsConnection;
  /** Resolves after the first query of the standby, which the first request starts. */
  #firstPoll: Promise<void> | undefined;

  /** Throws TypeError for an invalid endpoint or option. */
  constructor(region: string, { prefixes: _, standby, ...options }: RegionOptions) {
    this.#region = region;
    this.#current = new EndpointsConnection(options);
    this.#standby = standby && new EndpointsConnection({ ...options, endpoints: standby });
  }

  get environment(): ClientEnvironment {
    return this.#current.environment;
  }

  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  get hasFailedOver(): boolean {
    return this.#current === this.#standby;
  }

  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: UnaryOptions,
    onUncertain?: () => void,
  ): Promise<Res> {
    return this.#use((connection) => connection.unary(method, request, kind, options, onUncertain));
  }

  stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
    options?: StreamOptions,
  ): Promise<ClientStream<ReqInit>> {
    return this.#use(async (connection) => {
      const onEnd: typeof handlers.onEnd = (error) => {
        this.#streams.delete(interrupt);
        handlers.onEnd(error);
      };
      const close = (): void => {
        this.#streams.delete(interrupt);
        stream.close();
      };
      const interrupt = (): void => {
        close();
        handlers.onEnd(regionalErrors.failedOver(this.#region));
      };
      const stream = await connection.stream(method, { ...handlers, onEnd }, signal, options);
      if (connection !== this.#current) {
        stream.close();
        throw regionalErrors.failedOver(this.#region);
      }
      this.#streams.add(interrupt);
      return { ...stream, close };
    });
  }

  async #use<T>(send: (connection: OwnConnection) => Promise<T>): Promise<T> {
    // A process that starts after a failover must not use a primary that has come back.
    if (this.#standby !== undefined) {
      this.#firstPoll ??= this.#poll(this.#standby);
      await this.#firstPoll;
    }
    const connection = this.#current;
    try {
      return await send(connection);
    } catch (error) {
      // The primary's requests were cancelled, but callers must treat that as an outage.
      throw connection === this.#current ? error : regionalErrors.failedOver(this.#region);
    }
  }

  async #poll(standby: EndpointsConnection): Promise<void> {
    const { signal } = this.#closing;
    const described = await standby
      .unary(ServerService.describe, {}, 'read', { timeoutMs: POLL_MS, signal })
      .catch(() => undefined);
    if (described?.promoted !== true) {
      pause(this.environment, POLL_MS, signal).then(
        () => this.#poll(standby),
        () => {},
      );
      return;
    }
    const primary = this.#current;
    this.#current = standby;
    for (const interrupt of [...this.#streams]) interrupt();
    primary.close();
  }

  forgetCapabilities(): void {
    this.#current.forgetCapabilities();
  }

  close(): void {
    this.#closing.abort();
    this.#current.close();
    this.#standby?.close();
  }
}
