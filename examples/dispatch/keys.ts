// The keys that the demo reads. Each cell belongs to a lane, and the service and the library write these under cells/LANE/:
//   owner                                 the dispatcher that owns the lane, and so leads its cells
//   owner/cells/CELL/state/cars/DRIVER    a driver who is in the cell
//   owner/cells/CELL/state/rides/RIDE     a ride that starts in the cell
//   owner/cells/CELL/timers/NAME          the timer of a ride or a driver
//   owner/sends/CELL/ID/report            a driver's report that has not run yet
//   owner/cells/CELL/retries/report/ID    the same after a failed attempt
//   dead/CELL/sends/report/ID             the same after its last attempt
//   results/CELL/accept/RIDE.DRIVER       what a driver was told when she accepted an offer
// They also write these:
//   drivers/DRIVER                        a driver's cell and job
//   fares/messages/ID                     the fare of a finished trip, in the outbox
// The demo adds these:
//   billing/sagas/...                     the billing sagas
//   billing/ledger/RIDE/ENTRY             the charge, payout or refund of a ride
//   cells/LANE/signatures/CELL            the dispatcher that made the cell's latest commit, and its fencing token
//   clock                                 the time at which the store had reached a revision
// With two cities, each has these keys in its own namespace, such as `vienna/`.

import { textOf } from '../../src/client/index.js';
import { laneOf } from '../../src/client/recipes/ownership/lanes.js';

/** These rules let a split divide the lanes and the drivers among partitions. */
export const ROUTING_RULES = ['cells/ +1', 'drivers/ +1'];

const GROUP = 'cells';
export const BILLING = 'billing/sagas';
export const LEDGER = 'billing/ledger/';
export const CLOCK = 'clock';

export type LedgerEntryKind = 'charge' | 'payout' | 'refund';

export const ownerKey = (lane: string): string => `${GROUP}/${lane}/owner`;
/** It is in the partition of the cell. Cells whose commits had a key in common could not share a request. */
export const signatureKey = (cell: string): string => `${GROUP}/${laneOf(cell)}/signatures/${cell}`;
export const ledgerKey = (ride: string, entry: LedgerEntryKind): string => `${LEDGER}${ride}/${entry}`;
/** The ID of the call with which a driver accepts an offer. */
export const acceptanceId = (ride: string, driver: string): string => `${ride}.${driver}`;

/** In `path`, CELL stands for one segment, and ID for one or more. */
function inLane(path: string): RegExp {
  const pattern = path.replace('CELL', '(?<cell>[^/]+)').replace('ID', '(?<id>.+)');
  return new RegExp(`^${GROUP}/(?<lane>[^/]+)/${pattern}$`);
}

const PATTERNS = [
  ['owner', inLane('owner')],
  ['car', inLane('owner/cells/CELL/state/cars/ID')],
  ['ride', inLane('owner/cells/CELL/state/rides/ID')],
  ['timer', inLane('owner/cells/CELL/timers/ID')],
  ['report', inLane('owner/sends/CELL/ID/report')],
  ['report', inLane('owner/cells/CELL/retries/report/ID')],
  ['report', inLane('dead/CELL/sends/report/ID')],
  ['acceptance', inLane('results/CELL/accept/ID')],
  ['signature', inLane('signatures/CELL')],
  ['driver', /^drivers\/(?<id>.+)$/],
  ['fare', /^fares\/messages\/(?<id>.+)$/],
  ['charge', /^billing\/ledger\/(?<id>[^/]+)\/charge$/],
  ['payout', /^billing\/ledger\/(?<id>[^/]+)\/payout$/],
  ['refund', /^billing\/ledger\/(?<id>[^/]+)\/refund$/],
  ['clock', /^clock$/],
] as const;

export type KeyKind = (typeof PATTERNS)[number][0];

/** The parts of a key. Those that it does not have are empty. */
export interface ParsedKey {
  readonly kind: KeyKind;
  readonly lane: string;
  readonly cell: string;
  readonly id: string;
}

/** Returns undefined for a key that the demo does not read. */
export function parseKey(key: Uint8Array): ParsedKey | undefined {
  const text = textOf(key);
  for (const [kind, pattern] of PATTERNS) {
    const match = pattern.exec(text);
    if (match !== null) return { kind, lane: '', cell: '', id: '', ...match.groups };
  }
  return undefined;
}
