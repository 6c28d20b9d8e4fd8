// The encodings of leases and stubs in a group's state.

import { asBuffer } from '../../bytes.js';
import { type LeaseRecord, ownerOf } from '../state-machine-types.js';

/**
 * The grant index assumed for a lease record that has none, as releases before 0.1.0 wrote
 * them in single-partition clusters. It cannot collide with a real grant, because the first log entry is a no-op.
 * [compat:data]
 */
const FIRST_GRANT_INDEX = 1;

/** A shared empty list, since most leases have no other partitions. */
export const NO_PARTITIONS: readonly number[] = [];

const TTL_BYTES = 8;
const HEAD_BYTES = TTL_BYTES + 8 + 1;

const [REVOKING, EXTENDED, CHECKPOINTED] = [1, 2, 4];
const CHECKPOINT_BYTES = 8 + 8;
const EXTENSION_BYTES = 8 + 8 + 4;

/**
 * [ttl f64][grant index f64][flags u8][extension][partition u32]...[checkpoint]
 * The extension, if its flag is set: [reopened f64][owner's revision f64][length u32][owner's name].
 * The checkpoint, if its flag is set: [remaining ms f64][version f64].
 */
export function encodeLease({
  ttlSeconds,
  grantIndex,
  revoking,
  partitions,
  owner,
  reopened = 0,
  checkpoint,
}: LeaseRecord): Buffer {
  const isExtended = owner !== undefined || reopened > 0;
  const nameBytes = Buffer.byteLength(owner?.name ?? '');
  const headBytes = isExtended ? HEAD_BYTES + EXTENSION_BYTES + nameBytes : HEAD_BYTES;
  const end = headBytes + 4 * partitions.length;
  const out = Buffer.allocUnsafe(checkpoint === undefined ? end : end + CHECKPOINT_BYTES);
  out.writeDoubleLE(ttlSeconds, 0);
  out.writeDoubleLE(grantIndex, 8);
  out[16] = (revoking ? REVOKING : 0) | (isExtended ? EXTENDED : 0) | (checkpoint === undefined ? 0 : CHECKPOINTED);
  if (checkpoint !== undefined) {
    out.writeDoubleLE(checkpoint.remainingMs, end);
    out.writeDoubleLE(checkpoint.version, end + 8);
  }
  if (isExtended) {
    out.writeDoubleLE(reopened, HEAD_BYTES);
    out.writeDoubleLE(owner?.revision ?? 0, HEAD_BYTES + 8);
    out.writeUInt32LE(nameBytes, HEAD_BYTES + 16);
    out.write(owner?.name ?? '', HEAD_BYTES + EXTENSION_BYTES);
  }
  partitions.forEach((partition, i) => {
    out.writeUInt32LE(partition, headBytes + 4 * i);
  });
  return out;
}

/** Records written by releases before 0.1.0 may contain only the TTL. [compat:data] */
export function decodeLease(id: bigint, record: Uint8Array): LeaseRecord {
  const bytes = asBuffer(record);
  const ttlSeconds = bytes.readDoubleLE(0);
  if (bytes.length === TTL_BYTES) {
    return { id, ttlSeconds, grantIndex: FIRST_GRANT_INDEX, revoking: false, partitions: NO_PARTITIONS };
  }
  const flags = bytes[16] as number;
  const isExtended = (flags & EXTENDED) !== 0;
  const headBytes = isExtended ? HEAD_BYTES + EXTENSION_BYTES + bytes.readUInt32LE(HEAD_BYTES + 16) : HEAD_BYTES;
  const partitions: number[] = [];
  const end = (flags & CHECKPOINTED) === 0 ? bytes.length : bytes.length - CHECKPOINT_BYTES;
  for (let at = headBytes; at < end; at += 4) partitions.push(bytes.readUInt32LE(at));
  const lease = {
    id,
    ttlSeconds,
    grantIndex: bytes.readDoubleLE(8),
    revoking: (flags & REVOKING) !== 0,
    partitions: partitions.length === 0 ? NO_PARTITIONS : partitions,
    ...(end < bytes.length && {
      checkpoint: { remainingMs: bytes.readDoubleLE(end), version: bytes.readDoubleLE(end + 8) },
    }),
  };
  if (!isExtended) return lease;
  const owner = ownerOf(
    bytes.toString('utf8', HEAD_BYTES + EXTENSION_BYTES, headBytes),
    bytes.readDoubleLE(HEAD_BYTES + 8),
  );
  return { ...lease, owner, reopened: bytes.readDoubleLE(HEAD_BYTES) };
}

/**
 * Encodes the record of a lease that is stored in another partition: [grant index f64], then [lease version f64] while
 * a revocation has closed it to new keys (U7).
 */
export function encodeStub(grantIndex: number, closedAt?: number): Buffer {
  const out = Buffer.allocUnsafe(closedAt === undefined ? 8 : 16);
  out.writeDoubleLE(grantIndex, 0);
  if (closedAt !== undefined) out.writeDoubleLE(closedAt, 8);
  return out;
}

export function decodeStub(record: Uint8Array): { grantIndex: number; closedAt: number | undefined } {
  const bytes = asBuffer(record);
  return { grantIndex: bytes.readDoubleLE(0), closedAt: bytes.length > 8 ? bytes.readDoubleLE(8) : undefined };
}
