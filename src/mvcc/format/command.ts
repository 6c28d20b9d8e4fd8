// Encodes commands as log entries: [kind u8][origin u64 LE][request f64 LE][payload]. If a write's revision comes from
// the sequencer, the top bit of the kind is set and [revision f64 LE] precedes the payload. If a command has a fence
// (the auth revision that it was authorized under), the next bit is set and [fence f64 LE] directly precedes the
// payload.

import { BufferPool } from '../../../proto/buffers.js';
import { LeaseGrantRequest } from '../../../proto/gen/rpc.js';
import { asBuffer } from '../../bytes.js';
import { invariant } from '../../errors.js';
import type { NodeId } from '../../raft/raft-types.js';
import { type Command, CommandKind, type LeaseLife, type LeaseOwner } from '../state-machine-types.js';
import { isBulkKind, isKnownKind, isOrdered } from './command-table.js';

const COMMAND_HEAD_BYTES = 17;
const STAMPED = 0x80;
const FENCED = 0x40;

/** A leader caches its log entries, and counts only their lengths against the cache's limit. */
const entries = new BufferPool();

/** A command that no member has proposed, and that no request waits for. */
export const unrequestedCommand = (kind: CommandKind, payload: Uint8Array): Buffer =>
  encodeCommand(kind, 0n, 0, payload);

export function encodeCommand(
  kind: CommandKind,
  origin: NodeId,
  request: number,
  payload: Uint8Array,
  fence = 0,
): Buffer {
  const headBytes = fence === 0 ? COMMAND_HEAD_BYTES : COMMAND_HEAD_BYTES + 8;
  const out = entries.allocate(headBytes + payload.length);
  out[0] = fence === 0 ? kind : kind | FENCED;
  out.writeBigUInt64LE(origin, 1);
  out.writeDoubleLE(request, 9);
  if (fence !== 0) out.writeDoubleLE(fence, COMMAND_HEAD_BYTES);
  out.set(payload, headBytes);
  return out;
}

/** Whether an encoded command is ordered with the writes, and so takes a revision. */
export const takesRevision = (data: Uint8Array): boolean => isOrdered((data[0] as number) & ~FENCED);

/**
 * Whether an encoded command is a client's key write. Lease and cluster management commands have priority over these.
 */
export const isBulk = (data: Uint8Array): boolean => isBulkKind((data[0] as number) & ~FENCED);

/** Returns a copy of an encoded command with `revision` added to its header. */
export function stamp(data: Uint8Array, revision: number): Buffer {
  const out = entries.allocate(data.length + 8);
  out.set(data.subarray(0, COMMAND_HEAD_BYTES));
  out[0] = (data[0] as number) | STAMPED;
  out.writeDoubleLE(revision, COMMAND_HEAD_BYTES);
  out.set(data.subarray(COMMAND_HEAD_BYTES), COMMAND_HEAD_BYTES + 8);
  return out;
}

/** Whether `data` begins with the header of a command that this release knows. */
export function isCommand(data: Uint8Array): boolean {
  const first = data[0] ?? 0;
  const headBytes = COMMAND_HEAD_BYTES + ((first & STAMPED) !== 0 ? 8 : 0) + ((first & FENCED) !== 0 ? 8 : 0);
  if (data.length < headBytes || !isKnownKind(first & ~(STAMPED | FENCED))) return false;
  for (let at = COMMAND_HEAD_BYTES; at < headBytes; at += 8) {
    if (!Number.isSafeInteger(asBuffer(data).readDoubleLE(at))) return false;
  }
  return true;
}

/** The payload shares memory with `data`. */
export function decodeCommand(data: Uint8Array): Command {
  invariant(data.length >= COMMAND_HEAD_BYTES, 'a log entry is too short to be a command');
  const bytes = asBuffer(data);
  const first = bytes[0] as number;
  const stamped = (first & STAMPED) !== 0;
  const fenced = (first & FENCED) !== 0;
  const headBytes = COMMAND_HEAD_BYTES + (stamped ? 8 : 0) + (fenced ? 8 : 0);
  invariant(data.length >= headBytes, 'a log entry is too short to carry a revision or a fence');
  return {
    kind: (first & ~(STAMPED | FENCED)) as CommandKind,
    origin: bytes.readBigUInt64LE(1),
    request: bytes.readDoubleLE(9),
    revision: stamped ? bytes.readDoubleLE(COMMAND_HEAD_BYTES) : 0,
    fence: fenced ? bytes.readDoubleLE(headBytes - 8) : 0,
    payload: bytes.subarray(headBytes),
  };
}

