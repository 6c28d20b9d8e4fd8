// The release beside which this one runs: what its members understand, and its own code on the simulator's ports.

import { resolve } from 'node:path';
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

const PREVIOUS: PreviousRelease = {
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

/** The simulator tells by an error's class why a member has stopped, and each release has its own classes. */
function adopt<T extends Error | undefined>(error: T): T {
  const own = [ConfigError, RemovedError].find(({ name }) => name === error?.name);
  return own === undefined ? error : Object.setPrototypeOf(error, own.prototype);
}

const load = <T>(folder: string, file: string): Promise<T> => import(pathToFileURL(resolve(folder, 'dist', file)).href);

/** Resolves to a function that starts a simulated node with the code of the built checkout in `folder`. */
export async function loadStartNode(folder: string): Promise<SimCluster['startNode']> {
  const server = await load<{ startNode: SimCluster['startNode'] }>(folder, 'src/node/node.js');
  const simulator = await load<{ simListener: typeof simListener }>(folder, 'jepsen-lite/sim/listener.js');
  const previous = await load<{ limits: object }>(folder, 'src/limits.js');
  return async (config, runtime, deps) => {
    Object.assign(previous.limits, { partitionsGrownMax: limits.partitionsGrownMax });
    const node = await server
      .startNode(config, runtime, { ...deps, createFront: simulator.simListener(runtime) })
      .catch((error: Error) => Promise.reject(adopt(error)));
    void node.stopped.then(adopt);
    return node;
  };
}

/** The release from which seeds upgrade. It has its own code if HEXKEEP_PREVIOUS_RELEASE names a built checkout of it. */
export async function loadPreviousRelease(): Promise<PreviousRelease> {
  const folder = process.env['HEXKEEP_PREVIOUS_RELEASE'];
  if (!folder) return PREVIOUS;
  const { VERSION: version } = await load<{ VERSION: string }>(folder, 'src/version.js');
  if (version !== PREVIOUS.name)
    throw new Error(`HEXKEEP_PREVIOUS_RELEASE: ${folder} has release ${version}, and not ${PREVIOUS.name}`);
  return { ...PREVIOUS, startNode: await loadStartNode(folder) };
}
