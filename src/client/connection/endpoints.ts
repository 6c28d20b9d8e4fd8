// Tracks the connection and health of each endpoint, and selects the endpoint for the next request.

import { clientErrors } from '../../errors.js';
import type { CancellableCall, Channel, ChannelSettings, ClientEnvironment, TlsOptions } from '../base/environment.js';
import { backoffMs, untilWoken } from '../base/timing.js';
import { Pipeline } from './pipeline.js';

/** How long an endpoint is avoided after its first failure, and the upper limit for repeated failures. */
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 5_000;

/** One server address. In addition to the states of its channel, it is "resting" while it backs off after a failure. */
export class Endpoint {
  readonly address: string;
  readonly environment: ClientEnvironment;
  readonly channel: Channel;
  /** Counts the changes of the connection's state. Two responses with the same count came from the same process. */
  changes = 0;
  readonly #pipeline: Pipeline;
  #failures = 0;
  #restsUntilMs = 0;
  #failedAtMs = Number.NEGATIVE_INFINITY;

  /** `onChange` is called when the state of the connection changes. */
  constructor(address: string, environment: ClientEnvironment, settings: ChannelSettings, onChange: () => void) {
    this.address = address;
    this.environment = environment;
    this.channel = environment.channel(address, settings, () => {
      this.changes++;
      onChange();
    });
    this.#pipeline = new Pipeline(environment, this.channel);
  }

