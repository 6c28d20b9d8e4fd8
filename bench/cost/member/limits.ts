// Replaces limits of the server, which has no flag for that.

import { STOP_CLOCK_SIGNAL } from './reading.js';

/** A bundled server exports nothing, so this intercepts the call that builds the object in `src/limits.ts`. */
export function replaceLimits(values: Readonly<Record<string, number>>): void {
  const { fromEntries } = Object;
  Object.fromEntries = (entries: Iterable<readonly [string, unknown]>) => {
    const built = fromEntries(entries);
    if (!('requestBytesMax' in built)) return built;
    Object.fromEntries = fromEntries;
    // kvd later derives some limits from the machine's memory, which must not undo this.
    for (const [name, value] of Object.entries(values))
      Object.defineProperty(built, name, { get: () => value, set() {} });
    return built;
  };
  process.on(STOP_CLOCK_SIGNAL, () => {
    if (Object.fromEntries !== fromEntries) throw new Error("the probe did not find the server's limits");
  });
}
