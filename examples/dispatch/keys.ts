// The key layout of the demo. {D} is the hash tag of a district.
//   cells/.group/...                     the ownership group of the dispatchers
//   cells/{D}CELL/owner                  the leader of a cell
//   cells/{D}CELL/stored/assigned/RIDE   the assignment of a ride, written by the cell's leader with its fencing token
//   cells/{D}CELL/stored/finished/RIDE   the completion of a ride, written in the same way, possibly by a later leader
//   cells/{D}CELL/results/...            the results of calls, by which the service recognises a repeated one
//   rides/{D}CELL/RIDE                   a ride request
//   drivers/{D}DRIVER                    the current ride of a busy driver, whose ID has the tag of its home district
//   {D}billing/due/RIDE                  the fare of a completed ride that is not in a saga yet
//   {D}billing/sagas/...                 the billing sagas
//   {D}billing/ledger/RIDE/ENTRY         the charge, payout or refund of a ride
// With two cities, each has these keys under its own prefix, such as `vienna/`.
// All transactions of a ride stay in one partition, unless its driver comes from another district.

import { districtOf, tagged, untagged } from './districts.js';

/** A hash tag counts only in the hashed part of a key, which these rules extend to the second segment. */
export const ROUTING_RULES = ['cells/ +1', 'rides/ +1', 'drivers/ +1'];

export const GROUP = 'cells';
export const BILLING = 'billing/sagas';
export const DUE = 'billing/due/';
const LEDGER = 'billing/ledger/';

export type LedgerEntryKind = 'charge' | 'payout' | 'refund';

/** The ID of a cell in the ownership group. */
export const resourceOf = (cell: string): string => tagged(districtOf(cell), cell);

const cellPrefix = (cell: string): string => `${GROUP}/${resourceOf(cell)}/`;

export const ownerKey = (cell: string): string => `${cellPrefix(cell)}owner`;
/** Like `BILLING`, this needs the tag of the ride's district. */
export const ledgerKey = (ride: string, entry: LedgerEntryKind): string => `${LEDGER}${ride}/${entry}`;
export const rideKey = (cell: string, ride: string): string => `rides/${resourceOf(cell)}/${ride}`;
export const assignedKey = (cell: string, ride: string): string => `${cellPrefix(cell)}stored/assigned/${ride}`;
export const finishedKey = (cell: string, ride: string): string => `${cellPrefix(cell)}stored/finished/${ride}`;
export const driverKey = (driver: string): string => `drivers/${driver}`;

/**
 * The prefixes of the cells and of their districts' ledgers. Each is in one partition. A watch of a wider prefix would
 * ask all partitions to confirm each event's place in the order, which costs more than the write itself.
 */
export const watchedPrefixes = (cells: readonly string[]): string[] => [
  ...cells.map(cellPrefix),
  ...new Set(cells.map((cell) => tagged(districtOf(cell), LEDGER))),
];

/** Identifies the leader that wrote a change to a ride. */
export interface Signature {
  readonly dispatcher: string;
  /** The fencing token: the create revision of the leader's key. */
  readonly token: number;
}

export interface Assignment extends Signature {
  readonly driver: string;
}

export interface Place {
  readonly kind: 'leader' | 'assigned' | 'finished' | 'ride' | 'driver' | LedgerEntryKind;
  /** Empty for a driver and for a ledger entry. */
  readonly cell: string;
  /** The ID of the ride or the driver, or the lease ID of a candidate in an election. It is empty for an owner key. */
  readonly id: string;
}

const OF_CELL: ReadonlySet<string> = new Set(['leader', 'assigned', 'finished']);

/** Parses a key. Returns undefined if it is not one of the demo's keys. */
export function placeOf(key: Uint8Array): Place | undefined {
  const [first = '', name = '', second = '', id = ''] = Buffer.from(key)
    .toString('utf8')
    .replace('/stored/', '/')
    .split('/');
  const cell = untagged(name);
  if (cell === '.group') return undefined;
  if (first === 'rides') return { kind: 'ride', cell, id: second };
  if (first === 'drivers') return { kind: 'driver', cell: '', id: name };
  if (untagged(first) === 'billing' && cell === 'ledger') return { kind: id as LedgerEntryKind, cell: '', id: second };
  if (first === GROUP && second === 'owner' && id === '') return { kind: 'leader', cell, id };
  if (first === GROUP && OF_CELL.has(second)) return { kind: second as Place['kind'], cell, id };
  return undefined;
}

export const parse = <T>(value: Uint8Array): T => JSON.parse(Buffer.from(value).toString('utf8')) as T;

/** @deprecated The demo uses `client.ownership` instead of an election for each cell. */
export const electionName = (cell: string): string => `cells/${cell}/leader`;

/**
 * Chooses the candidates for a cell by rendezvous hashing, with the preferred dispatcher first. Removing a dispatcher
 * reassigns only its own cells.
 *
 * @deprecated Use `client.ownership`.
 */
export function candidatesFor(cell: string, dispatchers: readonly string[], count: number): string[] {
  const weight = (name: string): number => {
    let hash = 2166136261;
    for (const char of `${cell}:${name}`) hash = Math.imul(hash ^ char.charCodeAt(0), 16777619);
    hash ^= hash >>> 15;
    return Math.imul(hash, 2246822519) >>> 0;
  };
  return [...dispatchers].sort((a, b) => weight(b) - weight(a)).slice(0, count);
}

/** No dispatcher is preferred for more than 110% of an even share of the cells. */
const LOAD_MAX = 1.1;

/**
 * Like `candidatesFor` for every cell, but skips dispatchers that have reached their share (hashing with bounded
 * loads).
 *
 * @deprecated Use `client.ownership`.
 */
export function spreadCells(
  cells: readonly string[],
  dispatchers: readonly string[],
  count: number,
): ReadonlyMap<string, readonly string[]> {
  const most = Math.ceil((cells.length / dispatchers.length) * LOAD_MAX);
  const loads = new Map<string, number>();
  return new Map(
    cells.map((cell) => {
      const order = candidatesFor(cell, dispatchers, dispatchers.length);
      const first = order.find((name) => (loads.get(name) ?? 0) < most) as string;
      loads.set(first, (loads.get(first) ?? 0) + 1);
      return [cell, [first, ...order.filter((name) => name !== first)].slice(0, count)];
    }),
  );
}
