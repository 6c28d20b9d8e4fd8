// Validates and parses request headers (RFC 9113, section 8).

import { Code } from '../../errors.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { HEADER_BLOCK_BYTES_MAX } from '../http2/frames.js';
import { type Header, HpackDecoder } from '../http2/hpack.js';

const TIMEOUT_UNIT_MS: Readonly<Record<string, number>> = {
  n: 1e-6,
  u: 1e-3,
  m: 1,
  S: 1_000,
  M: 60_000,
  H: 3_600_000,
};

/** Parsed request headers. Calls that sent the same header block share one object. */
export interface RequestHead {
  readonly headers: readonly Header[];
  readonly httpMethod: string;
  readonly path: string;
  readonly isGrpc: boolean;
  /** Undefined if the request has no content-length header. */
  readonly contentLength: number | undefined;
  /** grpc-encoding; empty when absent. */
  readonly encoding: string;
  /** The grpc-timeout in milliseconds; undefined if absent, NaN if malformed. */
  readonly timeoutMs: number | undefined;
  readonly method: RpcMethod | undefined;
  /** Calls that differ only in their timeout share it. */
  readonly metadata: ReadonlyMap<string, string>;
  /** Bytes to charge to the call for a large header block; 0 for a block small enough to be cached and shared. */
  readonly heldBytes: number;
}

const GRPC_CONTENT_TYPE = /^application\/grpc(?:$|[+;])/;

/** Parses `grpc-timeout` into milliseconds. Returns NaN if it is malformed. */
export function parseTimeout(text: string): number {
  const match = /^(\d{1,8})([HMSmun])$/.exec(text);
  return match === null ? Number.NaN : Number(match[1]) * (TIMEOUT_UNIT_MS[match[2] as string] as number);
}

/** A valid header name has no upper case, no white space, and no colon except the leading one of a pseudo-header. */
const NAME = /^:?[!-9;-@[-~]+$/;

/** Whether a header field is allowed in an HTTP/2 message (RFC 9113, section 8.2). */
function isWellFormed(name: string, value: string): boolean {
  switch (name) {
    // HTTP/2 forbids these connection-specific headers of HTTP/1.1.
    case 'connection':
    case 'proxy-connection':
    case 'keep-alive':
    case 'transfer-encoding':
    case 'upgrade':
      return false;
    case 'te':
      return value === 'trailers';
    default:
      return NAME.test(name) && !value.includes('\n') && !value.includes('\r') && !value.includes('\0');
  }
}

/** Whether the headers are valid as trailers. */
const areTrailers = (headers: readonly Header[]): boolean =>
  headers.every(([name, value]) => !name.startsWith(':') && isWellFormed(name, value));

/** The request headers that the transport uses. Absent headers are undefined. */
interface Fields {
  ':method'?: string;
  ':scheme'?: string;
  ':authority'?: string;
  ':path'?: string;
  'content-type'?: string;
  'content-length'?: string;
  'grpc-encoding'?: string;
  'grpc-timeout'?: string;
}

/** Returns undefined if the headers are not valid for a request. */
function readFields(headers: readonly Header[]): Fields | undefined {
  const fields: Fields = {};
  let isInPseudo = true;
  for (const [name, value] of headers) {
    if (!isWellFormed(name, value)) return undefined;
    const isPseudo = name.startsWith(':');
    if (isPseudo && !isInPseudo) return undefined;
    isInPseudo = isPseudo;
    switch (name) {
      case ':method':
      case ':scheme':
      case ':authority':
      case ':path':
      case 'content-length':
        if (fields[name] !== undefined) return undefined;
        fields[name] = value;
        break;
      case 'content-type':
      case 'grpc-encoding':
      case 'grpc-timeout':
        fields[name] = value;
        break;
      default:
        if (isPseudo) return undefined;
    }
  }
  return fields;
}

/** Undefined when the headers are malformed (RFC 9113, section 8.3.1). */
export function readHead(
  headers: readonly Header[],
  methods: ReadonlyMap<string, RpcMethod>,
  heldBytes = 0,
): RequestHead | undefined {
  const fields = readFields(headers);
  if (fields === undefined) return undefined;
  const { ':method': httpMethod, ':scheme': scheme, ':path': path, 'content-length': length } = fields;
  if (httpMethod === undefined || scheme === undefined || path === undefined || path === '') return undefined;
  if (length !== undefined && !/^\d{1,15}$/.test(length)) return undefined;
  const timeout = fields['grpc-timeout'];
  return {
    headers,
    httpMethod,
    path,
    isGrpc: httpMethod === 'POST' && GRPC_CONTENT_TYPE.test(fields['content-type'] ?? ''),
    contentLength: length === undefined ? undefined : Number(length),
    encoding: fields['grpc-encoding'] ?? '',
    timeoutMs: timeout === undefined ? undefined : parseTimeout(timeout),
    method: methods.get(path),
    metadata: readMetadata(headers),
    heldBytes,
  };
}

/** Returns what `readHead` would, if `headers` differ from those of `known` at most in a valid timeout. */
function readLike(known: RequestHead, headers: readonly Header[]): RequestHead | undefined {
  if (headers.length !== known.headers.length) return undefined;
  let timeoutMs: number | undefined;
  for (let i = 0; i < headers.length; i++) {
    const header = headers[i] as Header;
    const other = known.headers[i] as Header;
    if (header[0] !== other[0]) return undefined;
    if (header[0] === 'grpc-timeout') {
      timeoutMs = parseTimeout(header[1]);
      if (Number.isNaN(timeoutMs)) return undefined;
    } else if (header[1] !== other[1]) return undefined;
  }
  const { httpMethod, path, isGrpc, contentLength, encoding, method, metadata, heldBytes } = known;
  return { headers, httpMethod, path, isGrpc, contentLength, encoding, timeoutMs, method, metadata, heldBytes };
}

/** Extracts gRPC metadata, omitting pseudo-headers, `te` and the timeout. */
function readMetadata(headers: readonly Header[]): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of headers) {
    if (name.startsWith(':') || name === 'te' || name === 'grpc-timeout') continue;
    const before = metadata.get(name);
    if (before === undefined) metadata.set(name, value);
    // etcd reads only the first token. Python's etcd3 sends its token twice over TLS.
    else if (name !== 'token' && name !== 'authorization') metadata.set(name, `${before}, ${value}`);
  }
  return metadata;
}

