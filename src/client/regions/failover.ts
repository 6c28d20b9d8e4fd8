// A connection to a region's cluster, which follows the operator's promotions and switchovers between it and its standby.

import { type DescribeResponse, ServerService } from '../../../proto/gen/hexkeep.js';
import { type ClusterIdentity, isSameHistory } from '../../../proto/identity.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { regionalErrors } from '../../errors/regional-client.js';
import { errors, type RpcError } from '../../errors.js';
import { EndpointsConnection, type OwnConnection } from '../connection/connection.js';
import type { ClientEnvironment } from '../connection/environment.js';
import {
  CALL_TIMEOUT_MS_DEFAULT,
  type CallKind,
  type ConnectionOptions,
  type StreamOptions,
  type UnaryOptions,
} from '../connection/options.js';
import { waitForShared } from '../connection/serial.js';
import type { ClientStream, StreamHandlers } from '../connection/stream.js';
import { pause } from '../connection/timing.js';
import type { RegionOptions } from './options.js';

/** The pause between two queries of the other cluster, and the timeout of each. */
const POLL_MS = 1_000;
/** The pause before a request that a switchover has refused is sent again. */
const RESEND_MS = 100;

/** The request had no effect, and one of the two clusters is probably about to take over. */
export const isFenced = (error: unknown): boolean =>
  errors.switchedOver.is(error) || errors.corrupt.is(error) || errors.standbyReadOnly.is(error);

/**
 * States: at the primary; at the standby. It leaves the standby only for a cluster that is known to be newer, because the
 * old primary may come back with a history that the region has abandoned.
 */
export class FailoverConnection implements OwnConnection {
  readonly #region: string;
  readonly #options: ConnectionOptions;
  readonly #standby: readonly string[] | undefined;
  readonly #onMove: (isForced: boolean) => void;
  readonly #closing = new AbortController();
  /** Each ends one open stream to the current cluster. */
  readonly #streams = new Set<(reason: RpcError) => void>();
  #current: EndpointsConnection;
  /** Undefined without a standby. */
  #other: EndpointsConnection | undefined;
  #isAtStandby = false;
  /** The cluster that the client last used at the standby's endpoints. */
  #promoted: ClusterIdentity | undefined;
  /** The other cluster has been a read-only standby since the last move, so its promotion is the newer one. */
  #hasFollowed = false;
  /** Resolves after the first query of the standby, which the first request starts. */
  #firstPoll: Promise<void> | undefined;
  #hasPolled = false;
  #query: Promise<void> | undefined;

  /**
   * `onMove` is called once requests go to the other cluster. After a forced promotion, that may lack the latest writes.
   * Throws TypeError for an invalid endpoint or option.
   */
  constructor(
    region: string,
    { prefixes: _, standby, ...options }: RegionOptions,
    onMove: (isForced: boolean) => void = () => {},
  ) {
    this.#onMove = onMove;
    this.#region = region;
    this.#options = options;
    this.#standby = standby;
    this.#current = new EndpointsConnection(options);
    this.#other = this.#connectOther();
  }

