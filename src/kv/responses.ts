// Encodes responses with their headers. A large response is returned in pieces, and never concatenated.

import type { KeyValue } from '../../proto/gen/kv.js';
import { DeleteRangeResponse, type RangeResponse, ResponseHeader, TxnResponse } from '../../proto/gen/rpc.js';
import { type Codec, encodeMessage } from '../../proto/wire.js';
import { limits } from '../limits.js';
import { fieldBytes, KvsTag, kvBytes, numberBytes, writeKv, writeNumber } from '../mvcc/format/encode-kv.js';
import {
  bytesOfPieces,
  isLongTxn,
  type LongDeletion,
  type LongRange,
  piecesOfDeletion,
  piecesOfRange,
  piecesOfTxn,
} from '../mvcc/format/long-responses.js';
import { type CallContext, LongMessage } from '../rpc/handlers.js';
import type { Timers } from '../runtime/ports.js';
import type { NodeServices } from './node-services.js';
import { isShort, RangeEncoder } from './range-encoder.js';

type Message = Uint8Array | LongMessage;
/** An encoded response, or a promise of one. */
export type Encoded = Message | Promise<Message>;

/** The tags of a response's header, of its numbers, and of `RangeResponse.more` and `count`. */
const Tag = { header: 0x0a, revision: 0x18, term: 0x20, more: 0x18, count: 0x20 } as const;

const addField = (sum: number, bytes: number): number => sum + fieldBytes(bytes);

/** The transport returns the memory of a response as it sends it. */
const releaseNothing = (): void => {};

/**
 * Releases up to 0.4.0 reported the terms of partitions, which rise by a million when one is created or recovered.
 * Clients remember those across an upgrade, so the reported term starts above them. [compat:data]
 */
export const TERM_ABOVE_PARTITIONS = 1_000_000_000;

function messageOf(pieces: readonly Uint8Array[], hasWholeFields = true): Message {
  const bytes = bytesOfPieces(pieces);
  if (bytes <= limits.joinedResponseBytesMax) return Buffer.concat(pieces, bytes);
  return new LongMessage(
    pieces.filter(({ length }) => length > 0),
    bytes,
    releaseNothing,
    hasWholeFields,
  );
}

/** A response message with a header field. */
interface WithHeader {
  header?: ResponseHeader | undefined;
}

export class ResponseEncoder {
  readonly #timers: Timers;
  readonly #services: Pick<NodeServices, 'clusterId' | 'memberId' | 'router' | 'revisions'>;
  /** The encoded cluster ID and member ID, which are the same in every header. */
  readonly #identity: Uint8Array;

  constructor(services: Pick<NodeServices, 'clusterId' | 'memberId' | 'router' | 'revisions' | 'runtime'>) {
    this.#timers = services.runtime.timers;
    this.#services = services;
    this.#identity = ResponseHeader.encode({ clusterId: services.clusterId, memberId: services.memberId });
  }

  /** The newest revision that this node knows of. */
  get revision(): number {
    const { router, revisions } = this.#services;
    return revisions === undefined ? router.system.store.revision : Math.max(1, revisions.known);
  }

  /**
   * C6: the term in every response. Clients compare it between members, and only the system group has a replica on each.
   * A term that is not on disk yet could be lower after a crash.
   */
  get term(): number {
    const { system, groups } = this.#services.router;
    return system.storedTerm + (groups[0] === system ? 0 : TERM_ABOVE_PARTITIONS);
  }

  header(revision: number): ResponseHeader {
    this.#learn(revision);
    const { clusterId, memberId } = this.#services;
    return { clusterId, memberId, revision, raftTerm: this.term };
  }

  /** The header for a response that does not involve any key. */
  headerNow(): ResponseHeader {
    return this.header(this.revision);
  }

  /**
   * Raises a partition's revision to the newest one that this node knows, because a partition can lag behind the
   * cluster. A single partition numbers all writes, so its revision is exact.
   */
  newest(revision: number): number {
    const { revisions } = this.#services;
    return revisions === undefined || revisions.isSinglePartition ? revision : Math.max(revision, this.revision);
  }

  /**
   * C1: records a revision that this node returns, so that its next linearizable response, from any partition, has no
   * lower revision.
   */
  #learn(revision: number): void {
    this.#services.revisions?.learn(revision);
  }

  /** Encodes a complete message that contains only the header (field 1). */
  message(revision: number): Buffer {
    return this.#withHeader(revision, 0);
  }

  /** Allocates a message and writes its header. The caller must fill the last `bodyBytes`. */
  #withHeader(revision: number, bodyBytes: number): Buffer {
    this.#learn(revision);
    const { term } = this;
    const identity = this.#identity;
    // Two IDs and two numbers take at most 40 bytes, so their length takes one.
    const headerBytes = identity.length + numberBytes(revision) + numberBytes(term);
    const out = Buffer.allocUnsafe(2 + headerBytes + bodyBytes);
    out[0] = Tag.header;
    out[1] = headerBytes;
    out.set(identity, 2);
    writeNumber(out, writeNumber(out, 2 + identity.length, Tag.revision, revision), Tag.term, term);
    return out;
  }

  /** Encodes `response` with a new header. `response.header` is ignored. */
  encode<T extends WithHeader>(codec: Codec<T, T>, response: T, revision: number): Uint8Array {
    const header = this.message(revision);
    const body = response.header === undefined ? response : { ...response, header: undefined };
    return encodeMessage(body, (fields, writer) =>
      codec.encodeTo(fields, writer.uint32(Tag.header).bytes(header.subarray(2))),
    );
  }

  range(response: LongRange, revision: number, context: CallContext): Encoded {
    if (response.encoded !== undefined) return messageOf(piecesOfRange({ ...response, header: this.header(revision) }));
    if (isShort(response)) return this.#shortRange(response, revision);
    const encoding = new RangeEncoder(this.#timers, context).encode(async () => response);
    return encoding.then((encoded) => this.range(encoded, revision, context));
  }

  /** Writes a range straight into its final buffer. The generated codec would copy each value twice. */
  #shortRange({ kvs, more, count }: RangeResponse, revision: number): Buffer {
    const sizes = kvs.map(kvBytes);
    const bodyBytes = sizes.reduce(addField, numberBytes(Number(more)) + numberBytes(count));
    const out = this.#withHeader(revision, bodyBytes);
    let at = out.length - bodyBytes;
    for (let i = 0; i < kvs.length; i++) at = writeKv(out, at, KvsTag.range, kvs[i] as KeyValue, sizes[i] as number);
    writeNumber(out, writeNumber(out, at, Tag.more, Number(more)), Tag.count, count);
    return out;
  }

  deletion(response: LongDeletion, revision: number): Message {
    if (response.encoded === undefined) return this.encode(DeleteRangeResponse, response, revision);
    return messageOf(piecesOfDeletion({ ...response, header: this.header(revision) }));
  }

  txn(response: TxnResponse, revision: number): Message {
    if (!isLongTxn(response)) return this.encode(TxnResponse, response, revision);
    return messageOf(piecesOfTxn({ ...response, header: this.header(revision) }), false);
  }
}
