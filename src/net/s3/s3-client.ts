// Signed S3 requests to one bucket, with retries. Requests and responses are held in memory, so callers bound their size.

import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { isIP } from 'node:net';
import { AwsV4Signer } from 'aws4fetch';
import { MissingObjectError, StoreError } from '../../runtime/object-store.js';
import type { Timers } from '../../runtime/ports.js';
import { backoffMs } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { escapeControlCharacters } from '../../terminal-text.js';
import type { CredentialSource, S3Credentials } from './credentials.js';
import type { HttpResponse, Transport } from './transport.js';

export interface S3Options {
  readonly endpoint: URL;
  /** Names the bucket in the host instead of the path, if its name and the endpoint allow that. */
  readonly isVirtualHosted?: boolean;
  /** The attempts of one request. By default their time is limited instead of their number. */
  readonly attemptsMax?: number | undefined;
  readonly region: string;
  readonly bucket: string;
  readonly credentials: CredentialSource;
  readonly transport: Transport;
  /** For the pauses between attempts. */
  readonly timers: Timers;
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Empty for a request to the bucket. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

/** How long a request is retried while the server asks its clients to slow down. */
const THROTTLED_MS_MAX = 5 * 60_000;
/** The same for other server errors and lost connections. */
const FAILING_MS_MAX = 30_000;
/** The same until the first request has succeeded, so that a wrong endpoint is reported at once. */
const FIRST_CONTACT_MS_MAX = 300;
/** The throttling codes of the AWS SDKs. MinIO's are SlowDownRead and SlowDownWrite. */
const THROTTLING = /^SlowDown|Throttl|^TooManyRequests|^(Request|Bandwidth)?LimitExceeded|^PriorRequestNotComplete/;
/** The server or a proxy gave up waiting for the request. 499 is nginx's status for that, which MinIO also sends. */
const TIMEOUT_STATUSES: ReadonlySet<number> = new Set([408, 499]);
/** A timeout, a body that was cut off or damaged on the way, and a conflict with a request that is still in progress. */
const TRANSIENT =
  /^(RequestTimeout|IncompleteBody|BadDigest|XAmzContentSHA256Mismatch|OperationAborted|ConditionalRequestConflict)/;
/** A refused request is signed again if the server's clock differs by this much, as in the AWS SDKs. */
const SKEW_MS_MIN = 4 * 60_000;
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 10_000;
const SIGNING_KEYS_MAX = 16;
const MESSAGE_CHARACTERS_MAX = 300;

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The raw contents of every element `name`. S3's responses do not nest elements of one name. */
export const elements = (xml: string, name: string): string[] =>
  Array.from(xml.matchAll(new RegExp(`<${name}(?: [^>]*)?>([^]*?)</${name}>`, 'g')), ([, inner = '']) => inner);

/** The text of the first element `name`; empty if there is none. */
export const textOf = (xml: string, name: string): string =>
  (elements(xml, name)[0] ?? '').replace(/&(?:#(\d{1,5}|x[0-9a-f]{1,4})|(\w+));/gi, (all, code, entity) =>
    code === undefined ? (ENTITIES[entity] ?? all) : String.fromCharCode(Number(`0${code}`)),
  );

/** The URL of the bucket, without a trailing slash. */
function bucketUrl({ endpoint, bucket, isVirtualHosted }: S3Options): string {
  const { protocol, host, hostname, pathname } = endpoint;
  const path = pathname.replace(/\/$/, '');
  // A wildcard certificate does not cover a name with dots.
  const labels = protocol === 'https:' ? [bucket] : bucket.split('.');
  const isHostName = labels.every((label) => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(label));
  return isVirtualHosted === true && isHostName && isIP(hostname.replace(/^\[|\]$/g, '')) === 0
    ? `${protocol}//${bucket}.${host}${path}`
    : `${protocol}//${host}${path}/${encodeURIComponent(bucket)}`;
}

/** What a signature depends on, and a server can correct. */
interface Signing {
  readonly region: string;
  readonly clockOffsetMs: number;
}

/** The region of the bucket, if an error response names it. */
function regionIn({ headers }: HttpResponse, xml: string): string | undefined {
  return /^[\w-]{1,63}$/.exec(String(headers['x-amz-bucket-region'] ?? textOf(xml, 'Region')))?.[0];
}

/** Returns what to change if a request was refused for its time or its region. */
function correctionOf(used: Signing, response: HttpResponse, xml: string): Partial<Signing> | undefined {
  if (![400, 401, 403].includes(response.status)) return undefined;
  const code = textOf(xml, 'Code');
  // The Date header may be that of a proxy, so the time in the error comes first.
  const clockOffsetMs = Date.parse(textOf(xml, 'ServerTime') || (response.headers.date ?? '')) - Date.now();
  const skewMsMin = code === 'RequestTimeTooSkewed' ? 0 : SKEW_MS_MIN;
  if (Math.abs(clockOffsetMs - used.clockOffsetMs) >= skewMsMin) return { clockOffsetMs };
  const region = code === 'AuthorizationHeaderMalformed' ? regionIn(response, xml) : undefined;
  return region === undefined || region === used.region ? undefined : { region };
}

export class S3Client {
  readonly #options: S3Options;
  readonly #bucketUrl: string;
  #signing: Signing;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #hasSucceeded = false;

  constructor(options: S3Options) {
    this.#options = options;
    this.#bucketUrl = bucketUrl(options);
    this.#signing = { region: options.region, clockOffsetMs: 0 };
  }

  /** How far the server's clock is ahead of this machine's; 0 until it has refused a request for that reason. */
  get clockOffsetMs(): number {
    return this.#signing.clockOffsetMs;
  }

  /** Rejects with StoreError. Throttling, server errors, timeouts and lost connections are retried first. */
  async send(request: S3Request, signal: AbortSignal): Promise<HttpResponse> {
    const { endpoint, bucket, timers, attemptsMax } = this.#options;
    const what = `${request.method} s3://${bucket}/${request.key} at ${endpoint.origin}`;
    const spentMs = { throttled: 0, failing: 0 };
    // Concurrent requests share a signal, and Node.js would report their listeners as a leak.
    setMaxListeners(0, signal);
    // The time and the region can both be wrong.
    let correctionsLeft = 2;
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      const credentials = await this.#credentials(signal);
      const startMs = performance.now();
      const signing = this.#signing;
      const response = await this.#attempt(request, credentials, signing, signal).catch(
        (error: NodeJS.ErrnoException) => error,
      );
      signal.throwIfAborted();
      let problem: string;
      let isThrottled = false;
      if (Error.isError(response)) problem = response.message || String(response.code);
      else {
        const { status, body } = response;
        // The completion of a multipart upload can fail after its status 200 has been sent.
        const xml = status >= 300 || request.method === 'POST' ? String(body) : '';
        this.#hasSucceeded ||= status < 300;
        if (status < 300 && !xml.includes('<Error>')) return response;
        const code = textOf(xml, 'Code');
        // An empty object has no range, and some servers report the deletion of an absent object as an error.
        const isHarmless = request.method === 'DELETE' ? /^NoSuch(Key|Upload)$/.test(code) : status === 416;
        if (isHarmless) return { ...response, body: Buffer.alloc(0) };
        if (code === 'NoSuchKey') throw new MissingObjectError(`s3://${bucket}/${request.key} does not exist`);
        const correction = correctionOf(signing, response, xml);
        if (correction !== undefined && correctionsLeft-- > 0) {
          this.#signing = { ...this.#signing, ...correction };
          continue;
        }
        problem = withoutSecrets(`HTTP ${status} ${code} ${textOf(xml, 'Message')}`.trim(), credentials);
        // Only the configured endpoint gets the backup, so a redirect is reported instead of followed.
        const region = status >= 301 && status < 400 ? regionIn(response, xml) : undefined;
        if (region !== undefined) problem += ` (the bucket is in ${region}: use the endpoint of that region)`;
        isThrottled = status === 429 || THROTTLING.test(code);
        const isServerError = status < 300 || status >= 500;
        const isTransient = isThrottled || isServerError || TIMEOUT_STATUSES.has(status) || TRANSIENT.test(code);
        if (!isTransient) throw new StoreError(`${what} failed: ${problem}`);
      }
      const kind = isThrottled ? 'throttled' : 'failing';
      const failingMsMax = this.#hasSucceeded ? FAILING_MS_MAX : FIRST_CONTACT_MS_MAX;
      // A request is repeated at least once, even if its first attempt has used up the time.
      const isLate = spentMs[kind] >= (isThrottled ? THROTTLED_MS_MAX : failingMsMax);
      const longestMs = backoffMs(failures++, PAUSE_MS_MIN, PAUSE_MS_MAX);
      if (attemptsMax === undefined ? isLate : failures >= attemptsMax)
        throw new StoreError(`${what} failed: ${problem}`);
      // The jitter keeps the clients of a throttled bucket from retrying in step.
      const pauseMs = longestMs * (1 - Math.random() / 2);
      spentMs[kind] += performance.now() - startMs + pauseMs;
      await sleep(timers, pauseMs, signal);
    }
  }

