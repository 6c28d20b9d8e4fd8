import { expect, it } from 'vitest';
import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { op } from '../../../kv/txn.js';
import { nestWrites } from './nest-writes.js';

/** What the deepest list uses of the server's limit, together with its parents. */
const used = (operations: readonly RequestOpInit[], others = 0): number =>
  Math.max(operations.length, others) +
  Math.max(0, ...operations.map(({ requestTxn }) => (requestTxn ? used(requestTxn.success ?? []) : 0)));

const flatten = (operations: readonly RequestOpInit[]): RequestOpInit[] =>
  operations.flatMap((one) => (one.requestTxn ? flatten(one.requestTxn.success ?? []) : [one]));

const all = Array.from({ length: 10_003 }, (_, i) => op.delete(`k${i}`));

it.each([1, 119, 120, 121, 128, 129, 2_000, 4_081, 10_003])('fits %i writes beside comparisons and parts', (count) => {
  const writes = all.slice(0, count);
  for (const comparisons of [3, 60, 61, 103, 110]) {
    for (const parts of [0, 1, 20]) {
      const nested = nestWrites(writes, comparisons, parts);
      expect(flatten(nested).every((one, i) => one === writes[i])).toBe(true);
      expect(flatten(nested)).toHaveLength(count);
      expect(used(nested, Math.max(comparisons, nested.length + parts))).toBeLessThan(128);
      if (count + parts <= 120) expect(nested).toBe(writes);
    }
  }
});
