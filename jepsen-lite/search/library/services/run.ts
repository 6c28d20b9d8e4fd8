// A service seed of the `library` world: a few processes serve and call the cells of one service. Each round is a burst of
// calls with one disturbance in its midst. Most seeds end with one of the episodes.

import { op } from '../../../../src/client/index.js';
import { LANE_COUNT } from '../../../../src/client/recipes/ownership/lanes.js';
import { errors } from '../../../../src/errors.js';
import { changeRules, moveSlots } from '../../../nemesis/rules.js';
import { SimRandom } from '../../../runtime/random.js';
import { enableAuthentication } from '../../../sim/authentication.js';
import { SimCluster } from '../../../sim/cluster.js';
import type { SeedResult } from '../../types.js';
import { changePassword, injectFault } from '../faults.js';
import { Scene } from '../scene.js';
import { buildBacklog } from './backlog.js';
import { checkCommits } from './commits.js';
import { checkCrashes } from './crashes.js';
import { crashingCall } from './episodes/crash.js';
import { expectDeliveries, failingSends } from './episodes/deliveries.js';
import { fullQuota, fullStore, overQuota, STORE_BYTES } from './episodes/full.js';
import { busyCell, overloadedCell } from './episodes/load.js';
import { troubledNeighbour } from './episodes/neighbours.js';
import { expectCurrentReads } from './episodes/reading.js';
import { expiringResults, idleCells } from './episodes/silence.js';
import type { Stage } from './episodes/stage.js';
import { expectNoLeftovers } from './episodes/tidying.js';
import { withLanes } from './few-lanes.js';
import { Fleet } from './fleet.js';
import { coinsOf, GROUP, itemsOf, lanePrefixOf } from './keys.js';
import { Upgrade } from './migration/upgrade.js';
import { checkOutcomes } from './outcomes.js';
import type { Process } from './process.js';
import { checkFollowers, checkQueries } from './reads.js';
import { COINS, Records } from './records.js';
import { checkReports } from './reports.js';
import { Timeline } from './timeline.js';

const STEPS_PER_BURST = 20;
/** Simulated time in one phase, after which a run counts as stuck. */
const STUCK_MS = 60_000;
/** So many puts fit in one transaction. */
const PUTS_MAX = 128;
/** The cells that keys.ts puts in different lanes are still apart with so few. */
const FEW_LANES = 8;

/** Each episode with its share of the seeds, and the rounds before it. A costly episode has fewer. */
const EPISODES = {
  none: { share: 0.16, rounds: 6, run: async () => {} },
  troubledNeighbour: { share: 0.1, rounds: 3, run: troubledNeighbour },
  failingSends: { share: 0.06, rounds: 4, run: failingSends },
  busyCell: { share: 0.1, rounds: 4, run: busyCell },
  overloadedCell: { share: 0.12, rounds: 2, run: overloadedCell },
  crashingCall: { share: 0.18, rounds: 4, run: crashingCall },
  idleCells: { share: 0.07, rounds: 3, run: idleCells },
  expiringResults: { share: 0.05, rounds: 3, run: expiringResults },
  fullQuota: { share: 0.08, rounds: 3, run: fullQuota },
  fullStore: { share: 0.08, rounds: 3, run: fullStore },
} satisfies Record<string, { share: number; rounds: number; run: (stage: Stage) => Promise<void> }>;
type Episode = keyof typeof EPISODES;

interface Plan {
  readonly episode: Episode;
  readonly members: number;
  readonly partitions: number;
  readonly lanes: number;
  readonly hasFaults: boolean;
  readonly hasUsers: boolean;
  readonly hasLargeCalls: boolean;
  /** With a tiny budget, a worker evicts each cell after its use. */
  readonly memoryBytes: number | undefined;
  /** This round, if there is one, begins with a backlog of sends. */
  readonly backlogRound: number;
  /** The first workers find the keys of 0.6.0. */
  readonly migrates: boolean;
  /** The timers of the workers are late, so their cells gather sends. */
  readonly isBusy: boolean;
}

/** `point` lies between 0 and 1. */
function episodeAt(point: number): Episode {
  let end = 0;
  for (const [name, { share }] of Object.entries(EPISODES)) {
    end += share;
    if (point < end) return name as Episode;
  }
  return 'none';
}

