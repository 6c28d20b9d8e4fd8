// The requests that following a running etcd needs (docs/design/recovery.md).

import { ServerService } from '../../proto/gen/hexkeep.js';
import { KVService, LeaseService, MaintenanceService, type ResponseHeader } from '../../proto/gen/rpc.js';
import type { SnapshotLease } from '../../proto/gen/snapshot.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import { plainLease } from '../backup/etcd/schema.js';
import { whenAborted } from '../client/base/cancellation.js';
import { type Connection, EndpointsConnection } from '../client/connection/connection.js';
import type { ConnectionOptions } from '../client/connection/options.js';
import type { ClientStream } from '../client/connection/stream.js';
import { openSpoolFile } from '../disk/spool-file.js';
import { Code, clientErrors, errors, RpcError, recognise } from '../errors.js';
import type { TemporaryFile } from '../runtime/ports.js';

/** The lowest key. As the end of a range, it means no upper bound. */
export const ZERO = Buffer.of(0);
const CONCURRENT_REQUESTS_MAX = 32;
/** A stream is paused while this many bytes wait for its consumer. */
const QUEUED_BYTES_MAX = 1024 * 1024;
/** A stream that owes data and sends none for this long is given up, and another endpoint is preferred. */
export const SILENCE_MS_MAX = 10_000;

/** Also accepts a command's error that has such a response as its cause. */
export const isUnimplemented = (error: unknown): boolean =>
  error instanceof RpcError ? error.code === Code.unimplemented : Error.isError(error) && isUnimplemented(error.cause);

/** Finds out which server runs at the endpoints. It needs no login. Rejects with RpcError if none responds. */
export async function detectServer(options: ConnectionOptions, signal?: AbortSignal): Promise<'etcd' | 'hexkeep'> {
  const connection = new EndpointsConnection(options);
  try {
    await connection.unary(ServerService.describe, {}, 'read', signal === undefined ? {} : { signal });
    return 'hexkeep';
  } catch (error) {
    if (isUnimplemented(error)) return 'etcd';
    throw error;
  } finally {
    connection.close();
  }
}

/** Maps the items with a bounded number of requests in flight. */
export async function mapConcurrently<T, R>(items: readonly T[], request: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += CONCURRENT_REQUESTS_MAX) {
    results.push(...(await Promise.all(items.slice(at, at + CONCURRENT_REQUESTS_MAX).map(request))));
  }
  return results;
}

