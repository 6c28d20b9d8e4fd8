import type { ConnectionOptions } from '../../src/client/index.js';
import { sleep } from '../../src/runtime/sleep.js';
import { Recorder } from '../history/recorder.js';
import type { HistoryEvent } from '../history/types.js';
import type { FaultKind } from '../nemesis/types.js';
import type { SimRandom } from '../runtime/random.js';
import type { World } from '../workloads/types.js';
import { loginOf } from './authentication.js';
import type { SimCluster } from './cluster.js';

/** One workload's view of the simulated world, with its own machines, history and random stream. */
export function simWorld(
  cluster: SimCluster,
  workload: string,
  faults: ReadonlySet<FaultKind>,
  onEvent?: (event: HistoryEvent) => void,
): World {
  const { world } = cluster;
  const random: SimRandom = world.randomOf(`workload ${workload}`);
  const beginMs = world.nowMs;
  const nameOf = (machine: string): string => `${workload}-${machine}`;
  const login = loginOf(cluster, workload, faults.has('changePassword'));
  return {
    random,
    nowMs: () => world.nowMs - beginMs,
    sleep: (ms) => sleep(world, ms),
    recorder: new Recorder(() => Math.round((world.nowMs - beginMs) * 1e6), onEvent),
    client: (machine: string, options?: Partial<ConnectionOptions>) =>
      cluster.client(nameOf(machine), { ...login, ...options }),
    connection: (machine, options) => cluster.connection(nameOf(machine), { ...login, ...options }),
    partitions: cluster.partitions,
    faults,
    machineSleep: (machine, ms) => sleep(cluster.machine(nameOf(machine)).runtime().timers, ms),
    host: (machine) => ({
      runtime: cluster.machine(nameOf(machine)).runtime(),
      connection: cluster.connectionOptions(nameOf(machine), login),
    }),
  };
}
