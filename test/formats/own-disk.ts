// Runs a member in this process, on a disk that the program implements itself.

import { join } from 'node:path';
import type * as server from '../../src/node/index.js';
import type { Contents, History } from './answers.js';
import type { Fixture } from './fixture.js';

export const OWN_DISK_MEMBER = 'n1';

/** The `expected.json` of a fixture from such a disk. */
export interface ExpectedOfOwnDisk {
  readonly contents: Contents;
  readonly history: History;
}

type Disk = server.Runtime['disk'];

export interface OwnMember extends AsyncDisposable {
  readonly endpoint: string;
}

/** An object that has the named methods of `source`, and nothing else. */
export function only<T extends object, K extends keyof T>(source: T, ...names: K[]): Pick<T, K> {
  return Object.fromEntries(names.map((name) => [name, (source[name] as () => unknown).bind(source)])) as Pick<T, K>;
}

/** `ownDisk` gets the real disk. Its result need only suit the `startNode` of the given release. */
export async function startOnOwnDisk(
  { createFront, createNodeConfig, openRuntime, startNode }: typeof server,
  { folder }: Fixture,
  ownDisk: (real: Disk) => object,
): Promise<OwnMember> {
  const config = createNodeConfig({
    dataDir: join(folder, OWN_DISK_MEMBER),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    advertiseClientUrls: ['unix://n1.client'],
    advertisePeerUrls: ['unix://n1.peer'],
    partitions: 2,
  });
  const runtime = await openRuntime(config, { logLevel: 'fatal', logDestination: 'stderr' });
  const disk = ownDisk(runtime.disk) as Disk;
  const node = await startNode(config, { ...runtime, disk }, { createFront, processMetrics: false });
  await node.ready;
  return { endpoint: node.clientAddresses[0] as string, [Symbol.asyncDispose]: () => node.stop() };
}
