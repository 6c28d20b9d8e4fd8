// The `recoveries` search world: applications keep running while their cluster goes back in time, several times in a row.
// What they held must end, tokens must rise, and every cell must be served again. A switchover must lose, repeat and end
// nothing, and neither must the return of a lost cluster.

import { ClusterAvailability } from '../../checking/availability/cluster-availability.js';
import { enableAuthentication } from '../../sim/authentication.js';
import { largeData, spread } from '../../sim/large-shape.js';
import { surviveLastingFault } from '../../sim/lasting-fault.js';
import { startBackup } from '../../sim/saved-data.js';
import { withLimits } from '../../sim/tight-limits.js';
import { Scene } from '../library/scene.js';
import { difference, show } from '../model/difference.js';
import type { SeedResult } from '../types.js';
import { Applications } from './applications.js';
import { changeLayout } from './layout-changes.js';
import { type Clusters, drawClusters } from './shapes.js';
import { Sites } from './sites.js';
import { ABANDONED, memberOutage, operatorOf, partitionRecovery, type Way, waysBack } from './ways.js';

type Trace = ((line: string) => void) | undefined;

const EPOCH_MS = Date.UTC(2027, 0);
/** The longest time for one way, and for the recovery from it. It is too short for a session's lease to expire. */
const STEP_MS_MAX = 60_000;
/** How soon after a procedure every holder must know of it. */
const NOTICE_MS = 10_000;
const PARTITIONS_MAX = 6;
const LASTING_FAULT_SHARE = 0.3;

class Run {
  readonly #clusters: Clusters;
  readonly #scene: Scene;
  readonly #apps: Applications;
  readonly #trace: Trace;
  /** What the large shape stores, in key order. */
  #data: { key: Buffer; value: Buffer }[] = [];

