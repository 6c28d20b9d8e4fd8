// Steps the wall clocks of members, as a wrong time server or a virtual machine that starts with an old clock does.

import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import { shuffled } from './partitions.js';

const STEP_SECONDS_MAX = 180 * 86_400;

/**
 * Steps the clocks of one, several or all members by the same amount, between a second and half a year. One member
 * sometimes restarts with the wrong clock. Returns a description, and the function that corrects the clocks.
 */
export function stepClocks(cluster: SimCluster, random: SimRandom): readonly [what: string, end: () => void] {
  const names = shuffled(cluster.names, random);
  const [any = ''] = names;
  const one = random.float() < 0.5 ? (cluster.leader ?? any) : any;
  const victims = random.float() < 0.6 ? [one] : names.slice(0, 1 + random.below(names.length));
  // The square root favours long steps: three quarters exceed an hour.
  const seconds = Math.round(STEP_SECONDS_MAX ** Math.sqrt(random.float())) * (random.float() < 0.5 ? -1 : 1);
  const step = (ms: number): void => {
    for (const name of victims) cluster.machine(name).clock.wallOffsetMs += ms;
  };
  step(seconds * 1_000);
  const restarts = random.float() < 0.3 && victims.includes(one) && cluster.runs(one);
  if (restarts) {
    cluster.crash(one);
    void cluster.start(one);
  }
  return [`${victims.join(', ')} by ${seconds} s${restarts ? `; ${one} restarts` : ''}`, () => step(-seconds * 1_000)];
}
