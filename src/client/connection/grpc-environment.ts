// The outside world of a client on Node: its clock and timers, and gRPC channels. Messages are bytes
// already, errors are RpcErrors.

import { isIP } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { Code, type RpcError, tlsTrouble } from '../../errors.js';
import { NODE_TIMER_MS_MAX, startTimer } from '../../timer.js';
import {
  type CallMetadata,
  type CancellableCall,
  type Channel,
  type ChannelSettings,
  type ChannelStream,
  type ChannelStreamHandlers,
  type ClientEnvironment,
  errorOf,
} from './environment.js';
import { createCredentials } from './secure.js';

export const grpcEnvironment: ClientEnvironment = {
  nowMs: () => performance.now(),
  random: () => Math.random(),
  after: startTimer,
  defer: (fn) => void setImmediate(fn),
  channel: (address, settings, onChange) => new GrpcChannel(address, settings, onChange),
};

/** gRPC's timeouts have eight digits, of hours at most; it throws for a longer one. */
const TIMEOUT_MS_MAX = 99_999_999 * 3_600_000;

/** What gRPC says when a connection could not be made: the request never left. */
const NOT_SENT = /^No connection established|^Name resolution failed|^Failed to connect|^Channel closed before call/;

/** How that text goes on. */
const LAST_ERROR = /^No connection established\. Last error: (.*?)(?:\. Resolution note:.*)?$/s;
const TROUBLE_MS = 100;
const TLS_NAMES = { ca: 'tls.ca', own: 'tls.cert' };

const emptyMetadata = new grpc.Metadata();
/** etcd's word for "end this stream when you have no leader". */
const LEADER_METADATA = { hasleader: 'true' };

function toGrpc(metadata: CallMetadata): grpc.Metadata {
  const out = new grpc.Metadata();
  for (const [name, value] of Object.entries(metadata)) out.set(name, value);
  return out;
}

const view = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
const asBuffer = (bytes: Buffer): Buffer => bytes;

/** `retryable` in the result: the call is known to have had no effect. */
function toRpcError(error: grpc.ServiceError): RpcError {
  const text = error.details || error.message;
  return errorOf(error.code, text, error.code === Code.unavailable && NOT_SENT.test(text), { cause: error });
}

/** What a client asks a server's certificate for by an IP address: TLS names hosts only. */
const UNNAMED = 'address.invalid';

/** For a Unix socket it is the file's name without a `:port`, as in etcd's client. */
const hostOf = (address: string): string =>
  address.startsWith('unix:')
    ? address.replace(/^unix:(?:.*\/)?|:\d+$/g, '')
    : address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

const channelOptions = (settings: ChannelSettings): grpc.ChannelOptions => ({
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  'grpc.keepalive_time_ms': Math.min(settings.keepaliveTimeMs, NODE_TIMER_MS_MAX),
  'grpc.keepalive_timeout_ms': Math.min(settings.keepaliveTimeoutMs, NODE_TIMER_MS_MAX),
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.enable_channelz': 0,
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  // A server that comes back may have another address under its name. gRPC would ask for it every 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 1_000,
  // Endpoints of one client share no connection with those of another.
  'grpc.use_local_subchannel_pool': 1,
});

/** What is on this machine is reached straight: a proxy in the environment is for what lies outside (Go's rule). */
const isHere = (host: string): boolean => host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);

/** Added to the time that somebody may wait for a connection. */
const UNWANTED_MS = 1_000;

class GrpcChannel implements Channel {
  readonly #address: string;
  readonly #settings: ChannelSettings;
  readonly #credentials: grpc.ChannelCredentials;
  /** That its certificate must be for. */
  readonly #serverName: string;
  readonly #onChange: () => void;
  #made: grpc.Client | undefined;
  /** Runs while a connection is wanted that there is not. */
  #wanted: { cancel(): void } | undefined;

  constructor(address: string, settings: ChannelSettings, onChange: () => void) {
    this.#address = address;
    this.#settings = settings;
    this.#serverName = settings.tls?.serverName ?? hostOf(address);
    this.#credentials = createCredentials(settings.tls, this.#serverName);
    this.#onChange = onChange;
  }

