import { expect, it } from 'vitest';
import { finishedKey, type LedgerEntryKind, ledgerKey } from './keys.js';
import { type Audit, audit } from './ledger.js';

const [PAID, REFUSED] = ['ride-000001', 'ride-000020'];

/** Audits the keys that these writes leave behind. */
function after(ride: string, writes: readonly (LedgerEntryKind | 'finished')[]): Audit {
  const kvs = [...new Set(writes)].map((write) => ({
    key: Buffer.from(write === 'finished' ? finishedKey('cell', ride) : ledgerKey(ride, write)),
    value: Buffer.alloc(0),
    lease: 0n,
    createRevision: writes.indexOf(write),
    modRevision: writes.lastIndexOf(write),
    version: writes.filter((other) => other === write).length,
  }));
  return audit(kvs.reverse());
}

it('accepts a payout, and a refund after a refused payout', () => {
  expect(after(PAID, ['finished', 'charge', 'payout'])).toEqual({ paid: 1, refunded: 0, violations: [] });
  expect(after(REFUSED, ['finished', 'charge', 'refund'])).toEqual({ paid: 0, refunded: 1, violations: [] });
});

it.each([
  [PAID, ['finished']],
  [PAID, ['charge', 'payout']],
  [PAID, ['finished', 'charge', 'charge', 'payout']],
  [PAID, ['finished', 'payout', 'charge']],
  [PAID, ['finished', 'charge', 'payout', 'refund']],
  [REFUSED, ['finished', 'charge']],
] as const)('rejects %s with %j', (ride, writes) => {
  expect(after(ride, writes).violations).toEqual([expect.stringContaining(`"${writes.join(', ')}" instead of`)]);
});
