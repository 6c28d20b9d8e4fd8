// What `kvd` gives a node besides its settings and its runtime.

import type { StandbySource } from '../../src/backup/standby/follower.js';
import type { ConnectionOptions } from '../../src/client/index.js';
import type { NodeDeps } from '../../src/node/node.js';
import { remoteSource } from '../../src/remote-cluster/remote-source.js';
import { sourceControl } from '../../src/remote-cluster/source-control.js';
import type { Runtime } from '../../src/runtime/ports.js';
import { simEnvironment } from './environment.js';
import { simListener } from './listener.js';

interface Connectable {
  connectionOptions(machine: string, options?: Partial<ConnectionOptions>): ConnectionOptions;
}

/** A member's way to another cluster. It has the login of `cluster`, and without `urls` also its endpoints. */
export function sourceAt(cluster: Connectable, runtime: Runtime, urls: readonly string[] = []): StandbySource {
  const endpoints = urls.length > 0 && { endpoints: urls.map((url) => new URL(url).host) };
  const options = () => cluster.connectionOptions('operator', { environment: simEnvironment(runtime), ...endpoints });
  return { urls, open: async () => remoteSource(options()), control: async (id) => sourceControl(options(), id) };
}

export const nodeDeps = (cluster: Connectable, runtime: Runtime): NodeDeps => ({
  createFront: simListener(runtime),
  processMetrics: false,
  counterpartAt: (urls) => sourceAt(cluster, runtime, urls),
});
