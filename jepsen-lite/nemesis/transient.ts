// Faults that come and go without damage. The cluster must recover from them with no more help than a supervisor gives.

import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import { type End, linksOf, repeatEvery } from './partial.js';

type Started = readonly [what: string, end: End] | undefined;

const RESTART_MS = 1_000;
/** A member may still be stopping for this long after its last error. */
const STOP_MS = 3_000;

const pick = <T>(all: readonly T[], random: SimRandom): T => all[random.below(all.length)] as T;

const victimOf = ({ leader, names }: SimCluster, random: SimRandom): string =>
  (random.float() < 0.4 && leader) || pick(names, random);

/** Restarts the processes that exit, as systemd or Kubernetes does. */
export function supervise(cluster: SimCluster, names: readonly string[]): End {
  const restart = (): void => {
    for (const name of names) if (cluster.names.includes(name)) void cluster.start(name);
  };
  const stop = repeatEvery(cluster, RESTART_MS, restart);
  return () => {
    stop();
    restart();
  };
}

/** Reads, writes or syncs fail on one member or on all. A supervisor restarts the processes that exit. */
export function failIo(cluster: SimCluster, random: SimRandom): Started {
  if (cluster.sick.size > 0) return undefined;
  const victims = random.float() < 0.4 ? cluster.names : [victimOf(cluster, random)];
  const operations = pick(['reads', 'reads', 'writes', 'syncs'] as const, random);
  const share = pick([1, 1, 0.05], random);
  const set = (error: Error | undefined): void => {
    for (const { disk } of victims.map((name) => cluster.machine(name))) {
      if (operations === 'reads') disk.failingReads = error === undefined ? 0 : share;
      else disk[operations === 'writes' ? 'failure' : 'syncFailure'] = error;
    }
  };
  for (const name of victims) cluster.sick.add(name);
  set(Object.assign(new Error('input/output error'), { code: 'EIO' }));
  const stopSupervisor = supervise(cluster, victims);
  const end = (): void => {
    set(undefined);
    cluster.world.after(STOP_MS, () => {
      stopSupervisor();
      for (const name of victims) cluster.sick.delete(name);
    });
  };
  return [`${victims.join(', ')}, ${operations}`, end];
}

/** The ways in which a member disappears. Each returns the function that brings it back. */
const ABSENCES: Readonly<Record<string, (cluster: SimCluster, name: string) => End>> = {
  isolated(cluster, name) {
    const links = linksOf(cluster, name);
    for (const link of links) cluster.network.cut(...link);
    return () => {
      for (const link of links) cluster.network.heal(...link);
    };
  },
  paused(cluster, name) {
    const machine = cluster.machine(name);
    const { life } = machine;
    machine.freeze();
    return () => machine.life === life && machine.thaw();
  },
  killed(cluster, name) {
    cluster.crash(name, false);
    return () => void cluster.start(name);
  },
};

/** One member disappears and returns again and again, for less or more than an election timeout. */
export function flap(cluster: SimCluster, random: SimRandom): Started {
  const name = victimOf(cluster, random);
  const [how, leave] = pick(Object.entries(ABSENCES), random);
  const periodMs = Math.round(200 * 15 ** random.float());
  let comeBack: End | undefined;
  const stop = repeatEvery(cluster, periodMs, () => {
    comeBack?.();
    comeBack = comeBack === undefined ? leave(cluster, name) : undefined;
  });
  const end = (): void => {
    stop();
    comeBack?.();
  };
  return [`${name}, ${how} for ${periodMs} ms at a time`, end];
}
