// Encodes the header and trailer blocks of responses.

import { unpooled } from '../../../proto/buffers.js';
import { type RpcError, truncated } from '../../errors.js';
import { type Header, integer, lengthPrefixed, literal, TABLE_BYTES_DEFAULT } from '../http2/hpack.js';

/** Encodes `grpc-message`: UTF-8, with `%` and every byte outside printable ASCII percent-encoded. */
export function encodeMessage(text: string): string {
  let out = '';
  for (const byte of Buffer.from(text, 'utf8')) {
    out +=
      byte >= 0x20 && byte <= 0x7e && byte !== 0x25
        ? String.fromCharCode(byte)
        : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return out;
}

/** The standard gRPC trailer that tells a client how many milliseconds to wait before it retries. */
export const PUSHBACK = 'grpc-retry-pushback-ms';
const STATUS_200 = 0x88;
/** Index of the name `content-type` in HPACK's static table. */
const CONTENT_TYPE_NAME = 31;
const STATIC_ENTRIES = 61;
const GRPC_CONTENT_TYPE = 'application/grpc';
/** The client's HPACK table must be at least this large to hold our two entries. Otherwise nothing is indexed. */
const TABLE_BYTES_MIN = 256;

const CONTENT_TYPE_PLAIN = Buffer.concat([
  Buffer.from([0x0f, CONTENT_TYPE_NAME - 0x0f]),
  lengthPrefixed(GRPC_CONTENT_TYPE),
]);
const CONTENT_TYPE_INDEXED = Buffer.concat([
  Buffer.from([0x40 | CONTENT_TYPE_NAME]),
  lengthPrefixed(GRPC_CONTENT_TYPE),
]);
const OK_PLAIN = literal('grpc-status', '0');
const OK_INDEXED = Buffer.concat([Buffer.from([0x40]), lengthPrefixed('grpc-status'), lengthPrefixed('0')]);

function errorBlock(code: number, message: string, withHead: boolean, extra: readonly Header[]): Buffer {
  const parts: Buffer[] = withHead ? [Buffer.from([STATUS_200]), CONTENT_TYPE_PLAIN] : [];
  parts.push(literal('grpc-status', String(code)));
  if (message !== '') parts.push(literal('grpc-message', encodeMessage(truncated(message))));
  for (const [name, value] of extra) parts.push(literal(name, value));
  return Buffer.concat(parts);
}

/**
 * Encodes the response header blocks of one connection; they must be sent in the order they are created. `content-type`
 * and `grpc-status: 0` enter the client's HPACK table on first use. After that, a successful response's headers and
 * trailers take three bytes in total.
 */
export class ResponseBlocks {
  /** The size that we use for the client's HPACK table. It never exceeds the advertised size and never grows. */
  #tableBytes = TABLE_BYTES_DEFAULT;
  /**
   * True if the client has lowered its table size. The next block must then start with a size update (RFC 7541, section
   * 4.2).
   */
  #isLowered = false;
  /** Insertion order (1 or 2) of our two table entries; 0 until inserted. */
  #contentType = 0;
  #ok = 0;
  #inserted = 0;
  #headBlock: Buffer | undefined;
  #okBlock: Buffer | undefined;
  #overloaded: { readonly error: RpcError; readonly block: Buffer } | undefined;

  get #indexing(): boolean {
    return this.#tableBytes >= TABLE_BYTES_MIN;
  }

  /** Applies the client's SETTINGS_HEADER_TABLE_SIZE. */
  tableBytes(bytes: number): void {
    if (bytes >= this.#tableBytes) return;
    this.#isLowered = true;
    this.#tableBytes = bytes;
    if (this.#indexing) return;
    // Our two entries may not fit, so stop using the table.
    this.#tableBytes = 0;
    this.#headBlock = undefined;
    this.#okBlock = undefined;
  }

  /** `:status: 200`, `content-type: application/grpc`. */
  head(): Buffer {
    if (this.#headBlock !== undefined && !this.#isLowered) return this.#headBlock;
    const status = Buffer.from([STATUS_200]);
    if (!this.#indexing) return this.#withSizeUpdate(Buffer.concat([status, CONTENT_TYPE_PLAIN]));
    if (this.#contentType === 0) {
      this.#contentType = ++this.#inserted;
      return this.#withSizeUpdate(Buffer.concat([status, CONTENT_TYPE_INDEXED]));
    }
    const block = Buffer.concat([status, this.#indexOf(this.#contentType)]);
    if (this.#inserted === 2) this.#headBlock = unpooled(block);
    return this.#withSizeUpdate(block);
  }

  /** `grpc-status: 0`. */
  ok(): Buffer {
    if (this.#okBlock !== undefined && !this.#isLowered) return this.#okBlock;
    if (!this.#indexing) return this.#withSizeUpdate(OK_PLAIN);
    if (this.#ok === 0) {
      this.#ok = ++this.#inserted;
      return this.#withSizeUpdate(OK_INDEXED);
    }
    const block = this.#indexOf(this.#ok);
    if (this.#inserted === 2) this.#okBlock = unpooled(block);
    return this.#withSizeUpdate(block);
  }

  /** Response headers and status for an `errors.overloaded` error. The block is cached, since many calls in a row get it. */
  overloaded(error: RpcError): Buffer {
    if (this.#overloaded?.error !== error) {
      const { code, message, retryAfterMs } = error;
      this.#overloaded = { error, block: errorBlock(code, message, true, [[PUSHBACK, String(retryAfterMs)]]) };
    }
    return this.#withSizeUpdate(this.#overloaded.block);
  }

  /**
   * A block with the status, message and `extra` headers. `withHead` prepends the response headers, for a call that has
   * sent nothing yet.
   */
  error(code: number, message: string, withHead: boolean, extra: readonly Header[] = []): Buffer {
    return this.#withSizeUpdate(errorBlock(code, message, withHead, extra));
  }

  /** Headers of a plain HTTP response. */
  plain(status: number, headers: readonly Header[]): Buffer {
    return this.#withSizeUpdate(
      Buffer.concat([literal(':status', String(status)), ...headers.map(([name, value]) => literal(name, value))]),
    );
  }

  #indexOf(insertion: number): Buffer {
    return integer(7, 0x80, STATIC_ENTRIES + 1 + this.#inserted - insertion);
  }

  #withSizeUpdate(block: Buffer): Buffer {
    if (!this.#isLowered) return block;
    this.#isLowered = false;
    return Buffer.concat([integer(5, 0x20, this.#tableBytes), block]);
  }
}
