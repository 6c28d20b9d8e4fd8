// Encodes response headers and range responses. A large range is encoded while it is read: it is neither held as
// objects nor concatenated, and the encoder yields to the event loop between slices.

import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeResponse, ResponseHeader, TxnResponse } from '../../proto/gen/rpc.js';
import { type Codec, Writer } from '../../proto/wire.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import { type CallContext, LongMessage } from '../rpc/handlers.js';
import type { MemoryHold } from '../rpc/memory-budget.js';
import type { Timers } from '../runtime/ports.js';
import { nextTick } from '../runtime/sleep.js';
import { FIELD_HEAD_BYTES_MAX, kvBytes, writeKv, writeVarint } from './encode-kv.js';
import { encodeLongTxn, isLong } from './encode-txn.js';
import type { NodeServices } from './node-services.js';

type Message = Uint8Array | LongMessage;
/** An encoded response, or a promise of one. */
export type Encoded = Message | Promise<Message>;

/** Two IDs of at most ten bytes and two numbers of at most eight, each with its tag. */
const HEADER_BYTES_MAX = 2 * 11 + 2 * 9;

/** A response message with a header field. */
interface WithHeader {
  header?: ResponseHeader | undefined;
}

export class ResponseEncoder implements RangeEncoderDeps {
  readonly timers: Timers;
  readonly #services: Pick<NodeServices, 'clusterId' | 'memberId' | 'router' | 'revisions'>;
  /** The encoded cluster ID and member ID, which are the same in every header. */
  readonly #identity: Uint8Array;

  constructor(services: Pick<NodeServices, 'clusterId' | 'memberId' | 'router' | 'revisions' | 'runtime'>) {
    this.timers = services.runtime.timers;
    this.#services = services;
    this.#identity = ResponseHeader.encode({ clusterId: services.clusterId, memberId: services.memberId });
  }

  /** The newest revision that this node knows of. */
  get revision(): number {
    const { router, revisions } = this.#services;
    return revisions === undefined ? router.system.store.revision : Math.max(1, revisions.known);
  }

  header(group: GroupHandle, revision: number): ResponseHeader {
    this.#learn(revision);
    const { clusterId, memberId } = this.#services;
    return { clusterId, memberId, revision, raftTerm: group.leadership.term };
  }

  /** The header for a response that does not involve any key. */
  headerNow(): ResponseHeader {
    return this.header(this.#services.router.main, this.revision);
  }

  /**
   * Raises a partition's revision to the newest one that this node knows, because a partition can lag behind the
   * cluster. With a single partition the two are equal.
   */
  newest(revision: number): number {
    return this.#services.revisions === undefined ? revision : Math.max(revision, this.revision);
  }

  /**
   * C1: records a revision that this node returns, so that its next linearizable response, from any partition, has no
   * lower revision.
   */
  #learn(revision: number): void {
    this.#services.revisions?.learn(revision);
  }

  /** Encodes a complete message that contains only the header (field 1). */
  message(group: GroupHandle, revision: number): Buffer {
    this.#learn(revision);
    const out = Buffer.allocUnsafe(2 + HEADER_BYTES_MAX);
    out.set(this.#identity, 2);
    let at = 2 + this.#identity.length;
    if (revision > 0) {
      out[at++] = 0x18;
      at = writeVarint(out, at, revision);
    }
    const term = group.leadership.term;
    if (term > 0) {
      out[at++] = 0x20;
      at = writeVarint(out, at, term);
    }
    out[0] = 0x0a;
    out[1] = at - 2;
    return out.subarray(0, at);
  }

  /** Encodes `response` with a new header. `response.header` is ignored. */
  encode<T extends WithHeader>(codec: Codec<T, T>, response: T, group: GroupHandle, revision: number): Uint8Array {
    const txn = codec.name === TxnResponse.name ? (response as unknown as TxnResponse) : undefined;
    if (txn !== undefined && isLong(txn)) return encodeLongTxn({ ...txn, header: this.header(group, revision) });
    const header = this.message(group, revision);
    const writer = Writer.create().uint32(0x0a).bytes(header.subarray(2));
    const body = response.header === undefined ? response : { ...response, header: undefined };
    return codec.encodeTo(body, writer).finish();
  }

  /** Encodes a range response that is already in memory. */
  range(response: RangeResponse, group: GroupHandle, revision: number, context: CallContext): Encoded {
    if (isShort(response)) return this.encode(RangeResponse, response, group, revision);
    return new RangeEncoder(this, context).from(
      () => response,
      () => this.message(group, revision),
    );
  }

  /** Encodes a range response incrementally: `read` passes keys to `take` as it finds them. */
  rangeFrom(
    read: (take: TakeKeys) => Promise<RangeResponse>,
    group: GroupHandle,
    revision: number,
    context: CallContext,
  ): Encoded {
    const encoder = new RangeEncoder(this, context);
    return encoder.from(
      () => read(encoder.take),
      ({ header }) => this.message(group, Math.max(header?.revision ?? 0, revision)),
    );
  }
}

/** Size of the first output buffer. Each further one is twice as large, up to PIECE_BYTES_MAX. */
const PIECE_BYTES_MIN = 4 * 1024;
const PIECE_BYTES_MAX = 256 * 1024;
/** Bytes that are encoded per event-loop tick. */
const SLICE_BYTES = 128 * 1024;
/** A response up to this size is concatenated into one buffer, which is cheaper than keeping separate pieces. */
const WHOLE_BYTES_MAX = 64 * 1024;
/** The tag of `RangeResponse.kvs`. */
const KVS_TAG = 0x12;
/** Maximum encoded size of the fields `more` and `count`. */
const TAIL_BYTES_MAX = 2 + 9;

/** Dependencies that the encoders of all large responses share. */
export interface RangeEncoderDeps {
  readonly timers: Timers;
}

/** Whether the response is small enough, or has few enough keys, to be encoded in one step. */
function isShort({ kvs }: RangeResponse): boolean {
  if (kvs.length < 2) return true;
  let bytes = 0;
  for (const { key, value } of kvs) bytes += key.length + value.length;
  return bytes < WHOLE_BYTES_MAX;
}

/** The transport returns the memory of a response as it sends it. */
const releaseNothing = (): void => {};

export class RangeEncoder {
  readonly #shared: RangeEncoderDeps;
  readonly #memory: MemoryHold | undefined;
  readonly #pieces: Uint8Array[] = [];
  /** Total size of `#pieces`. */
  #bytes = 0;
  #piece: Buffer = Buffer.alloc(0);
  #end = 0;
  #pieceBytes = PIECE_BYTES_MIN;
  #heldBytes = 0;
  /** Pending while the memory budget has not yet granted the memory for the newest output buffer. */
  #granted: Promise<void> | undefined;
  /** Bytes that may still be encoded in the current event-loop tick. */
  #leftBytes = SLICE_BYTES;
  #isCancelled = false;

