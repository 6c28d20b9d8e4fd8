// Verifies the billing from the keys in the store. Nothing deletes a ledger entry, so its version counts its writes.

import type { KeyValue } from '../../src/client/index.js';
import { isPayoutRefused } from './billing.js';
import { placeOf } from './keys.js';

export interface Audit {
  readonly paid: number;
  readonly refunded: number;
  readonly violations: readonly string[];
}

/** Each completed ride must be followed by one charge, and then by one payout or, if that was refused, one refund. */
export function audit(kvs: readonly KeyValue[]): Audit {
  const rides = new Map<string, string[]>();
  for (const { key, version } of [...kvs].sort((a, b) => a.createRevision - b.createRevision)) {
    const place = placeOf(key);
    if (place === undefined || !['finished', 'charge', 'payout', 'refund'].includes(place.kind)) continue;
    rides.set(place.id, [...(rides.get(place.id) ?? []), ...Array<string>(version).fill(place.kind)]);
  }
  const violations = [...rides].flatMap(([ride, steps]) => {
    const [found, wanted] = [steps.join(', '), `finished, charge, ${isPayoutRefused(ride) ? 'refund' : 'payout'}`];
    return found === wanted ? [] : [`${ride}: its billing was "${found}" instead of "${wanted}"`];
  });
  const count = (entry: string): number => [...rides.values()].filter((steps) => steps.includes(entry)).length;
  return { paid: count('payout'), refunded: count('refund'), violations };
}
