// Makes a process load instrumented modules instead of the built ones. Node.js runs the two hooks in a thread of its own.

import { type InitializeHook, type LoadHook, register } from 'node:module';

export interface Instrumented {
  /** The code of each module, by URL. */
  readonly modules: Readonly<Record<string, string>>;
  readonly probes: number;
}

/** The global array in which a probe sets its element. */
export const REACHED = '__reached';

/** Returns a function that lists the probes that were reached since its last call. */
export function installProbes({ modules, probes }: Instrumented): () => number[] {
  const reached = new Uint8Array(probes);
  Object.assign(globalThis, { [REACHED]: reached });
  register(import.meta.url, { data: modules });
  return () => {
    const ids = [...reached.keys()].filter((id) => reached[id] === 1);
    reached.fill(0);
    return ids;
  };
}

let replaced: Instrumented['modules'] = {};

export const initialize: InitializeHook<Instrumented['modules']> = (modules) => {
  replaced = modules;
};

export const load: LoadHook = (url, context, next) => {
  const source = replaced[url];
  return source === undefined ? next(url, context) : { format: 'module', source, shortCircuit: true };
};
