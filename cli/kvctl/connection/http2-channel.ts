// A gRPC channel directly on node:http2, for commands that send a few requests. Loading grpc-js takes twice as long as
// starting Node.js. This channel supports no proxy.

import { type ClientHttp2Session, constants, type OutgoingHttpHeaders, connect as openSession } from 'node:http2';
import { connect, type Socket } from 'node:net';
import type {
  CallMetadata,
  CancellableCall,
  Channel,
  ChannelSettings,
  ChannelStream,
  ChannelStreamHandlers,
  ClientEnvironment,
  ClientTimer,
} from '../../../src/client/base/environment.js';
import { secureRandom } from '../../../src/client/base/random.js';
import { hostOf, withoutZone } from '../../../src/client/connection/address.js';
import { NO_CONNECTION, statusError } from '../../../src/client/connection/status-error.js';
import type { createSecurer, Securer } from '../../../src/client/connection/tls.js';
import { Code, type RpcError } from '../../../src/errors.js';
import { ADDRESS_TIMEOUT_MS, lookupBothFamilies } from '../../../src/net/lookup.js';
import { backoffMs } from '../../../src/runtime/retry.js';
import { startTimer } from '../../../src/timer.js';
import { type Http2Call, startCall } from './http2-call.js';

const RECONNECT_DELAY_MS_MIN = 100;
const RECONNECT_DELAY_MS_MAX = 1_000;
/** With HTTP/2's default window, a response would arrive at 64 KiB for each round trip. */
const WINDOW_BYTES = 4 * 2 ** 20;
/** `grpc-timeout` has at most eight digits. A longer timeout is enforced only here. */
const SENT_TIMEOUT_MS_MAX = 99_999_999;

/** The first use of `performance` would load several modules. */
const nowMs = (): number => process.uptime() * 1_000;

class Http2Channel implements Channel {
  readonly #address: string;
  readonly #settings: ChannelSettings;
  readonly #secure: Securer | undefined;
  readonly #onChange: () => void;
  /** Every socket that is open. After a GOAWAY, the previous one still finishes its calls. */
  readonly #sockets = new Set<Socket>();
  /** `unreachable` lasts until a later attempt succeeds. */
  #state: 'idle' | 'connecting' | 'ready' | 'unreachable' | 'closed' = 'idle';
  /** Invariant: set exactly in the state `ready`. */
  #session: ClientHttp2Session | undefined;
  #trouble: string | undefined;
  #reconnectTimer: ClientTimer | undefined;
  /** Attempts that have failed since the last connection. */
  #failures = 0;
  /** It doubles whenever a server or proxy asks for fewer pings, as in gRPC's clients. */
  #pingIntervalMs: number;
  /** The connections that have calls. Those share one series of pings, because a server counts them by connection. */
  readonly #pinged = new Map<ClientHttp2Session, { calls: number; readonly pings: ClientTimer }>();

  constructor(address: string, settings: ChannelSettings, secure: Securer | undefined, onChange: () => void) {
    this.#address = address;
    this.#settings = settings;
    this.#pingIntervalMs = settings.keepaliveTimeMs;
    this.#secure = secure;
    this.#onChange = onChange;
  }

  connect(): boolean {
    if (this.#state === 'idle') {
      this.#state = 'connecting';
      void this.#attempt();
    }
    return this.#state === 'ready';
  }

  get isUnreachable(): boolean {
    return this.#state === 'unreachable';
  }

  async trouble(): Promise<string | undefined> {
    return this.isUnreachable ? this.#trouble : undefined;
  }

