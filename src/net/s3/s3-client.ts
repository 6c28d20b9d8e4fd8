// Signed S3 requests to one bucket, with retries. Requests and responses are held in memory, so callers bound their size.

import { createHash } from 'node:crypto';
import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { AwsV4Signer } from 'aws4fetch';
import { MissingObjectError, StoreError } from '../../runtime/object-store.js';
import { escapeControlCharacters } from '../../terminal-text.js';
import { pause } from '../../timer.js';
import type { S3Credentials } from './credentials.js';

export interface S3Options {
  /** Buckets are addressed by path. */
  readonly endpoint: URL;
  readonly region: string;
  readonly bucket: string;
  /** CA certificates in PEM. They replace the default ones. */
  readonly ca?: string | undefined;
  /** Called again every minute, because temporary credentials are replaced. */
  readonly credentials: () => Promise<S3Credentials>;
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Empty for a request to the bucket. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

export interface S3Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

const ATTEMPTS_MAX = 3;
const RETRY_MS = 100;
/** A request fails if its connection is silent for this long. */
const SILENCE_MS_MAX = 20_000;
const CREDENTIALS_REUSE_MS = 60_000;
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024;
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

export class S3Client {
  readonly #options: S3Options;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #credentials: { readonly value: S3Credentials; readonly atMs: number } | undefined;

  constructor(options: S3Options) {
    this.#options = options;
  }

  /** Rejects with StoreError. Server errors and lost connections are retried first. */
  async send(request: S3Request, signal: AbortSignal): Promise<S3Response> {
    const { endpoint, bucket } = this.#options;
    const what = `${request.method} s3://${bucket}/${request.key} at ${endpoint.origin}`;
    for (let attempt = 1; ; attempt++) {
      signal.throwIfAborted();
      const credentials = await this.#currentCredentials();
      const response = await this.#attempt(request, credentials, signal).catch((error: NodeJS.ErrnoException) => error);
      signal.throwIfAborted();
      let problem: string;
      if (response instanceof Error) problem = response.message || String(response.code);
      else {
        const { status, body } = response;
        // The completion of a multipart upload can fail after its status 200 has been sent.
        const xml = status >= 300 || request.method === 'POST' ? String(body) : '';
        if (status < 300 && !xml.includes('<Error>')) return response;
        const code = textOf(xml, 'Code');
        // An empty object has no range, and some servers report the deletion of an absent object as an error.
        const isHarmless = request.method === 'DELETE' ? /^NoSuch(Key|Upload)$/.test(code) : status === 416;
        if (isHarmless) return { ...response, body: Buffer.alloc(0) };
        if (code === 'NoSuchKey') throw new MissingObjectError(`s3://${bucket}/${request.key} does not exist`);
        problem = withoutSecrets(`HTTP ${status} ${code} ${textOf(xml, 'Message')}`.trim(), credentials);
        const isTransient = status < 300 || status >= 500 || status === 429 || code === 'RequestTimeout';
        if (!isTransient) throw new StoreError(`${what} failed: ${problem}`);
      }
      if (attempt === ATTEMPTS_MAX) throw new StoreError(`${what} failed: ${problem}`);
      await pause(RETRY_MS * attempt);
    }
  }

  async #currentCredentials(): Promise<S3Credentials> {
    const nowMs = performance.now();
    if (this.#credentials === undefined || nowMs - this.#credentials.atMs > CREDENTIALS_REUSE_MS) {
      this.#credentials = { value: await this.#options.credentials(), atMs: nowMs };
      this.#signingKeys.clear();
    }
    return this.#credentials.value;
  }

  async #attempt(request: S3Request, credentials: S3Credentials, signal: AbortSignal): Promise<S3Response> {
    const { endpoint, bucket, region, ca } = this.#options;
    const { method, key, query = {}, body = Buffer.alloc(0) } = request;
    const path = [bucket, ...(key === '' ? [] : key.split('/'))].map(encodeURIComponent).join('/');
    const search = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const url = `${endpoint.href.replace(/\/$/, '')}/${path}${search.length > 0 ? `?${search.join('&')}` : ''}`;
    // The server verifies this hash, so a body that is damaged on the way is not stored.
    const given = { ...request.headers, 'x-amz-content-sha256': createHash('sha256').update(body).digest('hex') };
    const signing = { ...credentials, service: 's3', region, cache: this.#signingKeys };
    const signed = await new AwsV4Signer({ ...signing, method, url, headers: given }).sign();
    const headers: Record<string, string> = method === 'GET' ? {} : { 'content-length': String(body.length) };
    signed.headers.forEach((value: string, name: string) => {
      headers[name] = value;
    });
    const send = endpoint.protocol === 'https:' ? httpsRequest : httpRequest;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const outgoing = send(url, { method, headers, signal, timeout: SILENCE_MS_MAX, ...(ca && { ca }) }, resolve);
      outgoing.on('timeout', () => outgoing.destroy(new Error(`no response for ${SILENCE_MS_MAX / 1_000} s`)));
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
}

/** Some servers quote the request in their error message. */
function withoutSecrets(text: string, credentials: S3Credentials): string {
  const hidden = Object.values(credentials).reduce((rest: string, secret) => rest.replaceAll(secret, '***'), text);
  return escapeControlCharacters(hidden.slice(0, MESSAGE_CHARACTERS_MAX));
}
