// Estimates the decoded size of a request and the encoded size of a response, without decoding or encoding them.

import { DeleteRangeRequest, PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { type AnyCodec, type Codec, type Field, Reader } from '../../../proto/wire.js';
import { isBytes } from '../../value-kinds.js';

/** Heap bytes of a decoded message, of a Buffer that views its bytes, and of a string or list element without its content. */
const OBJECT_BYTES = 192;
const VIEW_BYTES = 104;
const ELEMENT_BYTES = 32;
/** No legal request is nested deeper: a transaction has at most 128 levels of two messages each. */
const DEPTH_MAX = 300;
const LENGTH_DELIMITED = 2;

interface Slot {
  readonly field: Field;
  readonly isList: boolean;
}

const slotsByCodec = new Map<AnyCodec, readonly (Slot | undefined)[]>();

function sampleOf(field: Field): unknown {
  if (typeof field === 'function') return {};
  if (typeof field === 'object') return 1;
  return { bytes: Buffer.of(1), string: 'x', bool: true, number: 1, bigint: 1n }[field];
}

/**
 * Returns a codec's fields by field number. A codec does not list its numbers, so each is read from the encoding of a
 * sample.
 */
function slotsOf(codec: AnyCodec): readonly (Slot | undefined)[] {
  const known = slotsByCodec.get(codec);
  if (known !== undefined) return known;
  const slots: Slot[] = [];
  for (const [name, type] of Object.entries(codec.fields)) {
    const isList = Array.isArray(type);
    const field = (isList ? type[0] : type) as Field;
    const sample = (codec as Codec<unknown>).encode({ [name]: isList ? [sampleOf(field)] : sampleOf(field) });
    slots[Reader.create(sample).uint32() >>> 3] = { field, isList };
  }
  slotsByCodec.set(codec, slots);
  return slots;
}

/** A summary of an encoded message. */
export interface Survey {
  /** Estimated memory that decoding the message allocates. */
  decodedBytes: number;
  /** Length of the longest list of comparisons or operations in any transaction, nested or not. */
  txnOps: number;
  hasWrite: boolean;
}

/**
 * Scans an encoded message. The scan stops where `raw` is malformed; the decoder stops there too, and reports the
 * error.
 */
export function survey(codec: AnyCodec, raw: Uint8Array): Survey {
  const found: Survey = { decodedBytes: 0, txnOps: 0, hasWrite: false };
  try {
    walk(codec, Reader.create(raw), raw.length, 0, found);
  } catch {
    // What was found so far is all that the decoder allocates.
  }
  return found;
}

function walk(codec: AnyCodec, reader: Reader, end: number, depth: number, found: Survey): void {
  found.decodedBytes += OBJECT_BYTES;
  if (codec === PutRequest || codec === DeleteRangeRequest) found.hasWrite = true;
  if (depth > DEPTH_MAX) {
    found.txnOps = Number.POSITIVE_INFINITY;
    throw new RangeError('nested too deeply');
  }
  const slots = slotsOf(codec);
  const counts: number[] | undefined = codec === TxnRequest ? [] : undefined;
  while (reader.pos < end) {
    const tag = reader.uint32();
    const slot = slots[tag >>> 3];
    if (slot?.isList === true) found.decodedBytes += ELEMENT_BYTES;
    if (slot === undefined || (tag & 7) !== LENGTH_DELIMITED) {
      reader.skipType(tag & 7);
      continue;
    }
    if (counts !== undefined) {
      const count = (counts[tag >>> 3] ?? 0) + 1;
      counts[tag >>> 3] = count;
      found.txnOps = Math.max(found.txnOps, count);
    }
    const length = reader.uint32();
    const { field } = slot;
    if (typeof field === 'function') walk(field(), reader, reader.pos + length, depth + 1, found);
    else {
      reader.skip(length);
      if (field === 'bytes') found.decodedBytes += VIEW_BYTES;
      else found.decodedBytes += length * (field === 'string' ? 2 : ELEMENT_BYTES);
    }
  }
}

/** Estimates the encoded length of a response. */
export function encodedBytes(value: unknown): number {
  if (typeof value === 'string' || isBytes(value)) return value.length + 4;
  if (typeof value !== 'object' || value === null) return 8;
  let bytes = 4;
  for (const part of Array.isArray(value) ? value : Object.values(value)) bytes += encodedBytes(part);
  return bytes;
}
