// One HTTP request to an S3 server or a token service, directly or through the proxy that the environment names.

import {
  type AgentOptions,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest, type RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { ConfigError } from '../../errors.js';
import { isListedInNoProxy } from '../../runtime/no-proxy.js';
import { startTimer } from '../../timer.js';
import type { Environment } from '../../x509/system-store.js';

export interface HttpRequest {
  readonly url: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A request fails if its connection is silent for this long. */
const SILENCE_MS_MAX = 20_000;
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024;
/** A proxy would take these for its own machine. */
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];

const hostOf = (url: URL): string => url.hostname.replace(/^\[(.*)\]$/, '$1');

function bypassesProxy(url: URL, env: Environment): boolean {
  const host = hostOf(url);
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  return LOCAL_HOSTS.includes(host) || isListedInNoProxy(host, port, env);
}

/** Returns undefined for a direct connection. Throws a ConfigError that omits the URL, which may have a password. */
export function proxyOf(url: URL, env: Environment): URL | undefined {
  const lower = `${url.protocol.slice(0, -1)}_proxy`;
  const name = env[lower] ? lower : lower.toUpperCase();
  const value = env[name];
  if (!value || bypassesProxy(url, env)) return undefined;
  const text = value.includes('://') ? value : `http://${value}`;
  if (!/^https?:/i.test(text) || !URL.canParse(text)) throw new ConfigError(`${name} must be an http or https URL`);
  const proxy = new URL(text);
  try {
    decodeURIComponent(`${proxy.username}:${proxy.password}`);
  } catch {
    throw new ConfigError(`${name} has a "%" in its user or password: write it as %25`);
  }
  return proxy;
}

const silence = (): Error => new Error(`no response for ${SILENCE_MS_MAX / 1_000} s`);

/**
 * Node's agents take no TLS options for an https proxy. They trust only Node's own CAs, and they omit the proxy's name
 * from the handshake, without which a shared address presents another certificate.
 */
function prepareTls(toProxy: Duplex, proxy: URL): void {
  if (!(toProxy instanceof TLSSocket)) return;
  // Node's types do not declare this method.
  if (isIP(hostOf(proxy)) === 0)
    (toProxy as TLSSocket & { setServername(name: string): void }).setServername(proxy.hostname);
  toProxy.prependOnceListener('error', (error: Error) => {
    if (!toProxy.authorizationError) return;
    error.message = `the certificate of the proxy ${proxy.host} is refused: ${error.message}. A proxy's private CA belongs in NODE_EXTRA_CA_CERTS`;
  });
}

type OnConnection = (error: Error | null, connection: Duplex) => void;

/** The agent gets no NO_PROXY, because Node's rules for it know no address ranges such as 10.0.0.0/8. */
const agentOptionsFor = (proxy: URL): AgentOptions => ({
  keepAlive: true,
  timeout: SILENCE_MS_MAX,
  proxyEnv: { http_proxy: proxy.href, https_proxy: proxy.href },
});

/** Hands the requests for http servers to the proxy. */
class ForwardAgent extends HttpAgent {
  readonly #proxy: URL;

  constructor(proxy: URL) {
    super(agentOptionsFor(proxy));
    this.#proxy = proxy;
  }

  override createConnection(options: RequestOptions, done: OnConnection): Duplex {
    const toProxy = super.createConnection(options, done) as Duplex;
    prepareTls(toProxy, this.#proxy);
    return toProxy;
  }
}

/** Node's agent leaves the connection open if the proxy refuses a tunnel, and waits forever for a TLS handshake in one. */
class TunnelAgent extends HttpsAgent {
  readonly #proxy: URL;

  constructor(proxy: URL) {
    super(agentOptionsFor(proxy));
    this.#proxy = proxy;
  }

  override createConnection(options: RequestOptions, done: OnConnection): Duplex {
    const toProxy = super.createConnection(options, (error, tunnel) => {
      timer.cancel();
      if (error) toProxy.destroy();
      done(error, tunnel);
    }) as Duplex;
    const timer = startTimer(SILENCE_MS_MAX, () => toProxy.destroy(silence()));
    prepareTls(toProxy, this.#proxy);
    return toProxy;
  }
}

export class Transport {
  readonly #env: Environment;
  readonly #trust: { readonly ca?: string };
  /** By the protocol of the target, which selects the proxy. */
  readonly #agents = new Map<string, HttpAgent>();

  /** `ca` has certificates in PEM, which replace the default ones. */
  constructor(env: Environment = {}, ca?: string) {
    this.#env = env;
    this.#trust = ca ? { ca } : {};
  }

  /** Resolves for any status. The response is held in memory. */
  async send({ url, method, headers, body }: HttpRequest, signal?: AbortSignal): Promise<HttpResponse> {
    const target = new URL(url);
    const agent = this.#agentFor(target);
    // The listener below would miss an earlier abort.
    signal?.throwIfAborted();
    const send = target.protocol === 'https:' ? httpsRequest : httpRequest;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { method, headers, agent, timeout: SILENCE_MS_MAX, ...(signal && { signal }), ...this.#trust };
      const outgoing = send(url, options, resolve);
      // A request that waits for its tunnel does not report the abort until the proxy responds.
      const onAbort = (): void => reject(signal?.reason);
      signal?.addEventListener('abort', onAbort);
      outgoing.on('close', () => signal?.removeEventListener('abort', onAbort));
      outgoing.on('timeout', () => outgoing.destroy(silence()));
      outgoing.on('error', reject).end(body);
    });
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response) {
      bytes += chunk.length;
      if (bytes > RESPONSE_BYTES_MAX) throw new Error('the response is too large');
      chunks.push(chunk);
    }
    return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) };
  }

  #agentFor(target: URL): HttpAgent | undefined {
    const proxy = proxyOf(target, this.#env);
    if (proxy === undefined) return undefined;
    const Agent = target.protocol === 'https:' ? TunnelAgent : ForwardAgent;
    return this.#agents.getOrInsertComputed(target.protocol, () => new Agent(proxy));
  }
}