  #enter(state: 'idle' | 'ready' | 'unreachable', session?: ClientHttp2Session): void {
    if (this.#state === 'closed') return;
    [this.#state, this.#session] = [state, session];
    this.#onChange();
  }

  async #attempt(): Promise<void> {
    try {
      await this.#open();
      this.#failures = 0;
    } catch (error) {
      if (this.#state === 'closed') return;
      this.#trouble = (error as Error).message || (error as NodeJS.ErrnoException).code;
      const delayMs = backoffMs(this.#failures++, RECONNECT_DELAY_MS_MIN, RECONNECT_DELAY_MS_MAX);
      this.#reconnectTimer = startTimer(delayMs, () => void this.#attempt());
      this.#enter('unreachable');
    }
  }

  /** Resolves once the server has sent its settings, which shows that it speaks HTTP/2. */
  #open(): Promise<void> {
    const address = this.#address;
    const isLocal = address.startsWith('unix:');
    const port = Number(address.slice(address.lastIndexOf(':') + 1));
    const socket = isLocal
      ? connect({ path: address.slice('unix:'.length) })
      : connect({
          host: hostOf(address),
          port,
          noDelay: true,
          lookup: lookupBothFamilies,
          autoSelectFamilyAttemptTimeout: ADDRESS_TIMEOUT_MS,
        });
    this.#sockets.add(socket);
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        reject(error);
        socket.destroy();
      };
      const start = (transport: Socket): void => {
        const origin = `${this.#secure === undefined ? 'http' : 'https'}://${isLocal ? 'localhost' : withoutZone(address)}`;
        const session = openSession(origin, {
          createConnection: () => transport,
          settings: { enablePush: false, initialWindowSize: WINDOW_BYTES },
          maxSessionMemory: Number.MAX_SAFE_INTEGER,
        });
        const retire = (): void => (this.#session === session ? this.#enter('idle') : undefined);
        session.on('error', fail).on('goaway', retire).on('close', retire);
        session.once('goaway', (code: number, _lastStream: number, reason?: Buffer) => {
          if (code === constants.NGHTTP2_ENHANCE_YOUR_CALM && String(reason) === 'too_many_pings')
            this.#pingIntervalMs *= 2;
        });
        session.once('close', () => fail(new Error('the connection was closed')));
        session.once('remoteSettings', () => {
          if (session.destroyed) return;
          session.setLocalWindowSize(WINDOW_BYTES);
          this.#enter('ready', session);
          resolve();
        });
      };
      socket.on('error', fail).once('close', () => this.#sockets.delete(socket));
      socket.once('connect', () => void (this.#secure?.(socket) ?? Promise.resolve(socket)).then(start).catch(fail));
    });
  }

  /** Pings while a call is open, and drops the connection if a ping gets no response. */
  #keepAlive(session: ClientHttp2Session): ClientTimer {
    const { keepaliveTimeoutMs } = this.#settings;
    let isOver = false;
    const ping = (): void => {
      if (session.destroyed) return;
      timer = startTimer(keepaliveTimeoutMs, () => session.destroy());
      session.ping(() => {
        timer.cancel();
        if (!isOver) timer = startTimer(this.#pingIntervalMs, ping);
      });
    };
    let timer = startTimer(this.#pingIntervalMs, ping);
    return {
      cancel() {
        isOver = true;
        timer.cancel();
      },
    };
  }

  #call(path: string, metadata: OutgoingHttpHeaders, { onMessage, onEnd }: ChannelStreamHandlers): Http2Call {
    const session = this.#session;
    if (session === undefined || session.closed || session.destroyed) {
      process.nextTick(onEnd, statusError(Code.unavailable, NO_CONNECTION));
      const nothing = (): void => {};
      return { send: nothing, finish: nothing, pause: nothing, resume: nothing, cancel: nothing, abort: nothing };
    }
    const pinged = this.#pinged.getOrInsertComputed(session, () => ({ calls: 0, pings: this.#keepAlive(session) }));
    pinged.calls++;
    const end = (error: RpcError | undefined): void => {
      if (--pinged.calls === 0) {
        pinged.pings.cancel();
        this.#pinged.delete(session);
      }
      onEnd(error);
    };
    return startCall(session, path, metadata, { onMessage, onEnd: end });
  }

  unary(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    done: (error: RpcError | undefined, response: Uint8Array | undefined) => void,
    metadata?: CallMetadata,
  ): CancellableCall {
    const leftMs = Math.max(0, Math.ceil(deadlineMs - nowMs()));
    const timer = startTimer(leftMs, () => call.abort(statusError(Code.deadlineExceeded, 'Deadline exceeded')));
    let response: Uint8Array | undefined;
    const call = this.#call(
      path,
      { ...metadata, ...(leftMs <= SENT_TIMEOUT_MS_MAX && { 'grpc-timeout': `${leftMs}m` }) },
      {
        onMessage(message) {
          response = message;
        },
        onEnd(error) {
          timer.cancel();
          if (error === undefined && response !== undefined) done(undefined, response);
          else done(error ?? statusError(Code.internal, 'No message received'), undefined);
        },
      },
    );
    // A request whose time is up must not take effect.
    if (leftMs === 0) return call;
    call.send(request);
    call.finish();
    return call;
  }

  stream(path: string, needsLeader: boolean, handlers: ChannelStreamHandlers, metadata?: CallMetadata): ChannelStream {
    return this.#call(path, { ...metadata, ...(needsLeader && { hasleader: 'true' }) }, handlers);
  }

  close(): void {
    this.#reconnectTimer?.cancel();
    this.#session?.destroy();
    for (const socket of this.#sockets) socket.destroy();
    [this.#state, this.#session] = ['closed', undefined];
  }
}

/** `securerOf` is needed if an endpoint uses TLS. It is a parameter so that other commands do not load the verifier. */
export const http2Environment = (securerOf?: typeof createSecurer): ClientEnvironment => ({
  nowMs,
  random: secureRandom,
  after: startTimer,
  defer: (fn) => void setImmediate(fn),
  channel(address, settings, onChange) {
    const { tls } = settings;
    if (tls === undefined) return new Http2Channel(address, settings, undefined, onChange);
    if (securerOf === undefined) throw new Error(`${address} needs TLS, which was not loaded`);
    return new Http2Channel(address, settings, securerOf(tls, tls.serverName ?? hostOf(address), ['h2']), onChange);
  },
});
