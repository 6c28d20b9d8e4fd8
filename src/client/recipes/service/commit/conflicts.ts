// Finds out which comparison has made a commit fail.

import type { CompareInit } from '../../../../../proto/gen/rpc.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import type { Kv } from '../../../kv/kv.js';
import { op } from '../../../kv/txn.js';

/** Resolves to the key or prefix of the first comparison that is false now. It only reads. */
export async function findConflict(
  kv: Kv,
  comparisons: readonly CompareInit[],
  signal: AbortSignal,
): Promise<string | undefined> {
  for (let at = 0; at < comparisons.length; at += NESTED_PER_TXN_MAX) {
    const some = comparisons.slice(at, at + NESTED_PER_TXN_MAX);
    const tests = some.map((comparison) => op.txn({ compare: [comparison] }));
    const { responses } = await kv
      .txn()
      .do(...tests)
      .commit({ signal });
    const failed = some.find((_, i) => responses[i]?.responseTxn?.succeeded === false);
    if (failed?.key !== undefined) return Buffer.from(failed.key).toString();
  }
  return undefined;
}
