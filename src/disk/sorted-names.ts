// Binary search in sorted keys, shared by the simulated and the encrypted store.

/** The first index in `names` whose name is >= `name`, or > `name` if `after` is set. */
export function search(names: readonly string[], name: string, after: boolean): number {
  let [low, high] = [0, names.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const at = names[middle] as string;
    if (at < name || (after && at === name)) low = middle + 1;
    else high = middle;
  }
  return low;
}
