// Gives offline tools access to the disks of a simulated cluster.

import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Disk, Runtime } from '../../../src/runtime/ports.js';

/** A machine on which the disks of all members are mounted. The data of member NAME is in /NAME. */
export function rescueRuntime(cluster: SimCluster): Runtime {
  const own = cluster.machine('rescue').runtime();
  const diskOf = (path: string): Disk => cluster.nodes.get(path.split('/')[1] ?? '')?.disk ?? own.disk;
  const disk = new Proxy({} as Disk, {
    get:
      (_, method: string) =>
      (path: string, ...rest: unknown[]) => {
        const target = diskOf(path);
        return Reflect.get(target, method)?.call(target, path, ...rest);
      },
  });
  return { ...own, disk };
}