function planOf(seed: number): Plan {
  const random = new SimRandom(seed);
  const episode = episodeAt(random.float());
  // Minutes of simulated time cost too much with several members or partitions.
  const isLong = episode === 'idleCells' || episode === 'expiringResults';
  return {
    episode,
    members: random.float() < 0.75 || isLong ? 1 : 3,
    partitions: random.float() < 0.7 || isLong ? 1 : 2,
    hasFaults: random.float() < 0.85 || episode === 'crashingCall',
    hasUsers: random.float() < 0.3,
    hasLargeCalls: random.float() < 0.12,
    memoryBytes: [1, 1, 4_000][random.below(8)],
    // A backlog of large sends would fill the small store before its episode.
    backlogRound: random.below(10) + (episode === 'fullStore' ? EPISODES.fullStore.rounds : 0),
    migrates: random.float() < 0.2,
    lanes: random.float() < 0.9 ? FEW_LANES : LANE_COUNT,
    isBusy: random.float() < 0.2,
  };
}

class Rounds {
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #timeline: Timeline;
  readonly #fleet: Fleet;

  constructor(scene: Scene, plan: Plan) {
    this.#scene = scene;
    this.#records = new Records(scene, plan);
    this.#timeline = new Timeline(scene, this.#records);
    this.#fleet = new Fleet(scene, this.#records);
  }

  get #stage(): Stage {
    return { scene: this.#scene, records: this.#records, fleet: this.#fleet, timeline: this.#timeline };
  }

