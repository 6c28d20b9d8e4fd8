// Lists of the prefixes that have placement rules.

import type { PlacedPrefix } from '../../../proto/gen/hexkeep.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';

export const findPrefix = (list: readonly PlacedPrefix[], prefix: Uint8Array): PlacedPrefix | undefined =>
  list.find((one) => Buffer.compare(one.prefix, prefix) === 0);

/** Compares sorted lists in linear time. */
const isSameList = (a: readonly PlacedPrefix[], b: readonly PlacedPrefix[]): boolean =>
  a.length === b.length &&
  a.every(({ prefix, partition }, i) => partition === b[i]?.partition && Buffer.compare(prefix, b[i].prefix) === 0);

/** The entries that are in only one of the two lists. */
export function changedPrefixes(a: readonly PlacedPrefix[], b: readonly PlacedPrefix[]): PlacedPrefix[] {
  if (isSameList(a, b)) return [];
  const without = (list: readonly PlacedPrefix[], others: readonly PlacedPrefix[]): PlacedPrefix[] =>
    list.filter(({ prefix, partition }) => findPrefix(others, prefix)?.partition !== partition);
  return [...without(a, b), ...without(b, a)];
}

/** The placed prefixes that may have keys in a partition, including those whose keys are still moving there. */
export function placedIn(
  { placed, nextPlaced }: Pick<RoutingTable, 'placed' | 'nextPlaced'>,
  partition: number,
): Uint8Array[] {
  const added = nextPlaced.filter(({ prefix }) => findPrefix(placed, prefix) === undefined);
  return [...placed, ...added].filter((one) => one.partition === partition).map(({ prefix }) => prefix);
}
