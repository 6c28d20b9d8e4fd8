// The `recoveries` search world: applications keep running while their cluster goes back in time, several times in a row.
// What they held must end, tokens must rise, watches must fail, and every cell must be served again. A switchover must lose, repeat and end
// nothing, and neither must anything that happens to the standby or to a copy.

import { DIVERGED_RETRY_MS } from '../../../src/backup/standby/follower.js';
import { textOf } from '../../../src/client/index.js';
import { ClusterAvailability } from '../../checking/availability/cluster-availability.js';
import { enableAuthentication } from '../../sim/authentication.js';
import { largeData, spread } from '../../sim/large-shape.js';
import { surviveLastingFault } from '../../sim/lasting-fault.js';
import { startBackup } from '../../sim/saved-data.js';
import { withLimits } from '../../sim/tight-limits.js';
import { Scene } from '../library/scene.js';
import { difference, show } from '../model/difference.js';
import type { SeedResult } from '../types.js';
import { Applications, type Stall } from './applications.js';
import { Archive } from './archive.js';
import { changeLayout } from './layout-changes.js';
import { Pair } from './pair.js';
import { PairChecks } from './pair-checks.js';
import { PairWays } from './pair-ways.js';
import { checkPlainWatchers } from './plain-watchers.js';
import { Probes } from './probes.js';
import { RIDES } from './rides.js';
import { ABANDONED, saveData } from './saved.js';
import { type Clusters, drawClusters } from './shapes.js';
import type { Site } from './site.js';
import { memberOutage, type Way } from './ways.js';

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
  readonly #archive: Archive;
  readonly #probes: Probes;
  readonly #trace: Trace;
  #pair: Pair | undefined;
  #isOtherRolledBack = false;
  /** What the large shape stores, in key order. */
  #data: { key: Buffer; value: Buffer }[] = [];

  constructor(seed: number, trace: Trace) {
    this.#clusters = drawClusters(seed, {
      log: (name, _level, message, fields) => {
        this.#scene.trace?.(`${name}: ${message} ${show(fields)}`);
        this.#apps.traffic.noteLog(message);
      },
    });
    const { shape, cluster, others } = this.#clusters;
    const standby = others?.standby;
    trace?.(`the shape is ${shape}, with ${cluster.names} and ${standby?.names ?? 'no standby'}`);
    cluster.world.epochMs = EPOCH_MS;
    this.#trace = trace;
    this.#scene = new Scene(cluster, true, trace);
    this.#archive = new Archive(this.#scene, shape);
    this.#probes = new Probes(this.#scene, cluster);
    const hasGrace = standby !== undefined && shape !== 'large' && this.#scene.chance(0.3);
    this.#apps = new Applications(this.#scene, standby?.connectionOptions('operator').endpoints, hasGrace);
  }

  async result(): Promise<SeedResult> {
    await this.#run().catch(this.#scene.report);
    this.#apps.close();
    for (const site of this.#sites) site.closeClients();
    return { operations: this.#scene.operations, anomalies: this.#anomalies };
  }

  get #sites(): Site[] {
    const { cluster, others } = this.#clusters;
    return [cluster, ...Object.values(others ?? {})];
  }

  get #anomalies(): string[] {
    return [...this.#sites.flatMap(({ failures }) => failures), ...this.#scene.anomalies];
  }

  async #run(): Promise<void> {
    const [scene, apps] = [this.#scene, this.#apps];
    const { shape, cluster, others } = this.#clusters;
    await cluster.startAll();
    if (scene.chance(0.25)) await this.#addUsers();
    const availability = new ClusterAvailability(cluster);
    if (others !== undefined) return this.#runPair(others.standby, others.copy);
    await this.#goBack(scene.pick(shape === 'small' ? [2, 2, 3] : [1, 2]));
    apps.close();
    cluster.closeClients();
    // The probes log in whenever there are credentials.
    if (!cluster.requiresLogin) cluster.credentials = undefined;
    // The large shape has had its outages, and a full disk would explain NOSPACE.
    if (shape !== 'large') await surviveLastingFault(availability, this.#trace, LASTING_FAULT_SHARE);
  }

  /** Some clusters begin without a login, and their operator has not given the members a password. */
  async #addUsers(): Promise<void> {
    const { cluster } = this.#clusters;
    await enableAuthentication(cluster);
    for (const site of this.#sites) site.credentials = cluster.credentials;
    cluster.standbyPassword = cluster.rootPassword;
    if (this.#scene.chance(0.75)) return;
    cluster.standbyPassword = undefined;
    await this.#step('disabling the login', () => cluster.command(({ users }) => users.disable()));
  }

  async #runPair(standby: Site, copy: Site): Promise<void> {
    const scene = this.#scene;
    const { shape, cluster } = this.#clusters;
    new ClusterAvailability(standby);
    await this.#step('the start', () => this.#start());
    cluster.hasPartitionsFlag = false;
    const pair = new Pair(scene, this.#apps, shape, [cluster, standby]);
    const [ways, checks] = [new PairWays(pair, this.#archive, copy), new PairChecks(pair)];
    this.#pair = pair;
    for (const way of ways.ways(scene.pick(shape === 'small' ? [2, 2, 3, 3, 4, 6] : [1, 2, 3]))) {
      await this.#go(way, () => checks.after(way));
      if (checks.awaitsRetry) {
        await scene.cluster.world.wait(scene.sleep(DIVERGED_RETRY_MS), DIVERGED_RETRY_MS + STEP_MS_MAX);
        await this.#step(`the standby's retry after ${way.name}`, () => checks.afterRetry(way));
      }
      // The later ways would only report the consequences.
      if (this.#anomalies.length > 0) return;
      if (this.#archive.data.length === 0 || scene.chance(0.3)) await this.#step('saving', () => ways.save());
    }
    await this.#step('probing', () => new Probes(scene, cluster, { hasRounds: true }).after('the last way', pair));
  }

  async #start(): Promise<void> {
    const { shape, cluster } = this.#clusters;
    if (shape === 'large') {
      await spread(cluster);
      this.#data = largeData(cluster).sort((a, b) => a.key.compare(b.key));
      await cluster.command(({ kv }) => Promise.all(this.#data.map(({ key, value }) => kv.put(key, value))));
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
    const save = (meanwhile: () => Promise<void>): Promise<void> =>
      this.#step('saving', async () => {
        const finishBackup = startBackup(cluster);
        await meanwhile();
        this.#archive.data.push(...(await saveData(cluster, finishBackup)));
        this.#archive.saveVolumes(cluster);
      });
    await save(() => this.#start());
    for (let left = rounds; left > 0; left--) {
      await this.#step('serving rides', () => this.#serve().then(() => this.#apps.settle()));
      await this.#go(this.#archive.drawWayBack(cluster, true));
      if (shape === 'large' && scene.chance(0.5)) await this.#go(memberOutage(scene, cluster));
      // A copy of a recovered cluster has revisions that are close to the clock's.
      if (left > 1 && scene.chance(0.5)) await save(() => this.#serve());
    }
    const hasExpired = async (): Promise<boolean> => !(await cluster.command(({ kv }) => kv.get(ABANDONED)));
    await this.#step('the expiry of a restored lease', () => scene.until(hasExpired));
  }

  #step<T>(name: string, action: () => Promise<T>): Promise<T> {
    this.#scene.trace?.(`step: ${name}`);
    return this.#scene.cluster.world.wait(action(), STEP_MS_MAX).catch((error: unknown) => {
      throw new Error(`${name}: ${error}`);
    });
  }

  async #go(way: Way, check?: () => Promise<void>): Promise<void> {
    const [scene, apps] = [this.#scene, this.#apps];
    const { name, loses } = way;
    apps.rides.failures.length = 0;
    await (loses === 'writes' || loses === 'tokens' ? this.#goLosing(way) : this.#goKeeping(way));
    // A rollback of volumes is no recovery, so a cluster that copies from such a source cannot tell the watchers.
    this.#isOtherRolledBack ||= way.hidesLoss === true;
    if (this.#isOtherRolledBack) apps.rides.revisions.clear();
    if (this.#pair?.otherIs === 'following') this.#isOtherRolledBack = false;
    const isAnomaly = (failure: string): boolean => loses === 'nothing, unnoticed' || /space exceeded/.test(failure);
    scene.expect(!apps.rides.failures.some(isAnomaly), `rides failed during ${name}: ${apps.rides.failures}`);
    await this.#step(`the checks after ${name}`, async () => {
      await check?.();
      await this.#checkClients(name);
      await this.#probes.after(name, this.#pair);
      scene.expect(await apps.contend(), `after ${name}, no client gets a free lock`);
      const found = this.#data.length > 0 && difference(await apps.read('G'), this.#data);
      scene.expect(!found, `after ${name}, the data${found}`);
    });
  }

  /** Every client writes to the cluster in charge, and to no emptied, detached or superseded one. */
  async #checkClients(after: string): Promise<void> {
    const { rides } = this.#apps;
    const isAtRisk = this.#pair?.otherIs !== 'following' || this.#scene.chance(0.3);
    const refusal = isAtRisk ? await this.#apps.startLateClient(this.#drawStall()) : undefined;
    // docs/reference/standby.md: it may not be able to tell which of two serving clusters the others use.
    const mayRefuse = this.#pair?.other.isWritable === true && this.#pair.otherIs !== 'lost';
    this.#scene.expect(refusal === undefined || mayRefuse, `after ${after}, a new client cannot write: ${refusal}`);
    rides.failures.length = 0;
    await this.#apps.rideWithEachClient();
    this.#scene.expect(rides.failures.length === 0, `rides fail after ${after}: ${rides.failures}`);
    const active = this.#pair?.active ?? this.#clusters.cluster;
    const { kvs } = await active.command(({ kv }) => kv.prefix(RIDES));
    const stored = kvs.map(({ key }) => textOf(key));
    rides.check(after, stored);
    await checkPlainWatchers(this.#scene, active, rides.lostRevisions(stored), after);
  }

  /** A stall of the cluster in charge that outlasts a client's first query. */
  #drawStall(way?: Way): Stall | undefined {
    const pair = this.#pair;
    if (pair === undefined || pair.otherMayMislead || way?.mayMislead === true) return undefined;
    const stalls = pair.operator.chance(pair.other.mayServe ? 0.8 : 0.3);
    return stalls ? { site: pair.active, ms: 1_100 + pair.operator.below(1_500) } : undefined;
  }

  /** Runs a way under traffic. A client may start meanwhile, unless it could reach only a cluster that is not in charge. */
  #perform(way: Way): Promise<void> {
    const { name, run, isElsewhere } = way;
    const [scene, apps] = [this.#scene, this.#apps];
    const stall = this.#drawStall(way);
    const startClient = (): Promise<unknown> =>
      scene.sleep(scene.random.below(scene.pick([50, 500, 2_000]))).then(() => apps.startLateClient(stall));
    const startsClient = this.#pair !== undefined && (isElsewhere || !this.#pair.other.isWritable) && scene.chance(0.4);
    return this.#step(name, () => apps.traffic.during(() => Promise.all([run(), startsClient && startClient()])));
  }

  async #goLosing(way: Way): Promise<void> {
    const { name, loses, run } = way;
    const [scene, apps] = [this.#scene, this.#apps];
    const { held, endedLeases } = apps;
    if (loses === 'tokens') {
      // A client notices a rollback only by the writes that it has lost.
      await this.#step('serving rides', () => apps.rideWithEachClient());
      apps.forgetTokens();
    }
    let endedAt = 0;
    const runAndNote = async (): Promise<void> => {
      await run();
      endedAt = scene.nextId();
    };
    await this.#perform({ ...way, run: runAndNote });
    for (const fares of apps.fares) fares.forget();
    // No procedure has told the watchers of these rides.
    if (loses === 'tokens') apps.rides.revisions.clear();
    await scene.cluster.world.until(`what was held ends after ${name}`, NOTICE_MS, () => !held.some((one) => one.held));
    const stored = await this.#step(`the recovery from ${name}`, () =>
      apps.revoke(endedLeases).then(() => apps.settle()),
    );
    apps.rides.check(name, stored, endedAt);
  }

  async #goKeeping(way: Way): Promise<void> {
    const { name, isElsewhere } = way;
    const [scene, apps] = [this.#scene, this.#apps];
    const { held } = apps;
    const endShift = isElsewhere ? undefined : await this.#step('the start of a shift', () => apps.beginShift());
    await this.#perform(way);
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