  constructor(seed: number, trace: Trace) {
    this.#clusters = drawClusters(seed, {
      log: (name, _level, message, fields) => {
        this.#scene.trace?.(`${name}: ${message} ${show(fields)}`);
        this.#apps.traffic.noteLog(message);
      },
    });
    const { shape, cluster, standby } = this.#clusters;
    trace?.(`the shape is ${shape}, with ${cluster.names} and ${standby?.names ?? 'no standby'}`);
    cluster.world.epochMs = EPOCH_MS;
    this.#trace = trace;
    this.#scene = new Scene(cluster, true, trace);
    const hasGrace = standby !== undefined && shape !== 'large' && this.#scene.chance(0.3);
    this.#apps = new Applications(this.#scene, standby?.connectionOptions('operator').endpoints, hasGrace);
  }

  async result(): Promise<SeedResult> {
    const { cluster, standby } = this.#clusters;
    await this.#run().catch(this.#scene.report);
    this.#apps.close();
    for (const one of [cluster, standby]) one?.closeClients();
    return {
      operations: this.#scene.operations,
      anomalies: [...cluster.failures, ...(standby?.failures ?? []), ...this.#scene.anomalies],
    };
  }

  async #run(): Promise<void> {
    const [scene, apps] = [this.#scene, this.#apps];
    const { shape, cluster, standby } = this.#clusters;
    await cluster.startAll();
    if (scene.chance(0.25)) await enableAuthentication(cluster);
    const availability = new ClusterAvailability(cluster);
    const rounds = scene.pick(shape === 'large' ? [1, 2] : [2, 2, 2, 3, 4]);
    if (standby !== undefined) {
      new ClusterAvailability(standby);
      await this.#step('the start', () => this.#start());
      for (const way of new Sites(scene, apps, standby, shape).ways(rounds)) await this.#go(way);
      return;
    }
    if (shape === 'unreplicated') {
      await this.#step('the start', () => this.#start());
      await this.#go(partitionRecovery(scene));
    } else await this.#goBack(rounds);
    apps.close();
    cluster.closeClients();
    // The large shape has had its outages, and a full disk would explain NOSPACE.
    if (shape !== 'large') await surviveLastingFault(availability, this.#trace, LASTING_FAULT_SHARE);
  }

  async #start(): Promise<void> {
    const { shape, cluster } = this.#clusters;
    if (shape === 'large') {
      await spread(cluster);
      const { kv } = operatorOf(cluster);
      this.#data = largeData(cluster).sort((a, b) => a.key.compare(b.key));
      await Promise.all(this.#data.map(({ key, value }) => kv.put(key, value)));
    }
    await Promise.all(['a', 'b'].map((name) => this.#apps.start(name)));
    await this.#apps.settle();
    await this.#serve();
  }

  #serve(): Promise<void> {
    const { shape, cluster } = this.#clusters;
    return this.#apps.traffic.during(async () => {
      if (shape !== 'partitioned') return;
      for (let left = this.#scene.random.below(4); left > 0; left--) await changeLayout(this.#scene, cluster);
    });
  }

  async #goBack(rounds: number): Promise<void> {
    const scene = this.#scene;
    const { shape, cluster } = this.#clusters;
    const save = (meanwhile: () => Promise<void>): Promise<Way[]> =>
      this.#step('saving', async () => {
        const finishBackup = startBackup(cluster);
        await meanwhile();
        return waysBack(scene, finishBackup);
      });
    const ways = await save(() => this.#start());
    for (let left = rounds; left > 0; left--) {
      await this.#step('serving rides', () => this.#serve().then(() => this.#apps.settle()));
      await this.#go(scene.pick(ways));
      if (shape === 'large' && scene.chance(0.5)) await this.#go(memberOutage(scene, cluster));
      // A copy of a recovered cluster has revisions that are close to the clock's.
      if (left > 1 && scene.chance(0.5)) ways.push(...(await save(() => this.#serve())));
    }
    const { kv } = operatorOf(cluster);
    await this.#step('the expiry of a restored lease', () => scene.until(async () => !(await kv.get(ABANDONED))));
  }

  #step<T>(name: string, action: () => Promise<T>): Promise<T> {
    this.#scene.trace?.(`step: ${name}`);
    return this.#scene.cluster.world.wait(action(), STEP_MS_MAX).catch((error: unknown) => {
      throw new Error(`${name}: ${error}`);
    });
  }

  async #go(way: Way): Promise<void> {
    const [scene, apps] = [this.#scene, this.#apps];
    const { name, loses } = way;
    apps.rides.failures.length = 0;
    if (scene.chance(0.25)) void scene.sleep(scene.random.below(2_000)).then(() => apps.startLateClient());
    await (loses === 'writes' || loses === 'tokens' ? this.#goLosing(way) : this.#goKeeping(way));
    const isAnomaly = (failure: string): boolean => loses === 'nothing, unnoticed' || /space exceeded/.test(failure);
    scene.expect(!apps.rides.failures.some(isAnomaly), `rides failed during ${name}: ${apps.rides.failures}`);
    await this.#step(`the checks after ${name}`, async () => {
      scene.expect(await apps.contend(), `after ${name}, no client gets a free lock`);
      const found = this.#data.length > 0 && difference(await apps.read('G'), this.#data);
      scene.expect(!found, `after ${name}, the data${found}`);
    });
  }

  async #goLosing({ name, loses, run }: Way): Promise<void> {
    const [scene, apps] = [this.#scene, this.#apps];
    const { held, endedLeases } = apps;
    if (loses === 'tokens') apps.forgetTokens();
    let endedAt = 0;
    await this.#step(name, () => apps.traffic.during(() => run().then(() => (endedAt = scene.nextId()))));
    if (scene.chance(0.5)) apps.startLateClient();
    for (const fares of apps.fares) fares.forget();
    await scene.cluster.world.until(`what was held ends after ${name}`, NOTICE_MS, () => !held.some((one) => one.held));
    const stored = await this.#step(`the recovery from ${name}`, () =>
      apps.revoke(endedLeases).then(() => apps.settle()),
    );
    apps.rides.check(name, stored, endedAt);
  }

  async #goKeeping({ name, run, isAtStandby }: Way): Promise<void> {
    const [scene, apps] = [this.#scene, this.#apps];
    const { held } = apps;
    const endShift = isAtStandby ? undefined : await this.#step('the start of a shift', () => apps.beginShift());
    await this.#step(name, () => apps.traffic.during(run));
    apps.rides.check(name, await this.#step(`the recovery from ${name}`, () => apps.settle()));
    if (endShift !== undefined) {
      await this.#step('repeating fares', () => Promise.all(apps.fares.map((fares) => fares.repeat(name))));
      await this.#step('the end of a shift', () => endShift(name));
    }
    scene.expect(
      held.every((one) => one.held),
      `${name} has ended what was held`,
    );
  }
}

export const runSeed = (seed: number, trace?: Trace): Promise<SeedResult> =>
  withLimits({ partitionsGrownMax: PARTITIONS_MAX }, () => new Run(seed, trace).result());