  constructor(shared: RangeEncoderDeps, context: CallContext) {
    this.#shared = shared;
    this.#memory = context.memory;
    context.onCancel(() => {
      this.#isCancelled = true;
    });
  }

  /**
   * Encodes the response. `read` passes keys to `take` and returns the rest of the response; `header` is called after
   * that.
   */
  async from(
    read: () => RangeResponse | Promise<RangeResponse>,
    header: (read: RangeResponse) => Buffer,
  ): Promise<Uint8Array | LongMessage> {
    try {
      const response = await read();
      if (response.kvs.length > 0) await this.take(response.kvs);
      this.#throwIfCancelled();
      return this.#finish(header(response), response);
    } catch (error) {
      this.#memory?.add(-this.#heldBytes);
      throw error;
    }
  }

  /** Encodes the next keys, in order. If it returns a promise, the reader must await it before passing more. */
  readonly take = (kvs: readonly KeyValue[]): Promise<void> | undefined => {
    const end = this.#slice(kvs, 0);
    return end === kvs.length && this.#granted === undefined ? undefined : this.#rest(kvs, end);
  };

  async #rest(kvs: readonly KeyValue[], from: number): Promise<void> {
    for (let at = from; at < kvs.length || this.#granted !== undefined; ) {
      await (this.#granted ?? nextTick(this.#shared.timers));
      this.#granted = undefined;
      this.#leftBytes = SLICE_BYTES;
      at = this.#slice(kvs, at);
    }
  }

  /**
   * Encodes keys until this tick's budget is used or memory must be awaited. Returns the index of the first key not
   * encoded.
   */
  #slice(kvs: readonly KeyValue[], from: number): number {
    this.#throwIfCancelled();
    let at = from;
    for (; at < kvs.length && this.#leftBytes > 0 && this.#granted === undefined; at++) {
      const kv = kvs[at] as KeyValue;
      const bytes = kvBytes(kv);
      const piece = this.#reserve(bytes + FIELD_HEAD_BYTES_MAX);
      this.#end = writeKv(piece, this.#end, KVS_TAG, kv, bytes);
      this.#leftBytes -= bytes;
    }
    return at;
  }

  #reserve(bytes: number): Buffer {
    if (this.#end + bytes <= this.#piece.length) return this.#piece;
    this.#seal();
    this.#piece = Buffer.allocUnsafeSlow(Math.max(bytes, this.#pieceBytes));
    this.#pieceBytes = Math.min(PIECE_BYTES_MAX, 2 * this.#pieceBytes);
    this.#hold(this.#piece.length);
    return this.#piece;
  }

  #seal(): void {
    if (this.#end === 0) return;
    this.#pieces.push(this.#piece.subarray(0, this.#end));
    this.#bytes += this.#end;
    this.#end = 0;
  }

  #hold(bytes: number): void {
    const held = (): void => {
      this.#heldBytes += bytes;
    };
    this.#granted = this.#memory?.grow(bytes)?.then(held);
    if (this.#granted === undefined) held();
  }

  /** Throws if the caller has cancelled, so that the read stops. */
  #throwIfCancelled(): void {
    if (this.#isCancelled) throw errors.contextCanceled();
  }

  #finish(header: Buffer, { more, count }: RangeResponse): Uint8Array | LongMessage {
    this.#seal();
    const tail = Buffer.allocUnsafe(TAIL_BYTES_MAX);
    let end = 0;
    if (more) end = writeVarint(tail, writeVarint(tail, end, 0x18), 1);
    if (count > 0) end = writeVarint(tail, writeVarint(tail, end, 0x20), count);
    const pieces = [header, ...this.#pieces, tail.subarray(0, end)];
    const bytes = header.length + this.#bytes + end;
    if (bytes > WHOLE_BYTES_MAX) return new LongMessage(pieces, bytes, releaseNothing);
    return Buffer.concat(pieces, bytes);
  }
}
