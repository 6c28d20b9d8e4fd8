// A service seed of the `library` world: a few processes serve and call the cells of one service. Each round is a burst of
// calls with one disturbance in its midst.

import assert from 'node:assert/strict';
import { op } from '../../../../src/client/index.js';
import { errors } from '../../../../src/errors.js';
import { changeRules, moveSlots } from '../../../nemesis/rules.js';
import { SimRandom } from '../../../runtime/random.js';
import { SimCluster } from '../../../sim/cluster.js';
import type { SeedResult } from '../../types.js';
import { injectFault } from '../faults.js';
import { Scene } from '../scene.js';
import { checkCommits } from './commits.js';
import { checkOutcomes } from './outcomes.js';
import { Process } from './process.js';
import { GROUP, itemsOf, Records } from './records.js';
import { Timeline } from './timeline.js';

const ROUNDS = 6;
const STEPS_PER_BURST = 20;
/** Simulated time in one phase, after which a run counts as stuck. */
const STUCK_MS = 60_000;
/** Time for an election, and for the default session of a dead or restored owner to expire. */
const RECOVERY_MS_MAX = 20_000;

class Rounds {
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #timeline: Timeline;
  /** Without the killed ones. */
  readonly #processes = new Set<Process>();

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#records = new Records(scene);
    this.#timeline = new Timeline(scene, this.#records);
  }

  async run(): Promise<void> {
    const [scene, records] = [this.#scene, this.#records];
    for (const cell of records.cells) await this.#fill(cell);
    for (let count = scene.pick([2, 2, 3]); count > 0; count--) await this.#start();
    for (let round = 0; round < ROUNDS; round++) {
      scene.enter(`round ${round}`);
      await this.#burst(scene.random.below(STEPS_PER_BURST));
      await Promise.all([this.#burst(), this.#disturb()]);
      if (scene.chance(0.7)) await this.#untilIdle();
    }
    scene.enter('the recovery');
    records.isCalm = true;
    await this.#expectRecovery();
    await this.#untilIdle();
    await this.#timeline.catchUp();
    for (const [era, history] of this.#timeline.histories.entries())
      checkOutcomes(records, era, checkCommits(records, history));
  }

  async #fill(cell: string): Promise<void> {
    const writes = this.#records.ids.map((id) => ({ key: itemsOf(cell) + id, value: this.#scene.nextId() }));
    this.#records.outsideWrites.push(...writes);
    const puts = writes.map(({ key, value }) => op.put(key, String(value)));
    await this.#timeline.keys.kv
      .txn()
      .do(...puts)
      .commit();
  }

  #start(): Promise<void> {
    const process = new Process(this.#scene, this.#records);
    this.#processes.add(process);
    return process.serve();
  }

  #untilIdle(): Promise<void> {
    return this.#scene.until(() => [...this.#processes].every(({ pending }) => pending === 0));
  }

  /** Starts steps without waiting for them. A paused process takes its steps when it resumes. */
  async #burst(steps = STEPS_PER_BURST): Promise<void> {
    const scene = this.#scene;
    const gapMsMax = scene.pick([1, 5, 5, 40]);
    for (let i = 0; i < steps; i++) {
      const process = scene.pick([...this.#processes]);
      process.machine.run(() => void process.step().catch(scene.report));
      await scene.sleep(scene.random.float() * gapMsMax);
    }
  }

  async #disturb(): Promise<void> {
    const [scene, timeline] = [this.#scene, this.#timeline];
    const all = [...this.#processes];
    const owners = all.filter(({ worker }) => worker?.owned.length);
    const victim = scene.pick([...all, ...owners, ...owners]);
    const planned = {
      move: () => victim.rejoin(),
      compact: async () => timeline.client.kv.compact(await timeline.catchUp()),
    };
    const faults = {
      kill: () => {
        this.#processes.delete(victim);
        victim.machine.crash(scene.chance(0.3));
        return this.#start();
      },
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
      ...(scene.cluster.partitions > 1 && {
        split: () => this.#moveKeys(moveSlots),
        reroute: () => this.#moveKeys(changeRules),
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

  async #moveKeys(start: typeof moveSlots): Promise<void> {
    const [, stop] = start(this.#scene.cluster, this.#scene.random.fork());
    await this.#burst();
    await this.#scene.sleep(300);
    stop();
  }

  /** Every process can call every cell again, and its owner can also do so directly. */
  async #expectRecovery(): Promise<void> {
    const [scene, processes] = [this.#scene, [...this.#processes]];
    const dueMs = scene.nowMs + RECOVERY_MS_MAX;
    const succeeds = (cell: string, isDirect: boolean, caller: () => Process | undefined): Promise<void> =>
      scene.until(async () => {
        const call = await caller()?.call(cell, isDirect);
        assert(scene.nowMs < dueMs, `${cell} is not served ${RECOVERY_MS_MAX} ms after the faults have ended`);
        return call?.outcome === 'returned';
      });
    for (const cell of this.#records.cells) {
      for (const process of processes) await succeeds(cell, false, () => process);
      await succeeds(cell, true, () => processes.find(({ worker }) => worker?.owned.includes(cell)));
    }
  }
}

export async function runServiceSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const random = new SimRandom(seed);
  const [members, partitions] = [random.float() < 0.75 ? 1 : 3, random.float() < 0.7 ? 1 : 2];
  const cluster = new SimCluster(seed, members, { partitions });
  // Closing the clients rejects the calls that killed processes have left, which is no part of the run.
  let isOver = false;
  const scene = new Scene(cluster, random.float() < 0.85, trace && ((line) => isOver || trace(line)));
  trace?.(JSON.stringify({ members, partitions, hasFaults: scene.hasFaults }));
  try {
    await cluster.startAll();
    return await scene.drive(new Rounds(scene).run(), STUCK_MS);
  } finally {
    isOver = true;
    cluster.closeClients();
  }
}
