// The payload of leaseCheckpoint: [lease i64][grant index f64][version f64][remaining ms f64] for each lease.

import { asBuffer } from '../../bytes.js';
import { invariant } from '../../errors.js';
import type { LeaseCheckpoint, LeaseLife, LeaseRecord } from '../state-machine-types.js';

/** Sets a lease's checkpoint if its version is still `version`. With a `remainingMs` of 0, clears it in any case. */
export interface CheckpointChange extends LeaseLife, LeaseCheckpoint {}

const CHANGE_BYTES = 32;

export const checkpointChange = (
  { id, grantIndex, checkpoint }: LeaseRecord,
  remainingMs: number,
): CheckpointChange => ({
  id,
  grantIndex,
  version: checkpoint?.version ?? 0,
  remainingMs,
});

export const hasCheckpoint = ({ checkpoint }: LeaseRecord): boolean => (checkpoint?.remainingMs ?? 0) > 0;

export function encodeCheckpoints(changes: readonly CheckpointChange[]): Buffer {
  const out = Buffer.allocUnsafe(changes.length * CHANGE_BYTES);
  changes.forEach(({ id, grantIndex, version, remainingMs }, i) => {
    const at = i * CHANGE_BYTES;
    out.writeBigInt64LE(id, at);
    out.writeDoubleLE(grantIndex, at + 8);
    out.writeDoubleLE(version, at + 16);
    out.writeDoubleLE(remainingMs, at + 24);
  });
  return out;
}

export function decodeCheckpoints(payload: Uint8Array): CheckpointChange[] {
  invariant(payload.length % CHANGE_BYTES === 0, 'malformed lease checkpoints');
  const bytes = asBuffer(payload);
  const changes: CheckpointChange[] = [];
  for (let at = 0; at < bytes.length; at += CHANGE_BYTES) {
    changes.push({
      id: bytes.readBigInt64LE(at),
      grantIndex: bytes.readDoubleLE(at + 8),
      version: bytes.readDoubleLE(at + 16),
      remainingMs: bytes.readDoubleLE(at + 24),
    });
  }
  return changes;
}

/** The payloads that clear the checkpoints of all `leases`, with up to `perPayload` leases each. */
export function clearingPayloads(leases: Iterable<LeaseRecord>, perPayload: number): Buffer[] {
  const changes = [...leases].filter(hasCheckpoint).map((lease) => checkpointChange(lease, 0));
  const payloads: Buffer[] = [];
  for (let at = 0; at < changes.length; at += perPayload)
    payloads.push(encodeCheckpoints(changes.slice(at, at + perPayload)));
  return payloads;
}
