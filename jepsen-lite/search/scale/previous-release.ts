// The releases beside which this one runs: what their members understand, and their own code on the simulator's ports.

import { delimiter, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ConfigError, RemovedError } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { simListener } from '../../sim/listener.js';

export interface PreviousRelease {
  readonly name: string;
  readonly clusterVersion: number;
  /** The values of its `PeerMethod` and `CommandKind`. */
  readonly methods: ReadonlySet<number>;
  readonly commands: ReadonlySet<number>;
  /** Undefined without a build of the release. */
  readonly startNode?: SimCluster['startNode'];
}

const span = (first: number, last: number): number[] => Array.from({ length: last - first + 1 }, (_, i) => first + i);

const V0_6: PreviousRelease = {
  name: '0.6.0',
  clusterVersion: 10,
  methods: new Set(
    [
      span(1, 12),
      span(20, 26),
      span(30, 33),
      span(40, 46),
      span(60, 75),
      78,
      span(85, 88),
      span(91, 97),
      [108, 115, 117, 118, 122, 123, 130, 131],
    ].flat(),
  ),
  commands: new Set([span(1, 15), span(20, 36), span(40, 46), span(50, 53), span(55, 60)].flat()),
};

const RELEASES = [V0_6];

/** The simulator tells by an error's class why a member has stopped, and each release has its own classes. */
function adopt<T extends Error | undefined>(error: T): T {
  const own = [ConfigError, RemovedError].find(({ name }) => name === error?.name);
  return own === undefined ? error : Object.setPrototypeOf(error, own.prototype);
}

/**
 * The release from which a seed upgrades. Seeds alternate between the built checkouts that HEXKEEP_PREVIOUS_RELEASE lists
 * in the syntax of PATH.
 */
export async function loadPreviousRelease(seed: number): Promise<PreviousRelease> {
  const folders = (process.env['HEXKEEP_PREVIOUS_RELEASE'] ?? '').split(delimiter);
  const folder = folders[seed % folders.length];
  if (!folder) return V0_6;
  const load = <T>(file: string): Promise<T> => import(pathToFileURL(resolve(folder, 'dist', file)).href);
  const { VERSION: version } = await load<{ VERSION: string }>('src/version.js');
  const release = RELEASES.find(({ name }) => name === version);
  if (release === undefined) {
    const known = RELEASES.map(({ name }) => name).join(', ');
    throw new Error(`HEXKEEP_PREVIOUS_RELEASE: ${folder} has release ${version}, which is none of ${known}`);
  }
  const server = await load<{ startNode: SimCluster['startNode'] }>('src/node/node.js');
  const simulator = await load<{ simListener: typeof simListener }>('jepsen-lite/sim/listener.js');
  const previous = await load<{ limits: object }>('src/limits.js');
  const startNode: SimCluster['startNode'] = async (config, runtime, deps) => {
    Object.assign(previous.limits, { partitionsGrownMax: limits.partitionsGrownMax });
    const node = await server
      .startNode(config, runtime, { ...deps, createFront: simulator.simListener(runtime) })
      .catch((error: Error) => Promise.reject(adopt(error)));
    void node.stopped.then(adopt);
    return node;
  };
  return { ...release, startNode };
}
