// The keys that the demo reads. The service and the library write these:
//   cells/CELL/owner                      the dispatcher that owns a cell
//   cells/CELL/owner/state/cars/DRIVER    a driver who is in the cell
//   cells/CELL/owner/state/rides/RIDE     a ride that starts in the cell
//   cells/CELL/owner/timers/NAME          the timer of a ride or a driver
//   cells/CELL/owner/sends/report/ID      a driver's report that has not run yet
//   cells/CELL/results/accept/RIDE.DRIVER what a driver was told when she accepted an offer
//   drivers/DRIVER                        a driver's cell and job
//   fares/messages/ID                     the fare of a finished trip, in the outbox
// The demo adds these:
//   billing/sagas/...                     the billing sagas
//   billing/ledger/RIDE/ENTRY             the charge, payout or refund of a ride
//   cells/CELL/signature                  the dispatcher that made the cell's latest commit, and its fencing token
//   clock                                 the time at which the store had reached a revision
// With two cities, each has these keys in its own namespace, such as `vienna/`.

import { textOf } from '../../src/client/index.js';

/** These rules let a split divide the cells and the drivers among partitions. */
export const ROUTING_RULES = ['cells/ +1', 'drivers/ +1'];

export const GROUP = 'cells';
export const BILLING = 'billing/sagas';
export const LEDGER = 'billing/ledger/';
export const CLOCK = 'clock';

export type LedgerEntryKind = 'charge' | 'payout' | 'refund';

export const ownerKey = (cell: string): string => `${GROUP}/${cell}/owner`;
export const signatureKey = (cell: string): string => `${GROUP}/${cell}/signature`;
export const ledgerKey = (ride: string, entry: LedgerEntryKind): string => `${LEDGER}${ride}/${entry}`;
/** The ID of the call with which a driver accepts an offer. */
export const acceptanceId = (ride: string, driver: string): string => `${ride}.${driver}`;

const PATTERNS = {
  owner: /^cells\/(?<cell>[^/]+)\/owner$/,
  car: /^cells\/(?<cell>[^/]+)\/owner\/state\/cars\/(?<id>.+)$/,
  ride: /^cells\/(?<cell>[^/]+)\/owner\/state\/rides\/(?<id>.+)$/,
  timer: /^cells\/(?<cell>[^/]+)\/owner\/timers\/(?<id>.+)$/,
  report: /^cells\/(?<cell>[^/]+)\/owner\/sends\/report\/(?<id>.+)$/,
  acceptance: /^cells\/(?<cell>[^/]+)\/results\/accept\/(?<id>.+)$/,
  signature: /^cells\/(?<cell>[^/]+)\/signature$/,
  driver: /^drivers\/(?<id>.+)$/,
  fare: /^fares\/messages\/(?<id>.+)$/,
  charge: /^billing\/ledger\/(?<id>[^/]+)\/charge$/,
  payout: /^billing\/ledger\/(?<id>[^/]+)\/payout$/,
  refund: /^billing\/ledger\/(?<id>[^/]+)\/refund$/,
  clock: /^clock$/,
};

export type KeyKind = keyof typeof PATTERNS;

/** The parts of a key. Those that it does not have are empty. */
export interface ParsedKey {
  readonly kind: KeyKind;
  readonly cell: string;
  readonly id: string;
}

/** Returns undefined for a key that the demo does not read. */
export function parseKey(key: Uint8Array): ParsedKey | undefined {
  const text = textOf(key);
  for (const [kind, pattern] of Object.entries(PATTERNS)) {
    const match = pattern.exec(text);
    if (match !== null) return { kind: kind as KeyKind, cell: '', id: '', ...match.groups };
  }
  return undefined;
}
