// Bodies of the lease calls to a group's leader: IDs there, a fixed number of figures per ID back (packNumbers).

import { asBuffer } from '../bytes.js';
import { errors } from '../errors.js';
import { decodeLeaseIds, encodeLeaseIds } from '../mvcc/format/command.js';

/** Figures per ID in the answer to a keep-alive: seconds granted, or one of the two below; and which renewal this is. */
export const KEEP_ALIVE_FIGURES = 2;
/** The lease does not exist. */
export const GONE = 0;
/** The lease is being revoked, or the answer came too late to be true: ask again. */
export const UNDECIDED = -1;

/** Answer to an attachment, beside those two: the partition accepts keys with the lease. */
export const ATTACHED = 1;

/** Figures per ID in the answer to a time-to-live: seconds left (-1: no such lease), seconds granted. */
export const TIME_TO_LIVE_FIGURES = 2;

/** Leases that a partition asks about: its number, and the IDs. */
export const encodePartitionIds = (partition: number, ids: readonly bigint[]): Buffer =>
  encodeLeaseIds([BigInt(partition), ...ids]);

/** Throws RpcError. */
export function decodePartitionIds(body: Uint8Array): { partition: number; ids: bigint[] } {
  const [partition, ...ids] = decodeLeaseIds(body);
  if (partition === undefined) throw errors.malformedLeaseBody();
  return { partition: Number(partition), ids };
}

/** A lease whose holder is gone, as far as whoever asked for that renewal can tell. */
export interface Abandoned {
  readonly id: bigint;
  /** The last one that came from there: a later one proves that the holder lives. */
  readonly renewal: number;
  readonly graceMs: number;
  /** Undefined: from a member of an earlier version. */
  readonly run?: Run | undefined;
}

/** Renewals that came from one place, the last one included, without any from elsewhere in between. */
export interface Run {
  readonly count: number;
  /** Since the first of them was answered, at least. */
  readonly ms: number;
}

const ABANDONED_BYTES = 24;

/** A run follows its lease as another one, with a number that no renewal has: earlier versions pass over it. */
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

/** Throws RpcError. */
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
