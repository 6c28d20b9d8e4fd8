// The `recoveries` search world: applications keep running while their cluster goes back in time, several times in a row.
// What they held must end, tokens must rise, and every cell must be served again. A switchover must lose, repeat and end
// nothing.

import { ClusterAvailability } from '../../checking/availability/cluster-availability.js';
import { SimRandom } from '../../runtime/random.js';
import { enableAuthentication } from '../../sim/authentication.js';
import { SimCluster } from '../../sim/cluster.js';
import { surviveLastingFault } from '../../sim/lasting-fault.js';
import { Scene } from '../library/scene.js';
import type { SeedResult } from '../types.js';
import { Applications } from './applications.js';
import { partitionRecovery, Sites, type Way, waysBack } from './ways.js';

const EPOCH_MS = Date.UTC(2027, 0);
/** The longest time for one way and the recovery from it. A restored lease whose session had ended lasts for its TTL. */
const STEP_MS_MAX = 200_000;
/** How soon after a procedure every holder must know of it. */
const NOTICE_MS = 10_000;
const KINDS = ['one cluster', 'standby', 'one cluster', 'standby', 'partitions'] as const;

export async function runSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const random = new SimRandom(seed);
  const kind = KINDS[seed % KINDS.length];
  const size = (): number => (random.float() < 0.6 ? 1 : 3);
  const cluster =
    kind === 'partitions'
      ? new SimCluster(seed, 3, { partitions: 3, replicationFactor: 1 })
      : new SimCluster(seed, size(), { partitions: 1 + random.below(2) });
  cluster.world.epochMs = EPOCH_MS;
  const standby = kind === 'standby' ? new SimCluster(cluster, size()) : undefined;
  const scene = new Scene(cluster, true, trace);
  const hasGrace = standby !== undefined && scene.chance(0.3);
  const apps = new Applications(scene, standby?.connectionOptions('operator').endpoints, hasGrace);
  const step = async <T>(name: string, action: () => Promise<T>): Promise<T> => {
    scene.trace?.(name);
    return cluster.world.wait(action(), STEP_MS_MAX).catch((error: unknown) => {
      throw new Error(`${name}: ${error}`);
    });
  };
  const go = async ({ name, loses, run }: Way): Promise<void> => {
    await step('serving rides', () => apps.whileWriting(async () => {}).then(() => apps.settle()));
    const { held } = apps;
    apps.rides.written.length = apps.rides.failures.length = 0;
    if (loses === 'tokens') apps.forgetTokens();
    await step(name, () => apps.whileWriting(run));
    if (loses === 'writes' || loses === 'tokens') {
      for (const fares of apps.fares) fares.forget();
      const hasEnded = (): boolean => !held.some((one) => one.held);
      await cluster.world.until(`what was held ends after ${name}`, NOTICE_MS, hasEnded);
      return void (await step(`the recovery from ${name}`, () => apps.settle()));
    }
    const stored = await step(`the recovery from ${name}`, () => apps.settle());
    await step('repeating fares', () => Promise.all(apps.fares.map((fares) => fares.repeat(name))));
    const lost = apps.rides.written.filter((key) => !stored.includes(key));
    scene.expect(lost.length === 0, `${name} has lost ${lost}`);
    scene.expect(
      held.every((one) => one.held),
      `${name} has ended what was held`,
    );
    if (loses === 'nothing, unnoticed')
      scene.expect(apps.rides.failures.length === 0, `rides failed during ${name}: ${apps.rides.failures}`);
  };
  try {
    await cluster.startAll();
    if (scene.chance(0.25)) await enableAuthentication(cluster);
    if (standby !== undefined) standby.credentials = cluster.credentials;
    const availability = new ClusterAvailability(cluster);
    if (standby !== undefined) new ClusterAvailability(standby);
    await step('the start', () => Promise.all(['a', 'b'].map((name) => apps.start(name))).then(() => apps.settle()));
    if (kind === 'partitions') await go(partitionRecovery(scene));
    else if (standby === undefined) {
      const ways = await step('saving', () => waysBack(scene));
      for (let i = 0; i < 3; i++) {
        await go(scene.pick(ways));
        // A copy of a recovered cluster has revisions that are close to the clock's.
        if (scene.chance(0.5)) ways.push(...(await step('saving', () => waysBack(scene))));
      }
    } else {
      const sites = new Sites(scene, standby);
      for (let i = 0; i < 3; i++) {
        await step('preparing the standby', () => sites.prepare());
        // A crash may end a session with a grace period.
        await go(scene.pick(sites.ways.filter(({ loses }) => !hasGrace || loses !== 'nothing')));
      }
    }
    if (standby === undefined) {
      apps.close();
      cluster.closeClients();
      await surviveLastingFault(availability, trace);
    }
  } catch (error) {
    scene.report(error);
  } finally {
    apps.close();
    for (const one of [cluster, standby]) one?.closeClients();
  }
  return {
    operations: scene.operations + apps.rides.written.length,
    anomalies: [...cluster.failures, ...(standby?.failures ?? []), ...scene.anomalies],
  };
}
