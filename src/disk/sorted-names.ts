// Binary search in sorted keys, shared by the simulated and the encrypted store.

import { firstIndex } from '../collections.js';

/** The first index in `names` whose name is >= `name`, or > `name` if `after` is set. */
export function search(names: readonly string[], name: string, after: boolean): number {
  return firstIndex(0, names.length, (at) => (after ? (names[at] as string) > name : (names[at] as string) >= name));
}
