// The default client environment: Node's clock and timers, and grpc-js channels. The channels carry encoded messages
// and report failures as RpcErrors.

import { isIP, type Socket } from 'node:net';
import { hostname } from 'node:os';
import { unpooled } from '../../../proto/buffers.js';
import { HealthService } from '../../../proto/gen/health.js';
import { explainTlsError, type RpcError } from '../../errors.js';
import { NODE_TIMER_MS_MAX, startTimer } from '../../timer.js';
import type {
  CallMetadata,
  CancellableCall,
  Channel,
  ChannelSettings,
  ChannelStream,
  ChannelStreamHandlers,
  ClientEnvironment,
} from '../base/environment.js';
import { secureRandom } from '../base/random.js';
import { hostOf, withoutZone } from './address.js';
import { createCredentials } from './grpc-credentials.js';
import { grpc } from './grpc-js.js';
import { mayUseProxy } from './proxy.js';
import { closeWhenSilent } from './silence.js';
import { PUSHBACK_TRAILER, statusError } from './status-error.js';

export const grpcEnvironment: ClientEnvironment & { wallMs(): number } = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  processName: () => `${hostname()}-${process.pid}`,
  random: secureRandom,
  after: startTimer,
  defer: (fn) => void setImmediate(fn),
  channel: (address, settings, onChange) => new GrpcChannel(address, settings, onChange),
};

/** A gRPC timeout has at most eight digits, and its largest unit is hours. grpc-js throws for a longer one. */
const TIMEOUT_MS_MAX = 99_999_999 * 3_600_000;

/** Extracts the underlying cause from the error for a connection that could not be established. */
const LAST_ERROR = /^No connection established\. Last error: (.*?)(?:\. Resolution note:.*)?$/s;
const PROBE_TIMEOUT_MS = 100;
const TLS_NAMES = { ca: 'tls.ca', own: 'tls.cert' };

const emptyMetadata = new grpc.Metadata();
/** This metadata makes etcd end a stream when the member has no leader. */
const LEADER_METADATA = { hasleader: 'true' };

function toGrpc(metadata: CallMetadata): grpc.Metadata {
  const out = new grpc.Metadata();
  for (const [name, value] of Object.entries(metadata)) out.set(name, value);
  return out;
}

const view = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
/** grpc-js assembles a small message in Node's pool. Decoded keys and values are views of it, which caches and callers keep. */
const received = (bytes: Buffer): Buffer => (2 * bytes.length < bytes.buffer.byteLength ? unpooled(bytes) : bytes);

function toRpcError(error: grpc.ServiceError): RpcError {
  // An error that grpc-js throws itself may have no metadata.
  const [pushback] = error.metadata?.get(PUSHBACK_TRAILER) ?? [];
  return statusError(error.code, error.details || error.message, { pushback, cause: error });
}

/** The SNI name that is sent for an IP address, because SNI only allows host names. */
const PLACEHOLDER_SNI = 'address.invalid';

const PING_BACKSTOP_MS = 60_000;

/**
 * grpc-js doubles the time between pings whenever a server or proxy asks for fewer (GOAWAY with `too_many_pings`), and
 * has no public way to read it. The channel has the new value before its next connection begins. Undefined if another
 * release of grpc-js lacks the field.
 */
function pingIntervalMsOf(client: grpc.Client): number | undefined {
  const { internalChannel } = client.getChannel() as { readonly internalChannel?: { readonly keepaliveTime?: number } };
  return internalChannel?.keepaliveTime;
}

const channelOptions = (settings: ChannelSettings): grpc.ChannelOptions => ({
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  // A connection receives at most one window in each round trip, and a busy process takes a whole tick for that. With the
  // default of 64 KiB, watches that have fallen behind cannot catch up.
  'grpc-node.flow_control_window': 1024 * 1024,
  'grpc.keepalive_time_ms': Math.min(settings.keepaliveTimeMs, NODE_TIMER_MS_MAX),
  // `closeWhenSilent` applies the timeout. This one is for a runtime whose sockets do not count what HTTP/2 reads, and
  // for an unknown interval.
  'grpc.keepalive_timeout_ms': Math.min(settings.keepaliveTimeoutMs + PING_BACKSTOP_MS, NODE_TIMER_MS_MAX),
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.enable_channelz': 0,
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  // A restarted server may have a new IP address. By default, grpc-js resolves a name at most every 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 1_000,
  // Clients do not share connections with each other.
  'grpc.use_local_subchannel_pool': 1,
});

/**
 * grpc-js makes a URL of a target's first address, which therefore cannot have a zone. Without its zone a link-local
 * address fails at once, and grpc-js goes on to the second.
 */
const targetOf = (address: string): string =>
  withoutZone(address) === address ? address : `ipv6:${withoutZone(address)},${address}`;

