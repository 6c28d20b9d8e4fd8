// The key layout of the demo.
//   cells/CELL/leader/LEASE    the candidates for a cell; the oldest is the leader
//   cells/CELL/assigned/RIDE   the assignment of a ride, written by the cell's leader with its fencing token
//   cells/CELL/finished/RIDE   the completion of a ride, written in the same way, possibly by a later leader
//   rides/CELL/RIDE            a ride request
//   drivers/DRIVER             the current ride of a busy driver
// An assignment writes the cell's key and the driver's key atomically, although they may be in different partitions.

/** Hashes each cell's and each driver's keys separately, so that a partition split can separate any two of them. */
export const ROUTING_RULES = ['cells/ +1', 'rides/ +1', 'drivers/ +1'];

export const electionName = (cell: string): string => `cells/${cell}/leader`;
export const rideKey = (cell: string, ride: string): string => `rides/${cell}/${ride}`;
export const assignedKey = (cell: string, ride: string): string => `cells/${cell}/assigned/${ride}`;
export const finishedKey = (cell: string, ride: string): string => `cells/${cell}/finished/${ride}`;
export const driverKey = (driver: string): string => `drivers/${driver}`;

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
  readonly kind: 'leader' | 'assigned' | 'finished' | 'ride' | 'driver';
  /** Empty for a driver. */
  readonly cell: string;
  /** The ID of the ride or the driver, or the lease ID of a candidate. */
  readonly id: string;
}

const OF_CELL: ReadonlySet<string> = new Set(['leader', 'assigned', 'finished']);

/** Parses a key. Returns undefined if it is not one of the demo's keys. */
export function placeOf(key: Uint8Array): Place | undefined {
  const [first, cell = '', second = '', id = ''] = Buffer.from(key).toString('utf8').split('/');
  if (first === 'rides') return { kind: 'ride', cell, id: second };
  if (first === 'drivers') return { kind: 'driver', cell: '', id: cell };
  if (first === 'cells' && OF_CELL.has(second)) return { kind: second as Place['kind'], cell, id };
  return undefined;
}

export const parse = <T>(value: Uint8Array): T => JSON.parse(Buffer.from(value).toString('utf8')) as T;

/**
 * Chooses the candidates for a cell by rendezvous hashing, with the preferred dispatcher first. Removing a dispatcher
 * reassigns only its own cells.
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