  #connectOther(): EndpointsConnection | undefined {
    const endpoints = this.#isAtStandby ? this.#options.endpoints : this.#standby;
    return endpoints && new EndpointsConnection({ ...this.#options, endpoints });
  }

  get environment(): ClientEnvironment {
    return this.#current.environment;
  }

  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  get hasFailedOver(): boolean {
    return this.#isAtStandby;
  }

  /** During a switchover, the request waits for the other cluster until its deadline. */
  async unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    given: UnaryOptions = {},
    onUncertain?: () => void,
  ): Promise<Res> {
    const { environment } = this;
    const deadlineMs =
      environment.nowMs() + (given.timeoutMs ?? this.#options.callTimeoutMs ?? CALL_TIMEOUT_MS_DEFAULT);
    const remaining = (): number => Math.max(1, deadlineMs - environment.nowMs());
    let options = given;
    if (!this.#hasPolled) {
      await this.#awaitFirstPoll(given);
      if (given.timeoutMs !== undefined) options = { ...given, timeoutMs: remaining() };
    }
    for (;;) {
      try {
        return await this.#use((connection) => connection.unary(method, request, kind, options, onUncertain));
      } catch (error) {
        if (this.#other === undefined || !isFenced(error) || deadlineMs - environment.nowMs() < 2 * RESEND_MS)
          throw error;
      }
      void this.#ask();
      await pause(environment, RESEND_MS, given.signal);
      options = { ...given, endpoint: undefined, timeoutMs: remaining() };
    }
  }

  async stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
    options?: StreamOptions,
  ): Promise<ClientStream<ReqInit>> {
    if (!this.#hasPolled) await this.#awaitFirstPoll(signal === undefined ? {} : { signal });
    return this.#use(async (connection) => {
      const onEnd: typeof handlers.onEnd = (error) => {
        this.#streams.delete(interrupt);
        if (errors.switchingOver.is(error)) void this.#ask();
        handlers.onEnd(error);
      };
      const close = (): void => {
        this.#streams.delete(interrupt);
        stream.close();
      };
      const interrupt = (reason: RpcError): void => {
        close();
        handlers.onEnd(reason);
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

  /** Resolves when `hasFailedOver` accounts for an earlier promotion, or the standby has failed to respond. */
  locate(): Promise<void> {
    this.#firstPoll ??= this.#poll();
    return this.#firstPoll;
  }

  /** A process that starts after a failover must not use a primary that has come back. */
  async #awaitFirstPoll(options: UnaryOptions): Promise<void> {
    if (this.#other !== undefined)
      await waitForShared(this.environment, this.locate(), options, 'the standby has not responded yet');
    this.#hasPolled = true;
  }

  async #use<T>(send: (connection: OwnConnection) => Promise<T>): Promise<T> {
    const connection = this.#current;
    try {
      return await send(connection);
    } catch (error) {
      // The former cluster's requests were cancelled, but callers must treat that as an outage.
      throw connection === this.#current || isFenced(error) ? error : regionalErrors.failedOver(this.#region);
    }
  }

  async #poll(): Promise<void> {
    await this.#ask();
    pause(this.environment, POLL_MS, this.#closing.signal).then(
      () => this.#poll(),
      () => {},
    );
  }

  /** Queries the other cluster, and moves to it if it has taken over. Concurrent callers share one query. */
  async #ask(): Promise<void> {
    const other = this.#other;
    this.#query ??= other
      ?.unary(ServerService.describe, {}, 'read', { timeoutMs: POLL_MS, signal: this.#closing.signal })
      .then(
        (described) => {
          this.#hasFollowed ||= described.isStandby;
          if (!this.closed && this.#hasTakenOver(described)) this.#move(other, described);
        },
        () => {},
      )
      .finally(() => {
        this.#query = undefined;
      });
    await this.#query;
  }

  #hasTakenOver(other: DescribeResponse): boolean {
    if (!other.promoted) return false;
    const known = this.#promoted;
    if (known === undefined || this.#hasFollowed) return true;
    if (!this.#isAtStandby) return !isSameHistory(known, other);
    const source = { clusterId: other.sourceClusterId, incarnationId: other.sourceIncarnationId };
    return source.clusterId !== 0n && isSameHistory(known, source);
  }

  #move(to: EndpointsConnection, described: DescribeResponse): void {
    const former = this.#current;
    this.#current = to;
    this.#isAtStandby = !this.#isAtStandby;
    if (this.#isAtStandby) this.#promoted = described;
    this.#hasFollowed = false;
    this.#other = this.#connectOther();
    const isForced = described.sourceClusterId === 0n;
    // A session with a grace period outlives only a deliberate end of its stream.
    for (const interrupt of [...this.#streams])
      interrupt(isForced ? regionalErrors.failedOver(this.#region) : errors.switchingOver());
    const close = (): void => former.close();
    // After a switchover, the requests in flight are about to be refused, which lets them be sent again.
    if (isForced) close();
    else pause(this.environment, POLL_MS, this.#closing.signal).then(close, close);
    this.#onMove(isForced);
  }

  forgetCapabilities(): void {
    this.#current.forgetCapabilities();
  }

  close(): void {
    this.#closing.abort();
    this.#current.close();
    this.#other?.close();
  }
}
