// Values that all copies of this package in a process share. Jest loads the package anew for each test file, with a
// `globalThis` and a `process` of its own, so neither can hold them.

import { runInThisContext } from 'node:vm';

/** Returns the value with this name, and creates it if no copy has. Other releases share it too, so its type must not change. */
export function processWide<T>(name: string, create: () => T): T {
  // "This context" is always the thread's main context, whichever context calls it.
  const values: Record<symbol, T> = runInThisContext('globalThis');
  const key = Symbol.for(`hexkeep.${name}`);
  values[key] ??= create();
  return values[key];
}