  get #client(): grpc.Client {
    if (this.#made === undefined) {
      this.#made = new grpc.Client(this.#address, this.#credentials, {
        ...channelOptions(this.#settings),
        'grpc.enable_http_proxy': isHere(hostOf(this.#address)) ? 0 : 1,
        'grpc.ssl_target_name_override': isIP(this.#serverName) === 0 ? this.#serverName : UNNAMED,
      });
      this.#follow();
    }
    return this.#made;
  }

  #follow(): void {
    const channel = this.#made?.getChannel();
    if (channel === undefined) return;
    const state = channel.getConnectivityState(false);
    if (state === grpc.connectivityState.SHUTDOWN) return;
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => {
      this.#onChange();
      this.#follow();
    });
  }

  connect(): boolean {
    const isReady = this.#client.getChannel().getConnectivityState(true) === grpc.connectivityState.READY;
    this.#wanted?.cancel();
    this.#wanted = undefined;
    if (!isReady) this.#giveUpLater();
    return isReady;
  }

  /** gRPC tries for ever, and an address that does not even refuse would keep a process alive whose client was forgotten. */
  #giveUpLater(): void {
    const timer = startTimer(this.#settings.connectTimeoutMs + UNWANTED_MS, () => {
      if (this.#made?.getChannel().getConnectivityState(false) !== grpc.connectivityState.READY) this.close();
    });
    timer.unref();
    this.#wanted = timer;
  }

  get isUnreachable(): boolean {
    return this.#made?.getChannel().getConnectivityState(false) === grpc.connectivityState.TRANSIENT_FAILURE;
  }

  /** A call tells it: it fails at once while there is no connection. */
  async trouble(): Promise<string | undefined> {
    if (!this.isUnreachable) return undefined;
    const error = await new Promise<RpcError | undefined>((resolve) => {
      this.unary('/grpc.health.v1.Health/Check', new Uint8Array(), performance.now() + TROUBLE_MS, resolve);
    });
    const text = LAST_ERROR.exec(error?.message ?? '')?.[1];
    return text && (tlsTrouble(text, TLS_NAMES) ?? text.trim());
  }

  unary(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    done: (error: RpcError | undefined, response: Uint8Array | undefined) => void,
    metadata?: CallMetadata,
  ): CancellableCall {
    const leftMs = deadlineMs - performance.now();
    const deadline = leftMs < TIMEOUT_MS_MAX ? Date.now() + leftMs : Number.POSITIVE_INFINITY;
    return this.#client.makeUnaryRequest(
      path,
      view,
      asBuffer,
      request,
      metadata === undefined ? emptyMetadata : toGrpc(metadata),
      { deadline },
      (error, answer) => {
        if (error === null) done(undefined, answer);
        else done(toRpcError(error), undefined);
      },
    );
  }

  stream(
    path: string,
    needsLeader: boolean,
    handlers: ChannelStreamHandlers,
    metadata: CallMetadata = {},
  ): ChannelStream {
    const call: grpc.ClientDuplexStream<Uint8Array, Buffer> = this.#client.makeBidiStreamRequest(
      path,
      view,
      asBuffer,
      toGrpc(needsLeader ? { ...metadata, ...LEADER_METADATA } : metadata),
    );
    let ended = false;
    const end = (error: RpcError | undefined): void => {
      if (ended) return;
      ended = true;
      handlers.onEnd(error);
    };
    call.on('data', handlers.onMessage);
    call.on('error', (error: grpc.ServiceError) => end(toRpcError(error)));
    call.on('end', () => end(undefined));
    return {
      send: (message) => {
        call.write(message);
      },
      finish: () => call.end(),
      pause: () => call.pause(),
      resume: () => call.resume(),
      cancel: () => call.cancel(),
    };
  }

  close(): void {
    this.#wanted?.cancel();
    this.#made?.close();
    this.#made = undefined;
  }
}
