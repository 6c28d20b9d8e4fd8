// One HTTP request to an S3 server or a token service, directly or through the proxy that the environment names.

import { Agent as HttpAgent, request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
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

function bypassesProxy(url: URL, env: Environment): boolean {
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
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
  return new URL(text);
}

const silence = (): Error => new Error(`no response for ${SILENCE_MS_MAX / 1_000} s`);

/** Node's agent leaves the connection open if the proxy refuses a tunnel, and waits forever for a TLS handshake in one. */
class TunnelAgent extends HttpsAgent {
  override createConnection(options: RequestOptions, done: (error: Error | null, tunnel: Duplex) => void): Duplex {
    const toProxy = super.createConnection(options, (error, tunnel) => {
      timer.cancel();
      if (error) toProxy.destroy();
      done(error, tunnel);
    }) as Duplex;
    const timer = startTimer(SILENCE_MS_MAX, () => toProxy.destroy(silence()));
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
    const Agent = target.protocol === 'https:' ? TunnelAgent : HttpAgent;
    // The agent gets no NO_PROXY, because Node's rules for it know no address ranges such as 10.0.0.0/8.
    const proxyEnv = { http_proxy: proxy.href, https_proxy: proxy.href };
    const create = (): HttpAgent => new Agent({ keepAlive: true, timeout: SILENCE_MS_MAX, proxyEnv });
    return this.#agents.getOrInsertComputed(target.protocol, create);
  }
}