  /** Like `Channel.unary`. With `pipelined`, the request is batched with others on a shared stream. */
  unary(pipelined: boolean, ...call: Parameters<Channel['unary']>): CancellableCall {
    return (pipelined ? this.#pipeline : this.channel).unary(...call);
  }

  /** Starts connecting if necessary, and returns whether the endpoint is connected. */
  connect(): boolean {
    return this.channel.connect();
  }

  get isUnreachable(): boolean {
    return this.channel.isUnreachable;
  }

  /** True while the endpoint is avoided after a failure. */
  get isResting(): boolean {
    return this.environment.nowMs() < this.#restsUntilMs;
  }

  get restsUntilMs(): number {
    return this.#restsUntilMs;
  }

  /** The time of the last failure. A later success does not reset it. */
  get failedAtMs(): number {
    return this.#failedAtMs;
  }

  succeeded(): void {
    this.#failures = 0;
    this.#restsUntilMs = 0;
  }

  /**
   * Avoids the endpoint with exponential backoff and jitter. One that hung gets the longest backoff immediately,
   * because each attempt on it costs a timeout.
   */
  failed(hung = false): void {
    this.#failedAtMs = this.environment.nowMs();
    const leastMs = hung ? BACKOFF_MS_MAX : BACKOFF_MS_MIN;
    this.#restsUntilMs =
      this.environment.nowMs() + backoffMs(this.environment, this.#failures++, leastMs, BACKOFF_MS_MAX);
  }

  close(): void {
    this.#pipeline.close();
    this.channel.close();
  }
}

/** The endpoints of one client. */
export class Endpoints {
  readonly all: readonly Endpoint[];
  readonly #environment: ClientEnvironment;
  readonly #connectTimeoutMs: number;
  /** Callbacks that run when the connection state of any endpoint changes, or on `close`. */
  readonly #waiting = new Set<() => void>();
  #next: number;
  #closed = false;

  constructor(environment: ClientEnvironment, addresses: readonly EndpointAddress[], settings: ChannelSettings) {
    this.#environment = environment;
    this.#connectTimeoutMs = settings.connectTimeoutMs;
    this.all = addresses.map(
      ({ address, tls }) => new Endpoint(address, environment, { ...settings, tls }, () => this.#changed()),
    );
    this.#next = Math.floor(environment.random() * this.all.length);
  }

  get hasUsable(): boolean {
    return this.all.some((e) => !e.isResting && !e.isUnreachable);
  }

  /**
   * Returns the next connected endpoint in round-robin order that is not backing off after a failure, and starts
   * connecting the others.
   */
  usable(): Endpoint | undefined {
    if (this.#closed) throw clientErrors.closed();
    const { length } = this.all;
    let found: Endpoint | undefined;
    for (let i = 0; i < length; i++) {
      const endpoint = this.all[(this.#next + i) % length] as Endpoint;
      if (!endpoint.connect() || endpoint.isResting || found !== undefined) continue;
      found = endpoint;
      this.#next = (this.#next + i + 1) % length;
    }
    return found;
  }

  /** Returns the connected endpoint whose backoff ends first, as a last resort. */
  #connectedResting(): Endpoint | undefined {
    return this.all
      .filter((e) => e.connect())
      .reduce<Endpoint | undefined>((a, b) => (a !== undefined && a.restsUntilMs <= b.restsUntilMs ? a : b), undefined);
  }

  /** Waits until an endpoint is connected. */
  async connected(deadlineMs: number, signal: AbortSignal | undefined): Promise<Endpoint> {
    const giveUpMs = Math.min(deadlineMs, this.#environment.nowMs() + this.#connectTimeoutMs);
    for (;;) {
      const endpoint = this.usable() ?? this.#connectedResting();
      if (endpoint !== undefined) return endpoint;
      const leftMs = giveUpMs - this.#environment.nowMs();
      if (leftMs <= 0) throw clientErrors.noConnection(await this.#describeFailures());
      await this.#change(leftMs, signal);
    }
  }

  /** Resolves when a connection state changes or after `timeoutMs`. Rejects if `signal` aborts. */
  async #change(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (!signal?.aborted) await untilWoken(this.#environment, this.#waiting, timeoutMs, signal);
    if (signal?.aborted) throw clientErrors.canceled();
  }

  #changed(): void {
    for (const wake of [...this.#waiting]) wake();
  }

  /** Lists the endpoints for an error message, each with the reason why it is unreachable if that is known. */
  async #describeFailures(): Promise<string> {
    const all = this.all.map(async ({ address, channel }) => {
      const why = await channel.trouble?.();
      return why === undefined ? address : `${address} (${why})`;
    });
    return (await Promise.all(all)).join(', ');
  }

  close(): void {
    this.#closed = true;
    for (const endpoint of this.all) endpoint.close();
    this.#changed();
  }
}

export interface EndpointAddress {
  /** `host:port`, or `unix:path`. */
  readonly address: string;
  readonly tls: TlsOptions | undefined;
}

/**
 * Parses an endpoint. `https://` uses TLS and `http://` does not; without a scheme, TLS is used if `tls` is given.
 * `unix://PATH` is a Unix socket, and `unixs://PATH` is one with TLS. Throws TypeError for anything else.
 */
export function parseEndpoint(endpoint: string, tls?: TlsOptions): EndpointAddress {
  // `unix:2379` is a host and a port.
  const [, secure, path] = /^unix(s?):(?:\/\/|(?!\d+\/?$|\/\/))(.*[^/])\/?$/.exec(endpoint) ?? [];
  if (path !== undefined) return { address: `unix:${path}`, tls: secure === 's' ? (tls ?? {}) : undefined };
  const match = /^(?:(https?):\/\/)?([^/\s]*):(\d+)\/?$/.exec(endpoint);
  if (match === null)
    throw new TypeError(`endpoint "${endpoint}" is not HOST:PORT, http://HOST:PORT or https://HOST:PORT`);
  const [, scheme, written = '', port] = match;
  // As in Go, an empty host is this machine, and a URL escapes the percent sign before the zone of an IPv6 address.
  const host = scheme === undefined ? written : written.replace(/^(\[[^%]*)%25(?!\])/, '$1%');
  const address = `${host || 'localhost'}:${port}`;
  return { address, tls: scheme === 'https' ? (tls ?? {}) : scheme === 'http' ? undefined : tls };
}
