// The `library` search world: the tasks of several applications use the client library concurrently on a simulated
// cluster. Each seed draws its activities, its cluster, its faults, and how often calls are aborted and clients closed.

import { ClusterAvailability } from '../../checking/availability/cluster-availability.js';
import { SimRandom } from '../../runtime/random.js';
import { enableAuthentication } from '../../sim/authentication.js';
import { SimCluster } from '../../sim/cluster.js';
import { surviveLastingFault } from '../../sim/lasting-fault.js';
import { drawLimits, restoreCatchUpSpeed, withDrawnLimits } from '../../sim/tight-limits.js';
import type { SeedResult } from '../types.js';
import { type Activity, Application } from './application.js';
import { runBacklogSeed } from './backlogs/run.js';
import { runCarelessSeed } from './careless/run.js';
import { counter, mergeableCounter, rateLimiter, sequence } from './counters.js';
import { deploys } from './deploys.js';
import { injectFault } from './faults.js';
import { ownership, registry } from './groups.js';
import { changeOf } from './history.js';
import { caches, reads, watches, writes } from './keys.js';
import { runLifecycleSeed, type Scenario } from './lifecycle/run.js';
import { locks, sessions } from './locks.js';
import { longLived } from './long-lived.js';
import { outbox } from './outbox.js';
import { queue } from './queue.js';
import { sagas } from './sagas.js';
import { Scene } from './scene.js';
import { runServiceSeed } from './services/run.js';
import { bank, programs } from './transactions.js';
import { runValuesSeed } from './values/run.js';

/** The activities of one theme use the same keys or sessions. */
export const THEMES = {
  transactions: [programs, bank, writes],
  reads: [writes, reads, watches, caches],
  locks: [locks, sessions],
  counters: [counter, sequence, mergeableCounter, rateLimiter],
  queues: [queue, sessions],
  workflows: [outbox, sagas, sessions],
  groups: [registry, ownership],
};
export type Theme = keyof typeof THEMES;

export interface Plan {
  readonly themes: readonly Theme[];
  readonly members: number;
  readonly partitions: number;
  readonly hasFaults: boolean;
  /** Drawn limits make a request much more expensive, and few of them are visible to a client. */
  readonly drawsLimits?: boolean;
  /** Ends with the checks of long-lived.ts, which take a minute of simulated time. */
  readonly checksLongLived?: boolean;
  /** Ends with the checks of deploys.ts, which take about as long. */
  readonly checksDeploys?: boolean;
  /** Whether the seed may end with a lasting fault. */
  readonly endsWithFault?: boolean;
  /** Calls with a chosen ID give up during a fault. */
  readonly hurriesChosenIds?: boolean;
  /** Default: drawn. */
  readonly hasUsers?: boolean;
  /** The steps of all tasks together. */
  readonly steps: number;
}

/** Simulated time without a finished step, after which a run counts as stuck. */
const STUCK_MS = 90_000;
/** Time for delayed requests to arrive, for elections, and for the timers of closed clients. */
const SETTLE_MS = 6_000;
/** Shorter than most faults. */
const HURRIED_MS = 30;

export function planOf(seed: number): Plan {
  const random = new SimRandom(seed);
  const all = Object.keys(THEMES) as Theme[];
  return {
    themes: Array.from({ length: 1 + random.below(3) }, () => all[random.below(all.length)] as Theme),
    members: random.float() < 0.5 ? 1 : 3,
    partitions: random.float() < 0.75 ? 1 : 3,
    hasFaults: random.float() < 0.6,
    drawsLimits: random.float() < 0.2,
    checksLongLived: random.float() < 0.3,
    hasUsers: random.float() < 0.4,
    checksDeploys: random.float() < 0.3,
    endsWithFault: true,
    hurriesChosenIds: seed % 24 === 13 || seed % 24 === 16,
    steps: 400,
  };
}

