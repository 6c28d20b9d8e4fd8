// Payloads of the commands with which a standby cluster copies its source (docs/design/standby.md).

import { ChangeBatch, type ChangeBatchInit } from '../../../proto/gen/changes.js';
import type { SnapshotChange } from '../../../proto/gen/snapshot.js';
import { StandbyPart, type StandbyPartInit } from '../../../proto/gen/standby_log.js';
import type { ClusterIdentity } from '../../../proto/identity.js';
import { asBuffer } from '../../bytes.js';
import { crc32 } from '../../checksum.js';
import { invariant } from '../../errors.js';

/** A part of an encoded ChangeBatch. One revision may be larger than a log entry. */
export interface Piece {
  /** The number of batches that the standby must have applied before this one. */
  readonly step: number;
  /** CRC-32 of the whole batch, so that pieces of different batches are never joined. */
  readonly checksum: number;
  readonly index: number;
  readonly count: number;
  readonly bytes: Uint8Array;
}

/** A batch, or one partition's part of it. */
export type Part = ChangeBatch & StandbyPart;
export type PartInit = ChangeBatchInit & StandbyPartInit;

export const encodePart = (part: PartInit): Buffer =>
  Buffer.concat([ChangeBatch.encode(part), StandbyPart.encode(part)]);
export const decodePart = (bytes: Uint8Array): Part => ({ ...ChangeBatch.decode(bytes), ...StandbyPart.decode(bytes) });

/** The grant index of a lease that a part grants. Other partitions must know it before the grant has a log index (F6). */
export const COPIED_GRANT_INDEX = 1;

const HEAD_BYTES = 20;
const STEP_BYTES = 24;

/** Payloads of standbyChanges: [step f64][checksum u32][index u32][count u32][at most `pieceBytes` of the batch]. */
export function encodePieces(step: number, batch: PartInit, pieceBytes: number): Buffer[] {
  const whole = encodePart(batch);
  const checksum = crc32(whole);
  const count = Math.max(1, Math.ceil(whole.length / pieceBytes));
  return Array.from({ length: count }, (_, index) => {
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head.writeDoubleLE(step, 0);
    head.writeUInt32LE(checksum, 8);
    head.writeUInt32LE(index, 12);
    head.writeUInt32LE(count, 16);
    return Buffer.concat([head, whole.subarray(index * pieceBytes, (index + 1) * pieceBytes)]);
  });
}

export function decodePiece(payload: Uint8Array): Piece {
  invariant(payload.length >= HEAD_BYTES, 'malformed standby changes');
  const bytes = asBuffer(payload);
  return {
    step: bytes.readDoubleLE(0),
    checksum: bytes.readUInt32LE(8),
    index: bytes.readUInt32LE(12),
    count: bytes.readUInt32LE(16),
    bytes: bytes.subarray(HEAD_BYTES),
  };
}

/**
 * Payload of standbyBegin: [the source's cluster ID u64][its incarnation u64]. 0 stands for unknown. One more byte says
 * that the incarnation replaces a known one.
 */
export function encodeSource(clusterId: bigint, incarnation = 0n, replaces = false): Buffer {
  const out = Buffer.alloc(replaces ? 17 : 16, 1);
  out.writeBigUInt64LE(clusterId, 0);
  out.writeBigUInt64LE(incarnation, 8);
  return out;
}

export function decodeSource(payload: Uint8Array): { source: bigint; incarnation: bigint; replaces: boolean } {
  const bytes = asBuffer(payload);
  return { source: bytes.readBigUInt64LE(0), incarnation: bytes.readBigUInt64LE(8), replaces: bytes[16] === 1 };
}

/**
 * Payload of standbyLoaded and standbyPromote: [step f64][revision f64][compaction revision f64]. CommandKind says what
 * the revision is.
 */
export function encodeStep(step: number, revision: number, compactRevision = 0): Buffer {
  const out = Buffer.allocUnsafe(STEP_BYTES);
  out.writeDoubleLE(step, 0);
  out.writeDoubleLE(revision, 8);
  out.writeDoubleLE(compactRevision, 16);
  return out;
}

export function decodeStep(payload: Uint8Array): { step: number; revision: number; compactRevision: number } {
  const bytes = asBuffer(payload);
  return { step: bytes.readDoubleLE(0), revision: bytes.readDoubleLE(8), compactRevision: bytes.readDoubleLE(16) };
}

/** The history that a standby had copied completely when it was promoted, and the standby's own incarnation then. */
export interface Succession extends ClusterIdentity {
  readonly promotedIncarnationId: bigint;
}

/** [cluster ID u64][incarnation u64][promoted incarnation u64]. It follows the step of a standbyPromote that loses nothing. */
export function encodeSuccession({ clusterId, incarnationId, promotedIncarnationId }: Succession): Buffer {
  const out = Buffer.allocUnsafe(24);
  for (const [i, id] of [clusterId, incarnationId, promotedIncarnationId].entries()) out.writeBigUInt64LE(id, 8 * i);
  return out;
}

/** Returns undefined for no bytes. */
export function decodeSuccession(bytes: Uint8Array): Succession | undefined {
  if (bytes.length === 0) return undefined;
  const id = (i: number): bigint => asBuffer(bytes).readBigUInt64LE(8 * i);
  return { clusterId: id(0), incarnationId: id(1), promotedIncarnationId: id(2) };
}

export const successionOfPromotion = (payload: Uint8Array): Succession | undefined =>
  decodeSuccession(payload.subarray(STEP_BYTES));

/** The revision at which an event happened. A key that migrated between partitions keeps its older `modRevision`. */
export const revisionOfEvent = ({ kv, came }: SnapshotChange): number => came || (kv?.modRevision ?? 0);

/** Adds an event to a checksum that does not depend on the order of the events. */
export const addToChecksum = (checksum: number, event: SnapshotChange): number =>
  (checksum + crc32(event.kv?.key ?? '', crc32(`${revisionOfEvent(event)} ${event.type}`))) >>> 0;
