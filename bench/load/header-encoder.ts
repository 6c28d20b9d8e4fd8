// Encodes request headers with the HPACK dynamic table, as gRPC clients do: after a method's first request, its header
// block has one byte per field.

import { type Header, integer, lengthPrefixed, literal, TABLE_BYTES_DEFAULT } from '../../src/net/http2/hpack.js';

/** The index of the newest entry in the dynamic table (RFC 7541, section 2.3.3). */
const DYNAMIC_INDEX = 62;
const ENTRY_OVERHEAD_BYTES = 32;
const INDEXED = 0x80;
const LITERAL_WITH_INDEXING = 0x40;

/** The encoder of one connection. Its blocks must be sent in the order in which they were encoded. */
export class HeaderEncoder {
  readonly #scheme: string;
  readonly #fields: readonly Header[];
  /** The dynamic table, oldest entry first. It never fills up, so nothing is evicted. */
  readonly #table: string[] = [];
  #tableBytes = 0;
  /** Blocks by path. A new table entry shifts all indexes, which invalidates them. */
  readonly #blocks = new Map<string, Buffer>();

  constructor(scheme: string, authority: string, metadata: Readonly<Record<string, string>>) {
    this.#scheme = scheme;
    this.#fields = [
      [':authority', authority],
      ['content-type', 'application/grpc'],
      ['te', 'trailers'],
      ...Object.entries(metadata),
    ];
  }

  encode(path: string): Buffer {
    const cached = this.#blocks.get(path);
    if (cached !== undefined) return cached;
    const entries = this.#table.length;
    const fields: Header[] = [[':method', 'POST'], [':scheme', this.#scheme], [':path', path], ...this.#fields];
    const block = Buffer.concat(fields.map((field) => this.#field(field)));
    if (this.#table.length === entries) this.#blocks.set(path, block);
    else this.#blocks.clear();
    return block;
  }

  #field([name, value]: Header): Buffer {
    const entry = `${name} ${value}`;
    const position = this.#table.indexOf(entry);
    if (position >= 0) return integer(7, INDEXED, DYNAMIC_INDEX + this.#table.length - 1 - position);
    const bytes = name.length + value.length + ENTRY_OVERHEAD_BYTES;
    if (this.#tableBytes + bytes > TABLE_BYTES_DEFAULT) return literal(name, value);
    this.#table.push(entry);
    this.#tableBytes += bytes;
    return Buffer.concat([Buffer.from([LITERAL_WITH_INDEXING]), lengthPrefixed(name), lengthPrefixed(value)]);
  }
}
