// The client library's environment in a simulated world: the clock, randomness and network of its machine.

import type {
  CallMetadata,
  CancellableCall,
  Channel,
  ChannelStream,
  ChannelStreamHandlers,
  ClientEnvironment,
} from '../../src/client/base/environment.js';
import { Code, clientErrors, RpcError } from '../../src/errors.js';
import type { Link, Runtime, Timer } from '../../src/runtime/ports.js';
import { SimLink } from '../runtime/sim-link.js';
import { decodeFrame, encodeFrame, Kind, type RpcFrame, withMetadata } from './rpc-frames.js';

/** The body of an error frame is the retry delay in decimal digits, if the error has one. */
const errorIn = ({ number, text, body }: RpcFrame): RpcError =>
  clientErrors.fromStatus(number, text, {
    retryAfterMs: body.length === 0 ? undefined : Number(Buffer.from(body).toString()),
  });

const RECONNECT_MS_MIN = 100;
const RECONNECT_MS_MAX = 1_000;

/** Maps an endpoint to an address before each connection attempt, as DNS does. */
type Resolver = (endpoint: string) => string;

export function simEnvironment(runtime: Runtime, resolve: Resolver = (endpoint) => endpoint): ClientEnvironment {
  return {
    nowMs: () => runtime.clock.monotonicMs(),
    wallMs: () => runtime.clock.wallMs(),
    random: () => runtime.random.float(),
    after: (delayMs, fn) => runtime.timers.after(delayMs, fn),
    defer: (fn) => runtime.timers.defer(fn),
    channel: (address, _settings, onChange) => new SimChannel(() => resolve(address), runtime, onChange),
  };
}

/** Simulated work takes no time. Late timers are what a program sees of a busy event loop. */
export const withLateTimers = (environment: ClientEnvironment, lateMs: number): ClientEnvironment => ({
  ...environment,
  after: (delayMs, fn) => environment.after(delayMs + lateMs, fn),
});

interface OpenCall {
  receive(frame: RpcFrame): void;
  fail(error: RpcError): void;
}

class SimChannel implements Channel {
  readonly #address: () => string;
  readonly #runtime: Runtime;
  readonly #onChange: () => void;
  readonly #calls = new Map<number, OpenCall>();
  #link: Link | undefined;
  #ready = false;
  #failures = 0;
  #redial: Timer | undefined;
  #nextCall = 1;
  #closed = false;

  constructor(address: () => string, runtime: Runtime, onChange: () => void) {
    this.#address = address;
    this.#runtime = runtime;
    this.#onChange = onChange;
  }

  get isUnreachable(): boolean {
    return this.#failures > 0 && !this.#ready;
  }

  connect(): boolean {
    if (this.#link === undefined && this.#redial === undefined && !this.#closed) this.#dial();
    return this.#ready;
  }

  #dial(): void {
    const link = this.#runtime.network.dial(this.#address());
    this.#link = link;
    // The node sends no greeting, so a ping establishes that it is reachable.
    const ping = encodeFrame(Kind.message, 0);
    link.send(ping);
    link.onFrame((bytes) => this.#receive(decodeFrame(bytes)));
    link.onClose((reason) => this.#lost(reason));
  }

  #receive(frame: RpcFrame): void {
    if (frame.call === 0) {
      this.#ready = true;
      this.#failures = 0;
      this.#onChange();
    } else this.#calls.get(frame.call)?.receive(frame);
  }

  #lost(reason: string): void {
    this.#link = undefined;
    this.#ready = false;
    this.#failures++;
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    for (const call of calls) call.fail(new RpcError(Code.unavailable, `connection lost: ${reason}`));
    if (this.#closed) return;
    const pauseMs = Math.min(RECONNECT_MS_MAX, RECONNECT_MS_MIN * 2 ** Math.min(this.#failures - 1, 8));
    this.#redial = this.#runtime.timers.after(pauseMs * (0.5 + this.#runtime.random.float() / 2), () => {
      this.#redial = undefined;
      this.#dial();
    });
    this.#onChange();
  }

  /** The availability check finds a member that accepts no connection by itself. */
  get #observedLink(): SimLink | undefined {
    return this.#ready && this.#link instanceof SimLink ? this.#link : undefined;
  }

  unary(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    done: (error: RpcError | undefined, response: Uint8Array | undefined) => void,
    metadata: CallMetadata = {},
  ): CancellableCall {
    const id = this.#nextCall++;
    let over = false;
    const onFailure = this.#observedLink?.observeCall({ path, request });
    const settle = (error: RpcError | undefined, response?: Uint8Array): void => {
      if (over) return;
      over = true;
      timer?.cancel();
      this.#calls.delete(id);
      if (error !== undefined && !this.#closed) onFailure?.(error);
      done(error, response);
    };
    const leftMs = deadlineMs - this.#runtime.clock.monotonicMs();
    let timer: Timer | undefined;
    const abandon = (code: Code, text: string): void => {
      if (!over) this.#link?.send(encodeFrame(Kind.cancel, id));
      settle(new RpcError(code, text));
    };
    if (!this.#ready) {
      timer = this.#runtime.timers.after(0, () =>
        settle(new RpcError(Code.unavailable, 'No connection established', true)),
      );
    } else {
      if (Number.isFinite(leftMs)) {
        timer = this.#runtime.timers.after(leftMs, () => abandon(Code.deadlineExceeded, 'Deadline exceeded'));
      }
      this.#calls.set(id, {
        receive: (frame) => {
          if (frame.kind === Kind.error) settle(errorIn(frame));
          else settle(undefined, frame.body);
        },
        fail: settle,
      });
      const target = withMetadata(path, metadata);
      this.#link?.send(encodeFrame(Kind.unary, id, target, Number.isFinite(leftMs) ? leftMs : Number.NaN, request));
    }
    return { cancel: () => abandon(Code.canceled, 'Cancelled on client') };
  }

  stream(
    path: string,
    needsLeader: boolean,
    handlers: ChannelStreamHandlers,
    metadata: CallMetadata = {},
  ): ChannelStream {
    const id = this.#nextCall++;
    let over = false;
    const onFailure = this.#observedLink?.observeCall({ path, needsLeader });
    const end = (error: RpcError | undefined): void => {
      if (over) return;
      over = true;
      this.#calls.delete(id);
      if (error !== undefined && !this.#closed) onFailure?.(error);
      handlers.onEnd(error);
    };
    const send = (kind: Kind, body?: Uint8Array): void => {
      if (!over) this.#link?.send(encodeFrame(kind, id, '', 0, body));
    };
    if (!this.#ready) {
      this.#runtime.timers.after(0, () => end(new RpcError(Code.unavailable, 'No connection established', true)));
    } else {
      this.#calls.set(id, {
        receive: (frame) => {
          if (frame.kind === Kind.message) handlers.onMessage(frame.body);
          else end(frame.kind === Kind.error ? errorIn(frame) : undefined);
        },
        fail: end,
      });
      this.#link?.send(encodeFrame(Kind.stream, id, withMetadata(path, metadata), needsLeader ? 1 : 0));
    }
    return {
      send: (message) => send(Kind.message, message),
      finish: () => send(Kind.halfClose),
      pause: () => send(Kind.pause),
      resume: () => send(Kind.resume),
      cancel: () => {
        send(Kind.cancel);
        end(new RpcError(Code.canceled, 'Cancelled on client'));
      },
    };
  }

  close(): void {
    this.#closed = true;
    this.#redial?.cancel();
    this.#link?.close();
  }
}
