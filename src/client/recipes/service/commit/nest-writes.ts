// Fits thousands of writes in one transaction, although the server allows each list only 128 operations. A nested
// transaction may have as many as its parent has left of that limit, so the lists are kept short, and multiplied by nesting.

import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { NESTED_PER_TXN_MAX, TXN_OPERATIONS_MAX, WRITES_PER_TXN_MAX } from '../../../base/limits.js';

/** Two lists of two hold no more than one list of four. */
const DIVISIBLE_BUDGET_MIN = 5;

/** Divides `writes` among at most `count` nested transactions, each of which may use `budget`. */
function divide(writes: readonly RequestOpInit[], count: number, budget: number): RequestOpInit[] {
  const size = Math.ceil(writes.length / count);
  const groups: RequestOpInit[] = [];
  for (let at = 0; at < writes.length; at += size)
    groups.push({ requestTxn: { success: within(writes.slice(at, at + size), budget) } });
  return groups;
}

/** A write may be a transaction with one operation, for which one of the budget is left. */
function within(writes: RequestOpInit[], budget: number): RequestOpInit[] {
  if (writes.length < budget || budget < DIVISIBLE_BUDGET_MIN) return writes;
  const count = Math.floor(budget / 2);
  return divide(writes, count, budget - count);
}

/**
 * Returns operations with the effect of `writes`, for a transaction that also has `comparisons` and `parts` operations. If they
 * cannot fit, the server refuses the result.
 */
export function nestWrites(writes: RequestOpInit[], comparisons: number, parts: number): RequestOpInit[] {
  // The rest of the limit is for the parts, which may be nested transactions themselves.
  if (writes.length + parts <= Math.max(comparisons, WRITES_PER_TXN_MAX) || writes.length <= 1) return writes;
  const length = Math.max(comparisons, NESTED_PER_TXN_MAX, parts + 1);
  return divide(writes, length - parts, TXN_OPERATIONS_MAX - length);
}
