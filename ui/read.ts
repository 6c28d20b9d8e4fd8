// Reads for the dashboard. They are linearizable while there is a leader. Otherwise they return this member's local
// state, and the page says so.

import { below, call, type Partition, type RangeResponse, type Ring, type RingPartition } from './api.js';
import { lastStatus } from './standing.js';

/** Timeout of requests that need a quorum. One may be sent before the page has noticed that the quorum is lost. */
const TIMEOUT_MS = 4_000;

export async function read(request: object): Promise<RangeResponse> {
  if (lastStatus().hasLeader) {
    try {
      return await call('kv/range', request, AbortSignal.timeout(TIMEOUT_MS));
    } catch (error) {
      if ((error as Error).name !== 'TimeoutError') throw error;
    }
  }
  return call('kv/range', { ...request, serializable: true });
}

export const list = (prefix: string, more: object = {}): Promise<RangeResponse> => read({ ...below(prefix), ...more });

/**
 * Returns a function that requests `path` and falls back to the last response if that fails, as some requests do
 * without a quorum. `before` is returned until the first success.
 */
export function latest<T>(path: string, before: T): () => Promise<T> {
  let last = before;
  return async () => {
    // A member without a leader cannot serve these requests.
    if (lastStatus().hasLeader) last = await call<T>(path, {}, AbortSignal.timeout(TIMEOUT_MS)).catch(() => last);
    return last;
  };
}

/**
 * The partitions that own slots or hold keys; a migration's destination holds keys before it owns slots. Spare
 * partitions are left out. The list comes from the ring or, without a leader, from this member's own replicas.
 */
export function partitionsOf(ring: Ring, own: readonly Partition[]): readonly RingPartition[] {
  const filled = new Set(own.filter(({ keys = '0' }) => keys !== '0').map(({ number }) => number));
  return allOf(ring, own).filter(({ number, slots }) => slots !== undefined || filled.has(number));
}

function allOf(ring: Ring, own: readonly Partition[]): readonly RingPartition[] {
  if (lastStatus().hasLeader && ring.partitions !== undefined) return ring.partitions;
  return own.flatMap(({ number, leader_member_id, voters, slots }) => {
    if (number === undefined) return [];
    const before = ring.partitions?.find((one) => one.number === number);
    return [{ ...before, number, leader_member_id, voters, slots }];
  });
}