/** The status for an unknown method. Codes and texts match grpc-go's, and so etcd's, because clients display them. */
export function unknownMethod(path: string, services: ReadonlySet<string>): readonly [Code, string] {
  const at = path.lastIndexOf('/');
  if (!path.startsWith('/') || at <= 0) return [Code.unimplemented, `malformed method name: "${path}"`];
  const service = path.slice(1, at);
  if (!services.has(service)) return [Code.unimplemented, `unknown service ${service}`];
  return [Code.unimplemented, `unknown method ${path.slice(at + 1)} for service ${service}`];
}

/**
 * Limits of the cache of parsed header blocks: the number of entries, and the size of one block. Clients often repeat a
 * block.
 */
const CACHE_ENTRIES_MAX = 64;
const CACHED_BLOCK_BYTES_MAX = 1_024;
/** Parsed heads with which a new block is compared. A client needs one for each method that it calls often. */
const RECENT_HEADS_MAX = 4;

/** Decodes the header blocks of one connection, in order. Its methods throw HpackError. */
export class HeadReader {
  readonly #methods: ReadonlyMap<string, RpcMethod>;
  readonly #hpack = new HpackDecoder(HEADER_BLOCK_BYTES_MAX);
  readonly #cache = new Map<string, RequestHead>();
  /** The HPACK change count for which the cache is valid. */
  #cacheVersion = 0;
  /** Newest first. Each call of grpc-go with a deadline has another timeout, and so misses `#cache`. */
  readonly #recent: RequestHead[] = [];

  constructor(methods: ReadonlyMap<string, RpcMethod>) {
    this.#methods = methods;
  }

  /** Returns undefined if the headers are malformed or too large. */
  read(block: Buffer): RequestHead | undefined {
    if (this.#cacheVersion !== this.#hpack.changes) {
      if (this.#cache.size > 0) this.#cache.clear();
      this.#cacheVersion = this.#hpack.changes;
    }
    const isSmall = block.length <= CACHED_BLOCK_BYTES_MAX;
    const cached = isSmall && this.#cache.size > 0 ? this.#cache.get(block.toString('latin1')) : undefined;
    if (cached !== undefined) return cached;
    const headers = this.#hpack.decode(block);
    if (headers === undefined) return undefined;
    if (!isSmall) return readHead(headers, this.#methods, block.length);
    const head = this.#parse(headers);
    // A block that changed the HPACK table cannot be cached, because it may decode differently next time.
    const isCacheable = this.#cacheVersion === this.#hpack.changes && this.#cache.size < CACHE_ENTRIES_MAX;
    if (isCacheable && head !== undefined) this.#cache.set(block.toString('latin1'), head);
    return head;
  }

  #parse(headers: readonly Header[]): RequestHead | undefined {
    for (const known of this.#recent) {
      const head = readLike(known, headers);
      if (head !== undefined) return head;
    }
    const head = readHead(headers, this.#methods);
    if (head !== undefined && this.#recent.unshift(head) > RECENT_HEADS_MAX) this.#recent.pop();
    return head;
  }

  /** Decodes the block and returns whether it holds valid trailers. */
  readTrailers(block: Buffer): boolean {
    const headers = this.#hpack.decode(block);
    return headers !== undefined && areTrailers(headers);
  }
}