  async run({ episode, backlogRound, migrates }: Plan): Promise<void> {
    const { scene, records, fleet } = this.#stage;
    const upgrade = migrates ? new Upgrade(this.#stage) : undefined;
    const workers = scene.pick([2, 2, 3]);
    await (upgrade?.run(workers) ?? this.#start(workers));
    for (let round = 0; round < EPISODES[episode].rounds; round++) {
      scene.enter(`round ${round}`);
      await upgrade?.sendLate();
      const backlog = round === backlogRound && buildBacklog(this.#stage).catch(scene.report);
      await this.#burst(scene.random.below(STEPS_PER_BURST));
      await Promise.all([this.#burst(), this.#disturb(), backlog]);
      if (scene.chance(0.7)) await fleet.untilIdle();
    }
    scene.enter('the recovery');
    records.isCalm = true;
    await fleet.expectRecovery();
    await expectDeliveries(this.#stage);
    await upgrade?.expectCompletion();
    await expectCurrentReads(this.#stage);
    scene.enter(episode);
    scene.trace?.(`episode: ${episode}`);
    await EPISODES[episode].run(this.#stage);
    if (episode !== 'fullStore') await expectNoLeftovers(this.#stage);
    await this.#check();
  }

  async #start(workers: number): Promise<void> {
    const { scene, records, fleet } = this.#stage;
    for (const cell of records.cells) await this.#fill(records.ids.map((id) => itemsOf(cell) + id));
    await this.#fill(COINS.map((coin) => coinsOf(scene.pick(records.cells)) + coin));
    for (let i = 0; i < workers; i++) await fleet.start();
  }

  async #check(): Promise<void> {
    const { scene, records, timeline } = this.#stage;
    // The owners get the events of their last commits, and report those calls.
    await scene.sleep(200);
    await timeline.catchUp();
    const commits = timeline.histories.flatMap((history, era) => {
      const ofEra = checkCommits(records, timeline.histories, era);
      checkOutcomes(records, era, ofEra);
      checkCrashes(records, era, history);
      checkQueries(records, era, history, ofEra);
      return [...ofEra];
    });
    checkFollowers(records, timeline.histories);
    checkReports(records, new Map(commits), timeline.present());
  }

  async #fill(keys: readonly string[]): Promise<void> {
    const writes = keys.map((key) => ({ key, value: this.#scene.nextId() }));
    this.#records.outsideWrites.push(...writes);
    const puts = writes.map(({ key, value }) => op.put(key, String(value)));
    for (let at = 0; at < puts.length; at += PUTS_MAX)
      await this.#timeline.keys.kv
        .txn()
        .do(...puts.slice(at, at + PUTS_MAX))
        .commit();
  }

  /** Starts steps without waiting for them. A paused process takes its steps when it resumes. */
  async #burst(steps = STEPS_PER_BURST): Promise<void> {
    const scene = this.#scene;
    const gapMsMax = scene.pick([1, 5, 5, 40]);
    for (let i = 0; i < steps; i++) {
      const process = scene.pick(this.#fleet.all);
      process.machine.run(() => void process.step().catch(scene.report));
      await scene.sleep(scene.random.float() * gapMsMax);
    }
  }

  async #disturb(): Promise<void> {
    const [scene, timeline] = [this.#scene, this.#timeline];
    const { all } = this.#fleet;
    const owners = all.filter((process) => this.#records.cells.some((cell) => process.owns(cell)));
    const victim = scene.pick([...all, ...owners, ...owners]);
    const planned = {
      move: () => victim.rejoin(),
      compact: async () => {
        this.#records.hasCompacted = true;
        await timeline.client.kv.compact(await timeline.catchUp());
      },
      quota: () => overQuota(this.#stage, () => this.#burst()),
    };
    const faults = {
      kill: () => victim.crash(scene.chance(0.3)),
      crash: () => victim.call(scene.pick(this.#records.cells), { task: { kind: 'crash' } }),
      pause: async () => {
        victim.machine.freeze();
        await scene.sleep(scene.random.float() * scene.pick([100, 5_000, 13_000]));
        victim.machine.thaw();
      },
      revoke: () => this.#revoke(victim),
      connection: () => injectFault(scene, [victim.name]),
      connections: () =>
        injectFault(
          scene,
          all.map(({ name }) => name),
        ),
      restore: () => timeline.restore(() => this.#burst(scene.random.below(STEPS_PER_BURST))),
      ...(scene.hasUsers && { password: () => Promise.all([changePassword(scene), this.#burst()]) }),
      ...(scene.cluster.partitions > 1 && {
        split: () => this.#moveKeys(moveSlots),
        reroute: () => this.#moveKeys((cluster, random) => changeRules(cluster, random, [this.#drawRule()])),
      }),
    };
    const [name, disturb] = scene.pick(Object.entries({ ...planned, ...(scene.hasFaults && faults) }));
    scene.trace?.(`disturbance: ${name} ${victim.name}`);
    await disturb();
  }

  async #revoke(victim: Process): Promise<void> {
    const { keys, client } = this.#timeline;
    const worker = (await keys.ownership.group(GROUP).workers()).find(({ name }) => name === victim.name);
    if (worker === undefined) return;
    await client.lease
      .revoke(worker.lease)
      .catch((error: unknown) => errors.leaseNotFound.is(error) || Promise.reject(error));
  }

  /** The prefix of a routing rule that spreads the lanes over partitions, or the keys of one lane. */
  #drawRule(): string {
    const scene = this.#scene;
    return scene.namespace + (scene.chance(0.7) ? `${GROUP}/` : lanePrefixOf(scene.pick(this.#records.cells)));
  }

  async #moveKeys(start: typeof moveSlots): Promise<void> {
    const [, stop] = start(this.#scene.cluster, this.#scene.random.fork());
    await this.#burst();
    await this.#scene.sleep(300);
    stop();
  }
}

export function runServiceSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const plan = planOf(seed);
  return withLanes(plan.lanes, () => runPlan(seed, plan, trace));
}

async function runPlan(seed: number, plan: Plan, trace: ((line: string) => void) | undefined): Promise<SeedResult> {
  const { episode, members, partitions } = plan;
  const cluster = new SimCluster(seed, members, {
    partitions,
    ...(episode === 'fullStore' && { quotaBytes: STORE_BYTES }),
  });
  // Closing the clients rejects the calls that killed processes have left, which is no part of the run.
  let isOver = false;
  const scene = new Scene(cluster, plan.hasFaults, trace && ((line) => isOver || trace(line)));
  trace?.(JSON.stringify(plan));
  try {
    await cluster.startAll();
    if (plan.hasUsers) await enableAuthentication(cluster);
    return await scene.drive(new Rounds(scene, plan).run(plan), STUCK_MS);
  } finally {
    isOver = true;
    cluster.closeClients();
  }
}
