// The parts of a cluster's fixture that the tests act on.

import type { Client } from '../../src/client/index.js';
import type { Release } from './release.js';

/** They spread over all partitions. */
export const PREFIXES = ['a/', 'b/', 'c/', 'd/', 'e/', 'f/', 'g/', 'h/'] as const;

/** `kept` has the key `leased` under each prefix. `revoked` is revoked shortly before the fixture is frozen. */
export const LEASES = { kept: 101n, other: 102n, revoked: 103n } as const;

/** The last write of a fixture, which takes effect only once. Resolves to its revision. */
export async function repeatedWrite({ library: { op } }: Release, { kv }: Client): Promise<number | undefined> {
  const puts = PREFIXES.map((prefix) => op.put(`${prefix}once`, 'once'));
  const { header } = await kv
    .txn()
    .do(...puts)
    .commit({ idempotencyKey: 'once' });
  return header?.revision;
}
