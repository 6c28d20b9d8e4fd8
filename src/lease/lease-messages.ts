// Encoding of lease requests to a group's leader. A request carries lease IDs; its response has a fixed count of
// numbers per ID (packNumbers).

import { asBuffer } from '../bytes.js';
import { errors } from '../errors.js';
import { decodeLeaseIds, encodeLeaseIds } from '../mvcc/format/command.js';

/**
 * Numbers per ID in a keep-alive response: the TTL in seconds (or GONE or UNDECIDED), and the renewal's sequence
 * number.
 */
export const KEEP_ALIVE_FIGURES = 2;
/** The lease does not exist. */
export const GONE = 0;
/** The lease is being revoked or has another home, or the result is too old to be trusted. The caller should retry. */
export const UNDECIDED = -1;

/**
 * The response to an attach request when the partition accepts keys with the lease. The alternatives are GONE and
 * UNDECIDED.
 */
export const ATTACHED = 1;

/**
 * Numbers per ID in a time-to-live response: the remaining seconds (-1 if the lease does not exist), and the granted
 * TTL in seconds (or GONE or UNDECIDED).
 */
export const TIME_TO_LIVE_FIGURES = 2;

/** Encodes a registration request: the sender's partition number, followed by the lease IDs. */
export const encodePartitionIds = (partition: number, ids: readonly bigint[]): Buffer =>
  encodeLeaseIds([BigInt(partition), ...ids]);

/** Throws RpcError if the body is malformed. */
export function decodePartitionIds(body: Uint8Array): { partition: number; ids: bigint[] } {
  const [partition, ...ids] = decodeLeaseIds(body);
  if (partition === undefined) throw errors.malformedLeaseBody();
  return { partition: Number(partition), ids };
}

/** A lease whose holder has disconnected from the member that forwarded its renewals. */
export interface Abandoned {
  readonly id: bigint;
  /** Sequence number of the last renewal on the broken stream. A later renewal proves that the holder is alive. */
  readonly renewal: number;
  readonly graceMs: number;
  readonly run?: Run | undefined;
}

/**
 * The consecutive renewals from one stream, up to and including its last, with no renewal from elsewhere in between.
 */
export interface Run {
  readonly count: number;
  /** A lower bound on the time since the first renewal of the run was acknowledged. */
  readonly ms: number;
}

const ABANDONED_BYTES = 24;

/**
 * A run is encoded as a second record for the same lease with a negative renewal number.
 */
export function encodeAbandoned(leases: readonly Abandoned[]): Buffer {
  const records = leases.flatMap(({ id, renewal, graceMs, run }) => {
    const record = [id, renewal, graceMs] as const;
    return run === undefined ? [record] : [record, [id, -run.count, run.ms] as const];
  });
  const out = Buffer.allocUnsafe(records.length * ABANDONED_BYTES);
  records.forEach(([id, first, second], i) => {
    out.writeBigInt64LE(id, i * ABANDONED_BYTES);
    out.writeDoubleLE(first, i * ABANDONED_BYTES + 8);
    out.writeDoubleLE(second, i * ABANDONED_BYTES + 16);
  });
  return out;
}

/** Throws RpcError if the body is malformed. */
export function decodeAbandoned(body: Uint8Array): Abandoned[] {
  if (body.length % ABANDONED_BYTES !== 0) throw errors.malformedLeaseBody();
  const view = asBuffer(body);
  const leases: Abandoned[] = [];
  for (let at = 0; at < view.length; at += ABANDONED_BYTES) {
    const id = view.readBigInt64LE(at);
    const [first, second] = [view.readDoubleLE(at + 8), view.readDoubleLE(at + 16)];
    const last = leases.at(-1);
    if (first >= 0) leases.push({ id, renewal: first, graceMs: second });
    else if (last?.id === id) leases[leases.length - 1] = { ...last, run: { count: -first, ms: second } };
  }
  return leases;
}
