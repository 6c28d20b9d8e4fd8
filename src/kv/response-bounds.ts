// Limits the concurrency of reads whose response size is unknown in advance, based on their worst-case size.

import type { GroupHandle } from '../multiraft/group-handle.js';
import { NO_NODE } from '../raft/raft-types.js';
import { FairQueue } from '../rpc/fair-queue.js';
import type { CallContext } from '../rpc/handlers.js';
import type { MemoryBudget, MemoryHold } from '../rpc/memory-budget.js';
import type { NodeServices } from './node-services.js';

/** One caller may have at least this many reads in progress, however large the data is. */
const CONCURRENT_MIN = 3;

interface Span {
  readonly rangeEnd?: Uint8Array | undefined;
  readonly limit?: number;
  readonly countOnly?: boolean;
}

/**
 * Estimates the most bytes that a read of the span can return. A partition without a local replica has an unknown size
 * and counts as `maxRequestBytes`.
 */
export function rangeBytesMax(
  { router, config }: Pick<NodeServices, 'config' | 'router'>,
  { rangeEnd, limit = 0, countOnly }: Span,
): number {
  if (countOnly === true) return 0;
  let stored = 0;
  for (const { isHere, store } of router.inUse) stored += isHere ? store.sizeBytes : config.maxRequestBytes;
  const keys = rangeEnd === undefined || rangeEnd.length === 0 ? 1 : limit;
  return keys > 0 ? Math.min(stored, keys * config.maxRequestBytes) : stored;
}

export const lacksLeader = ({ leadership }: GroupHandle): boolean => leadership.leader === NO_NODE;

export interface ReadLimitOptions {
  readonly concurrentMin?: number;
  /** Whether the work would wait for a partition that has no leader. */
  readonly isStalled?: () => boolean;
}

export class UnsizedReadLimiter {
  readonly #capacity: number;
  readonly #queue: FairQueue;

  constructor({ bytesMax }: MemoryBudget) {
    this.#capacity = Math.floor(bytesMax / 2);
    this.#queue = new FairQueue(this.#capacity);
  }

  /** Runs `work`, which may produce up to `bytes`, when there is capacity for that. */
  run<T>(
    { account }: MemoryHold,
    bytes: number,
    context: CallContext,
    work: () => T | Promise<T>,
    { concurrentMin = CONCURRENT_MIN, isStalled = () => false }: ReadLimitOptions = {},
  ): Promise<T> {
    const weight = Math.max(1, Math.floor(Math.min(bytes, this.#capacity / concurrentMin)));
    return this.#queue.runOrDivert(account, weight, context, isStalled, work);
  }

  hasWaiting({ account }: MemoryHold): boolean {
    return this.#queue.hasWaiting(account);
  }
}
