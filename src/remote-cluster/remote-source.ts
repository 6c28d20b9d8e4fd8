// The change stream of another Hexkeep cluster, read through its Changes service (docs/design/backup.md).

import { ChangeBatch, type ChangesFragment, type ChangesRequestInit, ChangesService } from '../../proto/gen/changes.js';
import { SnapshotBlock } from '../../proto/gen/snapshot.js';
import type { ChangeSource, Copied, SourceOptions, SourceStatus } from '../backup/changes/source.js';
import { whenAborted } from '../client/base/cancellation.js';
import { pause } from '../client/base/timing.js';
import { type Connection, EndpointsConnection } from '../client/connection/connection.js';
import type { ConnectionOptions } from '../client/connection/options.js';
import { Code, clientErrors, errors, RpcError, recognise } from '../errors.js';
import { untilAborted } from '../runtime/until-aborted.js';

export type SourceIdentity = Pick<SourceStatus, 'clusterId' | 'incarnation'>;

export interface RemoteOptions extends SourceOptions {
  /** Called with the name of the member's key before encrypted data is read. It throws to refuse the copy. */
  readonly onEncrypted?: ((keyName: string) => void) | undefined;
}

/** An idle member sends a batch every second. After this long without one, another endpoint is tried. */
const SILENCE_MS_MAX = 10_000;
/** Consecutive failures after which `follow` gives up, so that its caller can report the outage. */
const FAILURES_MAX = 5;
const RETRY_PAUSE_MS = 200;

/**
 * Opens its own connection. Every request is rejected with changesOfOtherCluster unless it reaches the `expected`
 * cluster, by default the first one that responds. Throws TypeError for an invalid option.
 */
export function remoteSource(
  options: ConnectionOptions,
  expected?: SourceIdentity,
  reading?: RemoteOptions,
): ChangeSource {
  const connection = new EndpointsConnection(options);
  return new RemoteSource(connection, expected, () => connection.close(), reading);
}

/** Like `remoteSource`, over a connection that the caller closes. */
export const sourceOver = (connection: Connection, expected?: SourceIdentity, options?: RemoteOptions): ChangeSource =>
  new RemoteSource(connection, expected, () => {}, options);

class RemoteSource implements ChangeSource {
  readonly #connection: Connection;
  readonly #disconnect: () => void;
  readonly #options: SourceOptions;
  readonly #onEncrypted: RemoteOptions['onEncrypted'];
  readonly #closing = new AbortController();
  /** 0 means not known yet. */
  #identity: { readonly clusterId: bigint; readonly incarnationId: bigint };

  constructor(
    connection: Connection,
    expected: SourceIdentity | undefined,
    disconnect: () => void,
    { onEncrypted, ...options }: RemoteOptions = {},
  ) {
    this.#onEncrypted = onEncrypted;
    this.#options = options;
    this.#connection = connection;
    this.#disconnect = disconnect;
    this.#identity = { clusterId: expected?.clusterId ?? 0n, incarnationId: expected?.incarnation ?? 0n };
  }