  /** Other requests share the lookup, so an abort ends only the wait for it. */
  #credentials(signal: AbortSignal): Promise<S3Credentials> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(signal.reason);
      signal.addEventListener('abort', onAbort);
      const found = this.#options.credentials(this.clockOffsetMs).then(resolve, reject);
      void found.finally(() => signal.removeEventListener('abort', onAbort));
    });
  }

  async #attempt(
    request: S3Request,
    credentials: S3Credentials,
    { region, clockOffsetMs }: Signing,
    signal: AbortSignal,
  ): Promise<HttpResponse> {
    const { method, key, query = {}, body = Buffer.alloc(0) } = request;
    const path = key === '' ? '' : `/${key.split('/').map(encodeURIComponent).join('/')}`;
    const search = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const url = `${this.#bucketUrl}${path}${search.length > 0 ? `?${search.join('&')}` : ''}`;
    // The server verifies this hash, so a body that is damaged on the way is not stored.
    const given = { ...request.headers, 'x-amz-content-sha256': createHash('sha256').update(body).digest('hex') };
    // A bucket with Object Lock requires a checksum header too, and this is the one that every S3 server knows.
    const checksum = method === 'PUT' ? { 'content-md5': createHash('md5').update(body).digest('base64') } : {};
    if (this.#signingKeys.size >= SIGNING_KEYS_MAX) this.#signingKeys.clear();
    const datetime = new Date(Date.now() + clockOffsetMs).toISOString().replace(/[:-]|\.\d+/g, '');
    const signing = { ...credentials, service: 's3', region, datetime, cache: this.#signingKeys };
    const signed = await new AwsV4Signer({ ...signing, method, url, headers: { ...given, ...checksum } }).sign();
    const headers: Record<string, string> = method === 'GET' ? {} : { 'content-length': String(body.length) };
    signed.headers.forEach((value: string, name: string) => {
      headers[name] = value;
    });
    return this.#options.transport.send({ url, method, headers, body }, signal);
  }
}

/** Some servers quote the request in their error message. */
function withoutSecrets(text: string, credentials: S3Credentials): string {
  const hidden = Object.values(credentials).reduce((rest: string, secret) => rest.replaceAll(secret, '***'), text);
  return escapeControlCharacters(hidden.slice(0, MESSAGE_CHARACTERS_MAX));
}
