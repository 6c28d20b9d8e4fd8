// A connection that notices when the cluster behind its endpoints has been restored, recovered, rolled back or replaced
// (docs/design/membership.md).
//
// Invariant: the binding has ended before the caller sees a response from a cluster with another ID. Writes, watches
// and keep-alives name their incarnation, so that a member also refuses them if only the incarnation ID has changed.
// A rollback changes neither, so it ends the binding only a round trip after the first response.

import { ServerService, SessionsService } from '../../../proto/gen/hexkeep.js';
import { KVService, LeaseService, type ResponseHeader, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { INCARNATION } from '../../../proto/metadata.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { Code, clientErrors, errors, RpcError, recognise } from '../../errors.js';
import { waitForShared } from '../base/cancellation.js';
import type { ClientEnvironment } from '../base/environment.js';
import { sharingTimeout } from '../base/serial.js';
import { ClusterBinding, type Sighting } from './cluster-binding.js';
import { type Connection, type OwnConnection, STANDING_STREAMS } from './connection.js';
import type { Endpoint } from './endpoints.js';
import { bindingsOfGuards, failGuards } from './guard.js';
import type { CallKind, CallOptions, ConnectionOptions, UnaryOptions } from './options.js';
import { RollbackCheck } from './rollback-check.js';
import type { ClientStream, StreamHandlers } from './stream.js';

const DESCRIBE_TIMEOUT_MS = 5_000;
const DESCRIBE_RETRY_MS = 1_000;
/** How often a cluster that reports no incarnation ID is asked again. It reports one after an upgrade. */
const DESCRIBE_EVERY_MS = 60_000;

const GRANTS: ReadonlySet<string> = new Set([LeaseService.leaseGrant.path, SessionsService.grant.path]);

const isRefusal = (error: unknown): boolean =>
  error instanceof RpcError && errors.otherIncarnation.is(recognise(error));

/** Returns the cluster ID of a response, unless `binding` covers it or it has none. */
function foreignIdOf(response: unknown, binding: ClusterBinding): bigint | undefined {
  const clusterId = (response as { header?: ResponseHeader }).header?.clusterId ?? 0n;
  return clusterId === 0n || binding.covers(clusterId) ? undefined : clusterId;
}

export type ClosableConnection = Connection & { close(): void };

/** Closing the result closes `base`. */
export const detectingRestores = (base: OwnConnection, { detectRestores }: ConnectionOptions): ClosableConnection =>
  detectRestores === false ? base : new RestoreDetection(base);

class RestoreDetection implements Connection {
  readonly environment: ClientEnvironment;
  readonly #base: OwnConnection;
  readonly #closing = new AbortController();
  #binding = new ClusterBinding();
  #rollbacks: RollbackCheck;
  #describeAtMs = Number.NEGATIVE_INFINITY;
  /** The Describe requests in flight. Concurrent responses from one member share one. */
  readonly #describing = new Map<Endpoint | undefined, Promise<Sighting | undefined>>();

  constructor(base: OwnConnection) {
    this.#base = base;
    this.environment = base.environment;
    this.#rollbacks = this.#checkOf(this.#binding);
  }

  #checkOf(asked: ClusterBinding): RollbackCheck {
    return new RollbackCheck(this.#base, asked, this.#closing.signal, async (endpoint) => {
      const described = await this.#describe(endpoint);
      // A standby may lag, and its promotion decides which history it continues.
      if (described?.isStandby !== true) this.#end(asked, described ?? { clusterId: 0n });
    });
  }

  get closed(): boolean {
    return this.#base.closed;
  }

  partitionOfPrefix(prefix: Uint8Array): number | undefined {
    return this.#base.partitionOfPrefix?.(prefix);
  }

  get tracer(): Connection['tracer'] {
    return this.#base.tracer;
  }

  get binding(): ClusterBinding {
    return this.#binding;
  }

  /** A refused request is sent again, with guards that are false, so that a transaction takes its failure branch. */
  async unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: UnaryOptions = {},
    onUncertain?: () => void,
  ): Promise<Res> {
    if (GRANTS.has(method.path)) this.#learnId();
    const asked = this.#binding;
    const rollbacks = this.#rollbacks;
    const isTxn = method.path === KVService.txn.path;
    // A guard may come from another client, so it is not always of `asked`.
    const guarded = isTxn ? bindingsOfGuards(request as TxnRequestInit) : [];
    const failing = (isStale: (of: ClusterBinding) => boolean): ReqInit =>
      guarded.some(isStale) ? (failGuards(request as TxnRequestInit, isStale) as ReqInit) : request;
    const live = guarded.filter(({ isOver }) => !isOver);
    const named = live.length > 0 ? live : isTxn || kind !== 'read' ? [asked] : [];
    const names = named.flatMap(({ name }) => name ?? []).join();
    const metadata = names === '' ? options.metadata : { ...options.metadata, [INCARNATION]: names };
    const route: { endpoint?: Endpoint } = {};
    const remaining = sharingTimeout(this.environment, options);
    const keys = rollbacks.keysOf(method.path, request);
    let response: Res;
    try {
      const sent = failing(({ isOver }) => isOver);
      response = await this.#base.unary(method, sent, kind, { ...options, metadata, route }, onUncertain);
    } catch (error) {
      // If the refusal is only the cause, an earlier attempt may be part of the restored state, and must not be repeated.
      if (!isRefusal(error) && !isRefusal((error as Error).cause)) throw error;
      if (named.includes(asked))
        await this.#within(remaining(), kind, this.#investigate(asked, route.endpoint, undefined));
      if (!isRefusal(error)) throw error;
      const unguarded = failing(() => true);
      response = await this.#base.unary(method, unguarded, kind, { ...options, ...remaining(), route }, onUncertain);
    }
    const foreignId = foreignIdOf(response, asked);
    if (foreignId !== undefined)
      await this.#within(remaining(), kind, this.#investigate(asked, route.endpoint, foreignId));
    rollbacks.received(route.endpoint, method.path, response, keys);
    return response;
  }

  /** Waits for `work` within the limits of a call whose request has been sent. */
  async #within(options: CallOptions, kind: CallKind, work: Promise<void>): Promise<void> {
    await waitForShared(this.environment, work, options, 'the cluster has not identified itself yet').catch(
      (error: RpcError) => {
        throw kind === 'read' ? error : clientErrors.unknownOutcome(error);
      },
    );
  }

  /** A watch or keep-alive stream that reaches another cluster ends with UNAVAILABLE, and its owner opens a new one. */
  async stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
  ): Promise<ClientStream<ReqInit>> {
    if (!STANDING_STREAMS.has(method.path)) return this.#base.stream(method, handlers, signal);
    const asked = this.#binding;
    const rollbacks = this.#rollbacks;
    const route: { endpoint?: Endpoint } = {};
    let isClosed = false;
    const redirect = async (clusterId: bigint | undefined): Promise<void> => {
      stream.close();
      await this.#investigate(asked, route.endpoint, clusterId);
      if (!isClosed) handlers.onEnd(clientErrors.otherCluster());
    };
    const onMessage = (message: Res): void => {
      const foreignId = foreignIdOf(message, asked);
      if (foreignId !== undefined || asked.isOver) return void redirect(foreignId);
      this.#learnId();
      rollbacks.received(route.endpoint, method.path, message);
      handlers.onMessage(message);
    };
    const onEnd = (error: RpcError | undefined): void => {
      if (isRefusal(error)) return void redirect(undefined);
      if (error !== undefined) rollbacks.interrupted();
      handlers.onEnd(error);
    };
    const metadata = asked.name === undefined ? undefined : { [INCARNATION]: asked.name };
    const stream = await this.#base.stream(method, { ...handlers, onMessage, onEnd }, signal, { metadata, route });
    // Asked ahead of the stream's first request, because the cluster may stop right after its first response.
    this.#learnId();
    const close = (): void => {
      isClosed = true;
      stream.close();
    };
    const send = (request: ReqInit): void => {
      rollbacks.sent(request);
      stream.send(request);
    };
    return { ...stream, send, close };
  }

  /** Fetches the incarnation ID in the background. Only a client with leases or watches needs it. */
  #learnId(): void {
    const asked = this.#binding;
    if (asked.hasId || this.#describing.has(undefined) || this.environment.nowMs() < this.#describeAtMs) return;
    void this.#describe(undefined).then((sighting) => {
      this.#describeAtMs = this.environment.nowMs() + (sighting === undefined ? DESCRIBE_RETRY_MS : DESCRIBE_EVERY_MS);
      if (sighting !== undefined && sighting.clusterId !== 0n) this.#sighted(asked, sighting);
    });
  }

  /**
   * Asks a member whether its cluster continues `asked`, after it has refused a request or responded with `clusterId`. If
   * it does not say so, `asked` ends.
   */
  async #investigate(
    asked: ClusterBinding,
    endpoint: Endpoint | undefined,
    clusterId: bigint | undefined,
  ): Promise<void> {
    if (asked.isOver) return;
    const described = await this.#describe(endpoint);
    const isOfMember = described !== undefined && described.clusterId === (clusterId ?? described.clusterId);
    this.#sighted(asked, isOfMember ? described : { clusterId: clusterId ?? 0n });
    this.#base.forgetCapabilities();
  }

  /** Resolves to undefined if the member does not respond. */
  #describe(endpoint: Endpoint | undefined): Promise<Sighting | undefined> {
    const pending = this.#describing.get(endpoint);
    if (pending !== undefined) return pending;
    const options = { timeoutMs: DESCRIBE_TIMEOUT_MS, signal: this.#closing.signal, endpoint };
    const described = this.#base
      .unary(ServerService.describe, {}, 'read', options)
      .catch(({ code }: RpcError) => (code === Code.unimplemented ? { clusterId: 0n } : undefined))
      .finally(() => this.#describing.delete(endpoint));
    this.#describing.set(endpoint, described);
    return described;
  }

  /** A response to a request of an earlier binding may come from that cluster, so it proves nothing. */
  #sighted(asked: ClusterBinding, sighting: Sighting): void {
    if (!asked.isOver && (sighting.clusterId === 0n || !asked.admits(sighting))) this.#end(asked, sighting);
  }

  /** Every way of going back in time ends here. `next` describes the cluster that the client has reached. */
  #end(asked: ClusterBinding, next: Sighting): void {
    if (asked.isOver || this.closed) return;
    this.#binding = new ClusterBinding();
    this.#rollbacks = this.#checkOf(this.#binding);
    if (next.clusterId !== 0n) this.#binding.admits(next);
    this.#describeAtMs = Number.NEGATIVE_INFINITY;
    asked.end();
  }

  close(): void {
    this.#closing.abort();
    this.#base.close();
  }
}
