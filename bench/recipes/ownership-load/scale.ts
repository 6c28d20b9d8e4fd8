// What a start and a takeover cost, depending on the number of cells. CPU times include the member, the workers and a router.

import { until } from '../../../test/support/harness/wait.js';
import { threadsCpuUs } from '../../measure/cpu.js';
import { median } from '../../measure/latencies.js';
import { cellIds, type Figures, type Fleet } from './fleet.js';

/** The cap of the worker that crashes. */
export const TAKEN_OVER = 200;
const TAKEOVERS = 5;
const HOSTS = 2;
const JOIN_DELAY_MS = 5_000;
const QUIET_MS = 500;
const WAIT_MS = 120_000;

export interface Size {
  readonly cells: number;
  /** Without the one that crashes. */
  readonly workers: number;
  readonly restartDelayMs: number;
}

/** `members` are process IDs. */
export async function measureScale(fleet: Fleet, members: readonly number[], size: Size): Promise<Figures> {
  const { cells, workers, restartDelayMs } = size;
  const { directory } = fleet.router;
  const ids = cellIds(cells);
  const [victim, hosts] = [fleet.host(), Array.from({ length: HOSTS }, () => fleet.host())];
  // A process responds once it has loaded its modules.
  await Promise.all(fleet.hosts.map((host) => host.join()));
  const pids = [process.pid, ...members, ...fleet.hosts.map((host) => host.process.pid as number)];
  const cpuMs = (): number => pids.flatMap((pid) => [...threadsCpuUs(pid).values()]).reduce((a, b) => a + b) / 1_000;

  /** The revocation stands for the end of the lease, so the time that it takes to detect a crash is left out. */
  const takeOver = async (name: string): Promise<{ ms: number; cpuMs: number }> => {
    const owned = (): string[] => ids.filter((id) => directory.lookup(id)?.name === name);
    await until(`${name} owns ${TAKEN_OVER} cells`, () => owned().length === TAKEN_OVER, WAIT_MS, QUIET_MS);
    await fleet.rest(cells, QUIET_MS);
    const { lease } = (await fleet.group.workers()).find((worker) => worker.name === name) as { lease: bigint };
    const orphans = owned().map((id) => ({ id, afterToken: directory.lookup(id)?.token as number }));
    await victim.run({ kind: 'abandon' });
    const [beforeMs, beganMs] = [cpuMs(), performance.now()];
    await fleet.client.lease.revoke(lease);
    for (const { id, afterToken } of orphans) await directory.waitFor(id, { afterToken, timeoutMs: WAIT_MS });
    return { ms: performance.now() - beganMs, cpuMs: cpuMs() - beforeMs };
  };

  const beforeMs = cpuMs();
  await fleet.group.add(ids);
  await victim.join({ name: 'coordinator', resourcesMax: TAKEN_OVER, joinDelayMs: JOIN_DELAY_MS });
  const setups = Array.from({ length: workers }, (_, i) => ({
    name: `worker-${i}`,
    joinDelayMs: JOIN_DELAY_MS,
    restartDelayMs,
  }));
  await Promise.all(hosts.map((host, at) => host.join(...setups.filter((_, i) => i % HOSTS === at))));
  await fleet.rest(cells, QUIET_MS);
  const startMs = cpuMs() - beforeMs;
  const coordinator = await takeOver('coordinator');
  const takeovers = [];
  for (let i = 0; i < TAKEOVERS; i++) {
    await victim.join({ name: `victim-${i}`, resourcesMax: TAKEN_OVER });
    takeovers.push(await takeOver(`victim-${i}`));
  }
  return {
    'start, CPU (s)': startMs / 1_000,
    [`takeover of ${TAKEN_OVER} cells (ms)`]: median(takeovers.map(({ ms }) => ms)),
    [`takeover of ${TAKEN_OVER} cells, CPU (ms)`]: median(takeovers.map(({ cpuMs }) => cpuMs)),
    'the same from the coordinator (ms)': coordinator.ms,
    'the same from the coordinator, CPU (ms)': coordinator.cpuMs,
  };
}