/** A connection attempt continues for this long after the last waiting request has timed out. */
const CONNECT_LINGER_MS = 1_000;

class GrpcChannel implements Channel {
  readonly #address: string;
  /** Its `keepaliveTimeMs` rises when the server asks for fewer pings. */
  #settings: ChannelSettings;
  readonly #credentials: grpc.ChannelCredentials;
  /** The name that the server's certificate must match. */
  readonly #serverName: string;
  readonly #onChange: () => void;
  #instance: grpc.Client | undefined;
  #openCalls = 0;
  /** The timer that abandons the current connection attempt. */
  #abandonTimer: { cancel(): void } | undefined;

  constructor(address: string, settings: ChannelSettings, onChange: () => void) {
    this.#address = address;
    this.#settings = settings;
    this.#serverName = settings.tls?.serverName ?? hostOf(address);
    this.#credentials = createCredentials(settings.tls, this.#serverName, (socket) => this.#watchSilence(socket));
    this.#onChange = onChange;
  }

  #watchSilence(socket: Socket): void {
    const keepaliveTimeMs = this.#instance && pingIntervalMsOf(this.#instance);
    // Silence means nothing unless a ping is known to be due.
    if (keepaliveTimeMs === undefined) return;
    this.#settings = { ...this.#settings, keepaliveTimeMs };
    closeWhenSilent(socket, this.#settings, () => this.#openCalls > 0);
  }

  get #client(): grpc.Client {
    if (this.#instance === undefined) {
      this.#instance = new grpc.Client(targetOf(this.#address), this.#credentials, {
        ...channelOptions(this.#settings),
        'grpc.enable_http_proxy': mayUseProxy(this.#address) ? 1 : 0,
        'grpc.ssl_target_name_override': isIP(this.#serverName) === 0 ? this.#serverName : PLACEHOLDER_SNI,
      });
      this.#follow();
    }
    return this.#instance;
  }

  #follow(): void {
    const channel = this.#instance?.getChannel();
    if (channel === undefined) return;
    const state = channel.getConnectivityState(false);
    if (state === grpc.connectivityState.SHUTDOWN) return;
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => {
      this.#onChange();
      if (channel === this.#instance?.getChannel()) this.#follow();
    });
  }

  connect(): boolean {
    const isReady = this.#client.getChannel().getConnectivityState(true) === grpc.connectivityState.READY;
    this.#abandonTimer?.cancel();
    this.#abandonTimer = undefined;
    if (!isReady) this.#abandonLater();
    return isReady;
  }

  /** grpc-js reconnects forever, so an unresponsive address would keep the process of an unclosed client alive. */
  #abandonLater(): void {
    const timer = startTimer(this.#settings.connectTimeoutMs + CONNECT_LINGER_MS, () => {
      if (this.#instance?.getChannel().getConnectivityState(false) !== grpc.connectivityState.READY) this.close();
    });
    timer.unref();
    this.#abandonTimer = timer;
  }

  get isUnreachable(): boolean {
    return this.#instance?.getChannel().getConnectivityState(false) === grpc.connectivityState.TRANSIENT_FAILURE;
  }

  /** Sends a probe request, which fails immediately with the cause of the connection failure. */
  async trouble(): Promise<string | undefined> {
    if (!this.isUnreachable) return undefined;
    const error = await new Promise<RpcError | undefined>((resolve) => {
      this.unary(HealthService.check.path, new Uint8Array(), performance.now() + PROBE_TIMEOUT_MS, resolve);
    });
    const text = LAST_ERROR.exec(error?.message ?? '')?.[1];
    return text && (explainTlsError(text, TLS_NAMES) ?? text.trim());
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
    const call = this.#client.makeUnaryRequest(
      path,
      view,
      received,
      request,
      metadata === undefined ? emptyMetadata : toGrpc(metadata),
      { deadline },
      (error, response) => {
        this.#openCalls--;
        if (error === null) done(undefined, response);
        else done(toRpcError(error), undefined);
      },
    );
    this.#openCalls++;
    return call;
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
      received,
      toGrpc(needsLeader ? { ...metadata, ...LEADER_METADATA } : metadata),
    );
    let ended = false;
    const end = (error: RpcError | undefined): void => {
      if (ended) return;
      ended = true;
      handlers.onEnd(error);
    };
    this.#openCalls++;
    call.once('status', () => this.#openCalls--);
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
    this.#abandonTimer?.cancel();
    const instance = this.#instance;
    this.#instance = undefined;
    // grpc-js resolves an IP address in the next tick, and then connects even if the channel has been closed.
    if (instance?.getChannel().getConnectivityState(false) === grpc.connectivityState.CONNECTING)
      setImmediate(() => instance.close());
    else instance?.close();
  }
}
