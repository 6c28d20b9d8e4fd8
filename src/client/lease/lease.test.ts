import { expect, it } from 'vitest';
import { LeaseService } from '../../../proto/gen/rpc.js';
import type { Connection } from '../connection/connection.js';
import { Leases } from './lease.js';

it.each([
  ['a quick grant is used', [1_000], false, { lease: 1n, alive: true }],
  ['a grant that leaves no time for the first renewal is repeated', [1_300, 10], false, { lease: 2n, alive: true }],
  ['a grant that takes longer than the TTL is repeated', [2_500, 10], false, { lease: 2n, alive: true }],
  ['a grant is repeated only once', [2_500, 2_500], false, { lease: 2n, alive: false }],
  ['a guarded session does not depend on the clock', [2_500], true, { lease: 1n, alive: true }],
])('%s', async (_, grantMs, guarded, expected) => {
  let [nowMs, grants] = [0, 0];
  const environment = { nowMs: () => nowMs, random: () => 0, after: () => ({ cancel() {} }) };
  const unary = async (method: unknown): Promise<object> => {
    if (method !== LeaseService.leaseGrant) return {};
    nowMs += grantMs[grants++] ?? Number.NaN;
    return { ID: BigInt(grants), TTL: 2 };
  };
  const { lease, alive } = await new Leases({ environment, unary } as unknown as Connection).session(2, { guarded });
  expect({ lease, alive }).toEqual(expected);
});