/** The responses of a stream, read at the consumer's pace. The caller must close it. */
export class Responses<Res> {
  readonly #connection: Connection;
  #stream: ClientStream<never> | undefined;
  #queue: Res[] = [];
  #bytes = 0;
  #end: RpcError | 'complete' | undefined;
  #wake: (() => void) | undefined;
  #stopListening: (() => void) | undefined;

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  static async open<Req, ReqInit, Res, ResInit>(
    connection: Connection,
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    bytesOf: (response: Res) => number,
    signal: AbortSignal,
  ): Promise<Responses<Res>> {
    const responses = new Responses<Res>(connection);
    const onMessage = (response: Res): void => {
      responses.#queue.push(response);
      responses.#bytes += bytesOf(response);
      if (responses.#bytes >= QUEUED_BYTES_MAX) responses.#stream?.pause();
      responses.wake();
    };
    const onEnd = (error: RpcError | undefined): void => {
      responses.#end ??= error === undefined ? 'complete' : recognise(error);
      responses.wake();
    };
    const stream = await connection.stream(method, { onMessage, onEnd }, signal);
    responses.#stream = stream;
    responses.#stopListening = whenAborted(signal, () => onEnd(clientErrors.canceled()));
    stream.send(request);
    if (!method.requestStream) stream.finish();
    return responses;
  }

  /** Returns the queued responses, after waiting up to `waitMs` for one; undefined at the end. Throws RpcError. */
  async take(waitMs: number): Promise<Res[] | undefined> {
    if (this.#queue.length === 0 && this.#end === undefined && waitMs > 0) {
      const timer = this.#connection.environment.after(waitMs, () => this.wake());
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      timer.cancel();
    }
    if (this.#queue.length === 0 && this.#end !== undefined) {
      if (this.#end === 'complete') return undefined;
      throw this.#end;
    }
    const taken = this.#queue;
    this.#queue = [];
    this.#bytes = 0;
    this.#stream?.resume();
    return taken;
  }

  /** Ends the wait of `take` early. */
  wake(): void {
    this.#wake?.();
  }

  /** Makes the connection prefer other endpoints, and returns the error to throw. */
  silent(): RpcError {
    this.#stream?.distrust();
    return errors.timeout();
  }

  close(): void {
    this.#stopListening?.();
    this.#stream?.close();
  }
}

/** Methods reject with RpcError, and with changesOfOtherCluster if a response comes from another cluster. */
export class EtcdClient {
  readonly connection: Connection;
  /** 0 until the first response. */
  clusterId: bigint;
  readonly #temporaryFolder: string;

  constructor(connection: Connection, temporaryFolder: string, clusterId = 0n) {
    this.connection = connection;
    this.#temporaryFolder = temporaryFolder;
    this.clusterId = clusterId;
  }

  checkCluster(header: ResponseHeader | undefined): void {
    if (header === undefined || header.clusterId === 0n) return;
    this.clusterId ||= header.clusterId;
    if (header.clusterId !== this.clusterId) throw errors.changesOfOtherCluster();
  }

  async read<Req, ReqInit, Res extends { header: ResponseHeader | undefined }, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    signal: AbortSignal,
  ): Promise<Res> {
    const response = await this.connection.unary(method, request, 'read', { signal });
    this.checkCluster(response.header);
    return response;
  }

  /** The newest revision, from a linearizable read. */
  async revision(signal: AbortSignal): Promise<number> {
    return (await this.read(KVService.range, { key: ZERO, countOnly: true }, signal)).header?.revision ?? 0;
  }

  async isCompacted(revision: number, signal: AbortSignal): Promise<boolean> {
    try {
      await this.read(KVService.range, { key: ZERO, countOnly: true, revision }, signal);
      return false;
    } catch (error) {
      if (errors.compacted.is(error)) return true;
      throw error;
    }
  }

  /** Returns the oldest readable revision in [low, high], or `high`. etcd has no request that reports it. */
  async oldestRevision(low: number, high: number, signal: AbortSignal): Promise<number> {
    if (low >= high || !(await this.isCompacted(low, signal))) return low;
    let [compacted, readable] = [low, high];
    while (readable - compacted > 1) {
      const middle = compacted + Math.floor((readable - compacted) / 2);
      if (await this.isCompacted(middle, signal)) compacted = middle;
      else readable = middle;
    }
    return readable;
  }

  /** Returns those of the leases that exist, according to the leader. */
  async leases(ids: readonly bigint[], signal: AbortSignal): Promise<SnapshotLease[]> {
    const found = await mapConcurrently(ids, async (ID) => {
      const { grantedTTL } = await this.read(LeaseService.leaseTimeToLive, { ID }, signal);
      return plainLease(ID, grantedTTL);
    });
    return found.filter(({ ttl }) => ttl > 0);
  }

  /** Downloads a snapshot into an encrypted temporary file, which the caller must close. */
  async snapshot(signal: AbortSignal): Promise<TemporaryFile> {
    const file = await openSpoolFile(this.#temporaryFolder, 'the snapshot of etcd');
    let responses: Responses<{ blob: Uint8Array }> | undefined;
    try {
      responses = await Responses.open(this.connection, MaintenanceService.snapshot, {}, (r) => r.blob.length, signal);
      for (;;) {
        const taken = await responses.take(SILENCE_MS_MAX);
        if (taken === undefined) return file;
        if (taken.length === 0) throw responses.silent();
        await file.append(Buffer.concat(taken.map(({ blob }) => blob)));
      }
    } catch (error) {
      await file.close();
      throw error;
    } finally {
      responses?.close();
    }
  }
}
