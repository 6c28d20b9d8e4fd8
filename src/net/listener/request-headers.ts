// The head of a request: whether it is one (RFC 9113, section 8), and what it asks for.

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

/** The head of a request. Shared by all calls that sent the same header block. */
export interface RequestHead {
  readonly headers: readonly Header[];
  readonly httpMethod: string;
  readonly path: string;
  readonly isGrpc: boolean;
  /** Undefined when none was announced. */
  readonly contentLength: number | undefined;
  /** grpc-encoding; empty when absent. */
  readonly encoding: string;
  /** Milliseconds; undefined without a deadline; NaN when it cannot be read. */
  readonly timeoutMs: number | undefined;
  readonly method: RpcMethod | undefined;
  /** Of a long one; 0: others may share it. */
  readonly heldBytes: number;
}

const GRPC_CONTENT_TYPE = /^application\/grpc(?:$|[+;])/;

/** `grpc-timeout` in ms; NaN when it can not be read. */
export function parseTimeout(text: string): number {
  const match = /^(\d{1,8})([HMSmun])$/.exec(text);
  return match === null ? Number.NaN : Number(match[1]) * (TIMEOUT_UNIT_MS[match[2] as string] as number);
}

/** No capital letters, no white space, and no colon but the first one of a pseudo-header. */
const NAME = /^:?[!-9;-@[-~]+$/;

/** Whether a field may stand in a message of HTTP/2 (RFC 9113, section 8.2). */
function isWellFormed(name: string, value: string): boolean {
  switch (name) {
    // They speak of a connection of HTTP/1.1.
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

/** Whether the headers may stand behind a body. */
const areTrailers = (headers: readonly Header[]): boolean =>
  headers.every(([name, value]) => !name.startsWith(':') && isWellFormed(name, value));

/** What is read of a head; undefined: it has no such field. */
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

/** Undefined when they are not those of a request. */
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
    heldBytes,
  };
}

/** Headers that belong to the transport are no metadata. */
export function readMetadata(headers: readonly Header[]): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of headers) {
    if (name.startsWith(':') || name === 'te') continue;
    const before = metadata.get(name);
    metadata.set(name, before === undefined ? value : `${before}, ${value}`);
  }
  return metadata;
}

/** Go's codes and texts, which are etcd's: clients show them. */
export function unknownMethod(path: string, services: ReadonlySet<string>): readonly [Code, string] {
  const at = path.lastIndexOf('/');
  if (!path.startsWith('/') || at <= 0) return [Code.resourceExhausted, `malformed method name: "${path}"`];
  const service = path.slice(1, at);
  if (!services.has(service)) return [Code.unimplemented, `unknown service ${service}`];
  return [Code.unimplemented, `unknown method ${path.slice(at + 1)} for service ${service}`];
}

/** Blocks remembered for callers that send the same one again and again, and how long one may be. */
const KNOWN_MAX = 64;
const KNOWN_BYTES_MAX = 1_024;

/** Reads the header blocks of one connection, in their order. Its methods throw HpackError. */
export class HeadReader {
  readonly #methods: ReadonlyMap<string, RpcMethod>;
  readonly #hpack = new HpackDecoder(HEADER_BLOCK_BYTES_MAX);
  readonly #known = new Map<string, RequestHead>();
  /** The state of the table for which they are known. */
  #knownAt = 0;

  constructor(methods: ReadonlyMap<string, RpcMethod>) {
    this.#methods = methods;
  }

  /** Undefined: malformed. */
  read(block: Buffer): RequestHead | undefined {
    if (this.#knownAt !== this.#hpack.changes) {
      this.#known.clear();
      this.#knownAt = this.#hpack.changes;
    }
    const key = block.length <= KNOWN_BYTES_MAX ? block.toString('latin1') : undefined;
    const known = key === undefined ? undefined : this.#known.get(key);
    if (known !== undefined) return known;
    const headers = this.#hpack.decode(block);
    const head = headers && readHead(headers, this.#methods, key === undefined ? block.length : 0);
    // A block that changed the table means something else the next time.
    const isSteady = this.#knownAt === this.#hpack.changes && this.#known.size < KNOWN_MAX;
    if (isSteady && key !== undefined && head !== undefined) this.#known.set(key, head);
    return head;
  }

  /** Whether the block may stand behind a body. */
  readTrailers(block: Buffer): boolean {
    const headers = this.#hpack.decode(block);
    return headers !== undefined && areTrailers(headers);
  }
}