class Run {
  readonly #scene: Scene;
  readonly #plan: Plan;
  readonly #machines: readonly string[];
  /** Includes the closed ones. */
  readonly #apps: Application[] = [];
  readonly #current = new Map<string, Application>();
  #steps = 0;

  constructor(scene: Scene, plan: Plan) {
    this.#scene = scene;
    this.#plan = plan;
    this.#machines = ['a', 'b', 'c'].slice(scene.random.below(3));
  }

  /** Advances the simulation until the run ends or has an anomaly. */
  async drive(): Promise<void> {
    const scene = this.#scene;
    this.#run().catch(scene.report);
    while (scene.progress.phase !== 'done' && scene.anomalies.length === 0) {
      await scene.cluster.world.advance(100);
      if (scene.nowMs - scene.progress.atMs < STUCK_MS) continue;
      const calls = this.#apps.flatMap(({ name, pending }) => [...pending].map(({ what }) => `${name} ${what}`));
      scene.report(`no progress in ${scene.progress.phase}; calls in progress: ${calls.join(', ') || 'none'}`);
    }
  }

  get #isRunning(): boolean {
    return this.#steps < this.#plan.steps && this.#scene.anomalies.length === 0;
  }

  async #run(): Promise<void> {
    const [scene, observer] = [this.#scene, this.#scene.observer];
    const keys = scene.namespace === '' ? observer : observer.namespace(scene.namespace);
    this.#record((await keys.kv.put('start', '')).revision).catch(scene.report);
    for (let i = 0; i < 2; i++) scene.leases.push((await observer.lease.grant(100_000)).id);
    const creators = new Set(this.#plan.themes.flatMap((theme) => THEMES[theme]));
    if (this.#plan.checksLongLived) creators.add(longLived);
    if (this.#plan.checksDeploys) creators.add(deploys);
    const activities = [...creators].map((create) => ({ name: create.name, ...create(scene) }));
    const steps = activities
      .flatMap((one) => one.steps)
      .flatMap((step) => (scene.chance(0.3) ? [step, step, step] : step));
    const closeShare = scene.pick([0, 0.003, 0.015]);
    const tasks = Array.from({ length: scene.pick([4, 8, 20]) }, () => this.#task(steps, closeShare));
    await Promise.all([...tasks, scene.hasFaults && this.#injectFaults(), scene.chance(0.5) && this.#compact()]);

    if (this.#plan.drawsLimits) restoreCatchUpSpeed();
    if (scene.hasFaults) await scene.sleep(SETTLE_MS);
    for (const { name, finish } of activities) {
      scene.enter(`the end of ${name}`);
      await finish?.(keys, await observer.lease.session(60));
    }
    scene.enter('the final checks');
    for (const app of this.#apps) app.close();
    await scene.sleep(SETTLE_MS / 2);
    const { revision } = await keys.kv.put('end', '');
    await scene.until(() => scene.history.revision >= revision);
    scene.runChecks();
    if (scene.chosenIdTimeoutMs !== undefined) await this.#callOffline();
    scene.enter('done');
  }

  /** A call that has never reached the store cannot know what has become of its ID. Random faults rarely lead to that. */
  async #callOffline(): Promise<void> {
    const { network, names } = this.#scene.cluster;
    const app = new Application(this.#scene, 'offline');
    for (const name of names) network.cut('offline', name);
    const queue = app.keys.queue.open('offline');
    const traits = { takes: 'signal', hasChosenId: true } as const;
    await app.call('enqueue without a connection', (options) => queue.enqueue(0, { ...options, id: 'job' }), traits);
    app.close();
    network.healAll();
  }

  async #record(startRevision: number): Promise<void> {
    const scene = this.#scene;
    for await (const { events } of scene.observer.watch.prefix('', { startRevision })) {
      for (const change of events.map(changeOf)) {
        scene.trace?.(`revision ${change.revision}: ${change.key} = ${change.value}`);
        scene.expect(change.key.startsWith(scene.namespace), `${change.key} is outside the namespace`);
        scene.history.add({ ...change, key: change.key.slice(scene.namespace.length) });
      }
    }
  }

  #appOn(machine: string): Application {
    const known = this.#current.get(machine);
    if (known?.isClosed === false) return known;
    const app = new Application(this.#scene, machine);
    this.#current.set(machine, app);
    this.#apps.push(app);
    return app;
  }

  async #task(steps: Activity['steps'], closeShare: number): Promise<void> {
    const scene = this.#scene;
    const machine = scene.pick(this.#machines);
    while (this.#isRunning) {
      this.#steps++;
      const app = this.#appOn(machine);
      await scene.pick(steps)(app);
      scene.enter('the steps');
      await scene.delay();
      if (scene.chance(closeShare)) app.close();
    }
  }

  /** Waits for a random number of steps, so that a slow run gets no more disturbances than a fast one. */
  async #afterSomeSteps(): Promise<boolean> {
    const due = this.#steps + 1 + this.#scene.random.below(this.#plan.steps / 6);
    while (this.#isRunning && this.#steps < due) await this.#scene.sleep(10);
    return this.#isRunning;
  }

  async #injectFaults(): Promise<void> {
    while (await this.#afterSomeSteps()) await injectFault(this.#scene, this.#machines);
  }

  /** Compacts only what the history has recorded. */
  async #compact(): Promise<void> {
    const scene = this.#scene;
    while (await this.#afterSomeSteps()) {
      if (scene.history.revision === scene.compacted) continue;
      await scene.compact(scene.history.revision).catch((error: unknown) => scene.hasFaults || scene.report(error));
    }
  }
}

/** By the remainder of the seed divided by 24. */
const LIFECYCLES: Readonly<Record<number, Scenario>> = {
  7: 'rollingDeploys',
  18: 'deletedCells',
  21: 'repeatingTimers',
};

/**
 * Of 24 seeds, five run a service, three its lifecycle, six a plan, two the values of collections, and two a backlog. The others run
 * careless programs.
 */
export function runSeed(seed: number, trace?: (line: string) => void, plan?: Plan): Promise<SeedResult> {
  const scenario = LIFECYCLES[seed % 24];
  if (plan === undefined && scenario !== undefined) return runLifecycleSeed(seed, scenario, trace);
  if (plan === undefined && seed % 4 === 3) return runServiceSeed(seed, trace);
  if (plan === undefined && seed % 12 === 5) return runValuesSeed(seed, trace);
  if (plan === undefined && seed % 12 === 8) return runBacklogSeed(seed, trace);
  if (plan === undefined && seed % 3 !== 1) return runCarelessSeed(seed, trace);
  return runPlan(seed, trace, plan ?? planOf(seed));
}

function runPlan(seed: number, trace: ((line: string) => void) | undefined, plan: Plan): Promise<SeedResult> {
  trace?.(JSON.stringify(plan));
  const run = async (): Promise<SeedResult> => {
    const cluster = new SimCluster(seed, plan.members, { partitions: plan.partitions });
    const scene = new Scene(cluster, plan.hasFaults, trace);
    if (plan.hurriesChosenIds && plan.hasFaults) scene.chosenIdTimeoutMs = HURRIED_MS;
    try {
      await cluster.startAll();
      if (plan.hasUsers ?? scene.chance(0.25)) await enableAuthentication(cluster);
      const availability = new ClusterAvailability(cluster);
      await new Run(scene, plan).drive();
      // The scene would report the end of its clients.
      const anomalies = [...scene.anomalies];
      cluster.closeClients();
      if (plan.endsWithFault && anomalies.length === 0) await surviveLastingFault(availability, trace);
      return { operations: scene.operations, anomalies: [...cluster.failures, ...anomalies] };
    } finally {
      cluster.closeClients();
    }
  };
  return plan.drawsLimits ? withDrawnLimits(drawLimits(seed, { members: plan.members, effects: [] }), run) : run();
}
