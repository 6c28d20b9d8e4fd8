// Release 0.2.0: what its members understand, and its own code on the simulator's ports.

import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ConfigError, RemovedError } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { simListener } from '../../sim/listener.js';
import type { Profile } from '../model/profile.js';

export const PREVIOUS_VERSION = 7;

const span = (first: number, last: number): number[] => Array.from({ length: last - first + 1 }, (_, i) => first + i);

export const PREVIOUS_METHODS: ReadonlySet<number> = new Set(
  [span(1, 12), span(20, 26), span(30, 33), span(40, 45), span(60, 72), 75, span(85, 88), span(91, 97), 107].flat(),
);
export const PREVIOUS_COMMANDS: ReadonlySet<number> = new Set(
  [span(1, 15), span(20, 36), span(40, 44), span(50, 53), span(55, 57)].flat(),
);

/** Omits the requests that 0.2.0 gets wrong by itself; the changelog of 0.3.0 lists the fixes. */
export const withoutKnownBugs = (profile: Profile): Profile => ({
  ...profile,
  omitsProgressRequests: true,
  omitsNegativeStarts: true,
  chances: { ...profile.chances, filter: 0, past: 0 },
});

/** The simulator tells by an error's class why a member has stopped, and each release has its own classes. */
function adopt<T extends Error | undefined>(error: T): T {
  const own = [ConfigError, RemovedError].find(({ name }) => name === error?.name);
  return own === undefined ? error : Object.setPrototypeOf(error, own.prototype);
}

/** Loads the built checkout that HEXKEEP_PREVIOUS_RELEASE names. Resolves to undefined if that is not set. */
export async function loadPreviousRelease(): Promise<SimCluster['startNode'] | undefined> {
  const folder = process.env['HEXKEEP_PREVIOUS_RELEASE'];
  if (!folder) return undefined;
  const load = <T>(file: string): Promise<T> => import(pathToFileURL(resolve(folder, 'dist', file)).href);
  const { NEWEST_CLUSTER_VERSION: version } = await load<{ NEWEST_CLUSTER_VERSION: number }>('src/features.js');
  if (version !== PREVIOUS_VERSION)
    throw new Error(`HEXKEEP_PREVIOUS_RELEASE: ${folder} has cluster version ${version}, not ${PREVIOUS_VERSION}`);
  const server = await load<{ startNode: SimCluster['startNode'] }>('src/node/node.js');
  const simulator = await load<{ simListener: typeof simListener }>('jepsen-lite/sim/listener.js');
  const previous = await load<{ limits: object }>('src/limits.js');
  return async (config, runtime, deps) => {
    Object.assign(previous.limits, { partitionsGrownMax: limits.partitionsGrownMax });
    const node = await server
      .startNode(config, runtime, { ...deps, createFront: simulator.simListener(runtime) })
      .catch((error: Error) => Promise.reject(adopt(error)));
    void node.stopped.then(adopt);
    return node;
  };
}
