// The keys of the service under test. They are spelled out here, so that the checks do not share a mistake with the library.

import { laneOf } from '../../../../src/client/recipes/ownership/lanes.js';

export const GROUP = 'cells';
export const OUTBOX = 'outbox';

/** The first name that begins with `stem` and is in the lane of `cell`. */
function inLaneOf(cell: string, stem: string): string {
  let number = 0;
  while (laneOf(stem + number) !== laneOf(cell)) number++;
  return stem + number;
}

/** These share a lane. The keys of the second sort just before those of the first, and those of the third just after them. */
export const NEIGHBOURS = ['a', inLaneOf('a', 'a-'), inLaneOf('a', 'a0')] as const;
/** Each of these has a lane of its own. */
export const LONERS = ['b', 'c'] as const;

export const lanePrefixOf = (cell: string): string => `${GROUP}/${laneOf(cell)}/`;
export const ownerKeyOf = (cell: string): string => `${lanePrefixOf(cell)}owner`;
export const callsOf = (cell: string): string => `${ownerKeyOf(cell)}/calls/${cell}/act/`;
export const itemsOf = (cell: string): string => `${ownerKeyOf(cell)}/cells/${cell}/state/items/`;
export const coinsOf = (cell: string): string => `${ownerKeyOf(cell)}/cells/${cell}/state/coins/`;
export const archiveOf = (cell: string): string => `${lanePrefixOf(cell)}stored/${cell}/archive/`;
export const markerOf = (cell: string, id: string): string => `${lanePrefixOf(cell)}ids/${cell}/act/${id}`;
/** A run that leaves no result writes its number under this prefix, so that the history shows its commit. */
export const receiptsOf = (cell: string): string => `${lanePrefixOf(cell)}receipts/${cell}/`;

export const resultOf = (cell: string, id: string | undefined): string =>
  id?.startsWith('re.')
    ? `${lanePrefixOf(cell)}replies/${id}/${cell}/act`
    : `${lanePrefixOf(cell)}results/${cell}/act/${id}`;

/** The patterns of the keys under a lane. A `name` is the ID of a call or a send, or the name of a timer. */
const PATTERNS = [
  ['call', /^owner\/calls\/(?<cell>[^/]+)\/act\/(?<name>.+)$/],
  ['result', /^results\/(?<cell>[^/]+)\/act\/(?<name>.+)$/],
  ['result', /^replies\/(?<name>[^/]+)\/(?<cell>[^/]+)\/act$/],
  ['send', /^owner\/sends\/(?<cell>[^/]+)\/[^/]+\/act\/(?<name>.+)$/],
  ['send', /^owner\/sends\/(?<cell>[^/]+)\/(?<name>[^/]+)\/act$/],
  ['retry', /^owner\/cells\/(?<cell>[^/]+)\/retries\/act\/(?<name>.+)$/],
  ['timer', /^owner\/cells\/(?<cell>[^/]+)\/timers\/(?<name>.+)$/],
  ['dead send', /^dead\/(?<cell>[^/]+)\/sends\/act\/(?<name>.+)$/],
  ['dead timer', /^dead\/(?<cell>[^/]+)\/timers\/(?<name>.+)$/],
  ['marker', /^ids\/(?<cell>[^/]+)\/act\/(?<name>.+)$/],
  ['wake-up', /^owner\/due\/(?<ms>\d{16})\/(?<cell>[^/]+)(\/(?<name>.+))?$/],
  ['wake', /^owner\/cells\/(?<cell>[^/]+)\/wake$/],
  ['attempts', /^owner\/cells\/(?<cell>[^/]+)\/attempts$/],
] as const;

export type KeyKind = (typeof PATTERNS)[number][0];

/** What a key of the library's protocol stands for. */
export interface Meaning {
  readonly kind: KeyKind;
  readonly cell: string;
  /** Empty if the key has none. */
  readonly name: string;
  /** The time of a wake-up. */
  readonly ms: number;
  /** It is a key of 0.6.0. */
  readonly isOld?: true;
}

/** Returns undefined for the values of collections, and for all keys outside the lanes. */
export function meaningOf(key: string): Meaning | undefined {
  const [, prefix, rest = ''] = /^([^/]+\/\.lane-\d\d\/)(.*)$/.exec(key) ?? [];
  if (prefix === undefined || rest === 'owner') return undefined;
  for (const [kind, pattern] of PATTERNS) {
    const { cell, name = '', ms } = pattern.exec(rest)?.groups ?? {};
    if (cell === undefined) continue;
    if (prefix !== lanePrefixOf(cell)) throw new Error(`${key} is not in the lane of its cell`);
    return { kind, cell, name, ms: Number(ms) };
  }
  return undefined;
}