  async status(signal: AbortSignal, skips = 0): Promise<SourceStatus> {
    const status = await this.#connection.unary(ChangesService.status, { ...this.#identity, skips }, 'read', {
      signal,
    });
    const { clusterId, incarnationId, ...rest } = status;
    this.#identity = { clusterId, incarnationId };
    return { clusterId, incarnation: incarnationId, ...rest };
  }

  async #checkBeforeReading(signal: AbortSignal): Promise<void> {
    const { encryptionKey } = await this.status(signal);
    if (encryptionKey) this.#onEncrypted?.(encryptionKey);
  }

  async noteCopied(copied: Copied, signal: AbortSignal): Promise<void> {
    await this.#connection.unary(ChangesService.status, { ...this.#identity, copied }, 'read', { signal });
  }

  /** A snapshot cannot continue on another member, so the caller must start again after a failure. */
  base(given: AbortSignal): AsyncGenerator<SnapshotBlock, void, void> {
    return untilAborted([given, this.#closing.signal], (signal) => this.#base(signal));
  }

  follow(
    from: number,
    given: AbortSignal,
    beforeResume?: () => Promise<unknown>,
  ): AsyncGenerator<ChangeBatch, void, void> {
    return untilAborted([given, this.#closing.signal], (signal) => this.#follow(from, signal, beforeResume));
  }

  async *#base(signal: AbortSignal): AsyncGenerator<SnapshotBlock, void, void> {
    await this.#checkBeforeReading(signal);
    // The member may first have to fetch partitions from others, so there is no limit on silence.
    for await (const bytes of this.#messages(ChangesService.base, { ...this.#identity, ...this.#options }, signal)) {
      yield SnapshotBlock.decode(bytes);
    }
  }

  async *#follow(
    from: number,
    signal: AbortSignal,
    beforeResume?: () => Promise<unknown>,
  ): AsyncGenerator<ChangeBatch, void, void> {
    let after = from;
    for (let failures = 0; !signal.aborted;) {
      try {
        if (failures > 0) await pause(this.#connection.environment, RETRY_PAUSE_MS, signal);
        // This request has a deadline, so it fails if no endpoint is reachable. It also renews an expired token.
        await this.#checkBeforeReading(signal);
        if (failures > 0) await beforeResume?.();
        const request = { ...this.#identity, ...this.#options, after };
        for await (const bytes of this.#messages(ChangesService.follow, request, signal, SILENCE_MS_MAX)) {
          const batch = ChangeBatch.decode(bytes);
          if (batch.after !== after) {
            throw clientErrors.malformedResponse(
              new Error(`the change stream continues after revision ${batch.after} instead of ${after}`),
            );
          }
          after = batch.revision;
          failures = 0;
          yield batch;
        }
        throw errors.stopped();
      } catch (error) {
        if (signal.aborted) return;
        const code = error instanceof RpcError ? error.code : undefined;
        const isTransient = code === Code.unavailable || code === Code.unauthenticated;
        if (!isTransient || ++failures >= FAILURES_MAX) throw error;
      }
    }
  }

  /** Yields the reassembled messages of one stream. It stops reading while the consumer is busy. */
  async *#messages(
    method: typeof ChangesService.base | typeof ChangesService.follow,
    request: ChangesRequestInit,
    signal: AbortSignal,
    silenceMsMax?: number,
  ): AsyncGenerator<Uint8Array, void, void> {
    const queue: ChangesFragment[] = [];
    let end: RpcError | 'complete' | undefined;
    let wake: (() => void) | undefined;
    const finish = (reason: RpcError | 'complete'): void => {
      end ??= reason;
      wake?.();
    };
    const onMessage = (fragment: ChangesFragment): void => {
      queue.push(fragment);
      stream.pause();
      wake?.();
    };
    const onEnd = (error: RpcError | undefined): void => finish(error === undefined ? 'complete' : recognise(error));
    const stream = await this.#connection.stream(method, { onMessage, onEnd }, signal);
    const stopListening = whenAborted(signal, () => finish(clientErrors.canceled()));
    const onSilence = (): void => {
      stream.distrust();
      finish(errors.timeout());
    };
    try {
      stream.send(request);
      stream.finish();
      for (const pieces: Uint8Array[] = []; ;) {
        const fragment = queue.shift();
        if (fragment !== undefined) {
          pieces.push(fragment.data);
          if (fragment.last) yield Buffer.concat(pieces.splice(0));
          continue;
        }
        if (end === 'complete') return;
        if (end !== undefined) throw end;
        const timer =
          silenceMsMax === undefined ? undefined : this.#connection.environment.after(silenceMsMax, onSilence);
        await new Promise<void>((resolve) => {
          wake = resolve;
          stream.resume();
        });
        timer?.cancel();
      }
    } finally {
      stopListening();
      stream.close();
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#disconnect();
  }
}
