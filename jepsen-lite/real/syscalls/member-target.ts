// Sends the model's requests to real members, over TLS and with a login, without the retries of the client library.

import { WatchRequest, WatchResponse, WatchService } from '../../../proto/gen/rpc.js';
import type { Channel } from '../../../src/client/base/environment.js';
import { grpcEnvironment } from '../../../src/client/connection/grpc-environment.js';
import { Code, RpcError } from '../../../src/errors.js';
import { realClock, realTimers } from '../../../src/runtime/real.js';
import { callOnce } from '../../search/cluster/plain-calls.js';
import type { Dice } from '../../search/model/profile.js';
import type { Metadata, Request, Response, Target, WatchConnection, WatchListener } from '../../search/model/target.js';
import type { RealCluster } from '../cluster.js';

/** Long enough for a list of all keys on a busy machine. */
const CALL_MS = 30_000;
const SETTINGS = { keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000, connectTimeoutMs: CALL_MS };
const RUNTIME = { clock: realClock, timers: realTimers };
/** ALREADY_EXISTS means that a compaction has overtaken the reads of a write. */
const TOLERATED: readonly Code[] = [
  Code.unavailable,
  Code.deadlineExceeded,
  Code.resourceExhausted,
  Code.alreadyExists,
];
/** How grpc-js reports a connection that ends during a call. */
const CONNECTION_LOST = /^Call cancelled$|^Received RST_STREAM|^Write error/;

export interface MemberTargetParts {
  readonly cluster: RealCluster;
  readonly dice: Dice;
  /** The member whose calls fail. It gets most of the requests. */
  readonly faulted: string;
  readonly token: string;
  readonly isOnePartition: boolean;
}

export class MemberTarget implements Target {
  readonly isOnePartition: boolean;
  /** The requests that must go to a certain member. */
  readonly pinned = new WeakMap<Request, string>();
  /** Errors after which a client would not try another member. They are anomalies, but the workload can go on. */
  readonly finalErrors = new Set<string>();
  readonly #parts: MemberTargetParts;
  readonly #channels = new Map<string, Channel>();
  #isClosed = false;

  constructor(parts: MemberTargetParts) {
    this.#parts = parts;
    this.isOnePartition = parts.isOnePartition;
  }

  #channel(name: string): Channel {
    const { network, security } = this.#parts.cluster;
    return this.#channels.getOrInsertComputed(name, () =>
      grpcEnvironment.channel(network.clientAddress(name), { ...SETTINGS, tls: security?.worker.tls }, () => {}),
    );
  }

  isConnected(name: string): boolean {
    return this.#channel(name).connect();
  }

  /** Prefers a member that is connected. */
  #anyMember(): string {
    const { cluster, dice, faulted } = this.#parts;
    const connected = [...cluster.names, faulted, faulted, faulted].filter((name) => this.isConnected(name));
    return dice.pick(connected.length > 0 ? connected : cluster.names);
  }

  call(one: Request, metadata: Metadata): Promise<Response> {
    const channel = this.#channel(this.pinned.get(one) ?? this.#anyMember());
    return callOnce(RUNTIME, channel, one, CALL_MS, { ...metadata, token: this.#parts.token });
  }

  tolerates(error: unknown): boolean {
    if (!(error instanceof RpcError)) return false;
    if (!TOLERATED.includes(error.code) && !CONNECTION_LOST.test(error.message))
      this.finalErrors.add(`a request failed with code ${error.code}: ${error.message}`);
    return true;
  }

  /** A client cannot know. The checker still requires current data, and excuses only the header of a read. */
  lacksSequencer(): boolean {
    return !this.isOnePartition;
  }

  watch(listener: WatchListener): WatchConnection {
    const stream = this.#channel(this.#anyMember()).stream(
      WatchService.watch.path,
      false,
      {
        onMessage: (bytes): void => void (listener.response(WatchResponse.decode(bytes)) || stream.pause()),
        onEnd: () => this.#isClosed || listener.ended(),
      },
      { token: this.#parts.token },
    );
    return {
      send: (request) => stream.send(WatchRequest.encode(request)),
      resume: stream.resume,
      close: stream.cancel,
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const channel of this.#channels.values()) channel.close();
  }
}