/** Encodes lease IDs, eight bytes each. Used as the payload of leaseExpire and in messages between nodes. */
export function encodeLeaseIds(ids: readonly bigint[]): Buffer {
  const out = Buffer.allocUnsafe(8 * ids.length);
  ids.forEach((id, i) => {
    out.writeBigInt64LE(id, 8 * i);
  });
  return out;
}

export function decodeLeaseIds(payload: Uint8Array): bigint[] {
  invariant(payload.length % 8 === 0, 'malformed lease IDs');
  const bytes = asBuffer(payload);
  const ids: bigint[] = [];
  for (let at = 0; at < bytes.length; at += 8) ids.push(bytes.readBigInt64LE(at));
  return ids;
}

// ---- payloads for cross-partition leases ----

const LIFE_BYTES = 16;

/** Payload of leaseRevoking, leaseForget, leaseStub and leaseCut: [lease i64][grant index f64] each. */
export function encodeLeaseLives(lives: readonly LeaseLife[]): Buffer {
  const out = Buffer.allocUnsafe(lives.length * LIFE_BYTES);
  lives.forEach(({ id, grantIndex }, i) => {
    out.writeBigInt64LE(id, i * LIFE_BYTES);
    out.writeDoubleLE(grantIndex, i * LIFE_BYTES + 8);
  });
  return out;
}

export function decodeLeaseLives(payload: Uint8Array): LeaseLife[] {
  invariant(payload.length % LIFE_BYTES === 0, 'malformed list of leases');
  const bytes = asBuffer(payload);
  const lives: LeaseLife[] = [];
  for (let at = 0; at < bytes.length; at += LIFE_BYTES) {
    lives.push({ id: bytes.readBigInt64LE(at), grantIndex: bytes.readDoubleLE(at + 8) });
  }
  return lives;
}

/** Payload of leaseGrantExact: [lease i64][TTL in seconds f64]. */
export function encodeGrant({ ID, TTL }: { readonly ID: bigint; readonly TTL: number }): Buffer {
  const out = Buffer.allocUnsafe(16);
  out.writeBigInt64LE(ID, 0);
  out.writeDoubleLE(TTL, 8);
  return out;
}

export interface Grant {
  readonly ID: bigint;
  readonly TTL: number;
  readonly owner?: LeaseOwner;
}

/** Payload of leaseGrantOwned: that of leaseGrantExact, then [revision f64][name]. */
export function encodeOwnedGrant(grant: Grant, { name, revision }: LeaseOwner): Buffer {
  const middle = Buffer.allocUnsafe(8);
  middle.writeDoubleLE(revision, 0);
  return Buffer.concat([encodeGrant(grant), middle, Buffer.from(name)]);
}

/** Decodes the payload of leaseGrant, leaseGrantExact or leaseGrantOwned. */
export function decodeGrant({ kind, payload }: Pick<Command, 'kind' | 'payload'>): Grant {
  if (kind === CommandKind.leaseGrant) return LeaseGrantRequest.decode(payload);
  const isOwned = kind === CommandKind.leaseGrantOwned;
  invariant(isOwned ? payload.length > 24 : payload.length === 16, 'malformed lease grant');
  const bytes = asBuffer(payload);
  const grant = { ID: bytes.readBigInt64LE(0), TTL: bytes.readDoubleLE(8) };
  return isOwned ? { ...grant, owner: { name: bytes.toString('utf8', 24), revision: bytes.readDoubleLE(16) } } : grant;
}

/** Payload of leaseRegister: [partition u32], then the leases as `encodeLeaseLives` writes them. */
export function encodeRegistration(partition: number, lives: readonly LeaseLife[]): Buffer {
  const head = Buffer.allocUnsafe(4);
  head.writeUInt32LE(partition, 0);
  return Buffer.concat([head, encodeLeaseLives(lives)]);
}

export function decodeRegistration(payload: Uint8Array): { partition: number; lives: LeaseLife[] } {
  invariant(payload.length >= 4, 'malformed lease registration');
  return { partition: asBuffer(payload).readUInt32LE(0), lives: decodeLeaseLives(payload.subarray(4)) };
}
